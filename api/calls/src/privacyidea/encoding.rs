//! Undoes the double encoding that some plugins apply to parameters.
//!
//! The Java client double-encodes and can send any user agent, so values from an unknown caller are decoded a second
//! time if they still look encoded. A correctly encoded password can look the same, so its other reading is kept too.

use data_encoding::HEXUPPER;
use tessera_api_http::params::{Params, decode_again};
use tessera_core::secret::SecretText;

use super::plugin::Plugin;

/// Parameters that contain user-entered text. WebAuthn parameters are not listed: the Java client does not apply its
/// extra encoding to them, so they do not help to detect that encoding.
const FREE_TEXT_PARAMS: [&str; 6] = ["user", "pass", "username", "password", "pin", "realm"];

/// Decodes the parameters as the plugin probably encoded them. Returns the password's other reading, if it has one.
pub(super) fn decode(params: &mut Params, plugin: Plugin) -> Option<SecretText> {
    let values = || params.iter().filter(|(name, _)| FREE_TEXT_PARAMS.contains(name)).map(|(_, value)| value);
    let (has_escapes, may_be_java) =
        (values().any(|value| value.contains('%')), values().all(is_form_encoded));
    let as_sent = password(params).filter(|text| text.contains(['%', '+'])).map(SecretText::from);
    match plugin {
        Plugin::Windows | Plugin::Pam | Plugin::PamPasskey => return None,
        Plugin::FreeRadius => {
            params.undo_double_encoding(|_, _| true, false);
            return None;
        }
        Plugin::SingleEncoding => {}
        Plugin::LegacyJava => params.undo_double_encoding(|_, value| is_percent_encoded(value), may_be_java),
        Plugin::Unknown => {
            // Nothing can confirm the reading of a new PIN, so it needs a user name that is encoded twice as well.
            let decodes_pin = params.iter().any(|(name, value)| name == "user" && value.contains('%'));
            params.undo_double_encoding(
                |name, value| is_percent_encoded(value) && (name != "pin" || decodes_pin),
                has_escapes && may_be_java,
            );
        }
    }
    let as_sent = as_sent?;
    if password(params) != Some(as_sent.expose()) {
        return Some(as_sent);
    }
    decode_again(as_sent.expose(), true).filter(|_| may_be_java)
}

fn password(params: &Params) -> Option<&str> {
    params.iter().find(|(name, _)| ["pass", "password"].contains(name)).map(|(_, value)| value)
}

/// Returns true for the characters that no encoder escapes.
const fn is_unreserved(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_')
}

/// Returns true if a percent-encoder could have produced `value` from typed text.
fn is_percent_encoded(value: &str) -> bool {
    let starts_with_escape = |rest: &str| {
        let byte = rest.get(..2).and_then(|digits| HEXUPPER.decode(digits.as_bytes()).ok()?.pop());
        byte.is_some_and(|byte| !is_unreserved(byte) && !byte.is_ascii_control())
    };
    value.bytes().all(|byte| byte.is_ascii_graphic()) && value.split('%').skip(1).all(starts_with_escape)
}

/// Returns true if Java's `URLEncoder` could have produced `value`.
fn is_form_encoded(value: &str) -> bool {
    is_percent_encoded(value) && value.bytes().all(|byte| is_unreserved(byte) || b"*+%".contains(&byte))
}

#[cfg(test)]
mod tests {
    use tessera_api_http::params::{self, BodyKind};

    use super::*;

    #[test]
    fn passwords_are_decoded_as_the_plugin_encoded_them() {
        for (agent, body, expected) in [
            ("privacyIDEA-Keycloak/1.8.0 Keycloak/26.5.6", "pass=a%2Bb", "a b"),
            ("privacyIDEA-Keycloak", "pass=a%252Bb", "a+b"),
            ("privacyIDEA-Keycloak", "user=a%40b&pass=a%2Bb", "a+b"),
            ("privacyIDEA-Keycloak/1.10.0", "pass=a%2Bb", "a+b"),
            ("entraid-via-keycloak/1.8.0", "pass=%25C3%25BC%2521", "ü!"),
            ("intranet", "pass=a%2Bb%2521", "a b!"),
            ("intranet", "user=a%2540b&pass=a%2Bb", "a b"),
            ("intranet", "pass=%252541", "%41"),
            ("intranet", "pass=a%2Bb", "a+b"),
            ("intranet", "pass=%2541", "%41"),
            ("intranet", "pass=%2512", "%12"),
            ("intranet", "pass=a%2B%25FF", "a+%FF"),
            ("intranet", "pass=100%25", "100%"),
            ("", "pass=a%2B%2521", "a+%21"),
            ("curl/8.5.0", "pass=a%2B%2521", "a+%21"),
            ("Python-urllib/3.12", "pass=a%2B%2521", "a+%21"),
            ("FreeRADIUS", "pass=a%2Bb%2520c", "a+b c"),
            ("PAM/1.1.0", "pass=%2521", "%21"),
            ("privacyidea-cp/3.8 Windows/BÜRO", "pass=%2521", "%21"),
        ] {
            let mut params = params::decode(None, BodyKind::Form, body.as_bytes()).unwrap();
            decode(&mut params, Plugin::parse(agent.as_bytes()));
            assert_eq!(params.text("pass"), Some(expected), "{agent}: {body}");
        }
    }
}
