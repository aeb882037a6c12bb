//! `/manage/keys`: API keys, which applications use instead of a username and password.

use tessera_api_ops::audit::{patterns, search_failure};
use tessera_core::audit::search::{Column, Condition, Pattern, Query};
use tessera_core::decide::admins::api_key::{CreateApiKey, ListApiKeys, NewApiKey, REALM, RevokeApiKey};
use tessera_core::decide::system::submission::Submission;
use tessera_core::record::{ApiKeyV1, Key};

use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::Editor;
use crate::admin::settings::view::Tab;
use crate::components::{checkbox, copyable_secret, empty_state, form_problem, select_field};
use crate::layout::Section;
use crate::prelude::*;

const PAGE: &str = Tab::Keys.url();
const DAY: u64 = 86_400;
/// How far back to search the audit log for a key's last use.
const LOOKBACK_DAYS: u64 = 90;
/// Keys that expire within this many days are highlighted.
const EXPIRY_WARNING_DAYS: u64 = 14;
const DEFAULT_LIFETIME_DAYS: &str = "90";

/// Each scope with its description.
const SCOPES: [(&str, Label); 11] = [
    ("admin", msg::api_key_view_enroll_edit_and),
    ("system", msg::api_key_settings_policies_resolvers_realms),
    ("audit", msg::common_audit_log),
    ("monitoring", msg::api_key_monitoring_data_and_metrics),
    ("reporting", msg::api_key_token_count_reports),
    ("backup", msg::api_key_backups_only),
    ("cluster", msg::api_key_nodes_backups_and_cluster),
    ("tools", msg::api_key_import_users_and_move),
    ("gettoken", msg::api_key_retrieve_future_codes_if),
    ("manage", msg::api_key_lists_used_by_linotps),
    ("maintenance", msg::api_key_log_level_nodes),
];

/// Selectable lifetimes in days, with their labels.
const LIFETIMES: [(&str, Label); 5] = [
    ("30", msg::common_30_days),
    ("90", msg::api_key_90_days),
    ("365", msg::api_key_1_year),
    ("1095", msg::api_key_3_years),
    ("", msg::api_key_no_expiry),
];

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
    // Check that the key exists, so that a crafted link cannot put arbitrary text into the dialog.
    let is_known = problem.is_some() || keys.iter().any(|(known, ..)| known == name);
    let dialog = match call.params.text("action").or(call.params.text("ask")) {
        Some("create") => Some(create_dialog(&ctx, &call.params, problem)),
        Some("revoke") if is_known => Some(revoke_dialog(&ctx, name, problem)),
        Some(_) | None => None,
    };
    let has_dialog = dialog.is_some();
    let content = html! {
        div.work.person.settings {
            div.head {
                h1 { (Tab::Keys.name(ctx.language)) }
                @if ctx.may_write() && !has_dialog {
                    (button("main", &format!("{PAGE}?ask=create"), Some(Icon::PLUS), ctx.say(msg::api_key_new_key)))
                }
            }
            (Tab::Keys.links(ctx.language))
            (dialog.unwrap_or_else(|| alert(problem)))
            @if keys.is_empty() {
                @if !has_dialog {
                    (empty_state(ctx.language, msg::api_key_no_keys_yet, msg::api_key_applications_use_api_key))
                }
            } @else {
                ul.card.items.lines { @for (name, key, last_use) in &keys { (key_row(&ctx, name, key, *last_use)) } }
                p.soft.small { (ctx.say(msg::api_key_policies_treat_key_as)) }
            }
        }
    };
    Ok(ctx.page_with_flash(call, Tab::Keys.name(ctx.language), &content))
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

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Expiry {
    NotExpiringSoon,
    Soon,
    Expired,
}

fn key_row(ctx: &AdminContext, name: &str, key: &ApiKeyV1, last_use: Option<UnixMillis>) -> Html {
    let created_by = key.created_by.split('@').next().unwrap_or_default();
    html! {
        li {
            (Icon::KEY)
            div {
                h3 { (name) " " span.code.soft { (key.scopes.join(", ")) } }
                p.soft {
                    (ctx.say(msg::api_key_created)) (ctx.local_time(key.created_at).render_short(ctx.language))
                    @if !created_by.is_empty() { (say!(ctx.language, api_key_by_created_by, created_by)) }
                    @if let Some(last) = last_use {
                        " · " (ctx.say(msg::common_last_used)) (ctx.time(last))
                    } @else if ctx.has_right("audit/view") {
                        " · " (say!(ctx.language, api_key_not_used_for_days, days = LOOKBACK_DAYS))
                    }
                }
            }
            (expiry_badge(ctx, key))
            @if ctx.may_write() {
                (button("stop", &format!("{PAGE}?ask=revoke&about={}", url_encode(name)), None, ctx.say(msg::common_revoke)))
            }
        }
    }
}

fn create_dialog(ctx: &AdminContext, params: &Params, problem: Option<&str>) -> Html {
    let scopes = params.list("scope");
    let say = |text| ctx.say(text);
    let lifetimes = LIFETIMES.map(|(days, text)| (days, say(text)));
    let name = html! {
        input.input name="name" id="name" value=(params.text("name").unwrap_or_default().trim()) autocomplete="off" autocapitalize="none" spellcheck="false" autofocus;
    };
    let content = html! {
        h2 { (ctx.say(msg::api_key_new_key)) }
        (alert(problem))
        (field("name", ctx.say(msg::common_name), ctx.say(msg::api_key_identifies_application_in_policies), None, &name))
        fieldset.scopes {
            legend.label { (ctx.say(msg::api_key_scopes)) }
            @for (scope, text) in SCOPES {
                label.tick {
                    input type="checkbox" name="scope[]" value=(scope) checked[scopes.iter().any(|known| known == scope)];
                    span { (say(text)) " " span.code.soft { (scope) } }
                }
            }
        }
        (checkbox("read", "1", params.has("read"), ctx.say(msg::api_key_read_only)))
        (select_field("days", ctx.say(msg::api_key_valid_for), &lifetimes, params.text("days").unwrap_or(DEFAULT_LIFETIME_DAYS)))
        (dialog_buttons(ctx.language, "main", "create", ctx.say(msg::api_key_create_key), PAGE))
    };
    ctx.form(PAGE).wrap("question card ask", &content)
}

fn revoke_dialog(ctx: &AdminContext, name: &str, problem: Option<&str>) -> Html {
    let content = html! {
        h2 { (say!(ctx.language, api_key_revoke_name, name)) }
        p.soft { (ctx.say(msg::api_key_applications_use_key_lose)) }
        (alert(problem))
        (hidden_input("name", name))
        (dialog_buttons(ctx.language, "stop", "revoke", ctx.say(msg::common_revoke_label), PAGE))
    };
    ctx.form(PAGE).wrap("question card ask", &content)
}

fn expiry(now: UnixMillis, expires_at: Option<UnixMillis>) -> Expiry {
    match expires_at {
        Some(end) if end <= now => Expiry::Expired,
        Some(end) if end <= now.plus_seconds(EXPIRY_WARNING_DAYS * DAY) => Expiry::Soon,
        Some(_) | None => Expiry::NotExpiringSoon,
    }
}

fn expiry_badge(ctx: &AdminContext, key: &ApiKeyV1) -> Html {
    if key.is_invalidated() {
        return StatusStyle::Error.badge(&ctx.say(msg::api_key_ended_by_restore));
    }
    let Some(end) = key.expires_at else {
        return html! { span.soft { (ctx.say(msg::api_key_never_expires)) } };
    };
    let text = |prefix| html! { (ctx.say(prefix)) (ctx.local_time(end).render_short(ctx.language)) };
    match expiry(ctx.now, key.expires_at) {
        Expiry::NotExpiringSoon => html! { span.soft { (text(msg::api_key_until)) } },
        Expiry::Soon => StatusStyle::Warn.badge(&text(msg::api_key_expires)),
        Expiry::Expired => StatusStyle::Error.badge(&text(msg::api_key_expired)),
    }
}

/// Renders a newly created key. This is the only time that the key is shown.
fn new_key_page(language: Language, name: &str, key: &str) -> Html {
    let title = say!(language, common_api_key_name, name);
    let note = Note::new(Tone::Success, &title, language.say(msg::api_key_copy_key_now_shown));
    html! {
        div.work.person.settings {
            (note.banner())
            (copyable_secret(language, key))
            p.soft { (language.say(msg::api_key_send_with_every_request))
                " " span.code { "Authorization: Bearer …" } }
            p { (button("main", PAGE, None, language.say(msg::common_done))) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_new_key_exactly_once() {
        let page = new_key_page(Language::En, "deploy", "tsk.deploy.secret").into_string();
        assert_eq!(page.matches("tsk.deploy.secret").count(), 1);
    }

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
