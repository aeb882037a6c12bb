//! The form that creates, tests and edits a resolver.

use std::ops::ControlFlow;

use tessera_core::configuration::fields::{Field as Spec, FieldType, Presence, Role, by_role};
use tessera_core::decide::impact::DraftChange;
use tessera_core::decide::users::resolver::{ResolverView, SetResolver, TestResolverDraft};
use tessera_core::record::Key;

use super::fields::{self, FieldValues, fields_of};
use super::realm_assignment::{self, NameAndRealm};
use super::test_result::{SampleUser, TestResult};
use super::view::{ResolverType, form_url};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::{Control, Editor, Field, Group};
use crate::components::extract_refusal;
use crate::prelude::*;

pub(super) struct EditPage {
    kind: ResolverType,
    /// The current name; `None` for a new resolver.
    current_name: Option<String>,
    has_realm: bool,
    is_read_only: bool,
    /// The initial field values.
    values: FieldValues,
    has_password: bool,
}

impl EditPage {
    /// Starts with the values of `from`, or else with the type's preset.
    pub(super) fn new(kind: ResolverType, from: Option<&ResolverView>) -> Self {
        let values = from.map_or_else(|| fields::preset(kind), |view| fields::shown(&view.data));
        Self { kind, current_name: None, has_realm: false, is_read_only: false, values, has_password: false }
    }

    pub(super) fn from_view(
        view: &ResolverView,
        kind: ResolverType,
        has_realm: bool,
        ctx: &AdminContext,
    ) -> Self {
        let account = by_role(fields_of(kind), Role::Account).and_then(|field| view.data.get(field.key));
        Self {
            kind,
            current_name: Some(view.name.clone()),
            has_realm,
            is_read_only: view.readonly || !ctx.may_write(),
            values: fields::shown(&view.data),
            has_password: kind == ResolverType::Scim || account.is_some_and(|name| !name.is_empty()),
        }
    }

    pub(super) async fn handle_form(
        &self,
        call: &Call,
        ctx: &AdminContext,
        mut editor: Editor,
    ) -> Result<ControlFlow<Reply, Html>, Failure> {
        let stored = self.current_name.as_deref();
        let mut placement =
            realm_assignment::name_and_realm_fields(call, self.kind, stored, self.has_realm).await?;
        let test_result = match call.params.text("action") {
            Some("try") => Some(self.test(call).await?),
            Some("save") => match Box::pin(self.save(call, ctx, &editor)).await {
                Ok(reply) => return Ok(ControlFlow::Break(reply)),
                Err(failure) => {
                    let refusal = extract_refusal(failure)?;
                    editor.refusal = Some(refusal.clone()).filter(Refusal::is_stale);
                    placement.problem = realm_assignment::name_or_realm_problem(ctx.language, &refusal);
                    (placement.problem.is_none() && !editor.is_stale()).then(|| TestResult::from(&refusal))
                }
            },
            _ => None,
        };
        Ok(ControlFlow::Continue(self.render(&editor, &placement, test_result.as_ref())))
    }

    fn definition(&self, params: &Params) -> Result<SetResolver, Refusal> {
        Ok(SetResolver {
            name: params.get_owned("name").map(|name| name.trim().to_owned()),
            kind: Some(fields::type_name(self.kind).to_owned()),
            previous_name: self.current_name.clone(),
            readonly: None,
            parameters: fields::to_parameters(&self.values, params)?,
        })
    }

    async fn test(&self, call: &Call) -> Result<TestResult, Failure> {
        let definition = match self.definition(&call.params) {
            Ok(definition) => definition,
            Err(refusal) => return Ok(TestResult::from(&refusal)),
        };
        let is_plaintext = is_unencrypted(&definition);
        Ok(match call.run_as_action("admin/testresolver", TestResolverDraft(definition)).await {
            Ok(Ok(sample)) => TestResult::Success {
                sample: sample
                    .first
                    .iter()
                    .map(|user| SampleUser::new(&user.login, &user.attributes))
                    .collect(),
                count: sample.users,
                note: sample.problem,
                is_unencrypted: is_plaintext,
            },
            Ok(Err(error)) => TestResult::Failure(error),
            Err(failure) => TestResult::from(&extract_refusal(failure)?),
        })
    }

    async fn save(&self, call: &Call, ctx: &AdminContext, editor: &Editor) -> Result<Reply, Failure> {
        let definition = self.definition(&call.params)?;
        let name = definition.name.clone().unwrap_or_default();
        let record = Key::Resolver(self.current_name.as_deref().unwrap_or(&name).into());
        let submission = editor.submission(definition, vec![record], self.current_name.is_none());
        let realm = match realm_assignment::selected_realm(call).await {
            Ok(realm) => realm,
            // A repeated submission finds the name of its new realm taken.
            Err(failure) => match call.run_as_action("config/preview", DraftChange(submission.clone())).await
            {
                Ok((previewed, _)) if previewed.reply.is_none() => None,
                Ok(_) | Err(_) => return Err(failure),
            },
        };
        call.run_as_action("system/setResolver", submission).await?;
        let is_new = self.current_name.is_none();
        let flash = Flash::new(if is_new { "create" } else { "save" }, &name);
        realm_assignment::finish(call, ctx, realm, flash, is_new).await
    }
}

/// Returns true if passwords would be sent to the directory unencrypted.
fn is_unencrypted(definition: &SetResolver) -> bool {
    let text = |name: &str| definition.parameters.get(name).map_or("", String::as_str);
    text("EnforceTLS") == "False" && text("LDAPURI").split(',').any(|uri| uri.trim().starts_with("ldap://"))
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
    fn for_field(spec: &Spec) -> Option<Self> {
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

impl EditPage {
    fn render(&self, editor: &Editor, placement: &NameAndRealm, test_result: Option<&TestResult>) -> Html {
        let (language, address) = (editor.language, &form_url(self.kind, self.current_name.as_deref()));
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
            (editor.not_saved(&table, address))
            fieldset.question disabled[self.is_read_only] { (editor.fields(&table)) }
            (self.footer(language, placement, test_result))
        };
        editor.form(address, "question store", &content)
    }

    /// Renders the test result and buttons. The script replaces only this part, so a typed password is not lost.
    fn footer(&self, language: Language, placement: &NameAndRealm, test_result: Option<&TestResult>) -> Html {
        // An invalid name does not mean that the connection settings are wrong.
        let assume_valid = self.current_name.is_some() || placement.problem.is_some();
        let may_save = test_result.map_or(assume_valid, |result| result.allows_saving(self.kind));
        let test_passed =
            test_result.map_or(assume_valid, |result| matches!(result, TestResult::Success { .. }));
        let test_label = match test_result {
            Some(_) => language.say(msg::resolver_test_again),
            None => language.say(msg::common_test),
        };
        let save = language.say(if test_passed { msg::common_save } else { msg::common_save_anyway });
        html! {
            div.end #end tabindex="-1" {
                @if let Some(result) = test_result { (result.render(language)) }
                @if may_save { (placement.fields(language)) }
                div.buttons {
                    @if test_passed && may_save { button.button.main name="action" value="save" { (save) } }
                    button.button.main[!test_passed] name="action" value="try" data-end="end" { (test_label) }
                    @if !test_passed && may_save { button.button name="action" value="save" { (save) } }
                }
                @if !may_save && test_result.is_none() {
                    p.soft.small { (language.say(msg::resolver_previews_five_users_nothing)) }
                }
            }
        }
    }

    fn field(&self, language: Language, spec: &Spec) -> Field<'static> {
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

    fn page(is_stored: bool, test_result: Option<&TestResult>) -> String {
        let placement = NameAndRealm { realms: Some(vec!["office".to_owned()]), ..NameAndRealm::default() };
        let form = EditPage {
            current_name: is_stored.then(|| "files".to_owned()),
            values: FieldValues::from([("fileName".to_owned(), "/etc/<users>".to_owned())]),
            ..EditPage::new(ResolverType::File, None)
        };
        form.render(&Editor::with_input(&[]), &placement, test_result).into_string()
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
