//! What the rows of the audit trail mean: calls and reasons of refusals in the words of people.
//!
//! The trail names calls by their paths, and what pages do by the call that does only this.

use tessera_api_http::language::Language;

/// Calls by their paths in lower case, with what they do. A star stands for the rest of a path.
const CALLS: &[(&str, &str, &str)] = &[
    // Signing in.
    ("admin/login", "Sign-in of an administrator", "Anmeldung eines Administrators"),
    ("admin/getsession", "Sign-in of an administrator", "Anmeldung eines Administrators"),
    ("admin/logout", "Sign-out", "Abmeldung"),
    ("tools/setpassword", "Own password changed", "Eigenes Passwort geändert"),
    ("validate/check_status", "Asked whether a login was confirmed", "Nach einer Bestätigung gefragt"),
    ("ttype/push", "Confirmed or declined on the phone", "Am Handy bestätigt oder abgelehnt"),
    ("validate/accept_transaction", "Confirmed on the phone", "Am Handy bestätigt"),
    ("validate/reject_transaction", "Declined on the phone", "Am Handy abgelehnt"),
    ("validate/pair", "Phone paired", "Handy gekoppelt"),
    ("validate/initialize", "Passkey asked for", "Nach einem Passkey gefragt"),
    ("validate/offlinerefill", "Offline codes renewed", "Offline-Codes erneuert"),
    ("privacyidea/*", "Call of a plug-in", "Aufruf eines Plug-ins"),
    ("validate/smspin", "Code sent by SMS", "Code per SMS gesendet"),
    ("validate/*", "Login", "Anmeldung"),
    // Tokens.
    ("admin/init", "Token set up", "Token eingerichtet"),
    ("admin/verify", "New token tried out", "Neues Token ausprobiert"),
    ("admin/loadtokens", "Token imported", "Token importiert"),
    ("admin/enable", "Token enabled", "Token aktiviert"),
    ("admin/disable", "Token disabled", "Token deaktiviert"),
    ("admin/remove", "Token deleted", "Token gelöscht"),
    ("admin/assign", "Token assigned", "Token zugewiesen"),
    ("admin/unassign", "Token taken from its owner", "Token dem Besitzer entzogen"),
    ("admin/reset", "Token unlocked", "Token entsperrt"),
    ("admin/losttoken", "Lost token replaced", "Verlorenes Token ersetzt"),
    ("admin/set", "Token changed", "Token geändert"),
    ("admin/setvalidity", "Limits of a token changed", "Grenzen eines Tokens geändert"),
    ("admin/setpin", "PIN set", "PIN gesetzt"),
    ("admin/resync", "Token put right", "Token nachgestellt"),
    ("admin/tokenrealm", "Realms of a token changed", "Realms eines Tokens geändert"),
    ("admin/unpair", "Pairing removed", "Kopplung aufgehoben"),
    ("admin/endsessions", "Sessions ended", "Sitzungen beendet"),
    ("admin/copytokenpin", "PIN copied to another token", "PIN auf ein anderes Token kopiert"),
    ("admin/copytokenuser", "Owner copied to another token", "Besitzer auf ein anderes Token übertragen"),
    ("gettoken/getotp", "Code read out", "Code ausgelesen"),
    ("gettoken/getmultiotp", "Codes read out", "Codes ausgelesen"),
    ("admin/show", "Tokens looked at", "Token angesehen"),
    ("api/v2/tokens/*", "Tokens looked at", "Token angesehen"),
    ("manage/tokenview_flexi", "Tokens looked at", "Token angesehen"),
    ("manage/tokeninfo", "Token looked at", "Token angesehen"),
    ("admin/check_serial", "Serial number checked", "Seriennummer geprüft"),
    ("admin/gettokenowner", "Owner looked up", "Besitzer nachgeschlagen"),
    ("admin/checkstatus", "State of a login looked at", "Stand einer Anmeldung angesehen"),
    ("admin/why", "Asked why a login fails", "Gefragt, woran eine Anmeldung scheitert"),
    ("admin/getserialbyotp", "Token looked up by its code", "Token anhand des Codes gesucht"),
    ("admin/totp_lookup", "Time of a code looked up", "Zeitpunkt eines Codes gesucht"),
    // The self-service.
    ("admin/invite", "Link for a new token made", "Link für ein neues Token erzeugt"),
    ("userservice/login", "Sign-in to the self-service", "Anmeldung am Self-Service"),
    ("userservice/auth", "Sign-in to the self-service", "Anmeldung am Self-Service"),
    ("userservice/logout", "Sign-out of the self-service", "Abmeldung vom Self-Service"),
    ("userservice/enroll", "Set-up of a token begun", "Einrichtung eines Tokens begonnen"),
    ("userservice/link", "Link for a new token used", "Link für ein neues Token benutzt"),
    ("userservice/verify", "Token tried out", "Token ausprobiert"),
    ("userservice/activate*", "Phone asked to confirm", "Handy um Bestätigung gebeten"),
    ("userservice/finishocra2token", "New token tried out", "Neues Token ausprobiert"),
    ("userservice/fido2_*", "Passkey set up", "Passkey eingerichtet"),
    ("userservice/enable", "Token enabled", "Token aktiviert"),
    ("userservice/disable", "Token disabled", "Token deaktiviert"),
    ("userservice/delete", "Token deleted", "Token gelöscht"),
    ("userservice/reset", "Token unlocked", "Token entsperrt"),
    ("userservice/resync", "Token put right", "Token nachgestellt"),
    ("userservice/assign", "Token taken from stock", "Token aus dem Lager übernommen"),
    ("userservice/unassign", "Token given back", "Token zurückgegeben"),
    ("userservice/setdescription", "Token renamed", "Token umbenannt"),
    ("userservice/set*", "PIN set", "PIN gesetzt"),
    ("userservice/getserialbyotp", "Token looked up by its code", "Token anhand des Codes gesucht"),
    ("userservice/*", "Own account looked at", "Eigenes Konto angesehen"),
    ("selfservice/*", "Page opened", "Seite geöffnet"),
    ("auth/*", "Page opened", "Seite geöffnet"),
    // Users and their stores.
    ("admin/userlist", "Users looked at", "Benutzer angesehen"),
    ("manage/userview_flexi", "Users looked at", "Benutzer angesehen"),
    ("manage/context", "Own rights looked at", "Eigene Rechte angesehen"),
    ("manage/*", "Page opened", "Seite geöffnet"),
    ("api/v2/realms/*", "Realms looked at", "Realms angesehen"),
    ("api/v2/resolvers/*", "User stores looked at", "Benutzerquellen angesehen"),
    ("admin/testresolver", "User store tested", "Benutzerquelle getestet"),
    ("system/setresolver", "User store saved", "Benutzerquelle gespeichert"),
    ("system/delresolver", "User store deleted", "Benutzerquelle gelöscht"),
    ("system/getresolver*", "User stores looked at", "Benutzerquellen angesehen"),
    ("system/setrealm", "Realm saved", "Realm gespeichert"),
    ("system/delrealm", "Realm deleted", "Realm gelöscht"),
    ("system/setdefaultrealm", "Default realm chosen", "Standard-Realm gewählt"),
    ("system/getrealms", "Realms looked at", "Realms angesehen"),
    ("system/getdefaultrealm", "Realms looked at", "Realms angesehen"),
    ("tools/import_users", "Users imported", "Benutzer importiert"),
    (
        "tools/migrate_resolver",
        "Tokens moved to another user store",
        "Token in eine andere Benutzerquelle übernommen",
    ),
    // Policies.
    ("system/setpolicy", "Policy saved", "Richtlinie gespeichert"),
    ("system/delpolicy", "Policy deleted", "Richtlinie gelöscht"),
    ("system/importpolicy", "Policies imported", "Richtlinien importiert"),
    ("system/getpolicy*", "Policies looked at", "Richtlinien angesehen"),
    ("system/policies_flexi", "Policies looked at", "Richtlinien angesehen"),
    ("system/checkpolicy", "Policies tried out", "Richtlinien ausprobiert"),
    ("system/explainpolicy", "Policies tried out", "Richtlinien ausprobiert"),
    // Messages.
    ("system/setradiusclient", "RADIUS client saved", "RADIUS-Client gespeichert"),
    ("system/delradiusclient", "RADIUS client removed", "RADIUS-Client entfernt"),
    ("system/getradiusclients", "RADIUS clients looked at", "RADIUS-Clients angesehen"),
    ("system/testradiusclient", "RADIUS client tested", "RADIUS-Client getestet"),
    ("system/setprovider", "Message provider saved", "Nachrichtenanbieter gespeichert"),
    ("system/delprovider", "Message provider deleted", "Nachrichtenanbieter gelöscht"),
    ("system/setdefaultprovider", "Default message provider chosen", "Standard-Nachrichtenanbieter gewählt"),
    ("system/getprovider", "Message providers looked at", "Nachrichtenanbieter angesehen"),
    ("system/testprovider", "Message provider tested", "Nachrichtenanbieter getestet"),
    ("outbox", "Message sent", "Nachricht gesendet"),
    // Settings.
    ("system/setconfig", "Settings changed", "Einstellungen geändert"),
    ("system/setdefault", "Settings changed", "Einstellungen geändert"),
    ("system/delconfig", "Setting removed", "Einstellung entfernt"),
    ("system/doctor", "Checked for weaknesses", "Auf Schwachstellen geprüft"),
    ("system/getconfig", "Settings looked at", "Einstellungen angesehen"),
    ("system/setsupport", "Subscription installed", "Subskription eingespielt"),
    ("system/getsupportinfo", "Subscription looked at", "Subskription angesehen"),
    ("system/issupportvalid", "Subscription looked at", "Subskription angesehen"),
    ("system/setupsecuritymodule", "Security module set up", "Sicherheitsmodul eingerichtet"),
    ("maintenance/setloglevel", "Log level changed", "Ausführlichkeit des Logs geändert"),
    ("maintenance/check_status", "State of the store looked at", "Zustand des Speichers angesehen"),
    // Administrators.
    ("admins/add", "Administrator added", "Administrator angelegt"),
    ("admins/password", "Password of an administrator set", "Passwort eines Administrators gesetzt"),
    ("admins/remove", "Administrator removed", "Administrator entfernt"),
    ("admins/keys/create", "API key made", "API-Schlüssel angelegt"),
    ("admins/keys/revoke", "API key revoked", "API-Schlüssel widerrufen"),
    ("admins/list", "Administrators looked at", "Administratoren angesehen"),
    ("admins/keys", "API keys looked at", "API-Schlüssel angesehen"),
    // The audit trail and numbers.
    ("audit/retention", "Old rows of the audit trail removed", "Alte Zeilen des Protokolls entfernt"),
    ("audit/seal", "Audit trail signed", "Protokoll signiert"),
    ("audit/*", "Audit trail looked at", "Protokoll angesehen"),
    ("api/v2/auditlog/*", "Audit trail looked at", "Protokoll angesehen"),
    ("monitoring/*", "Numbers looked at", "Zahlen angesehen"),
    ("reporting/delete_*", "Reports deleted", "Berichte gelöscht"),
    ("reporting/*", "Reports looked at", "Berichte angesehen"),
    ("system/getreportedstatuses", "Reports looked at", "Berichte angesehen"),
    ("metrics", "Metrics looked at", "Metriken angesehen"),
    // The cluster.
    ("cluster/token", "Node invited", "Knoten eingeladen"),
    ("cluster/join", "Node joined", "Knoten aufgenommen"),
    ("cluster/remove", "Node removed", "Knoten entfernt"),
    ("cluster/leave", "Node left", "Knoten ausgetreten"),
    ("cluster/transfer", "Leadership handed over", "Führung übergeben"),
    ("cluster/snapshot", "Snapshot taken", "Snapshot erstellt"),
    ("cluster/compare", "Nodes compared", "Knoten verglichen"),
    ("cluster/backup", "Backup taken", "Sicherung erstellt"),
    ("cluster/keys/rotate", "Cluster key changed", "Cluster-Schlüssel gewechselt"),
    ("cluster/autopilot", "Members of the cluster adjusted", "Mitglieder des Clusters angepasst"),
    ("cluster/*", "Cluster looked at", "Cluster angesehen"),
    ("bootstrap", "Cluster made", "Cluster angelegt"),
    ("restore", "Backup restored", "Sicherung eingespielt"),
    ("upgrade", "Data brought up to date", "Daten auf den neuen Stand gebracht"),
    ("format-level", "Upgrade completed", "Aktualisierung abgeschlossen"),
    ("reseal", "Secrets sealed with the new key", "Geheimnisse mit dem neuen Schlüssel versiegelt"),
    ("janitor", "Expired records removed", "Abgelaufenes entfernt"),
];

/// How the column with the reasons of logins ends, and what that means.
const REASONS: &[(&str, &str, &str)] = &[
    ("wrong otp value", "Wrong code", "Falscher Code"),
    ("wrong otp pin -1", "Wrong PIN or code", "Falsche PIN oder falscher Code"),
    ("wrong user password -1", "Wrong password or code", "Falsches Passwort oder falscher Code"),
    ("failcounter exceeded", "Locked after too many wrong codes", "Gesperrt nach zu vielen falschen Codes"),
    ("token inactive", "Token is disabled", "Token ist deaktiviert"),
    ("authentication validity period mismatch!", "Token is not valid yet", "Token ist noch nicht gültig"),
    ("authentication validity period exceeded", "Token has ended", "Token ist abgelaufen"),
    ("authentication counter exceeded", "Token is used up", "Token ist aufgebraucht"),
    ("authentication sucess counter exceeded", "Token is used up", "Token ist aufgebraucht"),
    ("realm mismatch for token and user", "Token of another realm", "Token eines anderen Realms"),
    ("user has no tokens assigned", "No token", "Kein Token"),
    ("no token found!", "No token that fits", "Kein passendes Token"),
    ("user not found", "Unknown user", "Unbekannter Benutzer"),
    ("the account is disabled in the directory", "Account is disabled", "Konto ist deaktiviert"),
    ("the account has expired in the directory", "Account has expired", "Konto ist abgelaufen"),
    ("multiple valid tokens found!", "Several tokens show this code", "Mehrere Token zeigen diesen Code"),
    ("no answer from the user store", "No answer from the user store", "Keine Antwort der Benutzerquelle"),
    (
        "no answer from the server that checks the otp",
        "No answer from the server that checks the code",
        "Keine Antwort vom Server, der den Code prüft",
    ),
    (
        "the user is not authorized to log in from this client",
        "Not allowed from this address",
        "Von dieser Adresse nicht erlaubt",
    ),
    ("forwarded, result false", "Refused by another server", "Von einem anderen Server abgelehnt"),
];

/// The shortest text that is looked for in these words: nearly every login is in one of them otherwise.
const WORD_MIN: usize = 3;

/// What an action of the trail is in words; `None` if it has none.
#[must_use]
pub fn text(language: Language, action: &str) -> Option<&'static str> {
    let action = action.to_ascii_lowercase();
    let fits = |known: &str| match known.strip_suffix('*') {
        Some(beginning) => action.starts_with(beginning),
        None => action == known,
    };
    let (_, english, german) = CALLS.iter().find(|(known, ..)| fits(known))?;
    Some(language.say(english, german))
}

/// Why a login was refused; `None` if there are no words for it.
#[must_use]
pub fn reason(language: Language, detail: &str) -> Option<&'static str> {
    let detail = detail.to_ascii_lowercase();
    let (_, english, german) = REASONS.iter().find(|(known, ..)| detail.ends_with(known))?;
    Some(language.say(english, german))
}

/// The actions whose words have this text, in either language, as patterns in which `*` is any text.
#[must_use]
pub fn called(text: &str) -> Vec<String> {
    let meant = CALLS.iter().filter(|(_, english, german)| has(text, english) || has(text, german));
    meant.map(|(path, ..)| (*path).to_owned()).collect()
}

/// The reasons of refused logins whose words have this text, as [`called`].
#[must_use]
pub fn reasoned(text: &str) -> Vec<String> {
    let meant = REASONS.iter().filter(|(_, english, german)| has(text, english) || has(text, german));
    meant.map(|(detail, ..)| format!("*{detail}")).collect()
}

/// Whether words have a text that begins where one of them does.
fn has(text: &str, words: &str) -> bool {
    let (text, words) = (text.trim().to_lowercase(), words.to_lowercase());
    text.chars().count() >= WORD_MIN
        && (words.starts_with(&text)
            || words.contains(&format!(" {text}"))
            || words.contains(&format!("-{text}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn actions_have_words_in_both_languages() {
        for (action, english, german) in [
            ("admin/init", "Token set up", "Token eingerichtet"),
            ("system/getPolicy/policy.cfg", "Policies looked at", "Richtlinien angesehen"),
            ("api/v2/tokens/TOTP1", "Tokens looked at", "Token angesehen"),
            ("manage/audit", "Page opened", "Seite geöffnet"),
        ] {
            assert_eq!(text(Language::English, action), Some(english), "{action}");
            assert_eq!(text(Language::German, action), Some(german), "{action}");
        }
        assert_eq!(text(Language::English, "nothing/known"), None);
    }

    #[test]
    fn reasons_are_told_by_the_end_of_the_column() {
        let detail = "Failed to connect to: ldap. wrong otp value";
        assert_eq!(reason(Language::German, detail), Some("Falscher Code"));
        assert_eq!(reason(Language::English, "something else"), None);
    }

    #[test]
    fn words_lead_to_actions() {
        assert_eq!(called("Token disabled"), ["admin/disable", "userservice/disable"]);
        assert!(called("entsperrt").contains(&"admin/reset".to_owned()));
        assert_eq!(reasoned("unbekannter"), ["*user not found"]);
        for text in ["ab", "isabled", "alice", ""] {
            assert!(called(text).is_empty() && reasoned(text).is_empty(), "{text}");
        }
    }
}
