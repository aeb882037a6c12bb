//! What a policy that is not saved yet would do, in words, with the reason for each policy that was looked at.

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

/// What was found out.
#[derive(Clone, Debug)]
pub(crate) struct DryRun<'a> {
    /// Who it was tried out with.
    pub(crate) user: &'a str,
    /// From where.
    pub(crate) client: &'a str,
    pub(crate) result: &'a Trial,
}

impl DryRun<'_> {
    /// The answer, for a policy with these faults.
    pub(crate) fn show(&self, language: Language, policy: &Policy, faults: &[FieldError]) -> Markup {
        let is_empty = policy.actions.is_empty();
        html! {
            @if !faults.is_empty() {
                @if !is_empty || faults.iter().any(|fault| fault.place != Some(Text::Actions)) {
                    ul.faults { @for fault in faults { li.problem { (place(language, fault.place.as_ref())) (fault.reason) } } }
                }
            } @else if self.user.trim().is_empty() {
                p.soft { (language.say("Name somebody to see what would hold for them.",
                    "Nennen Sie jemanden, um zu sehen, was dann für diese Person gilt.")) }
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
                "No user store knows {user}. This is what would hold for the name.",
                "Keine Benutzerquelle kennt {user}. Das gälte für den Namen."
            ),
            Identified::Ambiguous(_) => say!(
                language,
                "Several people have the login {user}.",
                "Mehrere Personen haben das Login {user}."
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
                    "For {user} nothing is laid down about {action}",
                    "Für {user} ist über {action} nichts festgelegt"
                ),
            }
        };
        let reasons = html! { ul.why { @for found in explained { (self.reason(language, found, policy)) } } };
        html! {
            p.verdict {
                @if after.is_some() { (Icon::Check) } @else { (Icon::Cross) }
                span {
                    b { (say(after)) "." } " "
                    @if before == after { (language.say("As today.", "Wie heute.")) }
                    @else { (language.say("Today: ", "Heute: ")) (say(before)) "." }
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
            Applicability::Counts => (StatusStyle::Well, language.say("Counts", "Zählt")),
            Applicability::Broken(_) => (StatusStyle::Stop, language.say("Broken", "Defekt")),
            Applicability::Hidden(_)
            | Applicability::Differs(_)
            | Applicability::Never(_)
            | Applicability::Inactive => (StatusStyle::Off, language.say("Passed over", "Übergangen")),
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

    /// The reason that is behind a verdict.
    fn why(&self, language: Language, fields: &Fields, verdict: &Applicability) -> String {
        let Fields { user, realm, client, time, .. } = fields;
        let (who, from) = (self.user, self.client);
        match verdict {
            Applicability::Counts => String::new(),
            Applicability::Inactive => language.say("it is switched off", "sie ist ausgeschaltet").to_owned(),
            Applicability::Broken(problem) | Applicability::Never(problem) => problem.clone(),
            Applicability::Differs(Column::Action) => {
                language.say("it switches this off", "sie schaltet das aus").to_owned()
            }
            Applicability::Differs(Column::User) => {
                say!(language, "{who} is not among: {user}", "{who} gehört nicht zu: {user}")
            }
            Applicability::Differs(Column::Realm) => {
                say!(language, "it is for the realm {realm}", "sie ist für den Realm {realm}")
            }
            Applicability::Differs(Column::Client) => {
                say!(language, "{from} is not in {client}", "{from} ist nicht in {client}")
            }
            Applicability::Differs(Column::Time) => {
                say!(language, "it is not the time: {time}", "es ist nicht die Zeit: {time}")
            }
            Applicability::Hidden(column) => closer(language, *column).to_owned(),
        }
    }
}

/// Why another policy goes first.
const fn closer(language: Language, column: Column) -> &'static str {
    match column {
        Column::User => language
            .say("another one names the user and goes first", "eine andere nennt den Benutzer und geht vor"),
        Column::Realm => language
            .say("another one names the realm and goes first", "eine andere nennt den Realm und geht vor"),
        Column::Client => language.say(
            "another one names the address and goes first",
            "eine andere nennt die Adresse und geht vor",
        ),
        Column::Action | Column::Time => language.say("another one goes first", "eine andere geht vor"),
    }
}

/// What a fault is about; actions name themselves.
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
        None => language.say("From: ", "Von: "),
    }
}

fn reach_note(language: Language, reach: Reach, policy: &Policy) -> Markup {
    let people = match reach.owners {
        1 => language.say("1 person", "1 Person").to_owned(),
        many => say!(language, "{0} people", "{0} Personen", language.number(many as u64)),
    };
    let there = match is_open(&policy.realm) {
        true => String::new(),
        false => say!(language, " in {0}", " aus {0}", policy.realm),
    };
    let title = match (reach.is_for_all, reach.concerns_others) {
        (true, false) => {
            say!(language, "Concerns {people} with tokens{there}", "Betrifft {people} mit Token{there}")
        }
        (true, true) => {
            say!(language, "Concerns at least {people}{there}", "Betrifft mindestens {people}{there}")
        }
        (false, _) => say!(
            language,
            "Concerns up to {people} with tokens{there}",
            "Betrifft höchstens {people} mit Token{there}"
        ),
    };
    let (english, german) = match (reach.is_for_all, reach.concerns_others) {
        (true, false) => ("", ""),
        (true, true) => (
            "So many have a token. Only the user stores know how many have none.",
            "So viele haben ein Token. Wie viele keines haben, wissen nur die Benutzerquellen.",
        ),
        (false, true) => (
            "Which of them, and who without a token, only the user stores know.",
            "Wen davon und wen ohne Token, wissen nur die Benutzerquellen.",
        ),
        (false, false) => {
            ("Which of them, only the user stores know.", "Wen davon, wissen nur die Benutzerquellen.")
        }
    };
    let text = language.say(english, german);
    html! {
        div.note.(Tone::Plain.class()) { (Icon::People) h3 { (title) } @if !text.is_empty() { p { (text) } } }
    }
}

/// Who could still change policies; a warning if that is nobody, or not the reader.
pub(crate) fn writers_note(language: Language, writers: &Writers) -> Markup {
    let names = writers.names().join(", ");
    let (tone, title) = if writers.is_nobody() {
        (
            Tone::Stop,
            language.say("Nobody could change policies any more", "Niemand könnte mehr Richtlinien ändern"),
        )
    } else if !writers.caller {
        (
            Tone::Warn,
            language
                .say("You could not change policies any more", "Sie könnten keine Richtlinien mehr ändern"),
        )
    } else {
        (
            Tone::Plain,
            language.say("You could still change policies", "Sie könnten weiterhin Richtlinien ändern"),
        )
    };
    let text = match (writers.is_nobody(), writers.everybody) {
        (true, _) => language
            .say(
                "So it cannot be saved. Name an administrator who exists.",
                "Deshalb lässt es sich nicht speichern. Nennen Sie einen Administrator, den es gibt.",
            )
            .to_owned(),
        (false, true) => language
            .say("So could every other administrator.", "Und jeder andere Administrator auch.")
            .to_owned(),
        (false, false) => say!(language, "These could: {names}.", "Das könnten: {names}."),
    };
    html! { div.note.(tone.class()) { (tone.icon()) h3 { (title) } p { (text) } } }
}
