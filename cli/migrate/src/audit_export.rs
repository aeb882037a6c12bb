//! Exports the old audit log. It is not imported, because Tessera cannot vouch for rows that it did not write.

use std::fs::{self, File};
use std::io::{BufWriter, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};
use tessera_core::text::csv;

use crate::database::Database;
use crate::error::MigrationError;
use crate::location::{Address, Location};

/// Writes the audit log as CSV and returns the file's SHA-256. If the configuration file names the public key of the
/// log, the key is copied to `PATH.pem`.
pub async fn export_audit_log(location: &Location, path: &Path) -> Result<String, MigrationError> {
    let (mut database, table) = open(location).await?;
    let failed = |error| MigrationError::Write(path.into(), error);
    let file = File::options().write(true).create(true).truncate(true).mode(0o600).open(path);
    let mut file = BufWriter::new(file.map_err(failed)?);
    let (mut digest, mut written, mut has_header) = (Sha256::new(), Ok(()), false);
    database
        .for_each(table, &mut |row| {
            let header = if has_header { String::new() } else { csv::spreadsheet_line(row.columns.iter()) };
            has_header = true;
            let text = header + &csv::spreadsheet_line(&row.values);
            digest.update(&text);
            if written.is_ok() {
                written = file.write_all(text.as_bytes());
            }
        })
        .await?;
    written.and_then(|()| file.flush()).map_err(failed)?;
    database.close().await?;
    if let Some(key) = location.config.audit_key() {
        let pem = crate::server_config::read_first_mib(&key)?;
        let copy = path.with_added_extension("pem");
        fs::write(&copy, pem.as_slice()).map_err(|error| MigrationError::Write(copy, error))?;
    }
    Ok(HEXLOWER.encode(&digest.finalize()))
}

/// Returns the database that has the audit log, and the log's table.
pub(crate) async fn open(location: &Location) -> Result<(Database, &'static str), MigrationError> {
    let database = open_database(location).await?;
    let table = ["pidea_audit", "mfa_audit"].into_iter().find(|table| database.has_table(table));
    Ok((database, table.unwrap_or("audit")))
}

async fn open_database(location: &Location) -> Result<Database, MigrationError> {
    if let Some(url) = location.config.audit_database() {
        return Database::open(&Address::parse(&url)?, None).await;
    }
    if let Address::Sqlite(path) = &location.address {
        // With SQLite, LinOTP keeps its audit log in a second file.
        let second = PathBuf::from(format!("{}_audit", path.display()));
        if second.exists() {
            return Database::open(&Address::Sqlite(second), None).await;
        }
    }
    Database::open(&location.address, location.password.as_ref()).await
}
