//! Ed25519 keys in the PEM forms that OpenSSL uses (RFC 8410), and the [`Signer`] trait.

use std::fmt;
use std::path::{Path, PathBuf};

use async_trait::async_trait;
use kubepkg_api::Digest;
use kubepkg_host::file::Access;
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};

use crate::file::{self, FileError};

const MAX_KEY_FILE: u64 = 64 << 10;
const PUBLIC_LABEL: &str = "PUBLIC KEY";
const PRIVATE_LABEL: &str = "PRIVATE KEY";
/// The DER of a SubjectPublicKeyInfo up to the 32 key bytes.
const SPKI_PREFIX: &[u8] = b"\x30\x2a\x30\x05\x06\x03\x2b\x65\x70\x03\x21\x00";
/// The DER of a PKCS#8 v1 key up to the 32 seed bytes. `ring` generates v2, which OpenSSL 3.0 cannot read.
const PKCS8_PREFIX: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

/// A key could not be generated, read or saved. Messages never contain key material.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum KeyError {
    /// The text is not exactly one PEM block with this label.
    #[error("expected exactly one PEM block labelled {0}")]
    Pem(&'static str),
    /// The key uses another algorithm.
    #[error("not an ed25519 key")]
    Algorithm,
    /// The file does not hold a usable key.
    #[error("invalid key file {}", .0.display())]
    Invalid(PathBuf, #[source] Box<KeyError>),
    /// A key file already exists.
    #[error("{} already exists; key files are never overwritten", .0.display())]
    Exists(PathBuf),
    /// The operating system provided no random bytes.
    #[error("the system random number generator failed")]
    Random,
    /// A key file could not be read or written.
    #[error(transparent)]
    File(#[from] FileError),
}

/// The error of a [`Signer`].
pub type SignerError = Box<dyn std::error::Error + Send + Sync>;

/// Makes ed25519 signatures. Implement it to keep the private key in a KMS or an HSM.
#[async_trait]
pub trait Signer: Send + Sync {
    /// The key that verifies this signer's signatures.
    fn public_key(&self) -> PublicKey;

    /// Returns the 64-byte signature of the whole message (not pre-hashed).
    async fn sign(&self, message: &[u8]) -> Result<Vec<u8>, SignerError>;
}

/// An ed25519 public key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PublicKey([u8; 32]);

impl PublicKey {
    /// Wraps the 32 raw bytes of a key.
    pub fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// Parses a `PUBLIC KEY` PEM block.
    ///
    /// # Errors
    /// The text is not one ed25519 public key.
    pub fn from_pem(text: impl AsRef<[u8]>) -> Result<Self, KeyError> {
        let der = decode(text.as_ref(), PUBLIC_LABEL)?;
        Self::from_slice(der.strip_prefix(SPKI_PREFIX).ok_or(KeyError::Algorithm)?)
    }

    fn from_slice(bytes: &[u8]) -> Result<Self, KeyError> {
        bytes.try_into().map(Self).map_err(|_| KeyError::Algorithm)
    }

    /// Reads a PEM file.
    ///
    /// # Errors
    /// The file is unreadable or is not one ed25519 public key.
    pub fn read(path: &Path) -> Result<Self, KeyError> {
        read(path, Self::from_pem)
    }

    /// The key as a PEM block.
    pub fn to_pem(&self) -> String {
        encode(PUBLIC_LABEL, &self.der())
    }

    /// The key ID: the hexadecimal SHA-256 of the key's DER encoding.
    pub fn id(&self) -> String {
        Digest::of(&self.der()).hex().to_owned()
    }

    pub(crate) fn verifies(&self, message: &[u8], signature: &[u8]) -> bool {
        UnparsedPublicKey::new(&ED25519, self.0)
            .verify(message, signature)
            .is_ok()
    }

    fn der(&self) -> Vec<u8> {
        [SPKI_PREFIX, &self.0].concat()
    }
}

/// An ed25519 private key held in memory. `Debug` shows only its key ID.
pub struct PrivateKey {
    der: Vec<u8>,
    pair: Ed25519KeyPair,
    public: PublicKey,
}

impl PrivateKey {
    /// Generates a key.
    ///
    /// # Errors
    /// The operating system provides no random bytes.
    pub fn generate() -> Result<Self, KeyError> {
        let seed = ring::rand::generate::<[u8; 32]>(&ring::rand::SystemRandom::new());
        Self::from_der([PKCS8_PREFIX, &seed.map_err(|_| KeyError::Random)?.expose()].concat())
    }

    /// Parses an unencrypted `PRIVATE KEY` PEM block.
    ///
    /// # Errors
    /// The text is not one ed25519 private key.
    pub fn from_pem(text: impl AsRef<[u8]>) -> Result<Self, KeyError> {
        Self::from_der(decode(text.as_ref(), PRIVATE_LABEL)?)
    }

    fn from_der(der: Vec<u8>) -> Result<Self, KeyError> {
        let pair =
            Ed25519KeyPair::from_pkcs8_maybe_unchecked(&der).map_err(|_| KeyError::Algorithm)?;
        let public = PublicKey::from_slice(pair.public_key().as_ref())?;
        Ok(Self { der, pair, public })
    }

    /// Reads a PEM file.
    ///
    /// # Errors
    /// The file is unreadable or is not one ed25519 private key.
    pub fn read(path: &Path) -> Result<Self, KeyError> {
        read(path, Self::from_pem)
    }

    /// The public half.
    pub fn public_key(&self) -> PublicKey {
        self.public
    }

    /// Writes `PREFIX.key` with mode 0600 and `PREFIX.pub`, and returns the two paths.
    ///
    /// # Errors
    /// Either file exists or cannot be written. Neither is created then.
    pub fn save(&self, prefix: &Path) -> Result<(PathBuf, PathBuf), KeyError> {
        let [private, public] = [".key", ".pub"].map(|suffix| file::with_suffix(prefix, suffix));
        create(&private, &encode(PRIVATE_LABEL, &self.der), Access::Private)?;
        if let Err(error) = create(&public, &self.public.to_pem(), Access::Public) {
            std::fs::remove_file(&private).map_err(FileError::writing(&private))?;
            return Err(error);
        }
        Ok((private, public))
    }
}

impl fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PrivateKey")
            .field("id", &self.public.id())
            .finish_non_exhaustive()
    }
}

#[async_trait]
impl Signer for PrivateKey {
    fn public_key(&self) -> PublicKey {
        self.public
    }

    async fn sign(&self, message: &[u8]) -> Result<Vec<u8>, SignerError> {
        Ok(self.pair.sign(message).as_ref().to_vec())
    }
}

fn create(path: &Path, text: &str, access: Access) -> Result<(), KeyError> {
    match file::stage(path, text.as_bytes(), access)?.create() {
        Ok(()) => Ok(()),
        Err(failed) if failed.kind() == std::io::ErrorKind::AlreadyExists => {
            Err(KeyError::Exists(path.to_owned()))
        }
        Err(failed) => Err(FileError::writing(path)(failed).into()),
    }
}

fn read<K>(path: &Path, parse: fn(Vec<u8>) -> Result<K, KeyError>) -> Result<K, KeyError> {
    parse(file::read(path, MAX_KEY_FILE)?)
        .map_err(|error| KeyError::Invalid(path.to_owned(), Box::new(error)))
}

fn decode(text: &[u8], label: &'static str) -> Result<Vec<u8>, KeyError> {
    match pem::parse_many(text).as_deref() {
        Ok([block]) if block.tag() == label => Ok(block.contents().to_vec()),
        _ => Err(KeyError::Pem(label)),
    }
}

fn encode(label: &str, der: &[u8]) -> String {
    let config = pem::EncodeConfig::new().set_line_ending(pem::LineEnding::LF);
    pem::encode_config(&pem::Pem::new(label, der), config)
}
