//! Renders the effect of an unsaved policy, and why each candidate policy does or does not apply.

use tessera_api_ops::login_outcome::describe;
use tessera_core::decide::directory::user::UserResolution;
use tessera_core::decide::login::dry_run::Outcome;
use tessera_core::decide::system::policy::{
    ActionEffect, LoginEffect, PolicyExplanation, PolicyField, PolicyImpact, PolicyPreview, PolicyWriters,
};
use tessera_core::policy::PolicyFields;
use tessera_core::policy::form::value;
use tessera_core::policy::query::{Applicability, Column};

use super::action_labels::{action_sentence, grant_phrase};
use super::condition_labels::is_wildcard;
use super::draft::{Draft, actions_of};
use crate::prelude::*;

pub(crate) struct DryRun<'a> {
    pub(crate) draft: &'a Draft,
    pub(crate) result: &'a PolicyPreview,
}

impl DryRun<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        let (policy, errors) = (&self.result.policy, &self.draft.errors);
        let is_empty = actions_of(policy).is_empty();
        html! {
            @if !errors.is_empty() {
                @if !is_empty || errors.iter().any(|error| error.field != Some(PolicyField::Actions)) {
                    ul.faults { @for error in errors { li.problem { (error_prefix(language, error.field.as_ref())) (error.reason) } } }
                }
            } @else if self.draft.user.trim().is_empty() {
                p.soft { (language.say(msg::policy_enter_user_see_effective)) }
            } @else {
                (self.user_note(language))
                @for (index, effect) in self.result.effects.iter().enumerate() { (self.render_effect(language, index, effect)) }
                @if !self.result.logins.is_empty() {
                    ul.why #logins { @for login in &self.result.logins { (self.render_login(language, login)) } }
                }
            }
            @if let Some(writers) = &self.result.writers { (policy_editors_note(language, writers)) }
            @if let Some(impact) = self.result.impact { (impact_note(language, impact, &policy.fields.realm)) }
        }
    }

    fn user_note(&self, language: Language) -> Html {
        let user = &self.draft.user;
        let text = match self.result.user {
            UserResolution::Unknown(_) => say!(language, policy_user_not_found_in, user),
            UserResolution::Unavailable(..) => say!(language, policy_user_could_not_looked, user),
            UserResolution::Ambiguous(_) => say!(language, policy_several_users_username_user, user),
            UserResolution::Known(_) | UserResolution::NoUser => return html! {},
        };
        html! { p.soft { (text) } }
    }

    fn render_login(&self, language: Language, login: &LoginEffect) -> Html {
        let LoginEffect { application, before, after } = login;
        let style = match after {
            Outcome::Accepted(acceptance) if acceptance.factors > 1 => StatusStyle::Healthy,
            Outcome::Rejected(_) => StatusStyle::Error,
            Outcome::Accepted(_) | Outcome::Forwarded | Outcome::Unknown(_) => StatusStyle::Off,
        };
        let place = match (application, self.draft.client.trim()) {
            (Some(name), _) => name.as_str(),
            (None, "") if self.result.logins.len() > 1 => language.say(msg::policy_linotps_rules),
            (None, client) => client,
        };
        let (old, new) = (describe(before, language), describe(after, language));
        html! {
            li {
                div { (style.badge(&language.say(msg::common_login))) }
                b { (place) }
                span.soft {
                    (new) ". "
                    @if old != new { (language.say(msg::policy_currently)) (old) ". " }
                    @else if before != after { (language.say(msg::policy_accepted_methods_change)) }
                    @if application.is_none() && self.draft.client.trim().is_empty() && !is_wildcard(&self.result.policy.fields.client) {
                        (language.say(msg::policy_other_addresses_may_differ))
                    }
                }
            }
        }
    }

    fn render_effect(&self, language: Language, index: usize, effect: &ActionEffect) -> Html {
        let ActionEffect { action, before, after, explanations } = effect;
        let text = |written| value(self.result.policy.scope, action, written);
        let (before, after) = (&before.as_ref().map(text), &after.as_ref().map(text));
        let (user, scope) = (self.draft.user.trim(), &self.result.policy.fields.scope);
        let say = |value: &Option<String>| {
            let is_on = value.as_deref().is_some_and(|value| value != "false");
            match (grant_phrase(language, scope, action, is_on), value) {
                (Some(right), _) => format!("{user} {right}"),
                (None, Some(value)) => {
                    let label = action_sentence(language, scope, action, value);
                    say!(language, policy_for_user_label, user, label)
                }
                (None, None) => say!(language, policy_no_policy_sets_action, action, user),
            }
        };
        let reasons = html! { ul.why { @for found in explanations { (self.reason(language, found)) } } };
        html! {
            p.verdict {
                @if after.as_deref().is_some_and(|value| value != "false") { (Icon::CHECK) } @else { (Icon::CROSS) }
                span {
                    b { (say(after)) "." } " "
                    @if before != after { (language.say(msg::policy_currently)) (say(before)) "." }
                    @else if self.result.logins.iter().all(is_unchanged) { (language.say(msg::policy_no_change)) }
                }
            }
            @if index == 0 { (reasons) } @else {
                details id={ "why-" (index) } { summary { (language.say(msg::policy_why)) } (reasons) }
            }
        }
    }

    fn reason(&self, language: Language, explanation: &PolicyExplanation) -> Html {
        let (policy, verdict) = (&explanation.policy, &explanation.applicability);
        let (style, state) = match verdict {
            Applicability::Applies => (StatusStyle::Healthy, language.say(msg::policy_applies)),
            Applicability::Unparsable(_) => (StatusStyle::Error, language.say(msg::policy_invalid)),
            Applicability::Overridden(_)
            | Applicability::Mismatch(_)
            | Applicability::NeverMatches(_)
            | Applicability::Inactive => (StatusStyle::Off, language.say(msg::policy_skipped)),
        };
        let mut reason = self.explain(language, &policy.fields, verdict);
        if policy.name == self.result.policy.name {
            let draft_label = language.say(msg::policy_policy);
            reason =
                if reason.is_empty() { draft_label.to_owned() } else { format!("{draft_label}: {reason}") };
        }
        html! {
            li { (style.badge(&state)) span.code { (policy.name) } span.soft { (reason) } }
        }
    }

    fn explain(&self, language: Language, fields: &PolicyFields, verdict: &Applicability) -> String {
        let PolicyFields { user, realm, client, time, .. } = fields;
        let (user_name, from) = (&self.draft.user, &self.draft.client);
        match verdict {
            Applicability::Applies => String::new(),
            Applicability::Inactive => language.say(msg::policy_disabled).to_owned(),
            Applicability::Unparsable(problem) | Applicability::NeverMatches(problem) => problem.clone(),
            Applicability::Mismatch(Column::Action | Column::Priority) => {
                language.say(msg::policy_neither_allows_nor_prohibits).to_owned()
            }
            Applicability::Mismatch(Column::User) => {
                say!(language, policy_user_name_does_not, user_name, user)
            }
            Applicability::Mismatch(Column::Realm) => {
                say!(language, policy_only_applies_realm_realm, realm)
            }
            Applicability::Mismatch(Column::Client) => {
                say!(language, policy_from_not_in_client, from, client)
            }
            Applicability::Mismatch(Column::Time) => say!(language, policy_outside_time_window_time, time),
            Applicability::Overridden(column) => precedence_reason(language, *column).to_owned(),
        }
    }
}

fn is_unchanged(login: &LoginEffect) -> bool {
    login.before == login.after && !matches!(login.after, Outcome::Unknown(_))
}

const fn precedence_reason(language: Language, column: Column) -> &'static str {
    language.say(match column {
        Column::User => msg::policy_policy_names_user_takes,
        Column::Realm => msg::policy_policy_names_realm_takes,
        Column::Client => msg::policy_policy_names_client_takes,
        Column::Action => msg::policy_prohibition_takes_precedence,
        Column::Time | Column::Priority => msg::policy_another_policy_takes_precedence,
    })
}

/// Returns the field label that prefixes an error. Action errors already name the action.
fn error_prefix(language: Language, field: Option<&PolicyField>) -> &'static str {
    match field {
        Some(PolicyField::Name) => language.say(msg::policy_name),
        Some(PolicyField::Active) => "active: ",
        Some(PolicyField::Scope) => "scope: ",
        Some(PolicyField::Actions) => "action: ",
        Some(PolicyField::Action(_)) => "",
        Some(PolicyField::Realm) => language.say(msg::policy_realm),
        Some(PolicyField::User) => language.say(msg::policy_users),
        Some(PolicyField::Client) => language.say(msg::policy_addresses),
        Some(PolicyField::Time) => language.say(msg::policy_time),
        None => language.say(msg::policy_client_ip),
    }
}

fn impact_note(language: Language, impact: PolicyImpact, realm: &str) -> Html {
    let users = say!(language, common_count_users, count = impact.owner_count);
    let realm_phrase = match is_wildcard(realm) {
        true => String::new(),
        false => say!(language, policy_in_realm, realm),
    };
    let title = match (impact.applies_to_all, impact.affects_tokenless_users) {
        (true, false) => say!(language, policy_affects_users_with_tokens, users, realm_phrase),
        (true, true) => say!(language, policy_affects_at_least_users, users, realm_phrase),
        (false, _) => say!(language, policy_affects_up_users_with, users, realm_phrase),
    };
    let text = match (impact.applies_to_all, impact.affects_tokenless_users) {
        (true, false) => Label::EMPTY,
        (true, true) => msg::policy_users_without_token_not,
        (false, true) => msg::policy_exact_number_depends_on,
        (false, false) => msg::policy_exact_number_depends_on_resolvers,
    };
    let text = language.say(text);
    html! {
        div.note.(Tone::Info.class()) { (Icon::PEOPLE) h3 { (title) } @if !text.is_empty() { p { (text) } } }
    }
}

/// Lists the administrators who could still edit policies, and warns about a lockout.
pub(crate) fn policy_editors_note(language: Language, writers: &PolicyWriters) -> Html {
    let names = writers.names().join(", ");
    let (tone, title) = if writers.is_empty() {
        (Tone::Error, language.say(msg::policy_no_administrator_would_able))
    } else if !writers.includes_caller {
        (Tone::Warn, language.say(msg::policy_would_no_longer_able))
    } else {
        (Tone::Info, language.say(msg::policy_would_still_able_change))
    };
    let text = match (writers.is_empty(), writers.unrestricted) {
        (true, _) => language.say(msg::policy_cannot_saved_specify_existing).to_owned(),
        (false, true) => language.say(msg::policy_same_applies_all_other).to_owned(),
        (false, false) => say!(language, policy_administrators_with_write_access, names),
    };
    html! { div.note.(tone.class()) { (tone.icon()) h3 { (title) } p { (text) } } }
}
