//! Actions of policies in the words of people: a sentence with a blank for the value. Actions without a sentence here are shown
//! with their names.

use tessera_api_http::language::Language;
use tessera_api_http::say;

/// A text in English and German.
type Both = [&'static str; 2];

/// Values that mean the same, and what stands in the blank for them.
type Value = (&'static [&'static str], Both);

/// An action as a sentence. The blank is written `{}`.
struct Phrase {
    scope: &'static str,
    action: &'static str,
    text: Both,
    values: &'static [Value],
}

const fn phrase(scope: &'static str, action: &'static str, text: Both, values: &'static [Value]) -> Phrase {
    Phrase { scope, action, text, values }
}

const LOGIN: &str = "authentication";
const PERMIT: &str = "authorization";
const ENROL: &str = "enrollment";
const SELF: &str = "selfservice";

const ON: &[&str] = &["true"];
const OFF: &[&str] = &["false"];

const PIN: &[Value] = &[
    (&["0", "token_pin"], ["the PIN of the token, then the code", "die PIN des Tokens und dann den Code"]),
    (
        &["1", "password"],
        [
            "the password of the user store, then the code",
            "das Passwort der Benutzerquelle und dann den Code",
        ],
    ),
    (&["2", "only_otp"], ["only the code", "nur den Code"]),
    (&["3", "ignore_pin"], ["anything, then the code", "irgendetwas und dann den Code"]),
];
const LET_IN: &[Value] = &[(ON, ["are let in", "kommt"]), (OFF, ["are not let in", "kommt nicht"])];
const IS_SENT: &[Value] = &[(ON, ["is sent", "wird"]), (OFF, ["is not sent", "wird nicht"])];
const IS_TOLD: &[Value] = &[(ON, ["is told", "wird"]), (OFF, ["is not told", "wird nicht"])];
const GETS_IT: &[Value] = &[(ON, ["gets it", "bekommt es"]), (OFF, ["does not get it", "bekommt es nicht"])];
const MAY: &[Value] = &[(ON, ["may", "dürfen"]), (OFF, ["may not", "dürfen nicht"])];
/// The blank of a right.
const RIGHT: &[Value] = &[(ON, ["may", "dürfen sie"]), (OFF, ["may not", "dürfen sie nicht"])];

const PHRASES: &[Phrase] = &[
    phrase(LOGIN, "otppin", ["People type {}", "Man gibt {} ein"], PIN),
    phrase(
        LOGIN,
        "passthru",
        [
            "People without a token {} with the password of the user store",
            "Wer kein Token hat, {} mit dem Passwort der Benutzerquelle hinein",
        ],
        LET_IN,
    ),
    phrase(
        LOGIN,
        "passOnNoToken",
        ["People without a token {} whatever they type", "Wer kein Token hat, {} mit jeder Eingabe hinein"],
        LET_IN,
    ),
    phrase(
        LOGIN,
        "challenge_response",
        [
            "After the PIN alone, the code is asked for with tokens of type {}",
            "Nach der PIN allein wird der Code verlangt, bei Token vom Typ {}",
        ],
        &[],
    ),
    phrase(
        LOGIN,
        "lock_ends",
        ["A locked token unlocks itself after {}", "Ein gesperrtes Token entsperrt sich nach {}"],
        &[],
    ),
    phrase(LOGIN, "smstext", ["An SMS reads {}", "Eine SMS lautet {}"], &[]),
    phrase(
        LOGIN,
        "autosms",
        [
            "Right after a login, the next code {} by SMS",
            "Gleich nach einer Anmeldung {} der nächste Code per SMS gesendet",
        ],
        IS_SENT,
    ),
    phrase(LOGIN, "sms_provider", ["SMS go out through {}", "SMS gehen über {} hinaus"], &[]),
    phrase(LOGIN, "emailtext", ["An e-mail reads {}", "Eine E-Mail lautet {}"], &[]),
    phrase(LOGIN, "emailsubject", ["The subject of an e-mail is {}", "Der Betreff einer E-Mail ist {}"], &[]),
    phrase(LOGIN, "email_provider", ["E-mails go out through {}", "E-Mails gehen über {} hinaus"], &[]),
    phrase(LOGIN, "forward_server", ["Logins are decided by {}", "Über Anmeldungen entscheidet {}"], &[]),
    phrase(
        PERMIT,
        "authorize",
        [
            "They {} log in; others need a policy like this one",
            "Sie {} sich anmelden; andere brauchen eine Richtlinie wie diese",
        ],
        MAY,
    ),
    phrase(
        PERMIT,
        "tokentype",
        ["They log in with tokens of type {}", "Sie melden sich mit Token vom Typ {} an"],
        &[],
    ),
    phrase(
        PERMIT,
        "setrealm",
        ["They are looked for in the realm {}", "Sie werden im Realm {} gesucht"],
        &[],
    ),
    phrase(
        PERMIT,
        "detail_on_success",
        [
            "The client {} who logged in, and with which token",
            "Dem Client {} mitgeteilt, wer sich womit angemeldet hat",
        ],
        IS_TOLD,
    ),
    phrase(
        PERMIT,
        "detail_on_fail",
        ["The client {} why a login failed", "Dem Client {} mitgeteilt, warum eine Anmeldung scheiterte"],
        IS_TOLD,
    ),
    phrase(
        ENROL,
        "maxtoken",
        ["One person has at most {} tokens", "Eine Person hat höchstens {} Token"],
        &[],
    ),
    phrase(
        ENROL,
        "tokencount",
        ["A realm has at most {} active tokens", "Ein Realm hat höchstens {} aktive Token"],
        &[],
    ),
    phrase(
        ENROL,
        "otp_pin_random",
        [
            "A new token gets a random PIN of {} characters",
            "Ein neues Token bekommt eine zufällige PIN aus {} Zeichen",
        ],
        &[],
    ),
    phrase(ENROL, "tokenlabel", ["In the app a token is called {}", "In der App heißt ein Token {}"], &[]),
    phrase(ENROL, "tokenissuer", ["The app names {} as the issuer", "Als Aussteller nennt die App {}"], &[]),
    phrase(
        ENROL,
        "autoassignment",
        [
            "Whoever has no token, and sends password and code of a free one, {}",
            "Wer kein Token hat und Passwort und Code eines freien sendet, {}",
        ],
        GETS_IT,
    ),
    phrase(
        SELF,
        "otp_pin_minlength",
        ["A PIN has at least {} characters", "Eine PIN hat mindestens {} Zeichen"],
        &[],
    ),
    phrase(
        SELF,
        "otp_pin_maxlength",
        ["A PIN has at most {} characters", "Eine PIN hat höchstens {} Zeichen"],
        &[],
    ),
    phrase(SELF, "otp_pin_contents", ["A PIN contains {}", "Eine PIN enthält {}"], &[]),
    phrase(
        SELF,
        "fresh_factor",
        [
            "Changes need a second factor no older than {}",
            "Änderungen brauchen einen zweiten Faktor, nicht älter als {}",
        ],
        &[],
    ),
    phrase(SELF, "helpdesk_text", ["The way to the helpdesk is {}", "Der Weg zum Helpdesk ist {}"], &[]),
    phrase(SELF, "footer_text", ["At the bottom of pages stands {}", "Unten auf den Seiten steht {}"], &[]),
];

/// Rights, as what somebody may do.
const RIGHTS: &[(&str, &str, Both)] = &[
    ("admin", "show", ["see tokens", "Token sehen"]),
    ("admin", "enable", ["enable tokens", "Token aktivieren"]),
    ("admin", "disable", ["disable tokens", "Token deaktivieren"]),
    ("admin", "remove", ["delete tokens", "Token löschen"]),
    ("admin", "reset", ["unlock tokens", "Token entsperren"]),
    ("admin", "resync", ["put tokens right", "Token nachstellen"]),
    ("admin", "assign", ["give tokens to people", "Token zuweisen"]),
    ("admin", "unassign", ["take tokens from their owners", "Token ihren Besitzern entziehen"]),
    ("admin", "losttoken", ["replace lost tokens", "verlorene Token ersetzen"]),
    (
        "admin",
        "copytokenpin",
        ["copy the PIN of a token to another one", "die PIN eines Tokens auf ein anderes übertragen"],
    ),
    (
        "admin",
        "copytokenuser",
        ["copy the owner of a token to another one", "den Besitzer eines Tokens auf ein anderes übertragen"],
    ),
    ("admin", "unpair", ["part a token from its app", "ein Token von seiner App trennen"]),
    ("admin", "totp_lookup", ["ask when a token showed a code", "fragen, wann ein Token einen Code zeigte"]),
    ("admin", "tokenowner", ["ask whose a token is", "fragen, wem ein Token gehört"]),
    ("admin", "checkstatus", ["see whether a login waits for an answer", "offene Anmeldungen sehen"]),
    ("admin", "set", ["change settings of tokens", "Einstellungen von Token ändern"]),
    ("admin", "setOTPPIN", ["set PINs", "PINs setzen"]),
    ("admin", "setMOTPPIN", ["set the device PINs of mOTP apps", "Geräte-PINs von mOTP-Apps setzen"]),
    ("admin", "setOCRAPIN", ["set the device PINs of signing apps", "Geräte-PINs von Signatur-Apps setzen"]),
    ("admin", "manageToken", ["move tokens to other realms", "Token in andere Realms verschieben"]),
    ("admin", "import", ["import token files", "Token-Dateien importieren"]),
    ("admin", "getserial", ["find a token by its code", "ein Token an seinem Code erkennen"]),
    ("admin", "userlist", ["see people", "Personen sehen"]),
    ("admin", "getotp", ["fetch codes of tokens", "Codes von Token abrufen"]),
    ("admin", "*", ["do everything with tokens and people", "alles mit Token und Personen tun"]),
    ("system", "read", ["see settings and policies", "Einstellungen und Richtlinien sehen"]),
    ("system", "write", ["change settings and policies", "Einstellungen und Richtlinien ändern"]),
    (
        "system",
        "*",
        ["see and change settings and policies", "Einstellungen und Richtlinien sehen und ändern"],
    ),
    ("audit", "view", ["see the audit trail", "das Protokoll sehen"]),
    (
        "tools",
        "migrate_resolver",
        [
            "move tokens from one user store to another",
            "Token von einer Benutzerquelle zu einer anderen umziehen",
        ],
    ),
    ("tools", "import_users", ["import people", "Personen importieren"]),
    ("cluster", "read", ["see nodes and keys", "Knoten und Schlüssel sehen"]),
    ("cluster", "backup", ["take backups", "Sicherungen anlegen"]),
    ("cluster", "members", ["add and remove nodes", "Knoten hinzufügen und entfernen"]),
    ("cluster", "keys", ["change the cluster key", "den Schlüssel des Clusters wechseln"]),
    (
        "cluster",
        "maintenance",
        ["order snapshots and set log levels", "Snapshots anordnen und Log-Stufen setzen"],
    ),
    ("monitoring", "config", ["see how much is configured", "sehen, wie viel eingerichtet ist"]),
    ("monitoring", "license", ["see the subscription", "die Subskription sehen"]),
    (
        "monitoring",
        "storageEncryption",
        ["see whether secrets are encrypted", "sehen, ob Geheimnisse verschlüsselt sind"],
    ),
    ("monitoring", "tokens", ["see numbers of tokens", "Zahlen zu Token sehen"]),
    ("monitoring", "userinfo", ["see numbers of people", "Zahlen zu Personen sehen"]),
    (
        "monitoring",
        "activeUsers",
        ["see how many people have tokens", "sehen, wie viele Personen Token haben"],
    ),
    ("reporting.access", "maximum", ["see the highest number of tokens", "die höchste Zahl von Token sehen"]),
    ("reporting.access", "period", ["see numbers over a time", "Zahlen über eine Zeit sehen"]),
    ("reporting.access", "show", ["see reports", "Berichte sehen"]),
    ("reporting.access", "delete_all", ["delete all reports", "alle Berichte löschen"]),
    ("reporting.access", "delete_before", ["delete old reports", "alte Berichte löschen"]),
    (SELF, "assign", ["take a free token", "sich ein freies Token nehmen"]),
    (SELF, "unassign", ["give a token back", "ein Token zurückgeben"]),
    (SELF, "delete", ["delete their tokens", "eigene Token löschen"]),
    (SELF, "disable", ["disable their tokens", "eigene Token deaktivieren"]),
    (SELF, "enable", ["enable their tokens", "eigene Token aktivieren"]),
    (SELF, "resync", ["put their tokens right", "eigene Token nachstellen"]),
    (SELF, "verify", ["try their tokens out", "eigene Token ausprobieren"]),
    (SELF, "reset", ["unlock their tokens", "eigene Token entsperren"]),
    (SELF, "setOTPPIN", ["set their PIN", "die eigene PIN setzen"]),
    (SELF, "setDescription", ["name their tokens", "eigene Token benennen"]),
    (
        SELF,
        "setMOTPPIN",
        ["set the device PIN of their mOTP app", "die Geräte-PIN der eigenen mOTP-App setzen"],
    ),
    (SELF, "history", ["see what was done with their tokens", "sehen, was mit den eigenen Token geschah"]),
    (SELF, "getserial", ["find a token by its code", "ein Token an seinem Code erkennen"]),
];

/// Rights that end with a type of token.
const FAMILIES: [(&str, &str, Both); 2] = [
    ("admin", "init", ["set up tokens of type ", "neue Token einrichten vom Typ "]),
    (SELF, "enroll", ["set up their own tokens of type ", "eigene Token einrichten vom Typ "]),
];

/// What somebody with a right may do.
pub(crate) fn right(language: Language, scope: &str, action: &str) -> Option<String> {
    let say = |[english, german]: Both| language.say(english, german);
    if let Some((.., text)) = RIGHTS.iter().find(|(of, name, _)| (*of, *name) == (scope, action)) {
        return Some(say(*text).to_owned());
    }
    if action == "*" {
        return Some(language.say("do everything here", "hier alles tun").to_owned());
    }
    FAMILIES.iter().filter(|(of, ..)| *of == scope).find_map(|(_, prefix, text)| {
        let kind = action.strip_prefix(prefix)?;
        let is_type =
            !kind.is_empty() && kind.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit());
        is_type.then(|| format!("{}{kind}", say(*text)))
    })
}

/// Whether somebody may do something, behind their name.
pub(crate) fn granted(language: Language, scope: &str, action: &str, is_granted: bool) -> Option<String> {
    let right = right(language, scope, action)?;
    Some(match is_granted {
        true => say!(language, "may {right}", "darf {right}"),
        false => say!(language, "may not {right}", "darf das nicht: {right}"),
    })
}

/// A sentence around a blank.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sentence {
    pub(crate) before: String,
    pub(crate) after: String,
    /// What can stand in the blank: the value, as it is stored if it is the present one, and its text. Empty if one types.
    pub(crate) values: Vec<(String, &'static str)>,
}

impl Sentence {
    /// The sentence about an action that has this value now; `None` if it has none of its own.
    pub(crate) fn of(language: Language, scope: &str, action: &str, present: &str) -> Option<Self> {
        let (text, values) = match right(language, scope, action) {
            Some(right) => (say!(language, "They {{}} {right}", "{right} {{}}"), RIGHT),
            None => {
                let phrase =
                    PHRASES.iter().find(|phrase| (phrase.scope, phrase.action) == (scope, action))?;
                let [english, german] = phrase.text;
                (language.say(english, german).to_owned(), phrase.values)
            }
        };
        let (before, after) = text.split_once("{}")?;
        let value = |(same, [english, german]): &Value| {
            let stored = same.iter().find(|value| **value == present).or(same.first());
            (stored.copied().unwrap_or_default().to_owned(), language.say(english, german))
        };
        let (before, after) = (capitalised(before), after.to_owned());
        Some(Self { before, after, values: values.iter().map(value).collect() })
    }
}

/// An action with its value, in words.
pub(crate) fn action_sentence(language: Language, scope: &str, action: &str, value: &str) -> String {
    let Some(Sentence { before, after, values }) = Sentence::of(language, scope, action, value) else {
        return if value == "true" { action.to_owned() } else { format!("{action}: {value}") };
    };
    let blank = values.iter().find(|(known, _)| known == value).map_or(value, |(_, text)| *text);
    let blank = match values.is_empty() && value.contains(' ') {
        true => say!(language, "“{value}”", "„{value}“"),
        false => blank.to_owned(),
    };
    format!("{before}{blank}{after}")
}

pub(crate) fn capitalised(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn actions_are_told_as_sentences() {
        let (english, german) = (Language::English, Language::German);
        for (language, scope, action, value, expected) in [
            (
                english,
                "authentication",
                "otppin",
                "1",
                "People type the password of the user store, then the code",
            ),
            (
                english,
                "authentication",
                "otppin",
                "password",
                "People type the password of the user store, then the code",
            ),
            (german, "authentication", "otppin", "2", "Man gibt nur den Code ein"),
            (german, "enrollment", "maxtoken", "3", "Eine Person hat höchstens 3 Token"),
            (english, "authentication", "smstext", "Hello, <otp>", "An SMS reads “Hello, <otp>”"),
            (english, "admin", "enable", "true", "They may enable tokens"),
            (german, "admin", "enable", "false", "Token aktivieren dürfen sie nicht"),
            (english, "admin", "initHMAC", "true", "They may set up tokens of type HMAC"),
            (english, "audit", "*", "true", "They may do everything here"),
            (english, "authentication", "qrtanurl", "https://a", "qrtanurl: https://a"),
            (english, "authentication", "nosuch", "true", "nosuch"),
        ] {
            assert_eq!(action_sentence(language, scope, action, value), expected);
        }
    }

    #[test]
    fn every_phrase_has_one_blank_in_both_languages() {
        for phrase in PHRASES {
            for text in phrase.text {
                assert_eq!(text.matches("{}").count(), 1, "{text}");
            }
        }
    }
}
