//! Renders the effect of an unsaved policy, and why each candidate policy does or does not apply.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::directory::user::Identified;
use tessera_core::decide::system::policy::{Effect, Explained, Reach, Text, Trial, Writers};
use tessera_core::policy::Fields;
use tessera_core::policy::form::value;
use tessera_core::policy::query::{Applicability, Column};

use super::action_labels::{action_sentence, granted};
use super::conditions::is_open;
use super::editor::FieldError;
use super::view::Policy;
use crate::components::status::StatusStyle;
use crate::components::{Icon, Tone};

#[derive(Clone, Debug)]
pub(crate) struct DryRun<'a> {
    pub(crate) user: &'a str,
    pub(crate) client: &'a str,
    pub(crate) result: &'a Trial,
}

impl DryRun<'_> {
    pub(crate) fn show(&self, language: Language, policy: &Policy, faults: &[FieldError]) -> Markup {
        let is_empty = policy.actions.is_empty();
        html! {
            @if !faults.is_empty() {
                @if !is_empty || faults.iter().any(|fault| fault.place != Some(Text::Actions)) {
                    ul.faults { @for fault in faults { li.problem { (place(language, fault.place.as_ref())) (fault.reason) } } }
                }
            } @else if self.user.trim().is_empty() {
                p.soft { (language.say("Enter a user to see the effective policies.",
                    "Geben Sie einen Benutzer ein, um die wirksamen Richtlinien zu sehen.")) }
            } @else {
                (self.person(language))
                @for (place, effect) in self.result.effects.iter().enumerate() { (self.effect(language, policy, place, effect)) }
            }
            @if let Some(writers) = &self.result.writers { (writers_note(language, writers)) }
            @if let Some(reach) = self.result.reach { (reach_note(language, reach, policy)) }
        }
    }

    fn person(&self, language: Language) -> Markup {
        let user = self.user;
        let text = match self.result.user {
            Identified::Unknown(_) => say!(
                language,
                "{user} was not found in any resolver. The result is based on the name alone.",
                "{user} wurde in keinem Resolver gefunden. Das Ergebnis beruht nur auf dem Namen."
            ),
            Identified::Ambiguous(_) => say!(
                language,
                "Several users have the username {user}.",
                "Mehrere Benutzer haben den Benutzernamen {user}."
            ),
            Identified::Known(_) | Identified::NoUser => return html! {},
        };
        html! { p.soft { (text) } }
    }

    fn effect(&self, language: Language, policy: &Policy, place: usize, effect: &Effect) -> Markup {
        let Effect { action, before, after, explained } = effect;
        let text = |written| value(self.result.policy.scope, action, written);
        let (before, after) = (&before.as_ref().map(text), &after.as_ref().map(text));
        let user = self.user.trim();
        let say = |value: &Option<String>| {
            let is_on = value.as_deref().is_some_and(|value| value != "false");
            match (granted(language, &policy.scope, action, is_on), value) {
                (Some(right), _) => format!("{user} {right}"),
                (None, Some(value)) => {
                    let words = action_sentence(language, &policy.scope, action, value);
                    say!(language, "For {user}: {words}", "Für {user}: {words}")
                }
                (None, None) => say!(
                    language,
                    "No policy sets {action} for {user}",
                    "Keine Richtlinie legt {action} für {user} fest"
                ),
            }
        };
        let reasons = html! { ul.why { @for found in explained { (self.reason(language, found, policy)) } } };
        html! {
            p.verdict {
                @if after.is_some() { (Icon::Check) } @else { (Icon::Cross) }
                span {
                    b { (say(after)) "." } " "
                    @if before == after { (language.say("No change.", "Keine Änderung.")) }
                    @else { (language.say("Currently: ", "Bisher: ")) (say(before)) "." }
                }
            }
            @if place == 0 { (reasons) } @else {
                details id={ "why-" (place) } { summary { (language.say("Why", "Warum")) } (reasons) }
            }
        }
    }

    fn reason(&self, language: Language, found: &Explained, draft: &Policy) -> Markup {
        let (policy, verdict) = (&found.policy, &found.verdict);
        let (look, state) = match verdict {
            Applicability::Counts => (StatusStyle::Well, language.say("Applies", "Gilt")),
            Applicability::Broken(_) => (StatusStyle::Stop, language.say("Invalid", "Ungültig")),
            Applicability::Hidden(_)
            | Applicability::Differs(_)
            | Applicability::Never(_)
            | Applicability::Inactive => (StatusStyle::Off, language.say("Skipped", "Gilt nicht")),
        };
        let mut reason = self.why(language, &policy.fields, verdict);
        if policy.name.as_str() == draft.name {
            let this = language.say("this policy", "diese Richtlinie");
            reason = if reason.is_empty() { this.to_owned() } else { format!("{this}: {reason}") };
        }
        html! {
            li { (look.state(&state)) span.code { (policy.name) } span.soft { (reason) } }
        }
    }

    fn why(&self, language: Language, fields: &Fields, verdict: &Applicability) -> String {
        let Fields { user, realm, client, time, .. } = fields;
        let (who, from) = (self.user, self.client);
        match verdict {
            Applicability::Counts => String::new(),
            Applicability::Inactive => language.say("it is disabled", "sie ist deaktiviert").to_owned(),
            Applicability::Broken(problem) | Applicability::Never(problem) => problem.clone(),
            Applicability::Differs(Column::Action) => {
                language.say("it disables this action", "sie deaktiviert diese Aktion").to_owned()
            }
            Applicability::Differs(Column::User) => {
                say!(language, "{who} does not match: {user}", "{who} gehört nicht zu: {user}")
            }
            Applicability::Differs(Column::Realm) => {
                say!(language, "it is for the realm {realm}", "sie ist für den Realm {realm}")
            }
            Applicability::Differs(Column::Client) => {
                say!(language, "{from} is not in {client}", "{from} ist nicht in {client}")
            }
            Applicability::Differs(Column::Time) => {
                say!(language, "outside the time window: {time}", "außerhalb des Zeitfensters: {time}")
            }
            Applicability::Hidden(column) => closer(language, *column).to_owned(),
        }
    }
}

const fn closer(language: Language, column: Column) -> &'static str {
    match column {
        Column::User => language
            .say("a policy that names the user takes precedence", "eine andere nennt den Benutzer und geht vor"),
        Column::Realm => language
            .say("a policy that names the realm takes precedence", "eine andere nennt den Realm und geht vor"),
        Column::Client => language.say(
            "a policy that names the client takes precedence",
            "eine andere nennt die Adresse und geht vor",
        ),
        Column::Action | Column::Time => language.say("another policy takes precedence", "eine andere geht vor"),
    }
}

/// Returns the field label that prefixes an error. Action errors already name the action.
fn place(language: Language, place: Option<&Text>) -> &'static str {
    match place {
        Some(Text::Name) => language.say("Name: ", "Name: "),
        Some(Text::Active) => "active: ",
        Some(Text::Scope) => "scope: ",
        Some(Text::Actions) => "action: ",
        Some(Text::Action(_)) => "",
        Some(Text::Realm) => language.say("Realm: ", "Realm: "),
        Some(Text::User) => language.say("Users: ", "Benutzer: "),
        Some(Text::Client) => language.say("Addresses: ", "Adressen: "),
        Some(Text::Time) => language.say("Time: ", "Zeit: "),
        None => language.say("Client IP: ", "Client-IP: "),
    }
}

fn reach_note(language: Language, reach: Reach, policy: &Policy) -> Markup {
    let people = match reach.owners {
        1 => language.say("1 user", "1 Benutzer").to_owned(),
        many => say!(language, "{0} users", "{0} Benutzer", language.number(many as u64)),
    };
    let there = match is_open(&policy.realm) {
        true => String::new(),
        false => say!(language, " in {0}", " aus {0}", policy.realm),
    };
    let title = match (reach.is_for_all, reach.concerns_others) {
        (true, false) => {
            say!(language, "Affects {people} with tokens{there}", "Betrifft {people} mit Token{there}")
        }
        (true, true) => {
            say!(language, "Affects at least {people}{there}", "Betrifft mindestens {people}{there}")
        }
        (false, _) => say!(
            language,
            "Affects up to {people} with tokens{there}",
            "Betrifft höchstens {people} mit Token{there}"
        ),
    };
    let (english, german) = match (reach.is_for_all, reach.concerns_others) {
        (true, false) => ("", ""),
        (true, true) => (
            "Users without a token are not counted.",
            "Benutzer ohne Token sind nicht mitgezählt.",
        ),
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
        div.note.(Tone::Plain.class()) { (Icon::People) h3 { (title) } @if !text.is_empty() { p { (text) } } }
    }
}

/// Lists the administrators who could still edit policies, and warns about a lockout.
pub(crate) fn writers_note(language: Language, writers: &Writers) -> Markup {
    let names = writers.names().join(", ");
    let (tone, title) = if writers.is_nobody() {
        (
            Tone::Stop,
            language.say("No administrator would be able to change policies", "Niemand könnte mehr Richtlinien ändern"),
        )
    } else if !writers.caller {
        (
            Tone::Warn,
            language
                .say("You would no longer be able to change policies", "Sie könnten keine Richtlinien mehr ändern"),
        )
    } else {
        (
            Tone::Plain,
            language.say("You would still be able to change policies", "Sie könnten weiterhin Richtlinien ändern"),
        )
    };
    let text = match (writers.is_nobody(), writers.everybody) {
        (true, _) => language
            .say(
                "This cannot be saved. Specify an existing administrator.",
                "Speichern ist daher nicht möglich. Geben Sie einen vorhandenen Administrator an.",
            )
            .to_owned(),
        (false, true) => language
            .say("So would all other administrators.", "Und jeder andere Administrator auch.")
            .to_owned(),
        (false, false) => say!(language, "Administrators with write access: {names}.", "Administratoren mit Schreibzugriff: {names}."),
    };
    html! { div.note.(tone.class()) { (tone.icon()) h3 { (title) } p { (text) } } }
}
