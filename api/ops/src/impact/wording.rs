//! An impact in English and German.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::impact::{Effect, Impact, Omission, Service, Uncertainty};

use crate::audit::labels::reason_label;

#[must_use]
pub fn summary(language: Language, impact: &Impact) -> String {
    let people = people(language, impact.evaluated);
    match (impact.evaluated, impact.affected.is_empty()) {
        (0, true) if impact.omissions.is_empty() => say!(
            language,
            "The impact is unknown: there are no logins from the last 7 days to go by.",
            "Die Auswirkung ist unbekannt: Aus den letzten 7 Tagen liegen keine Anmeldungen vor."
        ),
        (0, _) => say!(
            language,
            "The impact is unknown: no login could be evaluated.",
            "Die Auswirkung ist unbekannt: Keine Anmeldung konnte ausgewertet werden."
        ),
        (_, true) if impact.is_complete() => say!(
            language,
            "No change for the {people} who logged in during the last 7 days.",
            "Keine Änderung für {people} mit Anmeldungen in den letzten 7 Tagen."
        ),
        (_, true) => say!(
            language,
            "The impact is only partly known. The part that was evaluated makes no difference for {people}.",
            "Die Auswirkung ist nur teilweise bekannt. Der ausgewertete Teil ändert für {people} nichts."
        ),
        (_, false) => say!(
            language,
            "Based on the logins of {people} in the last 7 days:",
            "Nach den Anmeldungen von {people} in den letzten 7 Tagen:"
        ),
    }
}

/// Returns a sentence such as "14 people who used ssh would be rejected".
#[must_use]
pub fn group(language: Language, effect: Effect, service: &Service, count: usize) -> String {
    let people = people(language, count);
    let who = match service {
        Service::Application(name) => say!(language, "{people} who used {name}", "{people} bei {name}"),
        Service::RadiusClient(name) => {
            say!(language, "{people} who used the RADIUS client {name}", "{people} beim RADIUS-Client {name}")
        }
        Service::Http => {
            say!(language, "{people} whose client has no application", "{people} bei Clients ohne Anwendung")
        }
    };
    // The plural ending of the German verbs.
    let n = if count == 1 { "" } else { "n" };
    match effect {
        Effect::Rejected(reason) => {
            let reason =
                reason.map(|reason| format!(" ({})", reason_label(language, reason))).unwrap_or_default();
            say!(language, "{who} would be rejected{reason}", "{who} würde{n} abgelehnt{reason}")
        }
        Effect::FewerFactors(count) => {
            let factors = factors(language, count);
            say!(language, "{who} would get in {factors}", "{who} käme{n} {factors} hinein")
        }
        Effect::Unchecked => say!(
            language,
            "{who} would get in without any check by Tessera",
            "{who} käme{n} ohne Prüfung durch Tessera hinein"
        ),
        Effect::FirstFactorDelegated => say!(
            language,
            "{who} would get in without Tessera checking a password or PIN",
            "{who} käme{n} hinein, ohne dass Tessera ein Passwort oder eine PIN prüft"
        ),
        Effect::Admitted(count) => {
            let factors = factors(language, count);
            say!(language, "{who} would gain access {factors}", "{who} bekäme{n} {factors} Zugang")
        }
        Effect::Forwarded => {
            say!(
                language,
                "{who} would be checked by another server",
                "{who} würde{n} von einem anderen Server geprüft"
            )
        }
        Effect::OtherMethod => {
            say!(
                language,
                "{who} would have to use another method",
                "{who} müsste{n} eine andere Methode verwenden"
            )
        }
        Effect::OtherInput => {
            say!(
                language,
                "{who} would have to type something else",
                "{who} müsste{n} etwas anderes eingeben"
            )
        }
        Effect::Unknown(cause) => {
            let cause = uncertainty(language, cause);
            say!(
                language,
                "{who} could not be evaluated ({cause})",
                "{who} konnte{n} nicht ausgewertet werden ({cause})"
            )
        }
    }
}

#[must_use]
pub fn omission(language: Language, omission: &Omission) -> String {
    let text = match omission {
        Omission::Changes(names) => {
            let names = names.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
            return say!(
                language,
                "Not evaluated, but may change or break logins: {names}.",
                "Nicht ausgewertet, kann aber Anmeldungen ändern oder verhindern: {names}."
            );
        }
        Omission::AuditLogUnavailable => {
            language.say("The audit log could not be read.", "Das Audit-Log konnte nicht gelesen werden.")
        }
        Omission::TooManyLogins => language.say(
            "There were too many different logins to evaluate them all.",
            "Es gab zu viele verschiedene Anmeldungen, um alle auszuwerten.",
        ),
        Omission::OtherRealms => language.say(
            "Realms whose logins you may not see were not evaluated.",
            "Realms, deren Anmeldungen Sie nicht sehen dürfen, wurden nicht ausgewertet.",
        ),
        Omission::OtherTimes { .. } => language.say(
            "Time windows in policies were evaluated only for the current time.",
            "Zeitfenster in Richtlinien wurden nur für die aktuelle Uhrzeit ausgewertet.",
        ),
        Omission::Aliases => language.say(
            "The audit log does not show who uses the realm aliases that would be removed.",
            "Das Audit-Log zeigt nicht, wer die entfallenden Realm-Aliasse verwendet.",
        ),
        Omission::WithoutUser => language.say(
            "Logins without a user name were not evaluated.",
            "Anmeldungen ohne Benutzernamen wurden nicht ausgewertet.",
        ),
    };
    text.to_owned()
}

fn people(language: Language, count: usize) -> String {
    let noun = if count == 1 { language.say("person", "Person") } else { language.say("people", "Personen") };
    format!("{} {noun}", language.number(count as u64))
}

const fn factors(language: Language, count: u8) -> &'static str {
    match count {
        0 => language.say("without any factor", "ohne jeden Faktor"),
        1 => language.say("with one factor", "mit nur einem Faktor"),
        _ => language.say("with two factors", "mit zwei Faktoren"),
    }
}

const fn uncertainty(language: Language, cause: Uncertainty) -> &'static str {
    match cause {
        Uncertainty::Outage(reason) => reason_label(language, reason),
        Uncertainty::TooManyLookups => {
            language.say("too many users to look up one by one", "zu viele Benutzer für Einzelabfragen")
        }
        Uncertainty::Connection => language.say(
            "the client may depend on a key, secret, address or option that this change removes",
            "der Client braucht womöglich einen Schlüssel, ein Secret, eine Adresse oder eine Option, die entfallen",
        ),
        Uncertainty::UserNotFound => {
            language.say("no longer found in the realm", "im Realm nicht mehr gefunden")
        }
        Uncertainty::ResolverChanged => {
            language.say("the resolver itself changes", "der Resolver selbst ändert sich")
        }
    }
}
