//! Exports the old audit log, and finds in it the addresses of the old server's clients. The log is not imported, because
//! Tessera cannot vouch for rows that it did not write.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{BufWriter, Write as _};
use std::net::IpAddr;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use ipnet::IpNet;
use jiff::ToSpan as _;
use jiff::civil::Date;
use sha2::{Digest as _, Sha256};
use tessera_core::text::csv;

use crate::database::Database;
use crate::error::MigrationError;
use crate::location::{Address, Location};
use crate::plan::Plan;

const RECENT_DAYS: i32 = 90;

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
async fn open(location: &Location) -> Result<(Database, &'static str), MigrationError> {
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

/// Returns the addresses with an accepted login in the last 90 days of the audit log, and the gateways. The log does
/// not show a gateway's own address if it reports its user's.
pub async fn recent_clients(location: &Location, plan: &Plan) -> Result<BTreeSet<IpNet>, MigrationError> {
    let (mut database, table) = open(location).await?;
    let time = database.quote(if table == "audit" { "timestamp" } else { "date" });
    let sql = format!(
        "SELECT client, success, MAX({time}) AS latest FROM {} WHERE action LIKE '%validate/%check%' GROUP BY client, success",
        database.quoted_table(table)?
    );
    let mut logins: Vec<(IpAddr, Option<Date>)> = Vec::new();
    database
        .query(sql, &mut |row| {
            let day = row.text("latest").get(..10).and_then(|day| day.parse().ok());
            logins.extend(
                row.text("client").parse().ok().filter(|_| row.flag("success")).map(|client| (client, day)),
            );
        })
        .await?;
    database.close().await?;
    let start =
        logins.iter().filter_map(|(_, day)| *day).max().map(|last| last.saturating_sub(RECENT_DAYS.days()));
    logins.retain(|(_, day)| day.is_none() || *day >= start);
    let mut clients: BTreeSet<IpNet> =
        logins.iter().map(|(client, _)| client.to_canonical().into()).collect();
    let gateways = plan.settings.get("mayOverwriteClient").map_or("", |setting| setting.value.expose());
    clients.extend(gateways.split(',').filter_map(parse_network).filter(|_| !logins.is_empty()));
    Ok(clients)
}

/// Parses an address, or a network in CIDR notation.
#[must_use]
pub fn parse_network(text: &str) -> Option<IpNet> {
    let text = text.trim();
    text.parse().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from))
}
