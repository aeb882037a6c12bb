//! `tessera token list` and `show`: information about tokens.

use serde_json::Map;
use tessera_client::{ShowRequest, TokenPage, TokenRow};

use super::OwnerOptions;
use crate::command::prelude::*;
use crate::command::timestamp::{Timestamp, format_to_the_minute};
use crate::command::token_search::{self, FoundTokens};
use crate::command::{realm, user};
use crate::output::to_plain_text;

#[derive(Args, Debug)]
pub(crate) struct List {
    /// Filter by serial number; `*` is a wildcard
    #[arg(long, value_name = "PATTERN")]
    serial: Option<String>,
    /// Show only tokens with this text in their serial, type, description or owner
    #[arg(long, value_name = "TEXT")]
    filter: Option<String>,
    /// Show only tokens whose owner no longer exists
    ///
    /// The owner must be missing both from the resolver's complete user list and from a lookup by ID. The command
    /// fails if that list is unavailable, truncated or empty. In that case, use `--realm` to check other realms. A
    /// large directory may need a longer timeout, such as 60 seconds.
    #[arg(long, conflicts_with_all = ["filter", "unused"])]
    orphaned: bool,
    /// Show only tokens whose owner has left or was renamed, and forward tokens whose target is disabled or out of date
    #[arg(long, conflicts_with_all = ["filter", "orphaned", "unused"])]
    suspended: bool,
    /// Show only assigned tokens without a login for this long, such as 180d
    ///
    /// This requires the setting `token.last_access`. A token without a recorded login appears only once that setting
    /// has been on for the whole period. Assigning, enabling or re-enrolling a token restarts the period. Recovery
    /// codes are never listed, and offline logins count only when the laptop fetches new codes.
    #[arg(long, value_name = "DURATION", conflicts_with = "filter")]
    unused: Option<String>,
    /// Column to sort by, by its API name: `TokenSerialnumber`, `TokenType`, `FailCount`, `CreationDate`, …
    #[arg(long, value_name = "COLUMN")]
    sort: Option<String>,
    /// Sort in descending order
    #[arg(long, requires = "sort")]
    descending: bool,
    /// Page number, starting at 1 [default: all tokens]
    #[arg(long, value_name = "NUMBER")]
    page: Option<u64>,
    /// Tokens per page
    #[arg(long, value_name = "NUMBER", requires = "page")]
    page_size: Option<u64>,
    #[command(flatten)]
    owner: OwnerOptions,
}

impl List {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let (owner, realm) = (self.owner.owner.clone(), self.owner.realm.clone());
        let request = ShowRequest {
            serial: self.serial,
            user: self.owner.owner,
            realm: self.owner.realm,
            sort_by: self.sort,
            descending: self.descending,
            page: self.page,
            page_size: self.page_size,
            with_state: true,
            ..ShowRequest::default()
        };
        let orphaned = self.orphaned.then(|| "/:orphaned:/".to_owned());
        let suspended = self.suspended.then(|| "/:suspended:/".to_owned());
        let unused = self.unused.map(|period| format!("/:unused {period}:/"));
        let page = match self.filter.or(orphaned).or(suspended).or(unused) {
            Some(text) if !token_search::is_keyword(&text) => search_page(client, request, &text).await?,
            filter => client.show_tokens(&ShowRequest { filter, ..request }).await?,
        };
        if page.rows.is_empty() {
            if let Some(name) = &realm {
                realm::ensure_exists(client, format, name).await?;
            }
            if let Some(login) = &owner {
                user::warn_if_unknown(client, login, realm).await;
            }
        }
        if format == Format::Json {
            return output::json(&Value::from_iter(page.rows.iter().map(as_json)));
        }
        let (head, rows) = columns(&page.rows);
        output::table(&head, rows);
        if page.pages > 1 {
            output::note(&format!("page {} of {}, {} tokens", page.page, page.pages, page.tokens));
        }
        Ok(())
    }
}

/// Returns the requested page of the tokens that contain `text`.
async fn search_page(client: &Client, request: ShowRequest, text: &str) -> anyhow::Result<TokenPage> {
    let (page, size) = (request.page, request.page_size);
    let FoundTokens { mut tokens, owner_search_error } = token_search::search(client, &request, text).await?;
    if let Some(problem) = owner_search_error {
        // An empty list would say that there is no such token.
        if tokens.is_empty() {
            return Err(problem.into());
        }
        output::note(&format!("Failed to search token owners: {problem}"));
    }
    token_search::sort(&mut tokens, request.sort_by.as_deref(), request.descending);
    let total = tokens.len();
    let Some(page) = page.map(|page| page.max(1)) else {
        return Ok(TokenPage { rows: tokens, ..TokenPage::default() });
    };
    let size = match size {
        Some(size) => size,
        // Use the server's default page size.
        None => {
            let first = ShowRequest { page: Some(1), ..request };
            u64::try_from(client.show_tokens(&first).await?.page_size).unwrap_or_default()
        }
    };
    let size = usize::try_from(size)?.max(1);
    let pages = total.div_ceil(size);
    // Return an error for a page past the end, as the server does, because scripts keep paging until they get an error.
    anyhow::ensure!(
        page <= u64::try_from(pages)?.max(1),
        "page {page} is out of range; the last page is {pages}"
    );
    let offset = usize::try_from(page - 1)?.saturating_mul(size);
    Ok(TokenPage {
        rows: tokens.into_iter().skip(offset).take(size).collect(),
        pages: i64::try_from(pages)?,
        page: i64::try_from(page)?,
        page_size: i64::try_from(size)?,
        tokens: i64::try_from(total)?,
    })
}

/// Builds the token table. `LOCKED UNTIL`, `FORMER OWNER` and `STATE` appear only if a token has one. They come last
/// because scripts select columns by position.
fn columns(tokens: &[TokenRow]) -> (Vec<&'static str>, Vec<Vec<String>>) {
    let mut head = vec!["SERIAL", "TYPE", "OWNER", "REALMS", "ACTIVE", "FAILS", "COUNT", "DESCRIPTION"];
    let mut rows: Vec<Vec<String>> = tokens.iter().map(row).collect();
    let mut add_column = |name, value: fn(&TokenRow) -> Option<String>| {
        if tokens.iter().any(|token| value(token).is_some()) {
            head.push(name);
            rows.iter_mut()
                .zip(tokens)
                .for_each(|(cells, token)| cells.push(value(token).unwrap_or_default()));
        }
    };
    add_column("LOCKED UNTIL", |token| token.locked_until.as_deref().map(format_to_the_minute));
    add_column("FORMER OWNER", |token| former_owner(token).map(str::to_owned));
    add_column("STATE", |token| token.state.clone());
    (head, rows)
}

fn former_owner(token: &TokenRow) -> Option<&str> {
    token.extra.get("User.former_username")?.as_str()
}

fn row(token: &TokenRow) -> Vec<String> {
    vec![
        token.serial.clone(),
        token.token_type.clone(),
        token.login.clone(),
        token.realms.join(", "),
        if token.active { "yes" } else { "no" }.to_owned(),
        format!("{}/{}", token.fail_count, token.fail_count_max),
        token.next_counter.to_string(),
        token.description.clone(),
    ]
}

fn as_json(token: &TokenRow) -> Value {
    let mut value = json!(token);
    if let Some(name) = former_owner(token) {
        output::add_field(&mut value, "former_owner", name);
    }
    value
}

pub(super) fn show_request_for_serial(serial: &str) -> ShowRequest {
    ShowRequest { serial: Some(serial.to_owned()), ..ShowRequest::default() }
}

pub(super) async fn show(client: &Client, format: Format, serial: &str) -> anyhow::Result<()> {
    let page =
        client.show_tokens(&ShowRequest { with_state: true, ..show_request_for_serial(serial) }).await?;
    let Some(token) = page.rows.iter().find(|token| token.serial == serial) else {
        anyhow::bail!("token {serial} not found");
    };
    let value = as_json(token);
    let (Format::Text, Some(fields)) = (format, value.as_object()) else { return output::json(&value) };
    let format_value = if output::terminal_width().is_some() { humanize } else { to_plain_text };
    let mut fields = fields.clone();
    // Scripts may read the row `info`, so it stays, as JSON on one line.
    if let Ok(info) = serde_json::from_str::<Value>(&to_plain_text(&token.info)) {
        fields.insert("info".to_owned(), info);
    }
    let rows =
        fields.into_iter().chain(info_fields(token)).map(|(name, value)| vec![name, format_value(&value)]);
    output::table(&["FIELD", "VALUE"], rows);
    Ok(())
}

/// Returns the members of the token's `info`, with names such as `info.timeStep`.
pub(super) fn info_fields(token: &TokenRow) -> Vec<(String, Value)> {
    let members =
        serde_json::from_str::<Map<String, Value>>(&to_plain_text(&token.info)).into_iter().flatten();
    members.map(|(name, value)| (format!("info.{name}"), value)).collect()
}

/// Formats a value for a terminal, normalising timestamps, including those inside the JSON-encoded `info`
/// string.
fn humanize(value: &Value) -> String {
    let text = to_plain_text(value);
    match serde_json::from_str::<Map<String, Value>>(&text) {
        Ok(fields) => {
            let format_value = |value: Value| {
                value.as_str().map(|text| Value::from(format_if_timestamp(text))).unwrap_or(value)
            };
            let fields: Map<String, Value> =
                fields.into_iter().map(|(name, value)| (name, format_value(value))).collect();
            Value::from(fields).to_string()
        }
        Err(_) => format_if_timestamp(&text),
    }
}

/// Normalises `text` if it is a timestamp. A bare date is left alone, since it may be the text of a token description.
fn format_if_timestamp(text: &str) -> String {
    let is_time = text.contains(':') && Timestamp::parse(text).is_ok();
    if is_time { format_to_the_minute(text) } else { text.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_timestamps_are_normalised_for_terminals() {
        let info = "{\n\"validity_period_end\": \"31/12/26 23:59\",\n\"hashlib\": \"sha1\"\n}";
        for (value, expected) in [
            (json!(info), r#"{"hashlib":"sha1","validity_period_end":"2026-12-31 23:59"}"#),
            (json!("Fri, 18 Dec 2026 18:42:55 GMT"), "2026-12-18 18:42"),
            (json!("31/12/26"), "31/12/26"),
            (json!(["office"]), r#"["office"]"#),
            (json!(true), "true"),
        ] {
            assert_eq!(humanize(&value), expected);
        }
    }

    #[test]
    fn locked_until_appears_only_for_locked_tokens() {
        let end = "Fri, 18 Dec 2026 18:42:55 GMT";
        let token = |value: Value| -> TokenRow { serde_json::from_value(value).unwrap() };
        let unlocked = token(json!({ "LinOtp.TokenSerialnumber": "A" }));
        let locked = token(json!({ "LinOtp.TokenSerialnumber": "B", "LinOtp.LockedUntil": end }));
        assert_eq!(as_json(&locked)["locked_until"], end);
        assert_eq!(as_json(&unlocked).get("locked_until"), None);
        let (head, rows) = columns(std::slice::from_ref(&unlocked));
        assert_eq!((head.len(), head.last(), rows[0].len()), (8, Some(&"DESCRIPTION"), 8));
        let (head, rows) = columns(&[unlocked, locked]);
        assert_eq!((head.len(), head.last()), (9, Some(&"LOCKED UNTIL")));
        assert_eq!((rows[0][8].as_str(), rows[1][8].as_str()), ("", "2026-12-18 18:42"));
    }
}
