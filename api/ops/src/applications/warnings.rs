//! The texts of warnings about applications.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::applications::{ApplicationWarning, format_last_day};
use tessera_core::record::GroupV1;
use tessera_core::resolver::resolver_name::name_of;

#[must_use]
pub fn warning_text(warning: &ApplicationWarning, language: Language) -> String {
    match warning {
        ApplicationWarning::NoConnection => language.say(
            "No one can log in, because the application has no key or RADIUS client.",
            "Niemand kann sich anmelden, weil die Anwendung weder Schlüssel noch RADIUS-Client hat.",
        ).to_owned(),
        ApplicationWarning::Issuer(problem) => {
            let (_, message, fix) = problem.describe();
            format!("{} {}", language.localize(&message), language.localize(&fix))
        }
        ApplicationWarning::RotationUnfinished => language.say(
            "Two keys are valid. Revoke the older one once every host has the new key.",
            "Zwei Schlüssel sind gültig. Widerrufen Sie den älteren, sobald alle Hosts den neuen verwenden.",
        ).to_owned(),
        ApplicationWarning::GracePeriod(end) => say!(
            language,
            "Until the end of {} (UTC), users who never had a second factor log in without one.",
            "Bis einschließlich {} (UTC) melden sich Benutzer, die noch nie einen zweiten Faktor hatten, ohne ihn an.",
            format_last_day(*end)
        ),
        ApplicationWarning::NoSecondFactor(method) => say!(
            language,
            "The method {} is only a password, so its users log in with one factor.",
            "Die Methode {} ist nur ein Passwort; ihre Benutzer melden sich also mit einem Faktor an.",
            method.name()
        ),
        ApplicationWarning::NoProvider(method) => say!(
            language,
            "The method {} cannot send codes until you add a message provider for it.",
            "Die Methode {} kann erst Codes senden, wenn Sie einen Nachrichtenanbieter dafür einrichten.",
            method.name()
        ),
        ApplicationWarning::NoPasswordCheck(resolver) => say!(
            language,
            "Resolver {} cannot check passwords, so its users are rejected. Choose another first factor.",
            "Resolver {} kann keine Passwörter prüfen, daher werden seine Benutzer abgewiesen. Wählen Sie einen \
             anderen ersten Faktor.",
            name_of(resolver)
        ),
        ApplicationWarning::OnlyPasskeys(resolver) => say!(
            language,
            "Resolver {} cannot check passwords, so passkeys are the only method that can work for its users.",
            "Resolver {} kann keine Passwörter prüfen, daher kommen für seine Benutzer nur Passkeys infrage.",
            name_of(resolver)
        ),
        ApplicationWarning::EmptyGroup(group) => {
            say!(language, "The group {} has no members.", "Die Gruppe {} hat keine Mitglieder.", group.name)
        }
        ApplicationWarning::MissingGroup(group) => say!(
            language,
            "The group {} was not found in this realm. To use a new group of that name, enter its DN or ID.",
            "Die Gruppe {} wurde in diesem Realm nicht gefunden. Geben Sie für eine neue Gruppe dieses Namens ihren DN \
             oder ihre ID ein.",
            group.name
        ),
        ApplicationWarning::RenamedGroup { group, name, namesake } => {
            rename_text(language, &group.name, name, namesake.as_ref())
        }
        ApplicationWarning::UncheckedGroup(group) => say!(
            language,
            "The group {} could not be checked, because resolver {} did not list all users and groups.",
            "Die Gruppe {} konnte nicht geprüft werden, weil Resolver {} nicht alle Benutzer und Gruppen geliefert hat.",
            group.name,
            group.resolver
        ),
    }
}

fn rename_text(language: Language, old: &str, new: &str, namesake: Option<&GroupV1>) -> String {
    let Some(GroupV1 { resolver, id, .. }) = namesake else {
        return say!(
            language,
            "The group {old} is now called {new}, and still applies. Enter its new name to confirm.",
            "Die Gruppe {old} heißt jetzt {new} und gilt weiterhin. Geben Sie zur Bestätigung den neuen Namen ein."
        );
    };
    say!(
        language,
        "Here, {old} still means the group that is now called {new}. Enter {new} to keep it, or {resolver}/{id} for \
         the other group {old}.",
        "Hier steht {old} weiterhin für die Gruppe, die jetzt {new} heißt. Geben Sie {new} ein, um sie zu behalten, \
         oder {resolver}/{id} für die andere Gruppe {old}."
    )
}
