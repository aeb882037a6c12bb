//! Renders event sinks: syslog servers and webhooks.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::sinks::TestOutcome;
use tessera_core::decide::system::sinks::SinkStatus;
use tessera_core::record::SinkSecret;

use crate::components::form::{self, alert, checkbox, dialog_buttons, dropdown, url_encode};
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, Note, Tone, button, copyable_secret, field, hidden_input};
use crate::layout::Section;

pub(super) const PAGE: &str = Section::Sinks.url();

/// A stored or submitted sink, without its secrets.
#[derive(Clone, Debug, Default)]
pub(super) struct SinkForm {
    pub(super) name: String,
    pub(super) url: String,
    pub(super) is_enabled: bool,
    pub(super) types: String,
    pub(super) realms: String,
    pub(super) format: String,
    pub(super) framing: String,
    pub(super) is_strict: bool,
    pub(super) batch_size: String,
    pub(super) ca_certificate: String,
    /// The stored secrets that are to be removed.
    pub(super) cleared: Vec<SinkSecret>,
}

#[derive(Clone, Debug)]
pub(super) enum Dialog {
    Closed,
    Create(SinkForm),
    Edit(SinkForm),
    Remove(String),
    Tested { name: String, outcome: TestOutcome },
}

#[derive(Clone, Debug)]
pub(super) struct SinksPage<'a> {
    pub(super) sinks: Vec<SinkStatus>,
    pub(super) node: &'a str,
    pub(super) dialog: Dialog,
    pub(super) problem: Option<&'a str>,
    pub(super) may_write: bool,
    pub(super) csrf: &'a str,
}

pub(super) fn clear_parameter(kind: SinkSecret) -> String {
    format!("clear_{}", kind.name())
}

impl SinksPage<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        let has_form = !matches!(self.dialog, Dialog::Closed | Dialog::Tested { .. });
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Section::Sinks.name(language)) }
                    @if self.may_write && !has_form {
                        (button("main", &format!("{PAGE}?ask=create"), Some(Icon::Plus), language.say("New event sink", "Neues Ereignisziel")))
                    }
                }
                (self.render_dialog(language))
                @if !self.sinks.is_empty() {
                    ul.card.items.lines { @for sink in &self.sinks { (self.row(language, sink)) } }
                } @else if !has_form {
                    div.empty {
                        h2 { (language.say("No event sinks yet", "Noch keine Ereignisziele")) }
                        p.soft { (language.say("Send logins and changes to your SIEM by syslog or webhook.",
                            "Senden Sie Anmeldungen und Änderungen per Syslog oder Webhook an Ihr SIEM.")) }
                    }
                }
            }
        }
    }

    fn row(
        &self,
        language: Language,
        SinkStatus { name, sink, cursor, lag, framing_in_use }: &SinkStatus,
    ) -> Html {
        let dialog_url = |ask: &str| format!("{PAGE}?ask={ask}&about={}", url_encode(name.as_str()));
        let is_syslog = framing_in_use.is_some();
        let (style, status) = match (sink.is_enabled, &cursor.failure) {
            (false, _) => (StatusStyle::Off, language.say("Paused", "Pausiert")),
            (true, Some(_)) => (StatusStyle::Error, language.say("Failing", "Gestört")),
            (true, None) if is_syslog => (StatusStyle::New, language.say("Unconfirmed", "Unbestätigt")),
            (true, None) => (StatusStyle::Healthy, language.say("Active", "Aktiv")),
        };
        let buttons = html! {
            input type="hidden" name="name" value=(name.as_str());
            button.button name="action" value="try" { (language.say("Test", "Testen")) }
            (button("", &dialog_url("edit"), None, language.say("Edit…", "Bearbeiten…")))
            (button("stop", &dialog_url("remove"), None, language.say("Remove…", "Entfernen…")))
        };
        html! {
            li {
                (Icon::Swap)
                div {
                    h3 { (name.as_str()) }
                    p.soft {
                        (&*sink.url) " · " (sink.format.name().to_uppercase())
                        @if let Some(framing) = framing_in_use { " · Framing " (framing.name()) }
                        @if sink.syslog.is_strict { " · " (language.say("Strict confirmation", "Strenge Zustellprüfung")) }
                        @if !sink.filter.types.is_empty() { " · " (sink.filter.types.join(", ")) }
                        @for realm in &sink.filter.realms { " · Realm " (realm.as_str()) }
                        @if *lag > 0 { " · " (say!(language, "{lag} waiting", "{lag} ausstehend")) }
                    }
                    @if let Some(failure) = cursor.failure.as_ref().filter(|_| sink.is_enabled) {
                        p.problem lang="en" { (&*failure.message) }
                    } @else if is_syslog && sink.is_enabled {
                        p.soft { (unconfirmed_advice(language, sink.syslog.is_strict)) }
                    }
                }
                (style.badge(&html! { (status) }))
                @if self.may_write { (Form { action: PAGE, csrf: self.csrf }.wrap("buttons", &buttons)) }
            }
        }
    }

    fn render_dialog(&self, language: Language) -> Html {
        let problem = alert(self.problem);
        let save = language.say("Save", "Speichern");
        let (title, fields, action, verb) = match &self.dialog {
            Dialog::Closed => return problem,
            Dialog::Tested { name, outcome } => return self.test_result(language, name, outcome),
            Dialog::Create(form) => {
                let title = language.say("New event sink", "Neues Ereignisziel");
                (title.to_owned(), self.fields(language, form, true), "create", save)
            }
            Dialog::Edit(form) => (form.name.clone(), self.fields(language, form, false), "edit", save),
            Dialog::Remove(name) => {
                let warning = language.say(
                    "Waiting events will not be delivered. To keep them, pause the sink instead.",
                    "Ausstehende Ereignisse werden nicht mehr zugestellt. Pausieren Sie das Ziel, um sie zu behalten.",
                );
                let fields = html! { p.soft { (warning) } (hidden_input("name", name)) };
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
            (dialog_buttons(language, if action == "remove" { "stop" } else { "main" }, action, verb, PAGE))
        };
        Form { action: PAGE, csrf: self.csrf }.wrap("question card ask", &content)
    }

    fn test_result(&self, language: Language, name: &str, outcome: &TestOutcome) -> Html {
        let node = self.node;
        let (tone, title, text) = match outcome {
            TestOutcome::Acknowledged => (
                Tone::Success,
                say!(
                    language,
                    "{node} delivered a test event to {name}",
                    "{node} hat ein Testereignis an {name} zugestellt"
                ),
                language.say("Its type is sink.test.", "Es hat den Typ sink.test."),
            ),
            TestOutcome::Unconfirmed { is_strict } => (
                Tone::Info,
                say!(
                    language,
                    "{node} sent a test event to {name}, unconfirmed: search the receiver for sink.test",
                    "{node} hat ein Testereignis an {name} gesendet, unbestätigt: Suchen Sie beim Empfänger nach sink.test"
                ),
                unconfirmed_advice(language, *is_strict),
            ),
            TestOutcome::Failed(error) => (
                Tone::Warn,
                say!(
                    language,
                    "{node} failed to deliver a test event to {name}",
                    "{node} konnte kein Testereignis an {name} zustellen"
                ),
                error.as_str(),
            ),
        };
        Note { tone, title: &title, text, buttons: None }.inline()
    }

    fn fields(&self, language: Language, form: &SinkForm, is_new: bool) -> Html {
        let formats = [("json", "JSON"), ("cef", "CEF (Syslog)"), ("splunk", "Splunk HTTP Event Collector")];
        let framings = [
            ("auto", language.say("Automatic", "Automatisch")),
            (
                "octet-counting",
                language.say("Length prefix (octet counting)", "Längenangabe (Octet Counting)"),
            ),
            ("newline", language.say("One message per line", "Eine Nachricht pro Zeile")),
            ("bsd", language.say("Lines with a BSD header", "Zeilen mit BSD-Header")),
        ];
        html! {
            @if is_new {
                (text_field("name", &form.name, "Name", language.say("A name without spaces, such as siem.", "Ein Name ohne Leerzeichen, etwa siem.")))
            } @else {
                (hidden_input("name", &form.name))
            }
            (text_field("url", &form.url, "URL", "Syslog: tls://siem.example.com:6514, tcp://… Webhook: https://…"))
            (field("format", "Format", "", None, &dropdown("format", &formats, &form.format)))
            (text_field("types", &form.types, language.say("Event types", "Ereignistypen"), language.say(
                "Leave empty for all. Example: login.*, token.*, !login.success", "Leer lassen für alle. Beispiel: login.*, token.*, !login.success")))
            (text_field("realms", &form.realms, "Realms", language.say(
                "Leave empty for all events, including those without a realm.", "Leer lassen für alle Ereignisse, auch solche ohne Realm.")))
            details open[self.problem.is_some()] {
                summary { (language.say("Syslog options", "Syslog-Optionen")) }
                div.settings {
                    (field("framing", "Framing", "", None, &dropdown("framing", &framings, &form.framing)))
                    (checkbox("strict_confirmation", "1", form.is_strict, language.say(
                        "Strict confirmation (behind a proxy or load balancer)", "Strenge Zustellprüfung (hinter Proxy oder Load Balancer)")))
                }
            }
            details open[self.problem.is_some()] {
                summary { (language.say("Webhook options", "Webhook-Optionen")) }
                div.settings {
                    (self.secret_field(language, form, SinkSecret::Signing))
                    (self.secret_field(language, form, SinkSecret::Authorization))
                    (self.secret_field(language, form, SinkSecret::Proxy))
                    (text_field("batch_size", &form.batch_size, language.say("Events per request", "Ereignisse pro Anfrage"), "1–1000"))
                }
            }
            details open[self.problem.is_some()] {
                summary { (language.say("TLS certificates", "TLS-Zertifikate")) }
                div.settings {
                    (field("ca_certificate", language.say("CA certificate", "CA-Zertifikat"),
                        language.say("In PEM format. Leave empty to trust the system’s CAs.", "Im PEM-Format. Leer lassen, um den CAs des Systems zu vertrauen."),
                        None, &pem_input("ca_certificate", &form.ca_certificate)))
                    (self.secret_field(language, form, SinkSecret::ClientCertificate))
                }
            }
            (checkbox("enabled", "1", form.is_enabled, language.say("Deliver events (clear to pause)", "Ereignisse zustellen (zum Pausieren abwählen)")))
        }
    }

    fn secret_field(&self, language: Language, form: &SinkForm, kind: SinkSecret) -> Html {
        let name = kind.name();
        let (label, help, clear) = match kind {
            SinkSecret::Signing => (
                language.say("Signing secret", "Signatur-Secret"),
                language.say("Leave empty to generate one.", "Leer lassen, um eines zu erzeugen."),
                language
                    .say("Clear the secret and generate a new one", "Secret löschen und ein neues erzeugen"),
            ),
            SinkSecret::Authorization => (
                language.say("Authorization header", "Authorization-Header"),
                language.say(
                    "Optional, such as Bearer followed by a token.",
                    "Optional, etwa Bearer und ein Token.",
                ),
                language.say("Clear the stored header", "Gespeicherten Header löschen"),
            ),
            SinkSecret::Proxy => (
                "Proxy",
                language.say(
                    "Optional, such as http://proxy.example.com:3128.",
                    "Optional, etwa http://proxy.example.com:3128.",
                ),
                language.say("Clear the stored proxy", "Gespeicherten Proxy löschen"),
            ),
            SinkSecret::ClientCertificate => (
                language.say("Client certificate and key", "Client-Zertifikat und Schlüssel"),
                language.say("Optional, in PEM format.", "Optional, im PEM-Format."),
                language.say("Clear the stored certificate", "Gespeichertes Zertifikat löschen"),
            ),
        };
        let is_stored = self
            .sinks
            .iter()
            .any(|stored| stored.name.as_str() == form.name && stored.sink.secrets.contains_key(&kind));
        let keep = language.say(
            "Leave empty to keep the stored value, unless you change the URL, CA or proxy.",
            "Leer lassen, um den gespeicherten Wert zu behalten, sofern URL, CA und Proxy gleich bleiben.",
        );
        let input = html! {
            @if kind == SinkSecret::ClientCertificate { (pem_input(name, "")) }
            @else { input.input type="password" name=(name) id=(name) autocomplete="new-password"; }
        };
        html! {
            (field(name, label, if is_stored { keep } else { help }, None, &input))
            @if is_stored { (checkbox(&clear_parameter(kind), "1", form.cleared.contains(&kind), clear)) }
        }
    }
}

const fn unconfirmed_advice(language: Language, is_strict: bool) -> &'static str {
    if is_strict {
        language.say(
            "Most outages behind a proxy are detected, but only a webhook acknowledges events.",
            "Die meisten Ausfälle hinter einem Proxy werden erkannt, aber nur ein Webhook bestätigt Ereignisse.",
        )
    } else {
        language.say(
            "Syslog has no acknowledgements. Behind a proxy or load balancer, turn on strict confirmation, or an outage can lose events.",
            "Syslog kennt keine Bestätigungen. Aktivieren Sie hinter einem Proxy oder Load Balancer die strenge Zustellprüfung, sonst können bei einem Ausfall Ereignisse verloren gehen.",
        )
    }
}

fn text_field(name: &str, value: &str, label: &str, help: &str) -> Html {
    field(name, label, help, None, &form::text(name, "text", value))
}

fn pem_input(name: &str, value: &str) -> Html {
    html! { textarea.input.code name=(name) id=(name) rows="3" autocomplete="off" spellcheck="false" { (value) } }
}

/// Renders a newly generated signing secret. This is the only time that the secret is shown.
pub(super) fn new_secret_page(language: Language, name: &str, secret: &str) -> Html {
    let title = &say!(language, "Signing secret for {name}", "Signatur-Secret für {name}");
    let text = language.say(
        "Copy it now. It will not be shown again.",
        "Kopieren Sie es jetzt. Es wird nicht erneut angezeigt.",
    );
    html! {
        div.work.person.settings {
            (Note { tone: Tone::Success, title, text, buttons: None }.banner())
            (copyable_secret(language, secret))
            p.soft { (language.say("The receiver verifies requests with this secret and a Standard Webhooks library.",
                "Der Empfänger prüft Anfragen mit diesem Secret und einer Standard-Webhooks-Bibliothek.")) }
            p { (button("main", PAGE, None, language.say("Done", "Fertig"))) }
        }
    }
}
