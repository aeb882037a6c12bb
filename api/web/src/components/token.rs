//! Labels for token types and states.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::record::TokenType;

use super::Icon;
use super::form::url_encode;
use super::status::StatusStyle;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TokenTypeLabel {
    pub(crate) icon: Icon,
    /// The English and German names.
    pub(crate) names: [&'static str; 2],
    /// Whether the token displays codes that can be tested.
    pub(crate) shows_codes: bool,
}

impl TokenTypeLabel {
    /// Returns the label for a token type such as `hmac`, ignoring case.
    ///
    /// Apps and hardware tokens share the same types, and only a generated serial indicates an app. Any other
    /// token may be either, because files and scripts bring both.
    pub(crate) fn new(token_type: &str, serial: &str) -> Self {
        let is_generated = ["TOTP", "OATH", "HMAC", "LSTO"].iter().any(|prefix| serial.starts_with(prefix));
        let token_type = token_type.to_ascii_lowercase();
        let (icon, names) = match token_type.as_str() {
            "hmac" | "totp" if is_generated => (Icon::Phone, ["Authenticator app", "Authenticator-App"]),
            "hmac" | "totp" => (Icon::Token, ["OTP token", "OTP-Token"]),
            "motp" => (Icon::Phone, ["mOTP app", "mOTP-App"]),
            "sms" => (Icon::Message, ["SMS", "SMS"]),
            "voice" => (Icon::Phone, ["Phone call", "Anruf"]),
            "email" => (Icon::Envelope, ["Email", "E-Mail"]),
            "yubikey" | "yubico" => (Icon::Key, ["YubiKey", "YubiKey"]),
            "pw" => (Icon::Lock, ["Password", "Passwort"]),
            "spass" => (Icon::Lock, ["PIN only", "Nur PIN"]),
            "dpw" => (Icon::Lock, ["Daily password", "Tagespasswort"]),
            "ocra2" => (Icon::Phone, ["Signing app", "Signatur-App"]),
            "forward" => (Icon::Swap, ["Forwarding token", "Weiterleitung"]),
            "remote" => (Icon::Swap, ["Remote server", "Remote-Server"]),
            "radius" => (Icon::Swap, ["RADIUS server", "RADIUS-Server"]),
            "qr" => (Icon::Phone, ["QR code scan", "QR-Code scannen"]),
            "push" => (Icon::Phone, ["Phone approval", "Bestätigung am Handy"]),
            "tan" => (Icon::Lines, ["Recovery codes", "Notfallcodes"]),
            "fido2" | "u2f" => (Icon::Fingerprint, ["Passkey", "Passkey"]),
            _ => (Icon::Token, ["Token", "Token"]),
        };
        let shows_codes = ["hmac", "totp", "motp", "yubikey"].contains(&token_type.as_str());
        Self { icon, names, shows_codes }
    }

    pub(crate) const fn name(self, language: Language) -> &'static str {
        let [english, german] = self.names;
        language.say(english, german)
    }

    pub(crate) fn render(self, language: Language) -> Html {
        html! { span.kind { (self.icon) (self.name(language)) } }
    }
}

pub(crate) const fn state_label(language: Language, state: TokenState) -> (StatusStyle, &'static str) {
    match state {
        TokenState::Ready => (StatusStyle::Healthy, language.say("Ready", "Bereit")),
        TokenState::Unused => (StatusStyle::New, language.say("Never used", "Nie benutzt")),
        TokenState::Expiring => (StatusStyle::Warn, language.say("Expires soon", "Läuft bald ab")),
        TokenState::Lost => (StatusStyle::Warn, language.say("Lost", "Verloren")),
        TokenState::Orphaned => (StatusStyle::Warn, language.say("Orphaned", "Verwaist")),
        TokenState::Suspended => (StatusStyle::Warn, language.say("Suspended", "Ausgesetzt")),
        TokenState::Locked => (StatusStyle::Error, language.say("Locked", "Gesperrt")),
        TokenState::Expired => (StatusStyle::Error, language.say("Expired", "Abgelaufen")),
        TokenState::UsedUp => (StatusStyle::Error, language.say("Used up", "Aufgebraucht")),
        TokenState::Corrupt => (StatusStyle::Error, language.say("Corrupt", "Beschädigt")),
        TokenState::Forbidden => (StatusStyle::Error, language.say("Not allowed", "Nicht erlaubt")),
        TokenState::Disabled => (StatusStyle::Off, language.say("Disabled", "Deaktiviert")),
        TokenState::NotYetValid => (StatusStyle::Off, language.say("Not valid yet", "Noch nicht gültig")),
        TokenState::Pending => (StatusStyle::Off, language.say("Setup incomplete", "Nicht eingerichtet")),
        TokenState::Unassigned => (StatusStyle::Off, language.say("Unassigned", "Nicht zugewiesen")),
    }
}

pub(crate) fn state_badge(language: Language, state: TokenState) -> Html {
    let (style, text) = state_label(language, state);
    style.badge(&text)
}

/// Renders recovery codes, each split in two for readability.
pub(crate) fn code_list(language: Language, codes: &[String]) -> Html {
    let format_code = |code: &str| {
        let (first, second) = code.split_at_checked(code.len() / 2).unwrap_or((code, ""));
        format!("{first} {second}")
    };
    html! {
        div.question data-secret {
            ol.card.codes { @for code in codes { li.code { (format_code(code)) } } }
            // These buttons stay hidden until a script reveals them.
            div.buttons {
                button.button type="button" hidden data-codes="copy" data-done=(language.say("Copied", "Kopiert")) { (language.say("Copy", "Kopieren")) }
                button.button type="button" hidden data-codes="download" { (language.say("Download", "Herunterladen")) }
                button.button type="button" hidden data-codes="print" { (language.say("Print", "Drucken")) }
            }
        }
    }
}

/// Extracts the secret from an `otpauth` URL and splits it into groups of four.
pub(crate) fn format_secret(url: &str) -> String {
    let key = url.split(['?', '&']).find_map(|pair| pair.strip_prefix("secret=")).unwrap_or_default();
    let groups: Vec<&str> = key.as_bytes().chunks(4).filter_map(|group| str::from_utf8(group).ok()).collect();
    groups.join(" ")
}

pub(crate) fn token_url(serial: &str) -> String {
    format!("/manage/tokens/{}", url_encode(serial))
}

/// Says for how long the deletion of a token can be undone.
pub(crate) fn undo_notice(language: Language, days: u32) -> String {
    match days {
        0 => language.say("This cannot be undone.", "Das lässt sich nicht rückgängig machen.").to_owned(),
        1 => language
            .say("You can undo this for one day.", "Das lässt sich einen Tag lang rückgängig machen.")
            .to_owned(),
        _ => say!(
            language,
            "You can undo this for {days} days.",
            "Das lässt sich {days} Tage lang rückgängig machen."
        ),
    }
}

/// Says what deleting or unassigning a user's last token allows.
pub(crate) fn last_token_notice(language: Language) -> &'static str {
    language.say(
        "A user with no token left can log in or enroll with only a password, where policies allow that.",
        "Wer kein Token mehr hat, kann sich allein mit dem Passwort anmelden oder eines einrichten, wo Richtlinien das erlauben.",
    )
}

/// Renders hidden error messages. The script reveals the one that matches the browser's error.
pub(crate) fn passkey_errors(language: Language, duplicate: &str, wrong_domain: &str) -> Html {
    let cancelled_text = language.say(
        "The request timed out or was cancelled. Try again.",
        "Die Anfrage ist abgelaufen oder wurde abgebrochen. Versuchen Sie es noch einmal.",
    );
    let unsupported_text =
        language.say("This browser does not support passkeys.", "Dieser Browser unterstützt keine Passkeys.");
    let errors = [
        ("InvalidStateError", duplicate),
        ("SecurityError", wrong_domain),
        ("NotAllowedError", cancelled_text),
        ("", unsupported_text),
    ];
    html! {
        @for (name, text) in errors { p.problem role="alert" hidden data-problem=(name) { (text) } }
        noscript { p.soft.small { (language.say("Passkeys need JavaScript.", "Passkeys brauchen JavaScript.")) } }
    }
}

/// Returns a distinct label for each type, unlike the token list, which uses one label for several related types.
pub(crate) fn type_label(language: Language, token_type: TokenType) -> &'static str {
    let labels = [
        (TokenType::Totp, language.say("Time-based (TOTP)", "Zeitbasiert (TOTP)")),
        (TokenType::Hmac, language.say("Counter-based (HOTP)", "Zählerbasiert (HOTP)")),
        (TokenType::Push, language.say("Push notification", "Push-Benachrichtigung")),
        (TokenType::Qr, language.say("QR code login", "Anmeldung per QR-Code")),
        (TokenType::U2f, language.say("Security key (U2F)", "Sicherheitsschlüssel (U2F)")),
        (TokenType::Yubico, "YubiCloud"),
    ];
    let specific = labels.into_iter().find_map(|(known, label)| (known == token_type).then_some(label));
    specific.unwrap_or_else(|| TokenTypeLabel::new(token_type.name(), "").name(language))
}
