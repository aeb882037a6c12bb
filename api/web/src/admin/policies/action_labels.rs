//! Sentence templates for policy actions. Actions without a template are shown by name.

use tessera_api_http::language::Language;
use tessera_api_http::say;

/// An English and a German string.
type Bilingual = [&'static str; 2];

/// The accepted spellings of one action value, and the label shown for it.
type ValueLabel = (&'static [&'static str], Bilingual);

/// A sentence template, with `{}` as the placeholder for the value.
struct Phrase {
    scope: &'static str,
    action: &'static str,
    text: Bilingual,
    values: &'static [ValueLabel],
}

const fn phrase(
    scope: &'static str,
    action: &'static str,
    text: Bilingual,
    values: &'static [ValueLabel],
) -> Phrase {
    Phrase { scope, action, text, values }
}

const AUTHENTICATION: &str = "authentication";
const AUTHORIZATION: &str = "authorization";
const ENROLLMENT: &str = "enrollment";
const SELFSERVICE: &str = "selfservice";

const ON: &[&str] = &["true"];
const OFF: &[&str] = &["false"];

const PIN_MODE_LABELS: &[ValueLabel] = &[
    (&["0", "token_pin"], ["the token PIN, then the code", "die Token-PIN und dann den Code"]),
    (&["1", "password"], ["their password, then the code", "ihr Passwort und dann den Code"]),
    (&["2", "only_otp"], ["only the code", "nur den Code"]),
    (&["3", "ignore_pin"], ["any PIN, then the code", "eine beliebige PIN und dann den Code"]),
];
const CAN_LOG_IN_LABELS: &[ValueLabel] =
    &[(ON, ["can log in", "können sich"]), (OFF, ["cannot log in", "können sich nicht"])];
const SENT_LABELS: &[ValueLabel] = &[(ON, ["is sent", "wird"]), (OFF, ["is not sent", "wird nicht"])];
const DISCLOSURE_LABELS: &[ValueLabel] = &[(ON, ["is told", "wird"]), (OFF, ["is not told", "wird nicht"])];
const ASSIGNMENT_LABELS: &[ValueLabel] = &[
    (ON, ["is assigned that token", "bekommt es"]),
    (OFF, ["is not assigned that token", "bekommt es nicht"]),
];
const AUTHORIZE_LABELS: &[ValueLabel] = &[
    (ON, ["may log in, and others need a policy", "dürfen sich anmelden, andere nur per Richtlinie"]),
    (OFF, ["may not log in", "dürfen sich nicht anmelden"]),
];
const PERMISSION_LABELS: &[ValueLabel] =
    &[(ON, ["may", "dürfen sie"]), (OFF, ["may not", "dürfen sie nicht"])];

const PHRASES: &[Phrase] = &[
    phrase(AUTHENTICATION, "otppin", ["Users enter {}", "Benutzer geben {} ein"], PIN_MODE_LABELS),
    phrase(
        AUTHENTICATION,
        "passthru",
        [
            "Users without a token {} with their password",
            "Benutzer ohne Token {} mit ihrem Passwort anmelden",
        ],
        CAN_LOG_IN_LABELS,
    ),
    phrase(
        AUTHENTICATION,
        "passOnNoToken",
        ["Users without a token {} with any input", "Benutzer ohne Token {} mit beliebiger Eingabe anmelden"],
        CAN_LOG_IN_LABELS,
    ),
    phrase(
        AUTHENTICATION,
        "challenge_response",
        [
            "Challenge-response is enabled for tokens of type {}",
            "Challenge-Response ist aktiv für Token vom Typ {}",
        ],
        &[],
    ),
    phrase(
        AUTHENTICATION,
        "lock_ends",
        ["Locked tokens are unlocked after {}", "Gesperrte Token werden nach {} entsperrt"],
        &[],
    ),
    phrase(AUTHENTICATION, "smstext", ["The SMS text is {}", "Der SMS-Text lautet {}"], &[]),
    phrase(
        AUTHENTICATION,
        "autosms",
        [
            "Right after a login, the next code {} by SMS",
            "Gleich nach einer Anmeldung {} der nächste Code per SMS gesendet",
        ],
        SENT_LABELS,
    ),
    phrase(
        AUTHENTICATION,
        "sms_provider",
        ["SMS messages are sent via {}", "SMS werden über {} gesendet"],
        &[],
    ),
    phrase(AUTHENTICATION, "emailtext", ["The email text is {}", "Der E-Mail-Text lautet {}"], &[]),
    phrase(AUTHENTICATION, "emailsubject", ["The email subject is {}", "Der E-Mail-Betreff lautet {}"], &[]),
    phrase(
        AUTHENTICATION,
        "email_provider",
        ["Emails are sent via {}", "E-Mails werden über {} gesendet"],
        &[],
    ),
    phrase(
        AUTHENTICATION,
        "forward_server",
        ["Logins are forwarded to {}", "Anmeldungen werden an {} weitergeleitet"],
        &[],
    ),
    phrase(
        AUTHENTICATION,
        "forward_timeout",
        ["Forwarded logins wait up to {} seconds", "Weitergeleitete Anmeldungen warten bis zu {} Sekunden"],
        &[],
    ),
    phrase(AUTHORIZATION, "authorize", ["They {}", "Sie {}"], AUTHORIZE_LABELS),
    phrase(
        AUTHORIZATION,
        "tokentype",
        ["They log in with tokens of type {}", "Sie melden sich mit Token vom Typ {} an"],
        &[],
    ),
    phrase(
        AUTHORIZATION,
        "setrealm",
        ["They are looked up in the realm {}", "Sie werden im Realm {} gesucht"],
        &[],
    ),
    phrase(
        AUTHORIZATION,
        "detail_on_success",
        [
            "The client {} who logged in, and with which token",
            "Dem Client {} mitgeteilt, wer sich womit angemeldet hat",
        ],
        DISCLOSURE_LABELS,
    ),
    phrase(
        AUTHORIZATION,
        "detail_on_fail",
        ["The client {} why a login failed", "Dem Client {} mitgeteilt, warum eine Anmeldung scheiterte"],
        DISCLOSURE_LABELS,
    ),
    phrase(
        ENROLLMENT,
        "maxtoken",
        ["Each user can have up to {} tokens", "Jeder Benutzer hat höchstens {} Token"],
        &[],
    ),
    phrase(
        ENROLLMENT,
        "tokencount",
        ["A realm can have up to {} active tokens", "Ein Realm hat höchstens {} aktive Token"],
        &[],
    ),
    phrase(
        ENROLLMENT,
        "otp_pin_random",
        [
            "New tokens get a random PIN of {} characters",
            "Ein neues Token bekommt eine zufällige PIN aus {} Zeichen",
        ],
        &[],
    ),
    phrase(
        ENROLLMENT,
        "tokenlabel",
        ["The token label in the app is {}", "Der Token-Name in der App lautet {}"],
        &[],
    ),
    phrase(
        ENROLLMENT,
        "tokenissuer",
        ["The issuer shown in the app is {}", "Als Aussteller nennt die App {}"],
        &[],
    ),
    phrase(
        ENROLLMENT,
        "autoassignment",
        [
            "A user without a token who enters their password and the code of an unassigned token {}",
            "Wer kein Token hat und sein Passwort mit dem Code eines freien Tokens eingibt, {}",
        ],
        ASSIGNMENT_LABELS,
    ),
    phrase(
        SELFSERVICE,
        "otp_pin_minlength",
        ["PINs must have at least {} characters", "Eine PIN hat mindestens {} Zeichen"],
        &[],
    ),
    phrase(
        SELFSERVICE,
        "otp_pin_maxlength",
        ["PINs can have at most {} characters", "Eine PIN hat höchstens {} Zeichen"],
        &[],
    ),
    phrase(SELFSERVICE, "otp_pin_contents", ["PINs must contain {}", "Eine PIN enthält {}"], &[]),
    phrase(
        SELFSERVICE,
        "fresh_factor",
        [
            "Changes require second-factor verification within the last {}",
            "Bei Änderungen darf die Zwei-Faktor-Prüfung höchstens {} zurückliegen",
        ],
        &[],
    ),
    phrase(
        SELFSERVICE,
        "helpdesk_text",
        ["The help desk contact is {}", "Der Helpdesk-Kontakt lautet {}"],
        &[],
    ),
    phrase(
        ENROLLMENT,
        "fido2_rp_id",
        ["Passkeys are registered for {}", "Passkeys werden für {} registriert"],
        &[],
    ),
    phrase(SELFSERVICE, "footer_text", ["The page footer is {}", "Die Fußzeile lautet {}"], &[]),
];

/// Scope, action and what it means when it is on, for switches that have no sentence template.
const SWITCHES: &[(&str, &str, Bilingual)] = &[
    (
        SELFSERVICE,
        "mfa_login",
        ["The portal requires a second factor", "Das Portal verlangt einen zweiten Faktor"],
    ),
    (
        SELFSERVICE,
        "mfa_passOnNoToken",
        [
            "Users without a token sign in to the portal with their password",
            "Benutzer ohne Token melden sich im Portal mit ihrem Passwort an",
        ],
    ),
    (
        "reporting",
        "token_total",
        ["Reports record the number of tokens", "Berichte erfassen die Anzahl der Token"],
    ),
];

/// Scope, action and a verb phrase for each permission.
const RIGHTS: &[(&str, &str, Bilingual)] = &[
    ("admin", "show", ["view tokens", "Token sehen"]),
    ("admin", "enable", ["enable tokens", "Token aktivieren"]),
    ("admin", "disable", ["disable tokens", "Token deaktivieren"]),
    ("admin", "remove", ["delete tokens", "Token löschen"]),
    ("admin", "reset", ["unlock tokens", "Token entsperren"]),
    ("admin", "resync", ["resync tokens", "Token synchronisieren"]),
    ("admin", "assign", ["assign tokens", "Token zuweisen"]),
    ("admin", "unassign", ["unassign tokens", "Zuweisungen aufheben"]),
    ("admin", "losttoken", ["replace lost tokens", "verlorene Token ersetzen"]),
    (
        "admin",
        "copytokenpin",
        ["copy the PIN from one token to another", "die PIN eines Tokens auf ein anderes übertragen"],
    ),
    (
        "admin",
        "copytokenuser",
        ["copy the owner from one token to another", "den Besitzer eines Tokens auf ein anderes übertragen"],
    ),
    ("admin", "unpair", ["unpair tokens", "Token entkoppeln"]),
    ("admin", "totp_lookup", ["look up when a code was valid", "abfragen, wann ein Code gültig war"]),
    ("admin", "tokenowner", ["look up token owners", "Token-Besitzer abfragen"]),
    ("admin", "checkstatus", ["view pending challenges", "offene Anmeldungen sehen"]),
    ("admin", "set", ["change token settings", "Einstellungen von Token ändern"]),
    ("admin", "setOTPPIN", ["set PINs", "PINs setzen"]),
    ("admin", "setMOTPPIN", ["set the device PINs of mOTP apps", "Geräte-PINs von mOTP-Apps setzen"]),
    ("admin", "setOCRAPIN", ["set the device PINs of signing apps", "Geräte-PINs von Signatur-Apps setzen"]),
    ("admin", "manageToken", ["move tokens to other realms", "Token in andere Realms verschieben"]),
    ("admin", "import", ["import token files", "Token-Dateien importieren"]),
    ("admin", "getserial", ["find a token by its code", "ein Token anhand des Codes finden"]),
    ("admin", "userlist", ["view users", "Benutzer sehen"]),
    ("admin", "getotp", ["retrieve token codes", "Codes von Token abrufen"]),
    ("admin", "*", ["fully manage tokens and users", "Token und Benutzer uneingeschränkt verwalten"]),
    ("system", "read", ["view settings and policies", "Einstellungen und Richtlinien sehen"]),
    ("system", "write", ["change settings and policies", "Einstellungen und Richtlinien ändern"]),
    (
        "system",
        "*",
        ["view and change settings and policies", "Einstellungen und Richtlinien sehen und ändern"],
    ),
    ("audit", "view", ["view the audit log", "das Audit-Log sehen"]),
    ("tools", "migrate_resolver", ["move tokens between resolvers", "Token zwischen Resolvern verschieben"]),
    ("tools", "import_users", ["import users", "Benutzer importieren"]),
    ("cluster", "read", ["view nodes and keys", "Knoten und Schlüssel sehen"]),
    ("cluster", "backup", ["take backups", "Sicherungen anlegen"]),
    ("cluster", "members", ["add and remove nodes", "Knoten hinzufügen und entfernen"]),
    ("cluster", "keys", ["rotate the cluster key", "den Cluster-Schlüssel wechseln"]),
    (
        "cluster",
        "maintenance",
        ["take snapshots and set log levels", "Snapshots erstellen und Log-Level setzen"],
    ),
    ("monitoring", "config", ["view configuration statistics", "Statistiken zur Konfiguration sehen"]),
    ("monitoring", "license", ["view the subscription", "die Subskription sehen"]),
    (
        "monitoring",
        "storageEncryption",
        ["view the encryption status", "den Status der Verschlüsselung sehen"],
    ),
    ("monitoring", "tokens", ["view token counts", "die Anzahl der Token sehen"]),
    ("monitoring", "userinfo", ["view user counts", "die Anzahl der Benutzer sehen"]),
    (
        "monitoring",
        "activeUsers",
        ["view the number of users with tokens", "die Anzahl der Benutzer mit Token sehen"],
    ),
    ("reporting.access", "maximum", ["view peak token counts", "die Token-Höchststände sehen"]),
    ("reporting.access", "period", ["view reports for a period", "Berichte für einen Zeitraum sehen"]),
    ("reporting.access", "show", ["view reports", "Berichte sehen"]),
    ("reporting.access", "delete_all", ["delete all reports", "alle Berichte löschen"]),
    ("reporting.access", "delete_before", ["delete old reports", "alte Berichte löschen"]),
    (SELFSERVICE, "assign", ["claim an unassigned token", "sich ein freies Token zuweisen"]),
    (SELFSERVICE, "unassign", ["unassign their tokens", "ein Token zurückgeben"]),
    (SELFSERVICE, "delete", ["delete their tokens", "eigene Token löschen"]),
    (SELFSERVICE, "disable", ["disable their tokens", "eigene Token deaktivieren"]),
    (SELFSERVICE, "enable", ["enable their tokens", "eigene Token aktivieren"]),
    (SELFSERVICE, "resync", ["resync their tokens", "eigene Token synchronisieren"]),
    (SELFSERVICE, "verify", ["test their tokens", "eigene Token testen"]),
    (SELFSERVICE, "reset", ["unlock their tokens", "eigene Token entsperren"]),
    (SELFSERVICE, "setOTPPIN", ["set their PIN", "die eigene PIN setzen"]),
    (SELFSERVICE, "setDescription", ["rename their tokens", "eigene Token umbenennen"]),
    (
        SELFSERVICE,
        "setMOTPPIN",
        ["set the device PIN of their mOTP app", "die Geräte-PIN der eigenen mOTP-App setzen"],
    ),
    (SELFSERVICE, "history", ["view their token history", "den Verlauf der eigenen Token sehen"]),
    (SELFSERVICE, "getserial", ["find a token by its code", "ein Token anhand des Codes finden"]),
];

/// Permissions whose names end in a token type.
const PER_TYPE_RIGHTS: [(&str, &str, Bilingual); 2] = [
    ("admin", "init", ["enroll tokens", "Token ausrollen"]),
    (SELFSERVICE, "enroll", ["set up their own tokens", "eigene Token einrichten"]),
];

/// Describes a permission as a verb phrase.
pub(crate) fn permission_label(language: Language, scope: &str, action: &str) -> Option<String> {
    let say = |[english, german]: Bilingual| language.say(english, german);
    if let Some((.., text)) = RIGHTS.iter().find(|(of, name, _)| (*of, *name) == (scope, action)) {
        return Some(say(*text).to_owned());
    }
    if action == "*" {
        return Some(language.say("do everything in this scope", "in diesem Bereich alles tun").to_owned());
    }
    PER_TYPE_RIGHTS.iter().filter(|(of, ..)| *of == scope).find_map(|(_, prefix, text)| {
        let kind = action.strip_prefix(prefix)?;
        let is_type =
            !kind.is_empty() && kind.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit());
        is_type.then(|| format!("{} ({kind})", say(*text)))
    })
}

/// Returns the phrase "may ..." or "may not ...", which is displayed after a username.
pub(crate) fn grant_phrase(
    language: Language,
    scope: &str,
    action: &str,
    is_granted: bool,
) -> Option<String> {
    let right = match (scope, action) {
        (AUTHORIZATION, "authorize") => language.say("log in", "sich anmelden").to_owned(),
        _ => permission_label(language, scope, action)?,
    };
    Some(match is_granted {
        true => say!(language, "may {right}", "darf {right}"),
        false => say!(language, "may not {right}", "darf Folgendes nicht: {right}"),
    })
}

/// A sentence, split at its placeholder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sentence {
    pub(crate) before: String,
    pub(crate) text_after: String,
    /// Selectable values with their labels; empty for free text. The current value keeps its stored spelling.
    pub(crate) values: Vec<(String, &'static str)>,
}

impl Sentence {
    /// Returns the sentence for an action and its current value, or `None` if there is no template.
    pub(crate) fn for_action(language: Language, scope: &str, action: &str, current: &str) -> Option<Self> {
        let (text, values) = match permission_label(language, scope, action) {
            Some(right) => (say!(language, "They {{}} {right}", "{right} {{}}"), PERMISSION_LABELS),
            None => {
                let phrase =
                    PHRASES.iter().find(|phrase| (phrase.scope, phrase.action) == (scope, action))?;
                let [english, german] = phrase.text;
                (language.say(english, german).to_owned(), phrase.values)
            }
        };
        let (before, after) = text.split_once("{}")?;
        let value = |(aliases, [english, german]): &ValueLabel| {
            let stored = aliases.iter().find(|value| **value == current).or(aliases.first());
            (stored.copied().unwrap_or_default().to_owned(), language.say(english, german))
        };
        let (before, after) = (capitalize(before), after.to_owned());
        Some(Self { before, text_after: after, values: values.iter().map(value).collect() })
    }
}

pub(crate) fn action_sentence(language: Language, scope: &str, action: &str, value: &str) -> String {
    let Some(Sentence { before, text_after: after, values }) =
        Sentence::for_action(language, scope, action, value)
    else {
        let switch = SWITCHES.iter().find(|(of, name, _)| (*of, *name) == (scope, action));
        let label = switch.map_or(action, |(.., [english, german])| language.say(english, german));
        return if value == "true" { label.to_owned() } else { format!("{action}: {value}") };
    };
    let label = values.iter().find(|(known, _)| known == value).map_or(value, |(_, text)| *text);
    let label = match values.is_empty() && value.contains(' ') {
        true => say!(language, "“{value}”", "„{value}“"),
        false => label.to_owned(),
    };
    format!("{before}{label}{after}")
}

pub(crate) fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn describes_actions_as_sentences() {
        let (english, german) = (Language::English, Language::German);
        for (language, scope, action, value, expected) in [
            (english, "authentication", "otppin", "1", "Users enter their password, then the code"),
            (english, "authentication", "otppin", "password", "Users enter their password, then the code"),
            (german, "authentication", "otppin", "2", "Benutzer geben nur den Code ein"),
            (german, "enrollment", "maxtoken", "3", "Jeder Benutzer hat höchstens 3 Token"),
            (english, "authentication", "smstext", "Hello, <otp>", "The SMS text is “Hello, <otp>”"),
            (english, "admin", "enable", "true", "They may enable tokens"),
            (german, "admin", "enable", "false", "Token aktivieren dürfen sie nicht"),
            (english, "admin", "initHMAC", "true", "They may enroll tokens (HMAC)"),
            (english, "audit", "*", "true", "They may do everything in this scope"),
            (english, "authentication", "qrtanurl", "https://a", "qrtanurl: https://a"),
            (english, "selfservice", "mfa_login", "true", "The portal requires a second factor"),
            (english, "selfservice", "mfa_login", "false", "mfa_login: false"),
            (english, "authentication", "nosuch", "true", "nosuch"),
        ] {
            assert_eq!(action_sentence(language, scope, action, value), expected);
        }
    }

    #[test]
    fn every_phrase_has_one_placeholder() {
        for phrase in PHRASES {
            for text in phrase.text {
                assert_eq!(text.matches("{}").count(), 1, "{text}");
            }
        }
    }
}
