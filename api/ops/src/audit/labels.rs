//! UI labels for audit log actions and failure reasons.
//!
//! Actions are named by API path. Pages use the path of the equivalent API call.

use tessera_api_http::language::Language;
use tessera_core::audit::action::AuditAction;
use tessera_core::audit::reason::FailureReason;

/// The minimum query length for label searches. Shorter queries would match nearly every login.
const QUERY_CHARS_MIN: usize = 3;

/// Returns the label for an audit action, if it has one.
#[must_use]
pub fn action_label(language: Language, action: &str) -> Option<&'static str> {
    let [english, german] = AuditAction::find(action)?.label;
    Some(language.say(english, german))
}

/// Returns the label for an action that failed.
#[must_use]
pub fn failure_label(language: Language, action: &str) -> String {
    match AuditAction::find(action).and_then(|action| action.failure_label) {
        Some([english, german]) => language.say(english, german).to_owned(),
        None => format!("{}: {action}", language.say("Request rejected", "Anfrage abgelehnt")),
    }
}

/// Returns the label for a login failure.
#[must_use]
#[expect(clippy::too_many_lines, reason = "one row for each reason")]
pub const fn reason_label(language: Language, reason: FailureReason) -> &'static str {
    use FailureReason as R;
    let (english, german) = match reason {
        R::OtpOutsideWindow => ("Code too early or too late", "Code zu früh oder zu spät"),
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
        R::NoRecipient => ("No phone number or address for the OTP", "Kein Empfänger für das OTP"),
        R::UnknownUser => ("Unknown user", "Unbekannter Benutzer"),
        R::UserBlocked => ("User is blocked", "Benutzer ist blockiert"),
        R::TokenSuspended => {
            ("Token of a departed or renamed user", "Token eines ausgeschiedenen oder umbenannten Benutzers")
        }
        R::ForwardTargetStopped => ("Target token is stopped", "Ziel-Token ist gestoppt"),
        R::AccountDisabled => ("Account is disabled", "Konto ist deaktiviert"),
        R::GuestAccount => ("Guest account", "Gastkonto"),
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
        R::PasskeyRejected => ("Passkey rejected", "Passkey abgelehnt"),
        R::PasskeyMalformed => ("Invalid passkey response", "Ungültige Passkey-Antwort"),
        R::PasskeyUnknown => ("Unknown passkey", "Passkey ist unbekannt"),
        R::PasskeyNeedsPassword => ("Passkey needs the password once", "Passkey braucht einmal das Passwort"),
        R::PasskeyOwnerUnknown => ("Passkey owner not found", "Besitzer des Passkeys nicht gefunden"),
        R::RefillTokenUnknown => ("Unknown offline refill token", "Unbekanntes Offline-Refill-Token"),
        R::OfflineNotAllowed => ("Offline use is not allowed", "Offline-Nutzung ist nicht erlaubt"),
        R::RadiusPapRequired => ("RADIUS client must use PAP", "RADIUS-Client muss PAP verwenden"),
        R::TooManyPushes => ("Too many unanswered pushes", "Zu viele offene Push-Anfragen"),
        R::RadiusPushRequired => ("One-tap push required", "Push mit einfacher Bestätigung nötig"),
        R::RadiusPasswordTooLong => ("Password too long for RADIUS", "Passwort zu lang für RADIUS"),
        R::RadiusReplyInvalid => ("Invalid RADIUS reply attributes", "Ungültige RADIUS-Antwortattribute"),
        R::InvalidApplicationKey => ("Wrong application key", "Falscher Anwendungsschlüssel"),
        R::ApplicationKeyRequired => ("Application key is missing", "Anwendungsschlüssel fehlt"),
        R::ApplicationDisabled => ("Application is disabled", "Anwendung ist deaktiviert"),
        R::NoApplication => ("Client belongs to no application", "Client gehört zu keiner Anwendung"),
        R::NotInRealm => ("Not in the application's realm", "Nicht im Realm der Anwendung"),
        R::NotInGroup => ("Not in an allowed group", "In keiner zugelassenen Gruppe"),
        R::UnstableUserId => ("No permanent user ID", "Keine dauerhafte Benutzer-ID"),
        R::GroupsUnavailable => ("Groups could not be read", "Gruppen nicht lesbar"),
        R::MethodNotAllowed => ("Method not allowed here", "Methode hier nicht erlaubt"),
        R::TokenHasNoPin => ("Token has no PIN", "Token hat keine PIN"),
        R::FirstFactorRequired => ("First factor would be skipped", "Erster Faktor würde übersprungen"),
    };
    language.say(english, german)
}

/// Returns glob patterns for the actions whose label matches `text` in either language.
#[must_use]
pub fn actions_matching(text: &str) -> Vec<String> {
    let matching =
        AuditAction::all().filter(|action| action.label.iter().any(|label| matches_word_start(text, label)));
    matching.map(|action| action.name.to_owned()).collect()
}

/// Returns the failure reasons whose label matches `text` in either language.
#[must_use]
pub fn reasons_matching(text: &str) -> Vec<FailureReason> {
    let matches = |language, reason| matches_word_start(text, reason_label(language, reason));
    FailureReason::ALL
        .iter()
        .filter(|reason| matches(Language::English, **reason) || matches(Language::German, **reason))
        .copied()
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
    fn failure_labels_do_not_claim_success() {
        assert_eq!(failure_label(Language::English, "system/setRadiusClient"), "RADIUS client not saved");
        assert_eq!(failure_label(Language::English, "manage/cluster"), "Request rejected: manage/cluster");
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
            ["leavers/disable", "admin/disable", "userservice/disable"]
        );
        assert!(actions_matching("entsperrt").contains(&"admin/reset".to_owned()));
        assert_eq!(reasons_matching("unbekannter"), [FailureReason::UnknownUser]);
        for text in ["ab", "isabled", "alice", ""] {
            assert!(actions_matching(text).is_empty() && reasons_matching(text).is_empty(), "{text}");
        }
    }
}
