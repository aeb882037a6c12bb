//! Renders the resolver form and its connection test.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_core::configuration::fields::{Field, FieldType, Presence, Role};

use crate::admin::field_translations;
use crate::admin::resolvers::fields::{FieldValues, fields_of};
use crate::admin::resolvers::test_result::{NameAndRealm, TestResult};
use crate::admin::resolvers::view::ResolverType;
use crate::components::form::dropdown;
use crate::components::{Form, field};

#[derive(Clone, Debug)]
pub(crate) struct ResolverForm<'a> {
    pub(crate) kind: ResolverType,
    pub(crate) address: &'a str,
    /// Never contains secrets.
    pub(crate) values: &'a FieldValues,
    pub(crate) has_password: bool,
    /// Whether a submitted password must be re-entered, since it is never echoed.
    pub(crate) needs_password: bool,
    pub(crate) is_stored: bool,
    pub(crate) is_read_only: bool,
    pub(crate) test_result: Option<&'a TestResult>,
    pub(crate) name_and_realm: &'a NameAndRealm,
    pub(crate) csrf: &'a str,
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
    fn for_field(spec: &Field) -> Option<Self> {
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
            html! { @for spec in specs { (self.field(language, spec)) } }
        };
        let advanced = if self.kind == ResolverType::Database {
            language.say("Columns and limits", "Spalten und Limits")
        } else if matches!(self.kind, ResolverType::Entra | ResolverType::Scim) {
            language.say("Groups, attributes and network", "Gruppen, Attribute und Netzwerk")
        } else {
            language.say("Filters and attributes", "Filter und Attribute")
        };
        let has_ca = self.values.get("CACERTIFICATE").is_some_and(|pem| !pem.is_empty());
        let fields = html! {
            @if self.kind == ResolverType::File { (group(FieldGroup::Connection)) } @else {
                fieldset.step {
                    legend { (language.say("Connection", "Verbindung")) }
                    (group(FieldGroup::Connection))
                }
                fieldset.step.remote {
                    legend { (language.say("Service account", "Dienstkonto")) }
                    div.pair { (group(FieldGroup::Account)) }
                }
                details.remote open[has_ca] {
                    summary { (language.say("Encryption", "Verschlüsselung")) }
                    (group(FieldGroup::Encryption))
                }
                details { summary { (advanced) } (group(FieldGroup::Advanced)) }
            }
        };
        let content = html! {
            fieldset.question disabled[self.is_read_only] { (fields) }
            (self.footer(language))
        };
        Form { action: self.address, csrf: self.csrf }.wrap("question store", &content)
    }

    /// Renders the test result and buttons. The script replaces only this part, so a typed password is not lost.
    fn footer(&self, language: Language) -> Html {
        // An invalid name does not mean that the connection settings are wrong.
        let assume_valid = self.is_stored || self.name_and_realm.problem.is_some();
        let may_save = self.test_result.map_or(assume_valid, |result| result.allows_saving(self.kind));
        let test_passed =
            self.test_result.map_or(assume_valid, |result| matches!(result, TestResult::Success { .. }));
        let test_label = match self.test_result {
            Some(_) => language.say("Test again", "Noch einmal testen"),
            None => language.say("Test", "Testen"),
        };
        let save = match (test_passed, self.is_stored) {
            (true, _) => language.say("Save", "Speichern"),
            (false, _) => language.say("Save anyway", "Trotzdem speichern"),
        };
        html! {
            div.end #end tabindex="-1" {
                @if let Some(result) = self.test_result { (result.render(language)) }
                @if may_save { (self.name_and_realm.fields(language)) }
                @if may_save && self.needs_password {
                    p.problem { (language.say("Enter the password above again. It is never sent back to the browser.", "Geben Sie oben das Passwort noch einmal ein: Es wird nie an den Browser zurückgesendet.")) }
                }
                div.buttons {
                    @if test_passed && may_save { button.button.main name="action" value="save" { (save) } }
                    button.button.main[!test_passed] name="action" value="try" data-end="end" { (test_label) }
                    @if !test_passed && may_save { button.button name="action" value="save" { (save) } }
                }
                @if !may_save && self.test_result.is_none() {
                    p.soft.small { (language.say("Previews five users. Nothing is saved yet.", "Zeigt fünf Benutzer als Vorschau. Es wird noch nichts gespeichert.")) }
                }
            }
        }
    }

    fn field(&self, language: Language, spec: &Field) -> Html {
        let name = spec.key;
        let value = self.values.get(name).map_or(spec.default_value(), String::as_str);
        let input = match spec.value_type {
            FieldType::Text | FieldType::Number => {
                // Browsers cannot show a validation error for a required field inside a collapsed section.
                let is_required =
                    (spec.presence == Presence::Required && !spec.is_advanced) || name == "Table";
                html! { input.input name=(name) id=(name) value=(value) autocapitalize="none" spellcheck="false" required[is_required]; }
            }
            FieldType::Multiline | FieldType::Mapping | FieldType::Json => html! {
                textarea.input.code name=(name) id=(name) rows=(value.lines().count().clamp(3, 8)) spellcheck="false" { (value) }
            },
            FieldType::Secret => {
                let is_password = spec.role == Some(Role::Password);
                let stored =
                    if is_password && self.has_password { language.say("stored", "gespeichert") } else { "" };
                html! { input.input type="password" name=(name) id=(name) placeholder=(stored) autocomplete="new-password" autofocus[is_password && self.needs_password]; }
            }
            FieldType::Switch if spec.default_value() == "False" => {
                choice_dropdown(language, name, &["False", "True"], value)
            }
            FieldType::Switch => choice_dropdown(language, name, &["True", "False"], value),
            FieldType::Choice(choices) => choice_dropdown(language, name, choices, value),
        };
        let (label, mut help) = field_translations::resolver(language, spec);
        if self.kind == ResolverType::ActiveDirectory && spec.role == Some(Role::Account) {
            help = language.say(
                "For example otp@corp.example. Read access is sufficient.",
                "Zum Beispiel otp@corp.example. Lesezugriff genügt.",
            );
        }
        field(name, label, help, None, &input)
    }
}

/// Renders a dropdown, adding the stored value if it is not among `choices`.
fn choice_dropdown(language: Language, name: &str, choices: &[&str], stored: &str) -> Html {
    let label = |value| match (name, value) {
        ("EnforceTLS", "False") => {
            language.say("No (passwords are sent in plain text)", "Nein (Passwörter im Klartext)")
        }
        ("only_trusted_certs", "False") => {
            language.say("No (the server could be impersonated)", "Nein (der Server könnte gefälscht sein)")
        }
        (_, "nested") => {
            language.say("Search groups, including nested ones", "Gruppen suchen, auch verschachtelte")
        }
        (_, "direct") => language.say("Search direct groups only", "Nur direkte Gruppen suchen"),
        (_, "attribute") => {
            language.say("Read only the user’s groups attribute", "Nur das Benutzerattribut groups lesen")
        }
        (_, "True") => language.say("Yes", "Ja"),
        (_, "False") => language.say("No", "Nein"),
        (_, "postgresql") => "PostgreSQL",
        (_, "mysql") => "MySQL, MariaDB",
        (_, "sqlite") => "SQLite",
        _ => value,
    };
    let custom_choice = (!stored.is_empty() && !choices.contains(&stored)).then_some(stored);
    let options: Vec<_> =
        choices.iter().copied().chain(custom_choice).map(|value| (value, label(value))).collect();
    dropdown(name, &options, stored)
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
            needs_password: false,
            is_stored,
            is_read_only: false,
            test_result,
            name_and_realm: &placement,
            csrf: "c",
        };
        form.render(Language::English).into_string()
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
