//! RADIUS clients: VPN gateways, firewalls and switches that ask the cluster.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::metrics::drop_reason::DropReason;
use tessera_api_http::say;

use crate::admin::settings::view::Tab;
use crate::components::form::{choice, encoded, tick};
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, Note, Timestamp, Tone, button, field, hidden};

const PAGE: &str = Tab::Radius.address();

/// A gateway as it is stored or typed; what it does not have is empty.
#[derive(Clone, Debug, Default)]
pub(crate) struct RadiusClientRow {
    /// Its name.
    pub(crate) name: String,
    /// Its addresses and networks.
    pub(crate) addresses: String,
    /// The realm of its users.
    pub(crate) realm: String,
    /// The host name in its certificate.
    pub(crate) certificate: String,
    /// Whether it may leave out the Message-Authenticator.
    pub(crate) allows_unsigned: bool,
}

/// A login that was tried; empty before the first one.
#[derive(Clone, Debug, Default)]
pub(crate) struct TestResult {
    /// Whose.
    pub(crate) user: String,
    /// The type of the reply.
    pub(crate) reply: &'static str,
    /// Its attributes: name and value.
    pub(crate) attributes: Vec<[String; 2]>,
    /// In the words of the audit trail.
    pub(crate) reason: String,
}

/// What the page asks.
#[derive(Clone, Debug)]
pub(crate) enum Dialog {
    /// Nothing.
    Nothing,
    /// About a new gateway.
    Create(RadiusClientRow),
    /// What to change.
    Edit(RadiusClientRow),
    /// Whether to remove the one with this name.
    Remove(String),
    /// Who logs in at the one with this name.
    Try(String, TestResult),
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct RadiusClientsPage<'a> {
    /// The gateways.
    pub(crate) gateways: Vec<RadiusClientRow>,
    /// The realms to choose from.
    pub(crate) realms: Vec<String>,
    /// The node that shows the page.
    pub(crate) node: &'a str,
    /// Where it takes RADIUS.
    pub(crate) listening: Vec<String>,
    /// What it has dropped lately, and from which address.
    pub(crate) dropped: Vec<(DropReason, String, Timestamp)>,
    /// What is asked.
    pub(crate) ask: Dialog,
    /// Why the answer was refused.
    pub(crate) problem: Option<&'a str>,
    /// Whether the administrator may change anything.
    pub(crate) may_write: bool,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl RadiusClientsPage<'_> {
    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let (asks, node) = (!matches!(self.ask, Dialog::Nothing), self.node);
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Tab::Radius.name(language)) }
                    @if self.may_write && !asks {
                        (button("main", &format!("{PAGE}?ask=create"), Some(Icon::Plus), language.say("New gateway", "Neues Gateway")))
                    }
                }
                (Tab::Radius.links(language))
                (self.question(language))
                @for (reason, from, when) in &self.dropped {
                    p.problem {
                        (say!(language, "{node} dropped a packet from {from}", "{node} hat ein Paket von {from} verworfen"))
                        " (" (when.long(language)) "): " (reason.words(language)) "."
                    }
                }
                @if !self.gateways.is_empty() {
                    ul.card.items.lines { @for gateway in &self.gateways { (self.line(language, gateway)) } }
                } @else if !asks {
                    div.empty {
                        h2 { (language.say("No gateways yet", "Noch keine Gateways")) }
                        p.soft { (language.say("VPN gateways, firewalls and switches ask by RADIUS. Only those named here get an answer.",
                            "VPN-Gateways, Firewalls und Switches fragen per RADIUS. Nur wer hier steht, bekommt eine Antwort.")) }
                    }
                }
                @if self.listening.is_empty() {
                    p { (say!(language, "{node} does not take RADIUS yet: set radius.listen in the configuration of each node.",
                        "{node} nimmt noch kein RADIUS an: Setzen Sie radius.listen in der Konfiguration jedes Knotens.")) }
                } @else {
                    p.soft.small { (say!(language, "{node} listens on {0}.", "{node} lauscht auf {0}.", self.listening.join(", "))) }
                }
            }
        }
    }

    fn line(&self, language: Language, gateway: &RadiusClientRow) -> Markup {
        let asking = |ask: &str| format!("{PAGE}?ask={ask}&about={}", encoded(&gateway.name));
        html! {
            li {
                (Icon::Key)
                div {
                    h3 { (gateway.name) }
                    p.soft {
                        (gateway.addresses)
                        @if !gateway.certificate.is_empty() { " · TLS, " (gateway.certificate) }
                        @if !gateway.realm.is_empty() { " · Realm " (gateway.realm) }
                    }
                }
                @if gateway.allows_unsigned { (StatusStyle::Warn.state(&html! { (language.say("Unsigned", "Unsigniert")) })) }
                @if self.may_write {
                    div.buttons {
                        (button("", &asking("try"), None, language.say("Try…", "Testen…")))
                        (button("", &asking("edit"), None, language.say("Change…", "Ändern…")))
                        (button("stop", &asking("remove"), None, language.say("Remove…", "Entfernen…")))
                    }
                }
            }
        }
    }

    fn question(&self, language: Language) -> Markup {
        let problem = html! { @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } } };
        let save = language.say("Save", "Speichern");
        let (title, fields, action, verb) = match &self.ask {
            Dialog::Nothing => return problem,
            Dialog::Create(new) => (
                language.say("New gateway", "Neues Gateway").to_owned(),
                self.fields(language, new, true),
                "create",
                save,
            ),
            Dialog::Edit(known) => (known.name.clone(), self.fields(language, known, false), "edit", save),
            Dialog::Try(name, trial) => {
                let title = say!(language, "Log in as at {name}", "Anmelden wie bei {name}");
                (title, trial.fields(language, name), "try", language.say("Log in", "Anmelden"))
            }
            Dialog::Remove(name) => {
                let warning = language.say(
                    "It gets no answer from then on, so nobody can log in there.",
                    "Es bekommt dann keine Antwort mehr; niemand kann sich dort anmelden.",
                );
                let fields = html! { p.soft { (warning) } (hidden("name", name)) };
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
        Form { action: PAGE, csrf: self.csrf }.around("question card ask", &content)
    }

    fn fields(&self, language: Language, gateway: &RadiusClientRow, is_new: bool) -> Markup {
        let mut realms = vec![(
            "",
            language.say("The one in the login, or the default", "Der im Login, sonst der Standard"),
        )];
        realms.extend(self.realms.iter().map(|realm| (realm.as_str(), realm.as_str())));
        // A realm that was deleted must not turn into "any" by saving.
        if realms.iter().all(|(realm, _)| *realm != gateway.realm) {
            realms.push((&gateway.realm, &gateway.realm));
        }
        let without_secret = match is_new {
            true => language.say("Leave it empty, and one is made.", "Leer lassen, dann wird eines erzeugt."),
            false => language.say("Leave it empty, and it stays.", "Leer lassen, dann bleibt es."),
        };
        html! {
            @if is_new {
                (line("name", &gateway.name, "Name", language.say("It stands in the audit trail.", "Er steht im Protokoll.")))
            } @else {
                (hidden("name", &gateway.name))
            }
            (line("address", &gateway.addresses, language.say("Addresses", "Adressen"),
                language.say("Where it asks from: 192.0.2.10, 10.1.0.0/16", "Von wo es fragt: 192.0.2.10, 10.1.0.0/16")))
            (field("realm", "Realm", "", None, &choice("realm", &realms, &gateway.realm)))
            (field("secret", language.say("Shared secret", "Gemeinsames Geheimnis"), without_secret, None, &password("secret")))
            (line("certificate", &gateway.certificate, language.say("Host name in its certificate", "Hostname in seinem Zertifikat"),
                language.say("Only for RADIUS over TLS, instead of a secret.", "Nur für RADIUS über TLS, statt eines Geheimnisses.")))
            (tick("allow_unsigned", "1", gateway.allows_unsigned, language.say("It is too old to send a Message-Authenticator",
                "Es ist zu alt, um einen Message-Authenticator zu senden")))
        }
    }
}

impl TestResult {
    fn fields(&self, language: Language, name: &str) -> Markup {
        let state = self.attributes.iter().find(|[name, _]| name == "State");
        let label = match state {
            Some(_) => language.say("Answer", "Antwort"),
            None => language.say("PIN and code", "PIN und Code"),
        };
        html! {
            @if !self.reply.is_empty() {
                div role="status" {
                    p { strong { (self.reply) } " " span.soft { (self.reason) } }
                    @for [name, value] in &self.attributes { p.code { (name) " = " (value) } }
                }
            }
            (hidden("name", name))
            @if let Some([_, state]) = state { (hidden("state", state)) }
            (line("user", &self.user, "Login", ""))
            (field("pass", label, language.say("The code is used up, and a wrong one counts.",
                "Der Code wird verbraucht, ein falscher zählt."), None, &password("pass")))
        }
    }
}

fn line(name: &str, value: &str, label: &str, help: &str) -> Markup {
    let input = html! { input.input name=(name) id=(name) value=(value) autocomplete="off" autocapitalize="none" spellcheck="false"; };
    field(name, label, help, None, &input)
}

/// Browsers must not fill in the administrator's own.
fn password(name: &str) -> Markup {
    html! { input.input type="password" name=(name) id=(name) autocomplete="new-password"; }
}

/// The new secret, in the only reply that has it.
pub(crate) fn created(language: Language, name: &str, secret: &str) -> Markup {
    let title = &say!(language, "The secret of {name}", "Das Geheimnis von {name}");
    let text = language.say(
        "Copy it now. It is shown only this once.",
        "Kopieren Sie es jetzt. Es wird nur dieses eine Mal gezeigt.",
    );
    html! {
        div.work.person.settings {
            (Note { tone: Tone::Good, title, text, buttons: None }.answer())
            p.secret.code { (secret) }
            p.soft { (language.say("At the gateway, enter every node as a RADIUS server with this secret, and choose PAP.",
                "Tragen Sie am Gateway jeden Knoten als RADIUS-Server mit diesem Geheimnis ein und wählen Sie PAP.")) }
            p { (button("main", PAGE, None, language.say("Done", "Fertig"))) }
        }
    }
}
