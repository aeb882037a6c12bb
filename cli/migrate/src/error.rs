//! Failures that stop a migration. A problem with a single row goes into the report instead.

use std::io;
use std::path::PathBuf;

/// No variant contains a secret.
#[derive(Debug, thiserror::Error)]
pub enum MigrationError {
    #[error("failed to read {}", .0.display())]
    Read(PathBuf, #[source] io::Error),
    #[error("failed to write {}", .0.display())]
    Write(PathBuf, #[source] io::Error),
    #[error(
        "{} is neither a SQLite database nor a configuration file with a literal database URL; if it is a \
         dump or a backup, restore it into a database first", .0.display()
    )]
    UnknownFile(PathBuf),
    #[error(
        "invalid database URL; expected postgresql://USER@HOST/NAME, mysql://USER@HOST/NAME or sqlite:PATH"
    )]
    InvalidUrl,
    #[error("failed to read the old database: {0}")]
    Database(sqlx::Error),
    #[error(
        "failed to connect securely to the old database: {0}; add its CA to the URL as sslrootcert (MySQL: ssl-ca), or \
         turn TLS off with sslmode=disable (MySQL: ssl-mode=disabled)"
    )]
    DatabaseTls(sqlx::Error),
    #[error(
        "the table {0} is missing or hidden from this account; check the database name and grant SELECT on all tables"
    )]
    MissingTable(&'static str),
    #[error("the database has no data model version; LinOTP 2.9.1 or later is required")]
    UnsupportedVersion,
    #[error(
        "the old server keeps its keys in a hardware security module, so its database cannot be decrypted"
    )]
    HardwareKeys,
    #[error("the key file has {0} bytes instead of 96; copy it again as a binary file")]
    KeyFileSize(usize),
    #[error("the password of the key file is wrong")]
    WrongKeyPassword,
    #[error("the key file does not belong to this database: {0} secrets cannot be decrypted")]
    WrongKeyFile(u64),
}

// The error is not exposed as a `source`, because sqlx repeats the cause in its own message.
impl From<sqlx::Error> for MigrationError {
    fn from(error: sqlx::Error) -> Self {
        // The drivers report a rejected certificate as invalid data.
        let is_tls = matches!(error, sqlx::Error::Tls(_))
            || matches!(&error, sqlx::Error::Io(cause) if cause.kind() == io::ErrorKind::InvalidData);
        if is_tls { Self::DatabaseTls(error) } else { Self::Database(error) }
    }
}
