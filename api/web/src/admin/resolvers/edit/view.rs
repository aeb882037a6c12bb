//! Renders the resolver form and its connection test.

use maud::{Html, html};
use tessera_core::configuration::fields::{self, FieldType, Presence, Role};
use tessera_texts::{Language, msg};

use crate::admin::forms::{Control, Editor, Field, Group};
use crate::admin::resolvers::fields::{FieldValues, fields_of};
use crate::admin::resolvers::test_result::{NameAndRealm, TestResult};
use crate::admin::resolvers::view::ResolverType;

pub(crate) struct ResolverForm<'a> {
    pub(crate) kind: ResolverType,
    pub(crate) address: &'a str,
    /// The stored or preset values, without secrets.
    pub(crate) values: &'a FieldValues,
    pub(crate) has_password: bool,
    pub(crate) is_stored: bool,
    pub(crate) is_read_only: bool,
    pub(crate) test_result: Option<&'a TestResult>,
    pub(crate) name_and_realm: &'a NameAndRealm,
    pub(crate) editor: &'a Editor,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum FieldGroup {
    Connection,
    Account,
    Encryption,
    Advanced,
}

impl FieldGroup {
    /// Returns `None` for a field that only the API can set, such as the contents of a passwd file.
    fn for_field(spec: &fields::Field) -> Option<Self> {
        match spec.role {
            Some(Role::Account | Role::Password) => Some(Self::Account),
            Some(Role::StartTls | Role::CaCertificate) => Some(Self::Encryption),
            _ if spec.key == "only_trusted_certs" => Some(Self::Encryption),
            _ if spec.key == "content" => None,
            _ if spec.is_advanced || spec.value_type == FieldType::Mapping => Some(Self::Advanced),
            _ => Some(Self::Connection),
        }
    }
}

impl ResolverForm<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        let group = |group| {
            let specs = fields_of(self.kind).iter().filter(|spec| FieldGroup::for_field(spec) == Some(group));
            Group::new(specs.map(|spec| self.field(language, spec)))
        };
        let advanced = if self.kind == ResolverType::Database {
            language.say(msg::resolver_columns_and_limits)
        } else if matches!(self.kind, ResolverType::Entra | ResolverType::Scim) {
            language.say(msg::resolver_groups_attributes_and_network)
        } else {
            language.say(msg::resolver_filters_and_attributes)
        };
        let has_ca = self.values.get("CACERTIFICATE").is_some_and(|pem| !pem.is_empty());
        let table = match self.kind == ResolverType::File {
            true => vec![group(FieldGroup::Connection)],
            false => vec![
                group(FieldGroup::Connection).titled(language.say(msg::common_connection)),
                group(FieldGroup::Account)
                    .class("pair remote")
                    .titled(language.say(msg::resolver_service_account)),
                group(FieldGroup::Encryption)
                    .class("question remote")
                    .collapsible(language.say(msg::resolver_encryption), has_ca),
                group(FieldGroup::Advanced).collapsible(advanced, false),
            ],
        };
        let content = html! {
            (self.editor.not_saved(&table, self.address))
            fieldset.question disabled[self.is_read_only] { (self.editor.fields(&table)) }
            (self.footer(language))
        };
        self.editor.form(self.address, "question store", &content)
    }

    /// Renders the test result and buttons. The script replaces only this part, so a typed password is not lost.
    fn footer(&self, language: Language) -> Html {
        // An invalid name does not mean that the connection settings are wrong.
        let assume_valid = self.is_stored || self.name_and_realm.problem.is_some();
        let may_save = self.test_result.map_or(assume_valid, |result| result.allows_saving(self.kind));
        let test_passed =
            self.test_result.map_or(assume_valid, |result| matches!(result, TestResult::Success { .. }));
        let test_label = match self.test_result {
            Some(_) => language.say(msg::resolver_test_again),
            None => language.say(msg::common_test),
        };
        let save = match (test_passed, self.is_stored) {
            (true, _) => language.say(msg::common_save),
            (false, _) => language.say(msg::common_save_anyway),
        };
        html! {
            div.end #end tabindex="-1" {
                @if let Some(result) = self.test_result { (result.render(language)) }
                @if may_save { (self.name_and_realm.fields(language)) }
                div.buttons {
                    @if test_passed && may_save { button.button.main name="action" value="save" { (save) } }
                    button.button.main[!test_passed] name="action" value="try" data-end="end" { (test_label) }
                    @if !test_passed && may_save { button.button name="action" value="save" { (save) } }
                }
                @if !may_save && self.test_result.is_none() {
                    p.soft.small { (language.say(msg::resolver_previews_five_users_nothing)) }
                }
            }
        }
    }

    fn field(&self, language: Language, spec: &fields::Field) -> Field<'static> {
        let label = |value| choice_label(language, spec.key, value);
        let control = match spec.value_type == FieldType::Switch {
            // The first option stands in for an empty value.
            true if spec.default_value() == "False" => Control::either(label("False"), label("True")),
            true => Control::of(FieldType::Choice(&["True", "False"]), label),
            false => Control::of(spec.value_type, label),
        };
        let (label, mut help) = (language.say(spec.label), language.say(spec.help));
        if self.kind == ResolverType::ActiveDirectory && spec.role == Some(Role::Account) {
            help = language.say(msg::resolver_for_example_otp_corp);
        }
        let value = self.values.get(spec.key).map_or(spec.default_value(), String::as_str);
        let is_stored_password = spec.role == Some(Role::Password) && self.has_password;
        Field {
            placeholder: if is_stored_password { language.say(msg::common_stored) } else { "" },
            // Browsers cannot show a validation error for a required field inside a collapsed section.
            is_required: (spec.presence == Presence::Required && !spec.is_advanced && !spec.is_secret())
                || spec.key == "Table",
            ..Field::new(spec.key, label, control).value(value).help(help)
        }
    }
}

fn choice_label(language: Language, name: &str, value: &'static str) -> &'static str {
    match (name, value) {
        ("EnforceTLS", "False") => language.say(msg::resolver_no_passwords_sent_in),
        ("only_trusted_certs", "False") => language.say(msg::resolver_no_server_could_impersonated),
        (_, "nested") => language.say(msg::resolver_search_groups_including_nested),
        (_, "direct") => language.say(msg::resolver_search_direct_groups_only),
        (_, "attribute") => language.say(msg::resolver_read_only_users_groups),
        (_, "True") => language.say(msg::resolver_yes),
        (_, "False") => language.say(msg::resolver_no),
        (_, "postgresql") => "PostgreSQL",
        (_, "mysql") => "MySQL, MariaDB",
        (_, "sqlite") => "SQLite",
        _ => value,
    }
}

#[cfg(test)]
mod tests {
    use tessera_core::resolver::failure::{FailureCause, ResolverFailure};

    use super::*;
    use crate::admin::resolvers::test_result::SampleUser;

    fn page(is_stored: bool, test_result: Option<&TestResult>) -> String {
        let placement = NameAndRealm { realms: Some(vec!["office".to_owned()]), ..NameAndRealm::default() };
        let form = ResolverForm {
            kind: ResolverType::File,
            address: "/manage/stores/new?kind=passwd",
            values: &FieldValues::from([("fileName".to_owned(), "/etc/<users>".to_owned())]),
            has_password: false,
            is_stored,
            is_read_only: false,
            test_result,
            name_and_realm: &placement,
            editor: &Editor::with_input(&[]),
        };
        form.render(Language::En).into_string()
    }

    #[test]
    fn form_does_not_overwrite_stored_file_contents() {
        let page = page(true, None);
        assert!(page.contains("name=\"fileName\"") && !page.contains("name=\"content\""));
    }

    #[test]
    fn new_resolver_must_be_tested_before_saving() {
        let success = TestResult::Success {
            sample: vec![SampleUser { login: "alice".to_owned(), ..SampleUser::default() }],
            count: 412,
            note: String::new(),
            is_unencrypted: false,
        };
        let failure = TestResult::Failure(ResolverFailure::new(FailureCause::FileNotFound, "no such file"));
        let may_save = |page: &str| page.contains("value=\"save\"") && page.contains("name=\"realm\"");
        assert!(!may_save(&page(false, None)));
        let test_result = page(false, Some(&success));
        assert!(
            may_save(&test_result)
                && test_result.contains("412 users")
                && test_result.contains("<td>alice</td>")
        );
        assert!(!may_save(&page(false, Some(&failure))));
        assert!(may_save(&page(true, None)));
        assert!(test_result.contains("/etc/&lt;users&gt;"));
    }
}
