//! The settings that `tessera app add` and `tessera app set` share.

use clap::Args;
use tessera_client::ApplicationChange;
use tessera_core::record::{FirstFactor, SigningAlgorithm};

use crate::command::radius::read_shared_secret;

#[derive(Args, Debug)]
pub(super) struct Options {
    /// Realm of the application's users
    #[arg(long)]
    realm: Option<String>,
    /// Admit only members of this directory group; may be repeated
    #[arg(long, value_name = "NAME", value_parser = parse_group)]
    group: Vec<String>,
    /// Admit everyone in the realm
    #[arg(long, conflicts_with = "group")]
    everyone: bool,
    /// What users enter before the OTP
    ///
    /// `password` is the directory password. With `pin`, tokens without a PIN are rejected. With `application`, users
    /// enter only the OTP, because the application checks a first factor itself.
    #[arg(long, value_name = "FACTOR", value_parser = FirstFactor::ALL.map(FirstFactor::name))]
    first_factor: Option<String>,
    /// Ask for the OTP in a second step if the user sends only the first factor
    ///
    /// The client must be able to show a challenge. Users can still append the OTP. The prompt reveals that the
    /// password was correct.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    otp_prompt: Option<bool>,
    /// What users see instead of the name, such as `Office VPN`; empty for the name
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// One sentence in the portal that tells users what to type; empty for a general description
    #[arg(long, value_name = "TEXT")]
    instructions: Option<String>,
    /// Allowed token types, such as `totp,push`; empty for every second factor
    #[arg(long, value_name = "TYPES", value_delimiter = ',')]
    methods: Option<Vec<String>>,
    /// Last day (UTC) on which unenrolled users need no second factor; empty to reject them
    ///
    /// This applies only to users who never had a second factor.
    #[arg(long, value_name = "YYYY-MM-DD")]
    grace_until: Option<String>,
    /// Whether the application accepts logins
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    enabled: Option<bool>,
    /// Source address or network of the callers; may be repeated, or empty for none
    ///
    /// A RADIUS application needs one, and `linotp` admits these callers without a key. For `pam` and `api`, use it only if the caller cannot send a key.
    #[arg(long)]
    address: Option<Vec<String>>,
    /// File containing the RADIUS secret or the first key; `-` reads it from standard input
    #[arg(long, value_name = "FILE")]
    secret_file: Option<String>,
    /// Use this existing RADIUS client, with its secret; may be repeated
    ///
    /// The application's clients that you no longer list are deleted.
    #[arg(long, value_name = "NAME", help_heading = "RADIUS")]
    radius_client: Option<Vec<String>>,
    /// Attributes for a group, or `*` for everyone; may be repeated, or empty for none
    ///
    /// For example: `admins: Filter-Id=admin; Session-Timeout=3600`. Attributes have the syntax of the `radius_reply`
    /// policy action.
    #[arg(long, value_name = "GROUP: ATTRIBUTES", help_heading = "RADIUS")]
    reply: Option<Vec<String>>,
    /// Use RADIUS over TLS, with a client certificate for this host name
    #[arg(long, value_name = "HOST", help_heading = "RADIUS")]
    certificate: Option<String>,
    /// Match only requests with this NAS-Identifier; empty for any
    #[arg(long, value_name = "ID", help_heading = "RADIUS")]
    nas_identifier: Option<String>,
    /// Accept requests without a Message-Authenticator; only for trusted networks
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", help_heading = "RADIUS")]
    allow_unsigned: Option<bool>,
    /// Write the start and end of sessions to the audit log
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", help_heading = "RADIUS")]
    record_accounting: Option<bool>,
    /// The client's exact callback URL, with https unless it is on localhost; may be repeated
    #[arg(long, value_name = "URL", help_heading = "OpenID Connect")]
    redirect_uri: Option<Vec<String>>,
    /// URL to which users may return after signing out; may be repeated, or empty for none
    #[arg(long, value_name = "URL", help_heading = "OpenID Connect")]
    logout_uri: Option<Vec<String>>,
    /// Require PKCE instead of a secret, for a client that runs on the user's device
    ///
    /// To make an existing client public, revoke its keys first. `--public=false` gives a public client a secret.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", help_heading = "OpenID Connect")]
    public: Option<bool>,
    /// Signature algorithm of ID tokens; a new application defaults to RS256
    #[arg(long, value_parser = SigningAlgorithm::ALL.map(SigningAlgorithm::name), ignore_case = true, help_heading = "OpenID Connect")]
    algorithm: Option<String>,
    /// Report email addresses as verified; only if users cannot change their own in the directory
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true", help_heading = "OpenID Connect")]
    email_verified: Option<bool>,
    /// Send the user's email address; a new application does not
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true", help_heading = "OpenID Connect")]
    claim_email: Option<bool>,
    /// The only groups that the `groups` claim can name; `*` for all, or empty for none, as in a new application
    ///
    /// Give names or DNs, and repeat the option for a second DN. Write a comma in a name as `\,`.
    #[arg(long, value_name = "NAME,…", help_heading = "OpenID Connect")]
    claim_groups: Option<Vec<String>>,
    /// Issue refresh tokens, with which the client checks its users again until their session ends
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true", help_heading = "OpenID Connect")]
    refresh_tokens: Option<bool>,
    /// How long ID tokens and access tokens last; a new application defaults to 3600
    #[arg(long, value_name = "SECONDS", help_heading = "OpenID Connect")]
    token_lifetime: Option<u32>,
}

/// Rejects an empty name, so that an unset shell variable cannot open the application to everyone.
fn parse_group(name: &str) -> Result<String, &'static str> {
    if name.trim().is_empty() {
        return Err("expected a group name; use --everyone to admit the whole realm");
    }
    Ok(name.to_owned())
}

impl Options {
    pub(super) fn into_change(self) -> anyhow::Result<ApplicationChange> {
        let mut change = ApplicationChange::default();
        change.realm = self.realm;
        change.groups = (self.everyone || !self.group.is_empty()).then_some(self.group);
        change.first_factor = self.first_factor;
        change.otp_prompt = self.otp_prompt;
        change.title = self.title;
        change.instructions = self.instructions;
        change.methods = self.methods;
        change.grace_until = self.grace_until;
        change.enabled = self.enabled;
        change.addresses = self.address;
        change.secret = self.secret_file.as_deref().map(read_shared_secret).transpose()?;
        change.radius_clients = self.radius_client;
        change.replies = self.reply;
        change.certificate = self.certificate;
        change.nas_identifier = self.nas_identifier;
        change.allow_unsigned = self.allow_unsigned;
        change.record_accounting = self.record_accounting;
        change.redirect_uris = self.redirect_uri;
        change.logout_uris = self.logout_uri;
        change.public = self.public;
        change.algorithm = self.algorithm;
        change.email_verified = self.email_verified;
        change.claim_email = self.claim_email;
        change.claim_groups = self.claim_groups;
        change.refresh_tokens = self.refresh_tokens;
        change.token_lifetime = self.token_lifetime;
        Ok(change)
    }
}
