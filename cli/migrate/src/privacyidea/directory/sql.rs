//! Translates the parameters of an SQL resolver.

use super::parameters::Parameters;
use crate::database::Database;
use crate::report::Direction;

pub(super) fn translate(parameters: &mut Parameters<'_>, old_database: &Database) {
    let location = translate_connection(parameters);
    let table = parameters.get("Table").to_lowercase();
    if old_database.has_table(&table) {
        parameters.entry.note(format!("still reads the table {table} in the old server's database; keep that database or import the users"));
    }
    if let Some(location) = location {
        parameters
            .entry
            .note(format!("the database is at {location}, which each node looks for on its own host"));
    }
    parameters.convert_mapping("Map", &[]);
    translate_filter(parameters);
}

/// privacyIDEA joins the parameters into a URL, so one can contain parts of the next. Returns the database's location
/// if it is local to the old server.
fn translate_connection(parameters: &mut Parameters<'_>) -> Option<String> {
    let [mut server, database, options] =
        ["Server", "Database", "conParams"].map(|key| parameters.get(key).to_owned());
    let (database, query) = database.split_once('?').unwrap_or((&database, ""));
    let mut options: Vec<&str> =
        query.split('&').chain(options.split('&')).filter(|option| !option.is_empty()).collect();
    let location = if parameters.get("Driver").starts_with("sqlite") {
        // The first slash ends the URL's empty host, so an absolute path needs a second one.
        let joined = format!("{server}/{database}");
        let root = if joined.starts_with("//") { "/" } else { "" };
        let file = [root, joined.trim_start_matches('/')].concat();
        parameters.set("Database", &file);
        server.clear();
        // privacyIDEA compares logins with LIKE, which ignores case in SQLite.
        options.push("collation=nocase");
        Some(file)
    } else {
        parameters.set("Database", database);
        if let Some(host) = options.iter().find_map(|option| option.strip_prefix("host=")) {
            host.clone_into(&mut server);
        }
        let is_local = server.is_empty()
            || ["localhost", "127.", "[::1]", "/"].iter().any(|start| server.starts_with(start));
        is_local.then(|| "localhost".to_owned())
    };
    parameters.set("Server", server);
    parameters.set("conParams", options.join("&"));
    location
}

/// privacyIDEA's `Where` is not SQL. It joins `COLUMN OPERATOR VALUE` with `and`, and its values have no quotes.
fn translate_filter(parameters: &mut Parameters<'_>) {
    let filter = parameters.get("Where").to_owned();
    let words: Vec<&str> = filter.split_whitespace().collect();
    if words.is_empty() {
        return;
    }
    let mut conditions = Vec::new();
    for condition in words.split(|word| word.eq_ignore_ascii_case("and")) {
        let &[column, operator, value] = condition else {
            parameters
                .entry
                .mark_partial("Where is invalid, so the resolver finds no users, as on the old server");
            return parameters.set("Where", "1 = 0");
        };
        let operator = operator.to_uppercase();
        let (operator, value) = match operator.as_str() {
            "==" => ("=", value),
            known @ ("LIKE" | "<" | ">") => (known, value),
            ignored @ ("=" | "!=" | "<>" | "<=" | ">=") => {
                let reason = format!("the old server ignored the filter on {column}, but Tessera applies it");
                parameters.report_loss(Direction::MayReject, reason);
                (ignored, value.trim_matches('\''))
            }
            _ => {
                parameters.entry.note(format!("the filter on {column} is ignored, as on the old server"));
                continue;
            }
        };
        conditions.push(comparison(parameters.get("Driver"), column, operator, value));
    }
    parameters.set("Where", conditions.join(" AND "));
}

fn comparison(driver: &str, column: &str, operator: &str, value: &str) -> String {
    let is_mysql = driver.starts_with("mysql") || driver.starts_with("mariadb");
    // SQLite would read an unknown column in double quotes as a string.
    let quote = if is_mysql || driver.starts_with("sqlite") { "`" } else { "\"" };
    let value = if is_mysql { value.replace('\\', r"\\") } else { value.to_owned() };
    format!(
        "{quote}{}{quote} {operator} '{}'",
        column.replace(quote, &quote.repeat(2)),
        value.replace('\'', "''")
    )
}
