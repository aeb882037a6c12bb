//! Renders the applications, followed by the callers that belong to none.

use std::net::IpAddr;

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::metrics::drop_reason::DropReason;
use tessera_api_http::say;
use tessera_api_ops::applications::OtherCallers;
use tessera_api_ops::audit::recent::Unread;
use tessera_core::configuration::application::Application;
use tessera_core::decide::system::applications::ApplicationEntry;
use tessera_core::time::UnixMillis;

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
                        (button("main", &format!("{LIST_URL}?ask=create"), Some(Icon::Plus), language.say("New application", "Neue Anwendung")))
                    }
                }
                @if self.list.is_empty() {
                    div.empty {
                        h2 { (language.say("No applications yet", "Noch keine Anwendungen")) }
                        p.soft { (language.say("Add your VPN, SSH servers or web app, and choose who may log in there, and how.",
                            "Fügen Sie VPN, SSH-Server oder Web-App hinzu und legen Sie fest, wer sich dort wie anmelden darf.")) }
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
        let say = |english, german| language.say(english, german);
        html! {
            section.card.question #other-clients {
                div {
                    h2 { (say("Rejected callers", "Abgelehnte Clients")) }
                    p.soft { (say("These belong to no application. Add one for each that you know, or run its command to give it LinOTP’s rules.",
                        "Sie gehören zu keiner Anwendung. Legen Sie für jeden bekannten Client eine an, oder geben Sie ihm mit dem Befehl die Regeln von LinOTP.")) }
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
                        (say!(language, "{node} dropped a RADIUS packet from {from}", "{node} hat ein RADIUS-Paket von {from} verworfen"))
                        " (" ((self.localize)(*at).render_long(language)) "): " (reason.message(language)) "."
                    }
                }
                p.soft.small {
                    @if self.listeners.is_empty() { (say!(language, "RADIUS is not enabled on {node}.", "RADIUS ist auf {node} nicht aktiviert.")) }
                    @else { (say!(language, "{node} listens for RADIUS on {0}.", "{node} empfängt RADIUS auf {0}.", self.listeners.join(", "))) }
                    @if self.may_write {
                        " " a href={ (LIST_URL) "?ask=client" } { (language.say("New RADIUS client with LinOTP’s rules…", "Neuer RADIUS-Client mit den Regeln von LinOTP…")) }
                    }
                }
            }
        }
    }

    fn caller_table(&self, language: Language, found: &OtherCallers) -> Html {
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
                                td.soft { ((self.localize)(UnixMillis::from_seconds(caller.last_login)).render_long(language)) }
                                td { (caller.address) @if let Some(command) = &caller.command { div.code.small { (command) } } }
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
