//! Tells an authenticator app from a token that may be hardware. Both have the types `hmac` and `totp`.

use crate::record::{InfoValue, TokenInfo, token_info};

const KEY: &str = "device";
const APP: &str = "app";

/// Serials that Tessera, LinOTP or privacyIDEA have generated, which they do only for an app.
fn is_generated(serial: &str) -> bool {
    ["TOTP", "OATH", "HMAC", "LSTO"].iter().any(|prefix| serial.starts_with(prefix))
}

/// Returns false if the token may be either, because files and scripts bring both.
#[must_use]
pub fn is_app(serial: &str, info: &TokenInfo) -> bool {
    token_info::text(info, KEY) == Some(APP) || is_generated(serial)
}

/// A seed that is generated here goes into a QR code. That is recorded where the serial does not show it.
pub(super) fn record(serial: &str, info: &mut TokenInfo, has_generated_seed: bool) {
    info.remove(KEY);
    if has_generated_seed && !is_generated(serial) {
        info.insert(KEY.into(), InfoValue::Text(APP.into()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_an_app_until_it_gets_a_seed_from_elsewhere() {
        let mut info = TokenInfo::default();
        assert!(is_app("TOTP0001A3F2", &info) && !is_app("iphone-ron", &info));
        record("iphone-ron", &mut info, true);
        assert!(is_app("iphone-ron", &info));
        record("iphone-ron", &mut info, false);
        assert!(!is_app("iphone-ron", &info));
    }
}
