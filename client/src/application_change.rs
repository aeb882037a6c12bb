//! Changes to applications and their keys (Tessera only).

use reqwest::Method;
use tessera_proto::{NewApplicationKey, RemovedApplication, RevokedApplicationKey, SavedApplication};

use crate::client::Client;
use crate::error::ClientError;
use crate::transport::present;
use tessera_proto::Secret;

/// Changes to an [`Application`]. Fields set to `None` are left unchanged, and lists are replaced as a whole.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct ApplicationChange {
    /// `Some(true)` fails if the application exists, and `Some(false)` if it does not.
    pub is_new: Option<bool>,
    /// `radius`, `pam`, `api` or `oidc`. A new application needs one.
    pub kind: Option<String>,
    /// What users see instead of the name; empty for the name.
    pub title: Option<String>,
    /// What the portal tells users to type; empty for a general description.
    pub instructions: Option<String>,
    /// Whether the application accepts logins.
    pub enabled: Option<bool>,
    /// The realm of its users.
    pub realm: Option<String>,
    /// The names of the allowed groups; empty for everyone in the realm.
    pub groups: Option<Vec<String>>,
    /// `password`, `pin` or `application`.
    pub first_factor: Option<String>,
    /// Whether the first factor alone gets a challenge for the OTP.
    pub otp_prompt: Option<bool>,
    /// The allowed token types; empty for every second factor.
    pub methods: Option<Vec<String>>,
    /// The last day of the grace period (`YYYY-MM-DD`, UTC); empty for none.
    pub grace_until: Option<String>,
    /// RADIUS attributes, each as `GROUP: Name=value; Name=value`. The group `*` means every user.
    pub replies: Option<Vec<String>>,
    /// The addresses and networks of its callers.
    pub addresses: Option<Vec<String>>,
    /// The RADIUS secret or the first key, instead of a generated one.
    pub secret: Option<Secret>,
    /// The host name in its RADIUS client's certificate; empty for UDP.
    pub certificate: Option<String>,
    /// The NAS-Identifier of its RADIUS client; empty for any.
    pub nas_identifier: Option<String>,
    /// Whether RADIUS requests without a Message-Authenticator are accepted.
    pub allow_unsigned: Option<bool>,
    /// Whether the start and end of RADIUS sessions are written to the audit log.
    pub record_accounting: Option<bool>,
    /// Existing RADIUS clients that belong to it. Clients dropped from the list are deleted.
    pub radius_clients: Option<Vec<String>>,
    /// The exact URLs to which users may return with a code. Only for `oidc`.
    pub redirect_uris: Option<Vec<String>>,
    /// The URLs to which users may return after signing out. Only for `oidc`.
    pub logout_uris: Option<Vec<String>>,
    /// A public client has no secret, and must use PKCE. Only for `oidc`.
    pub public: Option<bool>,
    /// `RS256` or `ES256`, which signs its ID tokens. Only for `oidc`.
    pub algorithm: Option<String>,
    /// Whether email addresses are reported as verified. Only for `oidc`.
    pub email_verified: Option<bool>,
    /// Whether the application gets refresh tokens. Only for `oidc`.
    pub refresh_tokens: Option<bool>,
    /// How long ID tokens and access tokens last, in seconds. Only for `oidc`.
    pub token_lifetime: Option<u32>,
    /// The only groups that the `groups` claim can name, or just `*` for all. Only for `oidc`.
    pub claim_groups: Option<Vec<String>>,
    /// Whether the email address is sent. Only for `oidc`.
    pub claim_email: Option<bool>,
    /// Only reports the impact, and saves nothing.
    pub dry_run: bool,
}

impl Client {
    /// Adds or changes an application (`/system/setApplication`).
    pub async fn set_application(
        &self,
        name: &str,
        change: &ApplicationChange,
    ) -> Result<SavedApplication, ClientError> {
        let bool_param = |is_set: bool| if is_set { "true" } else { "false" };
        let [methods, addresses, radius_clients] =
            [&change.methods, &change.addresses, &change.radius_clients]
                .map(|list| list.as_ref().map(|list| list.join(",")));
        let [redirect_uris, logout_uris] =
            [&change.redirect_uris, &change.logout_uris].map(|list| list.as_ref().map(|list| list.join(" ")));
        let token_lifetime = change.token_lifetime.map(|seconds| seconds.to_string());
        let replies = change.replies.as_ref().map(|replies| replies.join("\n"));
        let mut parameters = present(&[
            ("name", Some(name)),
            ("new", change.is_new.map(bool_param)),
            ("type", change.kind.as_deref()),
            ("title", change.title.as_deref()),
            ("instructions", change.instructions.as_deref()),
            ("enabled", change.enabled.map(bool_param)),
            ("realm", change.realm.as_deref()),
            ("groups", change.groups.as_ref().is_some_and(Vec::is_empty).then_some("")),
            ("first_factor", change.first_factor.as_deref()),
            ("otp_prompt", change.otp_prompt.map(bool_param)),
            ("methods", methods.as_deref()),
            ("grace_until", change.grace_until.as_deref()),
            ("replies", replies.as_deref()),
            ("address", addresses.as_deref()),
            ("secret", change.secret.as_ref().map(Secret::expose)),
            ("certificate", change.certificate.as_deref()),
            ("nas_identifier", change.nas_identifier.as_deref()),
            ("allow_unsigned", change.allow_unsigned.map(bool_param)),
            ("record_accounting", change.record_accounting.map(bool_param)),
            ("radius_clients", radius_clients.as_deref()),
            ("redirect_uris", redirect_uris.as_deref()),
            ("logout_uris", logout_uris.as_deref()),
            ("public", change.public.map(bool_param)),
            ("algorithm", change.algorithm.as_deref()),
            ("email_verified", change.email_verified.map(bool_param)),
            ("refresh_tokens", change.refresh_tokens.map(bool_param)),
            ("token_lifetime", token_lifetime.as_deref()),
            ("claim_groups", change.claim_groups.as_ref().is_some_and(Vec::is_empty).then_some("")),
            ("claim_email", change.claim_email.map(bool_param)),
            ("dry_run", change.dry_run.then_some("true")),
        ]);
        // Group names may contain commas.
        parameters.extend(change.groups.iter().flatten().map(|group| ("groups[]", group.as_str())));
        parameters.extend(change.claim_groups.iter().flatten().map(|list| ("claim_groups[]", list.as_str())));
        self.slow_call(Method::POST, "/system/setApplication", &parameters).await?.into_value()
    }

    /// Removes an application with its keys and RADIUS clients (`/system/delApplication`). A dry run only reports
    /// the impact.
    pub async fn remove_application(
        &self,
        name: &str,
        dry_run: bool,
    ) -> Result<RemovedApplication, ClientError> {
        let parameters = present(&[("name", Some(name)), ("dry_run", dry_run.then_some("true"))]);
        self.slow_call(Method::POST, "/system/delApplication", &parameters).await?.into_value()
    }

    /// Adds `key`, or else a generated key, to an application (`/system/setApplicationKey`).
    pub async fn add_application_key(
        &self,
        name: &str,
        key: Option<&Secret>,
    ) -> Result<NewApplicationKey, ClientError> {
        let parameters = present(&[("name", Some(name)), ("secret", key.map(Secret::expose))]);
        self.post("/system/setApplicationKey", &parameters).await?.into_value()
    }

    /// Revokes the key `id`, or else the older of two keys (`/system/delApplicationKey`). Returns the key's ID.
    pub async fn revoke_application_key(&self, name: &str, id: Option<&str>) -> Result<String, ClientError> {
        let parameters = present(&[("name", Some(name)), ("id", id)]);
        let RevokedApplicationKey { id } =
            self.post("/system/delApplicationKey", &parameters).await?.into_value()?;
        Ok(id)
    }
}
