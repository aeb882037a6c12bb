//! Renders an application's rules, connection and recent logins.

use maud::{Html, html};
use tessera_api_http::call::Call;
use tessera_api_ops::audit::recent::Unread;
use tessera_core::audit::reason::FailureReason;
use tessera_core::decide::login::dry_run::overview::Narrowing;
use tessera_core::decide::system::applications::{ApplicationEntry, ApplicationStatus, with_current_names};
use tessera_node::audit::CheckedAuditRow;
use tessera_texts::{Label, Language, msg, say};

use crate::admin::applications::connection::Connection;
use crate::admin::applications::labels::{badge, enrollment_gaps, enrollment_text, rules, warning, warnings};
use crate::admin::applications::{LIST_URL, Statuses, WRITE, logins_url, url};
use crate::admin::audit::recent_events::event;
use crate::admin::context::AdminContext;
use crate::admin::policies;
use crate::admin::tokens::row::user_url;
use crate::components::audit_event::unread_note;
use crate::components::loaded::Loaded;
use crate::components::{Icon, breadcrumbs, button, url_encode};
use crate::layout::Section;

pub(super) struct DetailPage<'a> {
    pub(super) call: &'a Call,
    pub(super) ctx: &'a AdminContext,
    pub(super) entry: &'a ApplicationEntry,
    pub(super) statuses: Loaded<Statuses>,
    pub(super) logins: Loaded<Result<Vec<CheckedAuditRow>, Unread>>,
}

impl DetailPage<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        let Self { call, ctx, entry, .. } = *self;
        let (name, record) = (entry.application.name.as_str(), &entry.application.record);
        let connection = Connection { call, ctx, entry };
        let task = |class: &str, task: &str, text: Label| {
            html! { @if ctx.has_right(WRITE) { (button(class, &format!("{}?ask={task}", url(name)), None, language.say(text))) } }
        };
        html! {
            div.work.person.application {
                (breadcrumbs(&[(LIST_URL, Section::Applications.name(language))], ""))
                div.head {
                    h1 { (name) }
                    (badge(language, record, None))
                    (task("", "try", msg::app_test_login))
                    (task("main", "edit", msg::common_edit))
                }
                @if !record.enabled {
                    (warning(language.say(msg::app_application_disabled_and_rejects)))
                }
                section.question #rules {
                    p.statement { (rules(language, record, self.statuses.ready().and_then(|all| all.values().next()))) }
                    (self.statuses.render(language, |statuses| html! { @for status in statuses.values() { (self.status(language, status)) } }))
                    (self.policies(language))
                }
                div.halves {
                    section.card.question { h2 { (language.say(msg::common_connection)) } (connection.render(language)) }
                    section.card.question { (connection.device_settings(language, !record.connection.keys.is_empty())) }
                }
                section #recent-logins {
                    div.head {
                        h2 { (language.say(msg::common_recent_logins)) }
                        @if ctx.has_right("audit/view") { a href=(logins_url(name)) { (language.say(msg::app_all_logins)) } }
                    }
                    (self.dropped_packets(language))
                    (self.logins.render(language, |logins| match logins {
                        Ok(rows) => self.login_table(language, rows),
                        Err(unread) => unread_note(language, unread),
                    }))
                }
                div.buttons {
                    @if record.enabled { (task("", "disable", msg::common_disable_dialog)) } @else { (task("", "enable", msg::common_enable_dialog)) }
                    (task("stop", "remove", msg::common_delete_dialog))
                }
            }
        }
    }

    fn status(&self, language: Language, status: &ApplicationStatus) -> Html {
        let record = with_current_names(&self.entry.application.record, &status.warnings);
        let invite = |group: &str, label: String| {
            let address = format!(
                "/manage/invitations/new?realm={}&group={}&application={}",
                url_encode(record.realm.as_str()),
                url_encode(group),
                url_encode(self.entry.application.name.as_str())
            );
            button("", &address, Some(Icon::Envelope), &label)
        };
        html! {
            @if let Some(counts) = &status.enrollment {
                div.buttons {
                    p { (enrollment_text(language, counts)) }
                    @if counts.invitable > 0 && self.ctx.may_enroll() {
                        // An invitation job takes one group.
                        @if record.groups.len() > 1 {
                            @for group in counts.invitable_groups.iter().filter_map(|position| record.groups.get(*position)) {
                                (invite(&group.name, say!(language, app_invite_name, name = group.name)))
                            }
                        } @else {
                            (invite(record.groups.first().map_or("", |group| &group.name),
                                say!(language, app_invite_count_more, count = counts.invitable)))
                        }
                    }
                }
                (enrollment_gaps(language, counts))
            }
            (warnings(language, &status.warnings))
        }
    }

    fn policies(&self, language: Language) -> Html {
        let found = &self.entry.policies;
        html! {
            @if !found.is_empty() {
                div.note {
                    (Icon::Shield)
                    h2 { (language.say(msg::app_policies_can_also_apply)) }
                    @for (name, narrowing) in found {
                        p {
                            a href=(policies::view::url(name.as_str())) { (name) } " "
                            (match narrowing {
                                Narrowing::Users => language.say(msg::app_limits_who_may_log),
                                Narrowing::Tokens => language.say(msg::app_allows_only_certain_tokens),
                                Narrowing::Forwarding => language.say(msg::app_forwards_logins_so_another),
                            })
                        }
                    }
                }
            }
        }
    }

    /// A device with a wrong secret or address leaves no login to show.
    fn dropped_packets(&self, language: Language) -> Html {
        let is_radius = !self.entry.radius_clients.is_empty();
        html! {
            @if is_radius && !self.call.shared.metrics.drop_tracker.recent(self.ctx.now).is_empty() {
                p.soft {
                    (language.say(msg::app_login_missing))
                    a href={ (LIST_URL) "#radius" } { (language.say(msg::app_node_dropped_radius_packets)) }
                }
            }
        }
    }

    fn login_table(&self, language: Language, rows: &[CheckedAuditRow]) -> Html {
        if rows.is_empty() {
            return html! { p.soft { (language.say(msg::common_none_in_audit_log)) } };
        }
        html! {
            table.table {
                thead {
                    tr { th { (language.say(msg::common_time)) } th { (language.say(msg::common_user)) } th { (language.say(msg::app_result)) } th.end { (language.say(msg::audit_client)) } }
                }
                tbody {
                    @for login in rows {
                        @let (event, user) = (event(self.call, login.clone(), None), &*login.row.user);
                        tr {
                            td.soft { (event.timestamp.render_long(language)) }
                            td {
                                @if user.is_empty() || login.row.failure_reason() == Some(FailureReason::UnknownUser) { (user) }
                                @else { a href=(user_url(&login.row.realm, user)) { (user) } }
                            }
                            td { (event.kind.style().badge(&event.kind.text(language))) }
                            td.end.soft { (&*login.row.client) }
                        }
                    }
                }
            }
        }
    }
}
