//! Applications as decisions see them, and the names of their choices.

use std::sync::Arc;

use ipnet::IpNet;
use sha2::{Digest as _, Sha256};

use crate::record::{ApplicationKind, ApplicationV1, FirstFactor, TokenType};
use crate::secret::SecretText;
use crate::user::ApplicationName;

/// Lets secret scanners recognize a generated key.
const KEY_PREFIX: &str = "tak.";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Application {
    pub name: ApplicationName,
    pub record: Arc<ApplicationV1>,
    pub(crate) networks: Vec<IpNet>,
}

impl Application {
    pub(crate) fn new(name: ApplicationName, record: Arc<ApplicationV1>) -> Self {
        let networks = record.connection.networks.iter().filter_map(|text| text.parse().ok()).collect();
        Self { name, record, networks }
    }

    /// Returns true if users have nothing to type, so that the gateway may well send no password.
    pub(crate) fn is_push_only(&self) -> bool {
        self.record.kind == ApplicationKind::Radius
            && self.record.first_factor == FirstFactor::Application
            && matches!(self.record.methods.as_deref(), Some([TokenType::Push]))
    }

    #[must_use]
    pub fn allows_method(&self, method: TokenType) -> bool {
        self.record.kind.can_carry(method)
            && self
                .record
                .methods
                .as_ref()
                .map_or(is_second_factor(method), |chosen| chosen.contains(&method))
    }
}

/// Whose rules a login follows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoginClient {
    Application(Arc<Application>),
    /// The request comes from the address of an application that must send its key.
    MissingKey(Arc<Application>),
    InvalidKey,
    /// A client that belongs to no application.
    Other,
    /// A phone, or the test page of the portal. `applications.reject_other_clients` does not apply.
    Exempt,
}

/// Returns false for token types that are only another password.
#[must_use]
pub const fn is_second_factor(method: TokenType) -> bool {
    !matches!(method, TokenType::Pw | TokenType::Spass)
}

pub(crate) fn generate_key(random: &[u8; 32]) -> SecretText {
    SecretText::new(format!("{KEY_PREFIX}{}", crate::text::base64url::encode(random)))
}

/// Hashes a whole key. Keys are long and random, so they need neither a salt nor a slow hash.
#[must_use]
pub fn hash_key(key: &str) -> [u8; 32] {
    Sha256::digest(key).into()
}

impl ApplicationKind {
    pub const ALL: [Self; 3] = [Self::Radius, Self::Pam, Self::Api];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Radius => "radius",
            Self::Pam => "pam",
            Self::Api => "api",
        }
    }

    #[must_use]
    pub fn find(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name().eq_ignore_ascii_case(name))
    }

    /// Returns false if the method needs a browser or a picture, and the connection carries only text.
    #[must_use]
    pub const fn can_carry(self, method: TokenType) -> bool {
        matches!(self, Self::Api) || !matches!(method, TokenType::Fido2 | TokenType::U2f | TokenType::Qr)
    }
}

impl FirstFactor {
    pub const ALL: [Self; 3] = [Self::Password, Self::Pin, Self::Application];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Password => "password",
            Self::Pin => "pin",
            Self::Application => "application",
        }
    }

    #[must_use]
    pub fn find(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|factor| factor.name().eq_ignore_ascii_case(name))
    }
}
