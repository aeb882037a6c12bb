//! Renders the applications, followed by the callers that belong to none.

use std::net::IpAddr;

use maud::{Html, html};
use tessera_api_http::metrics::drop_reason::DropReason;
use tessera_api_ops::applications::OtherCallers;
use tessera_api_ops::audit::recent::Unread;
use tessera_core::configuration::application::Application;
use tessera_core::decide::system::applications::ApplicationEntry;
use tessera_core::time::UnixMillis;
use tessera_texts::{Language, msg, say};

use crate::admin::applications::labels::{badge, enrollment_text, kind_label, rules};
use crate::admin::applications::{LIST_URL, Statuses, url};
use crate::components::Timestamp;
use crate::components::audit_event::unread_note;
use crate::components::loaded::Loaded;
use crate::components::{Icon, button};
use crate::layout::Section;

pub(super) struct ListPage<'a> {
    pub(super) list: Vec<ApplicationEntry>,
    pub(super) statuses: Loaded<Statuses>,
    pub(super) callers: Loaded<Result<OtherCallers, Unread>>,
    pub(super) node: &'a str,
    /// The addresses on which this node listens for RADIUS.
    pub(super) listeners: Vec<String>,
    pub(super) dropped: Vec<(DropReason, IpAddr, UnixMillis)>,
    pub(super) localize: &'a dyn Fn(UnixMillis) -> Timestamp,
    pub(super) may_write: bool,
}

impl ListPage<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person.settings.application {
                div.head {
                    h1 { (Section::Applications.name(language)) }
                    @if self.may_write {
                        (button("main", &format!("{LIST_URL}?ask=create"), Some(Icon::Plus), language.say(msg::app_new_application)))
                    }
                }
                @if self.list.is_empty() {
                    div.empty {
                        h2 { (language.say(msg::app_no_applications_yet)) }
                        p.soft { (language.say(msg::app_add_vpn_ssh_servers)) }
                    }
                } @else {
                    section #applications {
                        ul.card.items { @for entry in &self.list { (self.row(language, &entry.application)) } }
                        (self.statuses.render(language, |_| Html::default()))
                    }
                }
                (self.other_clients(language))
                (self.radius(language))
            }
        }
    }

    fn row(&self, language: Language, Application { name, record, .. }: &Application) -> Html {
        let status = self.statuses.ready().and_then(|statuses| statuses.get(name));
        html! {
            li {
                (if record.is_radius() { Icon::Router } else { Icon::Window })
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

    fn other_clients(&self, language: Language) -> Html {
        let say = |text| language.say(text);
        html! {
            section.card.question #other-clients {
                div {
                    h2 { (say(msg::app_rejected_callers)) }
                    p.soft { (say(msg::app_these_belong_no_application)) }
                }
                (self.callers.render(language, |callers| match callers {
                    Ok(found) => self.caller_table(language, found),
                    Err(unread) => unread_note(language, unread),
                }))
            }
        }
    }

    fn radius(&self, language: Language) -> Html {
        let node = self.node;
        html! {
            section.question #radius {
                @for (reason, from, at) in &self.dropped {
                    p.problem {
                        (say!(language, app_node_dropped_radius_packet, node, from))
                        " (" ((self.localize)(*at).render_long(language)) "): " (reason.message(language)) "."
                    }
                }
                p.soft.small {
                    @if self.listeners.is_empty() { (say!(language, app_radius_not_enabled_on_node, node)) }
                    @else { (say!(language, app_node_listens_for_radius, node, listeners = self.listeners.join(", "))) }
                    @if self.may_write {
                        " " a href={ (LIST_URL) "?ask=client" } { (language.say(msg::app_new_radius_client_with)) }
                    }
                }
            }
        }
    }

    fn caller_table(&self, language: Language, found: &OtherCallers) -> Html {
        let say = |text| language.say(text);
        html! {
            @if found.callers.is_empty() {
                p.soft { (say(msg::app_no_such_logins_in)) }
            } @else {
                table.table {
                    thead { tr { th { (say(msg::app_last_seen)) } th { (language.say(msg::audit_client)) } th.end { (say(msg::app_requests_in_7_days)) } } }
                    tbody {
                        @for caller in &found.callers {
                            tr {
                                td.soft { ((self.localize)(UnixMillis::from_seconds(caller.last_login)).render_long(language)) }
                                td { (caller.address) @if let Some(command) = &caller.command { div.code.small { (command) } } }
                                td.end { (language.number(caller.logins)) }
                            }
                        }
                    }
                }
            }
            @if found.is_truncated { p.soft { (say(msg::app_there_more_clients_in)) } }
        }
    }
}
