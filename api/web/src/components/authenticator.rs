//! Advice on authenticator apps, shared by the portal and the admin UI.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::otpauth::OtpParameters;

pub(crate) fn is_privacyidea_link(url: &str) -> bool {
    url.starts_with("otpauth://pipush/")
}

/// Returns the names of the apps that can use an enrollment or pairing link.
pub(crate) fn suitable_apps(language: Language, url: &str) -> &'static str {
    match OtpParameters::from_uri(url) {
        None if is_privacyidea_link(url) => language.say(
            "You need the privacyIDEA Authenticator app.",
            "Sie brauchen die App privacyIDEA Authenticator.",
        ),
        None => language.say("You need the LinOTP Authenticator app.", "Sie brauchen die App LinOTP Authenticator."),
        Some(parameters) if !parameters.is_default() => language.say(
            "Use Aegis, FreeOTP or 2FAS. Other apps may show wrong codes for this account.",
            "Verwenden Sie Aegis, FreeOTP oder 2FAS. Andere Apps zeigen für dieses Konto möglicherweise falsche Codes.",
        ),
        Some(OtpParameters { period: None, .. }) => language.say(
            "Use an app that supports counters, such as Google Authenticator, Aegis, FreeOTP or 2FAS.",
            "Verwenden Sie eine App, die Zähler unterstützt, etwa Google Authenticator, Aegis, FreeOTP oder 2FAS.",
        ),
        Some(_) => language.say(
            "You can use any app, such as Google Authenticator, Microsoft Authenticator, Aegis or 2FAS.",
            "Jede App eignet sich, etwa Google Authenticator, Microsoft Authenticator, Aegis oder 2FAS.",
        ),
    }
}

/// Renders the settings that a user has to enter along with the key.
pub(crate) fn manual_settings(language: Language, url: &str) -> Html {
    let Some(OtpParameters { digits, hash, period }) = OtpParameters::from_uri(url) else {
        return Html::default();
    };
    let hash = match hash {
        HashAlgorithm::Sha1 => "SHA-1",
        HashAlgorithm::Sha256 => "SHA-256",
        HashAlgorithm::Sha512 => "SHA-512",
    };
    let text = match period {
        Some(seconds) => say!(
            language,
            "Settings: time-based (TOTP), {hash}, {digits} digits, {seconds} seconds.",
            "Einstellungen: zeitbasiert (TOTP), {hash}, {digits} Ziffern, {seconds} Sekunden."
        ),
        None => say!(
            language,
            "Settings: counter-based (HOTP), {hash}, {digits} digits, counter 0.",
            "Einstellungen: zählerbasiert (HOTP), {hash}, {digits} Ziffern, Zählerstand 0."
        ),
    };
    html! { p { (text) } }
}

/// Returns the warning shown when an administrator chooses a hash algorithm, OTP length or time step.
pub(crate) const fn parameter_warning(language: Language) -> &'static str {
    language.say(
        "Microsoft Authenticator and some other apps show wrong codes unless a token uses SHA-1, 6 digits and \
         30 seconds. Aegis, FreeOTP and 2FAS support the other values.",
        "Microsoft Authenticator und einige andere Apps zeigen nur mit SHA-1, 6 Ziffern und 30 Sekunden richtige \
         Codes. Aegis, FreeOTP und 2FAS unterstützen auch die anderen Werte.",
    )
}

/// Explains how to make the privacyIDEA Authenticator fetch a request.
pub(crate) const fn refresh_hint(language: Language) -> &'static str {
    language.say(
        "If privacyIDEA Authenticator is already open, pull its list down to refresh it, or turn on \
         “Enable polling” in its settings.",
        "Ist der privacyIDEA Authenticator schon geöffnet, ziehen Sie die Liste zum Aktualisieren nach unten oder \
         schalten Sie in den Einstellungen die automatische Abfrage (Polling) ein.",
    )
}
