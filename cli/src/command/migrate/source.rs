//! The options that locate the old database and its key file.

use anyhow::ensure;
use tessera_core::local_host::is_local;
use tessera_core::secret::url_password::with_masked_password;
use tessera_migrate::{KeyFile, Location, MigrationError, Plan, ServerConfig};

use crate::command::connection::Connection;
use crate::command::prelude::*;
use crate::command::prompt;

#[derive(Args, Debug)]
pub(crate) struct Source {
    /// The old server's configuration file (linotp.cfg, linotp.ini, pi.cfg, edumfa.cfg), a database URL or a SQLite file
    ///
    /// A configuration file is never executed, so only literal values count. If it takes values from the
    /// environment, or you work on another machine, pass a URL such as `postgresql://reader@old-db/pi` with
    /// --key-file and --config. The account needs only `SELECT`, on all tables. Restore a dump into a database
    /// first. The old configuration has the URL in `SQLALCHEMY_DATABASE_URI`, `DATABASE_URI` or `sqlalchemy.url`.
    #[arg(long, value_name = "FILE|URL")]
    from: String,
    /// The old server's configuration file, if --from names the database
    ///
    /// Supplies `PI_PEPPER` and `SUPERUSER_REALM`, which privacyIDEA's administrators need, or LinOTP's
    /// `ADMIN_REALM_NAME` and `ADMIN_RESOLVER_NAME` if you changed them.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// The old server's key file [default: from the configuration file]
    ///
    /// The old configuration names it in `PI_ENCFILE`, `EDUMFA_ENCFILE`, `SECRET_FILE` or `linotpSecretFile`.
    /// The key never leaves this machine.
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// File with the database password; `-` reads standard input [default: `TESSERA_MIGRATE_DB_PASSWORD`]
    #[arg(long, value_name = "FILE")]
    db_password_file: Option<String>,
    /// File with the password of an encrypted key file; `-` reads standard input [default: `TESSERA_MIGRATE_KEY_PASSWORD`]
    #[arg(long, value_name = "FILE")]
    key_password_file: Option<String>,
    /// Allow sending seeds to another machine without TLS
    #[arg(long)]
    allow_http: bool,
}

impl Source {
    pub(super) fn require_tls(&self, connection: &Connection) -> anyhow::Result<()> {
        ensure!(
            self.allow_http || !connection.urls()?.iter().any(|url| is_remote_http(url)),
            usage("seeds would cross the network unencrypted; use an https:// URL, or pass --allow-http")
        );
        Ok(())
    }

    pub(super) async fn read(&self) -> anyhow::Result<(Location, Plan)> {
        ensure!(
            with_masked_password(&self.from).is_none() && !self.from.contains("password="),
            usage("a password in --from is visible in the process list; use --db-password-file")
        );
        let mut location = Location::find(&self.from)?;
        location.password = password(self.db_password_file.as_deref(), "TESSERA_MIGRATE_DB_PASSWORD")?;
        if let Some(path) = &self.config {
            location.config = ServerConfig::read(path)?;
        }
        let key_file = self.read_key_file(&location.config)?;
        let plan = Box::pin(tessera_migrate::read(&location, &key_file)).await?;
        Ok((location, plan))
    }

    fn read_key_file(&self, config: &ServerConfig) -> anyhow::Result<KeyFile> {
        ensure!(self.key_file.is_some() || !config.uses_hsm(), MigrationError::HardwareKeys);
        let path = self.key_file.clone().or_else(|| config.key_file());
        let path = path.ok_or_else(|| usage("pass the old server's key file with --key-file"))?;
        let file = KeyFile::read(&path)?;
        if !file.needs_password() {
            return Ok(file);
        }
        let password = match password(self.key_password_file.as_deref(), "TESSERA_MIGRATE_KEY_PASSWORD")? {
            Some(password) => password,
            None if prompt::is_interactive() => prompt::prompt_secret("Password of the key file")?,
            None => {
                return Err(usage("the key file is encrypted; pass --key-password-file"));
            }
        };
        Ok(file.unlock(password.expose())?)
    }
}

fn password(file: Option<&str>, variable: &str) -> anyhow::Result<Option<Secret>> {
    Ok(file.map(prompt::read_secret).transpose()?.or_else(|| std::env::var(variable).ok().map(Secret::new)))
}

fn is_remote_http(url: &str) -> bool {
    reqwest::Url::parse(url).is_ok_and(|url| url.scheme() == "http" && !url.host_str().is_some_and(is_local))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_http_is_only_safe_on_loopback() {
        for url in ["https://otp.example", "http://127.0.0.1:7480", "http://[::1]", "http://localhost"] {
            assert!(!is_remote_http(url), "{url}");
        }
        for url in ["HTTP://otp.example", "http://192.0.2.1", "http://localhost.example"] {
            assert!(is_remote_http(url), "{url}");
        }
    }
}
