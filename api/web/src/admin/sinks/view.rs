//! Renders event sinks: syslog servers and webhooks.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::sinks::TestOutcome;
use tessera_core::decide::system::sinks::SinkStatus;

use super::table::table;
use crate::admin::forms::Editor;
use crate::components::form::{dialog_buttons, url_encode};
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, Note, Tone, button, copyable_secret, hidden_input};
use crate::layout::Section;

pub(super) const PAGE: &str = Section::Sinks.url();

#[derive(Clone, Debug)]
pub(super) enum Dialog<'a> {
    Closed,
    /// Holds `None` for a new sink.
    Edit(Option<&'a SinkStatus>),
    Remove(&'a str),
    Tested {
        name: &'a str,
        outcome: TestOutcome,
    },
}

pub(super) struct SinksPage<'a> {
    pub(super) sinks: &'a [SinkStatus],
    pub(super) node: &'a str,
    pub(super) dialog: Dialog<'a>,
    pub(super) editor: &'a Editor,
    pub(super) may_write: bool,
    pub(super) csrf: &'a str,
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
                    ul.card.items.lines { @for sink in self.sinks { (self.row(language, sink)) } }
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
        let dialog_url = |ask| dialog_url(ask, name.as_str());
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
        let (editor, say) = (self.editor, |english, german| language.say(english, german));
        let content = match self.dialog {
            Dialog::Closed => {
                return editor.alert(say("The action failed", "Die Aktion ist fehlgeschlagen"), &[], PAGE);
            }
            Dialog::Tested { name, ref outcome } => return self.test_result(language, name, outcome),
            Dialog::Edit(stored) => {
                let (table, name) = (table(language, stored), stored.map(|stored| stored.name.as_str()));
                html! {
                    h2 { (name.unwrap_or(say("New event sink", "Neues Ereignisziel"))) }
                    (editor.not_saved(&table, &dialog_url("edit", name.unwrap_or_default())))
                    (editor.fields(&table))
                    (dialog_buttons(language, "main", if name.is_some() { "save" } else { "create" }, say("Save", "Speichern"), PAGE))
                }
            }
            Dialog::Remove(name) => html! {
                h2 { (say!(language, "Remove {name}?", "{name} entfernen?")) }
                p.soft { (say("Waiting events will not be delivered. To keep them, pause the sink instead.",
                    "Ausstehende Ereignisse werden nicht mehr zugestellt. Pausieren Sie das Ziel, um sie zu behalten.")) }
                (hidden_input("name", name))
                (dialog_buttons(language, "stop", "remove", say("Remove", "Entfernen"), PAGE))
            },
        };
        editor.form(PAGE, "question card ask", &content)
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
}

fn dialog_url(ask: &str, name: &str) -> String {
    format!("{PAGE}?ask={ask}&about={}", url_encode(name))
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
