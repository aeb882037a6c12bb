//! Renders the policy editor: a guided form, a dry run and raw text fields. Editing a raw field overrides the form.

use maud::{Html, html};
use tessera_core::configuration::radius_client::RadiusClientEntry;
use tessera_core::decide::impact::Impact;
use tessera_core::decide::system::doctor::Finding;
use tessera_core::decide::system::policy::{LostRights, PolicyField};
use tessera_core::policy::nondefault_otp_parameters::nondefault_otp_actions;
use tessera_texts::{Language, msg, say};

use super::action_labels::{Sentence, action_sentence};
use super::condition_labels::{self, condition_labels, is_wildcard, time_window_presets};
use super::condition_warnings::condition_warnings;
use super::dry_run::DryRun;
use super::model::{FieldError, Policy};
use super::view::{self, status_badge, url};
use super::{NEW_POLICY_PATH, lost_rights};
use crate::components::{
    GroupPicker, Icon, Note, Tone, alert, authenticator, button, dropdown, field, hidden_input, impact, text,
    url_encode,
};

/// The menu option that reveals a free-text input.
pub(crate) const OTHER_OPTION: &str = "…";
/// Longer values get a multi-line input.
const MAX_INLINE_LEN: usize = 60;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ValueInput {
    Switch,
    Choice(&'static [&'static str]),
    /// A number with optional bounds.
    Number(Option<(i64, i64)>),
    Text,
}

#[derive(Clone, Debug)]
pub(crate) struct Action {
    pub(crate) name: String,
    pub(crate) value: String,
    pub(crate) input: ValueInput,
    pub(crate) description: String,
    /// Whether false would have an effect in this policy. If not, it is not offered.
    pub(crate) can_be_false: bool,
    pub(crate) has_effect: bool,
}

/// A concurrent change by another administrator.
#[derive(Clone, Debug, Default)]
pub(crate) struct EditConflict {
    pub(crate) is_deleted: bool,
    /// Name, stored value and form value of each field that differs.
    pub(crate) differences: Vec<(&'static str, String, String)>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Editor<'a> {
    pub(crate) policy: &'a Policy,
    pub(crate) raw_actions: &'a str,
    pub(crate) is_new: bool,
    /// The stored policy as it was when the form was opened.
    pub(crate) original_policy: &'a str,
    pub(crate) actions: &'a [Action],
    pub(crate) available_actions: &'a [Action],
    pub(crate) action_query: &'a str,
    pub(crate) groups: &'a GroupPicker,
    pub(crate) radius_clients: &'a [RadiusClientEntry],
    pub(crate) realms: &'a [String],
    pub(crate) warnings: &'a [Finding],
    pub(crate) scopes: &'a [&'static str],
    pub(crate) errors: &'a [FieldError],
    pub(crate) problem: Option<&'a str>,
    pub(crate) impact: Option<&'a Impact>,
    /// The action that confirming the impact submits.
    pub(crate) pending_action: &'a str,
    pub(crate) conflict: Option<&'a EditConflict>,
    pub(crate) lost_rights: &'a LostRights,
    pub(crate) dry_run: &'a DryRun<'a>,
    /// Index of the action that was just added.
    pub(crate) added_index: Option<usize>,
    pub(crate) csrf: &'a str,
}

impl Editor<'_> {
    fn url(&self) -> String {
        if self.is_new { NEW_POLICY_PATH.to_owned() } else { url(&self.policy.name) }
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        html! {
            form.rule #rule method="post" action=(self.url()) data-draft="answer texts" {
                // Pressing Enter in a field activates the form's first button.
                button.hidden name="action" value="look" data-draft="answer texts" tabindex="-1" aria-hidden="true" {}
                (hidden_input("csrf_token", self.csrf))
                (hidden_input("seen", self.original_policy))
                (self.header(language))
                (alert(self.problem))
                @if let Some(found) = self.impact {
                    (impact::confirmation(language, found, &html! { @if found.needs_review() && self.lost_rights.is_empty() {
                        button.button.stop name="action" value=(self.pending_action) { (language.say(msg::common_save_anyway)) }
                    } }))
                }
                (lost_rights::confirmation(language, self.lost_rights))
                @if let Some(version) = self.conflict { (self.conflict_note(language, version)) }
                div {
                    (self.condition_inputs(language))
                    ul.sentences { @for (index, action) in self.actions.iter().enumerate() {
                        (self.render_action_sentence(language, index, action)) } }
                    (self.available_actions(language))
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
        if nondefault_otp_actions(&self.policy.scope, self.raw_actions).is_empty() {
            return Html::default();
        }
        let title = language.say(msg::policy_not_every_app_supports);
        Note::new(Tone::Warn, title, authenticator::parameter_warning(language)).inline()
    }

    fn header(&self, language: Language) -> Html {
        let Policy { name, active, .. } = self.policy;
        html! {
            header.head {
                @if self.is_new {
                    h1 { (language.say(msg::common_new_policy)) }
                    label.soft for="name" { (language.say(msg::common_name)) }
                    input.input.code.short #name name="name" value=(name) maxlength="255"
                        autocomplete="off" autocapitalize="none" spellcheck="false";
                } @else {
                    h1 { (self.policy.title(language)) " " span.code.soft { (name) } }
                    // A draft under review may have another status than the stored policy.
                    @if self.impact.is_none() { (status_badge(language, *active)) }
                }
            }
            (self.field_errors(&PolicyField::Name, ""))
        }
    }

    fn field_errors(&self, field: &PolicyField, label: &str) -> Html {
        html! {
            @for error in self.errors.iter().filter(|error| error.field.as_ref() == Some(field)) {
                p.problem { @if !label.is_empty() { (label) ": " } (error.reason) }
            }
        }
    }

    /// Returns true if an error can only be shown next to a raw field.
    fn has_raw_field_errors(&self) -> bool {
        let is_raw_field = |error: &FieldError| {
            matches!(error.field, Some(PolicyField::Scope | PolicyField::Active | PolicyField::Actions))
        };
        self.errors.iter().any(is_raw_field) && !(self.is_new && self.actions.is_empty())
    }

    fn condition_inputs(&self, language: Language) -> Html {
        let Policy { scope, user, client, .. } = self.policy;
        let labels = condition_labels(language, scope);
        let user =
            if condition_labels::defaults_to_all_users(scope) && user == "*" { "" } else { user.as_str() };
        let client = if is_wildcard(client) { "" } else { client.as_str() };
        let [users, addresses] = [language.say(msg::common_users), language.say(msg::common_addresses)];
        html! {
            p.sentence {
                (labels.user)
                (inline_input("who", user, labels.user_placeholder, users))
                @if let Some(before) = labels.realm { (before) (self.realm(language)) }
                @if let Some(before) = labels.client { (before) (inline_input("from", client, labels.client_placeholder, addresses)) }
                (labels.time) (self.time(language)) (labels.end)
            }
            p.soft.small {
                @if self.policy.role.is_some() {
                    (language.say(msg::policy_policy_part_role))
                    a href="/manage/administrators" { (language.say(msg::policy_manage_roles)) }
                } @else {
                    (language.say(msg::policy_enter_usernames_or_directory))
                    span.code { "group:vpn" } ". "
                    (self.groups.suggestions(language, "who-options", true))
                }
            }
            datalist #from-options { @for client in self.radius_clients { option value=(client.name) { (client.addresses().join(", ")) } } }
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
        let realm = self.policy.realm.as_str();
        let any = [("*".to_owned(), language.say(msg::policy_any_realm).to_owned())];
        let all = self.realms.iter().map(|realm| (realm.clone(), realm.clone()));
        let options: Vec<(String, String)> = any.into_iter().chain(all).collect();
        let other = language.say(msg::policy_these_realms);
        let hint = language.say(msg::policy_office_partners);
        dropdown_or_text_field(
            ["where", "wheres"],
            &options,
            (realm, other),
            (language.say(msg::common_realm), hint),
        )
    }

    fn time(&self, language: Language) -> Html {
        let time = self.policy.time.as_str();
        let time = if is_wildcard(time) { "* * * * * *;" } else { time };
        let options: Vec<(String, String)> = time_window_presets(language)
            .into_iter()
            .map(|(stored, name)| (stored.to_owned(), name.to_owned()))
            .collect();
        let other = language.say(msg::policy_at_these_times);
        let hint = language.say(msg::policy_minute_hour_day_month);
        dropdown_or_text_field(
            ["when", "whens"],
            &options,
            (time, other),
            (language.say(msg::common_time), hint),
        )
    }

    fn render_action_sentence(&self, language: Language, index: usize, action: &Action) -> Html {
        let Action { name, value, description, .. } = action;
        let id = format!("do.{index}.{name}");
        let sentence = Sentence::for_action(language, &self.policy.scope, name, value);
        let has_labels = sentence.as_ref().is_some_and(|sentence| !sentence.values.is_empty());
        let Sentence { before, text_after: after, values } = sentence.unwrap_or_else(|| Sentence {
            before: format!("{name} "),
            text_after: String::new(),
            values: Vec::new(),
        });
        html! {
            li {
                p.sentence {
                    (before) (value_input(language, &id, action, &values, self.added_index == Some(index))) (after) "."
                    button.button.round name="drop" value=(index) data-draft="rule"
                        aria-label=(say!(language, policy_remove_name, name)) { (Icon::Cross) }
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
            format!("{name} {description} {}", action_sentence(language, &self.policy.scope, name, value))
                .to_lowercase();
        self.action_query.to_lowercase().split_whitespace().all(|word| text.contains(word))
    }

    /// Renders the actions that can still be added to the policy. Those with a sentence template come first.
    fn available_actions(&self, language: Language) -> Html {
        let has_label = |action: &&Action| {
            Sentence::for_action(language, &self.policy.scope, &action.name, &action.value).is_some()
        };
        let matching = self.available_actions.iter().filter(|action| self.matches_query(language, action));
        let (mut choices, others): (Vec<&Action>, Vec<&Action>) = matching.partition(has_label);
        choices.extend(others);
        html! {
            details.offers #more open[self.actions.is_empty() || !self.action_query.is_empty()] {
                summary { (Icon::Plus) (language.say(msg::policy_add_another_rule)) }
                input.input type="search" name="find" value=(self.action_query) data-draft="offers" autocomplete="off"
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
            &self.policy.scope,
            name,
            if value.is_empty() { OTHER_OPTION } else { value },
        );
        let has_label = Sentence::for_action(language, &self.policy.scope, name, value).is_some();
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
        let DryRun { user, client, .. } = self.dry_run;
        let user_label =
            if condition_labels::is_admin_scope(&self.policy.scope) { "eve" } else { "bob@office" };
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
                    (condition_warnings(language, self.warnings))
                    (self.dry_run.render(language, self.policy, self.errors))
                }
            }
        }
    }

    /// Renders the raw fields, with hidden copies of their values so that edits can be detected.
    fn raw_fields(&self, language: Language) -> Html {
        let Policy { scope, user, realm, client, time, active, .. } = self.policy;
        let say = |text| language.say(text);
        let scopes: Vec<(&str, &str)> = self.scopes.iter().map(|scope| (*scope, *scope)).collect();
        let active = if *active { "True" } else { "False" };
        let raw_field = |name: &str, help: &str, target: &PolicyField, value: &str| {
            let reason = self.errors.iter().find(|error| error.field.as_ref() == Some(target));
            let id = format!("t.{name}");
            field(&id, name, help, reason.map(|error| error.reason.as_str()), &text(&id, "text", value))
        };
        let actions = self.errors.iter().find(|error| error.field == Some(PolicyField::Actions));
        let originals: [(&str, &str); 7] = [
            ("scope", scope),
            ("action", self.raw_actions),
            ("user", user),
            ("realm", realm),
            ("client", client),
            ("time", time),
            ("active", active),
        ];
        html! {
            (field("t.scope", "scope", say(msg::policy_part_system_policy_applies), None, &dropdown("t.scope", &scopes, scope)))
            (field("t.action", "action", say(msg::policy_comma_separated_actions_such),
                actions.map(|error| error.reason.as_str()),
                &html! { textarea.input.code name="t.action" id="t.action" rows="2" spellcheck="false" { (self.raw_actions) } }))
            (raw_field("user", say(msg::policy_comma_separated_usernames_use), &PolicyField::User, user))
            (raw_field("realm", say(msg::policy_comma_separated_realms_use), &PolicyField::Realm, realm))
            (raw_field("client", say(msg::policy_comma_separated_ip_addresses), &PolicyField::Client, client))
            (raw_field("time", say(msg::policy_minute_hour_day_month_weekday), &PolicyField::Time, time))
            (field("t.active", "active", "", None, &dropdown("t.active", &[("True", "True"), ("False", "False")], active)))
            @for (name, value) in originals { (hidden_input(&format!("s.{name}"), value)) }
        }
    }

    fn buttons(&self, language: Language) -> Html {
        let Policy { name, active, .. } = self.policy;
        let (switch, text) = match active {
            true => ("off", language.say(msg::common_disable)),
            false => ("on", language.say(msg::common_enable)),
        };
        html! {
            footer.buttons {
                button.button.main name="action" value="save" { (language.say(msg::common_save)) }
                button.button name="action" value="impact" { (language.say(msg::policy_show_impact)) }
                @if !self.is_new {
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
                (Icon::Warning)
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

/// Renders a menu with a text input that appears when "other" is selected.
fn dropdown_or_text_field(
    [menu, field]: [&str; 2],
    options: &[(String, String)],
    (current, other): (&str, &str),
    (label, hint): (&str, &str),
) -> Html {
    let is_known = options.iter().any(|(value, _)| value == current);
    html! {
        select.blank name=(menu) aria-label=(label) {
            @for (value, name) in options { option value=(value) selected[value == current] { (name) } }
            option value=(OTHER_OPTION) selected[!is_known] { (other) }
        }
        input.blank.other name=(field) value=(if is_known { "" } else { current }) placeholder=(hint) aria-label=(label)
            size=(hint.chars().count().clamp(8, 36)) autocomplete="off" autocapitalize="none" spellcheck="false";
    }
}

fn value_input(
    language: Language,
    id: &str,
    action: &Action,
    values: &[(String, &str)],
    has_focus: bool,
) -> Html {
    let Action { name, value, input: input_kind, .. } = action;
    let on_off = [
        ("true".to_owned(), language.say(msg::common_on)),
        ("false".to_owned(), language.say(msg::common_off)),
    ];
    let raw_options: Vec<(String, &str)> = match input_kind {
        ValueInput::Choice(list) => list.iter().map(|value| ((*value).to_owned(), *value)).collect(),
        ValueInput::Switch => on_off.to_vec(),
        ValueInput::Number(_) | ValueInput::Text => Vec::new(),
    };
    let options = if values.is_empty() { raw_options.as_slice() } else { values };
    // Keep a stored false, or saving the form would turn the action on.
    let is_offered = |option: &str| option != "false" || action.can_be_false || option == value;
    let options: Vec<_> = options.iter().filter(|(option, _)| is_offered(option)).collect();
    let is_known = options.iter().any(|(known, _)| known == value);
    let size = value.chars().count().clamp(6, MAX_INLINE_LEN);
    let limits = if let ValueInput::Number(limits) = input_kind { *limits } else { None };
    html! {
        @if !options.is_empty() {
            select.blank name=(id) id=(id) aria-label=(name) autofocus[has_focus] {
                @for (value, name) in options { option value=(value) selected[value == &action.value] { (name) } }
                @if !is_known { option value=(value) selected { (value) } }
            }
        } @else if value.contains('\n') || value.chars().count() > MAX_INLINE_LEN {
            textarea.input name=(id) id=(id) aria-label=(name) rows="3" autofocus[has_focus] { (value) }
        } @else if matches!(input_kind, ValueInput::Number(_)) {
            input.blank type="number" name=(id) id=(id) value=(value) aria-label=(name) autofocus[has_focus]
                min=[limits.map(|(least, _)| least)] max=[limits.map(|(_, most)| most)];
        } @else {
            input.blank name=(id) id=(id) value=(value) aria-label=(name) size=(size) autocomplete="off"
                spellcheck="false" autofocus[has_focus];
        }
    }
}
