//! `/admin/why`: diagnoses why a user cannot log in.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;
use crate::transport::present;
use crate::user::UserParameters as _;
use tessera_proto::UserRef;

/// An explanation of whether a user can log in and, if not, why.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Diagnosis {
    /// `ready` if the user can log in; otherwise a reason code from the API reference, such as `locked`.
    #[serde(deserialize_with = "lenient::string")]
    pub reason: String,
    /// The login name as stored in the resolver.
    #[serde(deserialize_with = "lenient::string")]
    pub user: String,
    /// The realm the user logs in to.
    #[serde(deserialize_with = "lenient::string")]
    pub realm: String,
    /// The settings and policy actions that allow unknown users, or users without a token, to log in.
    #[serde(deserialize_with = "lenient::strings")]
    pub rules: Vec<String>,
    /// The user's tokens for this realm.
    pub tokens: Vec<DiagnosedToken>,
    /// The last login, if there was one and the caller may see the audit log.
    pub last_login: Option<LastLogin>,
    /// The reason code that the audit log would show for the rejection.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// The application that the diagnosis is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub application: Option<String>,
    /// The login at that application, or else at each one in the user's realms.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub applications: Vec<ExpectedLogin>,
    /// Why the directory rejects the user's password.
    pub password_problem: Option<String>,
    /// True if the user still needs a second factor because of a token that they no longer have here.
    pub former_factor: bool,
    /// The networks from which the user has logged in with a second factor.
    pub familiar_networks: Vec<String>,
    /// The tokens that have failures from other networks.
    pub unfamiliar_failures: Vec<UnfamiliarFailures>,
    /// The other fields of the reply, such as `person`, as the API reference describes them.
    #[serde(flatten)]
    pub details: Value,
}

/// A token's failed logins from unfamiliar networks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnfamiliarFailures {
    /// The token's serial number.
    pub serial: String,
    /// All failed attempts, including those during a lock.
    pub attempts: u64,
    /// The attempts whose credential was checked.
    pub checked: u32,
    /// Whether the token is locked for unfamiliar networks.
    pub locked: bool,
    /// When that lock ends (ISO 8601, UTC).
    pub locked_until: Option<String>,
}

/// One of the user's tokens, and whether it can be used.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DiagnosedToken {
    /// The token's serial number.
    #[serde(deserialize_with = "lenient::string")]
    pub serial: String,
    /// The token type, such as `totp`.
    #[serde(rename = "type", deserialize_with = "lenient::string")]
    pub token_type: String,
    /// The token's free-form description.
    #[serde(deserialize_with = "lenient::string")]
    pub description: String,
    /// The token's state, as in token lists.
    pub state: String,
    /// `ready`, or a code that explains why the token cannot be used.
    #[serde(deserialize_with = "lenient::string")]
    pub reason: String,
    /// When the token unlocks automatically (ISO 8601, UTC), or empty.
    #[serde(deserialize_with = "lenient::string")]
    pub locked_until: String,
}

/// A login attempt as recorded in the audit log.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LastLogin {
    /// Time of the attempt (ISO 8601, UTC).
    #[serde(deserialize_with = "lenient::string")]
    pub time: String,
    /// `accepted`, `rejected` or `challenged`.
    #[serde(deserialize_with = "lenient::string")]
    pub result: String,
    /// The reason for the result.
    #[serde(deserialize_with = "lenient::string")]
    pub detail: String,
    /// Serials of the tokens involved.
    #[serde(deserialize_with = "lenient::string")]
    pub serial: String,
    /// The client's address.
    #[serde(deserialize_with = "lenient::string")]
    pub client: String,
    /// The reason code of a rejection.
    pub reason: Option<String>,
    /// True if the attempt was not matched by user ID, so it may be another user's.
    pub uncertain: bool,
}

/// What a login with correct credentials would lead to.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ExpectedLogin {
    /// `None` for a client that belongs to no application.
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
    /// The outcome in English.
    pub message: String,
}

impl Client {
    /// Diagnoses why a user cannot log in (`/admin/why`, Tessera only). `client` is the user's source
    /// address, for policies that depend on it.
    pub async fn why(
        &self,
        user: &UserRef,
        client: Option<&str>,
        application: Option<&str>,
    ) -> Result<Diagnosis, ClientError> {
        let parameters =
            [user.parameters(), present(&[("client", client), ("application", application)])].concat();
        self.get("/admin/why", &parameters).await?.into_value()
    }
}
