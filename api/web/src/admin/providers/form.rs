//! Renders the form that edits and tests a provider.

use std::collections::BTreeMap;

use tessera_core::configuration::fields::{self, FieldType};
use tessera_core::decide::system::provider::ProviderUsage;
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::record::Channel;
use tessera_core::secret::url_password::SECRET_MASK;

use super::fields::{channel_label, class_label, classes, fields_of, recipient};
use super::view::url;
use crate::admin::context::AdminContext;
use crate::admin::forms::{Control, Editor, Field, Group};
use crate::layout::Section;
use crate::prelude::*;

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
    pub(crate) response: String,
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
    pub(crate) ctx: &'a AdminContext,
}

impl Provider<'_> {
    fn url(&self) -> String {
        match self.is_new {
            true => format!("/manage/messages/{}/new?kind={}", self.channel.name(), self.kind.name()),
            false => url(self.channel, self.name),
        }
    }

    pub(crate) fn title(&self) -> &str {
        match (self.is_new, self.channel) {
            (false, _) => self.name,
            (true, Channel::Sms) => self.ctx.say(msg::provider_new_sms_provider),
            (true, Channel::Email) => self.ctx.say(msg::provider_new_mail_server),
            (true, Channel::Voice) => self.ctx.say(msg::provider_new_voice_service),
            (true, Channel::Push) => self.ctx.say(msg::provider_new_push_service),
        }
    }

    pub(crate) fn render(&self) -> Html {
        html! {
            div.work.person.provider {
                (breadcrumbs(&[("/manage/messages", Section::Messages.name(self.ctx.language))], channel_label(self.channel, self.ctx.language)))
                div.head {
                    h1 { (self.title()) @if !self.is_new { " " span.soft.small { (class_label(self.kind, self.ctx.language)) } } }
                    @if self.is_default { (StatusStyle::Healthy.badge(&self.ctx.say(msg::common_default))) }
                    @if self.ctx.may_write() && !self.is_new && !self.is_default {
                        (self.ctx.form(&self.url()).button("", "action", "default", self.ctx.say(msg::common_make_default)))
                    }
                }
                @if self.is_new { (self.class_picker()) }
                @if self.confirm_removal { (self.removal_dialog()) }
                (self.form())
                @if !self.is_new { (self.delete_section()) }
            }
        }
    }

    fn class_picker(&self) -> Html {
        let all = classes(self.channel);
        html! {
            @if all.len() > 1 {
                nav.chips aria-label=(self.ctx.say(msg::provider_protocol)) {
                    @for kind in all {
                        a.chip href={ "/manage/messages/" (self.channel.name()) "/new?kind=" (kind.name()) }
                            aria-current=[(*kind == self.kind).then_some("true")] { (class_label(*kind, self.ctx.language)) }
                    }
                }
            }
        }
    }

    fn form(&self) -> Html {
        let (editor, table) = (self.editor, self.table());
        let content = html! {
            // Pressing Enter activates the first button, and a recipient is typed to be tested.
            button.hidden name="action" value="test" data-part="tested" tabindex="-1" aria-hidden="true" {}
            @match editor.action() {
                "test" => {}
                "save" => (editor.not_saved(&table, &self.url())),
                _ => (editor.alert(self.ctx.say(msg::common_action_failed), &[], &self.url())),
            }
            @if self.form.is_some() {
                fieldset disabled[!self.ctx.may_write()] { (editor.fields(&table)) }
                @if self.ctx.may_write() {
                    (dialog_buttons(self.ctx.language, "main", "save", self.ctx.say(msg::common_save), "/manage/messages"))
                }
            } @else {
                p { (self.ctx.say(msg::provider_provider_password_protected_so)) }
            }
            (self.test_panel(&table))
        };
        editor.form(&self.url(), "", &content)
    }

    pub(crate) fn table(&self) -> Vec<Group<'static>> {
        let Some(form) = self.form else { return Vec::new() };
        let say = |text| self.ctx.say(text);
        let settings = |is_advanced: bool| {
            let fields = fields_of(self.kind).filter(move |field| field.is_advanced == is_advanced);
            fields.map(|setting| setting_field(self.ctx.language, &setting, form.values.get(setting.key)))
        };
        let name = Field::new("name", self.ctx.say(msg::common_name), Control::Text)
            .help(say(msg::provider_letters_digits_and));
        // This class has its timeout among the JSON settings.
        let control = if self.kind == ProviderClass::RestSms { Control::Hidden } else { Control::Text };
        let timeout = Field::new("timeout", say(msg::provider_timeout_seconds), control)
            .value(self.timeout)
            .help(say(msg::provider_for_example_5_or));
        let json = Field::new("config", say(msg::provider_all_settings_as_json), Control::Lines)
            .value(&form.json)
            .help(say(msg::provider_changes_here_override_fields));
        let text = [json, Field::hidden("seen", &form.original_json)]
            .map(|field| Field { shows_input: false, ..field });
        vec![
            Group::new(self.is_new.then_some(name).into_iter().chain(settings(false))).class("settings"),
            Group::new([timeout].into_iter().chain(settings(true)))
                .class("settings")
                .collapsible(say(msg::provider_more_settings), false),
            Group::new(text).collapsible(say(msg::common_edit_as_text), false),
        ]
    }

    fn test_panel(&self, table: &[Group<'_>]) -> Html {
        let (label, placeholder) = recipient(self.channel, self.ctx.language);
        let to = Field { placeholder, ..Field::new("to", label, Control::Text) };
        html! {
            section.trial aria-label=(self.ctx.say(msg::provider_test)) {
                @if self.ctx.may_write() {
                    div.field {
                        label for="to" { (label) }
                        div.row {
                            (self.editor.input(&to, None))
                            button.button name="action" value="test" data-part="tested" { (self.ctx.say(msg::common_test)) }
                        }
                        span.help {
                            (self.ctx.say(msg::provider_tests_settings_above_including))
                        }
                    }
                } @else {
                    button.button name="action" value="test" data-part="tested" { (self.ctx.say(msg::provider_test_connection)) }
                }
                div role="status" {
                    div #tested {
                        p.wait.soft { (self.ctx.say(msg::provider_waiting_for_response)) }
                        @if let Some(result) = self.test_result { (result.render(self.ctx.language)) }
                        @if self.editor.action() == "test" { (self.editor.alert(self.ctx.say(msg::provider_not_tested), table, &self.url())) }
                    }
                }
            }
        }
    }

    /// Renders the delete button, or the reason why the provider cannot be deleted.
    fn delete_section(&self) -> Html {
        html! {
            @if !self.used_by.is_empty() {
                p.soft {
                    (self.ctx.say(msg::provider_provider_cannot_deleted_because))
                    @for (index, usage) in self.used_by.iter().enumerate() {
                        @if index > 0 { ", " }
                        a href={ "/manage/policies/" (url_encode(usage.policy.as_str())) } { (usage.policy) }
                    }
                    "."
                }
            } @else if self.is_default && !self.is_only_provider {
                p.soft {
                    (self.ctx.say(msg::provider_default_provider_cannot_deleted))
                }
            } @else if self.ctx.may_write() && !self.confirm_removal {
                p { (button("stop", &format!("{}?ask=remove", self.url()), None, self.ctx.say(msg::common_delete_dialog))) }
            }
        }
    }

    fn removal_dialog(&self) -> Html {
        let url = self.url();
        let form = self.ctx.form(&url);
        let content = html! {
            @if self.form.is_none() {
                (field("managed", self.ctx.say(msg::provider_protection_password), "", None,
                    &html! { input.input type="password" name="managed" id="managed" autocomplete="off" required; }))
            }
            (dialog_buttons(self.ctx.language, "", "remove", self.ctx.say(msg::common_delete), &self.url()))
        };
        let consequence = match (self.is_only_provider, self.channel) {
            (false, _) => self.ctx.say(msg::provider_settings_and_password_will),
            (true, Channel::Sms) => self.ctx.say(msg::provider_users_will_no_longer),
            (true, Channel::Email) => self.ctx.say(msg::provider_users_will_no_longer_receive),
            (true, Channel::Voice) => self.ctx.say(msg::provider_users_will_no_longer_receive_codes),
            (true, Channel::Push) => self.ctx.say(msg::provider_linotp_app_will_no),
        };
        Note {
            tone: Tone::Warn,
            title: &say!(self.ctx.language, common_delete_name, name = self.name),
            text: consequence,
            buttons: Some(form.wrap("question", &content)),
        }
        .inline()
    }
}

impl TestResult {
    fn render(&self, language: Language) -> Html {
        let title = match (&self.problem, self.is_send_test) {
            (None, true) => language.say(msg::provider_test_message_sent),
            (None, false) => language.say(msg::provider_connection_successful),
            (Some(_), true) => language.say(msg::provider_failed_send_test_message),
            (Some(_), false) => language.say(msg::provider_connection_test_failed),
        };
        let tone = if self.problem.is_some() { Tone::Error } else { Tone::Success };
        let response = html! {
            details {
                summary { (language.say(msg::provider_server_response)) }
                pre.said { (self.response) }
            }
        };
        Note {
            tone,
            title,
            text: self.problem.as_deref().unwrap_or_default(),
            buttons: (!self.response.is_empty()).then_some(response),
        }
        .inline()
    }
}

fn setting_field(language: Language, setting: &fields::Field, value: Option<&Value>) -> Field<'static> {
    let (label, help) = (language.say(setting.label), language.say(setting.help));
    let help = match setting.value_type == FieldType::Mapping {
        true => language.say(msg::provider_one_per_line_e),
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
        Some(Value::Stored) => Field { placeholder: language.say(msg::common_stored), ..field }
            .help(language.say(msg::provider_leave_empty_keep_stored)),
        // A secret field with any value asks for it again.
        Some(Value::MustReenter) => field.value(SECRET_MASK),
        None => field,
    }
}

fn option_label(language: Language, value: &str) -> &str {
    match value {
        "starttls" => "STARTTLS",
        "tls" => language.say(msg::provider_implicit_tls),
        "none" => language.say(msg::common_none),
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
    static WRITER: LazyLock<AdminContext> =
        LazyLock::new(|| AdminContext::with_rights(Language::En, &["system/write"]));

    fn page(provider: &Provider<'_>) -> String {
        provider.render().into_string()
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
            ctx: &WRITER,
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
        let reader = AdminContext::with_rights(Language::En, &[]);
        assert!(!page(&Provider { ctx: &reader, ..sole_provider }).contains("ask=remove"));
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
