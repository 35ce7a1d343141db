//! The root of trust: which keys may sign the root and the index, and how many must.
//!
//! Signatures cover the canonical JSON of the `signed` part, so the field order of the structs here is part of
//! the format, and unknown fields cannot be tolerated.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use kubepkg_api::{Digest, canonical};
use serde::{Deserialize, Serialize};

use crate::index::whole_seconds;
use crate::key::{KeyError, PublicKey, Signer};
use crate::signature::{self, Entry, SignatureError, Signatures};

/// A root is malformed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RootError {
    /// The document does not have the structure of a root.
    #[error("{0}")]
    Format(String),
    /// The signed part has a field that this version does not know.
    #[error("unknown field {0}; this root needs a newer kubepkg")]
    UnknownField(String),
    /// The delegation with this name is invalid, for the given reason.
    #[error("invalid delegation {0:?}: {1}")]
    Delegation(String, String),
    /// No longer returned: delegations are supported.
    #[error("the root uses delegations, which are not supported")]
    Delegations,
    /// A threshold is zero or cannot be met.
    #[error("threshold {threshold} must be between 1 and the number of distinct keys ({keys})")]
    Threshold {
        /// The threshold.
        threshold: i32,
        /// The number of distinct keys.
        keys: usize,
    },
    /// The key with this ID is unreadable.
    #[error("invalid key {0:?}")]
    Key(String, #[source] KeyError),
    /// A key is listed under an ID that is not its own.
    #[error("key {actual} is listed under the wrong ID {listed:?}")]
    KeyId {
        /// The ID in the document.
        listed: String,
        /// The ID of the key.
        actual: String,
    },
    /// A role names a key that the root does not list.
    #[error("unknown key ID {0:?}")]
    UnknownKey(String),
    /// The named role is invalid.
    #[error("invalid {0} role")]
    Role(&'static str, #[source] Box<RootError>),
    /// The signature list is invalid.
    #[error(transparent)]
    Signatures(#[from] SignatureError),
}

fn malformed(error: impl std::fmt::Display) -> RootError {
    RootError::Format(error.to_string())
}

/// A set of keys and the number of them that must sign.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Role {
    keys: BTreeSet<PublicKey>,
    threshold: i32,
}

impl Role {
    /// Creates a role. A key given twice counts once.
    ///
    /// # Errors
    /// The threshold is below 1 or above the number of distinct keys.
    pub fn new(
        keys: impl IntoIterator<Item = PublicKey>,
        threshold: i32,
    ) -> Result<Self, RootError> {
        let keys: BTreeSet<_> = keys.into_iter().collect();
        if !usize::try_from(threshold).is_ok_and(|needed| (1..=keys.len()).contains(&needed)) {
            return Err(RootError::Threshold {
                threshold,
                keys: keys.len(),
            });
        }
        Ok(Self { keys, threshold })
    }

    /// The keys that may sign.
    pub fn keys(&self) -> &BTreeSet<PublicKey> {
        &self.keys
    }

    /// How many of the keys must sign.
    pub fn threshold(&self) -> i32 {
        self.threshold
    }

    /// How many more of this role's keys must sign the message.
    pub(crate) fn shortfall(&self, message: &[u8], signatures: &Signatures) -> i32 {
        let valid = i32::try_from(signatures.count_valid(message, &self.keys)).unwrap_or_default();
        (self.threshold - valid).max(0)
    }

    pub(crate) fn digest(&self) -> Digest {
        Digest::of(format!("{} of {}", self.threshold, self.listing().keyids.join(",")).as_bytes())
    }

    fn listing(&self) -> RoleListing {
        let mut keyids: Vec<_> = self.keys.iter().map(PublicKey::id).collect();
        keyids.sort();
        RoleListing {
            keyids,
            threshold: self.threshold,
        }
    }
}

/// A team whose keys must sign every version of some packages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delegation {
    name: String,
    patterns: Vec<String>,
    role: Role,
}

impl Delegation {
    /// Delegates the packages whose names match any of these shell patterns.
    ///
    /// # Errors
    /// The name is empty, there is no pattern, or one is malformed.
    pub fn new(name: &str, patterns: Vec<String>, role: Role) -> Result<Self, RootError> {
        let invalid = |problem: String| Err(RootError::Delegation(name.to_owned(), problem));
        if name.is_empty() || patterns.is_empty() {
            return invalid("it needs a name and at least one package pattern".to_owned());
        }
        // A pattern that can match no package would protect nothing.
        let is_pattern = |text: &str| {
            let allowed =
                |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.*?[]^!".contains(c);
            let brackets: String = text.matches(['[', ']']).collect();
            (1..=128).contains(&text.len())
                && text.chars().all(allowed)
                && !text.starts_with('!')
                && !text.contains("[]")
                && brackets.replace("[]", "").is_empty()
        };
        if let Some(pattern) = patterns.iter().find(|pattern| !is_pattern(pattern)) {
            return invalid(format!("{pattern:?} is not a pattern for package names"));
        }
        Ok(Self {
            name: name.to_owned(),
            patterns,
            role,
        })
    }

    /// The name of the team.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The patterns of its packages.
    pub fn patterns(&self) -> &[String] {
        &self.patterns
    }

    /// The keys that sign its packages.
    pub fn role(&self) -> &Role {
        &self.role
    }

    pub(crate) fn covers(&self, package: &str) -> bool {
        self.patterns
            .iter()
            .any(|pattern| fast_glob::glob_match(pattern, package))
    }
}

impl DelegationListing {
    fn resolve(&self, keys: &BTreeMap<String, PublicKey>) -> Result<Delegation, RootError> {
        let listing = RoleListing {
            keyids: self.keyids.clone(),
            threshold: self.threshold,
        };
        let role = listing.resolve("delegated", keys).map_err(|error| {
            RootError::Delegation(self.name.clone(), kubepkg_api::chain(&error))
        })?;
        Delegation::new(&self.name, self.packages.clone(), role)
    }
}

#[derive(Deserialize)]
struct Document {
    signed: Body,
    signatures: Option<Vec<Entry>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Body {
    version: i32,
    expires: Timestamp,
    keys: BTreeMap<String, String>,
    roles: Roles,
    #[serde(skip_serializing_if = "Option::is_none")]
    delegations: Option<Vec<DelegationListing>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct DelegationListing {
    name: String,
    packages: Vec<String>,
    keyids: Vec<String>,
    threshold: i32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Roles {
    index: RoleListing,
    root: RoleListing,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct RoleListing {
    keyids: Vec<String>,
    threshold: i32,
}

impl RoleListing {
    fn resolve(
        &self,
        name: &'static str,
        keys: &BTreeMap<String, PublicKey>,
    ) -> Result<Role, RootError> {
        self.keyids
            .iter()
            .map(|id| {
                keys.get(id)
                    .copied()
                    .ok_or_else(|| RootError::UnknownKey(id.clone()))
            })
            .collect::<Result<Vec<_>, _>>()
            .and_then(|keys| Role::new(keys, self.threshold))
            .map_err(|error| RootError::Role(name, Box::new(error)))
    }
}

/// One well-formed version of a root. Whether it is trusted is for the [`Loader`](crate::Loader) to decide.
#[derive(Clone, Debug)]
pub struct Root {
    body: Body,
    message: Vec<u8>,
    own_role: Role,
    index_role: Role,
    delegations: Vec<Delegation>,
    signatures: Signatures,
}

impl Root {
    /// Creates an unsigned root.
    ///
    /// # Errors
    /// The version is below 1.
    pub fn new(
        version: i32,
        root: &Role,
        index: &Role,
        expires: Timestamp,
    ) -> Result<Self, RootError> {
        let body = Body {
            version,
            expires: whole_seconds(expires),
            keys: root
                .keys
                .union(&index.keys)
                .map(|key| (key.id(), key.to_pem()))
                .collect(),
            roles: Roles {
                index: index.listing(),
                root: root.listing(),
            },
            delegations: None,
        };
        Self::checked(body, Signatures::default())
    }

    /// Adds delegations, of which the first that matches a package applies. The result is unsigned.
    ///
    /// # Errors
    /// Two have the same name.
    pub fn with_delegations(mut self, delegations: &[Delegation]) -> Result<Self, RootError> {
        for Delegation {
            name,
            patterns,
            role,
        } in delegations
        {
            self.body
                .keys
                .extend(role.keys.iter().map(|key| (key.id(), key.to_pem())));
            let RoleListing { keyids, threshold } = role.listing();
            let listing = DelegationListing {
                name: name.clone(),
                packages: patterns.clone(),
                keyids,
                threshold,
            };
            self.body.delegations.get_or_insert_default().push(listing);
        }
        Self::checked(self.body, Signatures::default())
    }

    /// Parses a root and checks its structure.
    ///
    /// # Errors
    /// The root is malformed or has unknown fields.
    pub fn parse(bytes: &[u8]) -> Result<Self, RootError> {
        let value = signature::load_metadata(bytes).map_err(malformed)?;
        // Serde's message would quote the whole text, which may be a private key given by mistake.
        if !value.is_object() {
            return Err(malformed("expected a YAML mapping"));
        }
        let mut unknown = None;
        let mut note = |path: serde_ignored::Path<'_>| unknown = Some(path.to_string());
        let document: Document =
            serde_path_to_error::deserialize(serde_ignored::Deserializer::new(&value, &mut note))
                .map_err(malformed)?;
        if let Some(field) = unknown {
            return Err(RootError::UnknownField(field));
        }
        Self::checked(
            document.signed,
            Signatures::new(document.signatures.unwrap_or_default())?,
        )
    }

    fn checked(mut body: Body, signatures: Signatures) -> Result<Self, RootError> {
        body.delegations.take_if(|list| list.is_empty());
        if body.version < 1 {
            return Err(malformed("the version must be at least 1"));
        }
        let mut keys = BTreeMap::new();
        for (listed, pem) in &body.keys {
            let key =
                PublicKey::from_pem(pem).map_err(|error| RootError::Key(listed.clone(), error))?;
            if key.id() != *listed {
                return Err(RootError::KeyId {
                    listed: listed.clone(),
                    actual: key.id(),
                });
            }
            keys.insert(listed.clone(), key);
        }
        let mut delegations: Vec<Delegation> = Vec::new();
        for listing in body.delegations.iter().flatten() {
            if delegations.iter().any(|other| other.name == listing.name) {
                return Err(RootError::Delegation(
                    listing.name.clone(),
                    "listed twice".to_owned(),
                ));
            }
            delegations.push(listing.resolve(&keys)?);
        }
        Ok(Self {
            delegations,
            message: canonical::to_vec(&body).map_err(malformed)?,
            own_role: body.roles.root.resolve("root", &keys)?,
            index_role: body.roles.index.resolve("index", &keys)?,
            body,
            signatures,
        })
    }

    /// The position of this root in the chain, starting at 1.
    pub fn version(&self) -> i32 {
        self.body.version
    }

    /// When this root expires.
    pub fn expires(&self) -> Timestamp {
        self.body.expires
    }

    /// The keys that sign this root and the next one.
    pub fn root_role(&self) -> &Role {
        &self.own_role
    }

    /// The keys that sign the index.
    pub fn index_role(&self) -> &Role {
        &self.index_role
    }

    /// The delegations, in order.
    pub fn delegations(&self) -> &[Delegation] {
        &self.delegations
    }

    /// The digest of the signed part. Adding signatures does not change it.
    pub fn digest(&self) -> Digest {
        Digest::of(&self.message)
    }

    /// How many more keys of `role` must sign this root.
    pub fn missing_signatures(&self, role: &Role) -> i32 {
        role.shortfall(&self.message, &self.signatures)
    }

    pub(crate) fn signature_count(&self) -> usize {
        self.signatures.0.len()
    }

    /// Adds a signature, replacing an earlier one by the same key.
    ///
    /// # Errors
    /// The signer fails.
    pub async fn sign(&mut self, signer: &dyn Signer) -> Result<(), SignatureError> {
        self.signatures.sign(&self.message, signer).await
    }

    /// The content of `root.yaml`.
    pub fn to_yaml(&self) -> String {
        signature::to_yaml(
            &serde_json::json!({ "signed": self.body, "signatures": self.signatures.0 }),
        )
    }
}
