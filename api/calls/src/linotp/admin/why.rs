//! `ANY /admin/why`: what keeps a user from logging in. Not a call of LinOTP.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::describe::{Doc, ParamType, USER, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::audit::last_login;
use tessera_core::audit::search::timestamp;
use tessera_core::audit::{HistoryRow, Login};
use tessera_core::decide::login::diagnosis::{Diagnose, DiagnosedToken, Diagnosis};
use tessera_node::audit::TrailRow;

#[derive(Serialize, JsonSchema)]
struct Answer {
    /// `ready` if nothing keeps the user out, else the reason:
    ///
    /// `locked`, `used_up`, `expired`, `not_yet_valid`, `disabled`, `unconfirmed`,
    /// `unconnected`, `token_forbidden`, `out_of_scope`, `damaged`, `no_token`,
    /// `user_forbidden`, `forwarded`, `unknown_user`, `ambiguous_user`, `silent_store`,
    /// `account_disabled` or `account_expired`.
    reason: &'static str,
    user: String,
    realm: Option<String>,
    /// Settings and policy actions that let users in who are unknown or have no token.
    rules: Vec<&'static str>,
    tokens: Vec<Token>,
    /// From the audit trail; `null` without the right to see it, or if there was no login.
    last_login: Option<LastLogin>,
}

#[derive(Serialize, JsonSchema)]
struct Token {
    serial: String,
    #[serde(rename = "type")]
    token_type: &'static str,
    description: String,
    reason: &'static str,
    /// When the lock ends by itself.
    locked_until: Option<String>,
}

#[derive(Serialize, JsonSchema)]
struct LastLogin {
    time: String,
    /// `accepted`, `rejected` or `challenged`.
    result: &'static str,
    /// The reason as the audit trail has it.
    detail: String,
    serial: String,
    client: String,
}

pub(crate) const WHY: Doc = Doc::new("Tells what keeps a user from logging in.", &[value::<Answer>()])
    .notes("Not a call of LinOTP.")
    .takes(&[
        USER,
        &[optional(
            "client",
            ParamType::Text,
            "the address the user logs in from; without it, policies for certain addresses count, too",
        )],
    ]);

pub(crate) async fn why(call: Call) -> Result<Reply, Failure> {
    let request = Diagnose { user: call.user(), client: call.params.owned("client") };
    let Diagnosis { login, realm, reason, rules, tokens, sees_trail } = call.run(request).await?;
    let last_login = match &realm {
        Some(realm) if sees_trail => last_login::find(&call, &login, realm).await?,
        Some(_) | None => None,
    };
    Ok(reply::value(Answer {
        reason: reason.name(),
        user: login,
        realm: realm.map(|realm| realm.to_string()),
        rules,
        tokens: tokens.into_iter().map(Token::from).collect(),
        last_login: last_login.map(LastLogin::from),
    }))
}

impl From<DiagnosedToken> for Token {
    fn from(token: DiagnosedToken) -> Self {
        Self {
            serial: token.serial.to_string(),
            token_type: token.token_type.stored_name(),
            description: token.description.into(),
            reason: token.reason.name(),
            locked_until: token.locked_until.map(timestamp),
        }
    }
}

impl From<TrailRow> for LastLogin {
    fn from(TrailRow { row, .. }: TrailRow) -> Self {
        let login = Login::of(&[HistoryRow::Audit(row.clone())]);
        Self {
            time: timestamp(row.at),
            result: login.map_or("rejected", |login| login.result),
            detail: row.action_detail.into(),
            serial: row.serial.into(),
            client: row.client.into(),
        }
    }
}
