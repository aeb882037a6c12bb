//! Records for RADIUS clients and cached logins.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Record;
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

/// The long encoding, for a RADIUS client with options.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RadiusClientV2 {
    pub base: Arc<RadiusClientV1>,
    pub options: RadiusOptionsV1,
}

impl Record {
    /// Chooses the shortest encoding that can hold the client.
    pub(crate) fn radius_client(base: Arc<RadiusClientV1>, options: RadiusOptionsV1) -> Self {
        if options == RadiusOptionsV1::default() {
            Self::RadiusClient(base)
        } else {
            Self::RadiusClientV2(Arc::new(RadiusClientV2 { base, options }))
        }
    }

    /// Returns a RADIUS client in either of its encodings.
    pub(crate) fn to_radius_client(&self) -> Option<(Arc<RadiusClientV1>, RadiusOptionsV1)> {
        if let Self::RadiusClient(client) = self {
            return Some((client.clone(), RadiusOptionsV1::default()));
        }
        let Self::RadiusClientV2(long) = self else { return None };
        Some((long.base.clone(), long.options.clone()))
    }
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
