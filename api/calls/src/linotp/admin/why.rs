//! `ANY /admin/why`: explains why a user cannot log in. Tessera extension.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Text, USER, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::audit::recent::{Unread, newest_rows};
use tessera_api_ops::login_outcome::ExpectedLogin;
use tessera_api_ops::person;
use tessera_core::audit::account::Accounts;
use tessera_core::audit::login_outcome::LoginResult;
use tessera_core::audit::reason::FailureReason;
use tessera_core::audit::search::timestamp;
use tessera_core::decide::diagnosis::{Diagnose, DiagnosedToken, DiagnosisReason};
use tessera_core::decide::login::dry_run::{Outcome, Rejection};
use tessera_core::decide::person::PersonStatus;
use tessera_core::decide::protection::status::UnfamiliarAttempts;
use tessera_core::decide::user_status::UserStatus;
use tessera_node::audit::CheckedAuditRow;
use tessera_texts::Language;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "LoginDiagnosis")]
struct LoginDiagnosisResponse {
    /// `ready` if the user can log in, otherwise one of:
    ///
    /// `locked`, `no_recipient`, `used_up`, `expired`, `not_yet_valid`, `disabled`, `suspended`, `unconfirmed`,
    /// `unconnected`, `token_forbidden`, `out_of_scope`, `damaged`, `no_token`,
    /// `user_forbidden`, `source_blocked`, `forwarded`, `unknown_user`, `ambiguous_user`, `silent_store`,
    /// `user_blocked`, `guest_account`, `account_disabled`, `account_expired`, `account_locked`, `password_expired`, `password_must_change` or
    /// `unverifiable_password`.
    reason: &'static str,
    /// The code that the audit log would show for the rejection, such as `not_in_group`.
    #[serde(skip_serializing_if = "Option::is_none")]
    failure: Option<&'static str>,
    /// Why the directory rejects the user's password: `account_locked`, `password_expired`,
    /// `password_must_change` or `unverifiable_password`. This is reported even if logins do not require the password.
    #[serde(skip_serializing_if = "Option::is_none")]
    password_problem: Option<&'static str>,
    /// Why the user's password hash cannot be verified, with the name of its scheme.
    #[serde(skip_serializing_if = "Option::is_none")]
    hash_problem: Option<String>,
    /// True if the user has had a token that no one removed on purpose, and so still needs a second factor.
    #[serde(skip_serializing_if = "Option::is_none")]
    former_factor: Option<bool>,
    /// The resolver of a linked account whose token rules out exemptions for this user.
    #[serde(skip_serializing_if = "Option::is_none")]
    linked_resolver: Option<String>,
    /// Absent if the login means nobody.
    #[serde(skip_serializing_if = "Option::is_none")]
    person: Option<PersonState>,
    /// The user's status, as `/admin/userstatus` lists it. Absent if there is no such user, or an outage may hide their tokens.
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<&'static str>,
    user: String,
    realm: Option<String>,
    /// Settings and policy actions that let unknown users, or users without a token, log in.
    rules: Vec<&'static str>,
    tokens: Vec<Token>,
    /// By serial, what is wrong with the phone number or address of each token whose reason is `no_recipient`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    recipient_problems: BTreeMap<String, String>,
    /// The application that `application` or `client` selects. If absent, `reason` ignores the rules of applications.
    #[serde(skip_serializing_if = "Option::is_none")]
    application: Option<String>,
    /// The login at that application, or else at each one in the user's realms.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    applications: Vec<ExpectedLogin>,
    /// The last login in the audit log, at `application` if present; `null` if there is none or it is unknown.
    last_login: Option<LastLogin>,
    /// Present if the audit log was not read.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_login_unknown: Option<UnknownLastLogin>,
    /// The networks from which the user has logged in with a second factor.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    familiar_networks: Vec<String>,
    /// The tokens that have failures from other networks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unfamiliar_failures: Vec<UnfamiliarFailures>,
}

#[derive(Serialize, JsonSchema)]
struct PersonState {
    /// `new`, `reset`, `enrolled`, `blocked`, `departed` or `unknown`.
    state: &'static str,
    /// `never_enrolled`, `setup_unfinished`, `tokens_removed`, `token`, `token_elsewhere`, `token_lost`, `linked_token`,
    /// `namesake`, `forwarded`, `blocked`, `forwarding_blocked`, `departed` or `outage`.
    reason: &'static str,
    explanation: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    blocked_at: Option<String>,
    /// The person's other accounts that have, had or need a token.
    accounts: Vec<LinkedAccount>,
}

#[derive(Serialize, JsonSchema)]
struct LinkedAccount {
    resolver: String,
    user_id: String,
    /// Only a certain account's tokens prove the person's identity.
    certain: bool,
    /// `same_id`, `unchecked_id`, `namesake`, `organization`, `moved` or `earlier_account`.
    reason: &'static str,
    explanation: &'static str,
}

impl From<PersonStatus> for PersonState {
    fn from(status: PersonStatus) -> Self {
        let accounts = status.accounts.iter().map(|(account, matched)| LinkedAccount {
            resolver: account.resolver.resolver().to_string(),
            user_id: account.user_id.to_string(),
            certain: matched.is_certain(),
            reason: matched.name(),
            explanation: person::match_label(Language::En, *matched),
        });
        Self {
            state: status.state().name(),
            reason: status.reason.name(),
            explanation: person::explanation(Language::En, &status),
            blocked_at: status.block.as_ref().map(|block| timestamp(block.at)),
            accounts: accounts.collect(),
        }
    }
}

#[derive(Serialize, JsonSchema)]
struct UnfamiliarFailures {
    serial: String,
    /// All failed attempts, including those during a lock.
    attempts: u64,
    /// The attempts whose credential was checked.
    checked: u32,
    /// Whether the token is locked for unfamiliar networks.
    locked: bool,
    locked_until: Option<String>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "TokenDiagnosis")]
struct Token {
    serial: String,
    #[serde(rename = "type")]
    token_type: &'static str,
    description: String,
    /// The token's state, as in token lists.
    state: &'static str,
    reason: &'static str,
    /// When the lock expires.
    locked_until: Option<String>,
}

#[derive(Serialize, JsonSchema)]
struct LastLogin {
    time: String,
    /// `accepted`, `rejected` or `challenged`.
    result: &'static str,
    /// The reason recorded in the audit log.
    detail: String,
    /// Stable reason code for a failed login, such as `wrong_otp`. Tessera extension.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'static str>,
    serial: String,
    client: String,
    /// True if only the name or a token links the entry to this user, so it may be someone else's.
    #[serde(skip_serializing_if = "Option::is_none")]
    uncertain: Option<bool>,
}

#[derive(Serialize, JsonSchema)]
struct UnknownLastLogin {
    /// `denied` or `unavailable`.
    kind: &'static str,
    message: String,
}

pub(crate) const WHY: Doc =
    Doc::new("Explains why a user cannot log in.", &[value::<LoginDiagnosisResponse>()])
        .notes("Tessera extension. `last_login` needs `admin/checkstatus` for the user, or `audit/view`.")
        .with_params(&[
            USER,
            &[
                optional(
                    "client",
                    Text,
                    "the address the user logs in from; if omitted, address-specific policies also apply",
                ),
                optional("application", Text, "the application that the user logs in to"),
            ],
        ]);

pub(crate) async fn why(call: Call) -> Result<Reply, Failure> {
    let application = call.params.non_empty("application").map(Into::into);
    let found = call
        .run(Diagnose { user: call.user(), client: call.params.get_owned("client"), application })
        .await?;
    let failure = match found.outcome {
        Outcome::Rejected(Rejection::Reason(reason)) => Some(reason.code()),
        // No field of the reply would show the error, such as an invalid policy.
        Outcome::Rejected(Rejection::Error(refusal))
            if found.application.is_none() && found.rules.is_empty() =>
        {
            return Err(Failure::Refused { refusal, id: 1 });
        }
        Outcome::Rejected(_) | Outcome::Accepted(_) | Outcome::Forwarded | Outcome::Unknown(_) => None,
    };
    let (last_login, unread) = match newest_rows(&call.shared.node, found.logins, 1).await {
        Ok(mut rows) => (rows.pop(), None),
        Err(unread) => (None, Some(unread)),
    };
    let recipient_problem = |token: &DiagnosedToken| {
        Some((token.serial.to_string(), token.recipient_problem.as_ref()?.to_string()))
    };
    let applications =
        found.applications.iter().map(|(name, outcome)| ExpectedLogin::new(Some(name), outcome));
    Ok(reply::value(LoginDiagnosisResponse {
        reason: found.reason.name(),
        failure,
        former_factor: found.has_former_factor.then_some(true),
        linked_resolver: found.linked_resolver.as_ref().map(ToString::to_string),
        password_problem: found.password_problem.map(DiagnosisReason::name),
        hash_problem: found.hash_problem.as_ref().map(ToString::to_string),
        person: found.person.map(PersonState::from),
        status: found.status.map(UserStatus::name),
        user: found.login,
        realm: found.realm.map(|realm| realm.to_string()),
        rules: found.rules,
        recipient_problems: found.tokens.iter().filter_map(recipient_problem).collect(),
        tokens: found.tokens.into_iter().map(Token::from).collect(),
        application: found.application.map(|name| name.to_string()),
        applications: applications.collect(),
        last_login: last_login.map(|row| LastLogin::new(row, &found.accounts)),
        last_login_unknown: unread.map(UnknownLastLogin::from),
        familiar_networks: found.protection.familiar_networks.iter().map(ToString::to_string).collect(),
        unfamiliar_failures: found.protection.tokens.into_iter().map(UnfamiliarFailures::from).collect(),
    }))
}

impl From<DiagnosedToken> for Token {
    fn from(token: DiagnosedToken) -> Self {
        Self {
            serial: token.serial.to_string(),
            token_type: token.token_type.stored_name(),
            description: token.description.into(),
            state: token.state.name(),
            reason: token.reason.name(),
            locked_until: token.locked_until.map(timestamp),
        }
    }
}

impl From<UnfamiliarAttempts> for UnfamiliarFailures {
    fn from(token: UnfamiliarAttempts) -> Self {
        Self {
            serial: token.serial.to_string(),
            attempts: token.attempts,
            checked: token.checked,
            locked: token.is_locked,
            locked_until: token.locked_until.map(timestamp),
        }
    }
}

impl From<Unread> for UnknownLastLogin {
    fn from(unread: Unread) -> Self {
        match unread {
            Unread::Denied => {
                Self { kind: "denied", message: "you may not see this user's logins".to_owned() }
            }
            Unread::Unavailable(message) => Self { kind: "unavailable", message },
        }
    }
}

impl LastLogin {
    fn new(CheckedAuditRow { row, .. }: CheckedAuditRow, accounts: &Accounts) -> Self {
        Self {
            time: timestamp(row.at),
            uncertain: accounts.is_uncertain(&row).then_some(true),
            result: row.login_result().map_or("rejected", LoginResult::name),
            reason: row.failure_reason().map(FailureReason::code),
            detail: row.token_failure().map_or_else(
                || row.action_detail.to_string(),
                |cause| format!("the application's token request failed: {cause}"),
            ),
            serial: row.serial.into(),
            client: row.client.into(),
        }
    }
}
