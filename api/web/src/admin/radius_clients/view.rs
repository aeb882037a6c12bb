//! Renders RADIUS clients, such as VPN gateways, firewalls and switches.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::metrics::drop_reason::DropReason;
use tessera_api_http::say;

use crate::admin::applications;
use crate::components::form::{checkbox, dropdown, password_input, url_encode, verbatim_input};
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, Note, Timestamp, Tone, button, copyable_secret, field, hidden_input};
use crate::layout::Section;

const PAGE: &str = Section::Radius.url();

/// A stored or submitted RADIUS client. Unset fields are empty.
#[derive(Clone, Debug, Default)]
pub(crate) struct RadiusClientRow {
    pub(crate) name: String,
    pub(crate) application: Option<String>,
    pub(crate) addresses: String,
    pub(crate) realm: String,
    /// The hostname in the client's certificate.
    pub(crate) certificate: String,
    /// Whether the client may omit the Message-Authenticator.
    pub(crate) allows_unsigned: bool,
    pub(crate) nas_identifier: String,
    pub(crate) records_accounting: bool,
}

/// The result of a test login; empty before the first test.
#[derive(Clone, Debug, Default)]
pub(crate) struct TestResult {
    pub(crate) user: String,
    pub(crate) nas_identifier: String,
    pub(crate) reply: &'static str,
    pub(crate) attributes: Vec<[String; 2]>,
    pub(crate) reason: String,
}

#[derive(Clone, Debug)]
pub(crate) enum Dialog {
    Closed,
    Create(RadiusClientRow),
    Edit(RadiusClientRow),
    Remove(String),
    Test(String, TestResult),
}

#[derive(Clone, Debug)]
pub(crate) struct RadiusClientsPage<'a> {
    pub(crate) clients: Vec<RadiusClientRow>,
    pub(crate) realms: Vec<String>,
    pub(crate) node: &'a str,
    pub(crate) listeners: Vec<String>,
    /// Recently dropped packets, with their source addresses.
    pub(crate) dropped: Vec<(DropReason, String, Timestamp)>,
    pub(crate) dialog: Dialog,
    pub(crate) problem: Option<&'a str>,
    pub(crate) may_write: bool,
    pub(crate) csrf: &'a str,
}

impl RadiusClientsPage<'_> {
    pub(crate) fn render(&self, language: Language) -> Markup {
        let (has_dialog, node) = (!matches!(self.dialog, Dialog::Closed), self.node);
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Section::Radius.name(language)) }
                    @if self.may_write && !has_dialog {
                        (button("main", &format!("{PAGE}?ask=create"), Some(Icon::Plus), language.say("New RADIUS client", "Neuer RADIUS-Client")))
                    }
                }
                @if self.listeners.is_empty() && !has_dialog {
                    (Note {
                        tone: Tone::Warn,
                        title: &say!(language, "RADIUS is not enabled on {node}", "RADIUS ist auf {node} nicht aktiviert"),
                        text: language.say("Set radius.listen in each node’s configuration.", "Setzen Sie radius.listen in der Konfiguration jedes Knotens."),
                        buttons: None,
                    }.inline())
                }
                (self.render_dialog(language))
                @for (reason, from, when) in &self.dropped {
                    p.problem {
                        (say!(language, "{node} dropped a packet from {from}", "{node} hat ein Paket von {from} verworfen"))
                        " (" (when.render_long(language)) "): " (reason.message(language)) "."
                    }
                }
                @if !self.clients.is_empty() {
                    ul.card.items.lines { @for client in &self.clients { (self.row(language, client)) } }
                } @else if !has_dialog {
                    div.empty {
                        h2 { (language.say("No RADIUS clients yet", "Noch keine RADIUS-Clients")) }
                        p.soft { (language.say("Add the VPN gateways, firewalls and switches that use RADIUS. Requests from other devices are ignored.",
                            "Fügen Sie VPN-Gateways, Firewalls und Switches hinzu, die RADIUS nutzen. Anfragen \
                             anderer Geräte werden ignoriert.")) }
                    }
                }
                @if !self.listeners.is_empty() {
                    p.soft.small { (say!(language, "{node} listens on {0}.", "{node} lauscht auf {0}.", self.listeners.join(", "))) }
                }
            }
        }
    }

    fn row(&self, language: Language, client: &RadiusClientRow) -> Markup {
        let dialog_url = |ask: &str| format!("{PAGE}?ask={ask}&about={}", url_encode(&client.name));
        let test_url = client
            .application
            .as_ref()
            .map_or_else(|| dialog_url("try"), |name| format!("{}?ask=try", applications::url(name)));
        html! {
            li {
                (Icon::Key)
                div {
                    h3 { (client.name) }
                    p.soft {
                        (client.addresses)
                        @if !client.nas_identifier.is_empty() { " · NAS-Identifier " (client.nas_identifier) }
                        @if !client.certificate.is_empty() { " · TLS, " (client.certificate) }
                        @if let Some(name) = &client.application {
                            " · " a href=(applications::url(name)) { (say!(language, "Application {name}", "Anwendung {name}")) }
                        } @else if !client.realm.is_empty() { " · Realm " (client.realm) }
                        @if client.records_accounting { " · " (language.say("Sessions recorded", "Sitzungen protokolliert")) }
                    }
                }
                @if client.allows_unsigned { (StatusStyle::Warn.badge(&html! { (language.say("Unsigned", "Unsigniert")) })) }
                @if self.may_write {
                    div.buttons {
                        @if client.application.is_none() {
                            (button("", &applications::adoption_url(&client.name), None, language.say("Give it its own rules…", "Eigene Regeln festlegen…")))
                        }
                        (button("", &test_url, None, language.say("Test…", "Testen…")))
                        (button("", &dialog_url("edit"), None, language.say("Edit…", "Bearbeiten…")))
                        (button("stop", &dialog_url("remove"), None, language.say("Remove…", "Entfernen…")))
                    }
                }
            }
        }
    }

    fn render_dialog(&self, language: Language) -> Markup {
        let problem = html! { @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } } };
        let save = language.say("Save", "Speichern");
        let (title, fields, action, verb) = match &self.dialog {
            Dialog::Closed => return problem,
            Dialog::Create(new) => (
                language.say("New RADIUS client", "Neuer RADIUS-Client").to_owned(),
                self.fields(language, new, true),
                "create",
                save,
            ),
            Dialog::Edit(client) => (client.name.clone(), self.fields(language, client, false), "edit", save),
            Dialog::Test(name, test_result) => {
                let title = say!(language, "Test a login via {name}", "Anmeldung über {name} testen");
                (title, test_result.fields(language, name), "try", language.say("Log in", "Anmelden"))
            }
            Dialog::Remove(name) => {
                let warning = language.say(
                    "Requests from this client will be ignored, so users can no longer log in through it.",
                    "Anfragen dieses Clients werden dann ignoriert. Anmeldungen über ihn sind nicht mehr möglich.",
                );
                let fields = html! {
                    p.soft { (warning) }
                    @if let Some(application) = self.clients.iter().find(|row| row.name == *name).and_then(|row| row.application.as_ref()) {
                        p { (say!(language, "It belongs to application {application}.", "Er gehört zur Anwendung {application}.")) }
                    }
                    (hidden_input("name", name))
                };
                (
                    say!(language, "Remove {name}?", "{name} entfernen?"),
                    fields,
                    "remove",
                    language.say("Remove", "Entfernen"),
                )
            }
        };
        let content = html! {
            h2 { (title) } (problem) (fields)
            div.buttons {
                button.button.(if action == "remove" { "stop" } else { "main" }) name="action" value=(action) { (verb) }
                a.button href=(PAGE) { (language.say("Cancel", "Abbrechen")) }
            }
        };
        Form { action: PAGE, csrf: self.csrf }.wrap("question card ask", &content)
    }

    fn fields(&self, language: Language, client: &RadiusClientRow, is_new: bool) -> Markup {
        let mut realms = vec![(
            "",
            language.say("From the username, or the default realm", "Aus Benutzername, sonst Standard"),
        )];
        realms.extend(self.realms.iter().map(|realm| (realm.as_str(), realm.as_str())));
        // If the client's realm was deleted, still list it, so that saving does not silently switch to "any realm".
        if realms.iter().all(|(realm, _)| *realm != client.realm) {
            realms.push((&client.realm, &client.realm));
        }
        let secret_help = match is_new {
            true => language.say("Leave empty to generate one.", "Leer lassen, um eines zu erzeugen."),
            false => language
                .say("Leave empty to keep the current secret.", "Leer lassen, um das bisherige zu behalten."),
        };
        html! {
            @if is_new {
                p.soft {
                    (language.say("Policies alone govern a client added here, so a token without a PIN may be enough to log in. ",
                        "Für einen hier angelegten Client gelten nur die Richtlinien; ein Token ohne PIN kann also zur Anmeldung genügen. "))
                    a href={ (Section::Applications.url()) "?ask=create" } {
                        (language.say("Add an application to require two factors.", "Eine Anwendung verlangt zwei Faktoren."))
                    }
                }
                (text_field("name", &client.name, "Name", language.say("A name without spaces, such as office-vpn. Shown in the audit log.", "Ein Name ohne Leerzeichen, etwa buero-vpn. Erscheint im Audit-Log.")))
            } @else {
                (hidden_input("name", &client.name))
            }
            (text_field("address", &client.addresses, language.say("Addresses", "Adressen"),
                language.say("Source IP addresses or networks, such as 192.0.2.10, 10.1.0.0/16", "IP-Adressen oder Netze des Clients, etwa 192.0.2.10, 10.1.0.0/16")))
            (text_field("nas_identifier", &client.nas_identifier, "NAS-Identifier",
                language.say("Only needed if several clients share an address.", "Nur nötig, wenn mehrere Clients dieselbe Adresse haben.")))
            @if client.application.is_none() { (field("realm", "Realm", "", None, &dropdown("realm", &realms, &client.realm))) }
            (field("secret", language.say("Shared secret", "Shared Secret"), secret_help, None, &password_input("secret")))
            (text_field("certificate", &client.certificate, language.say("Certificate hostname", "Hostname im Zertifikat"),
                language.say("Only for RADIUS over TLS, instead of a secret.", "Nur für RADIUS über TLS, statt eines Shared Secrets.")))
            (checkbox("allow_unsigned", "1", client.allows_unsigned, language.say("Allow requests without a Message-Authenticator (legacy devices)",
                "Anfragen ohne Message-Authenticator erlauben (ältere Geräte)")))
            (checkbox("record_accounting", "1", client.records_accounting, language.say("Record sessions in the audit log (accounting)",
                "Sitzungen im Audit-Log protokollieren (Accounting)")))
        }
    }
}

impl TestResult {
    fn fields(&self, language: Language, name: &str) -> Markup {
        let state = self.attributes.iter().find(|[name, _]| name == "State");
        let label = match state {
            Some(_) => language.say("Response", "Antwort"),
            None => language.say("PIN and code", "PIN und Code"),
        };
        html! {
            @if !self.reply.is_empty() {
                div role="status" {
                    p { strong { (self.reply) } " " span.soft { (self.reason) } }
                    @for [name, value] in &self.attributes { p.code { (name) " = " (value) } }
                }
            }
            (hidden_input("name", name))
            @if let Some([_, state]) = state { (hidden_input("state", state)) }
            (text_field("user", &self.user, "User-Name", ""))
            (field("pass", label, language.say("This is a real login: it uses up the code, and a wrong code counts as a failed attempt.",
                "Dies ist eine echte Anmeldung: Der Code wird verbraucht, ein falscher zählt als Fehlversuch."), None, &password_input("pass")))
            (text_field("nas_identifier", &self.nas_identifier, "NAS-Identifier",
                language.say("Defaults to the client’s NAS-Identifier.", "Leer lassen, um den des Clients zu verwenden.")))
        }
    }
}

fn text_field(name: &str, value: &str, label: &str, help: &str) -> Markup {
    field(name, label, help, None, &verbatim_input(name, value))
}

/// Renders a newly generated shared secret. This is the only time that the secret is shown.
pub(crate) fn new_secret_page(language: Language, name: &str, secret: &str) -> Markup {
    let title = &say!(language, "Shared secret for {name}", "Shared Secret für {name}");
    let text = language.say(
        "Copy it now. It will not be shown again.",
        "Kopieren Sie es jetzt. Es wird nicht erneut angezeigt.",
    );
    html! {
        div.work.person.settings {
            (Note { tone: Tone::Success, title, text, buttons: None }.banner())
            (copyable_secret(language, secret))
            p.soft { (language.say("On the client device, add every node as a RADIUS server with this secret, and select PAP.",
                "Tragen Sie auf dem Gerät jeden Knoten als RADIUS-Server mit diesem Secret ein und wählen Sie PAP.")) }
            p { (button("main", PAGE, None, language.say("Done", "Fertig"))) }
        }
    }
}
