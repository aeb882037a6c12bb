//! `/manage/keys`: API keys.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::audit::{patterns, search_failure};
use tessera_core::audit::search::{Column, Condition, Pattern, Query};
use tessera_core::decide::admins::api_key::{CreateApiKey, ListApiKeys, NewApiKey, REALM, RevokeApiKey};
use tessera_core::decide::system::submission::Submission;
use tessera_core::decision::Refusal;
use tessera_core::record::Key;
use tessera_core::time::UnixMillis;
use tessera_texts::text;

use super::view::{ApiKeysPage, DAY, LOOKBACK_DAYS, PAGE, new_key_page};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::Editor;
use crate::admin::settings::view::Tab;
use crate::components::form_problem;
use crate::layout::Section;

pub(crate) async fn keys(call: Call) -> Result<Reply, Failure> {
    let name = call.params.text("name").or(call.params.text("about")).unwrap_or_default();
    let result = match call.params.text("action") {
        Some("create") => create(&call).await,
        Some("revoke") => revoke(&call, name).await,
        _ if call.params.has("action") => Err(Refusal::Invalid(text!(common_unknown_action)).into()),
        _ => return render_page(&call, name, None).await,
    };
    match result {
        Ok(reply) => Ok(reply),
        Err(failure) => render_page(&call, name, Some(&form_problem(&call, failure)?)).await,
    }
}

async fn create(call: &Call) -> Result<Reply, Failure> {
    let name = call.params.text("name").unwrap_or_default().trim();
    let suffix = if call.params.has("read") { ":read" } else { "" };
    let request = CreateApiKey {
        name: name.to_owned(),
        scope: call.params.list("scope").iter().map(|scope| format!("{scope}{suffix}")).collect(),
        lifetime: call.params.number::<u64>("days")?.map(|days| days.saturating_mul(DAY)),
    };
    let submission = Editor::open(call).submission(request, vec![Key::ApiKey(name.into())], true);
    let submission = Submission { generated_secret: |new: &NewApiKey| Some(new.key.clone()), ..submission };
    let key = call.run_as_action("admins/keys/create", submission).await?.secret.unwrap_or_default();
    let ctx = AdminContext::open(call, Section::Administrators).await?;
    Ok(ctx.page(Tab::Keys.name(ctx.language), &new_key_page(ctx.language, name, key.expose()), None))
}

async fn revoke(call: &Call, name: &str) -> Result<Reply, Failure> {
    if !call.run_as_action("admins/keys/revoke", RevokeApiKey { name: name.to_owned() }).await? {
        return Err(Refusal::NotFound(text!(api_key_api_key_name_not, name)).into());
    }
    Ok(Flash::new("revoke", name).redirect_to(call, PAGE))
}

async fn render_page(call: &Call, name: &str, problem: Option<&str>) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Administrators).await?;
    let may_view = ctx.has_right("audit/view");
    let mut keys = Vec::new();
    for (name, record) in call.run_as_action("admins/keys", ListApiKeys).await? {
        let last = if may_view { last_use(call, ctx.now, name.as_str()).await? } else { None };
        keys.push((name.to_string(), record, last));
    }
    let page = ApiKeysPage { ctx: &ctx, keys: &keys, params: &call.params, name, problem };
    Ok(ctx.page_with_flash(call, Tab::Keys.name(ctx.language), &page.render()))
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
