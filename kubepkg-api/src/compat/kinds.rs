//! The released objects, which drop the fields that they do not know.

use super::package::{PackageSpec, PackageStatus};
use super::package_set::{PackageSetSpec, PackageSetStatus};
use super::repository::{RepositorySpec, RepositoryStatus};
use crate::{
    ClusterSpec, ClusterStatus, PackageRevisionSpec, PackageRevisionStatus, PackageSourceSpec,
    PackageSourceStatus, Phase, v1,
};

macro_rules! kind {
    (
        $(#[$doc:meta])*
        $name:ident { plural: $plural:literal, singular: $singular:literal, short: [$($short:literal),*],
        $(#[$spec_attr:meta])* spec: $spec:ty, status: $status:ty }
    ) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, ::serde::Serialize, ::serde::Deserialize)]
        #[serde(rename_all = "camelCase")]
        #[deprecated(note = "drops fields on replace; use the type of this name in `v1`")]
        pub struct $name {
            /// `<group>/v1`; filled by [`Kind::new`](crate::Kind::new) and by the API server.
            #[serde(default, skip_serializing_if = "String::is_empty")]
            pub api_version: String,
            /// The kind; filled by [`Kind::new`](crate::Kind::new) and by the API server.
            #[serde(default, skip_serializing_if = "String::is_empty")]
            pub kind: String,
            /// Ordinary object metadata.
            #[serde(default)]
            pub metadata: ::kube::core::ObjectMeta,
            /// What users write.
            $(#[$spec_attr])*
            pub spec: $spec,
            /// What the operator writes; absent until it did.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub status: Option<$status>,
        }

        $crate::kind::resource!($name, $plural, $singular, [$($short),*], $spec, $status);

        impl From<$crate::v1::$name> for $name {
            fn from(object: $crate::v1::$name) -> Self {
                Self {
                    api_version: object.api_version,
                    kind: object.kind,
                    metadata: object.metadata,
                    spec: object.spec.into(),
                    status: object.status.map(Into::into),
                }
            }
        }

        impl From<$name> for $crate::v1::$name {
            fn from(object: $name) -> Self {
                Self {
                    api_version: object.api_version,
                    kind: object.kind,
                    metadata: object.metadata,
                    spec: object.spec.into(),
                    status: object.status.map(Into::into),
                    unknown: Default::default(),
                }
            }
        }
    };
}

pub(super) use kind;

kind! {
    /// The desired state: this package is installed, in this variant, at a version that matches this constraint.
    Package {
        plural: "packages", singular: "package", short: ["pkg", "pkgs"],
        #[serde(default)]
        spec: PackageSpec, status: PackageStatus
    }
}

kind! {
    /// One package at one version: where its charts come from and how they are installed. The name is the
    /// package's name.
    PackageSource {
        plural: "packagesources", singular: "packagesource", short: ["pks"],
        #[serde(default)]
        spec: PackageSourceSpec, status: PackageSourceStatus
    }
}

kind! {
    /// One applied state of a package. Named `<package>-<revision>`.
    PackageRevision {
        plural: "packagerevisions", singular: "packagerevision", short: ["pkgrev"],
        spec: PackageRevisionSpec, status: PackageRevisionStatus
    }
}

kind! {
    /// A package index that the cluster takes packages from.
    Repository {
        plural: "repositories", singular: "repository", short: ["pkgrepo"],
        spec: RepositorySpec, status: RepositoryStatus
    }
}

kind! {
    /// Packages and repositories for a set of member clusters.
    PackageSet {
        plural: "packagesets", singular: "packageset", short: ["pkgset"],
        #[serde(default)]
        spec: PackageSetSpec, status: PackageSetStatus
    }
}

kind! {
    /// A member cluster of a hub.
    Cluster {
        plural: "clusters", singular: "cluster", short: [],
        spec: ClusterSpec, status: ClusterStatus
    }
}

impl PackageRevision {
    /// The phase; a revision without one is being applied.
    pub fn phase(&self) -> Phase {
        v1::PackageRevision::from(self.clone()).phase()
    }
}
