//! Gateways that ask by RADIUS, and logins that they may send again.

use serde::{Deserialize, Serialize};

use crate::secret::Sealed;
use crate::time::UnixMillis;
use crate::user::{RealmName, Serial};

/// A RADIUS client, under its name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GatewayV1 {
    /// Where it asks from: networks with their prefix length.
    pub networks: Vec<Box<str>>,
    /// How it proves who it is.
    pub credential: GatewayCredential,
    /// The realm of its users; without one their logins say it.
    pub realm: Option<RealmName>,
    /// Whether its requests may lack a Message-Authenticator.
    pub allows_unsigned: bool,
}

/// How a gateway proves who it is. Appended to, never reordered: the position is the stored form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GatewayCredential {
    /// Over UDP, by a shared secret.
    Secret(Sealed),
    /// Over TLS, by a certificate for this host name.
    Certificate(Box<str>),
}

/// A login that the same credential may stand for again (`auth_cache`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CachedLoginV1 {
    /// The token.
    pub serial: Serial,
    /// The nonce of its sealed seed, which is another one after a new enrolment.
    pub seed_nonce: Option<[u8; 12]>,
    /// When its OTP was accepted.
    pub accepted_at: UnixMillis,
    /// When it ends at the latest.
    pub expires_at: UnixMillis,
    /// How often it was repeated.
    pub repeats: u32,
}
