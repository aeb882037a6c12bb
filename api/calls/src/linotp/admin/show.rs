//! `ANY /admin/show`: the token list.

use std::io;

use tessera_api_http::reply::{LazyList, escape_token_cell, http_date, token_table};
use tessera_core::decide::tokens::show::{ShowTokens, TokenPage, TokenRow};

use super::token_schema::TokenRecord;
use crate::linotp::token_rows::{TokenRows, list_tokens};
use crate::prelude::*;

/// Formats a value like LinOTP's CSV export: `True`, `['realm']`.
fn csv_cell(value: &Value) -> String {
    match value {
        Value::String(text) => escape_token_cell(text),
        Value::Number(number) => number.to_string(),
        Value::Bool(flag) => if *flag { "True" } else { "False" }.to_owned(),
        Value::Array(list) => {
            let quoted: Vec<String> = list.iter().map(|item| format!("'{}'", csv_cell(item))).collect();
            format!("[{}]", quoted.join(", "))
        }
        Value::Null | Value::Object(_) => escape_token_cell(&value.to_string()),
    }
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "TokenRecordPage")]
struct Listing {
    #[schemars(with = "Vec<TokenRecord>")]
    data: LazyList<Members<Value>>,
    resultset: ResultSet,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "TokenRecordPaging")]
struct ResultSet {
    pages: u64,
    pagesize: u64,
    tokens: u64,
    page: u64,
}

pub(crate) const SHOW: Doc =
    Doc::new("Lists tokens.", &[value::<Listing>(), Content::Other("application/force-download")])
        .with_params(&[
            USER,
            &[
                optional("serial", Text, "serial number; `*` is a wildcard"),
                optional("viewrealm", Text, "filter by realm: comma-separated names or a pattern"),
                optional("filter", Text, "text to find in the description, serial number, type or owner; or `/:orphaned:/`, `/:suspended:/` or `/:unused 180d:/`"),
                optional(
                    "sortby",
                    OneOf(&[
                        "TokenDesc",
                        "TokenId",
                        "TokenType",
                        "TokenSerialnumber",
                        "IdResolver",
                        "IdResClass",
                        "Userid",
                        "FailCount",
                        "Count",
                        "Isactive",
                        "CreationDate",
                        "LastAuthMatch",
                        "LastAuthSuccess",
                    ]),
                    "column to sort by (default: `TokenDesc`)",
                ),
                optional("sortdir", OneOf(&["asc", "desc"]), "sort direction"),
                optional("page", Number, "page number, starting at 1; omit for all rows"),
                optional("pagesize", Number, "tokens per page"),
                optional("user_fields", Text, "comma-separated owner attributes to include"),
                optional("state", Flag, "Tessera extension: adds each token's state to JSON replies, as `state`"),
                optional("outform", OneOf(&["json", "csv"]), "reply format"),
                optional(
                    "tokeninfo_format",
                    OneOf(&["json"]),
                    "return the token info as an object instead of a string",
                ),
            ],
        ])
        .listing()
    .notes(
        "A token has `LinOtp.LockedUntil` if its lock expires automatically. `User.username` is `/:no user info:/` \
         if the owner no longer exists, and `/:resolver unavailable:/` if that is unknown. `detail.warnings` then says why. \
         `User.former_username` is the last known name of an owner who no longer exists.",
    )
    .differs_from_linotp(
        "A page beyond the last one gets a clear error message. CSV output doubles apostrophes within a \
         value and escapes formulas.",
    );

pub(crate) async fn show(call: Call) -> Result<Reply, Failure> {
    let csv = call.params.text("outform") == Some("csv");
    let structured = call.params.text("tokeninfo_format") == Some("json");
    let has_state = call.params.is_set("state");
    let page = list_tokens(&call, parse_request(&call)).await?;
    Ok(if csv { csv_reply(page) } else { json_reply(page, structured, has_state) })
}

fn parse_request(call: &Call) -> ShowTokens {
    let params = &call.params;
    ShowTokens {
        serial: params.get_owned("serial"),
        user: call.user(),
        view_realm: params.get_owned("viewrealm"),
        filter: params.get_owned("filter"),
        sort_by: params.get_owned("sortby"),
        descending: params.equals("sortdir", "desc"),
        page: params.text("page").map(str::to_owned),
        page_size: params.get_owned("pagesize"),
        user_fields: user_fields(params),
        ..ShowTokens::default()
    }
}

fn user_fields(params: &Params) -> Vec<String> {
    let fields = params.text("user_fields").unwrap_or_default().split(',').map(str::trim);
    fields.filter(|field| !field.is_empty()).map(str::to_owned).collect()
}

fn json_reply(page: TokenPage<TokenRows>, structured: bool, has_state: bool) -> Reply {
    let resultset =
        ResultSet { pages: page.pages, pagesize: page.page_size, tokens: page.tokens, page: page.page };
    let should_stream = page.rows.should_stream;
    let data = page.rows.map_lazily(move |row| Members(json_fields(row, structured, has_state)));
    reply::list(should_stream, Listing { data, resultset }, page.warnings)
}

fn csv_reply(page: TokenPage<TokenRows>) -> Reply {
    let TokenRows { should_stream, rows } = page.rows;
    token_table(should_stream, rows.map(|row| Ok::<_, io::Error>(text_fields(row?))))
}

/// Builds a token's JSON fields. The lock expiry appears only for locked tokens, and never in CSV, where scripts rely
/// on the column count.
fn json_fields(row: TokenRow, structured: bool, has_state: bool) -> Vec<(String, Value)> {
    let locked_until = row.locked_until.map(http_date);
    let former_username = row.user.former_username.clone();
    let state = has_state.then(|| row.state.name().to_owned());
    let mut members = record(row, structured);
    members.extend(state.map(|name| ("state".to_owned(), Value::String(name))));
    members.extend(former_username.map(|name| ("User.former_username".to_owned(), Value::String(name))));
    members.extend(locked_until.map(|end| ("LinOtp.LockedUntil".to_owned(), Value::String(end))));
    members
}

/// Builds a token record in the legacy format, including the owner.
fn record(mut row: TokenRow, structured: bool) -> Vec<(String, Value)> {
    let user = std::mem::take(&mut row.user);
    let mut members = base_fields(row, structured);
    let fields = [
        ("User.username", user.username),
        ("User.userid", user.user_id),
        ("User.description", user.description),
    ];
    members.extend(fields.map(|(name, value)| (name.to_owned(), Value::String(value))));
    for (field, value) in user.fields {
        let name = format!("User.{field}");
        if members.iter().all(|(known, _)| *known != name) {
            members.push((name, Value::String(value)));
        }
    }
    members
}

pub(crate) fn text_fields(row: TokenRow) -> Vec<(String, String)> {
    record(row, false).into_iter().map(|(name, cell)| (name, csv_cell(&cell))).collect()
}

/// Returns the token's fields without the `User.*` attributes.
pub(crate) fn token_fields(row: TokenRow) -> Vec<(String, Value)> {
    base_fields(row, false)
}

fn base_fields(row: TokenRow, structured: bool) -> Vec<(String, Value)> {
    let text = Value::String;
    let info = if structured { Value::Object(row.info.to_json_object()) } else { text(row.info.text()) };
    let (class, user_id) = match row.owner {
        Some(owner) => (owner.resolver.to_string(), owner.user_id.to_string()),
        None => Default::default(),
    };

    let fields = [
        ("LinOtp.TokenId", row.id.into()),
        ("LinOtp.TokenSerialnumber", text(row.serial.to_string())),
        ("LinOtp.TokenType", text(row.token_type.to_owned())),
        ("LinOtp.TokenDesc", text(row.description)),
        ("LinOtp.TokenInfo", info),
        ("LinOtp.IdResolver", text(row.resolver_id)),
        ("LinOtp.IdResClass", text(class)),
        ("LinOtp.Userid", text(user_id)),
        ("LinOtp.OtpLen", row.digits.into()),
        ("LinOtp.MaxFail", row.fail_count_max.into()),
        ("LinOtp.FailCount", row.fail_count.into()),
        ("LinOtp.Count", row.next_counter.into()),
        ("LinOtp.CountWindow", row.count_window.into()),
        ("LinOtp.SyncWindow", row.sync_window.into()),
        ("LinOtp.Isactive", row.active.into()),
        ("LinOtp.CreationDate", text(http_date(row.created_at))),
        ("LinOtp.LastAuthSuccess", text(row.last_success_at.map(http_date).unwrap_or_default())),
        ("LinOtp.LastAuthMatch", text(row.last_match_at.map(http_date).unwrap_or_default())),
        ("LinOtp.RealmNames", row.realms.iter().map(ToString::to_string).collect()),
    ];
    fields.into_iter().map(|(name, cell)| (name.to_owned(), cell)).collect()
}

#[cfg(test)]
mod tests {
    use tessera_core::decide::tokens::show::{InfoView, RowUser};
    use tessera_core::decide::tokens::state::{StateCounts, TokenState};
    use tessera_core::time::UnixMillis;
    use tessera_core::user::{Owner, RealmName, ResolverSpec, Serial, UserId};

    use super::*;

    fn row() -> TokenRow {
        TokenRow {
            id: 7,
            serial: Serial::from("A1"),
            token_type: "HMAC",
            description: "two\nlines".to_owned(),
            info: InfoView::default(),
            resolver_id: "/etc/passwd".to_owned(),
            owner: Some(Owner {
                resolver: ResolverSpec::from("useridresolver.PasswdIdResolver.IdResolver.pwres"),
                user_id: UserId::from("1001"),
            }),
            digits: 6,
            fail_count_max: 10,
            fail_count: 1,
            locked_until: None,
            next_counter: 5,
            count_window: 10,
            sync_window: 1000,
            active: true,
            // The expected date was computed with `date -u -d @1795293016 +'%a, %d %b %Y %H:%M:%S GMT'`.
            created_at: UnixMillis::from_seconds(1_795_293_016),
            last_success_at: None,
            last_match_at: None,
            realms: vec![RealmName::from("myrealm")],
            user: RowUser {
                is_unavailable: false,
                former_username: None,
                username: "alice".to_owned(),
                user_id: "1001".to_owned(),
                description: String::new(),
                fields: vec![
                    ("email".to_owned(), "alice@example.com".to_owned()),
                    ("username".to_owned(), "alice".to_owned()),
                ],
            },
            state: TokenState::Ready,
        }
    }

    fn page(rows: Vec<TokenRow>) -> TokenPage<TokenRows> {
        TokenPage {
            rows: TokenRows::from(rows),
            pages: 4,
            page_size: 5,
            tokens: 20,
            page: 2,
            counts: StateCounts::default(),
            warnings: Vec::new(),
        }
    }

    #[test]
    fn token_record_matches_linotp() {
        let reply = json_reply(page(vec![row()]), false, false);
        let value: Value = serde_json::from_slice(&reply.body).unwrap();
        let value = &value["result"]["value"];
        assert_eq!(value["resultset"], json!({"pages": 4, "pagesize": 5, "tokens": 20, "page": 2}));
        assert_eq!(
            value["data"][0],
            json!({
                "LinOtp.TokenId": 7, "LinOtp.TokenSerialnumber": "A1", "LinOtp.TokenType": "HMAC",
                "LinOtp.TokenDesc": "two\nlines", "LinOtp.TokenInfo": "", "LinOtp.IdResolver": "/etc/passwd",
                "LinOtp.IdResClass": "useridresolver.PasswdIdResolver.IdResolver.pwres", "LinOtp.Userid": "1001",
                "LinOtp.OtpLen": 6, "LinOtp.MaxFail": 10, "LinOtp.FailCount": 1, "LinOtp.Count": 5,
                "LinOtp.CountWindow": 10, "LinOtp.SyncWindow": 1000, "LinOtp.Isactive": true,
                "LinOtp.CreationDate": "Sat, 21 Nov 2026 20:30:16 GMT", "LinOtp.LastAuthSuccess": "",
                "LinOtp.LastAuthMatch": "", "LinOtp.RealmNames": ["myrealm"], "User.username": "alice",
                "User.userid": "1001", "User.description": "", "User.email": "alice@example.com"
            })
        );
        let reply = json_reply(page(vec![row()]), true, false);
        let value: Value = serde_json::from_slice(&reply.body).unwrap();
        assert_eq!(value["result"]["value"]["data"][0]["LinOtp.TokenInfo"], json!({}));
    }

    #[test]
    fn lock_expiry_appears_only_in_json_for_locked_tokens() {
        let locked = TokenRow { locked_until: Some(UnixMillis::from_seconds(1_795_293_016)), ..row() };
        let reply = json_reply(page(vec![locked.clone(), row()]), false, false);
        let value: Value = serde_json::from_slice(&reply.body).unwrap();
        let rows = &value["result"]["value"]["data"];
        assert_eq!(rows[0]["LinOtp.LockedUntil"], json!("Sat, 21 Nov 2026 20:30:16 GMT"));
        assert_eq!(rows[1].get("LinOtp.LockedUntil"), None);
        assert_eq!(csv_reply(page(vec![locked])).body, csv_reply(page(vec![row()])).body);
    }

    #[test]
    fn csv_matches_linotp() {
        let reply = csv_reply(page(vec![row()]));
        let text = std::str::from_utf8(&reply.body).unwrap();
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines.len(), 2);
        assert!(lines[0].starts_with("'LinOtp.TokenId'; 'LinOtp.TokenSerialnumber'; "));
        assert!(lines[0].ends_with("'User.email'; "));
        assert!(lines[1].starts_with("'7'; 'A1'; 'HMAC'; 'two lines'; ''; "));
        assert!(
            lines[1].contains("'True'; 'Sat, 21 Nov 2026 20:30:16 GMT'; ''; ''; '['myrealm']'; 'alice'; ")
        );
        assert!(csv_reply(page(Vec::new())).body.is_empty());
    }
}
