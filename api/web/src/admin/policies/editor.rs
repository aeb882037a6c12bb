//! Renders the policy editor: a guided form, a dry run and raw text fields. Editing a raw field overrides the form.

use tessera_core::configuration::Configuration;
use tessera_core::decide::impact::Impact;
use tessera_core::decide::system::doctor::Finding;
use tessera_core::decide::system::policy::{LostRights, PolicyField, PolicyPreview};
use tessera_core::policy::nondefault_otp_parameters::nondefault_otp_actions;
use tessera_core::policy::{PolicyFields, Scope};

use super::action_input::{Action, actions, available_actions, value_input};
use super::action_labels::{Sentence, action_sentence};
use super::condition_labels::{
    condition_labels, defaults_to_all_users, is_admin_scope, is_wildcard, time_window_presets,
};
use super::draft::{Draft, FieldError, OTHER_OPTION, actions_of};
use super::dry_run::DryRun;
use super::view::{self, status_badge, title, url};
use super::{NEW_POLICY_PATH, lost_rights};
use crate::admin::context::AdminContext;
use crate::admin::forms::switch_value;
use crate::components::{GroupPicker, impact, select_field, text, user_realms};
use crate::prelude::*;

/// A concurrent change by another administrator.
#[derive(Clone, Debug, Default)]
pub(crate) struct EditConflict {
    pub(crate) is_deleted: bool,
    /// Name, stored value and form value of each field that differs.
    pub(crate) differences: Vec<(&'static str, String, String)>,
}

/// Why the form is shown again instead of being saved.
#[derive(Default)]
pub(crate) struct SaveError {
    pub(crate) problem: Option<String>,
    pub(crate) conflict: Option<EditConflict>,
    pub(crate) lost_rights: LostRights,
    pub(crate) impact: Option<Impact>,
}

pub(crate) struct Editor<'a> {
    pub(crate) ctx: &'a AdminContext,
    pub(crate) configuration: &'a Configuration,
    pub(crate) draft: &'a Draft,
    pub(crate) preview: &'a PolicyPreview,
    pub(crate) save_error: &'a SaveError,
    pub(crate) groups: GroupPicker,
    pub(crate) warnings: Vec<Finding>,
    /// The action that confirming the impact submits.
    pub(crate) pending_action: &'a str,
}

impl Editor<'_> {
    fn url(&self) -> String {
        if self.draft.is_new { NEW_POLICY_PATH.to_owned() } else { url(self.preview.policy.name.as_str()) }
    }

    fn fields(&self) -> &PolicyFields {
        &self.preview.policy.fields
    }

    pub(crate) fn render(&self) -> Html {
        let (language, actions) = (self.ctx.language, actions(&self.preview.policy));
        let added_index = actions.len().checked_sub(1).filter(|_| self.draft.has_new_action);
        let SaveError { problem, conflict, lost_rights: lost, impact } = self.save_error;
        html! {
            form.rule #rule method="post" action=(self.url()) data-draft="answer texts" {
                // Pressing Enter in a field activates the form's first button.
                button.hidden name="action" value="look" data-draft="answer texts" tabindex="-1" aria-hidden="true" {}
                (hidden_input("csrf_token", &self.ctx.csrf))
                (hidden_input("seen", &self.draft.original))
                (self.header(language))
                (alert(problem.as_deref()))
                @if let Some(found) = impact {
                    (impact::confirmation(language, found, &html! { @if found.needs_review() && lost.is_empty() {
                        button.button.stop name="action" value=(self.pending_action) { (language.say(msg::common_save_anyway)) }
                    } }))
                }
                (lost_rights::confirmation(language, lost))
                @if let Some(version) = conflict { (self.conflict_note(language, version)) }
                div {
                    (self.condition_inputs(language))
                    ul.sentences { @for (index, action) in actions.iter().enumerate() {
                        (self.render_action_sentence(language, index, action, added_index == Some(index))) } }
                    (self.offers(language, actions.is_empty()))
                }
                (self.app_warning(language))
                (self.dry_run_panel(language))
                details.raw #as-text open[self.has_raw_field_errors()] {
                    summary { (language.say(msg::common_edit_as_text)) }
                    div #texts { (self.raw_fields(language)) }
                }
                (self.buttons(language))
            }
        }
    }

    fn app_warning(&self, language: Language) -> Html {
        if nondefault_otp_actions(&self.fields().scope, &self.fields().action).is_empty() {
            return Html::default();
        }
        let title = language.say(msg::policy_not_every_app_supports);
        Note::new(Tone::Warn, title, language.say(msg::authenticator_microsoft_authenticator_and_some))
            .inline()
    }

    fn header(&self, language: Language) -> Html {
        let (name, active) = (self.preview.policy.name.as_str(), self.fields().active);
        html! {
            header.head {
                @if self.draft.is_new {
                    h1 { (language.say(msg::common_new_policy)) }
                    label.soft for="name" { (language.say(msg::common_name)) }
                    input.input.code.short #name name="name" value=(name) maxlength="255"
                        autocomplete="off" autocapitalize="none" spellcheck="false";
                } @else {
                    h1 { (title(language, &self.preview.policy)) " " span.code.soft { (name) } }
                    // A draft under review may have another status than the stored policy.
                    @if self.save_error.impact.is_none() { (status_badge(language, active)) }
                }
            }
            (self.field_errors(&PolicyField::Name, ""))
        }
    }

    fn field_errors(&self, field: &PolicyField, label: &str) -> Html {
        html! {
            @for error in self.draft.errors.iter().filter(|error| error.field.as_ref() == Some(field)) {
                p.problem { @if !label.is_empty() { (label) ": " } (error.reason) }
            }
        }
    }

    /// Returns true if an error can only be shown next to a raw field.
    fn has_raw_field_errors(&self) -> bool {
        let is_raw_field = |error: &FieldError| {
            matches!(error.field, Some(PolicyField::Scope | PolicyField::Active | PolicyField::Actions))
        };
        self.draft.errors.iter().any(is_raw_field)
            && !(self.draft.is_new && actions_of(&self.preview.policy).is_empty())
    }

    fn condition_inputs(&self, language: Language) -> Html {
        let PolicyFields { scope, user, client, .. } = self.fields();
        let labels = condition_labels(language, scope);
        let user: &str = if defaults_to_all_users(scope) && &**user == "*" { "" } else { user };
        let client: &str = if is_wildcard(client) { "" } else { client };
        let [users, addresses] = [language.say(msg::common_users), language.say(msg::common_addresses)];
        html! {
            p.sentence {
                (labels.user)
                (inline_input("who", user, labels.user_placeholder, users))
                @if let Some(before) = labels.realm { (before) (self.realm(language)) }
                @if let Some(before) = labels.client { (before) (inline_input("from", client, labels.client_placeholder, addresses)) }
                " " (self.time(language)) (labels.end)
            }
            p.soft.small {
                @if self.preview.policy.role.is_some() {
                    (language.say(msg::policy_policy_part_role))
                    a href="/manage/administrators" { (language.say(msg::policy_manage_roles)) }
                } @else {
                    (language.say(msg::policy_enter_usernames_or_directory))
                    span.code { "group:vpn" } ". "
                    (self.groups.suggestions(language, "who-options", true))
                }
            }
            datalist #from-options { @for client in &self.configuration.radius_clients { option value=(client.name) { (client.addresses().join(", ")) } } }
            (self.field_errors(&PolicyField::User, users))
            (self.field_errors(&PolicyField::Realm, language.say(msg::common_realm)))
            (self.field_errors(&PolicyField::Client, addresses))
            (self.field_errors(&PolicyField::Time, language.say(msg::common_time)))
            p.soft.small {
                (language.say(msg::policy_times_in_policies_use))
                a href="/manage/settings#policy_time_zone" { (language.say(msg::policy_clusters_time_zone)) } "."
            }
        }
    }

    fn realm(&self, language: Language) -> Html {
        let mut options = vec![("*", language.say(msg::policy_any_realm))];
        options.extend(user_realms(self.configuration).map(|realm| (realm, realm)));
        let texts = [msg::common_realm, msg::policy_these_realms, msg::policy_office_partners];
        dropdown_or_text_field(language, "where", &options, &self.fields().realm, texts)
    }

    fn time(&self, language: Language) -> Html {
        let time: &str = if is_wildcard(&self.fields().time) { "* * * * * *;" } else { &self.fields().time };
        let texts = [msg::common_time, msg::policy_at_these_times, msg::policy_minute_hour_day_month];
        dropdown_or_text_field(language, "when", &time_window_presets(language), time, texts)
    }

    fn render_action_sentence(
        &self,
        language: Language,
        index: usize,
        action: &Action,
        has_focus: bool,
    ) -> Html {
        let Action { name, value, description, .. } = action;
        let id = format!("do.{index}.{name}");
        let sentence = Sentence::for_action(language, &self.fields().scope, name, value);
        let has_labels = sentence.as_ref().is_some_and(|sentence| !sentence.values.is_empty());
        let Sentence { before, after, values } = sentence.unwrap_or_else(|| Sentence {
            before: format!("{name} "),
            after: String::new(),
            values: Vec::new(),
        });
        html! {
            li {
                p.sentence {
                    (before) (value_input(language, &id, action, &values, has_focus)) (after) "."
                    button.button.round name="drop" value=(index) data-draft="rule"
                        aria-label=(say!(language, policy_remove_name, name)) { (Icon::CROSS) }
                }
                @if !action.has_effect {
                    p.problem { (language.say(msg::policy_rule_no_effect_and)) }
                }
                (self.field_errors(&PolicyField::Action(name.as_str().into()), ""))
                p.soft.small {
                    span.code { (name) }
                    @if !has_labels { " · " span lang="en" { (description) } }
                }
            }
        }
    }

    fn matches_query(&self, language: Language, action: &Action) -> bool {
        let Action { name, value, description, .. } = action;
        let text =
            format!("{name} {description} {}", action_sentence(language, &self.fields().scope, name, value))
                .to_lowercase();
        self.draft.action_query.to_lowercase().split_whitespace().all(|word| text.contains(word))
    }

    /// Renders the actions that can still be added to the policy. Those with a sentence template come first.
    fn offers(&self, language: Language, is_open: bool) -> Html {
        let has_label = |action: &&Action| {
            Sentence::for_action(language, &self.fields().scope, &action.name, &action.value).is_some()
        };
        let available = available_actions(&self.preview.policy);
        let matching = available.iter().filter(|action| self.matches_query(language, action));
        let (mut choices, others): (Vec<&Action>, Vec<&Action>) = matching.partition(has_label);
        choices.extend(others);
        html! {
            details.offers #more open[is_open || !self.draft.action_query.is_empty()] {
                summary { (Icon::PLUS) (language.say(msg::policy_add_another_rule)) }
                input.input type="search" name="find" value=(self.draft.action_query) data-draft="offers" autocomplete="off"
                    aria-label=(language.say(msg::policy_search_rules))
                        placeholder=(language.say(msg::policy_search_by_name_or));
                ul #offers {
                    @for action in &choices { (self.action_option(language, action)) }
                    @if choices.is_empty() { li.soft { (language.say(msg::policy_no_matching_rules)) } }
                }
            }
        }
    }

    fn action_option(&self, language: Language, action: &Action) -> Html {
        let Action { name, value, description, .. } = action;
        let label = action_sentence(
            language,
            &self.fields().scope,
            name,
            if value.is_empty() { OTHER_OPTION } else { value },
        );
        let has_label = Sentence::for_action(language, &self.fields().scope, name, value).is_some();
        html! {
            li {
                button.plain name="add" value=(name) data-draft="rule" {
                    @if has_label { b { (label) } " " span.code.soft { (name) } } @else { b.code { (name) } }
                }
                @if !has_label { span.soft lang="en" { (description) } }
            }
        }
    }

    fn dry_run_panel(&self, language: Language) -> Html {
        let Draft { user, client, .. } = self.draft;
        let user_label = if is_admin_scope(&self.fields().scope) { "eve" } else { "bob@office" };
        html! {
            section.card.try-out aria-labelledby="try" {
                h2 #try { (language.say(msg::policy_test_before_saving)) }
                div.pair {
                    (field("try_user", language.say(msg::common_user), "", None,
                        &html! { input.input #try_user name="try_user" value=(user) placeholder=(user_label)
                            autocomplete="off" autocapitalize="none" spellcheck="false"; }))
                    (field("try_client", language.say(msg::policy_client_ip_label), "", None,
                        &html! { input.input #try_client name="try_client" value=(client) placeholder="10.4.2.17"
                            autocomplete="off" spellcheck="false"; }))
                }
                div #answer aria-live="polite" {
                    @for finding in &self.warnings {
                        @let fix = language.localize(&finding.fix).replace('`', "");
                        (Note::new(Tone::Warn, &language.localize(&finding.message), &fix).inline())
                    }
                    (DryRun { draft: self.draft, result: self.preview }.render(language))
                }
            }
        }
    }

    /// Renders the raw fields, with hidden copies of their values so that edits can be detected.
    fn raw_fields(&self, language: Language) -> Html {
        let PolicyFields { scope, action, user, realm, client, time, active } = self.fields();
        let say = |text| language.say(text);
        let scopes = Scope::ALL.map(|scope| (scope.name(), scope.name()));
        let active = switch_value(*active);
        let raw_field = |name: &str, help: &str, target: &PolicyField, value: &str| {
            let reason = self.draft.errors.iter().find(|error| error.field.as_ref() == Some(target));
            let id = format!("t.{name}");
            field(&id, name, help, reason.map(|error| error.reason.as_str()), &text(&id, "text", value))
        };
        let action_error = self.draft.errors.iter().find(|error| error.field == Some(PolicyField::Actions));
        html! {
            (field("t.scope", "scope", say(msg::policy_part_system_policy_applies), None, &dropdown("t.scope", &scopes, scope)))
            (field("t.action", "action", say(msg::policy_comma_separated_actions_such),
                action_error.map(|error| error.reason.as_str()),
                &html! { textarea.input.code name="t.action" id="t.action" rows="2" spellcheck="false" { (&**action) } }))
            (raw_field("user", say(msg::policy_comma_separated_usernames_use), &PolicyField::User, user))
            (raw_field("realm", say(msg::policy_comma_separated_realms_use), &PolicyField::Realm, realm))
            (raw_field("client", say(msg::policy_comma_separated_ip_addresses), &PolicyField::Client, client))
            (raw_field("time", say(msg::policy_minute_hour_day_month_weekday), &PolicyField::Time, time))
            (select_field("t.active", "active", &[("True", "True"), ("False", "False")], active))
            @for (name, value) in view::columns(self.fields()) { (hidden_input(&format!("s.{name}"), value)) }
        }
    }

    fn buttons(&self, language: Language) -> Html {
        let (name, active) = (self.preview.policy.name.as_str(), self.fields().active);
        let (switch, text) = match active {
            true => ("off", language.say(msg::common_disable)),
            false => ("on", language.say(msg::common_enable)),
        };
        html! {
            footer.buttons {
                button.button.main name="action" value="save" { (language.say(msg::common_save)) }
                button.button name="action" value="impact" { (language.say(msg::policy_show_impact)) }
                @if !self.draft.is_new {
                    button.button name="action" value=(switch) { (text) }
                    (button("", &format!("{}?copy={}", NEW_POLICY_PATH, url_encode(name)), None, language.say(msg::common_duplicate)))
                    (button("stop", &format!("{}?ask=remove", self.url()), None, language.say(msg::common_delete_dialog)))
                }
            }
        }
    }

    /// Renders both versions side by side. Saving again overwrites the stored version.
    fn conflict_note(&self, language: Language, conflict: &EditConflict) -> Html {
        let title = match conflict.is_deleted {
            true => language.say(msg::policy_policy_deleted_while_editing),
            false => language.say(msg::policy_policy_changed_while_editing),
        };
        let theirs = if conflict.is_deleted { view::POLICIES_PATH.to_owned() } else { self.url() };
        html! {
            div.note.warn role="alert" {
                (Icon::WARNING)
                h2 { (title) }
                p { (language.say(msg::policy_nothing_overwritten_save_again)) }
                @if !conflict.differences.is_empty() {
                    table.versions {
                        thead { tr { th {} th { (language.say(msg::policy_current)) } th { (language.say(msg::policy_yours)) } } }
                        tbody {
                            @for (name, stored, submitted) in &conflict.differences { tr { th.code { (name) } td.code { (stored) }
                                td.code { (submitted) } } }
                        }
                    }
                }
                div.buttons { (button("", &theirs, None, language.say(msg::policy_discard_my_changes))) }
            }
        }
    }
}

fn inline_input(name: &str, value: &str, hint: &str, label: &str) -> Html {
    let size = value.chars().count().max(hint.chars().count()).clamp(4, 32);
    html! {
        input.blank name=(name) value=(value) placeholder=(hint) aria-label=(label) size=(size) list={ (name) "-options" }
            autocomplete="off" autocapitalize="none" spellcheck="false";
    }
}

/// Renders a menu with a text input that appears when "other" is selected. The input's name is the plural of the menu's.
fn dropdown_or_text_field(
    language: Language,
    menu: &str,
    options: &[(&str, &str)],
    current: &str,
    texts: [Label; 3],
) -> Html {
    let [label, other, hint] = texts.map(|text| language.say(text));
    let is_known = options.iter().any(|(value, _)| *value == current);
    html! {
        select.blank name=(menu) aria-label=(label) {
            @for (value, name) in options { option value=(value) selected[*value == current] { (name) } }
            option value=(OTHER_OPTION) selected[!is_known] { (other) }
        }
        input.blank.other name={ (menu) "s" } value=(if is_known { "" } else { current }) placeholder=(hint) aria-label=(label)
            size=(hint.chars().count().clamp(8, 36)) autocomplete="off" autocapitalize="none" spellcheck="false";
    }
}
