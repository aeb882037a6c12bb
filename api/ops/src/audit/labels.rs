//! UI labels for audit log actions and failure reasons.
//!
//! Actions are named by API path. Pages use the path of the equivalent API call.

use tessera_api_http::language::Language;
use tessera_core::audit::reason::FailureReason;

/// Lowercase action paths with English and German labels. A trailing `*` matches any suffix.
const ACTIONS: &[(&str, &str, &str)] = &[
    // Signing in.
    ("admin/login", "Administrator sign-in", "Anmeldung eines Administrators"),
    ("admin/getsession", "Administrator sign-in", "Anmeldung eines Administrators"),
    ("admin/logout", "Sign-out", "Abmeldung"),
    ("tools/setpassword", "Own password changed", "Eigenes Passwort geändert"),
    ("validate/check_status", "Login status checked", "Anmeldestatus abgefragt"),
    ("ttype/push", "Confirmed or declined on the phone", "Am Handy bestätigt oder abgelehnt"),
    ("ttype/edupush", "Confirmed or declined on the phone", "Am Handy bestätigt oder abgelehnt"),
    ("validate/accept_transaction", "Confirmed on the phone", "Am Handy bestätigt"),
    ("validate/reject_transaction", "Declined on the phone", "Am Handy abgelehnt"),
    ("validate/pair", "Phone paired", "Handy gekoppelt"),
    ("validate/initialize", "Passkey requested", "Passkey angefordert"),
    ("validate/offlinerefill", "Offline codes renewed", "Offline-Codes erneuert"),
    ("privacyidea/*", "Plugin request", "Plugin-Anfrage"),
    ("validate/smspin", "Code sent by SMS", "Code per SMS gesendet"),
    ("validate/*", "Login", "Anmeldung"),
    // Tokens.
    ("admin/init", "Token enrolled", "Token ausgerollt"),
    ("admin/verify", "New token verified", "Neues Token bestätigt"),
    ("admin/loadtokens", "Token imported", "Token importiert"),
    ("admin/enable", "Token enabled", "Token aktiviert"),
    ("admin/disable", "Token disabled", "Token deaktiviert"),
    ("admin/remove", "Token deleted", "Token gelöscht"),
    ("admin/purge", "Token purged", "Token endgültig gelöscht"),
    ("undo/restore", "Token change undone", "Token-Änderung rückgängig gemacht"),
    ("undo/list", "Recent token changes viewed", "Letzte Token-Änderungen angesehen"),
    ("admin/undo/*", "Undo requested", "Rückgängigmachen angefordert"),
    ("admin/assign", "Token assigned", "Token zugewiesen"),
    ("admin/unassign", "Token unassigned", "Token-Zuweisung aufgehoben"),
    ("admin/reset", "Token unlocked", "Token entsperrt"),
    ("token/lock", "Token locked", "Token gesperrt"),
    ("token/lock_unfamiliar", "Token locked for unfamiliar networks", "Token für fremde Netze gesperrt"),
    ("admin/losttoken", "Lost token replaced", "Verlorenes Token ersetzt"),
    ("admin/set", "Token changed", "Token geändert"),
    ("admin/setvalidity", "Token validity changed", "Token-Gültigkeit geändert"),
    ("admin/setpin", "PIN set", "PIN gesetzt"),
    ("admin/resync", "Token resynced", "Token synchronisiert"),
    ("admin/tokenrealm", "Token realms changed", "Realms eines Tokens geändert"),
    ("admin/unpair", "Pairing removed", "Kopplung aufgehoben"),
    ("admin/endsessions", "Sessions ended", "Sitzungen beendet"),
    ("admin/copytokenpin", "PIN copied to another token", "PIN auf ein anderes Token kopiert"),
    ("admin/copytokenuser", "Owner copied to another token", "Besitzer auf ein anderes Token übertragen"),
    ("gettoken/getotp", "Code retrieved", "Code ausgelesen"),
    ("gettoken/getmultiotp", "Codes retrieved", "Codes ausgelesen"),
    ("admin/show", "Tokens viewed", "Token angesehen"),
    ("api/v2/tokens/*", "Tokens viewed", "Token angesehen"),
    ("manage/tokenview_flexi", "Tokens viewed", "Token angesehen"),
    ("manage/tokeninfo", "Token viewed", "Token angesehen"),
    ("admin/check_serial", "Serial number checked", "Seriennummer geprüft"),
    ("admin/gettokenowner", "Owner looked up", "Besitzer nachgeschlagen"),
    ("admin/checkstatus", "Login status viewed", "Anmeldestatus angesehen"),
    ("admin/why", "Login diagnosed", "Anmeldung analysiert"),
    ("admin/getserialbyotp", "Token looked up by its code", "Token anhand des Codes gesucht"),
    ("admin/totp_lookup", "TOTP timestamp looked up", "Zeitpunkt eines Codes gesucht"),
    // Self-service.
    ("admin/invite", "Enrollment link created", "Einrichtungslink erzeugt"),
    ("userservice/login", "Self-service sign-in", "Anmeldung am Self-Service"),
    ("userservice/auth", "Self-service sign-in", "Anmeldung am Self-Service"),
    ("userservice/logout", "Self-service sign-out", "Abmeldung vom Self-Service"),
    ("userservice/enroll", "Token setup started", "Token-Einrichtung gestartet"),
    ("userservice/link", "Enrollment link used", "Einrichtungslink verwendet"),
    ("userservice/verify", "Token tested", "Token getestet"),
    ("userservice/activate*", "Phone confirmation requested", "Bestätigung am Handy angefordert"),
    ("userservice/finishocra2token", "New token verified", "Neues Token bestätigt"),
    ("userservice/fido2_*", "Passkey set up", "Passkey eingerichtet"),
    ("userservice/enable", "Token enabled", "Token aktiviert"),
    ("userservice/disable", "Token disabled", "Token deaktiviert"),
    ("userservice/delete", "Token deleted", "Token gelöscht"),
    ("userservice/reset", "Token unlocked", "Token entsperrt"),
    ("userservice/resync", "Token resynced", "Token synchronisiert"),
    ("userservice/assign", "Token self-assigned", "Token selbst zugewiesen"),
    ("userservice/unassign", "Token unassigned", "Token-Zuweisung aufgehoben"),
    ("userservice/setdescription", "Token renamed", "Token umbenannt"),
    ("userservice/set*", "PIN set", "PIN gesetzt"),
    ("userservice/getserialbyotp", "Token looked up by its code", "Token anhand des Codes gesucht"),
    ("userservice/*", "Own account viewed", "Eigenes Konto angesehen"),
    ("selfservice/*", "Page opened", "Seite geöffnet"),
    ("auth/*", "Page opened", "Seite geöffnet"),
    // Users and resolvers.
    ("admin/userlist", "Users viewed", "Benutzer angesehen"),
    ("admin/userstatus", "Users viewed", "Benutzer angesehen"),
    ("admin/invitations/list", "Invitations viewed", "Einladungen angesehen"),
    ("admin/invitations/show", "Invitations viewed", "Einladungen angesehen"),
    ("admin/invitations/start", "Invitations started", "Einladungen gestartet"),
    ("admin/invitations/remind", "Reminders requested", "Erinnerungen angefordert"),
    ("admin/invitations/cancel", "Invitations cancelled", "Einladungen abgebrochen"),
    ("system/leavers/status", "Leavers job viewed", "Token-Bereinigung angesehen"),
    ("system/leavers/plan", "Leavers job viewed", "Token-Bereinigung angesehen"),
    ("system/leavers/run", "Leavers job started", "Token-Bereinigung gestartet"),
    ("leavers/disable", "Token disabled automatically", "Token automatisch deaktiviert"),
    ("leavers/remove", "Token deleted automatically", "Token automatisch gelöscht"),
    ("leavers/keep", "Automatic deletion cancelled", "Automatisches Löschen abgebrochen"),
    ("leavers/halt", "Leavers job halted", "Token-Bereinigung angehalten"),
    ("leavers/finish", "Leavers job finished", "Token-Bereinigung beendet"),
    ("notice/send", "Security notice", "Sicherheitshinweis"),
    ("manage/userview_flexi", "Users viewed", "Benutzer angesehen"),
    ("manage/context", "Own permissions viewed", "Eigene Rechte angesehen"),
    ("manage/*", "Page opened", "Seite geöffnet"),
    ("api/v2/realms/*", "Realms viewed", "Realms angesehen"),
    ("api/v2/resolvers/*", "Resolvers viewed", "Resolver angesehen"),
    ("admin/testresolver", "Resolver tested", "Resolver getestet"),
    ("system/setresolver", "Resolver saved", "Resolver gespeichert"),
    ("system/delresolver", "Resolver deleted", "Resolver gelöscht"),
    ("system/getresolver*", "Resolvers viewed", "Resolver angesehen"),
    ("system/changerealmaliases", "Realm aliases changed", "Realm-Aliasse geändert"),
    ("system/setrealm", "Realm saved", "Realm gespeichert"),
    ("system/delrealm", "Realm deleted", "Realm gelöscht"),
    ("system/setdefaultrealm", "Default realm set", "Standard-Realm gewählt"),
    ("system/getrealms", "Realms viewed", "Realms angesehen"),
    ("system/getdefaultrealm", "Realms viewed", "Realms angesehen"),
    ("tools/import_users", "Users imported", "Benutzer importiert"),
    (
        "tools/migrate_resolver",
        "Tokens moved to another resolver",
        "Token zu einem anderen Resolver verschoben",
    ),
    // Policies.
    ("system/setpolicy", "Policy saved", "Richtlinie gespeichert"),
    ("system/delpolicy", "Policy deleted", "Richtlinie gelöscht"),
    ("system/importpolicy", "Policies imported", "Richtlinien importiert"),
    ("system/getpolicy*", "Policies viewed", "Richtlinien angesehen"),
    ("system/policies_flexi", "Policies viewed", "Richtlinien angesehen"),
    ("system/checkpolicy", "Policies tested", "Richtlinien getestet"),
    ("system/explainpolicy", "Policies tested", "Richtlinien getestet"),
    // RADIUS clients and message providers.
    ("radius/accounting", "RADIUS accounting", "RADIUS-Accounting"),
    ("system/setradiusclient", "RADIUS client saved", "RADIUS-Client gespeichert"),
    ("system/delradiusclient", "RADIUS client removed", "RADIUS-Client entfernt"),
    ("system/getradiusclients", "RADIUS clients viewed", "RADIUS-Clients angesehen"),
    ("system/testradiusclient", "RADIUS client tested", "RADIUS-Client getestet"),
    ("system/setprovider", "Message provider saved", "Nachrichtenanbieter gespeichert"),
    ("system/delprovider", "Message provider deleted", "Nachrichtenanbieter gelöscht"),
    ("system/setdefaultprovider", "Default message provider set", "Standard-Nachrichtenanbieter gewählt"),
    ("system/getprovider", "Message providers viewed", "Nachrichtenanbieter angesehen"),
    ("system/testprovider", "Message provider tested", "Nachrichtenanbieter getestet"),
    ("outbox", "Message sent", "Nachricht gesendet"),
    // Settings.
    ("system/setconfig", "Settings changed", "Einstellungen geändert"),
    ("system/setdefault", "Settings changed", "Einstellungen geändert"),
    ("system/delconfig", "Setting removed", "Einstellung entfernt"),
    ("admin/loginstats", "Login statistics viewed", "Anmeldestatistik angesehen"),
    ("system/config/history", "Configuration history viewed", "Konfigurationsverlauf angesehen"),
    ("system/config/diff", "Configuration versions compared", "Konfigurationsversionen verglichen"),
    ("config/rollback", "Configuration rolled back", "Konfiguration zurückgesetzt"),
    ("system/config/rollback", "Configuration rolled back", "Konfiguration zurückgesetzt"),
    ("system/config/export", "Configuration exported", "Konfiguration exportiert"),
    ("config/apply", "Configuration file applied", "Konfigurationsdatei angewendet"),
    ("system/config/apply", "Configuration file applied", "Konfigurationsdatei angewendet"),
    ("config/preview", "Configuration change previewed", "Konfigurationsänderung geprüft"),
    ("system/getselfenrollment", "Self-enrollment viewed", "Selbstregistrierung angesehen"),
    ("system/setselfenrollment", "Self-enrollment changed", "Selbstregistrierung geändert"),
    ("system/getblockedsources", "Blocked addresses viewed", "Blockierte Adressen angesehen"),
    ("system/unblocksource", "Address unblocked", "Adresse freigegeben"),
    ("protection/block", "Address blocked", "Adresse blockiert"),
    ("protection/dropped", "Requests not audited", "Anfragen nicht protokolliert"),
    ("protection/unblock", "Address unblocked", "Adresse freigegeben"),
    ("system/doctor", "Security check run", "Auf Schwachstellen geprüft"),
    ("system/getconfig", "Settings viewed", "Einstellungen angesehen"),
    ("system/setsupport", "Subscription installed", "Subskription eingespielt"),
    ("system/getsupportinfo", "Subscription viewed", "Subskription angesehen"),
    ("system/issupportvalid", "Subscription viewed", "Subskription angesehen"),
    ("system/setupsecuritymodule", "Security module set up", "Sicherheitsmodul eingerichtet"),
    ("maintenance/setloglevel", "Log level changed", "Log-Level geändert"),
    ("maintenance/check_status", "Storage status viewed", "Speicherstatus angesehen"),
    // Administrators.
    ("admins/add", "Administrator added", "Administrator angelegt"),
    ("admins/password", "Administrator password set", "Passwort eines Administrators gesetzt"),
    ("admins/roles", "Roles viewed", "Rollen angesehen"),
    ("admins/roles/add", "Administrator added", "Administrator angelegt"),
    ("admins/roles/set", "Role assigned", "Rolle vergeben"),
    ("admins/roles/remove", "Role removed", "Rolle entzogen"),
    ("system/previewlostrights", "Policy change previewed", "Richtlinienänderung geprüft"),
    ("admins/remove", "Administrator removed", "Administrator entfernt"),
    ("migration/tokens", "Tokens migrated", "Token migriert"),
    ("migration/compare", "Migrated tokens compared", "Migrierte Token verglichen"),
    ("migration/admins", "Administrators migrated", "Administratoren migriert"),
    ("migration/policies", "Policies migrated", "Richtlinien migriert"),
    ("migration/audit", "Old audit log exported", "Altes Protokoll exportiert"),
    ("migration/status", "Migration status viewed", "Stand der Migration angesehen"),
    ("migration/changes", "Changes since migration listed", "Änderungen seit der Migration aufgelistet"),
    ("admins/keys/create", "API key created", "API-Schlüssel angelegt"),
    ("admins/keys/revoke", "API key revoked", "API-Schlüssel widerrufen"),
    ("admins/list", "Administrators viewed", "Administratoren angesehen"),
    ("admins/keys", "API keys viewed", "API-Schlüssel angesehen"),
    // Audit log and statistics.
    ("audit/gap", "Audit log entries lost", "Audit-Log-Einträge verloren"),
    ("audit/retention", "Old audit log entries removed", "Alte Audit-Log-Einträge entfernt"),
    ("audit/seal", "Audit log signed", "Audit-Log signiert"),
    ("system/setsink", "Event sink saved", "Ereignisziel gespeichert"),
    ("system/delsink", "Event sink removed", "Ereignisziel entfernt"),
    ("system/getsinks", "Event sinks viewed", "Ereignisziele angesehen"),
    ("system/testsink", "Event sink tested", "Ereignisziel getestet"),
    ("audit/*", "Audit log viewed", "Audit-Log angesehen"),
    ("api/v2/auditlog/*", "Audit log viewed", "Audit-Log angesehen"),
    ("monitoring/*", "Statistics viewed", "Statistiken angesehen"),
    ("reporting/delete_*", "Reports deleted", "Berichte gelöscht"),
    ("reporting/*", "Reports viewed", "Berichte angesehen"),
    ("system/getreportedstatuses", "Reports viewed", "Berichte angesehen"),
    ("metrics", "Metrics viewed", "Metriken angesehen"),
    // Cluster actions.
    ("cluster/token", "Node invited", "Knoten eingeladen"),
    ("admins/setup-token", "Setup token created", "Setup-Token erstellt"),
    ("cluster/setup/redeem", "Setup token redeemed", "Setup-Token eingelöst"),
    ("cluster/join", "Node joined", "Knoten aufgenommen"),
    ("cluster/remove", "Node removed", "Knoten entfernt"),
    ("cluster/leave", "Node left", "Knoten ausgetreten"),
    ("cluster/transfer", "Leadership transferred", "Leader gewechselt"),
    ("cluster/snapshot", "Snapshot taken", "Snapshot erstellt"),
    ("cluster/compare", "Nodes compared", "Knoten verglichen"),
    ("cluster/backup", "Backup taken", "Sicherung erstellt"),
    ("cluster/backup/verified", "Backup verified", "Sicherung geprüft"),
    ("cluster/keys/rotate", "Cluster key rotated", "Cluster-Schlüssel gewechselt"),
    ("cluster/autopilot", "Cluster membership adjusted", "Mitglieder des Clusters angepasst"),
    ("cluster/*", "Cluster viewed", "Cluster angesehen"),
    ("bootstrap", "Cluster created", "Cluster angelegt"),
    ("cluster/recover", "Cluster recovered", "Cluster wiederhergestellt"),
    ("restore", "Backup restored", "Sicherung eingespielt"),
    ("upgrade", "Data migrated", "Daten migriert"),
    ("format-level", "Upgrade completed", "Aktualisierung abgeschlossen"),
    ("reseal", "Secrets re-encrypted", "Geheimnisse neu verschlüsselt"),
    ("janitor", "Expired records removed", "Abgelaufene Einträge entfernt"),
];

/// The minimum query length for label searches. Shorter queries would match nearly every login.
const QUERY_CHARS_MIN: usize = 3;

/// Returns the label for an audit action, if it has one.
#[must_use]
pub fn action_label(language: Language, action: &str) -> Option<&'static str> {
    let action = action.to_ascii_lowercase();
    let matches = |pattern: &str| match pattern.strip_suffix('*') {
        Some(prefix) => action.starts_with(prefix),
        None => action == pattern,
    };
    let (_, english, german) = ACTIONS.iter().find(|(pattern, ..)| matches(pattern))?;
    Some(language.say(english, german))
}

/// Returns the label for a login failure.
#[must_use]
pub const fn reason_label(language: Language, reason: FailureReason) -> &'static str {
    use FailureReason as R;
    let (english, german) = match reason {
        R::WrongOtp => ("Wrong code", "Falscher Code"),
        R::WrongPin => ("Wrong PIN or code", "Falsche PIN oder falscher Code"),
        R::WrongPassword => ("Wrong password or code", "Falsches Passwort oder falscher Code"),
        R::SeveralTokensMatch => ("Code matches several tokens", "Code passt zu mehreren Token"),
        R::UnreadableInput | R::NotForwarded => ("Wrong character encoding", "Falsche Zeichenkodierung"),
        R::MissingPass => ("PIN and code are missing", "PIN und Code fehlen"),
        R::TokenLocked => ("Locked after too many wrong codes", "Gesperrt nach zu vielen falschen Codes"),
        R::UnfamiliarNetwork => ("Locked for unfamiliar networks", "Für fremde Netze gesperrt"),
        R::SourceBlocked => ("Blocked for password spraying", "Wegen Password Spraying blockiert"),
        R::TokenDisabled => ("Token is disabled", "Token ist deaktiviert"),
        R::TokenNotYetValid => ("Token is not valid yet", "Token ist noch nicht gültig"),
        R::TokenExpired => ("Token has expired", "Token ist abgelaufen"),
        R::TokenUseLimit | R::TokenSuccessLimit => ("Usage limit reached", "Nutzungslimit erreicht"),
        R::TokenRealmMismatch => ("Token belongs to another realm", "Token eines anderen Realms"),
        R::TokenNotSetUp => ("Token is not set up yet", "Token ist noch nicht eingerichtet"),
        R::NoMatchingToken => ("No matching token", "Kein passendes Token"),
        R::UserHasNoToken => ("No token", "Kein Token"),
        R::NoEnrollmentAddress => ("No phone number or email address", "Keine Telefonnummer oder E-Mail"),
        R::UnknownUser => ("Unknown user", "Unbekannter Benutzer"),
        R::AccountDisabled => ("Account is disabled", "Konto ist deaktiviert"),
        R::AccountExpired => ("Account has expired", "Konto ist abgelaufen"),
        R::AccountLocked => ("Account is locked", "Konto ist gesperrt"),
        R::PasswordExpired => ("Password has expired", "Passwort ist abgelaufen"),
        R::PasswordMustChange => ("Password must be changed", "Passwort muss geändert werden"),
        R::OutsideLogonHours => ("Outside the logon hours", "Außerhalb der Anmeldezeiten"),
        R::WorkstationNotAllowed => {
            ("Account is restricted to certain computers", "Konto ist auf bestimmte Computer beschränkt")
        }
        R::ClientNotAuthorized => {
            ("User or address is not allowed", "Benutzer oder Adresse ist nicht erlaubt")
        }
        R::TokenTypeNotAuthorized => ("Token type is not allowed", "Token-Typ ist nicht erlaubt"),
        R::SerialNotAuthorized => ("Token is not allowed", "Token ist nicht erlaubt"),
        R::PasswordCheckRefused => ("Password check refused", "Passwortprüfung verweigert"),
        R::ResolverUnavailable => ("No response from the resolver", "Keine Antwort vom Resolver"),
        R::OtpServerUnavailable => {
            ("No response from the validation server", "Keine Antwort vom Validierungsserver")
        }
        R::ForwardRejected => ("Rejected by another server", "Von einem anderen Server abgelehnt"),
        R::ForwardUnavailable => ("No response from the other server", "Keine Antwort vom anderen Server"),
        R::ForwardMisconfigured => ("Forwarding is misconfigured", "Weiterleitung ist falsch konfiguriert"),
        R::UnknownTransaction | R::PushUnknownRequest => ("Unknown request", "Unbekannte Anfrage"),
        R::ChallengeExpired => ("Request has expired", "Anfrage ist abgelaufen"),
        R::ChallengeAlreadyAnswered | R::PushAlreadyAnswered => ("Already answered", "Bereits beantwortet"),
        R::ChallengeNotVisible => ("No access to this request", "Kein Zugriff auf diese Anfrage"),
        R::MessageNotSent => ("Failed to send the code", "Code konnte nicht gesendet werden"),
        R::PushNotConfirmed => ("Not confirmed on the phone", "Nicht am Handy bestätigt"),
        R::PushWrongButton => ("Wrong choice on the phone", "Falsche Auswahl am Handy"),
        R::PasskeyMalformed => ("Invalid passkey response", "Ungültige Passkey-Antwort"),
        R::PasskeyUnknown => ("Unknown passkey", "Passkey ist unbekannt"),
        R::PasskeyOwnerUnknown => ("Passkey owner not found", "Besitzer des Passkeys nicht gefunden"),
        R::RefillTokenUnknown => ("Unknown offline refill token", "Unbekanntes Offline-Refill-Token"),
        R::OfflineNotAllowed => ("Offline use is not allowed", "Offline-Nutzung ist nicht erlaubt"),
        R::RadiusPapRequired => ("RADIUS client must use PAP", "RADIUS-Client muss PAP verwenden"),
        R::RadiusPasswordTooLong => ("Password too long for RADIUS", "Passwort zu lang für RADIUS"),
        R::RadiusReplyInvalid => ("Invalid RADIUS reply attributes", "Ungültige RADIUS-Antwortattribute"),
    };
    language.say(english, german)
}

/// Returns glob patterns for the actions whose label matches `text` in either language.
#[must_use]
pub fn actions_matching(text: &str) -> Vec<String> {
    let matching = ACTIONS
        .iter()
        .filter(|(_, english, german)| matches_word_start(text, english) || matches_word_start(text, german));
    matching.map(|(path, ..)| (*path).to_owned()).collect()
}

/// Returns glob patterns for the failure reasons whose label matches `text` in either language.
#[must_use]
pub fn reasons_matching(text: &str) -> Vec<String> {
    let matches = |language, reason| matches_word_start(text, reason_label(language, reason));
    FailureReason::ALL
        .iter()
        .filter(|reason| matches(Language::English, **reason) || matches(Language::German, **reason))
        .map(|reason| reason.search_pattern())
        .collect()
}

/// Returns true if `text` occurs at the start of a word in `label`.
fn matches_word_start(text: &str, label: &str) -> bool {
    let (text, label) = (text.trim().to_lowercase(), label.to_lowercase());
    text.chars().count() >= QUERY_CHARS_MIN
        && (label.starts_with(&text)
            || label.contains(&format!(" {text}"))
            || label.contains(&format!("-{text}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn actions_have_labels_in_both_languages() {
        for (action, english, german) in [
            ("admin/init", "Token enrolled", "Token ausgerollt"),
            ("system/getPolicy/policy.cfg", "Policies viewed", "Richtlinien angesehen"),
            ("api/v2/tokens/TOTP1", "Tokens viewed", "Token angesehen"),
            ("manage/audit", "Page opened", "Seite geöffnet"),
        ] {
            assert_eq!(action_label(Language::English, action), Some(english), "{action}");
            assert_eq!(action_label(Language::German, action), Some(german), "{action}");
        }
        assert_eq!(action_label(Language::English, "nothing/known"), None);
    }

    #[test]
    fn reasons_have_labels_in_both_languages() {
        assert_eq!(reason_label(Language::English, FailureReason::WrongOtp), "Wrong code");
        assert_eq!(reason_label(Language::German, FailureReason::WrongOtp), "Falscher Code");
    }

    #[test]
    fn label_search_finds_actions() {
        assert_eq!(
            actions_matching("Token disabled"),
            ["admin/disable", "userservice/disable", "leavers/disable"]
        );
        assert!(actions_matching("entsperrt").contains(&"admin/reset".to_owned()));
        assert_eq!(reasons_matching("unbekannter"), ["*User not found"]);
        for text in ["ab", "isabled", "alice", ""] {
            assert!(actions_matching(text).is_empty() && reasons_matching(text).is_empty(), "{text}");
        }
    }
}
