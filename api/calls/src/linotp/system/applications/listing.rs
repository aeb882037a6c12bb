//! `/system/getApplications`. Tessera extension.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Text, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::applications::{RecentCaller, other_callers, recent_logins, warning_text};
use tessera_api_ops::audit::recent::Unread;
use tessera_core::audit::login_method::LoginMethod;
use tessera_core::audit::login_outcome::LoginResult;
use tessera_core::audit::reason::FailureReason;
use tessera_core::decide::login::dry_run::overview::Narrowing;
use tessera_core::decide::system::applications::{
    ApplicationEntry, ApplicationWarning, CheckApplications, ListApplications, format_last_day, key_id,
    with_current_names,
};
use tessera_node::audit::CheckedAuditRow;
use tessera_texts::Language;

const TOKEN_FAILURE: &str = "token_request_failed";

#[derive(Serialize, JsonSchema)]
pub(super) struct Application {
    name: String,
    /// `radius`, `pam`, `api`, `oidc` or `linotp`.
    #[serde(rename = "type")]
    kind: &'static str,
    /// What users see instead of the name, or empty.
    title: String,
    /// What the portal tells users to type, or empty.
    instructions: String,
    enabled: bool,
    /// `null` for `linotp`, where the request and the policies choose.
    realm: Option<String>,
    /// Empty if everyone in the realm may log in.
    groups: Vec<ApplicationGroup>,
    /// `password`, `pin` or `application`. `null` for `linotp`.
    first_factor: Option<&'static str>,
    /// Whether the first factor alone gets a challenge for the OTP.
    otp_prompt: bool,
    /// `null` for every second factor that the connection can carry.
    methods: Option<Vec<&'static str>>,
    /// The last day of the grace period, as `YYYY-MM-DD` in UTC.
    grace_until: Option<String>,
    replies: Vec<ApplicationAttributes>,
    radius_clients: Vec<String>,
    /// For RADIUS, the addresses of the clients.
    addresses: Vec<String>,
    /// Oldest first.
    keys: Vec<ApplicationKey>,
    /// The active policies that can restrict or forward its logins.
    policies: Vec<ApplicationPolicy>,
    /// `null` for the other types.
    oidc: Option<ApplicationOidc>,
}

#[derive(Serialize, JsonSchema)]
struct ApplicationOidc {
    /// The public URL. `null` if it is unset or not valid as an issuer.
    issuer: Option<String>,
    /// The application's name.
    client_id: String,
    /// The exact URLs to which users may return with a code.
    redirect_uris: Vec<String>,
    /// The URLs to which users may return after signing out.
    logout_uris: Vec<String>,
    /// A public client has no secret, and must use PKCE.
    public: bool,
    /// `RS256` or `ES256`, which signs its ID tokens.
    algorithm: String,
    /// Whether email addresses are reported as verified.
    email_verified: bool,
    /// Whether the application gets refresh tokens.
    refresh_tokens: bool,
    /// How long ID tokens and access tokens last, in seconds.
    token_lifetime: u32,
    /// The only groups that the `groups` claim can name. `null` for all.
    claim_groups: Option<Vec<String>>,
    /// Whether the email address is sent.
    claim_email: bool,
}

#[derive(Serialize, JsonSchema)]
struct ApplicationPolicy {
    name: String,
    /// `limits_users`, `limits_tokens`, or `forwards` if another server checks the codes.
    effect: &'static str,
}

#[derive(Serialize, JsonSchema)]
struct ApplicationGroup {
    name: String,
    resolver: String,
    id: String,
}

#[derive(Serialize, JsonSchema)]
struct ApplicationAttributes {
    /// `null` for every user.
    group: Option<String>,
    attributes: String,
}

#[derive(Serialize, JsonSchema)]
struct ApplicationKey {
    /// The first eight hex digits of the key's SHA-256.
    id: String,
    /// Unix timestamp in seconds.
    created: u64,
}

impl Application {
    pub(super) fn new(entry: &ApplicationEntry, warnings: &[ApplicationWarning]) -> Self {
        let record = with_current_names(&entry.application.record, warnings);
        let groups = record.groups.iter().map(|group| ApplicationGroup {
            name: group.name.to_string(),
            resolver: group.resolver.to_string(),
            id: group.id.to_string(),
        });
        let replies = record.replies.iter().map(|reply| ApplicationAttributes {
            group: reply.group.as_ref().map(|group| group.name.to_string()),
            attributes: reply.attributes.to_string(),
        });
        let keys = record.connection.keys.iter();
        let policies = entry.policies.iter().map(|(name, narrowing)| ApplicationPolicy {
            name: name.to_string(),
            effect: match narrowing {
                Narrowing::Users => "limits_users",
                Narrowing::Tokens => "limits_tokens",
                Narrowing::Forwarding => "forwards",
            },
        });
        Self {
            name: entry.application.name.to_string(),
            kind: record.kind.name(),
            title: record.wording.title.to_string(),
            instructions: record.wording.instructions.to_string(),
            enabled: record.enabled,
            realm: (!record.is_linotp()).then(|| record.realm.to_string()),
            groups: groups.collect(),
            first_factor: (!record.is_linotp()).then(|| record.first_factor.name()),
            otp_prompt: record.prompts_for_otp,
            methods: record.methods.as_ref().map(|all| all.iter().map(|method| method.name()).collect()),
            grace_until: record.grace_until.map(format_last_day),
            replies: replies.collect(),
            radius_clients: record.connection.radius_clients.iter().map(ToString::to_string).collect(),
            addresses: entry.addresses(),
            policies: policies.collect(),
            oidc: entry.application.oidc().map(|client| ApplicationOidc {
                issuer: entry.issuer.clone(),
                client_id: entry.application.name.to_string(),
                redirect_uris: client.redirect_uris.iter().map(ToString::to_string).collect(),
                logout_uris: client.logout_uris.iter().map(ToString::to_string).collect(),
                public: client.is_public,
                algorithm: client.algorithm.name().to_owned(),
                email_verified: client.email_verified,
                refresh_tokens: client.options.has_refresh_tokens,
                token_lifetime: client.options.token_lifetime(),
                claim_groups: client
                    .options
                    .claimed_groups
                    .as_ref()
                    .map(|all| all.iter().map(|group| group.name.to_string()).collect()),
                claim_email: !client.options.omits_email,
            }),
            keys: keys
                .map(|key| ApplicationKey { id: key_id(key), created: key.created_at.seconds() })
                .collect(),
        }
    }
}

#[derive(Serialize, JsonSchema)]
struct ListedApplication {
    #[serde(flatten)]
    application: Application,
    /// Changes whenever the application is saved.
    version: u64,
    /// `null` for `linotp`, or if you may not see the realm's users and tokens.
    enrollment: Option<ApplicationEnrollment>,
    warnings: Vec<String>,
    /// Only with `name`. Newest first.
    recent_logins: Option<Vec<ApplicationLogin>>,
}

#[derive(Serialize, JsonSchema)]
struct ApplicationEnrollment {
    members: u64,
    /// The members who have an enabled token of one of the application's methods.
    enrolled: u64,
    /// False if a resolver is unavailable, or listed only some users or groups.
    complete: bool,
}

#[derive(Serialize, JsonSchema)]
struct ApplicationLogin {
    /// Unix timestamp in seconds.
    time: u64,
    user: String,
    realm: String,
    client: String,
    /// `accepted`, `rejected` or `challenged`.
    result: &'static str,
    /// The reason code of a rejection, or `token_request_failed` if the application got no tokens for a sign-in.
    reason: Option<&'static str>,
    /// What an accepted login has shown: a token type, `password`, `none` or `forwarded`.
    method: Option<&'static str>,
}

impl From<CheckedAuditRow> for ApplicationLogin {
    fn from(CheckedAuditRow { row, .. }: CheckedAuditRow) -> Self {
        Self {
            time: row.at.seconds(),
            user: row.user.to_string(),
            realm: row.realm.to_string(),
            client: row.client.to_string(),
            result: row.login_result().map_or("rejected", LoginResult::name),
            reason: row
                .token_failure()
                .map(|_| TOKEN_FAILURE)
                .or_else(|| row.failure_reason().map(FailureReason::code)),
            method: row.login_method().map(LoginMethod::name),
        }
    }
}

/// The callers that are rejected because they belong to no application.
#[derive(Serialize, JsonSchema)]
struct OtherClients {
    /// Whether `recent_callers` leaves some out.
    more_callers: bool,
    /// Only without `name`. The last week's callers, most recent first.
    recent_callers: Option<Vec<RecentCaller>>,
}

#[derive(Serialize, JsonSchema)]
struct Applications {
    applications: Vec<ListedApplication>,
    other_clients: OtherClients,
    /// Why the recent logins or callers are missing.
    logins_unavailable: Option<String>,
}

pub(super) fn warning_texts(warnings: &[ApplicationWarning]) -> Vec<String> {
    warnings.iter().map(|warning| warning_text(warning, Language::En)).collect()
}

pub(crate) const LIST: Doc =
    Doc::new("Lists the applications, without their secrets.", &[value::<Applications>()])
        .with_params(&[&[optional("name", Text, "return only this application, with its recent logins")]]);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let name = call.params.get_owned("name");
    let list = call.run(ListApplications { name: name.clone() }).await?;
    let mut statuses = call.run(CheckApplications { name: name.clone() }).await?;
    let logins = match name.and(list.first()) {
        Some(entry) => recent_logins(&call, &entry.application.name).await?.map(|rows| (Some(rows), None)),
        None => other_callers(&call).await?.map(|callers| (None, Some(callers))),
    };
    let logins_unavailable = logins.as_ref().err().map(|unread| match unread {
        Unread::Denied => "you do not have permission to view logins".to_owned(),
        Unread::Unavailable(cause) => cause.clone(),
    });
    let (mut rows, others) = logins.unwrap_or_default();
    let applications = list.iter().map(|entry| {
        let status = statuses.remove(&entry.application.name).unwrap_or_default();
        ListedApplication {
            application: Application::new(entry, &status.warnings),
            version: entry.version,
            enrollment: status.enrollment.map(|counts| ApplicationEnrollment {
                members: counts.members,
                enrolled: counts.enrolled,
                complete: counts.is_complete,
            }),
            warnings: warning_texts(&status.warnings),
            recent_logins: rows.take().map(|rows| rows.into_iter().map(Into::into).collect()),
        }
    });
    let other_clients = OtherClients {
        more_callers: others.as_ref().is_some_and(|others| others.is_truncated),
        recent_callers: others.map(|others| others.callers),
    };
    Ok(reply::value(Applications { applications: applications.collect(), other_clients, logins_unavailable }))
}
