//! `tessera monitor`: login, token, user and configuration counts.

use tessera_client::Method;

use crate::command::prelude::*;
use crate::output::to_plain_text;

#[derive(Debug, Subcommand)]
pub(crate) enum Monitor {
    /// Count tokens by realm and status.
    #[command(after_help = "Examples:\n  tessera monitor tokens\n  \
        tessera monitor tokens --status active --status 'assigned&inactive'")]
    Tokens {
        #[command(flatten)]
        realms: Realms,
        /// Status to count: active, inactive, assigned, unassigned, or two joined by `&`; may be repeated
        #[arg(long = "status", value_name = "STATUS")]
        statuses: Vec<String>,
    },
    /// Count accepted and rejected logins per hour, and the failure reasons.
    ///
    /// A login is a credential check over RADIUS or `/validate`. Challenges, status polls, confirmations from phones
    /// and sign-ins to the web pages are not counted. The counts come from the audit log, so its retention limits
    /// them. Hours are in UTC: in a time zone with a half-hour offset, a day in the dashboard's chart starts at
    /// 00:30.
    Logins {
        /// Number of hours, including the current one; at most 744
        #[arg(long, default_value_t = 24)]
        hours: u16,
    },
    /// Count users in each resolver.
    Users(Realms),
    /// Count users who have an active token.
    ActiveUsers(Realms),
    /// Count configured objects, such as realms and policies.
    Config,
    /// Show whether secrets are encrypted at rest.
    Encryption,
}

#[derive(Args, Debug)]
pub(crate) struct Realms {
    /// Filter by realm; may be repeated. `*` includes tokens without a realm
    #[arg(long = "realm", value_name = "REALM")]
    realms: Vec<String>,
}

impl Monitor {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let (path, realms, statuses) = match self {
            Self::Tokens { realms, statuses } => ("tokens", realms.realms, statuses),
            Self::Logins { hours } => return print_logins(client, format, hours).await,
            Self::Users(realms) => ("userinfo", realms.realms, Vec::new()),
            Self::ActiveUsers(realms) => ("activeUsers", realms.realms, Vec::new()),
            Self::Config => ("config", Vec::new(), Vec::new()),
            Self::Encryption => ("storageEncryption", Vec::new(), Vec::new()),
        };
        let (realms, status) = (realms.join(","), statuses.join(","));
        let parameters = [("realms", realms.as_str()), ("status", status.as_str())];
        let query: Vec<(&str, &str)> = parameters.into_iter().filter(|(_, text)| !text.is_empty()).collect();
        let reply = client.call(Method::Get, &format!("/monitoring/{path}"), &query).await?;
        let value = reply.pointer("/result/value").cloned().unwrap_or_default();
        output::show(format, &value, print)
    }
}

async fn print_logins(client: &Client, format: Format, hours: u16) -> anyhow::Result<()> {
    let reply = client.call(Method::Get, "/admin/loginstats", &[("hours", &hours.to_string())]).await?;
    let stats = reply.pointer("/result/value").cloned().unwrap_or_default();
    let rows = |list: &str, fields: &[&str]| -> Vec<Vec<String>> {
        let entries = stats.get(list).and_then(Value::as_array).into_iter().flatten();
        entries
            .map(|entry| fields.iter().filter_map(|field| entry.get(field)).map(to_plain_text).collect())
            .collect()
    };
    if format == Format::Json {
        return output::json(&stats);
    }
    output::table(&["HOUR", "ACCEPTED", "REJECTED"], rows("hours", &["start", "accepted", "rejected"]));
    let reasons = rows("reasons", &["reason", "count"]);
    if !reasons.is_empty() {
        output::line("");
        output::table(&["REASON", "COUNT"], reasons);
    }
    Ok(())
}

/// Prints the counts as a table, grouped by realm if the response has realms.
fn print(value: &Value) {
    let Some(realms) = value.get("Realms").and_then(Value::as_object) else {
        let all = value.as_object().into_iter().flatten();
        return output::table(
            &["NAME", "VALUE"],
            all.map(|(name, value)| vec![name.clone(), to_plain_text(value)]),
        );
    };
    let mut rows = Vec::new();
    for (realm, numbers) in realms {
        for (name, number) in numbers.as_object().into_iter().flatten() {
            rows.push(vec![realm.clone(), name.clone(), to_plain_text(number)]);
        }
    }
    for (name, number) in value.get("Summary").and_then(Value::as_object).into_iter().flatten() {
        rows.push(vec!["(all realms)".to_owned(), name.clone(), to_plain_text(number)]);
    }
    if let Some(total) = value.get("total") {
        rows.push(vec!["(all realms)".to_owned(), "total".to_owned(), to_plain_text(total)]);
    }
    output::table(&["REALM", "NAME", "COUNT"], rows);
}
