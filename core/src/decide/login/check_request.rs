//! Login request parameters.

use std::collections::BTreeMap;

use crate::decide::auth_context::LoginSource;
use crate::decide::directory::user::UserParams;
use crate::secret::SecretText;

/// `validate/check` and related endpoints: authenticates a user.
#[derive(Clone, Debug, Default)]
pub struct Check {
    /// The user. If absent, `serial` must identify the token.
    pub user: UserParams,
    /// The submitted credential. If absent, it is treated as incorrect.
    pub pass: Option<SecretText>,
    /// Restricts the check to this token, which must belong to the user. Without a user, `*` is a wildcard, but all
    /// matches must have the same owner.
    pub serial: Option<String>,
    /// Restricts the check to this token type (case-insensitive).
    pub token_type: Option<String>,
    /// The challenge being answered (`state`, or else `transactionid`).
    pub transaction_id: Option<String>,
    /// Whether to report the PIN and OTP lengths (`auth_info=true`, case-insensitive).
    pub auth_info: bool,
    /// All remaining parameters, which are passed to the token type.
    pub options: BTreeMap<String, String>,
    /// `Idempotency-Key`: a retry with the same key gets the same reply.
    pub idempotency_key: Option<String>,
    pub source: LoginSource,
}
