//! Renders the form that edits and tests a provider.

use std::collections::BTreeMap;

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::configuration::fields::{self, FieldType};
use tessera_core::decide::system::provider::ProviderUsage;
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::record::Channel;
use tessera_core::secret::url_password::SECRET_MASK;

use super::fields::{
    channel_label, class_label, class_name, classes, fields_of, has_timeout_setting, recipient,
};
use super::view::url;
use crate::admin::field_translations;
use crate::admin::forms::{Control, Editor, Field, Group};
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::form::{dialog_buttons, url_encode};
use crate::components::status::StatusStyle;
use crate::components::{Form, Note, Tone, button, field};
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
    pub(crate) json: String,
    /// The JSON as it was when the form was opened, used to detect edits.
    pub(crate) original_json: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TestResult {
    pub(crate) problem: Option<String>,
    /// The server's verbatim response.
    pub(crate) server_response: String,
    pub(crate) is_send_test: bool,
}

#[derive(Clone)]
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
    pub(crate) timeout: &'a str,
    pub(crate) editor: &'a Editor,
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
        let (editor, table) = (self.editor, self.table(language));
        let content = html! {
            // Pressing Enter activates the first button, and a recipient is typed to be tested.
            button.hidden name="action" value="test" data-part="tested" tabindex="-1" aria-hidden="true" {}
            @match editor.action() {
                "test" => {}
                "save" => (editor.not_saved(&table, &self.url())),
                _ => (editor.alert(language.say("The action failed", "Die Aktion ist fehlgeschlagen"), &[], &self.url())),
            }
            @if self.form.is_some() {
                fieldset disabled[!self.may_write] { (editor.fields(&table)) }
                @if self.may_write {
                    (dialog_buttons(language, "main", "save", language.say("Save", "Speichern"), "/manage/messages"))
                }
            } @else {
                p { (language.say("This provider is password-protected, so its settings are hidden. To change them, call system/setProvider with the password.",
                    "Dieser Anbieter ist mit einem Passwort geschützt, seine Einstellungen sind daher ausgeblendet. \
                     Zum Ändern rufen Sie system/setProvider mit dem Passwort auf.")) }
            }
            (self.test_panel(language, &table))
        };
        editor.form(&self.url(), "", &content)
    }

    pub(crate) fn table(&self, language: Language) -> Vec<Group<'static>> {
        let Some(form) = self.form else { return Vec::new() };
        let say = |english, german| language.say(english, german);
        let settings = |is_advanced: bool| {
            let fields = fields_of(self.kind).filter(move |field| field.is_advanced == is_advanced);
            fields.map(|setting| setting_field(language, self.kind, &setting, form.values.get(setting.key)))
        };
        let name = Field::new("name", "Name", Control::Text)
            .help(say("Letters, digits, _ and -", "Buchstaben, Ziffern, _ und -"));
        let control = if has_timeout_setting(self.kind) { Control::Hidden } else { Control::Text };
        let timeout = Field::new("timeout", say("Timeout (seconds)", "Timeout (Sekunden)"), control)
            .value(self.timeout)
            .help(say(
                "For example 5, or 3,30 for separate connect and read timeouts",
                "Etwa 5, oder 3,30 für Verbindung und Antwort getrennt",
            ));
        let json = Field::new("config", say("All settings as JSON", "Alle Einstellungen als JSON"), Control::Lines).value(&form.json).help(say(
            "Changes here override the fields above. Stored passwords appear as asterisks.",
            "Änderungen hier haben Vorrang vor den Feldern oben. Gespeicherte Passwörter erscheinen als Sternchen.",
        ));
        let text = [json, Field::hidden("seen", &form.original_json)]
            .map(|field| Field { shows_input: false, ..field });
        vec![
            Group::new(self.is_new.then_some(name).into_iter().chain(settings(false))).class("settings"),
            Group::new([timeout].into_iter().chain(settings(true)))
                .class("settings")
                .collapsible(say("More settings", "Weitere Einstellungen"), false),
            Group::new(text).collapsible(say("Edit as text", "Als Text bearbeiten"), false),
        ]
    }

    fn test_panel(&self, language: Language, table: &[Group<'_>]) -> Html {
        let (label, placeholder) = recipient(self.channel, language);
        let to = Field { placeholder, ..Field::new("to", label, Control::Text) };
        html! {
            section.trial aria-label=(language.say("Test", "Test")) {
                @if self.may_write {
                    div.field {
                        label for="to" { (label) }
                        div.row {
                            (self.editor.input(&to, None))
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
                        @if self.editor.action() == "test" { (self.editor.alert(language.say("Not tested", "Nicht getestet"), table, &self.url())) }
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

fn setting_field(
    language: Language,
    kind: ProviderClass,
    setting: &fields::Field,
    value: Option<&Value>,
) -> Field<'static> {
    let (label, help) = field_translations::provider_field_texts(language, kind, setting);
    let help = match setting.value_type == FieldType::Mapping {
        true => language.say("One per line, e.g. “customer: 17”", "Einer pro Zeile, etwa „kunde: 17“"),
        false => help,
    };
    let field = Field {
        placeholder: setting.default_value(),
        // URLs and headers can contain passwords, too.
        shows_input: false,
        is_main: matches!(setting.role, Some(fields::Role::Server | fields::Role::Sender)),
        ..Field::new(
            setting.key,
            label,
            Control::of(setting.value_type, |value| option_label(language, value)),
        )
        .help(help)
    };
    match value {
        Some(Value::Text(text)) => field.value(text),
        Some(Value::Stored) => {
            Field { placeholder: language.say("stored", "gespeichert"), ..field }.help(language.say(
                "Leave empty to keep the stored password",
                "Leer lassen, um das gespeicherte Passwort zu behalten",
            ))
        }
        // A secret field with any value asks for it again.
        Some(Value::MustReenter) => field.value(SECRET_MASK),
        None => field,
    }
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

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use super::*;

    static EDITOR: LazyLock<Editor> = LazyLock::new(|| Editor::with_input(&[]));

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
            timeout: "5",
            editor: &EDITOR,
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
        assert!(page(&submitted).contains("Enter it again") && page(&submitted).contains(mark));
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
