//! `mirror.yaml`: the versions whose artifacts an import has put into a mirror.
//!
//! The importing side has no signing key, so the file is unsigned. It only chooses among signed versions, and is read
//! only for a cluster that uses a mirror.

use std::collections::BTreeSet;

use kubepkg_api::Digest;
use serde::{Deserialize, Serialize};

use crate::download::{Downloads, HOLDINGS_FILE};
use crate::load_error::LoadError;
use crate::signature::to_yaml;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Holdings {
    /// Spec digests.
    pub(crate) held: BTreeSet<Digest>,
}

impl Holdings {
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self, String> {
        let limits = kubepkg_yaml::Limits {
            output: 16 << 20,
            value_depth: 16,
            ..kubepkg_yaml::Limits::DEFAULT
        };
        let value =
            kubepkg_yaml::load_strict_with(bytes, &limits).map_err(|error| error.to_string())?;
        if !value.is_object() {
            return Err("expected a YAML mapping".to_owned());
        }
        serde_path_to_error::deserialize(value).map_err(|error| error.to_string())
    }

    pub(crate) async fn fetch(downloads: &mut Downloads<'_>) -> Result<Option<Self>, LoadError> {
        let bytes = match downloads.get(HOLDINGS_FILE).await {
            // Object stores answer 403 for a file that does not exist.
            Err(LoadError::Fetch(_, cause))
                if matches!(
                    cause.downcast_ref(),
                    Some(kubepkg_source::Failure::Refused { .. })
                ) =>
            {
                None
            }
            outcome => outcome?,
        };
        let invalid = |problem| LoadError::Holdings(downloads.location(HOLDINGS_FILE), problem);
        bytes
            .map(|bytes| Self::parse(&bytes).map_err(invalid))
            .transpose()
    }

    pub(crate) fn to_yaml(&self) -> String {
        to_yaml(&serde_json::json!(self))
    }
}
