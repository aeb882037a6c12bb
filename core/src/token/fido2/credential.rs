//! A credential as it is stored, in LinOTP's words.

use serde::{Deserialize, Serialize};

use crate::base64url;
use crate::record::{InfoValue, TokenInfo, TokenV1, UsageV1};
use crate::time::UnixMillis;
use crate::token::TokenFault;
use crate::token_info;

/// LinOTP's keys.
pub(super) const CREDENTIAL: &str = "fido2_credential";
pub(super) const PHASE: &str = "phase";
pub(super) const RP_ID: &str = "rp_id";
pub(super) const RP_NAME: &str = "rp_name";
pub(super) const COUNTER: &str = "counter";
pub(in crate::token) const LAST_AT: &str = "last_auth_at";
pub(super) const LAST_VERIFIED: &str = "last_auth_uv";
/// Our key: whom the authenticator takes the credential to be for. The same for all tokens of an owner and a domain.
pub(super) const USER_HANDLE: &str = "user_handle";

/// What is stored of a credential, as JSON. Counter and backup are those of its registration; later ones are in the usage.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Stored {
    pub(super) credential_id: String,
    /// In CBOR, as the authenticator wrote it.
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
    /// Our addition: the site within the domain at which it was registered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) origin: Option<String>,
}

impl Stored {
    /// The credential of a token.
    ///
    /// # Errors
    /// If it has none yet, or it is damaged.
    pub(super) fn of(token: &TokenV1) -> Result<Self, TokenFault> {
        let text = token_info::text(&token.info, CREDENTIAL);
        let text = text.ok_or(TokenFault::Unusable("its passkey is not registered yet"))?;
        let stored: Self = serde_json::from_str(text).map_err(|_| DAMAGED)?;
        if stored.credential_id.is_empty() || stored.rp_id.is_empty() { Err(DAMAGED) } else { Ok(stored) }
    }

    /// Its public key.
    ///
    /// # Errors
    /// If it is damaged.
    pub(super) fn key(&self) -> Result<Vec<u8>, TokenFault> {
        base64url::decode(&self.public_key).ok_or(DAMAGED)
    }
}

const DAMAGED: TokenFault = TokenFault::Unusable("its stored passkey is damaged");

/// The counter of the last accepted answer; 0 if the authenticator does not count.
pub(super) fn counter(usage: &UsageV1) -> u64 {
    usage.next_counter.saturating_sub(1)
}

pub(super) fn set_text(info: &mut TokenInfo, key: &str, value: &str) {
    info.insert(key.into(), InfoValue::Text(value.into()));
}

/// A moment as LinOTP writes it here; texts in this form sort like the moments.
pub(in crate::token) fn moment(at: UnixMillis) -> String {
    at.format("%FT%T+00:00")
}
