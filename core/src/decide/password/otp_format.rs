//! Recognizes text that looks like an OTP. This never involves a token's secret, so it reveals nothing about valid OTPs.

use crate::record::{TokenType, TokenV1};

/// The maximum number of characters to consider as an OTP. A YubiKey OTP has at most 64 characters.
const OTP_CHARS_MAX: usize = 72;
/// OTPs for a remote server are assumed to be numeric only up to this length.
const NUMERIC_CHARS_MAX: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Alphabet {
    Digits,
    Hex,
    Letters,
    Any,
}

/// The length and alphabet of a token's OTPs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OtpFormat {
    length: usize,
    alphabet: Alphabet,
}

impl OtpFormat {
    /// The formats to assume if the user's token is not known.
    pub(crate) const COMMON_FORMATS: [Self; 2] =
        [Self { length: 6, alphabet: Alphabet::Digits }, Self { length: 8, alphabet: Alphabet::Digits }];

    /// The common formats, and that of a YubiKey.
    pub(crate) const TYPED_FORMATS: [Self; 3] =
        [Self::COMMON_FORMATS[0], Self::COMMON_FORMATS[1], Self { length: 44, alphabet: Alphabet::Letters }];

    pub(crate) fn length(self) -> u32 {
        u32::try_from(self.length).unwrap_or(u32::MAX)
    }

    /// Returns `None` if the token has no OTP that users type together with their password.
    pub(crate) fn for_token(token: &TokenV1) -> Option<Self> {
        let length = usize::try_from(token.digits).ok()?;
        let alphabet = match token.token_type {
            TokenType::Remote | TokenType::Radius if length > NUMERIC_CHARS_MAX => Alphabet::Any,
            TokenType::Hmac
            | TokenType::Totp
            | TokenType::Dpw
            | TokenType::Tan
            | TokenType::Ocra2
            | TokenType::Sms
            | TokenType::Email
            | TokenType::Voice
            | TokenType::Remote
            | TokenType::Radius => Alphabet::Digits,
            TokenType::Motp => Alphabet::Hex,
            TokenType::Yubikey | TokenType::Yubico => Alphabet::Letters,
            TokenType::Pw => Alphabet::Any,
            TokenType::Spass
            | TokenType::Forward
            | TokenType::Fido2
            | TokenType::U2f
            | TokenType::Qr
            | TokenType::Push => return None,
        };
        Some(Self { length, alphabet })
    }

    /// Returns true if `text` matches one of the formats, or is one character shorter than the shortest format.
    pub(crate) fn any_fits(formats: &[Self], text: &str) -> bool {
        let chars = || text.chars().filter(|c| !c.is_whitespace());
        let count = chars().count();
        let lengths =
            || formats.iter().filter(|format| chars().all(|c| format.allows(c))).map(|format| format.length);
        count > 0 && (lengths().any(|length| length == count) || lengths().min() == Some(count + 1))
    }

    /// Returns true if `text` is long enough to be an OTP and contains only characters from this format's alphabet.
    pub(crate) fn matches(self, text: &str) -> bool {
        text.chars().count() >= self.length.max(1) && text.chars().all(|c| self.allows(c))
    }

    const fn allows(self, c: char) -> bool {
        match self.alphabet {
            Alphabet::Digits => c.is_ascii_digit(),
            Alphabet::Hex => c.is_ascii_hexdigit(),
            Alphabet::Letters => c.is_ascii_alphabetic(),
            Alphabet::Any => true,
        }
    }
}

/// The part of an input that would be the password if the rest were an OTP.
#[derive(Clone, Copy)]
pub(super) struct PasswordPart<'t> {
    pub(super) text: &'t str,
    /// False if another start position for the OTP is equally plausible.
    pub(super) is_likely: bool,
}

/// Removes characters one at a time from the side of `text` that contains the OTP. Returns each removed character
/// together with the remaining text.
pub(super) fn candidate_splits(text: &str, password_first: bool) -> Vec<(char, &str)> {
    let mut chars = text.chars();
    let remove = || {
        let removed = if password_first { chars.next_back() } else { chars.next() }?;
        Some((removed, chars.as_str()))
    };
    std::iter::from_fn(remove).take(OTP_CHARS_MAX).collect()
}

/// Strips the part of `text` that looks like an OTP, even if that part is one character too short. Returns `None` if no
/// part looks like an OTP.
pub(super) fn split_by_format<'t>(
    text: &'t str,
    formats: &[OtpFormat],
    password_first: bool,
) -> Option<PasswordPart<'t>> {
    let mut splits = candidate_splits(text, password_first);
    splits.retain(|(removed, _)| !removed.is_whitespace());
    let mut readings = Vec::new();
    for format in formats.iter().filter(|format| format.alphabet != Alphabet::Any) {
        let run = splits.iter().take_while(|(removed, _)| format.allows(*removed)).count();
        if run + 1 >= format.length {
            readings.push((run, format.length));
        }
    }
    let is_likely = readings.iter().all(|(run, length)| run <= length);
    let (run, length) = readings.into_iter().min_by_key(|(run, length)| (run != length, *length))?;
    let &(_, text) = splits.get(run.min(length).checked_sub(1)?)?;
    Some(PasswordPart { text, is_likely })
}
