//! Token records. A token's definition rarely changes, while its usage record is updated on every login.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::secret::{PinHash, Sealed};
use crate::time::UnixMillis;
use crate::user::{ADMIN_REALM, Owner, RealmName};

/// A token type. Variants are stored by position, so only append new ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum TokenType {
    /// Event-based OTP, RFC 4226.
    Hmac,
    /// Time-based OTP, RFC 6238.
    Totp,
    Pw,
    /// A token that requires only the PIN.
    Spass,
    /// Mobile-OTP: time-based, with a PIN typed into the device.
    Motp,
    /// A password that changes daily.
    Dpw,
    Yubikey,
    /// Challenge-response, RFC 6287.
    Ocra2,
    Forward,
    /// A Yubikey validated by Yubico's server.
    Yubico,
    Sms,
    Email,
    /// OTPs delivered by voice call.
    Voice,
    /// OTPs checked by a remote LinOTP-compatible server.
    Remote,
    /// OTPs verified by a RADIUS server.
    Radius,
    /// A passkey or security key that uses Web Authentication.
    Fido2,
    /// A legacy U2F security key.
    U2f,
    /// A phone app that scans a QR code and displays an OTP.
    Qr,
    /// A phone app that asks the user to approve a login.
    Push,
    /// Printed recovery codes.
    Tan,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pin {
    /// No PIN has been set, so only an empty PIN matches.
    #[default]
    Unset,
    Hashed(PinHash),
    /// Encrypted instead of hashed, at the administrator's request.
    Reversible(Sealed),
    /// Hashed by the server that the token was migrated from.
    Foreign(ForeignPin),
}

/// A [`crate::algo::foreign_hash::ForeignHash`] of a PIN, which the first login replaces with a [`PinHash`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForeignPin {
    /// The salt for the native hash that will replace this one. The salt identifies the PIN, so replacing the hash does
    /// not count as a PIN change.
    #[serde(deserialize_with = "crate::text::deserializers::octets")]
    pub salt: [u8; 16],
    pub hash: Sealed,
}

/// A value in the free-form token info.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum InfoValue {
    Text(Box<str>),
    Integer(i64),
    /// Any other JSON value, as validated JSON text.
    Json(Box<str>),
}

/// Free-form token info, using LinOTP's keys. Updates preserve unknown keys.
pub type TokenInfo = BTreeMap<Box<str>, InfoValue>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenV1 {
    pub token_type: TokenType,
    /// The seed as entered (hex for OATH types), encrypted with [`crate::secret::Purpose::Seed`].
    pub seed: Option<Sealed>,
    pub pin: Pin,
    /// The encrypted device PIN (mOTP, OCRA).
    pub user_pin: Option<Sealed>,
    pub owner: Option<Owner>,
    /// The realms, ordered by name.
    pub realms: Vec<RealmName>,
    /// Description, at most 80 characters.
    pub description: Box<str>,
    /// The OTP length in characters.
    pub digits: u32,
    /// Look-ahead window for logins, in counters or time steps.
    pub count_window: u32,
    /// Look-ahead window for resynchronization.
    pub sync_window: u32,
    /// Number of failures after which the token is locked.
    pub fail_count_max: u32,
    pub active: bool,
    pub created_at: UnixMillis,
    /// All other token properties, as free-form key-value pairs.
    pub info: TokenInfo,
}

/// Token info key for the credential ID (a Tessera extension).
pub const CREDENTIAL_ID: &str = "credential_id";

/// LinOTP's token info key for the pairing state.
pub const PAIRING_STATE_KEY: &str = "state";
/// A Tessera-specific token info key. It is set if the token had been successfully paired with a phone before it was
/// unpaired.
pub const WAS_PAIRED_KEY: &str = "was_paired";

/// Token info key that marks a token as waiting for its first valid OTP (a Tessera extension).
pub const UNVERIFIED_KEY: &str = "first_code";

impl TokenV1 {
    /// A token without realms is valid in all but that of the administrators.
    #[must_use]
    pub fn is_valid_in(&self, realm: &RealmName) -> bool {
        self.realms.contains(realm) || (self.realms.is_empty() && realm.as_str() != ADMIN_REALM)
    }

    /// Returns true if the token is a candidate for logins, meaning that it is enabled or still being paired.
    #[must_use]
    pub fn is_usable(&self) -> bool {
        let is_phone_token = matches!(self.token_type, TokenType::Qr | TokenType::Push);
        let is_being_paired = || match self.info.get(PAIRING_STATE_KEY) {
            Some(InfoValue::Text(state)) => {
                matches!(&**state, "pairing_response_received" | "pairing_challenge_sent")
            }
            Some(_) | None => false,
        };
        self.active || (is_phone_token && is_being_paired())
    }

    #[must_use]
    pub fn credential_id(&self) -> Option<&str> {
        match self.info.get(CREDENTIAL_ID) {
            Some(InfoValue::Text(id)) if self.token_type == TokenType::Fido2 => Some(id),
            Some(_) | None => None,
        }
    }
}

/// The state kept between the two OTPs of an automatic resync.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AutoResync {
    /// Counter or time step of the first of the two OTPs (`otp1c`).
    pub counter: u64,
    /// HOTP only: the deadline for the second OTP, in Unix seconds (`dueDate`).
    pub due_at: Option<u64>,
}

/// The counter that a key had reached when it left a token or an owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsedOtpsV1 {
    pub next_counter: u64,
    pub expires_at: UnixMillis,
    /// Applied when the key is enrolled again, because only its token type tells what the counter counts.
    pub pending_skip: Option<OtpSkipV1>,
}

/// The OTPs that a restore or recovery invalidates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtpSkipV1 {
    pub counters: u64,
    pub until: UnixMillis,
}

/// The token state that logins update.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsageV1 {
    /// The next acceptable counter or time step (`Count`). Only a new key or a deliberate reset can lower it.
    pub next_counter: u64,
    /// Failures since the last success or reset.
    pub fail_count: u32,
    /// TOTP: drift of the device's clock in seconds (`timeShift`).
    pub time_shift: i64,
    pub auto_resync: Option<AutoResync>,
    /// Number of authentications (`count_auth`), or `None` if none has been counted yet.
    pub count_auth: Option<u32>,
    /// Number of successful authentications (`count_auth_success`), or `None` if none has been counted yet.
    pub count_auth_success: Option<u32>,
    /// Last time the token was used in a login attempt, if recorded (`LastAuthMatch`).
    pub last_match_at: Option<UnixMillis>,
    /// Last successful login, if recorded (`LastAuthSuccess`).
    pub last_success_at: Option<UnixMillis>,
    /// Type-specific data recorded during logins.
    pub info: TokenInfo,
}
