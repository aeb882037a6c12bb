//! Fetches all matching tokens, and searches and sorts them on the client using the values shown in tables.

use std::collections::BTreeMap;

use tessera_client::{Client, ClientError, ShowRequest, TokenRow};

use crate::command::timestamp::Timestamp;

/// Calls `visit` for every token that matches `request`, by default in the order of their serials.
pub(super) async fn for_each(
    client: &Client,
    request: &ShowRequest,
    mut visit: impl FnMut(TokenRow) + Send,
) -> Result<(), ClientError> {
    let sort_by = request.sort_by.clone().or_else(|| Some("TokenSerialnumber".to_owned()));
    client.for_each_token(&ShowRequest { sort_by, ..request.clone() }, &mut visit).await
}

/// Whether a filter is one of the server's keywords, such as `/:inactive:/`.
pub(super) fn is_keyword(text: &str) -> bool {
    text.starts_with("/:")
}

/// The result of a text search, ordered by serial.
pub(super) struct FoundTokens {
    pub(super) tokens: Vec<TokenRow>,
    /// Set if the search by owner login failed, in which case the results may be incomplete.
    pub(super) owner_search_error: Option<ClientError>,
}

/// Finds the tokens matching `query` that contain `text` in their serial, type, description or owner's login.
///
/// The server's filter is used only as a prefilter, because it does not behave as users expect: it ignores logins, but
/// matches user IDs and resolver specifications. Searching logins makes the server query the resolvers for all owners,
/// which may fail.
pub(super) async fn search(
    client: &Client,
    query: &ShowRequest,
    text: &str,
) -> Result<FoundTokens, ClientError> {
    let needle = text.to_lowercase();
    let mut found = BTreeMap::new();
    let mut add_match = |token: TokenRow| {
        if contains_text(&token, &needle) {
            found.insert(token.serial.clone(), token);
        }
    };
    let mut owner_search_error = None;
    if query.user.as_deref().is_some_and(|user| !user.trim().is_empty()) {
        for_each(client, query, &mut add_match).await?;
    } else {
        let by_text = ShowRequest { user: None, filter: Some(text.to_owned()), ..query.clone() };
        for_each(client, &by_text, &mut add_match).await?;
        let by_owner = ShowRequest { user: Some(format!("*{text}*")), ..query.clone() };
        owner_search_error = for_each(client, &by_owner, &mut add_match).await.err();
    }
    Ok(FoundTokens { tokens: found.into_values().collect(), owner_search_error })
}

fn contains_text(token: &TokenRow, needle: &str) -> bool {
    let fields = [&token.serial, &token.token_type, &token.description, &token.login];
    fields.iter().any(|text| text.to_lowercase().contains(needle))
}

/// Sorts tokens as the server does: by `column`, defaulting to the description.
pub(super) fn sort(tokens: &mut [TokenRow], column: Option<&str>, descending: bool) {
    tokens.sort_by_cached_key(|token| sort_key(token, column.unwrap_or("TokenDesc")));
    if descending {
        tokens.reverse();
    }
}

/// Returns a token's sort key for a column.
fn sort_key(token: &TokenRow, column: &str) -> (i64, String) {
    let time = |text: &str| {
        let seconds = Timestamp::parse(text).map_or(0, |timestamp| timestamp.seconds());
        (i64::try_from(seconds).unwrap_or(i64::MAX), String::new())
    };
    let number = |number: i64| (number, String::new());
    let text = |text: &str| (0, text.to_owned());
    match column {
        "TokenId" => number(token.id),
        "TokenType" => text(&token.token_type),
        "TokenSerialnumber" => text(&token.serial),
        "IdResolver" => text(&token.resolver_id),
        "IdResClass" => text(&token.resolver),
        "Userid" => text(&token.user_id),
        "FailCount" => number(token.fail_count),
        "Count" => number(token.next_counter),
        "Isactive" => number(token.active.into()),
        "CreationDate" => time(&token.created_at),
        "LastAuthMatch" => time(&token.last_match_at),
        "LastAuthSuccess" => time(&token.last_success_at),
        _ => text(&token.description),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn token(serial: &str, login: &str, created_at: &str, fail_count: i64) -> TokenRow {
        TokenRow {
            serial: serial.to_owned(),
            login: login.to_owned(),
            created_at: created_at.to_owned(),
            fail_count,
            user_id: "4711".to_owned(),
            resolver: "useridresolver.SQLIdResolver.IdResolver.staff".to_owned(),
            ..TokenRow::default()
        }
    }

    #[test]
    fn search_matches_only_displayed_fields() {
        let token = token("OATH1", "Alice", "", 0);
        for (part, found) in
            [("alice", true), ("oath", true), ("staff", false), ("resolver", false), ("47", false)]
        {
            assert_eq!(contains_text(&token, part), found, "{part}");
        }
    }

    #[test]
    fn numbers_and_dates_sort_by_value() {
        let mut tokens = [
            token("A", "", "Sun, 06 Dec 2026 10:00:00 GMT", 10),
            token("B", "", "Thu, 10 Dec 2026 10:00:00 GMT", 9),
            token("C", "", "Sat, 21 Nov 2026 10:00:00 GMT", 0),
        ];
        let mut sorted = |column, descending| -> String {
            sort(&mut tokens, Some(column), descending);
            tokens.iter().map(|token| token.serial.as_str()).collect()
        };
        assert_eq!(sorted("CreationDate", false), "CAB");
        assert_eq!(sorted("FailCount", false), "CBA");
        assert_eq!(sorted("FailCount", true), "ABC");
        assert_eq!(sorted("TokenSerialnumber", true), "CBA");
    }
}
