//! `/manage/keys`: API keys.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::Params;
use tessera_api_http::reply::Reply;
use tessera_api_ops::audit::{patterns, search_failure};
use tessera_core::audit::search::{Column, Condition, Pattern, Query};
use tessera_core::decide::admins::api_key::{CreateApiKey, ListApiKeys, NewApiKey, REALM, RevokeApiKey};
use tessera_core::decide::system::submission::Submission;
use tessera_core::decision::Refusal;
use tessera_core::record::Key as RecordKey;
use tessera_core::time::UnixMillis;
use tessera_texts::text;

use super::view::{ApiKeysPage, Dialog, Draft, Expiry, Key, new_key_page};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::Editor;
use crate::admin::settings::view::Tab;
use crate::components::form::form_problem;
use crate::layout::Section;

const PAGE: &str = Tab::Keys.url();

const DAY: u64 = 86_400;
/// How far back to search the audit log for a key's last use.
const LOOKBACK_DAYS: u64 = 90;
/// Keys that expire within this many days are highlighted.
const EXPIRY_WARNING_DAYS: u64 = 14;
const DEFAULT_LIFETIME_DAYS: &str = "90";

pub(crate) async fn keys(call: Call) -> Result<Reply, Failure> {
    let name = call.params.get_owned("name").or(call.params.get_owned("about")).unwrap_or_default();
    let dialog = match call.params.text("action").or(call.params.text("ask")) {
        Some("create") => Dialog::Create(draft(&call.params)),
        Some("revoke") => Dialog::Revoke(name.clone()),
        Some(_) | None => Dialog::Closed,
    };
    if !call.params.has("action") {
        return render_page(&call, &dialog, None).await;
    }
    match run_action(&call, &dialog).await {
        Ok(reply) => Ok(reply),
        Err(failure) => render_page(&call, &dialog, Some(form_problem(&call, failure)?)).await,
    }
}

/// Reads the form for a new key, filling in defaults.
fn draft(params: &Params) -> Draft {
    Draft {
        name: params.text("name").unwrap_or_default().trim().to_owned(),
        scopes: params.list("scope"),
        read_only: params.has("read"),
        lifetime_days: params.text("days").unwrap_or(DEFAULT_LIFETIME_DAYS).to_owned(),
    }
}

async fn run_action(call: &Call, dialog: &Dialog) -> Result<Reply, Failure> {
    match dialog {
        Dialog::Create(draft) => {
            let days = call.params.number::<u64>("days")?;
            let suffix = if draft.read_only { ":read" } else { "" };
            let request = CreateApiKey {
                name: Some(draft.name.clone()),
                scopes: draft.scopes.iter().map(|scope| format!("{scope}{suffix}")).collect(),
                lifetime: days.map(|days| days.saturating_mul(DAY)),
            };
            let submission = Editor::open(call).submission(
                request,
                vec![RecordKey::ApiKey(draft.name.as_str().into())],
                true,
            );
            let submission =
                Submission { generated_secret: |new: &NewApiKey| Some(new.key.clone()), ..submission };
            let key = call.run_as_action("admins/keys/create", submission).await?.secret.unwrap_or_default();
            let ctx = AdminContext::open(call, Section::Administrators).await?;
            let page = new_key_page(ctx.language, &draft.name, key.expose());
            Ok(ctx.page(Tab::Keys.name(ctx.language), &page, None))
        }
        Dialog::Revoke(name) => {
            if !call.run_as_action("admins/keys/revoke", RevokeApiKey { name: Some(name.clone()) }).await? {
                return Err(Refusal::NotFound(text!(api_key_api_key_name_not, name)).into());
            }
            Ok(Flash::new("revoke", name).redirect_to(call, PAGE))
        }
        Dialog::Closed => Err(Refusal::Invalid(text!(common_unknown_action)).into()),
    }
}

async fn render_page(call: &Call, dialog: &Dialog, problem: Option<String>) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Administrators).await?;
    let may_view = ctx.has_right("audit/view");
    let mut keys = Vec::new();
    for (name, record) in call.run_as_action("admins/keys", ListApiKeys).await? {
        let last = if may_view { last_use(call, ctx.now, name.as_str()).await? } else { None };
        keys.push(Key {
            name: name.to_string(),
            scopes: record.scopes.iter().map(ToString::to_string).collect(),
            created: ctx.timestamp(call, record.created_at),
            created_by: record.created_by.split('@').next().unwrap_or_default().to_owned(),
            expires_at: record
                .expires_at
                .filter(|_| !record.is_invalidated())
                .map(|end| ctx.timestamp(call, end)),
            expiry: if record.is_invalidated() {
                Expiry::Expired
            } else {
                expiry(ctx.now, record.expires_at)
            },
            last_used: last.map(|at| ctx.timestamp(call, at)),
        });
    }
    // Check that the key exists, so that a crafted link cannot put arbitrary text into the dialog.
    let is_unknown = matches!(dialog, Dialog::Revoke(name) if keys.iter().all(|key| key.name != *name));
    let dialog = if is_unknown && problem.is_none() { &Dialog::Closed } else { dialog };
    let page = ApiKeysPage {
        keys: &keys,
        lookback_days: may_view.then_some(LOOKBACK_DAYS),
        dialog,
        problem: problem.as_deref(),
        may_write: ctx.has_right("system/write"),
        csrf: &ctx.csrf,
    };
    Ok(ctx.page_with_flash(call, Tab::Keys.name(ctx.language), &page.render(ctx.language)))
}

fn expiry(now: UnixMillis, expires_at: Option<UnixMillis>) -> Expiry {
    match expires_at {
        Some(end) if end <= now => Expiry::Expired,
        Some(end) if end <= now.plus_seconds(EXPIRY_WARNING_DAYS * DAY) => Expiry::Soon,
        Some(_) | None => Expiry::NotExpiringSoon,
    }
}

/// Looks up a key's last use in the audit log.
async fn last_use(call: &Call, now: UnixMillis, name: &str) -> Result<Option<UnixMillis>, Failure> {
    let owner = format!("{name}@{REALM} ({REALM})");
    let column = Column::Administrator;
    let since = UnixMillis::from_seconds(now.seconds().saturating_sub(LOOKBACK_DAYS * DAY));
    let query = Query {
        conditions: vec![Condition { column, any_of: patterns(column, &owner, Pattern::exactly) }],
        time_range: since..UnixMillis(u64::MAX),
        descending: true,
        take: 1,
        ..Query::default()
    };
    let audit_log = call.shared.node.audit_log().await.map_err(search_failure)?;
    let found = audit_log.search(query).await.map_err(search_failure)?;
    let rows = audit_log.rows(found.row_numbers).await.map_err(search_failure)?;
    Ok(rows.first().map(|row| row.row.at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn highlights_keys_that_expire_soon() {
        let now = UnixMillis::from_seconds(1_795_293_000);
        for (seconds, expected) in
            [(0, Expiry::Expired), (13 * DAY, Expiry::Soon), (15 * DAY, Expiry::NotExpiringSoon)]
        {
            assert_eq!(expiry(now, Some(now.plus_seconds(seconds))), expected);
        }
        assert_eq!(expiry(now, None), Expiry::NotExpiringSoon);
    }
}
