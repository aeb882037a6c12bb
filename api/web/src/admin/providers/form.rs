//! Renders the form that edits and tests a provider.

use std::collections::BTreeMap;

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::configuration::fields::{Field, FieldType};
use tessera_core::decide::system::provider::ProviderUsage;
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::record::Channel;

use super::fields::{
    channel_label, class_label, class_name, classes, fields_of, has_timeout_setting, recipient,
};
use super::view::url;
use crate::admin::field_translations;
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::form::{checkbox, dialog_buttons, dropdown, text, url_encode};
use crate::components::status::StatusStyle;
use crate::components::{Form, Note, Tone, button, field, hidden_input};
use crate::layout::Section;

/// The displayed value of a setting. Never contains a password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Value {
    Text(String),
    Stored,
    /// A submitted password, which is not echoed and must be re-entered.
    MustReenter,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct FormValues {
    pub(crate) values: BTreeMap<&'static str, Value>,
    pub(crate) timeout: String,
    pub(crate) json: String,
    /// The JSON as it was when the form was opened, used to detect edits.
    pub(crate) original_json: String,
    /// The recipient of the test message.
    pub(crate) to: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Problem {
    Refused(String),
    NameTaken,
    /// The provider was modified after the form was opened.
    Conflict,
}

impl Problem {
    fn text(&self, language: Language) -> &str {
        match self {
            Self::Refused(text) => text,
            Self::NameTaken => language.say(
                "A provider with this name already exists.",
                "Einen Anbieter mit diesem Namen gibt es schon.",
            ),
            Self::Conflict => language.say(
                "This provider was changed while you were editing it. Save again to overwrite those changes.",
                "Dieser Anbieter wurde inzwischen geändert. Speichern Sie erneut, um diese Änderungen zu \
                 überschreiben.",
            ),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TestResult {
    pub(crate) problem: Option<String>,
    /// The server's verbatim response.
    pub(crate) server_response: String,
    pub(crate) is_send_test: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Provider<'a> {
    pub(crate) channel: Channel,
    pub(crate) kind: ProviderClass,
    pub(crate) name: &'a str,
    pub(crate) is_new: bool,
    pub(crate) is_default: bool,
    /// Whether this is the channel's only provider.
    pub(crate) is_only_provider: bool,
    pub(crate) used_by: &'a [ProviderUsage],
    /// The form's values, or `None` if the provider is password-protected.
    pub(crate) form: Option<&'a FormValues>,
    pub(crate) problem: Option<&'a Problem>,
    pub(crate) test_result: Option<&'a TestResult>,
    pub(crate) confirm_removal: bool,
    pub(crate) may_write: bool,
    pub(crate) csrf: &'a str,
}

impl Provider<'_> {
    fn url(&self) -> String {
        match self.is_new {
            true => format!("/manage/messages/{}/new?kind={}", self.channel.name(), class_name(self.kind)),
            false => url(self.channel, self.name),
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

    pub(crate) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person.provider {
                (breadcrumbs(&[("/manage/messages", Section::Messages.name(language))], channel_label(self.channel, language)))
                div.head {
                    h1 { (self.title(language)) @if !self.is_new { " " span.soft.small { (class_label(self.kind, language)) } } }
                    @if self.is_default { (StatusStyle::Healthy.badge(&language.say("Default", "Standard"))) }
                    @if self.may_write && !self.is_new && !self.is_default {
                        (self.action_button("default", language.say("Make default", "Zum Standard machen")))
                    }
                }
                @if self.is_new { (self.class_picker(language)) }
                @if self.confirm_removal { (self.removal_dialog(language)) }
                @if let Some(problem) = self.problem { p.problem role="alert" { (problem.text(language)) } }
                (self.form(language))
                @if !self.is_new { (self.delete_section(language)) }
            }
        }
    }

    fn action_button(&self, action: &str, text: &str) -> Html {
        Form { action: &self.url(), csrf: self.csrf }.button("", "action", action, text)
    }

    fn class_picker(&self, language: Language) -> Html {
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

    fn form(&self, language: Language) -> Html {
        let content = html! {
            @if let Some(form) = self.form {
                fieldset disabled[!self.may_write] { (self.fields(language, form)) }
                @if self.may_write {
                    (dialog_buttons(language, "main", "save", language.say("Save", "Speichern"), "/manage/messages"))
                }
            } @else {
                p { (language.say("This provider is password-protected, so its settings are hidden. To change them, call system/setProvider with the password.",
                    "Dieser Anbieter ist mit einem Passwort geschützt, seine Einstellungen sind daher ausgeblendet. \
                     Zum Ändern rufen Sie system/setProvider mit dem Passwort auf.")) }
            }
            (self.test_panel(language))
        };
        Form { action: &self.url(), csrf: self.csrf }.wrap("", &content)
    }

    fn fields(&self, language: Language, form: &FormValues) -> Html {
        let render_fields = |is_advanced: bool| {
            let fields = fields_of(self.kind).filter(move |field| field.is_advanced == is_advanced);
            html! { @for setting in fields { (setting_field(language, self.kind, &setting, form.values.get(setting.key))) } }
        };
        let needs_password = form.values.values().any(|value| *value == Value::MustReenter);
        // A browser cannot show the validation message for a required field inside a collapsed section.
        let needs_advanced_secret = fields_of(self.kind)
            .any(|field| field.is_advanced && form.values.get(field.key) == Some(&Value::MustReenter));
        let timeout_help = language.say(
            "For example 5, or 3,30 for separate connect and read timeouts",
            "Etwa 5, oder 3,30 für Verbindung und Antwort getrennt",
        );
        html! {
            (hidden_input("seen", &form.original_json))
            @if needs_password {
                p.problem { (language.say("For security, enter the password again before you continue.",
                    "Geben Sie das Passwort aus Sicherheitsgründen erneut ein.")) }
            }
            div.settings {
                @if self.is_new {
                    (field("name", language.say("Name", "Name"), language.say("Letters, digits, _ and -", "Buchstaben, Ziffern, _ und -"), None,
                        &html! { input.input name="name" id="name" value=(self.name) required pattern="[A-Za-z0-9_\\-]+" autocomplete="off" autocapitalize="none" autofocus[self.name.is_empty()]; }))
                }
                (render_fields(false))
            }
            details open[needs_advanced_secret] {
                summary { (language.say("More settings", "Weitere Einstellungen")) }
                div.settings {
                    @if has_timeout_setting(self.kind) {
                        (hidden_input("timeout", &form.timeout))
                    } @else {
                        (field("timeout", language.say("Timeout (seconds)", "Timeout (Sekunden)"), timeout_help, None, &text("timeout", "text", &form.timeout)))
                    }
                    (render_fields(true))
                }
            }
            details {
                summary { (language.say("Edit as text", "Als Text bearbeiten")) }
                (field("config", language.say("All settings as JSON", "Alle Einstellungen als JSON"),
                    language.say("Changes here override the fields above. Stored passwords appear as asterisks.",
                        "Änderungen hier haben Vorrang vor den Feldern oben. Gespeicherte Passwörter erscheinen als \
                         Sternchen."),
                    None, &text_area("config", &form.json, true)))
            }
        }
    }

    fn test_panel(&self, language: Language) -> Html {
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
                        @if let Some(result) = self.test_result { (result.render(language)) }
                    }
                }
            }
        }
    }

    /// Renders the delete button, or the reason why the provider cannot be deleted.
    fn delete_section(&self, language: Language) -> Html {
        html! {
            @if !self.used_by.is_empty() {
                p.soft {
                    (language.say("This provider cannot be deleted because these policies use it: ", "Dieser Anbieter kann nicht gelöscht werden, weil diese Richtlinien ihn verwenden: "))
                    @for (index, usage) in self.used_by.iter().enumerate() {
                        @if index > 0 { ", " }
                        a href={ "/manage/policies/" (url_encode(usage.policy.as_str())) } { (usage.policy) }
                    }
                    "."
                }
            } @else if self.is_default && !self.is_only_provider {
                p.soft {
                    (language.say("The default provider cannot be deleted. Make another provider the default first.",
                        "Der Standard-Anbieter kann nicht gelöscht werden. Machen Sie zuerst einen anderen zum \
                         Standard."))
                }
            } @else if self.may_write && !self.confirm_removal {
                p { (button("stop", &format!("{}?ask=remove", self.url()), None, language.say("Delete…", "Löschen…"))) }
            }
        }
    }

    fn removal_dialog(&self, language: Language) -> Html {
        let form = Form { action: &self.url(), csrf: self.csrf };
        let content = html! {
            @if self.form.is_none() {
                (field("managed", language.say("Protection password", "Schutz-Passwort"), "", None,
                    &html! { input.input type="password" name="managed" id="managed" autocomplete="off" required; }))
            }
            (dialog_buttons(language, "", "remove", language.say("Delete", "Löschen"), &self.url()))
        };
        let consequence = match (self.is_only_provider, self.channel) {
            (false, _) => language.say(
                "Its settings and password will be deleted.",
                "Seine Einstellungen und das Passwort werden gelöscht.",
            ),
            (true, Channel::Sms) => language.say(
                "Users will no longer receive codes by SMS.",
                "Benutzer erhalten keine Codes mehr per SMS.",
            ),
            (true, Channel::Email) => language.say(
                "Users will no longer receive codes by email.",
                "Benutzer erhalten keine Codes mehr per E-Mail.",
            ),
            (true, Channel::Voice) => language.say(
                "Users will no longer receive codes by phone call.",
                "Benutzer erhalten keine Codes mehr per Anruf.",
            ),
            (true, Channel::Push) => language.say(
                "The LinOTP app will no longer receive push notifications.",
                "Die LinOTP-App erhält dann keine Push-Nachrichten mehr.",
            ),
        };
        Note {
            tone: Tone::Warn,
            title: &say!(language, "Delete {0}?", "{0} löschen?", self.name),
            text: consequence,
            buttons: Some(form.wrap("question", &content)),
        }
        .inline()
    }
}

impl TestResult {
    fn render(&self, language: Language) -> Html {
        let title = match (&self.problem, self.is_send_test) {
            (None, true) => language.say("Test message sent", "Testnachricht gesendet"),
            (None, false) => language.say("Connection successful", "Verbindung erfolgreich"),
            (Some(_), true) => {
                language.say("Failed to send the test message", "Testnachricht nicht gesendet")
            }
            (Some(_), false) => language.say("Connection test failed", "Test fehlgeschlagen"),
        };
        let tone = if self.problem.is_some() { Tone::Error } else { Tone::Success };
        let response = html! {
            details {
                summary { (language.say("Server response", "Antwort des Servers")) }
                pre.said { (self.server_response) }
            }
        };
        Note {
            tone,
            title,
            text: self.problem.as_deref().unwrap_or_default(),
            buttons: (!self.server_response.is_empty()).then_some(response),
        }
        .inline()
    }
}

fn text_area(name: &str, value: &str, is_code: bool) -> Html {
    let rows = value.lines().count().clamp(2, 16);
    html! {
        // Add a leading newline, because browsers strip the first one from a textarea.
        textarea.input.code[is_code] name=(name) id=(name) rows=(rows) spellcheck="false" { "\n" (value) }
    }
}

fn setting_field(language: Language, kind: ProviderClass, setting: &Field, value: Option<&Value>) -> Html {
    let (label, help) = field_translations::provider_field_texts(language, kind, setting);
    let name = setting.key;
    let displayed = match value {
        Some(Value::Text(text)) => text.as_str(),
        Some(Value::Stored | Value::MustReenter) | None => "",
    };
    let default = Some(setting.default_value()).filter(|default| !default.is_empty());
    let input = match setting.value_type {
        FieldType::Switch => return checkbox(name, "true", displayed == "true", label),
        FieldType::Text => {
            html! { input.input name=(name) id=(name) value=(displayed) placeholder=[default] autocomplete="off" autocapitalize="none" spellcheck="false"; }
        }
        FieldType::Number => {
            html! { input.input name=(name) id=(name) value=(displayed) placeholder=[default] inputmode="numeric" autocomplete="off"; }
        }
        FieldType::Secret => secret_input(language, name, value),
        FieldType::Mapping | FieldType::Json => text_area(name, displayed, true),
        FieldType::Multiline => text_area(name, displayed, false),
        FieldType::Choice(all) => {
            let options: Vec<_> = all.iter().map(|value| (*value, option_label(language, value))).collect();
            dropdown(name, &options, displayed)
        }
    };
    let help = match value {
        Some(Value::Stored) => language.say(
            "Leave empty to keep the stored password",
            "Leer lassen, um das gespeicherte Passwort zu behalten",
        ),
        _ if setting.value_type == FieldType::Mapping => {
            language.say("One per line, e.g. “customer: 17”", "Einer pro Zeile, etwa „kunde: 17“")
        }
        _ => help,
    };
    field(name, label, help, None, &input)
}

fn option_label(language: Language, value: &str) -> &str {
    match value {
        "starttls" => "STARTTLS",
        "tls" => language.say("Implicit TLS", "Implizites TLS"),
        "none" => language.say("None", "Keine"),
        "basic" => "Basic",
        "digest" => "Digest",
        _ => value,
    }
}

fn secret_input(language: Language, name: &str, value: Option<&Value>) -> Html {
    let stored = value == Some(&Value::Stored);
    html! {
        input.input type="password" name=(name) id=(name) autocomplete="new-password" required[value == Some(&Value::MustReenter)]
            placeholder=[stored.then(|| language.say("stored", "gespeichert"))];
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(provider: &Provider<'_>) -> String {
        provider.render(Language::English).into_string()
    }

    fn provider(form: Option<&FormValues>) -> Provider<'_> {
        Provider {
            channel: Channel::Sms,
            kind: ProviderClass::HttpSms,
            name: "gateway",
            is_new: false,
            is_default: true,
            is_only_provider: false,
            used_by: &[],
            form,
            problem: None,
            test_result: None,
            confirm_removal: false,
            may_write: true,
            csrf: "c",
        }
    }

    #[test]
    fn explains_why_deletion_is_blocked() {
        let usages = [ProviderUsage { policy: "texts".into(), predecessor: None }];
        let provider = provider(None);
        assert!(page(&provider).contains("The default provider cannot be deleted"));
        let in_use = Provider { used_by: &usages, ..provider.clone() };
        assert!(page(&in_use).contains("/manage/policies/texts") && !page(&in_use).contains("ask=remove"));
        let sole_provider = Provider { is_only_provider: true, ..provider.clone() };
        assert!(page(&sole_provider).contains("ask=remove"));
        assert!(!page(&Provider { may_write: false, ..sole_provider }).contains("ask=remove"));
    }

    #[test]
    fn submitted_password_must_be_reentered() {
        let form_with =
            |value| FormValues { values: BTreeMap::from([("PASSWORD", value)]), ..FormValues::default() };
        let (stored, submitted) = (form_with(Value::Stored), form_with(Value::MustReenter));
        let page = |form: &FormValues| page(&provider(Some(form)));
        let mark = r#"autocomplete="new-password" required"#;
        assert!(page(&stored).contains("keep the stored password") && !page(&stored).contains(mark));
        assert!(page(&submitted).contains("enter the password again") && page(&submitted).contains(mark));
    }

    #[test]
    fn form_contains_every_setting() {
        let form = FormValues::default();
        for channel in Channel::ALL {
            for kind in classes(channel) {
                let page = page(&Provider { channel, kind: *kind, ..provider(Some(&form)) });
                for field in fields_of(*kind) {
                    assert!(page.contains(&format!(r#"name="{}""#, field.key)), "{kind:?}: {}", field.key);
                }
            }
        }
    }
}
