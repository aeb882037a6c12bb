//! `/manage/applications`: the applications, followed by the callers that belong to none.

use tessera_api_ops::applications::{OtherCallers, other_callers};
use tessera_core::configuration::application::Application;
use tessera_core::decide::system::applications::{CheckApplications, ListApplications};

use super::labels::{badge, enrollment_text, kind_label, rules};
use super::{LIST_URL, Statuses, editor, radius_client, url};
use crate::admin::context::AdminContext;
use crate::admin::forms::Editor;
use crate::admin::user_list::LISTING_TIMEOUT;
use crate::components::audit_event::unread_note;
use crate::components::loaded::{load, loading_timeout};
use crate::components::{empty_state, table_head};
use crate::layout::Section;
use crate::prelude::*;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let mut call = call.audited_as("system/getApplications");
    let ctx = AdminContext::open(&call, Section::Applications).await?;
    if let Some(task) = call.params.get_owned("ask") {
        ctx.require_permission("system/write")?;
        call.extend_timeout(LISTING_TIMEOUT);
        let form = Editor::open(&call);
        return match task.as_str() {
            "create" => Box::pin(editor::page(&mut call, &ctx, form, None)).await,
            "client" => Box::pin(radius_client::page(&mut call, &ctx, form, None)).await,
            _ => Err(invalid_param("ask", "expected create or client").into()),
        };
    }
    let list = call.run(ListApplications::default()).await?;
    let timeout = loading_timeout(&call);
    let (statuses, callers) = tokio::join!(
        load(timeout, Box::pin(call.run(CheckApplications::default()))),
        load(timeout, Box::pin(other_callers(&call))),
    );
    let (language, title) = (ctx.language, Section::Applications.name(ctx.language));
    let content = html! {
        div.work.person.settings.application {
            div.head {
                h1 { (title) }
                @if ctx.may_write() { (button("main", &format!("{LIST_URL}?ask=create"), Some(Icon::PLUS), ctx.say(msg::app_new_application))) }
            }
            @if list.is_empty() {
                (empty_state(ctx.language, msg::app_no_applications_yet, msg::app_add_vpn_ssh_servers))
            } @else {
                section #applications {
                    ul.card.items { @for entry in &list { (row(language, &entry.application, statuses.ready())) } }
                    (statuses.render(language, |_| Html::default()))
                }
            }
            section.card.question #other-clients {
                div { h2 { (ctx.say(msg::app_rejected_callers)) } p.soft { (ctx.say(msg::app_these_belong_no_application)) } }
                (callers.render(language, |callers| match callers {
                    Ok(found) => caller_table(&ctx, found),
                    Err(unread) => unread_note(language, unread),
                }))
            }
            (radius(&call, &ctx))
        }
    };
    Ok(ctx.page_with_flash(&call, title, &content))
}

fn row(
    language: Language,
    Application { name, record, .. }: &Application,
    statuses: Option<&Statuses>,
) -> Html {
    let status = statuses.and_then(|statuses| statuses.get(name));
    html! {
        li {
            (if record.is_radius() { Icon::ROUTER } else { Icon::WINDOW })
            div {
                h2 { a href=(url(name.as_str())) { (name) } }
                p { (rules(language, record, status)) }
                p.soft.small {
                    (kind_label(language, record.kind))
                    @if let Some(counts) = status.and_then(|status| status.enrollment.as_ref()) { " · " (enrollment_text(language, counts)) }
                }
            }
            (badge(language, record, status))
        }
    }
}

fn radius(call: &Call, ctx: &AdminContext) -> Html {
    let (language, node) = (ctx.language, call.shared.node.name());
    let listeners = call.shared.node.config().radius.describe_listeners();
    html! {
        section.question #radius {
            @for (reason, from, at) in call.shared.metrics.drop_tracker.recent(ctx.now) {
                p.problem {
                    (say!(language, app_node_dropped_radius_packet, node, from))
                    " (" (ctx.time(at)) "): " (reason.message(language)) "."
                }
            }
            p.soft.small {
                @if listeners.is_empty() { (say!(language, app_radius_not_enabled_on_node, node)) }
                @else { (say!(language, app_node_listens_for_radius, node, listeners = listeners.join(", "))) }
                @if ctx.may_write() && ctx.has_linotp_callers {
                    " " a href={ (LIST_URL) "?ask=client" } { (language.say(msg::app_new_radius_client_with)) }
                }
            }
        }
    }
}

fn caller_table(ctx: &AdminContext, found: &OtherCallers) -> Html {
    html! {
        @if found.callers.is_empty() {
            p.soft { (ctx.say(msg::app_no_such_logins_in)) }
        } @else {
            table.table {
                (table_head(ctx.language, &[msg::app_last_seen, msg::audit_client], &[msg::app_requests_in_7_days]))
                tbody {
                    @for caller in &found.callers {
                        tr {
                            td.soft { (ctx.time(UnixMillis::from_seconds(caller.last_login))) }
                            td { (caller.address) @if let Some(command) = &caller.command { div.code.small { (command) } } }
                            td.end { (ctx.language.number(caller.logins)) }
                        }
                    }
                }
            }
        }
        @if found.is_truncated { p.soft { (ctx.say(msg::app_there_more_clients_in)) } }
    }
}
