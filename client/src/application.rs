//! Applications and their status (Tessera only).

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;
use crate::radius::RadiusTrial;
use crate::secret::Secret;

/// Something that people log in to, such as a VPN, and its rules.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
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
    /// The realm of its users. `None` for `linotp`, where the request and the policies choose.
    pub realm: Option<String>,
    /// A user must be in one of these groups. Empty means everyone in the realm.
    pub groups: Vec<ApplicationGroup>,
    /// `password`, `pin` or `application`. `None` for `linotp`.
    pub first_factor: Option<String>,
    /// Whether the first factor alone gets a challenge for the OTP.
    pub otp_prompt: bool,
    /// The allowed token types. `None` means every second factor that the connection supports.
    pub methods: Option<Vec<String>>,
    /// The last day (`YYYY-MM-DD`, UTC) on which unenrolled users need only the first factor.
    pub grace_until: Option<String>,
    /// RADIUS attributes for accepted logins.
    pub replies: Vec<ApplicationReply>,
    /// The names of its RADIUS clients.
    pub radius_clients: Vec<String>,
    /// The addresses and networks that identify its requests.
    pub addresses: Vec<String>,
    /// Its keys, oldest first.
    pub keys: Vec<ApplicationKey>,
    /// The active policies that can restrict or forward its logins.
    pub policies: Vec<ApplicationPolicy>,
    /// `None` for the other types.
    pub oidc: Option<ApplicationOidc>,
}

/// An OpenID Connect client. Its secrets are the application's keys.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct ApplicationOidc {
    /// The public URL. `None` if it is unset or not valid as an issuer.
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
    /// The only groups that the `groups` claim can name. `None` for all.
    pub claim_groups: Option<Vec<String>>,
    /// Whether the email address is sent.
    pub claim_email: bool,
}

/// A policy that can apply in addition to an application's rules.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct ApplicationPolicy {
    /// The policy's name.
    pub name: String,
    /// `limits_users`, `limits_tokens`, or `forwards` if another server checks the factors.
    pub effect: String,
}

/// A directory group that may use an application.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct ApplicationGroup {
    /// The group's current name if that is known, or else its name when it was chosen.
    pub name: String,
    /// The resolver that has the group.
    pub resolver: String,
    /// The group's ID in the directory.
    pub id: String,
}

/// Attributes that an application adds to an Access-Accept.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct ApplicationReply {
    /// The group whose members get the attributes. `None` means every user.
    pub group: Option<String>,
    /// In the syntax of the `radius_reply` policy action.
    pub attributes: String,
}

/// Describes a key, without the key itself.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct ApplicationKey {
    /// Identifies the key for revocation.
    pub id: String,
    /// When the key was added, in Unix seconds.
    pub created: u64,
}

/// An application, and how it is used.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct ApplicationStatus {
    /// The application's settings.
    #[serde(flatten)]
    pub application: Application,
    /// `None` if its users could not be counted.
    pub enrollment: Option<ApplicationEnrollment>,
    /// Problems with its settings.
    pub warnings: Vec<String>,
    /// Newest first. `None` in a list, or if the audit log could not be read.
    pub recent_logins: Option<Vec<ApplicationLogin>>,
}

/// How many of an application's users have a second factor for it.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct ApplicationEnrollment {
    /// The number of users who may use the application.
    pub members: u64,
    /// The number of members with an allowed token.
    pub enrolled: u64,
    /// False if some users could not be listed.
    pub complete: bool,
}

/// A login attempt at an application.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct ApplicationLogin {
    /// In Unix seconds.
    pub time: u64,
    /// The login name.
    pub user: String,
    /// The user's realm.
    pub realm: String,
    /// The caller's address.
    pub client: String,
    /// The outcome.
    pub result: String,
    /// The reason code of a rejection.
    pub reason: Option<String>,
    /// What an accepted login has shown: a token type, `password`, `none` or `forwarded`.
    pub method: Option<String>,
}

/// The callers that are rejected because they belong to no application.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct OtherClients {
    /// `None` if one application was requested, or the audit log could not be read.
    pub recent_callers: Option<Vec<OtherCaller>>,
    /// Whether `recent_callers` leaves some out.
    pub more_callers: bool,
}

/// A recent caller that belongs to no application.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct OtherCaller {
    /// The caller's address.
    pub address: String,
    /// The command that admits it.
    pub command: Option<String>,
    /// The number of its recent login attempts.
    pub logins: u64,
    /// The time of its last attempt, in Unix seconds.
    pub last_login: u64,
}

/// The applications, and the callers that have none.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct Applications {
    /// Sorted by name.
    pub applications: Vec<ApplicationStatus>,
    /// The remaining callers.
    pub other_clients: OtherClients,
    /// Why recent logins are missing, if they are.
    pub logins_unavailable: Option<String>,
}

impl Client {
    /// Lists all applications, or one with its recent logins (`/system/getApplications`).
    pub async fn applications(&self, name: Option<&str>) -> Result<Applications, ClientError> {
        let parameters = Vec::from_iter(name.map(|name| ("name", name)));
        self.slow_call(reqwest::Method::GET, "/system/getApplications", &parameters).await?.into_value()
    }

    /// Logs in at an application of any type (`/system/testApplication`). This consumes the OTP.
    pub async fn test_application(
        &self,
        name: &str,
        user: &str,
        pass: &Secret,
        state: Option<&str>,
    ) -> Result<RadiusTrial, ClientError> {
        let parameters =
            [("name", name), ("user", user), ("pass", pass.expose()), ("state", state.unwrap_or_default())];
        self.post("/system/testApplication", &parameters).await?.into_value()
    }
}
