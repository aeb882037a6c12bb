//! `GET /api/v2/tokens/` and `/api/v2/tokens/<serial>`.

use serde_json::Map;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::tokens::show::{ShowTokens, TokenRow};
use tessera_core::record::token_info;
use tessera_core::time::UnixMillis;
use tessera_core::time::validity_date::parse_validity;

use super::{PAGING, Paged, paging};
use crate::linotp::token_rows::list_tokens;
use crate::prelude::*;

/// Maps sort fields to their names in the legacy API.
const SORT_FIELDS: [(&str, &str); 13] = [
    ("serial", "TokenSerialnumber"),
    ("id", "TokenId"),
    ("isActive", "Isactive"),
    ("type", "TokenType"),
    ("failedLogins", "FailCount"),
    ("description", "TokenDesc"),
    ("userId", "Userid"),
    ("resolver", "IdResolver"),
    ("resolverClass", "IdResClass"),
    ("otpCounter", "Count"),
    ("creationDate", "CreationDate"),
    ("lastAuthenticationMatch", "LastAuthMatch"),
    ("lastSuccessfulLoginAttempt", "LastAuthSuccess"),
];

/// An empty object.
#[derive(Serialize, JsonSchema)]
struct EmptyObject {}

/// A number in the token info. LinOTP stores some as strings, which a migration keeps.
#[derive(JsonSchema)]
#[schemars(untagged)]
#[expect(dead_code, reason = "only used for the schema")]
enum TokenInfoNumber {
    Number(serde_json::Number),
    Text(String),
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Token {
    id: u64,
    description: String,
    serial: String,
    #[serde(rename = "type")]
    token_type: String,
    creation_date: Option<String>,
    is_active: bool,
    realms: Vec<String>,
    token_configuration: TokenConfiguration,
    user_info: Option<UserInfo>,
    usage_data: UsageData,
    validity_period: ValidityPeriod,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct TokenConfiguration {
    #[schemars(with = "Option<String>")]
    hash_lib: Value,
    #[schemars(with = "Option<TokenInfoNumber>")]
    time_window: Value,
    #[schemars(with = "Option<TokenInfoNumber>")]
    time_shift: Value,
    #[schemars(with = "Option<TokenInfoNumber>")]
    time_step: Value,
    count_window: u32,
    sync_window: u32,
    otp_length: u32,
    otp_counter: u64,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "TokenOwner")]
struct UserInfo {
    user_id: String,
    username: String,
    user_description: String,
    id_resolver_info: ResolverInfo,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "TokenOwnerResolver")]
struct ResolverInfo {
    resolver_name: String,
    resolver_class: String,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "TokenUsage")]
struct UsageData {
    #[schemars(with = "Option<TokenInfoNumber>")]
    login_attempts: Value,
    #[schemars(with = "Option<TokenInfoNumber>")]
    max_login_attempts: Value,
    #[schemars(with = "Option<TokenInfoNumber>")]
    successful_login_attempts: Value,
    #[schemars(with = "Option<TokenInfoNumber>")]
    max_successful_login_attempts: Value,
    last_successful_login_attempt: Option<String>,
    failed_login_attempts: u32,
    max_failed_login_attempts: u32,
    last_authentication_match: Option<String>,
    /// Present only if the token's lock expires automatically.
    #[serde(skip_serializing_if = "Option::is_none")]
    locked_until: Option<String>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct ValidityPeriod {
    validity_start: Option<String>,
    validity_end: Option<String>,
}

/// Formats as ISO 8601 with an offset.
fn iso_8601(at: UnixMillis) -> String {
    at.format("%FT%T+00:00")
}

impl Token {
    fn new(row: TokenRow) -> Self {
        let info: Map<String, Value> = row.info.to_json_object();
        let info_value = |key: &str| info.get(key).cloned().unwrap_or_default();
        let date = |key: &str| token_info::text(&row.info.0, key).and_then(parse_validity).map(iso_8601);
        let owner = row.owner.as_ref().map(|owner| UserInfo {
            user_id: owner.user_id.to_string(),
            username: row.user.username.clone(),
            user_description: row.user.description.clone(),
            id_resolver_info: ResolverInfo {
                resolver_name: owner.resolver.resolver().to_string(),
                // `useridresolver.<class>.IdResolver.<name>`
                resolver_class: owner.resolver.as_str().split('.').nth(1).unwrap_or_default().to_owned(),
            },
        });
        Self {
            id: row.id,
            description: row.description,
            serial: row.serial.to_string(),
            token_type: row.token_type.to_lowercase(),
            creation_date: Some(iso_8601(row.created_at)),
            is_active: row.active,
            realms: row.realms.iter().map(ToString::to_string).collect(),
            token_configuration: TokenConfiguration {
                hash_lib: info_value("hashlib"),
                time_window: info_value("timeWindow"),
                time_shift: info_value("timeShift"),
                time_step: info_value("timeStep"),
                count_window: row.count_window,
                sync_window: row.sync_window,
                otp_length: row.digits,
                otp_counter: row.next_counter,
            },
            user_info: owner,
            usage_data: UsageData {
                login_attempts: info_value("count_auth"),
                max_login_attempts: info_value("count_auth_max"),
                successful_login_attempts: info_value("count_auth_success"),
                max_successful_login_attempts: info_value("count_auth_success_max"),
                last_successful_login_attempt: row.last_success_at.map(iso_8601),
                failed_login_attempts: row.fail_count,
                max_failed_login_attempts: row.fail_count_max,
                last_authentication_match: row.last_match_at.map(iso_8601),
                locked_until: row.locked_until.map(iso_8601),
            },
            validity_period: ValidityPeriod {
                validity_start: date("validity_period_start"),
                validity_end: date("validity_period_end"),
            },
        }
    }
}

fn parse_request(call: &Call) -> Result<(ShowTokens, u64), Refusal> {
    let params = &call.params;
    let (page, size) = paging(params)?;
    if size == Some(0) && page > 0 {
        return Err(invalid_param("page", "must be 0 when pageSize is 0"));
    }
    let sort = params.non_empty("sortBy").unwrap_or("serial");
    let sort_by =
        SORT_FIELDS.iter().find(|(name, _)| *name == sort).map(|(_, classic)| (*classic).to_owned());
    let show = ShowTokens {
        user: UserParams {
            user: params.text("username").unwrap_or_default().to_owned(),
            realm: Some(params.non_empty("realm").unwrap_or("*").to_owned()),
            ..UserParams::default()
        },
        view_realm: params.get_owned("realm"),
        filter: params.get_owned("searchTerm"),
        sort_by: Some(sort_by.ok_or_else(|| invalid_param("sortBy", "unknown token field"))?),
        descending: params.equals("sortOrder", "desc"),
        page: (size != Some(0)).then(|| page.saturating_add(1).to_string()),
        page_size: size.map(|size| size.to_string()),
        owner_id: params.get_owned("userId"),
        resolver_name: params.get_owned("resolverName"),
        strict: true,
        ..ShowTokens::default()
    };
    Ok((show, page))
}

pub(crate) const LIST_TOKENS: Doc = Doc::new("Lists tokens.", &[value::<Paged<Token>>()])
    .with_params(&[
        PAGING,
        &[
            optional(
                "sortBy",
                OneOf(&[
                    "serial",
                    "id",
                    "isActive",
                    "type",
                    "failedLogins",
                    "description",
                    "userId",
                    "resolver",
                    "resolverClass",
                    "otpCounter",
                    "creationDate",
                    "lastAuthenticationMatch",
                    "lastSuccessfulLoginAttempt",
                ]),
                "field to sort by (default: `serial`)",
            ),
            optional("searchTerm", Text, "text to find in the description, serial number, type or owner"),
            optional("userId", Text, "filter by the owner's user ID"),
            optional("resolverName", Text, "filter by the owner's resolver"),
            optional("username", Text, "filter by username; `*` is a wildcard"),
            optional("realm", Text, "filter by realm name or pattern"),
        ],
    ])
    .listing()
    .differs_from_linotp("Owners from a passwd file also have their resolver's name and class.");

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let (show, page) = parse_request(&call)?;
    let found = list_tokens(&call, show).await?;
    let should_stream = found.rows.should_stream;
    let list = Paged {
        page,
        page_size: found.page_size,
        total_pages: found.pages,
        total_records: found.tokens,
        page_records: found.rows.map_lazily(Token::new),
    };
    Ok(reply::list(should_stream, list, found.warnings))
}

pub(crate) const GET: Doc = Doc::new("Shows a token.", &[value::<Token>(), value::<EmptyObject>()])
    .notes("Returns an empty object if the token does not exist.")
    .with_params(&[&[path_param("serial", "serial number")]])
    .differs_from_linotp("An owner from a passwd file also has the resolver's name and class.");

/// Returns an empty object for a token that does not exist, or that the administrator may not see.
pub(crate) async fn get(call: Call) -> Result<Reply, Failure> {
    let serial = call.path_param("serial").to_owned();
    // A pattern may match every token; two rows are enough to detect ambiguity.
    let (page, page_size) = (Some("1".to_owned()), Some("2".to_owned()));
    let found = call
        .run(ShowTokens { serial: Some(serial.clone()), page, page_size, ..ShowTokens::default() })
        .await?;
    let mut rows = found.rows.into_iter();
    match (rows.next(), rows.next()) {
        (Some(row), None) => Ok(reply::value(Token::new(row))),
        (None, _) => Ok(reply::value(EmptyObject {}).with_error(&Refusal::UnknownSerial(serial))),
        (Some(_), Some(_)) => {
            let refusal =
                Refusal::Invalid(format!("more than one token matches {serial}").into()).about("serial");
            Err(Failure::Refused { refusal, id: 1 })
        }
    }
}
