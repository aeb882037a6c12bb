//! Renders the effect of an unsaved policy, and why each candidate policy does or does not apply.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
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
use super::model::{FieldError, Policy};
use crate::components::status::StatusStyle;
use crate::components::{Icon, Tone};

#[derive(Clone, Debug)]
pub(crate) struct DryRun<'a> {
    pub(crate) user: &'a str,
    pub(crate) client: &'a str,
    pub(crate) result: &'a PolicyPreview,
}

impl DryRun<'_> {
    pub(crate) fn render(&self, language: Language, policy: &Policy, errors: &[FieldError]) -> Html {
        let is_empty = policy.actions.is_empty();
        html! {
            @if !errors.is_empty() {
                @if !is_empty || errors.iter().any(|error| error.field != Some(PolicyField::Actions)) {
                    ul.faults { @for error in errors { li.problem { (error_prefix(language, error.field.as_ref())) (error.reason) } } }
                }
            } @else if self.user.trim().is_empty() {
                p.soft { (language.say("Enter a user to see the effective policies.",
                    "Geben Sie einen Benutzer ein, um die wirksamen Richtlinien zu sehen.")) }
            } @else {
                (self.user_note(language))
                @for (index, effect) in self.result.effects.iter().enumerate() { (self.render_effect(language, policy, index, effect)) }
                @if !self.result.logins.is_empty() {
                    ul.why #logins { @for login in &self.result.logins { (self.render_login(language, login)) } }
                }
            }
            @if let Some(writers) = &self.result.writers { (policy_editors_note(language, writers)) }
            @if let Some(impact) = self.result.impact { (impact_note(language, impact, policy)) }
        }
    }

    fn user_note(&self, language: Language) -> Html {
        let user = self.user;
        let text = match self.result.user {
            UserResolution::Unknown(_) => say!(
                language,
                "{user} was not found in any resolver. The result is based on the name alone.",
                "{user} wurde in keinem Resolver gefunden. Das Ergebnis beruht nur auf dem Namen."
            ),
            UserResolution::Unavailable(..) => say!(
                language,
                "{user} could not be looked up: a resolver is unavailable. The result is based on the name alone.",
                "{user} konnte nicht gesucht werden: Ein Resolver ist nicht verfügbar. Das Ergebnis beruht nur auf dem Namen."
            ),
            UserResolution::Ambiguous(_) => say!(
                language,
                "Several users have the username {user}.",
                "Mehrere Benutzer haben den Benutzernamen {user}."
            ),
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
        let place = match (application, self.client.trim()) {
            (Some(name), _) => name.as_str(),
            (None, "") if self.result.logins.len() > 1 => language.say("LinOTP’s rules", "Regeln von LinOTP"),
            (None, client) => client,
        };
        let (old, new) = (describe(before, language), describe(after, language));
        html! {
            li {
                div { (style.badge(&language.say("Login", "Anmeldung"))) }
                b { (place) }
                span.soft {
                    (new) ". "
                    @if old != new { (language.say("Currently: ", "Bisher: ")) (old) ". " }
                    @else if before != after { (language.say("The accepted methods change. ", "Die erlaubten Methoden ändern sich. ")) }
                    @if application.is_none() && self.client.trim().is_empty() && !is_wildcard(&self.result.policy.fields.client) {
                        (language.say("Other addresses may differ: enter one to test it.",
                            "Andere Adressen können abweichen: Geben Sie eine zum Testen ein."))
                    }
                }
            }
        }
    }

    fn render_effect(
        &self,
        language: Language,
        policy: &Policy,
        index: usize,
        effect: &ActionEffect,
    ) -> Html {
        let ActionEffect { action, before, after, explanations } = effect;
        let text = |written| value(self.result.policy.scope, action, written);
        let (before, after) = (&before.as_ref().map(text), &after.as_ref().map(text));
        let user = self.user.trim();
        let say = |value: &Option<String>| {
            let is_on = value.as_deref().is_some_and(|value| value != "false");
            match (grant_phrase(language, &policy.scope, action, is_on), value) {
                (Some(right), _) => format!("{user} {right}"),
                (None, Some(value)) => {
                    let label = action_sentence(language, &policy.scope, action, value);
                    say!(language, "For {user}: {label}", "Für {user}: {label}")
                }
                (None, None) => say!(
                    language,
                    "No policy sets {action} for {user}",
                    "Keine Richtlinie legt {action} für {user} fest"
                ),
            }
        };
        let reasons =
            html! { ul.why { @for found in explanations { (self.reason(language, found, policy)) } } };
        html! {
            p.verdict {
                @if after.as_deref().is_some_and(|value| value != "false") { (Icon::Check) } @else { (Icon::Cross) }
                span {
                    b { (say(after)) "." } " "
                    @if before != after { (language.say("Currently: ", "Bisher: ")) (say(before)) "." }
                    @else if self.result.logins.iter().all(is_unchanged) { (language.say("No change.", "Keine Änderung.")) }
                }
            }
            @if index == 0 { (reasons) } @else {
                details id={ "why-" (index) } { summary { (language.say("Why", "Warum")) } (reasons) }
            }
        }
    }

    fn reason(&self, language: Language, explanation: &PolicyExplanation, draft: &Policy) -> Html {
        let (policy, verdict) = (&explanation.policy, &explanation.applicability);
        let (style, state) = match verdict {
            Applicability::Applies => (StatusStyle::Healthy, language.say("Applies", "Gilt")),
            Applicability::Unparsable(_) => (StatusStyle::Error, language.say("Invalid", "Ungültig")),
            Applicability::Overridden(_)
            | Applicability::Mismatch(_)
            | Applicability::NeverMatches(_)
            | Applicability::Inactive => (StatusStyle::Off, language.say("Skipped", "Gilt nicht")),
        };
        let mut reason = self.explain(language, &policy.fields, verdict);
        if policy.name.as_str() == draft.name {
            let draft_label = language.say("this policy", "diese Richtlinie");
            reason =
                if reason.is_empty() { draft_label.to_owned() } else { format!("{draft_label}: {reason}") };
        }
        html! {
            li { (style.badge(&state)) span.code { (policy.name) } span.soft { (reason) } }
        }
    }

    fn explain(&self, language: Language, fields: &PolicyFields, verdict: &Applicability) -> String {
        let PolicyFields { user, realm, client, time, .. } = fields;
        let (user_name, from) = (self.user, self.client);
        match verdict {
            Applicability::Applies => String::new(),
            Applicability::Inactive => language.say("it is disabled", "sie ist deaktiviert").to_owned(),
            Applicability::Unparsable(problem) | Applicability::NeverMatches(problem) => problem.clone(),
            Applicability::Mismatch(Column::Action | Column::Priority) => language
                .say("it neither allows nor prohibits this", "sie erlaubt und verbietet dies nicht")
                .to_owned(),
            Applicability::Mismatch(Column::User) => {
                say!(language, "{user_name} does not match: {user}", "{user_name} gehört nicht zu: {user}")
            }
            Applicability::Mismatch(Column::Realm) => {
                say!(language, "it only applies to realm {realm}", "sie gilt nur für den Realm {realm}")
            }
            Applicability::Mismatch(Column::Client) => {
                say!(language, "{from} is not in {client}", "{from} liegt nicht in {client}")
            }
            Applicability::Mismatch(Column::Time) => {
                say!(language, "outside the time window: {time}", "außerhalb des Zeitfensters: {time}")
            }
            Applicability::Overridden(column) => precedence_reason(language, *column).to_owned(),
        }
    }
}

fn is_unchanged(login: &LoginEffect) -> bool {
    login.before == login.after && !matches!(login.after, Outcome::Unknown(_))
}

const fn precedence_reason(language: Language, column: Column) -> &'static str {
    match column {
        Column::User => language.say(
            "a policy that names the user takes precedence",
            "eine Richtlinie für diesen Benutzer hat Vorrang",
        ),
        Column::Realm => language.say(
            "a policy that names the realm takes precedence",
            "eine Richtlinie für diesen Realm hat Vorrang",
        ),
        Column::Client => language.say(
            "a policy that names the client takes precedence",
            "eine Richtlinie für diesen Client hat Vorrang",
        ),
        Column::Action => language.say("a prohibition takes precedence", "ein Verbot hat Vorrang"),
        Column::Time | Column::Priority => {
            language.say("another policy takes precedence", "eine andere Richtlinie hat Vorrang")
        }
    }
}

/// Returns the field label that prefixes an error. Action errors already name the action.
fn error_prefix(language: Language, field: Option<&PolicyField>) -> &'static str {
    match field {
        Some(PolicyField::Name) => language.say("Name: ", "Name: "),
        Some(PolicyField::Active) => "active: ",
        Some(PolicyField::Scope) => "scope: ",
        Some(PolicyField::Actions) => "action: ",
        Some(PolicyField::Action(_)) => "",
        Some(PolicyField::Realm) => language.say("Realm: ", "Realm: "),
        Some(PolicyField::User) => language.say("Users: ", "Benutzer: "),
        Some(PolicyField::Client) => language.say("Addresses: ", "Adressen: "),
        Some(PolicyField::Time) => language.say("Time: ", "Zeit: "),
        None => language.say("Client IP: ", "Client-IP: "),
    }
}

fn impact_note(language: Language, impact: PolicyImpact, policy: &Policy) -> Html {
    let users = match impact.owner_count {
        1 => language.say("1 user", "1 Benutzer").to_owned(),
        many => say!(language, "{0} users", "{0} Benutzer", language.number(many as u64)),
    };
    let realm_phrase = match is_wildcard(&policy.realm) {
        true => String::new(),
        false => say!(language, " in {0}", " aus {0}", policy.realm),
    };
    let title = match (impact.applies_to_all, impact.affects_tokenless_users) {
        (true, false) => {
            say!(
                language,
                "Affects {users} with tokens{realm_phrase}",
                "Betrifft {users} mit Token{realm_phrase}"
            )
        }
        (true, true) => {
            say!(
                language,
                "Affects at least {users}{realm_phrase}",
                "Betrifft mindestens {users}{realm_phrase}"
            )
        }
        (false, _) => say!(
            language,
            "Affects up to {users} with tokens{realm_phrase}",
            "Betrifft höchstens {users} mit Token{realm_phrase}"
        ),
    };
    let (english, german) = match (impact.applies_to_all, impact.affects_tokenless_users) {
        (true, false) => ("", ""),
        (true, true) => {
            ("Users without a token are not counted.", "Benutzer ohne Token sind nicht mitgezählt.")
        }
        (false, true) => (
            "The exact number depends on the resolvers. Users without a token are not counted.",
            "Die genaue Zahl hängt von den Resolvern ab. Benutzer ohne Token sind nicht mitgezählt.",
        ),
        (false, false) => {
            ("The exact number depends on the resolvers.", "Die genaue Zahl hängt von den Resolvern ab.")
        }
    };
    let text = language.say(english, german);
    html! {
        div.note.(Tone::Info.class()) { (Icon::People) h3 { (title) } @if !text.is_empty() { p { (text) } } }
    }
}

/// Lists the administrators who could still edit policies, and warns about a lockout.
pub(crate) fn policy_editors_note(language: Language, writers: &PolicyWriters) -> Html {
    let names = writers.names().join(", ");
    let (tone, title) = if writers.is_empty() {
        (
            Tone::Error,
            language.say(
                "No administrator would be able to change policies",
                "Niemand könnte mehr Richtlinien ändern",
            ),
        )
    } else if !writers.includes_caller {
        (
            Tone::Warn,
            language.say(
                "You would no longer be able to change policies",
                "Sie könnten keine Richtlinien mehr ändern",
            ),
        )
    } else {
        (
            Tone::Info,
            language.say(
                "You would still be able to change policies",
                "Sie könnten weiterhin Richtlinien ändern",
            ),
        )
    };
    let text = match (writers.is_empty(), writers.unrestricted) {
        (true, _) => language
            .say(
                "This cannot be saved. Specify an existing administrator.",
                "Speichern ist daher nicht möglich. Geben Sie einen vorhandenen Administrator an.",
            )
            .to_owned(),
        (false, true) => language
            .say(
                "The same applies to all other administrators.",
                "Das gilt auch für alle anderen Administratoren.",
            )
            .to_owned(),
        (false, false) => say!(
            language,
            "Administrators with write access: {names}.",
            "Administratoren mit Schreibzugriff: {names}."
        ),
    };
    html! { div.note.(tone.class()) { (tone.icon()) h3 { (title) } p { (text) } } }
}
