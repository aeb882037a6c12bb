//! `tessera report`: token counts over time.

use clap::{Args, Subcommand};
use serde_json::{Value, json};
use tessera_client::Method;

use super::connection::Connection;
use super::prompt::Confirmation;
use super::timestamp::{Timestamp, format_for_output, format_to_the_minute};
use crate::output::{self, Format};

#[derive(Debug, Subcommand)]
#[command(after_help = "Counts are recorded only if a policy in the `reporting` scope enables them:\n  \
    tessera policy set reports --scope reporting --action token_total --realm '*'")]
pub(crate) enum Report {
    /// List recorded token counts.
    #[command(after_help = "Example:\n  tessera report list --realm demo --since 2026-11-01")]
    List(List),
    /// Show the highest token count ever recorded.
    Maximum(Filters),
    /// Show the highest token count in a period.
    #[command(after_help = "Example:\n  tessera report period --from 2026-11-01 --to 2026-12-01")]
    Period(Period),
    /// Delete recorded token counts.
    #[command(after_help = "Examples:\n  tessera report delete --before 2026-01-01 --status '*'\n  \
        tessera report delete --all --realm demo")]
    Delete(Delete),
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

#[derive(Args, Debug)]
pub(crate) struct List {
    #[command(flatten)]
    filters: Filters,
    /// Show only reports since this day
    #[arg(long, value_name = "DAY", value_parser = parse_day)]
    since: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct Period {
    #[command(flatten)]
    filters: Filters,
    /// First day of the period
    #[arg(long, value_name = "DAY", value_parser = parse_day)]
    from: Option<String>,
    /// End of the period (exclusive)
    #[arg(long, value_name = "DAY", value_parser = parse_day)]
    to: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct Delete {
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
}

/// Converts a date to the server's format. A time of day is rounded down to midnight, to avoid deleting newer reports.
fn parse_day(text: &str) -> Result<String, String> {
    Timestamp::parse(text).map(|timestamp| timestamp.day().to_owned()).map_err(|problem| problem.to_string())
}

/// The method, path, filters and optional parameters of an API call.
type ReportRequest = (Method, &'static str, Filters, Vec<(&'static str, Option<String>)>);

impl Report {
    fn into_request(self) -> ReportRequest {
        match self {
            Self::List(List { filters, since }) => (Method::Get, "show", filters, vec![("date", since)]),
            Self::Maximum(filters) => (Method::Get, "maximum", filters, Vec::new()),
            Self::Period(Period { filters, from, to }) => {
                (Method::Get, "period", filters, vec![("from", from), ("to", to)])
            }
            Self::Delete(Delete { filters, before: None, .. }) => {
                (Method::Post, "delete_all", filters, Vec::new())
            }
            Self::Delete(Delete { filters, before, .. }) => {
                (Method::Post, "delete_before", filters, vec![("date", before)])
            }
        }
    }

    pub(super) async fn run(self, connection: Connection) -> anyhow::Result<()> {
        if let Self::Delete(delete) = &self {
            delete.confirmation.confirm("Delete these reports?")?;
        }
        let (method, path, filters, mut params) = self.into_request();
        let list = |list: Vec<String>| Some(list.join(",")).filter(|text| !text.is_empty());
        params.extend([("realms", list(filters.realms)), ("status", list(filters.statuses))]);
        let params: Vec<(&str, &str)> =
            params.iter().filter_map(|(name, text)| Some((*name, text.as_deref()?))).collect();
        let admin = connection.connect().await?;
        let reply = admin.client.call(method, &format!("/reporting/{path}"), &params).await?;
        let value = reply.pointer("/result/value").cloned().unwrap_or_default();
        match connection.format() {
            Format::Json => output::json(&json!(value))?,
            Format::Text => print(path, &value),
        }
        admin.finish()
    }
}

fn print(path: &str, value: &Value) {
    let text = |value: &Value, name: &str| {
        let member = value.get(name).cloned().unwrap_or_default();
        output::to_plain_text(&member)
    };
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    match path {
        "show" => {
            let names = ["timestamp", "event", "realm", "parameter", "count"];
            let cell = |row: &Value, name| match name {
                "timestamp" => format_for_output(&text(row, name), format_to_the_minute),
                _ => text(row, name),
            };
            let rows = list(value).into_iter().map(|row| names.map(|name| cell(&row, name)).to_vec());
            output::table(&["TIME (UTC)", "EVENT", "REALM", "STATUS", "COUNT"], rows);
        }
        "period" => {
            let realms = list(value.get("realms").unwrap_or(&Value::Null));
            let realms = realms.iter().map(|realm| (text(realm, "name"), realm.get("maxtokencount")));
            print_maximums(realms.collect());
        }
        "maximum" => {
            let realms = value.as_object().into_iter().flatten();
            print_maximums(realms.map(|(name, value)| (name.clone(), Some(value))).collect());
        }
        _ => output::line(&format!("{value} reports deleted")),
    }
}

/// Prints each realm's counts by status, with a dash where none was recorded.
fn print_maximums(realms: Vec<(String, Option<&Value>)>) {
    let mut rows = Vec::new();
    for (realm, states) in realms {
        for (status, number) in states.and_then(Value::as_object).into_iter().flatten() {
            let number = number.as_u64().map_or("-".to_owned(), |number| number.to_string());
            rows.push(vec![realm.clone(), status.clone(), number]);
        }
    }
    output::table(&["REALM", "STATUS", "MAXIMUM"], rows);
}
