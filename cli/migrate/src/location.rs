//! Finds the old database from a URL, a SQLite file or the old server's configuration file.

use std::path::{Path, PathBuf};

use tessera_client::Secret;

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
            Some("postgres" | "postgresql") => Ok(Self::Postgres(Secret::new(format!("postgres:{rest}")))),
            Some("mysql" | "mariadb") => {
                let rest =
                    rest.replace("unix_socket=", "socket=").replace("ssl_ca=", "ssl-mode=verify_ca&ssl-ca=");
                Ok(Self::MySql(Secret::new(format!("mysql:{rest}"))))
            }
            Some("sqlite") => {
                let path = rest.strip_prefix("///").unwrap_or(rest);
                Ok(Self::Sqlite(path.split('?').next().unwrap_or(path).into()))
            }
            _ => Err(MigrationError::InvalidUrl),
        }
    }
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
