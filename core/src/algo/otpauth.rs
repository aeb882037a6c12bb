//! The `otpauth://` URI that authenticator apps read from a QR code.

use std::fmt::Write;

use data_encoding::BASE32_NOPAD;
use percent_encoding::{AsciiSet, percent_encode};

use crate::algo::HashAlgorithm;
use crate::secret::SecretText;
use crate::text::percent::{ESCAPED, url_encode};

/// Maximum URI length. The label is truncated to fit.
pub const LENGTH_MAX: usize = 400;

/// Form-encodes `text`; spaces become `+`.
#[must_use]
pub fn form_encode(text: &str) -> String {
    text.split(' ').map(url_encode).collect::<Vec<_>>().join("+")
}

/// Characters to escape in the label: the same as in a value, except that `/` is not escaped.
const ESCAPED_IN_LABEL: &AsciiSet = &ESCAPED.remove(b'/');

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MovingFactor {
    /// `hotp`: an event counter that starts at this value.
    Counter(u64),
    /// `totp`: a time step of this many seconds.
    Period(u64),
    /// `motp`: time slots of fixed length.
    TimeSlot,
}

/// The contents of an `otpauth://` URI.
#[derive(Clone, Copy, Debug)]
pub struct Otpauth<'a> {
    pub key: &'a [u8],
    pub digits: u32,
    pub hash: HashAlgorithm,
    pub moving_factor: MovingFactor,
    pub issuer: &'a str,
    /// The login or serial that the app shows next to the issuer.
    pub account: &'a str,
}

/// The parameters that an app needs in addition to the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OtpParameters {
    pub digits: u32,
    pub hash: HashAlgorithm,
    /// The time step in seconds, or `None` for HOTP.
    pub period: Option<u64>,
}

impl OtpParameters {
    /// Reads the parameters as an app would. Returns `None` unless the URI is for TOTP or HOTP.
    #[must_use]
    pub fn from_uri(uri: &str) -> Option<Self> {
        let (kind, rest) = uri.strip_prefix("otpauth://")?.split_once('/')?;
        let (_, query) = rest.split_once('?')?;
        let parameter = |prefix: &str| query.split('&').find_map(|pair| pair.strip_prefix(prefix));
        let period = match kind {
            "totp" => Some(parameter("period=").unwrap_or("30").parse().ok()?),
            "hotp" => None,
            _ => return None,
        };
        let hash = match parameter("algorithm=") {
            Some("SHA256") => HashAlgorithm::Sha256,
            Some("SHA512") => HashAlgorithm::Sha512,
            _ => HashAlgorithm::Sha1,
        };
        Some(Self { digits: parameter("digits=").unwrap_or("6").parse().ok()?, hash, period })
    }

    /// Returns true if these parameters are the `otpauth` URI defaults. Some apps use the defaults regardless of what
    /// the URI specifies.
    #[must_use]
    pub const fn is_default(self) -> bool {
        matches!(self, Self { digits: 6, hash: HashAlgorithm::Sha1, period: None | Some(30) })
    }
}

/// Builds the URI, which contains the seed.
///
/// Google's "Key Uri Format" reserves the colon as the separator between issuer and account. Apps reject or misread
/// URIs with a colon in either part.
#[must_use]
pub fn uri(content: &Otpauth<'_>) -> SecretText {
    let (issuer, account) = (without_colons(content.issuer), without_colons(content.account));
    let content = &Otpauth { issuer: &issuer, account: &account, ..*content };
    let kind = match content.moving_factor {
        MovingFactor::Counter(_) => "hotp",
        MovingFactor::Period(_) => "totp",
        MovingFactor::TimeSlot => "motp",
    };
    let query = query(content);
    let fixed_len = "otpauth://".len() + kind.len() + "/".len() + "?".len() + query.expose().len();
    let label = label(content.issuer, content.account, LENGTH_MAX.saturating_sub(fixed_len));
    // `concat` allocates once, so it leaves no copy of the seed.
    SecretText::new(["otpauth://", kind, "/", &label, "?", query.expose()].concat())
}

/// Removes colons but keeps the name readable: `ACME: VPN` becomes `ACME VPN`, and `vpn:8443` becomes `vpn-8443`.
fn without_colons(name: &str) -> String {
    let mut cleaned = String::with_capacity(name.len());
    let mut characters = name.chars().peekable();
    while let Some(character) = characters.next() {
        if character != ':' {
            cleaned.push(character);
        } else if characters.peek().is_some_and(|next| !next.is_whitespace() && *next != ':') {
            cleaned.push('-');
        }
    }
    cleaned
}

/// Builds the query string. Parameters with default values are omitted, except for the counter.
fn query(content: &Otpauth<'_>) -> SecretText {
    // Preallocate, because reallocating would leave copies of the seed in memory.
    let mut query = String::with_capacity(content.key.len() * 2 + content.issuer.len() * 3 + 100);
    query.push_str("secret=");
    BASE32_NOPAD.encode_append(content.key, &mut query);
    let mut parameter = |name: &str, value: &dyn std::fmt::Display| {
        // Writing to a string cannot fail.
        let _ = write!(query, "&{name}={value}");
    };
    if content.digits != 6 {
        parameter("digits", &content.digits);
    }
    match content.hash {
        HashAlgorithm::Sha1 => {}
        HashAlgorithm::Sha256 => parameter("algorithm", &"SHA256"),
        HashAlgorithm::Sha512 => parameter("algorithm", &"SHA512"),
    }
    match content.moving_factor {
        MovingFactor::Counter(first) => parameter("counter", &first),
        MovingFactor::Period(30) | MovingFactor::TimeSlot => {}
        MovingFactor::Period(seconds) => parameter("period", &seconds),
    }
    parameter("issuer", &url_encode(content.issuer));
    SecretText::new(query)
}

/// Percent-encodes `<issuer>:<account>`, truncated to `max_len` at a character boundary.
fn label(issuer: &str, account: &str, max_len: usize) -> String {
    let encode =
        |c: char| percent_encode(c.encode_utf8(&mut [0; 4]).as_bytes(), ESCAPED_IN_LABEL).to_string();
    let mut label = String::new();
    for piece in issuer.chars().map(encode).chain([":".to_owned()]).chain(account.chars().map(encode)) {
        if label.len() + piece.len() > max_len {
            break;
        }
        label.push_str(&piece);
    }
    label
}

#[cfg(test)]
mod tests {
    use super::*;

    const EXAMPLE: Otpauth<'_> = Otpauth {
        key: b"12345678901234567890",
        digits: 6,
        hash: HashAlgorithm::Sha1,
        moving_factor: MovingFactor::Counter(0),
        issuer: "LinOTP",
        account: "alice",
    };

    #[track_caller]
    fn check(content: &Otpauth<'_>, expected: &str) {
        assert_eq!(uri(content).expose(), expected);
    }

    #[test]
    fn builds_hotp_totp_and_motp_uris() {
        check(
            &EXAMPLE,
            "otpauth://hotp/LinOTP:alice?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ&counter=0&issuer=LinOTP",
        );
        let totp = Otpauth {
            digits: 8,
            hash: HashAlgorithm::Sha256,
            moving_factor: MovingFactor::Period(60),
            issuer: "ACME Corp",
            ..EXAMPLE
        };
        check(
            &totp,
            "otpauth://totp/ACME%20Corp:alice?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ\
             &digits=8&algorithm=SHA256&period=60&issuer=ACME%20Corp",
        );
        let motp = Otpauth { key: b"DEADBEEFDEADBEEF", moving_factor: MovingFactor::TimeSlot, ..EXAMPLE };
        check(&motp, "otpauth://motp/LinOTP:alice?secret=IRCUCRCCIVCUMRCFIFCEERKFIY&issuer=LinOTP");
    }

    #[test]
    fn omits_default_parameters() {
        let totp = Otpauth { moving_factor: MovingFactor::Period(30), ..EXAMPLE };
        check(&totp, "otpauth://totp/LinOTP:alice?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ&issuer=LinOTP");
    }

    #[test]
    fn slash_stays_in_the_label_and_is_encoded_in_values() {
        let with_slashes = Otpauth { issuer: "a/b", account: "c/d e:@ü", ..EXAMPLE };
        check(
            &with_slashes,
            "otpauth://hotp/a/b:c/d%20e-%40%C3%BC?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ\
             &counter=0&issuer=a%2Fb",
        );
    }

    /// Google's specification says: "Neither issuer nor account name may themselves contain a colon". The issuer in the
    /// label must also match the `issuer` parameter.
    #[test]
    fn removes_colons_from_issuer_and_account() {
        for (issuer, account, label, parameter) in [
            ("ACME: VPN", "alice", "ACME%20VPN:alice", "ACME%20VPN"),
            (
                "https://otp.example.com",
                "VPN: alice",
                "https-//otp.example.com:VPN%20alice",
                "https-%2F%2Fotp.example.com",
            ),
            ("vpn:8443", "a::b:", "vpn-8443:a-b", "vpn-8443"),
        ] {
            let uri = uri(&Otpauth { issuer, account, ..EXAMPLE });
            assert!(uri.expose().starts_with(&format!("otpauth://hotp/{label}?secret=")), "{}", uri.expose());
            assert!(uri.expose().ends_with(&format!("&issuer={parameter}")), "{}", uri.expose());
        }
    }

    #[test]
    fn truncates_long_label() {
        for account in ["a".repeat(500), "ü".repeat(500)] {
            let long = uri(&Otpauth { account: &account, ..EXAMPLE });
            let slack = LENGTH_MAX - long.expose().len();
            let char_len = if account.starts_with('a') { 1 } else { 6 };
            assert!(slack < char_len, "{slack}");
            assert!(long.expose().ends_with("&issuer=LinOTP"));
            let (label, _) = long.expose().split_once('?').unwrap();
            assert!(label.ends_with(if char_len == 1 { "aa" } else { "%C3%BC" }), "{label}");
        }
    }

    #[test]
    fn label_is_empty_if_seed_is_too_long() {
        let long = uri(&Otpauth { key: &[1; 300], ..EXAMPLE });
        assert!(long.expose().starts_with("otpauth://hotp/?secret="));
    }
}
