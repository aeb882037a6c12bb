//! Records for RADIUS clients and cached logins.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::secret::Sealed;
use crate::time::UnixMillis;
use crate::user::{RealmName, Serial};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RadiusClientV1 {
    /// Allowed source networks in CIDR notation.
    pub networks: Vec<Box<str>>,
    pub credential: RadiusCredential,
    /// The realm of the client's users. If `None`, it is derived from the login.
    pub realm: Option<RealmName>,
    /// Whether the client's requests may lack a Message-Authenticator.
    pub allows_unsigned: bool,
}

/// A RADIUS client with options. Clients without options are stored as [`RadiusClientV1`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RadiusClientV2 {
    pub base: Arc<RadiusClientV1>,
    pub options: RadiusOptionsV1,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RadiusOptionsV1 {
    /// If set, the client matches only requests with this NAS-Identifier.
    pub nas_identifier: Option<Box<str>>,
    /// Whether the start and end of sessions are written to the audit log.
    pub records_accounting: bool,
}

/// How a RADIUS client authenticates. Variants are stored by position, so only append new ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RadiusCredential {
    /// A shared secret, over UDP.
    Secret(Sealed),
    /// The client authenticates with a TLS certificate issued for this host name.
    Certificate(Box<str>),
}

/// A successful login whose credential may be reused (`auth_cache`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CachedLoginV1 {
    pub serial: Serial,
    /// The nonce of the token's encrypted seed, which changes on re-enrollment.
    pub seed_nonce: Option<[u8; 12]>,
    pub accepted_at: UnixMillis,
    pub expires_at: UnixMillis,
    /// How many times the credential has been reused.
    pub repeats: u32,
}
