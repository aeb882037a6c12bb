//! The stored form of a credential, using LinOTP's field names.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::text::base64url;
use crate::time::UnixMillis;
use crate::token::prelude::*;

/// LinOTP's token info keys.
pub(super) const CREDENTIAL_INFO_KEY: &str = "fido2_credential";
pub(super) const PHASE: &str = "phase";
pub(super) const RP_ID: &str = "rp_id";
pub(super) const RP_NAME: &str = "rp_name";
pub(super) const COUNTER_KEY: &str = "counter";
pub(in crate::token) const LAST_AUTH_AT: &str = "last_auth_at";
pub(super) const LAST_USER_VERIFIED: &str = "last_auth_uv";
/// Tessera's token info key for the WebAuthn user handle. All tokens with the same owner and domain share one handle.
pub(super) const USER_HANDLE: &str = "user_handle";

/// A credential, stored as JSON. The counter and backup flags keep the values they had at registration. Their current
/// values are in the usage record.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct StoredCredential {
    pub(super) credential_id: String,
    /// The CBOR-encoded key, as received.
    pub(super) public_key: String,
    pub(super) sign_count: u32,
    pub(super) rp_id: String,
    pub(super) aaguid: String,
    pub(super) attestation_format: String,
    pub(super) public_key_algorithm: i64,
    pub(super) auth_data_flags: u8,
    pub(super) backup_eligible: bool,
    pub(super) backed_up: bool,
    pub(super) user_verified_at_reg: bool,
    pub(super) attestation_cert_b64: Option<String>,
    pub(super) registered_at: String,
    pub(super) transports: Vec<String>,
    pub(super) resident_key: bool,
    /// Tessera extension: the origin at which the credential was registered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) origin: Option<String>,
}

/// Returns true if the registration showed that the passkey names its owner and verifies its user.
pub(crate) fn identifies_user(token: &TokenV1) -> bool {
    StoredCredential::from_token(token).is_ok_and(|stored| stored.resident_key && stored.user_verified_at_reg)
}

impl StoredCredential {
    /// Fails if the credential is not registered yet or is corrupt.
    pub(super) fn from_token(token: &TokenV1) -> Result<Self, TokenError> {
        let text = token_info::text(&token.info, CREDENTIAL_INFO_KEY);
        let text = text.ok_or(TokenError::Unusable("the passkey is not registered yet"))?;
        let stored: Self = serde_json::from_str(text).map_err(|_| CORRUPT)?;
        if stored.credential_id.is_empty() || stored.rp_id.is_empty() { Err(CORRUPT) } else { Ok(stored) }
    }

    pub(super) fn key(&self) -> Result<Vec<u8>, TokenError> {
        base64url::decode(&self.public_key).ok_or(CORRUPT)
    }

    /// Names the credential to a browser, to allow it at login or to exclude it at registration.
    pub(super) fn descriptor(&self) -> Value {
        let transports = (!self.transports.is_empty()).then_some(&self.transports);
        without_nulls(json!({ "type": PUBLIC_KEY_TYPE, "id": self.credential_id, "transports": transports }))
    }
}

/// The only credential type that the standard defines.
pub(super) const PUBLIC_KEY_TYPE: &str = "public-key";

/// Browsers tell an absent option from one that is `null`.
pub(super) fn without_nulls(mut options: Value) -> Value {
    if let Some(members) = options.as_object_mut() {
        members.retain(|_, value| !value.is_null());
    }
    options
}

const CORRUPT: TokenError = TokenError::Unusable("the stored passkey is corrupt");

/// Returns the last accepted signature counter, or 0 if the authenticator has none.
pub(super) fn counter(usage: &UsageV1) -> u64 {
    usage.next_counter.saturating_sub(1)
}

/// Formats a timestamp as LinOTP does. The strings sort chronologically.
pub(in crate::token) fn format_timestamp(at: UnixMillis) -> String {
    at.format("%FT%T+00:00")
}
