//! `tessera report`: token counts over time.

use tessera_client::Method;

use super::connection::Connection;
use super::prompt::Confirmation;
use super::timestamp::{Timestamp, format_for_output, format_to_the_minute};
use crate::command::prelude::*;

#[derive(Debug, Subcommand)]
#[command(after_help = "Counts are recorded only if a policy in the `reporting` scope enables them:\n  \
    tessera policy set reports --scope reporting --action token_total --realm '*'")]
pub(crate) enum Report {
    /// List recorded token counts.
    #[command(after_help = "Example:\n  tessera report list --realm demo --since 2026-11-01")]
    List {
        #[command(flatten)]
        filters: Filters,
        /// Show only reports since this day
        #[arg(long, value_name = "DAY", value_parser = parse_day)]
        since: Option<String>,
    },
    /// Show the highest token count ever recorded.
    Maximum(Filters),
    /// Show the highest token count in a period.
    #[command(after_help = "Example:\n  tessera report period --from 2026-11-01 --to 2026-12-01")]
    Period {
        #[command(flatten)]
        filters: Filters,
        /// First day of the period
        #[arg(long, value_name = "DAY", value_parser = parse_day)]
        from: Option<String>,
        /// End of the period (exclusive)
        #[arg(long, value_name = "DAY", value_parser = parse_day)]
        to: Option<String>,
    },
    /// Delete recorded token counts.
    #[command(after_help = "Examples:\n  tessera report delete --before 2026-01-01 --status '*'\n  \
        tessera report delete --all --realm demo")]
    Delete {
        #[command(flatten)]
        filters: Filters,
        /// Delete reports older than this day
        #[arg(long, value_name = "DAY", value_parser = parse_day, required_unless_present = "all")]
        before: Option<String>,
        /// Delete all reports, regardless of age
        #[arg(long, conflicts_with = "before")]
        all: bool,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}

/// The realm and status filters shared by all report commands.
#[derive(Args, Debug)]
pub(crate) struct Filters {
    /// Filter by realm; may be repeated [default: all realms]
    #[arg(long = "realm", value_name = "REALM")]
    realms: Vec<String>,
    /// Filter by status: total, total users, active, inactive, assigned, unassigned, or `*` for all. Two of active,
    /// inactive, assigned and unassigned can be combined with `&`. May be repeated
    #[arg(long = "status", value_name = "STATUS")]
    statuses: Vec<String>,
}

/// Converts a date to the server's format. A time of day is rounded down to midnight, to avoid deleting newer reports.
fn parse_day(text: &str) -> Result<String, String> {
    Timestamp::parse(text).map(|timestamp| timestamp.day().to_owned()).map_err(|problem| problem.to_string())
}

impl Filters {
    /// Calls an endpoint with these filters, and returns the reply's value unchanged, as `--json` prints it.
    async fn call(
        &self,
        client: &Client,
        method: Method,
        path: &str,
        days: &[(&str, Option<String>)],
    ) -> anyhow::Result<Value> {
        let lists = [("realms", self.realms.join(",")), ("status", self.statuses.join(","))];
        let lists =
            lists.iter().filter(|(_, list)| !list.is_empty()).map(|(name, list)| (*name, list.as_str()));
        let days = days.iter().filter_map(|(name, day)| Some((*name, day.as_deref()?)));
        let reply = client.call(method, path, &Vec::from_iter(days.chain(lists))).await?;
        Ok(reply.pointer("/result/value").cloned().unwrap_or_default())
    }
}

impl Report {
    pub(super) async fn run(self, connection: Connection) -> anyhow::Result<()> {
        if let Self::Delete { confirmation, .. } = &self {
            confirmation.confirm("Delete these reports?")?;
        }
        let admin = connection.connect().await?;
        let client = &admin.client;
        let (value, print): (Value, fn(&Value)) = match self {
            Self::List { filters, since } => {
                (filters.call(client, Method::Get, "/reporting/show", &[("date", since)]).await?, print_list)
            }
            Self::Maximum(filters) => {
                (filters.call(client, Method::Get, "/reporting/maximum", &[]).await?, print_maximum)
            }
            Self::Period { filters, from, to } => {
                let days = [("from", from), ("to", to)];
                (filters.call(client, Method::Get, "/reporting/period", &days).await?, print_period)
            }
            Self::Delete { filters, before, .. } => {
                let path =
                    if before.is_some() { "/reporting/delete_before" } else { "/reporting/delete_all" };
                let count = filters.call(client, Method::Post, path, &[("date", before)]).await?;
                (count, |count| output::line(&format!("{count} reports deleted")))
            }
        };
        output::show(connection.format(), &value, print)?;
        admin.finish()
    }
}

fn text(value: &Value, name: &str) -> String {
    output::to_plain_text(value.get(name).unwrap_or(&Value::Null))
}

fn print_list(reports: &Value) {
    let rows = reports.as_array().into_iter().flatten().map(|row| {
        let time = format_for_output(&text(row, "timestamp"), format_to_the_minute);
        vec![time, text(row, "event"), text(row, "realm"), text(row, "parameter"), text(row, "count")]
    });
    output::table(&["TIME (UTC)", "EVENT", "REALM", "STATUS", "COUNT"], rows);
}

fn print_period(period: &Value) {
    let realms = period.get("realms").and_then(Value::as_array).into_iter().flatten();
    print_counts(realms.map(|realm| (text(realm, "name"), realm.get("maxtokencount"))).collect());
}

fn print_maximum(realms: &Value) {
    let realms = realms.as_object().into_iter().flatten();
    print_counts(realms.map(|(name, counts)| (name.clone(), Some(counts))).collect());
}

/// Prints each realm's counts by status, with a dash where none was recorded.
fn print_counts(realms: Vec<(String, Option<&Value>)>) {
    let mut rows = Vec::new();
    for (realm, states) in realms {
        for (status, number) in states.and_then(Value::as_object).into_iter().flatten() {
            let number = number.as_u64().map_or("-".to_owned(), |number| number.to_string());
            rows.push(vec![realm.clone(), status.clone(), number]);
        }
    }
    output::table(&["REALM", "STATUS", "MAXIMUM"], rows);
}
