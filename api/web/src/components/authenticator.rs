//! Advice on authenticator apps, shared by the portal and the admin UI.

use maud::{Html, html};
use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::otpauth::OtpParameters;
use tessera_texts::{Language, msg, say};

pub(crate) fn is_privacyidea_link(url: &str) -> bool {
    url.starts_with("otpauth://pipush/")
}

/// Returns the names of the apps that can use an enrollment or pairing link.
pub(crate) fn suitable_apps(language: Language, url: &str) -> &'static str {
    language.say(match OtpParameters::from_uri(url) {
        None if is_privacyidea_link(url) => msg::authenticator_need_privacyidea_authenticator_app,
        None => msg::authenticator_need_linotp_authenticator_app,
        Some(parameters) if !parameters.is_default() => msg::authenticator_use_aegis_freeotp_or,
        Some(OtpParameters { period: None, .. }) => msg::authenticator_use_app_supports_counters,
        Some(_) => msg::authenticator_can_use_any_app,
    })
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
        Some(seconds) => say!(language, authenticator_settings_time_based_totp, hash, digits, seconds),
        None => say!(language, authenticator_settings_counter_based_hotp, hash, digits),
    };
    html! { p { (text) } }
}

/// Explains how to make the privacyIDEA Authenticator fetch a request.
pub(crate) const fn refresh_hint(language: Language) -> &'static str {
    language.say(msg::authenticator_if_privacyidea_authenticator_already)
}
