//! A token as `tessera migrate` sends it.

use std::fmt;

use serde::Serialize;
use serde_json::{Map, Value};

use tessera_proto::secret::{Secret, plain, plain_if_set};

/// A token that was read from the old server, with its secrets decrypted.
#[derive(Clone, Default, Serialize)]
pub struct MigratedToken {
    /// The token's serial, which does not change in the migration.
    pub serial: String,
    /// Tessera's name for the type, such as `hmac`. The name is case-insensitive.
    pub token_type: String,
    /// The description. The server keeps the first 80 characters.
    pub description: String,
    /// The seed in the format that `token init` expects: hex for OATH tokens, the password for a `pw` token, or the
    /// shared secret as text for a `radius` token.
    #[serde(serialize_with = "plain_if_set")]
    pub seed: Option<Secret>,
    /// Used instead of `seed` if the password of a `pw` token is hashed. `digits` must then be the password's length.
    pub password_hash: Option<ForeignHash>,
    /// The device PIN of an mOTP or OCRA token.
    #[serde(serialize_with = "plain_if_set")]
    pub device_pin: Option<Secret>,
    /// The PIN that the user enters with the OTP.
    pub pin: MigratedPin,
    /// The owner. The resolver must exist, but it does not need to know the user.
    pub owner: Option<MigratedOwner>,
    /// The token's realms, which must exist.
    pub realms: Vec<String>,
    /// The OTP length, or `None` for the server's default.
    pub digits: Option<u32>,
    /// The look-ahead window for logins, or `None` for the server's default.
    pub count_window: Option<u32>,
    /// The look-ahead window for resynchronization, or `None` for the server's default.
    pub sync_window: Option<u32>,
    /// The number of failures that locks the token, or `None` for the server's default.
    pub fail_count_max: Option<u32>,
    /// False if the token is disabled.
    pub active: bool,
    /// The enrollment time in Unix seconds.
    pub created_at: Option<u64>,
    /// The token info, with LinOTP's keys and formats: `hashlib`, `timeStep`, `phone`, `validity_period_end` and so on.
    /// Unknown keys are stored unencrypted. Keys that duplicate `usage`, such as `timeShift`, are ignored.
    pub info: Map<String, Value>,
    /// The state that logins change.
    pub usage: MigratedUsage,
}

/// Omits the other fields, because `info` may contain secrets.
impl fmt::Debug for MigratedToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MigratedToken").field("serial", &self.serial).finish_non_exhaustive()
    }
}

/// A token's owner.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct MigratedOwner {
    /// The resolver's name, without its class.
    pub resolver: String,
    /// The user's ID in the resolver.
    pub user_id: String,
}

/// The token state that is updated by logins.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct MigratedUsage {
    /// The next acceptable counter or time step, as LinOTP stores it.
    pub next_counter: u64,
    /// The number of failures since the last successful login.
    pub fail_count: u32,
    /// How far the device's clock is ahead, in seconds.
    pub time_shift: i64,
    /// The number of login attempts.
    pub count_auth: Option<u32>,
    /// The number of successful logins.
    pub count_auth_success: Option<u32>,
    /// The time of the last login attempt, in Unix seconds.
    pub last_match_at: Option<u64>,
    /// The time of the last successful login, in Unix seconds.
    pub last_success_at: Option<u64>,
}

/// A PIN as stored by the old server.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum MigratedPin {
    /// The token has no PIN.
    #[default]
    Unset,
    /// The PIN was encrypted, so its plaintext is known.
    Plain(#[serde(serialize_with = "plain")] Secret),
    /// Only the PIN's hash is known.
    Hashed(ForeignHash),
}

/// A PIN or password hash that the old server computed.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ForeignHash {
    /// LinOTP's hash: SHA-256 over the PIN and then the salt.
    SaltedSha256 {
        /// The salt in hex.
        salt: String,
        /// The digest in hex.
        #[serde(serialize_with = "plain")]
        digest: Secret,
    },
    /// A hash in the modular crypt format: Argon2, PBKDF2, SHA-crypt or bcrypt.
    Crypt {
        /// The complete hash, such as `$argon2id$v=19$…`.
        #[serde(serialize_with = "plain")]
        hash: Secret,
        /// The text that was put before the password, such as privacyIDEA's `PI_PEPPER`. Empty if there is none.
        #[serde(serialize_with = "plain")]
        pepper: Secret,
    },
}
