//! Applications, their keys and their recent logins.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::config::Impact;
use crate::secret::{Secret, plain};

/// Something that people log in to, such as a VPN, and its rules.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct Application {
    /// The application's unique name.
    pub name: String,
    /// `radius`, `pam`, `api`, `oidc` or `linotp`.
    #[serde(rename = "type")]
    pub kind: String,
    /// What users see instead of the name, or empty.
    pub title: String,
    /// What the portal tells users to type, or empty.
    pub instructions: String,
    /// A disabled application rejects every login.
    pub enabled: bool,
    /// `null` for `linotp`, where the request and the policies choose.
    pub realm: Option<String>,
    /// Empty if everyone in the realm may log in.
    pub groups: Vec<ApplicationGroup>,
    /// `password`, `pin` or `application`. `null` for `linotp`.
    pub first_factor: Option<String>,
    /// Whether the first factor alone gets a challenge for the OTP.
    pub otp_prompt: bool,
    /// `null` for every second factor that the connection can carry.
    pub methods: Option<Vec<String>>,
    /// The last day of the grace period, as `YYYY-MM-DD` in UTC.
    pub grace_until: Option<String>,
    /// RADIUS attributes for accepted logins.
    pub replies: Vec<ApplicationReply>,
    /// The names of its RADIUS clients.
    pub radius_clients: Vec<String>,
    /// For RADIUS, the addresses of the clients.
    pub addresses: Vec<String>,
    /// Oldest first.
    pub keys: Vec<ApplicationKey>,
    /// The active policies that can restrict or forward its logins.
    pub policies: Vec<ApplicationPolicy>,
    /// `null` for the other types.
    pub oidc: Option<ApplicationOidc>,
}

/// An OpenID Connect client. Its secrets are the application's keys.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ApplicationOidc {
    /// The public URL. `null` if it is unset or not valid as an issuer.
    pub issuer: Option<String>,
    /// The application's name.
    pub client_id: String,
    /// The exact URLs to which users may return with a code.
    pub redirect_uris: Vec<String>,
    /// The URLs to which users may return after signing out.
    pub logout_uris: Vec<String>,
    /// A public client has no secret, and must use PKCE.
    pub public: bool,
    /// `RS256` or `ES256`, which signs its ID tokens.
    pub algorithm: String,
    /// Whether email addresses are reported as verified.
    pub email_verified: bool,
    /// Whether the application gets refresh tokens.
    pub refresh_tokens: bool,
    /// How long ID tokens and access tokens last, in seconds.
    pub token_lifetime: u32,
    /// The only groups that the `groups` claim can name. `null` for all.
    pub claim_groups: Option<Vec<String>>,
    /// Whether the email address is sent.
    pub claim_email: bool,
}

/// A policy that can apply in addition to an application's rules.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ApplicationPolicy {
    /// The policy's name.
    pub name: String,
    /// `limits_users`, `limits_tokens`, or `forwards` if another server checks the codes.
    pub effect: String,
}

/// A directory group that may use an application.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ApplicationGroup {
    /// The group's current name if that is known, or else its name when it was chosen.
    pub name: String,
    /// The resolver that has the group.
    pub resolver: String,
    /// The group's ID in the directory.
    pub id: String,
}

/// Attributes that an application adds to an Access-Accept.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "ApplicationAttributes")]
pub struct ApplicationReply {
    /// `null` for every user.
    pub group: Option<String>,
    /// In the syntax of the `radius_reply` policy action.
    pub attributes: String,
}

/// Describes a key, without the key itself.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ApplicationKey {
    /// The first eight hex digits of the key's SHA-256.
    pub id: String,
    /// Unix timestamp in seconds.
    pub created: u64,
}

/// An application, and how it is used.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "ListedApplication")]
pub struct ApplicationStatus {
    /// The application's settings.
    #[serde(flatten)]
    pub application: Application,
    /// `null` for `linotp`, or if you may not see the realm's users and tokens.
    pub enrollment: Option<ApplicationEnrollment>,
    /// Problems with its settings.
    pub warnings: Vec<String>,
    /// Only with `name`. Newest first.
    pub recent_logins: Option<Vec<ApplicationLogin>>,
    /// Changes whenever the application is saved.
    pub version: u64,
}

/// How many of an application's users have a second factor for it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ApplicationEnrollment {
    /// The number of users who may use the application.
    pub members: u64,
    /// The members who have an enabled token of one of the application's methods.
    pub enrolled: u64,
    /// False if a resolver is unavailable, or listed only some users or groups.
    pub complete: bool,
}

/// A login attempt at an application.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ApplicationLogin {
    /// Unix timestamp in seconds.
    pub time: u64,
    /// The login name.
    pub user: String,
    /// The user's realm.
    pub realm: String,
    /// The caller's address.
    pub client: String,
    /// `accepted`, `rejected` or `challenged`.
    pub result: String,
    /// The reason code of a rejection, or `token_request_failed` if the application got no tokens for a sign-in.
    pub reason: Option<String>,
    /// What an accepted login has shown: a token type, `password`, `none` or `forwarded`.
    pub method: Option<String>,
}

/// The callers that are rejected because they belong to no application.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct OtherClients {
    /// Only without `name`. The last week's callers, most recent first.
    pub recent_callers: Option<Vec<OtherCaller>>,
    /// Whether `recent_callers` leaves some out.
    pub more_callers: bool,
}

/// The applications, and the callers that have none.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct Applications {
    /// Sorted by name.
    pub applications: Vec<ApplicationStatus>,
    /// The remaining callers.
    pub other_clients: OtherClients,
    /// Why the recent logins or callers are missing.
    pub logins_unavailable: Option<String>,
}

/// A recent caller that belongs to no application.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "RecentCaller")]
pub struct OtherCaller {
    /// The caller's address.
    pub address: String,
    /// The command that admits the caller.
    pub command: Option<String>,
    /// The number of its recent login attempts.
    pub logins: u64,
    /// Unix timestamp in seconds.
    pub last_login: u64,
}

/// An application that has been saved.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
pub struct SavedApplication {
    /// The application after the change.
    pub application: Application,
    /// Whether the application is new.
    pub created: bool,
    /// The generated shared secret or key, if any. It is shown only once.
    #[serde(with = "plain::optional")]
    #[schemars(with = "Option<String>")]
    pub secret: Option<Secret>,
    /// Problems with the new settings.
    pub warnings: Vec<String>,
    /// Only for a dry run.
    pub impact: Option<Impact>,
}

/// An application that has been removed.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct RemovedApplication {
    /// The RADIUS clients that were removed with the application.
    pub removed_radius_clients: Vec<String>,
    /// Only for a dry run.
    pub impact: Option<Impact>,
}

/// A key that has been added.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "AddedApplicationKey")]
pub struct NewApplicationKey {
    /// Identifies the key for revocation.
    pub id: String,
    /// The key, if it was generated. It is shown only once.
    #[serde(with = "plain::optional")]
    #[schemars(with = "Option<String>")]
    pub key: Option<Secret>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct RevokedApplicationKey {
    pub id: String,
}

/// A published signing key.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct SigningKey {
    /// The `kid` of the tokens that it signs.
    pub id: String,
    /// `RS256` or `ES256`.
    pub algorithm: String,
    /// `pending`, `active` or `retired`.
    pub state: String,
    /// In Unix seconds.
    pub signs_from: u64,
    /// In Unix seconds. Null until the key has a successor.
    pub published_until: Option<u64>,
}
