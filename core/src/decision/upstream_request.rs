//! The parts of a forwarded request that only HTTP servers receive.

use crate::secret::SecretText;

/// The request headers that affect privacyIDEA's reply, such as the `Origin` of an assertion.
pub type RelayedHeaders = Vec<(&'static str, Vec<u8>)>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HttpOptions {
    pub endpoint: Endpoint,
    pub headers: RelayedHeaders,
}

/// The configured URL, or an endpoint next to it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Endpoint {
    #[default]
    Check,
    CheckStatus,
    PollTransaction,
    /// Holds the refill token.
    OfflineRefill(SecretText),
    TriggerChallenge(ServiceAccount),
}

/// An administrator of the other server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceAccount {
    pub name: String,
    pub password: SecretText,
}

/// What a privacyIDEA plugin has sent, in the form that privacyIDEA expects.
#[derive(Clone, Debug, Default)]
pub struct PluginRequest {
    pub headers: RelayedHeaders,
    pub token_type: Option<String>,
    /// The fields of a WebAuthn assertion or registration, which take the place of `pass`.
    pub webauthn: Vec<(String, String)>,
    /// Whether the user skips an optional enrollment.
    pub cancels_enrollment: bool,
}

impl PluginRequest {
    /// Returns true if privacyIDEA would identify the login by its transaction, and may ignore the user's name.
    pub(crate) const fn relies_on_transaction(&self) -> bool {
        self.cancels_enrollment || !self.webauthn.is_empty()
    }
}
