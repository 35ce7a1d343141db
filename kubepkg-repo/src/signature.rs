//! Detached signatures: the content of `index.yaml.sig` and the `signatures` of a root.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::key::{PublicKey, Signer, SignerError};

/// Size limit of a signature file or a root.
pub(crate) const MAX_METADATA: u64 = 128 << 10;
/// Checking a signature hashes the whole message, so their number is limited.
const MAX_SIGNATURES: usize = 64;
/// How many bytes are hashed for one key, beyond its two likeliest signatures.
const SEARCH_BYTES: usize = 8 << 20;

/// Signatures could not be read or made.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SignatureError {
    /// The file has neither of the two forms.
    #[error("expected one base64 signature or a YAML list under `signatures`")]
    Format,
    /// There are too many signatures.
    #[error("more than {MAX_SIGNATURES} signatures")]
    TooMany,
    /// The signer with this key ID failed.
    #[error("failed to sign with key {0}")]
    Signer(String, #[source] SignerError),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Entry {
    #[serde(default)]
    keyid: String,
    #[serde(default)]
    sig: String,
}

impl Entry {
    fn is_by(&self, key: &PublicKey, message: &[u8]) -> bool {
        STANDARD
            .decode(&self.sig)
            .is_ok_and(|signature| key.verifies(message, &signature))
    }
}

/// The signatures of one message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Signatures(pub(crate) Vec<Entry>);

impl Signatures {
    /// Parses a signature file: one base64 signature, or a YAML list.
    ///
    /// # Errors
    /// The file has neither form, or has more than 64 signatures.
    pub fn parse(bytes: &[u8]) -> Result<Self, SignatureError> {
        let entries = match load_metadata(bytes) {
            Ok(Value::String(text)) => {
                // `base64` wraps its output at 76 columns.
                let sig: String = text.split_whitespace().collect();
                STANDARD.decode(&sig).ok().map(|_| {
                    vec![Entry {
                        keyid: String::new(),
                        sig,
                    }]
                })
            }
            Ok(document) => Vec::deserialize(&document["signatures"]).ok(),
            Err(_) => None,
        };
        Self::new(entries.ok_or(SignatureError::Format)?)
    }

    pub(crate) fn new(entries: Vec<Entry>) -> Result<Self, SignatureError> {
        if entries.len() > MAX_SIGNATURES {
            return Err(SignatureError::TooMany);
        }
        Ok(Self(entries))
    }

    /// Adds a signature, replacing an earlier one by the same key.
    ///
    /// # Errors
    /// The signer fails, or returns a signature that its public key does not verify.
    pub async fn sign(
        &mut self,
        message: &[u8],
        signer: &dyn Signer,
    ) -> Result<(), SignatureError> {
        let key = signer.public_key();
        let failed = |source| SignatureError::Signer(key.id(), source);
        let signature = signer.sign(message).await.map_err(failed)?;
        let new = Entry {
            keyid: key.id(),
            sig: STANDARD.encode(signature),
        };
        if !new.is_by(&key, message) {
            return Err(failed("the signature does not match the public key".into()));
        }
        let mut entries = self.0.clone();
        entries.retain(|old| old.keyid != new.keyid && old.sig != new.sig);
        entries.push(new);
        *self = Self::new(entries)?;
        Ok(())
    }

    /// Both sets, with the newer signature of each key ID, sorted by ID.
    pub(crate) fn merged(self, newer: Self) -> Self {
        let entries = self.0.into_iter().chain(newer.0);
        let by_id: BTreeMap<_, _> = entries.map(|entry| (entry.keyid.clone(), entry)).collect();
        Self(by_id.into_values().collect())
    }

    /// Counts the keys that signed the message. The key IDs in the file are unauthenticated, so they only order the
    /// search: for a large message it ends after the signature with the key's ID and the one without an ID.
    pub fn count_valid(&self, message: &[u8], keys: &BTreeSet<PublicKey>) -> usize {
        let tries = (SEARCH_BYTES / message.len().max(1)).max(2);
        let has_signed = |key: &&PublicKey| {
            let (id, mut entries) = (key.id(), Vec::from_iter(&self.0));
            entries.sort_by_key(|entry| (entry.keyid != id, !entry.keyid.is_empty()));
            entries
                .iter()
                .take(tries)
                .any(|entry| entry.is_by(key, message))
        };
        keys.iter().filter(has_signed).count()
    }

    /// The signature file: plain base64 for one signature, otherwise a YAML list.
    pub fn to_text(&self) -> String {
        match self.0.as_slice() {
            [only] if STANDARD.decode(&only.sig).is_ok_and(|raw| raw.len() == 64) => {
                format!("{}\n", only.sig)
            }
            _ => self.to_list(),
        }
    }

    pub(crate) fn to_list(&self) -> String {
        to_yaml(&serde_json::json!({ "signatures": self.0 }))
    }
}

/// Parses a small YAML document that nobody has vouched for yet.
pub(crate) fn load_metadata(bytes: &[u8]) -> Result<Value, kubepkg_yaml::YamlError> {
    let limits = kubepkg_yaml::Limits {
        output: 4 << 20,
        value_depth: 16,
        ..kubepkg_yaml::Limits::DEFAULT
    };
    kubepkg_yaml::load_strict_with(bytes, &limits)
}

/// Formats a value as YAML. What the block emitter refuses is written as JSON, which is YAML too.
pub(crate) fn to_yaml(value: &Value) -> String {
    kubepkg_yaml::to_yaml(value).unwrap_or_else(|_| value.to_string())
}
