//! Renders the applications, followed by the clients that belong to none.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_ops::applications::OtherCallers;
use tessera_api_ops::audit::recent::Unread;
use tessera_core::configuration::application::Application;
use tessera_core::decide::system::applications::ApplicationList;
use tessera_core::record::ApplicationKind;
use tessera_core::time::UnixMillis;

use crate::admin::applications::labels::{badge, enrollment_text, kind_label, rules};
use crate::admin::applications::{LIST_URL, Statuses, adoption_url, url};
use crate::components::Timestamp;
use crate::components::audit_event::unread_note;
use crate::components::loaded::Loaded;
use crate::components::{Icon, button};
use crate::layout::Section;

pub(super) struct ListPage<'a> {
    pub(super) list: ApplicationList,
    pub(super) statuses: Loaded<Statuses>,
    pub(super) callers: Loaded<Result<OtherCallers, Unread>>,
    pub(super) localize: &'a dyn Fn(UnixMillis) -> Timestamp,
    pub(super) may_write: bool,
}

impl ListPage<'_> {
    pub(super) fn render(&self, language: Language) -> Markup {
        html! {
            div.work.person.settings.application {
                div.head {
                    h1 { (Section::Applications.name(language)) }
                    @if self.may_write {
                        (button("main", &format!("{LIST_URL}?ask=create"), Some(Icon::Plus), language.say("New application", "Neue Anwendung")))
                    }
                }
                @if self.list.applications.is_empty() {
                    div.empty {
                        h2 { (language.say("No applications yet", "Noch keine Anwendungen")) }
                        p.soft { (language.say("Add your VPN, SSH servers or web app, and choose who may log in there, and how.",
                            "Fügen Sie VPN, SSH-Server oder Web-App hinzu und legen Sie fest, wer sich dort wie anmelden darf.")) }
                    }
                } @else {
                    section #applications {
                        ul.card.items { @for entry in &self.list.applications { (self.row(language, &entry.application)) } }
                        (self.statuses.render(language, |_| Markup::default()))
                    }
                }
                (self.other_clients(language))
            }
        }
    }

    fn row(&self, language: Language, Application { name, record, .. }: &Application) -> Markup {
        let status = self.statuses.ready().and_then(|statuses| statuses.get(name));
        html! {
            li {
                (if record.kind == ApplicationKind::Radius { Icon::Router } else { Icon::Window })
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

    fn other_clients(&self, language: Language) -> Markup {
        let say = |english, german| language.say(english, german);
        let (text, task, verb) = match self.list.rejects_other_clients {
            true => (
                say(
                    "Logins that belong to no application are rejected.",
                    "Anmeldungen, die zu keiner Anwendung gehören, werden abgelehnt.",
                ),
                "accept",
                say("Accept…", "Zulassen…"),
            ),
            false => (
                say(
                    "Policies alone decide logins that belong to no application.",
                    "Über Anmeldungen ohne Anwendung entscheiden allein die Richtlinien.",
                ),
                "reject",
                say("Reject…", "Ablehnen…"),
            ),
        };
        html! {
            section.card.question #other-clients {
                div.head {
                    div { h2 { (say("Other clients", "Andere Clients")) } p.soft { (text) } }
                    @if self.may_write { (button("", &format!("{LIST_URL}?ask={task}"), None, verb)) }
                }
                @for client in &self.list.other_radius_clients {
                    div.head {
                        div { h3 { (client.name) } p.soft { "RADIUS · " (client.addresses().join(", ")) } }
                        @if self.may_write {
                            (button("", &adoption_url(client.name.as_str()), None, say("Turn into an application…", "In Anwendung umwandeln…")))
                        }
                    }
                }
                (self.callers.render(language, |callers| match callers {
                    Ok(found) => self.caller_table(language, found),
                    Err(unread) => unread_note(language, unread),
                }))
            }
        }
    }

    fn caller_table(&self, language: Language, found: &OtherCallers) -> Markup {
        let say = |english, german| language.say(english, german);
        html! {
            @if found.callers.is_empty() {
                p.soft { (say("No such logins in the last 7 days.", "Keine solchen Anmeldungen in den letzten 7 Tagen.")) }
            } @else {
                table.table {
                    thead { tr { th { (say("Last seen", "Zuletzt")) } th { "Client" } th.end { (say("Requests in 7 days", "Anfragen in 7 Tagen")) } } }
                    tbody {
                        @for caller in &found.callers {
                            tr {
                                td.soft { ((self.localize)(caller.last_login).render_long(language)) }
                                td { (caller.address) @if let Some(client) = &caller.radius_client { " (" (client) ")" } }
                                td.end { (language.number(caller.logins)) }
                            }
                        }
                    }
                }
            }
            @if found.is_truncated { p.soft { (say("There are more clients in the audit log.", "Weitere Clients stehen im Audit-Log.")) } }
        }
    }
}
