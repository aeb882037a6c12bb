//! Why a user cannot log in.

use std::collections::BTreeMap;

use clap::Args;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Route, operation};
use crate::user::UserRef;

/// Explains why a user cannot log in.
///
/// `last_login` needs `admin/checkstatus` for the user, or `audit/view`.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct DiagnoseUser {
    #[serde(flatten)]
    #[command(flatten)]
    pub user: UserRef,
    /// The address that the user logs in from; if omitted, policies limited to specific addresses also apply.
    #[arg(long, value_name = "ADDRESS")]
    pub client: Option<String>,
    /// The application that the user logs in to; by default, the result at each is listed.
    #[arg(long = "app", value_name = "NAME")]
    pub application: Option<String>,
}

operation!(DiagnoseUser, Route::any("/admin/why"), Diagnosis);

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "LoginDiagnosis", !default)]
pub struct Diagnosis {
    /// `ready` if the user can log in, otherwise one of:
    ///
    /// `locked`, `no_recipient`, `used_up`, `expired`, `not_yet_valid`, `disabled`, `suspended`, `unconfirmed`,
    /// `unconnected`, `token_forbidden`, `out_of_scope`, `damaged`, `no_token`,
    /// `user_forbidden`, `source_blocked`, `forwarded`, `unknown_user`, `ambiguous_user`, `silent_store`,
    /// `user_blocked`, `guest_account`, `account_disabled`, `account_expired`, `account_locked`, `password_expired`, `password_must_change` or
    /// `unverifiable_password`.
    pub reason: String,
    /// The code that the audit log would show for the rejection, such as `not_in_group`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Why the directory rejects the user's password: `account_locked`, `password_expired`,
    /// `password_must_change` or `unverifiable_password`. This is reported even if logins do not require the password.
    pub password_problem: Option<String>,
    /// Why the user's password hash cannot be verified, with the name of its scheme.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hash_problem: Option<String>,
    /// True if the user has had a token that no one removed on purpose, and so still needs a second factor.
    pub former_factor: bool,
    /// The resolver of a linked account whose token rules out exemptions for this user.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub linked_resolver: Option<String>,
    /// Absent if the login means nobody.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub person: Option<PersonState>,
    /// The user's status, as `/admin/userstatus` lists it. Absent if there is no such user, or an outage may hide their tokens.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<String>,
    pub user: String,
    pub realm: Option<String>,
    /// Settings and policy actions that let unknown users, or users without a token, log in.
    pub rules: Vec<String>,
    pub tokens: Vec<DiagnosedToken>,
    /// By serial, what is wrong with the phone number or address of each token whose reason is `no_recipient`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub recipient_problems: BTreeMap<String, String>,
    /// The application that `application` or `client` selects. If absent, `reason` ignores the rules of applications.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub application: Option<String>,
    /// The login at that application, or else at each one in the user's realms.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub applications: Vec<ExpectedLogin>,
    /// The last login in the audit log, at `application` if present; `null` if there is none or it is unknown.
    pub last_login: Option<LastLogin>,
    /// Present if the audit log was not read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_login_unknown: Option<UnknownLastLogin>,
    /// The networks from which the user has logged in with a second factor.
    pub familiar_networks: Vec<String>,
    /// The tokens that have failures from other networks.
    pub unfamiliar_failures: Vec<UnfamiliarFailures>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct PersonState {
    /// `new`, `reset`, `enrolled`, `blocked`, `departed` or `unknown`.
    pub state: String,
    /// `never_enrolled`, `setup_unfinished`, `tokens_removed`, `token`, `token_elsewhere`, `token_lost`, `linked_token`,
    /// `namesake`, `forwarded`, `blocked`, `forwarding_blocked`, `departed` or `outage`.
    pub reason: String,
    pub explanation: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub blocked_at: Option<String>,
    /// The person's other accounts that have, had or need a token.
    pub accounts: Vec<LinkedAccount>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct LinkedAccount {
    pub resolver: String,
    pub user_id: String,
    /// Only a certain account's tokens prove the person's identity.
    pub certain: bool,
    /// `same_id`, `unchecked_id`, `namesake`, `organization`, `moved` or `earlier_account`.
    pub reason: String,
    pub explanation: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct UnfamiliarFailures {
    pub serial: String,
    /// All failed attempts, including those during a lock.
    pub attempts: u64,
    /// The attempts whose credential was checked.
    pub checked: u32,
    /// Whether the token is locked for unfamiliar networks.
    pub locked: bool,
    pub locked_until: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "TokenDiagnosis", !default)]
pub struct DiagnosedToken {
    pub serial: String,
    #[serde(rename = "type")]
    pub token_type: String,
    pub description: String,
    /// The token's state, as in token lists.
    pub state: String,
    pub reason: String,
    /// When the lock expires.
    pub locked_until: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct LastLogin {
    pub time: String,
    /// `accepted`, `rejected` or `challenged`.
    pub result: String,
    /// The reason recorded in the audit log.
    pub detail: String,
    /// Stable reason code for a failed login, such as `wrong_otp`.
    pub reason: Option<String>,
    pub serial: String,
    pub client: String,
    /// True if only the name or a token links the entry to this user, so it may be someone else's.
    #[serde(default)]
    pub uncertain: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct UnknownLastLogin {
    /// `denied` or `unavailable`.
    pub kind: String,
    pub message: String,
}

/// What a login with correct credentials would lead to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ExpectedLogin {
    /// `null` for a client that belongs to no application.
    pub application: Option<String>,
    /// `accepted`, `rejected`, `forwarded` or `unknown`.
    pub result: String,
    /// The reason code that the audit log would show.
    pub reason: Option<String>,
    /// `password`, `pin` or `application`.
    pub first_factor: Option<String>,
    /// The types of the accepted tokens.
    pub methods: Vec<String>,
    /// The fewest factors with which the user is accepted.
    pub factors: Option<u8>,
    pub message: String,
}
