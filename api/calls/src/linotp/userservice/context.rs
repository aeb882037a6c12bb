//! `/userservice/pre_context`, `context`, `userinfo`, `usertokenlist` and `history`.

use std::collections::BTreeMap;

use serde_json::Map;
use tessera_api_http::reply::PRODUCT;
use tessera_api_ops::audit::user_activity::rows_of_session_user;
use tessera_core::audit::search::timestamp;
use tessera_core::decide::directory::user::KnownUser;
use tessera_core::decide::selfservice::account::{Account, ListTokens, ShowAccount};
use tessera_core::decide::selfservice::login_page::{GetLoginPageInfo, LoginPageInfo};
use tessera_core::record::SessionStage;
use tessera_core::user::RealmName;
use tessera_node::audit::CheckedAuditRow;

use super::{SESSION, response};
use crate::linotp::audit::search;
use crate::linotp::manage;
use crate::prelude::*;

pub(crate) const PRE_CONTEXT: Doc = Doc::new(
    "Returns the settings for the self-service login page.",
    &[value_with_detail::<bool, JsonObject>(), Content::Failure],
);

pub(crate) async fn pre_context(call: Call) -> Result<Reply, Failure> {
    Ok(reply::success(true, 1, Some(public_context(&call.run(GetLoginPageInfo).await?, Map::new()))))
}

fn json_object<const N: usize>(fields: [(&str, Value); N]) -> Map<String, Value> {
    fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Builds the context shown before login and adds the settings in `extra`.
fn public_context(options: &LoginPageInfo, extra: Map<String, Value>) -> Map<String, Value> {
    let default = options.default_realm.as_ref();
    let realm = |name: &RealmName| {
        (name.to_string(), json!({ "realmname": name.as_str(), "default": Some(name) == default }))
    };
    let realms: Map<String, Value> =
        options.realms.as_deref().unwrap_or(options.default_realm.as_slice()).iter().map(realm).collect();
    let mut settings = json_object([
        ("default_realm", default.map_or("", RealmName::as_str).into()),
        ("realm_box", options.realms.is_some().into()),
        ("mfa_login", options.requires_mfa.into()),
        ("mfa_3_fields", options.has_code_field.into()),
        ("autoassign", options.auto_assigns.into()),
        ("autoenroll", options.auto_enrolls.into()),
        ("footer_text", options.footer.as_deref().into()),
        ("imprint_url", options.imprint.as_deref().into()),
        ("privacy_notice_url", options.privacy_notice.as_deref().into()),
    ]);
    settings.extend(extra);
    json_object([
        ("version", PRODUCT.into()),
        ("copyright", manage::COPYRIGHT.into()),
        ("realms", realms.into()),
        ("settings", settings.into()),
    ])
}

pub(crate) const CONTEXT: Doc =
    Doc::new("Returns the user's identity and permissions.", &[value_with_detail::<bool, JsonObject>()])
        .with_params(&[SESSION]);

pub(crate) async fn context(call: Call) -> Result<Reply, Failure> {
    let account = require_account(&call, "context").await?;
    let type_limits: Vec<Value> = account
        .type_limits
        .iter()
        .map(|(token_type, limit)| json!({ "token_type": token_type.name(), "max_token": limit }))
        .collect();
    let mut settings = json_object([
        ("last_access", account.tracks_last_login.into()),
        ("token_limits", json!({ "all_token": account.tokens_max, "token_types": type_limits })),
    ]);
    settings.extend(account.values.iter().map(|(name, value)| ((*name).to_owned(), value.clone())));
    let mut detail = public_context(&account.login_page, settings);
    detail.extend(json_object([
        ("user", json!(user_attributes(&account.user))),
        (
            "tokenArray",
            account.tokens.iter().filter(|token| token.is_finished()).map(response::token).collect(),
        ),
        ("actions", json!(account.advertised_actions)),
    ]));
    Ok(reply::success(true, 1, Some(detail)))
}

/// Returns the account if the user has completed every login step.
async fn require_account(call: &Call, name: &str) -> Result<Box<Account>, Failure> {
    let account = call.run_in_session(name, ShowAccount).await?;
    if account.stage == SessionStage::Complete { Ok(account) } else { Err(Refusal::NoSession.into()) }
}

fn user_attributes(user: &KnownUser) -> BTreeMap<&str, &str> {
    let base_fields = [
        ("realm", user.realm.as_str()),
        ("resolver", user.owner.resolver.as_str()),
        ("userid", user.owner.user_id.as_str()),
        ("username", user.login.as_str()),
    ];
    user.entry
        .attributes
        .iter()
        .map(|(name, text)| (name.as_str(), text.as_str()))
        .chain(base_fields)
        .collect()
}

pub(crate) const USERINFO: Doc =
    Doc::new("Returns the user's attributes from the resolver.", &[value::<BTreeMap<String, String>>()])
        .with_params(&[SESSION])
        .differs_from_linotp("Requires the second factor, as `/userservice/context` does.");

pub(crate) async fn userinfo(call: Call) -> Result<Reply, Failure> {
    Ok(reply::value(user_attributes(&require_account(&call, "userinfo").await?.user)))
}

pub(crate) const TOKENS: Doc = Doc::new("Lists the user's own tokens.", &[value::<Vec<JsonObject>>()])
    .with_params(&[SESSION, &[optional("active", Flag, "filter by enabled state")]])
    .differs_from_linotp(
        "`active=false` lists disabled tokens. Pending tokens are listed only after the second factor, \
         and `TokenInfo` omits anything that could complete an enrollment. `LinOtp.IdResolver` is the \
         resolver's name.",
    );

pub(crate) async fn tokens(call: Call) -> Result<Reply, Failure> {
    let active = call.params.flag("active")?;
    let mut tokens = call.run_in_session("usertokenlist", ListTokens).await?;
    tokens.retain(|token| active.is_none_or(|active| token.row.active == active));
    Ok(reply::value(tokens.iter().map(response::token).collect::<Vec<_>>()))
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "UserHistory")]
struct Grid {
    page: u64,
    total: u64,
    rows: Vec<Row>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "UserHistoryRow")]
struct Row {
    id: u64,
    /// Date in UTC, action, success, serial, token type, administrator, action detail, info.
    cell: [String; 8],
    /// True if only the name links the entry to this user, so it may be someone else's. Tessera extension.
    #[serde(skip_serializing_if = "Option::is_none")]
    uncertain: Option<bool>,
}

pub(crate) const ACTIVITY: Doc =
    Doc::new("Lists the user's audit log entries, at most 500 at a time.", &[bare_json::<Grid>()])
        .with_params(&[
            SESSION,
            &[optional("page", Text, "page number, starting at 1"), optional("rp", Text, "rows per page")],
        ])
        .extra_params("same parameters as `/audit/search`")
        .differs_from_linotp("The limit of 500 rows is Tessera's own.");

pub(crate) async fn activity(call: Call) -> Result<Reply, Failure> {
    let (query, page) = search::parse_query(&call.params)?;
    let (rows, total, accounts) = rows_of_session_user(&call, query).await?;
    let row = |CheckedAuditRow { number, row, .. }: CheckedAuditRow| {
        let date = timestamp(row.at).replace('T', " ").replace("+00:00", "000");
        let success = if row.success { "1" } else { "0" };
        let cell = [
            &*date,
            &row.action,
            success,
            &row.serial,
            &row.token_type,
            &row.administrator,
            &row.action_detail,
            &row.info,
        ];
        Row {
            id: number,
            cell: cell.map(str::to_owned),
            uncertain: accounts.is_uncertain(&row).then_some(true),
        }
    };
    Ok(Reply::bare_json(&Grid {
        page: if total == 0 { 1 } else { page },
        total,
        rows: rows.into_iter().map(row).collect(),
    }))
}
