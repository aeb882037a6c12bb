//! Finds the old database from a URL, a SQLite file or the old server's configuration file.

use std::path::{Path, PathBuf};

use sqlx::mysql::MySqlConnectOptions;
use sqlx::postgres::PgConnectOptions;
use tessera_client::Secret;
use tessera_core::local_host::is_local;

use crate::error::MigrationError;
use crate::server_config::{ServerConfig, read_first_mib};

#[derive(Clone, Debug)]
pub(crate) enum Address {
    Postgres(Secret),
    MySql(Secret),
    Sqlite(PathBuf),
}

impl Address {
    /// Parses a URL, which may name a Python driver as in `mysql+pymysql://`.
    pub(crate) fn parse(url: &str) -> Result<Self, MigrationError> {
        let (scheme, rest) = url.split_once(':').ok_or(MigrationError::InvalidUrl)?;
        match scheme.split('+').next() {
            Some("postgres" | "postgresql") => {
                let url = format!("postgres:{rest}");
                let is_remote = url.parse().is_ok_and(|options: PgConnectOptions| {
                    options.get_socket().is_none() && !is_local(options.get_host())
                });
                Ok(Self::Postgres(with_tls_mode(&url, is_remote, "sslmode=verify-full")))
            }
            Some("mysql" | "mariadb") => {
                let url =
                    format!("mysql:{rest}").replace("unix_socket=", "socket=").replace("ssl_ca=", "ssl-ca=");
                let url = url.replace("ssl_mode=", "ssl-mode=");
                let is_remote = url.parse().is_ok_and(|options: MySqlConnectOptions| {
                    options.get_socket().is_none() && !is_local(options.get_host())
                });
                Ok(Self::MySql(with_tls_mode(&url, is_remote, "ssl-mode=verify_identity")))
            }
            Some("sqlite") => {
                let path = rest.strip_prefix("///").unwrap_or(rest);
                Ok(Self::Sqlite(path.split('?').next().unwrap_or(path).into()))
            }
            _ => Err(MigrationError::InvalidUrl),
        }
    }
}

/// Appends `full`, which overrides the URL's mode, if another machine has no mode or the URL asks for any verification.
/// The drivers ignore a CA in weaker modes, and always trust the system's CAs too, so without the name any public
/// certificate would pass.
fn with_tls_mode(url: &str, is_remote: bool, full: &str) -> Secret {
    let options = url.rsplit_once('?').unwrap_or_default().1.to_lowercase().replace(['-', '_'], "");
    let verifies = ["sslca=", "sslrootcert=", "=verifyca"].iter().any(|option| options.contains(option))
        || (is_remote && !options.contains("sslmode="));
    let separator = if url.contains('?') { '&' } else { '?' };
    Secret::new(if verifies { format!("{url}{separator}{full}") } else { url.to_owned() })
}

/// The old server's database and configuration file.
#[derive(Debug)]
pub struct Location {
    pub(crate) address: Address,
    /// Replaces the password in the URL.
    pub password: Option<Secret>,
    pub config: ServerConfig,
}

impl Location {
    pub fn find(from: &str) -> Result<Self, MigrationError> {
        let mut config = ServerConfig::default();
        let address = if from.contains("://") || from.starts_with("sqlite:") {
            Address::parse(from)?
        } else if read_first_mib(Path::new(from))?.starts_with(b"SQLite format 3") {
            Address::Sqlite(from.into())
        } else {
            config = ServerConfig::read(Path::new(from))?;
            Address::parse(&config.database().ok_or_else(|| MigrationError::UnknownFile(from.into()))?)?
        };
        Ok(Self { address, password: None, config })
    }
}

#[cfg(test)]
mod tests {
    use sqlx::mysql::{MySqlConnectOptions, MySqlSslMode};
    use sqlx::postgres::{PgConnectOptions, PgSslMode};

    use super::Address;

    #[test]
    fn other_machines_are_verified_unless_the_url_names_a_mode() {
        for (url, is_verified) in [
            ("postgresql://db/otp", true),
            ("postgresql://localhost/otp", false),
            ("postgresql://localhost/otp?host=db", true),
            ("postgresql:///otp?host=/run/postgresql", false),
            ("postgresql://db/otp?sslmode=require", false),
            ("postgresql://db/otp?sslmode=require&sslrootcert=/ca.pem", true),
            ("postgresql+psycopg2://db/otp?sslmode=verify-ca", true),
            ("mysql://db/otp?charset=utf8", true),
            ("mysql://db/otp?ssl-mode=disabled", false),
            ("mysql://db/otp?unix_socket=/run/mysqld.sock", false),
            ("mysql+pymysql://db/otp?ssl_ca=/ca.pem", true),
            ("mysql://db/otp?ssl-ca=/ca.pem&ssl-mode=REQUIRED", true),
        ] {
            let verifies = match Address::parse(url).unwrap() {
                Address::Postgres(url) => {
                    matches!(
                        url.expose().parse::<PgConnectOptions>().unwrap().get_ssl_mode(),
                        PgSslMode::VerifyFull
                    )
                }
                Address::MySql(url) => matches!(
                    url.expose().parse::<MySqlConnectOptions>().unwrap().get_ssl_mode(),
                    MySqlSslMode::VerifyIdentity
                ),
                Address::Sqlite(_) => false,
            };
            assert_eq!(verifies, is_verified, "{url}");
        }
    }
}
