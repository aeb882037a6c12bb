//! `tessera admin`: local administrators and API keys.

#[cfg(feature = "server")]
mod recover;
mod role;

use tessera_client::{
    AddAdmin, CreateApiKey, ListAdmins, ListApiKeys, RemoveAdmin, RevokeApiKey, SetAdminPassword,
};
use tessera_core::time::UnixMillis;

use super::prompt;
use crate::command::prelude::*;

#[derive(Debug, Subcommand)]
pub(crate) enum Admin {
    /// List local administrators.
    ///
    /// `tessera admin role list` also has the directory users, groups and API keys that hold a role.
    List,
    /// Add a local administrator, and print the link with which they enroll a token.
    #[command(
        after_help = "Example:\n  tessera admin add eve --role helpdesk --realm office --new-password -"
    )]
    Add {
        #[command(flatten)]
        account: AddAdmin,
        #[command(flatten)]
        password: NewPassword,
    },
    /// Remove a local administrator and end their sessions; the last one cannot be removed.
    ///
    /// Their role and setup tokens end, and their tokens are disabled and unassigned.
    Remove(RemoveAdmin),
    /// Change a local administrator's password and end their sessions.
    SetPassword(SetPasswordArgs),
    /// Get an Owner back in after a lockout, using this node's key file.
    #[cfg(feature = "server")]
    Recover(recover::Recover),
    /// Manage the roles of administrators, directory groups and API keys.
    #[command(subcommand)]
    Role(role::RoleCommand),
    /// Manage API keys for scripts and integrations.
    #[command(subcommand)]
    ApiKey(ApiKey),
}

#[derive(Args, Debug)]
pub(crate) struct NewPassword {
    /// New password, at least 8 characters and not a common one; `-` reads it from standard input
    #[arg(long, env = "TESSERA_NEW_PASSWORD", hide_env_values = true, value_name = "PASSWORD")]
    new_password: String,
}

#[derive(Args, Debug)]
pub(crate) struct SetPasswordArgs {
    /// Login name
    login: String,
    #[command(flatten)]
    password: NewPassword,
    /// Your current password, to change your own; `-` reads it from standard input, before the new one
    #[arg(long, value_name = "PASSWORD")]
    current_password: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ApiKey {
    /// Create an API key and print it once.
    ///
    /// A key is limited by both its scopes and its role, except that the scopes `backup`, `cluster` and `maintenance`
    /// ignore roles and policies.
    ///
    /// If all administrative policies come from roles, a new key becomes an Administrator, or an Owner if it may
    /// write in the scope `system` or `tools`. Otherwise it gets no role. To change that, use
    /// `tessera admin role set --key-name`.
    #[command(
        after_help = "Scopes: admin, audit, backup, cluster, gettoken, maintenance, manage, monitoring, reporting, system, tools; \
        append :read for read-only access.\n\nExample:\n  \
        tessera admin api-key create inventory --expires 90d \\\n    \
        --scope admin:read --scope audit:read"
    )]
    Create {
        #[command(flatten)]
        key: CreateApiKey,
        /// Lifetime of the key: a number followed by s, m, h or d [default: no expiry]
        #[arg(long, value_name = "TIME", value_parser = parse_duration)]
        expires: Option<u64>,
    },
    /// List API keys, without their secrets.
    List,
    /// Revoke an API key.
    Revoke(RevokeApiKey),
}

/// Parses a duration such as `90d` into seconds.
fn parse_duration(text: &str) -> Result<u64, String> {
    let invalid = || "expected a number followed by s, m, h or d, such as 90d".to_owned();
    let (number, unit) = text.split_at_checked(text.len().saturating_sub(1)).ok_or_else(invalid)?;
    let unit = match unit {
        "s" => 1,
        "m" => 60,
        "h" => 3600,
        "d" => 86_400,
        _ => return Err(invalid()),
    };
    number.parse::<u64>().ok().and_then(|number| number.checked_mul(unit)).ok_or_else(invalid)
}

/// Formats a Unix timestamp as a UTC date and time.
fn format_date(seconds: u64) -> String {
    UnixMillis::from_seconds(seconds).format("%F %H:%M")
}

impl Admin {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::List => list(client, format).await,
            #[cfg(feature = "server")]
            Self::Recover(recover) => recover.run(format),
            Self::Role(command) => command.run(client, format).await,
            Self::Add { mut account, password } => {
                account.password = password.secret(&account.username)?;
                let ((_, link), login) = (client.run_with_link(&account).await?, account.username);
                role::review_new_admin(client, &login).await;
                role::print_with_link(
                    format,
                    format!("administrator {login} added"),
                    json!({ "login": login }),
                    link.as_ref(),
                )
            }
            Self::Remove(request) => {
                client.run(&request).await?;
                print_result(format, &request.username, "removed")
            }
            Self::SetPassword(arguments) => {
                arguments.run(client).await?;
                print_result(format, &arguments.login, "updated with a new password")
            }
            Self::ApiKey(key) => key.run(client, format).await,
        }
    }
}

fn print_result(format: Format, login: &str, action: &str) -> anyhow::Result<()> {
    output::result(format, &format!("administrator {login} {action}"), &json!({ "login": login }))
}

async fn list(client: &Client, format: Format) -> anyhow::Result<()> {
    let admins = Vec::from_iter(client.run(&ListAdmins).await?.into_iter().map(|admin| admin.username));
    output::list(format, &admins, &["LOGIN"], admins.iter().map(|login| vec![login.clone()]))
}

impl SetPasswordArgs {
    async fn run(&self, client: &Client) -> anyhow::Result<()> {
        let login = &self.login;
        let is_own = client.session().is_some_and(|session| session.user == *login);
        let current = match self.current_password.as_deref() {
            None => {
                let request =
                    SetAdminPassword { username: login.clone(), password: self.password.secret(login)? };
                return Ok(client.run(&request).await.map(drop)?);
            }
            Some(_) if !is_own => anyhow::bail!("--current-password requires being logged in as {login}"),
            Some("-") => prompt::secret_from_stdin("Current password")?,
            Some(text) => Secret::new(text),
        };
        Ok(client.change_own_password(&current, &self.password.secret(login)?).await?)
    }
}

impl NewPassword {
    fn secret(&self, login: &str) -> anyhow::Result<Secret> {
        if self.new_password != "-" {
            return Ok(Secret::new(self.new_password.as_str()));
        }
        prompt::prompt_for_new_secret(&format!("New password for {login}"))
    }
}

impl ApiKey {
    async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::Create { mut key, expires } => {
                key.lifetime = expires;
                let new = client.run(&key).await?;
                let value = json!({ "name": key.name, "key": new.key.expose(), "expires": new.expires });
                output::result(format, new.key.expose(), &value)
            }
            Self::List => list_keys(client, format).await,
            Self::Revoke(request) => {
                let name = &request.name;
                anyhow::ensure!(client.run(&request).await?, "API key {name} not found");
                output::result(format, &format!("API key {name} revoked"), &json!({ "name": name }))
            }
        }
    }
}

async fn list_keys(client: &Client, format: Format) -> anyhow::Result<()> {
    let keys = client.run(&ListApiKeys).await?;
    let value = json!(keys);
    let rows = keys.into_iter().map(|key| {
        let expires = match key.expires {
            _ if key.invalidated => "expired".to_owned(),
            Some(end) => format_date(end),
            None => "never".to_owned(),
        };
        vec![key.name, key.scopes.join(","), expires, format_date(key.created), key.created_by]
    });
    output::list(format, &value, &["NAME", "SCOPES", "EXPIRES", "CREATED", "BY"], rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_require_a_unit() {
        for (text, expected) in [
            ("90d", Some(7_776_000)),
            ("12h", Some(43_200)),
            ("5m", Some(300)),
            ("1s", Some(1)),
            ("90", None),
        ] {
            assert_eq!(parse_duration(text).ok(), expected, "{text}");
        }
        for invalid in ["", "d", "-1d", "1w", "99999999999999999999d", "999999999999999999d", "1\u{e9}"] {
            assert!(parse_duration(invalid).is_err(), "{invalid}");
        }
        // The expected value comes from: date -u -d @1795293016 +'%Y-%m-%d %H:%M'
        assert_eq!(format_date(1_795_293_016), "2026-11-21 20:30");
    }
}
