//! UI labels for actions that failed. The usual labels, such as "Policy saved", would claim that they succeeded.

use tessera_api_http::language::Language;
use tessera_core::wildcard::matches_ignore_case;

/// Lowercase action patterns, with an English and a German label. The first match applies.
const FAILURES: &[(&[&str], &str, &str)] = &[
    (&["*/login", "admin/getsession", "userservice/auth"], "Sign-in failed", "Anmeldung fehlgeschlagen"),
    (&["*/test*", "*/verify"], "Test failed", "Test fehlgeschlagen"),
    (&["*/*import*", "admin/loadtokens"], "Import failed", "Import fehlgeschlagen"),
    (&["admin/init", "userservice/enroll"], "Token not enrolled", "Token nicht ausgerollt"),
    (&["admin/invite"], "Enrollment link not created", "Einrichtungslink nicht erzeugt"),
    (&["userservice/link"], "Enrollment link rejected", "Einrichtungslink abgelehnt"),
    (&["*/enable"], "Token not enabled", "Token nicht aktiviert"),
    (&["*/disable"], "Token not disabled", "Token nicht deaktiviert"),
    (&["*/assign"], "Token not assigned", "Token nicht zugewiesen"),
    (&["*/reset"], "Token not unlocked", "Token nicht entsperrt"),
    (&["*/resync"], "Resync failed", "Synchronisieren fehlgeschlagen"),
    (&["admin/remove", "userservice/delete"], "Token not deleted", "Token nicht gelöscht"),
    (&["admin/losttoken"], "Lost token not replaced", "Verlorenes Token nicht ersetzt"),
    (
        &["admin/set*", "admin/copy*", "admin/tokenrealm", "*/unassign", "userservice/set*"],
        "Token not changed",
        "Token nicht geändert",
    ),
    (&["system/setpolicy"], "Policy not saved", "Richtlinie nicht gespeichert"),
    (&["system/delpolicy"], "Policy not deleted", "Richtlinie nicht gelöscht"),
    (&["system/setresolver"], "Resolver not saved", "Resolver nicht gespeichert"),
    (&["system/setrealm"], "Realm not saved", "Realm nicht gespeichert"),
    (&["system/setradiusclient"], "RADIUS client not saved", "RADIUS-Client nicht gespeichert"),
    (&["system/setprovider"], "Message provider not saved", "Nachrichtenanbieter nicht gespeichert"),
    (&["system/set*", "system/del*"], "Configuration not changed", "Konfiguration nicht geändert"),
    (&["admins/add"], "Administrator not added", "Administrator nicht angelegt"),
    (&["admins/password", "tools/setpassword"], "Password not changed", "Passwort nicht geändert"),
    (&["outbox"], "Message not sent", "Nachricht nicht gesendet"),
];

#[must_use]
pub fn failure_label(language: Language, action: &str) -> String {
    let matches = |patterns: &[&str]| patterns.iter().any(|pattern| matches_ignore_case(pattern, action));
    match FAILURES.iter().find(|(patterns, ..)| matches(patterns)) {
        Some((_, english, german)) => language.say(english, german).to_owned(),
        None => format!("{}: {action}", language.say("Request rejected", "Anfrage abgelehnt")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_do_not_claim_success() {
        for (action, expected) in [
            ("system/setRadiusClient", "RADIUS client not saved"),
            ("userservice/unassign", "Token not changed"),
            ("manage/cluster", "Request rejected: manage/cluster"),
        ] {
            assert_eq!(failure_label(Language::English, action), expected);
        }
    }
}
