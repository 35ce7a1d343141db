//! Which images the workloads of a package may run.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use kubepkg_api::ImageSettings;

/// The operator's image settings, with the images that a package pins. The default changes and checks nothing.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ImageRules {
    /// The operator's settings.
    pub settings: ImageSettings,
    /// The package's `images`.
    pub pinned: Vec<String>,
    unpinned: Arc<Mutex<BTreeSet<String>>>,
}

impl ImageRules {
    /// The rules for a package that pins these images.
    pub fn new(settings: ImageSettings, pinned: Vec<String>) -> Self {
        Self {
            settings,
            pinned,
            unpinned: Arc::default(),
        }
    }

    /// Everything that determines how images are rewritten; empty if none is.
    pub fn rewrites(&self) -> Vec<&str> {
        if !self.settings.pin || self.pinned.is_empty() {
            return Vec::new();
        }
        self.pinned
            .iter()
            .chain(&self.settings.mirror)
            .map(String::as_str)
            .collect()
    }

    /// Notes a rendered image that the package does not pin. Clones share these notes.
    pub fn report(&self, image: String) {
        self.unpinned
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(image);
    }

    /// Returns and forgets what was [reported](Self::report).
    pub fn take_reported(&self) -> Vec<String> {
        std::mem::take(&mut *self.unpinned.lock().unwrap_or_else(PoisonError::into_inner))
            .into_iter()
            .collect()
    }
}

impl PartialEq for ImageRules {
    fn eq(&self, other: &Self) -> bool {
        (&self.settings, &self.pinned) == (&other.settings, &other.pinned)
    }
}

impl Eq for ImageRules {}
