//! Finds the addresses from which the old server's clients log users in.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;
use jiff::ToSpan as _;
use jiff::civil::Date;

use crate::audit_export;
use crate::error::MigrationError;
use crate::location::Location;
use crate::plan::Plan;

const RECENT_DAYS: i32 = 90;

/// Returns the addresses with an accepted login in the last 90 days of the audit log, and the gateways. The log does
/// not show a gateway's own address if it reports its user's.
pub async fn recent_clients(location: &Location, plan: &Plan) -> Result<BTreeSet<IpNet>, MigrationError> {
    let (mut database, table) = audit_export::open(location).await?;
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
