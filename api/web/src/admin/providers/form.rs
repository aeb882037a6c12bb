//! Renders the form that edits and tests a provider.

use std::collections::BTreeMap;

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::provider::Need;
use tessera_core::message::class::ProviderClass;
use tessera_core::record::Channel;

use super::fields::channel_label;
use super::fields::class_label;
use super::fields::class_name;
use super::fields::classes;
use super::fields::fields_of;
use super::fields::has_own_times;
use super::fields::recipient;
use super::fields::{ENCRYPTION, Field, Input, TIMEOUT, TIMEOUT_HELP};
use super::view::address;
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::form::{choice, encoded, text, tick};
use crate::components::status::StatusStyle;
use crate::components::{Form, Note, Tone, button, field, hidden};
use crate::layout::Section;

/// The displayed value of a setting. Never contains a password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Value {
    Text(String),
    Stored,
    /// A submitted password, which is not echoed and must be re-entered.
    TypeAgain,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Filled {
    pub(crate) values: BTreeMap<&'static str, Value>,
    pub(crate) timeout: String,
    pub(crate) json: String,
    /// The JSON when the form was opened, used to detect edits.
    pub(crate) seen: String,
    /// The recipient of the test message.
    pub(crate) to: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Problem {
    Refused(String),
    Taken,
    /// The provider was modified after the form was opened.
    Changed,
}

impl Problem {
    fn text(&self, language: Language) -> &str {
        match self {
            Self::Refused(text) => text,
            Self::Taken => language.say("A provider with this name already exists.", "Einen Anbieter mit diesem Namen gibt es schon."),
            Self::Changed => language.say(
                "This provider was changed while you were editing it. Save again to overwrite those changes.",
                "Dieser Anbieter wurde inzwischen geändert. Speichern Sie erneut, um diese Änderungen zu \
                 überschreiben.",
            ),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tested {
    pub(crate) problem: Option<String>,
    /// The server's verbatim response.
    pub(crate) said: String,
    pub(crate) with_message: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Provider<'a> {
    pub(crate) channel: Channel,
    pub(crate) kind: ProviderClass,
    pub(crate) name: &'a str,
    pub(crate) is_new: bool,
    pub(crate) is_default: bool,
    /// Whether this is the channel's only provider.
    pub(crate) is_only: bool,
    pub(crate) needs: &'a [Need],
    /// `None` if the provider is password-protected.
    pub(crate) form: Option<&'a Filled>,
    pub(crate) problem: Option<&'a Problem>,
    pub(crate) tested: Option<&'a Tested>,
    pub(crate) asks_removal: bool,
    pub(crate) may_write: bool,
    pub(crate) csrf: &'a str,
}

impl Provider<'_> {
    fn address(&self) -> String {
        match self.is_new {
            true => format!("/manage/messages/{}/new?kind={}", self.channel.name(), class_name(self.kind)),
            false => address(self.channel, self.name),
        }
    }

    pub(crate) fn title(&self, language: Language) -> &str {
        match (self.is_new, self.channel) {
            (false, _) => self.name,
            (true, Channel::Sms) => language.say("New SMS provider", "Neuer SMS-Anbieter"),
            (true, Channel::Email) => language.say("New mail server", "Neuer Mailserver"),
            (true, Channel::Voice) => language.say("New voice service", "Neuer Sprachdienst"),
            (true, Channel::Push) => language.say("New push service", "Neuer Push-Dienst"),
        }
    }

    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.person.provider {
                (breadcrumbs(&[("/manage/messages", Section::Messages.name(language))], channel_label(self.channel, language)))
                div.head {
                    h1 { (self.title(language)) @if !self.is_new { " " span.soft.small { (class_label(self.kind, language)) } } }
                    @if self.is_default { (StatusStyle::Well.state(&language.say("Default", "Standard"))) }
                    @if self.may_write && !self.is_new && !self.is_default {
                        (self.act("default", language.say("Make default", "Zum Standard machen")))
                    }
                }
                @if self.is_new { (self.kinds(language)) }
                @if self.asks_removal { (self.removal(language)) }
                @if let Some(problem) = self.problem { p.problem role="alert" { (problem.text(language)) } }
                (self.form(language))
                @if !self.is_new { (self.fate(language)) }
            }
        }
    }

    fn act(&self, action: &str, text: &str) -> Markup {
        Form { action: &self.address(), csrf: self.csrf }.button("", "action", action, text)
    }

    fn kinds(&self, language: Language) -> Markup {
        let all = classes(self.channel);
        html! {
            @if all.len() > 1 {
                nav.chips aria-label=(language.say("Protocol", "Protokoll")) {
                    @for kind in all {
                        a.chip href={ "/manage/messages/" (self.channel.name()) "/new?kind=" (class_name(*kind)) }
                            aria-current=[(*kind == self.kind).then_some("true")] { (class_label(*kind, language)) }
                    }
                }
            }
        }
    }

    fn form(&self, language: Language) -> Markup {
        let content = html! {
            @if let Some(form) = self.form {
                fieldset disabled[!self.may_write] { (self.fields(language, form)) }
                @if self.may_write {
                    div.buttons {
                        button.button.main name="action" value="save" { (language.say("Save", "Speichern")) }
                        (button("", "/manage/messages", None, language.say("Cancel", "Abbrechen")))
                    }
                }
            } @else {
                p { (language.say("This provider is password-protected, so its settings are hidden. To change them, call system/setProvider with the password.",
                    "Dieser Anbieter ist mit einem Passwort geschützt, seine Einstellungen sind daher ausgeblendet. \
                     Zum Ändern rufen Sie system/setProvider mit dem Passwort auf.")) }
            }
            (self.trial(language))
        };
        Form { action: &self.address(), csrf: self.csrf }.around("", &content)
    }

    fn fields(&self, language: Language, form: &Filled) -> Markup {
        let show = |is_rare: bool| {
            let fields = fields_of(self.kind).iter().filter(move |field| field.is_rare == is_rare);
            html! { @for setting in fields { (entry(language, setting, form.values.get(setting.name))) } }
        };
        let again = form.values.values().any(|value| *value == Value::TypeAgain);
        let [seconds, seconds_german] = TIMEOUT;
        let [help, help_german] = TIMEOUT_HELP;
        html! {
            (hidden("seen", &form.seen))
            @if again {
                p.problem { (language.say("For security, enter the password again before you continue.",
                    "Geben Sie das Passwort aus Sicherheitsgründen erneut ein.")) }
            }
            div.settings {
                @if self.is_new {
                    (field("name", language.say("Name", "Name"), language.say("Letters, digits, _ and -", "Buchstaben, Ziffern, _ und -"), None,
                        &html! { input.input name="name" id="name" value=(self.name) required pattern="[A-Za-z0-9_\\-]+" autocomplete="off" autocapitalize="none" autofocus[self.name.is_empty()]; }))
                }
                (show(false))
            }
            details {
                summary { (language.say("More settings", "Weitere Einstellungen")) }
                div.settings {
                    @if has_own_times(self.kind) {
                        (hidden("timeout", &form.timeout))
                    } @else {
                        (field("timeout", language.say(seconds, seconds_german), language.say(help, help_german), None, &text("timeout", "text", &form.timeout)))
                    }
                    (show(true))
                }
            }
            details {
                summary { (language.say("Edit as text", "Als Text bearbeiten")) }
                (field("config", language.say("All settings as JSON", "Alle Einstellungen als JSON"),
                    language.say("Changes here override the fields above. Stored passwords appear as asterisks.",
                        "Änderungen hier haben Vorrang vor den Feldern oben. Gespeicherte Passwörter erscheinen als \
                         Sternchen."),
                    None, &area("config", &form.json, true)))
            }
        }
    }

    fn trial(&self, language: Language) -> Markup {
        let (label, example) = recipient(self.channel, language);
        let to = self.form.map_or("", |form| form.to.as_str());
        html! {
            section.trial aria-label=(language.say("Test", "Test")) {
                @if self.may_write {
                    div.field {
                        label for="to" { (label) }
                        div.row {
                            input.input #to name="to" value=(to) placeholder=(example) autocomplete="off";
                            button.button name="action" value="test" data-part="tested" { (language.say("Test", "Testen")) }
                        }
                        span.help {
                            (language.say("Tests the settings above, including unsaved changes. Without a recipient, only the connection and credentials are tested.",
                                "Testet die Einstellungen oben, auch ungespeicherte. Ohne Empfänger werden nur \
                                 Verbindung und Anmeldung geprüft."))
                        }
                    }
                } @else {
                    button.button name="action" value="test" data-part="tested" { (language.say("Test connection", "Verbindung testen")) }
                }
                div role="status" {
                    div #tested {
                        p.wait.soft { (language.say("Waiting for a response…", "Warten auf Antwort…")) }
                        @if let Some(tested) = self.tested { (tested.show(language)) }
                    }
                }
            }
        }
    }

    /// Renders the delete button, or the reason why the provider cannot be deleted.
    fn fate(&self, language: Language) -> Markup {
        html! {
            @if !self.needs.is_empty() {
                p.soft {
                    (language.say("This provider cannot be deleted because these policies use it: ", "Dieser Anbieter kann nicht gelöscht werden, weil diese Richtlinien ihn verwenden: "))
                    @for (place, need) in self.needs.iter().enumerate() {
                        @if place > 0 { ", " }
                        a href={ "/manage/policies/" (encoded(need.policy.as_str())) } { (need.policy) }
                    }
                    "."
                }
            } @else if self.is_default && !self.is_only {
                p.soft {
                    (language.say("The default provider cannot be deleted. Make another provider the default first.",
                        "Der Standard-Anbieter kann nicht gelöscht werden. Machen Sie zuerst einen anderen zum \
                         Standard."))
                }
            } @else if self.may_write && !self.asks_removal {
                p { (button("stop", &format!("{}?ask=remove", self.address()), None, language.say("Delete…", "Löschen…"))) }
            }
        }
    }

    fn removal(&self, language: Language) -> Markup {
        let form = Form { action: &self.address(), csrf: self.csrf };
        let content = html! {
            @if self.form.is_none() {
                (field("managed", language.say("Protection password", "Schutz-Passwort"), "", None,
                    &html! { input.input type="password" name="managed" id="managed" autocomplete="off" required; }))
            }
            div.buttons {
                button.button name="action" value="remove" { (language.say("Delete", "Löschen")) }
                (button("", &self.address(), None, language.say("Cancel", "Abbrechen")))
            }
        };
        let what_is_lost = match (self.is_only, self.channel) {
            (false, _) => language.say(
                "Its settings and password will be deleted.",
                "Seine Einstellungen und das Passwort werden gelöscht.",
            ),
            (true, Channel::Sms) => {
                language.say("Users will no longer receive codes by SMS.", "Dann bekommt niemand mehr Codes per SMS.")
            }
            (true, Channel::Email) => language
                .say("Users will no longer receive codes by email.", "Dann bekommt niemand mehr Codes per E-Mail."),
            (true, Channel::Voice) => language
                .say("Users will no longer receive codes by phone call.", "Dann bekommt niemand mehr Codes per Anruf."),
            (true, Channel::Push) => language.say(
                "The LinOTP app will no longer receive push notifications.",
                "Die LinOTP-App erhält dann keine Push-Nachrichten mehr.",
            ),
        };
        Note {
            tone: Tone::Warn,
            title: &say!(language, "Delete {0}?", "{0} löschen?", self.name),
            text: what_is_lost,
            buttons: Some(form.around("question", &content)),
        }
        .small()
    }
}

impl Tested {
    fn show(&self, language: Language) -> Markup {
        let title = match (&self.problem, self.with_message) {
            (None, true) => language.say("Test message sent", "Testnachricht gesendet"),
            (None, false) => language.say("Connection successful", "Verbindung erfolgreich"),
            (Some(_), true) => {
                language.say("Failed to send the test message", "Testnachricht nicht gesendet")
            }
            (Some(_), false) => language.say("Connection test failed", "Test fehlgeschlagen"),
        };
        let tone = if self.problem.is_some() { Tone::Stop } else { Tone::Good };
        let said = html! {
            details {
                summary { (language.say("Server response", "Antwort des Servers")) }
                pre.said { (self.said) }
            }
        };
        Note {
            tone,
            title,
            text: self.problem.as_deref().unwrap_or_default(),
            buttons: (!self.said.is_empty()).then_some(said),
        }
        .small()
    }
}

fn area(name: &str, value: &str, is_code: bool) -> Markup {
    let rows = value.lines().count().clamp(2, 16);
    html! {
        // Browsers strip a leading newline from a textarea.
        textarea.input.code[is_code] name=(name) id=(name) rows=(rows) spellcheck="false" { "\n" (value) }
    }
}

fn entry(language: Language, setting: &Field, value: Option<&Value>) -> Markup {
    let (label, help) = setting.words(language);
    let name = setting.name;
    let shown = match value {
        Some(Value::Text(text)) => text.as_str(),
        Some(Value::Stored | Value::TypeAgain) | None => "",
    };
    let options = |all: &[(&'static str, [&'static str; 2])]| {
        let options: Vec<(&str, &str)> =
            all.iter().map(|(value, [english, german])| (*value, language.say(english, german))).collect();
        choice(name, &options, shown)
    };
    let input = match setting.input {
        Input::Tick => return tick(name, "true", shown == "true", label),
        Input::Line => {
            html! { input.input name=(name) id=(name) value=(shown) autocomplete="off" autocapitalize="none" spellcheck="false"; }
        }
        Input::Number => {
            html! { input.input name=(name) id=(name) value=(shown) inputmode="numeric" autocomplete="off"; }
        }
        Input::Secret(_) => secret(language, name, value),
        Input::Pairs | Input::Json => area(name, shown, true),
        Input::Lines => area(name, shown, false),
        Input::Choice(all) => options(all),
        Input::Encryption(_) => options(ENCRYPTION),
    };
    let help = match value {
        Some(Value::Stored) => language.say("Leave empty to keep the stored password", "Leer lassen, um das gespeicherte Passwort zu behalten"),
        _ => help,
    };
    field(name, label, help, None, &input)
}

fn secret(language: Language, name: &str, value: Option<&Value>) -> Markup {
    let stored = value == Some(&Value::Stored);
    html! {
        input.input type="password" name=(name) id=(name) autocomplete="new-password" required[value == Some(&Value::TypeAgain)]
            placeholder=[stored.then(|| language.say("stored", "gespeichert"))];
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(provider: &Provider<'_>) -> String {
        provider.show(Language::English).into_string()
    }

    fn provider(form: Option<&Filled>) -> Provider<'_> {
        Provider {
            channel: Channel::Sms,
            kind: ProviderClass::HttpSms,
            name: "gateway",
            is_new: false,
            is_default: true,
            is_only: false,
            needs: &[],
            form,
            problem: None,
            tested: None,
            asks_removal: false,
            may_write: true,
            csrf: "c",
        }
    }

    #[test]
    fn what_cannot_be_deleted_says_why() {
        let needs = [Need { policy: "texts".into(), after: None }];
        let provider = provider(None);
        assert!(page(&provider).contains("The default provider cannot be deleted"));
        let named = Provider { needs: &needs, ..provider.clone() };
        assert!(page(&named).contains("/manage/policies/texts") && !page(&named).contains("ask=remove"));
        let only = Provider { is_only: true, ..provider.clone() };
        assert!(page(&only).contains("ask=remove"));
        assert!(!page(&Provider { may_write: false, ..only }).contains("ask=remove"));
    }

    #[test]
    fn a_typed_password_has_to_be_typed_again() {
        let of = |value| Filled { values: BTreeMap::from([("PASSWORD", value)]), ..Filled::default() };
        let (stored, typed) = (of(Value::Stored), of(Value::TypeAgain));
        let page = |form: &Filled| page(&provider(Some(form)));
        let mark = r#"autocomplete="new-password" required"#;
        assert!(page(&stored).contains("keep the stored password") && !page(&stored).contains(mark));
        assert!(page(&typed).contains("enter the password again") && page(&typed).contains(mark));
    }

    #[test]
    fn every_setting_of_every_kind_is_in_its_form() {
        let form = Filled::default();
        for channel in Channel::ALL {
            for kind in classes(channel) {
                let page = page(&Provider { channel, kind: *kind, ..provider(Some(&form)) });
                for field in fields_of(*kind) {
                    assert!(page.contains(&format!(r#"name="{}""#, field.name)), "{kind:?}: {}", field.name);
                }
            }
        }
    }
}
