//! Reports the tables of features that Tessera lacks, and the logins that they decided.

use crate::database::{Database, Row};
use crate::error::MigrationError;
use crate::names::split_list;
use crate::plan::Plan;
use crate::report::{Direction, Entry, Kind, Logins};

/// Announces the logins that depend on one row.
type Announce = fn(&Row, &mut Entry);

const TABLES: [(&str, &str, Option<Announce>); 13] = [
    ("conditional_access_policies", "conditional access policies", Some(conditional_access)),
    ("user_lock_state", "user locks", Some(user_lock)),
    ("block_list", "blocked addresses", Some(blocked_address)),
    ("eventhandler", "event handlers", Some(event_handler)),
    ("periodictask", "periodic tasks", None),
    ("machinetoken", "tokens attached to machines", None),
    ("machineresolver", "machine resolvers", None),
    ("tokencontainer", "token containers", None),
    ("tokengroup", "token groups", None),
    ("caconnector", "CA connectors", None),
    ("serviceid", "service IDs", None),
    ("customuserattribute", "custom user attributes", Some(custom_attribute)),
    ("clients", "API clients", None),
];

/// Event handlers that change neither a request, a reply nor a token.
const OBSERVERS: [&str; 4] = ["UserNotification", "Logging", "Counter", "WebHook"];

pub(super) async fn report(database: &mut Database, plan: &mut Plan) -> Result<(), MigrationError> {
    let conditions = database.optional_rows("policycondition").await?;
    for (table, feature, announce) in TABLES {
        let rows = database.optional_rows(table).await?;
        if rows.is_empty() {
            continue;
        }
        let entry = plan.report.entry(Kind::Feature, table);
        entry.mark_left_out(format!("{feature} cannot be migrated ({} found)", rows.len()));
        let Some(announce) = announce else { continue };
        for row in &rows {
            if table != "customuserattribute" || decides_logins(row.text("Key"), &conditions) {
                announce(row, entry);
            }
        }
    }
    Ok(())
}

fn decides_logins(attribute: &str, conditions: &[Row]) -> bool {
    matches!(attribute, "mobile" | "email")
        || conditions.iter().any(|row| row.text("section") == "userinfo" && row.text("Key") == attribute)
}

fn cell(row: &Row, column: &str) -> Vec<String> {
    [row.text(column)].into_iter().filter(|text| !text.is_empty()).map(str::to_owned).collect()
}

fn conditional_access(row: &Row, entry: &mut Entry) {
    if row.flag("enabled") && !row.flag("dry_run") {
        entry.affect(Direction::MayAccept, Logins::all());
    }
}

fn user_lock(row: &Row, entry: &mut Entry) {
    let (realms, resolvers, users) = (cell(row, "realm"), cell(row, "resolver"), cell(row, "username"));
    entry.affect(Direction::MayAccept, Logins { realms, resolvers, users, ..Logins::all() });
}

fn blocked_address(row: &Row, entry: &mut Entry) {
    entry.affect(Direction::MayAccept, Logins { clients: cell(row, "ip"), ..Logins::all() });
}

fn custom_attribute(row: &Row, entry: &mut Entry) {
    entry.note(format!("a policy or a message may depend on the attribute {}", row.text("Key")));
    entry.affect(Direction::Either, Logins::in_resolver(row.text("resolver")));
}

fn event_handler(row: &Row, entry: &mut Entry) {
    if !row.flag("active") {
        return;
    }
    // Outside logins, a handler may still protect users, for example by reporting new tokens.
    entry.weakens_security = true;
    let is_login = |event: &str| event.starts_with("validate") || matches!(event, "auth" | "ttype");
    let only_observes = OBSERVERS.contains(&row.text("handlermodule")) && !row.flag("abort_on_error");
    if !only_observes && split_list(row.text("event")).any(is_login) {
        entry.note(format!("the handler {} runs during logins", row.text("name")));
        entry.affect(Direction::Either, Logins::all());
    }
}
