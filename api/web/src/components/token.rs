//! Tokens in the words of people.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use super::Icon;
use super::form::encoded;
use super::status::StatusStyle;

/// A type of token, as people call it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TokenTypeLabel {
    /// Its icon.
    pub(crate) icon: Icon,
    /// Its name in English and German.
    pub(crate) names: [&'static str; 2],
    /// Whether it shows codes that can be tried out.
    pub(crate) shows_codes: bool,
}

impl TokenTypeLabel {
    /// The kind of a token of this type (`hmac`, in any case).
    ///
    /// Apps and devices have the same types. Serials that begin like `made_here` were given by us, for a token that was set up
    /// with a code; the others came in a file with devices.
    pub(crate) fn of(token_type: &str, serial: &str) -> Self {
        let is_made_here = ["TOTP", "OATH", "HMAC", "LSTO"].iter().any(|prefix| serial.starts_with(prefix));
        let token_type = token_type.to_ascii_lowercase();
        let (icon, names) = match token_type.as_str() {
            "hmac" | "totp" if is_made_here => (Icon::Phone, ["Authenticator app", "Authenticator-App"]),
            "hmac" | "totp" => (Icon::Token, ["Hardware token", "Hardware-Token"]),
            "motp" => (Icon::Phone, ["mOTP app", "mOTP-App"]),
            "sms" => (Icon::Message, ["SMS", "SMS"]),
            "voice" => (Icon::Phone, ["Phone call", "Anruf"]),
            "email" => (Icon::Envelope, ["E-mail", "E-Mail"]),
            "yubikey" | "yubico" => (Icon::Key, ["YubiKey", "YubiKey"]),
            "pw" => (Icon::Lock, ["Password", "Passwort"]),
            "spass" => (Icon::Lock, ["PIN only", "Nur PIN"]),
            "dpw" => (Icon::Lock, ["Day password", "Tagespasswort"]),
            "ocra2" => (Icon::Phone, ["Signing app", "Signatur-App"]),
            "forward" => (Icon::Swap, ["Another token's code", "Code eines anderen Tokens"]),
            "remote" => (Icon::Swap, ["Another server", "Anderer Server"]),
            "radius" => (Icon::Swap, ["RADIUS server", "RADIUS-Server"]),
            "qr" | "push" => (Icon::Phone, ["Confirmation on the phone", "Bestätigung am Handy"]),
            "tan" => (Icon::Lines, ["Recovery codes", "Notfallcodes"]),
            "fido2" | "u2f" => (Icon::Fingerprint, ["Passkey", "Passkey"]),
            _ => (Icon::Token, ["Token", "Token"]),
        };
        let shows_codes = ["hmac", "totp", "motp", "yubikey"].contains(&token_type.as_str());
        Self { icon, names, shows_codes }
    }

    /// Its name.
    pub(crate) const fn name(self, language: Language) -> &'static str {
        let [english, german] = self.names;
        language.say(english, german)
    }

    /// Icon and name.
    pub(crate) fn show(self, language: Language) -> Markup {
        html! { span.kind { (self.icon) (self.name(language)) } }
    }
}

/// The one state of a token that matters most.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// Can be used.
    Ready,
    /// Locked after too many wrong codes.
    Locked,
    /// Switched off.
    Disabled,
    /// Its time is over, or it was used as often as allowed.
    Ended,
    /// Its time has not begun.
    NotYet,
    /// Its time is over in this many days.
    EndsIn(u64),
    /// Has never shown a code to us.
    NeverUsed,
    /// Belongs to nobody.
    InStock,
    /// Its phone or key was never connected.
    Unconnected,
    /// Something in it cannot be read.
    Damaged,
    /// Not allowed where its owner logs in.
    Forbidden,
}

impl State {
    /// In words.
    pub(crate) fn text(self, language: Language) -> String {
        let (english, german) = match self {
            Self::EndsIn(0) => ("Ends today", "Endet heute"),
            Self::EndsIn(1) => ("Ends tomorrow", "Endet morgen"),
            Self::EndsIn(days) => return say!(language, "Ends in {days} days", "Endet in {days} Tagen"),
            Self::Ready => ("Ready", "Bereit"),
            Self::Locked => ("Locked", "Gesperrt"),
            Self::Disabled => ("Disabled", "Deaktiviert"),
            Self::Ended => ("Ended", "Abgelaufen"),
            Self::NotYet => ("Not valid yet", "Noch nicht gültig"),
            Self::Unconnected => ("Not connected", "Nicht verbunden"),
            Self::NeverUsed => ("Never used", "Nie benutzt"),
            Self::InStock => ("In stock", "Im Lager"),
            Self::Damaged => ("Damaged", "Beschädigt"),
            Self::Forbidden => ("Not allowed", "Nicht erlaubt"),
        };
        language.say(english, german).to_owned()
    }

    /// With its shape and colour.
    pub(crate) fn show(self, language: Language) -> Markup {
        let look = match self {
            Self::Ready => StatusStyle::Well,
            Self::Locked | Self::Damaged | Self::Ended | Self::Forbidden => StatusStyle::Stop,
            Self::Disabled | Self::InStock | Self::NotYet | Self::Unconnected => StatusStyle::Off,
            Self::EndsIn(_) => StatusStyle::Warn,
            Self::NeverUsed => StatusStyle::New,
        };
        look.state(&self.text(language))
    }
}

/// Recovery codes, in groups as people type them.
pub(crate) fn code_list(codes: &[String]) -> Markup {
    let grouped = |code: &str| {
        let (first, second) = code.split_at_checked(code.len() / 2).unwrap_or((code, ""));
        format!("{first} {second}")
    };
    html! { ol.card.codes data-secret { @for code in codes { li.code { (grouped(code)) } } } }
}

/// The key in the address of the code, in groups of four as people type it.
pub(crate) fn grouped(url: &str) -> String {
    let key = url.split(['?', '&']).find_map(|pair| pair.strip_prefix("secret=")).unwrap_or_default();
    let groups: Vec<&str> = key.as_bytes().chunks(4).filter_map(|group| str::from_utf8(group).ok()).collect();
    groups.join(" ")
}

pub(crate) fn token_address(serial: &str) -> String {
    format!("/manage/tokens/{}", encoded(serial))
}
