//! `/manage/keys`: API keys.

use tessera_api_http::call::Call;
use tessera_api_http::error::{Failure, message};
use tessera_api_http::params::Params;
use tessera_api_http::reply::Reply;
use tessera_api_ops::audit::{patterns, unreadable};
use tessera_core::audit::search::{Column, Condition, Pattern, Query};
use tessera_core::decide::admins::api_key::{CreateApiKey, ListApiKeys, REALM, RevokeApiKey};
use tessera_core::decision::Refusal;
use tessera_core::time::UnixMillis;

use super::view::{Dialog, Draft, Expiry, Key, Keys, created};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::settings::view::Tab;
use crate::layout::Section;

const PAGE: &str = Tab::Keys.address();

const DAY: u64 = 86_400;
/// How far back to search the audit log for a key's last use.
const LOOKED_BACK_DAYS: u64 = 90;
/// Keys that expire within this many days are highlighted.
const NEAR_DAYS: u64 = 14;
const PROPOSED_DAYS: &str = "90";

/// `ANY /manage/keys`.
pub(crate) async fn keys(call: Call) -> Result<Reply, Failure> {
    let name = call.params.owned("name").or(call.params.owned("about")).unwrap_or_default();
    let ask = match call.params.text("action").or(call.params.text("ask")) {
        Some("create") => Dialog::Create(draft(&call.params)),
        Some("revoke") => Dialog::Revoke(name.clone()),
        Some(_) | None => Dialog::Nothing,
    };
    if !call.params.has("action") {
        return shown(&call, &ask, None).await;
    }
    match act(&call, &ask).await {
        Ok(reply) => Ok(reply),
        Err(Failure::Refused { refusal, .. } | Failure::Unread(refusal)) => {
            shown(&call, &ask, Some(message(&refusal))).await
        }
        Err(other) => Err(other),
    }
}

/// Reads the form for a new key, filling in defaults.
fn draft(params: &Params) -> Draft {
    Draft {
        name: params.text("name").unwrap_or_default().trim().to_owned(),
        scopes: params.list("scope"),
        only_reads: params.has("read"),
        days: params.text("days").unwrap_or(PROPOSED_DAYS).to_owned(),
    }
}

async fn act(call: &Call, ask: &Dialog) -> Result<Reply, Failure> {
    match ask {
        Dialog::Create(draft) => {
            let days = call.params.number::<u64>("days")?;
            let only_reads = if draft.only_reads { ":read" } else { "" };
            let request = CreateApiKey {
                name: Some(draft.name.clone()),
                scopes: draft.scopes.iter().map(|scope| format!("{scope}{only_reads}")).collect(),
                lifetime: days.map(|days| days.saturating_mul(DAY)),
            };
            let new = call.run_as("admins/keys/create", request).await?;
            let ctx = AdminContext::open(call, Section::Settings).await?;
            let page = created(ctx.language, &draft.name, new.key.expose());
            Ok(ctx.page(Tab::Keys.name(ctx.language), &page, None))
        }
        Dialog::Revoke(name) => {
            if !call.run_as("admins/keys/revoke", RevokeApiKey { name: Some(name.clone()) }).await? {
                return Err(Refusal::Other(format!("there is no API key '{name}'")).into());
            }
            Ok(Flash { what: "revoke", about: name, count: 1 }.back_to(PAGE))
        }
        Dialog::Nothing => Err(Refusal::Other("unknown action".to_owned()).into()),
    }
}

async fn shown(call: &Call, ask: &Dialog, problem: Option<String>) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Settings).await?;
    let may_look = ctx.may("audit/view");
    let mut keys = Vec::new();
    for (name, record) in call.run_as("admins/keys", ListApiKeys).await? {
        let last = if may_look { last_use(call, ctx.now, name.as_str()).await? } else { None };
        keys.push(Key {
            name: name.to_string(),
            scopes: record.scopes.iter().map(ToString::to_string).collect(),
            created: ctx.when(call, record.created_at),
            by: record.created_by.split('@').next().unwrap_or_default().to_owned(),
            ends: record.expires_at.map(|end| ctx.when(call, end)),
            end: end(ctx.now, record.expires_at),
            last: last.map(|at| ctx.when(call, at)),
        });
    }
    let page = Keys {
        keys: &keys,
        looked_back: may_look.then_some(LOOKED_BACK_DAYS),
        ask,
        problem: problem.as_deref(),
        may_write: ctx.may("system/write"),
        csrf: &ctx.csrf,
    };
    Ok(ctx.answer(call, Tab::Keys.name(ctx.language), &page.show(ctx.language)))
}

fn end(now: UnixMillis, expires_at: Option<UnixMillis>) -> Expiry {
    match expires_at {
        Some(end) if end <= now => Expiry::Over,
        Some(end) if end <= now.plus_seconds(NEAR_DAYS * DAY) => Expiry::Near,
        Some(_) | None => Expiry::Far,
    }
}

/// Looks up a key's last use in the audit log.
async fn last_use(call: &Call, now: UnixMillis, name: &str) -> Result<Option<UnixMillis>, Failure> {
    let holder = format!("{name}@{REALM} ({REALM})");
    let column = Column::Administrator;
    let since = UnixMillis::from_seconds(now.seconds().saturating_sub(LOOKED_BACK_DAYS * DAY));
    let query = Query {
        conditions: vec![Condition { column, any_of: patterns(column, &holder, Pattern::exactly) }],
        written: since..UnixMillis(u64::MAX),
        descending: true,
        take: 1,
        ..Query::default()
    };
    let trail = call.shared.node.trail().await?;
    let found = trail.search(query).await.map_err(unreadable)?;
    let rows = trail.rows(found.numbers).await.map_err(unreadable)?;
    Ok(rows.first().map(|row| row.row.at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_that_ends_soon_stands_out() {
        let now = UnixMillis::from_seconds(1_795_293_000);
        for (seconds, expected) in [(0, Expiry::Over), (13 * DAY, Expiry::Near), (15 * DAY, Expiry::Far)] {
            assert_eq!(end(now, Some(now.plus_seconds(seconds))), expected);
        }
        assert_eq!(end(now, None), Expiry::Far);
    }
}
