//! TLS settings of a client.

use std::fmt;

/// How servers are known, and how this client is known to them.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct Tls {
    /// Certificate authorities besides those of the system, in PEM.
    pub authorities: Vec<u8>,
    /// A client certificate, its chain and its key, in PEM, one after the other.
    pub identity: Option<Vec<u8>>,
    /// Accepts every certificate, which allows interception. For tests only.
    pub insecure: bool,
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls")
            .field("authorities", &self.authorities.len())
            .field("identity", &self.identity.is_some())
            .field("insecure", &self.insecure)
            .finish()
    }
}
