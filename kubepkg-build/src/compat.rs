//! Released methods for the types that `kubepkg_api::v1` replaces.

#![allow(deprecated, reason = "this module implements the deprecated items")]

use kubepkg_api::PackageSource;

impl crate::BuiltPackage {
    /// [`Self::package_source`] with the released types.
    #[deprecated(note = "use `package_source`")]
    pub fn source(&self) -> &PackageSource {
        self.released
            .get_or_init(|| Box::new(self.package_source().clone().into()))
    }
}

impl crate::PublishedPackage {
    /// [`Self::package_source`] with the released types.
    #[deprecated(note = "use `package_source`")]
    pub fn source(&self) -> &PackageSource {
        self.released
            .get_or_init(|| Box::new(self.package_source().clone().into()))
    }
}
