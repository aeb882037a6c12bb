//! HOTP (RFC 4226) generation and constant-time search of a counter window.

use std::ops::Range;

use sha1::Sha1;
use sha2::{Sha256, Sha512};
use subtle::{Choice, ConditionallySelectable, ConstantTimeEq};

use super::counter_mac::CounterMac;
use crate::algo::HashAlgorithm;

/// Supported OTP lengths. RFC 4226 section 5.3 requires at least 6 digits; the truncated value has at most 10.
pub const DIGITS: std::ops::RangeInclusive<u32> = 4..=10;

/// Hard limit on the search window, so that no request occupies a node for more than about 0.1 s.
pub const WINDOW_MAX: u64 = 100_000;

/// An OTP as zero-padded decimal digits.
#[derive(Clone, Copy, derive_more::Debug, PartialEq, Eq)]
#[debug("Code")]
pub struct Code {
    digits: [u8; 10],
    len: usize,
}

impl Code {
    /// Builds a code from the last `digits` digits (at most ten) of a truncated HMAC.
    pub(super) fn last_digits(value: u32, digits: u32) -> Self {
        let modulus = 10_u64.saturating_pow(digits.min(10));
        Self::new(u64::from(value) % modulus, usize::try_from(digits.min(10)).unwrap_or(10))
    }

    /// Builds a code from all digits of a truncated HMAC, without leading zeros.
    pub(super) fn from_all_digits(value: u32) -> Self {
        Self::last_digits(value, value.checked_ilog10().unwrap_or(0) + 1)
    }

    fn new(value: u64, len: usize) -> Self {
        let mut code = Self { digits: [b'0'; 10], len };
        let mut rest = value;
        for digit in code.digits.iter_mut().take(len).rev() {
            *digit = b'0'.saturating_add(u8::try_from(rest % 10).unwrap_or(0));
            rest /= 10;
        }
        code
    }

    #[must_use]
    pub fn as_str(&self) -> &str {
        std::str::from_utf8(self.bytes()).unwrap_or_default()
    }

    fn bytes(&self) -> &[u8] {
        self.digits.get(..self.len).unwrap_or(&self.digits)
    }
}

/// The OTP length is outside [`DIGITS`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("OTP length must be between 4 and 10, got {0}")]
pub struct UnsupportedDigits(pub u32);

/// An HMAC state that is already initialised with the key.
#[derive(Clone)]
enum KeyedMac {
    Sha1(CounterMac<Sha1, 64>),
    Sha256(CounterMac<Sha256, 64>),
    Sha512(CounterMac<Sha512, 128>),
}

#[derive(Clone, derive_more::Debug)]
#[debug("Hotp({len} digits)")]
pub struct Hotp {
    mac: KeyedMac,
    len: usize,
    /// `10^digits`. For ten digits it saturates at `u32::MAX`, which is still larger than any truncated HMAC.
    modulus: u32,
}

impl Hotp {
    pub fn new(seed: &[u8], hash: HashAlgorithm, digits: u32) -> Result<Self, UnsupportedDigits> {
        let len = usize::try_from(digits).ok().filter(|_| DIGITS.contains(&digits));
        let len = len.ok_or(UnsupportedDigits(digits))?;
        let mac = match hash {
            HashAlgorithm::Sha1 => KeyedMac::Sha1(CounterMac::new(seed)),
            HashAlgorithm::Sha256 => KeyedMac::Sha256(CounterMac::new(seed)),
            HashAlgorithm::Sha512 => KeyedMac::Sha512(CounterMac::new(seed)),
        };
        Ok(Self { mac, len, modulus: 10_u32.saturating_pow(digits) })
    }

    /// Returns the OTP for `counter` (RFC 4226 section 5.3).
    #[must_use]
    pub fn code(&self, counter: u64) -> Code {
        let mut found = 0;
        self.for_each(counter, 1, |_, value| found = value);
        Code::new(found, self.len)
    }

    /// Calls `visit(counter, otp)` for `count` consecutive counters, starting at `first`.
    fn for_each(&self, first: u64, count: u64, mut visit: impl FnMut(u64, u64)) {
        let visit = |counter, mac: &[u8]| visit(counter, u64::from(truncate(mac) % self.modulus));
        match &self.mac {
            KeyedMac::Sha1(mac) => mac.for_each(first, count, visit),
            KeyedMac::Sha256(mac) => mac.for_each(first, count, visit),
            KeyedMac::Sha512(mac) => mac.for_each(first, count, visit),
        }
    }

    /// Checks `otp` against the OTP for `counter` in constant time.
    #[must_use]
    pub fn verify(&self, otp: &str, counter: u64) -> bool {
        self.code(counter).bytes().ct_eq(otp.as_bytes()).into()
    }

    /// Returns the first counter in `range` that produces `otp`. Searches at most [`WINDOW_MAX`] counters and does not
    /// stop early on a match.
    #[must_use]
    pub fn find(&self, otp: &str, range: Range<u64>) -> Option<u64> {
        let target = self.parse(otp)?;
        let mut first = FirstMatch::new();
        self.for_each(range.start, search_len(&range), |counter, value| {
            first.update(counter, value.ct_eq(&target));
        });
        first.found()
    }

    /// Like [`Self::find`] for two consecutive OTPs that start in `range`. Returns the counter of the second.
    ///
    /// Searching for each OTP separately would miss the pair if one of them also occurs earlier. With six digits and
    /// 1,000 earlier counters, that is true of one OTP in a thousand.
    #[must_use]
    pub fn find_pair(&self, first: &str, second: &str, range: Range<u64>) -> Option<u64> {
        let (first, second) = (self.parse(first)?, self.parse(second)?);
        let mut pair = FirstMatch::new();
        let mut follows_first = Choice::from(0);
        self.for_each(range.start, search_len(&range) + 1, |counter, value| {
            pair.update(counter, follows_first & value.ct_eq(&second));
            follows_first = value.ct_eq(&first);
        });
        pair.found()
    }

    fn parse(&self, otp: &str) -> Option<u64> {
        (otp.len() == self.len && otp.bytes().all(|byte| byte.is_ascii_digit()))
            .then(|| otp.bytes().fold(0, |number, digit| number * 10 + u64::from(digit - b'0')))
    }
}

fn search_len(range: &Range<u64>) -> u64 {
    range.end.saturating_sub(range.start).min(WINDOW_MAX)
}

/// Tracks the first matching position in constant time.
struct FirstMatch {
    is_found: Choice,
    position: u64,
}

impl FirstMatch {
    fn new() -> Self {
        Self { is_found: Choice::from(0), position: 0 }
    }

    fn update(&mut self, position: u64, is_match: Choice) {
        self.position = u64::conditional_select(&position, &self.position, self.is_found);
        self.is_found |= is_match;
    }

    fn found(self) -> Option<u64> {
        bool::from(self.is_found).then_some(self.position)
    }
}

/// Returns the first position in `range` that matches, checking at most [`WINDOW_MAX`] positions. The running time
/// depends only on the range.
pub(super) fn find_first(range: Range<u64>, is_match: impl Fn(u64) -> Choice) -> Option<u64> {
    let mut first = FirstMatch::new();
    (range.start..range.start + search_len(&range))
        .for_each(|position| first.update(position, is_match(position)));
    first.found()
}

/// Performs dynamic truncation (RFC 4226 section 5.3): takes 31 bits at the offset given by the last nibble. Digests
/// have at least 20 bytes, so the offset is always in range.
pub(super) fn truncate(digest: &[u8]) -> u32 {
    let offset = usize::from(digest.last().copied().unwrap_or_default() & 0x0f);
    let word = digest.get(offset..).and_then(<[u8]>::first_chunk::<4>).copied().unwrap_or_default();
    u32::from_be_bytes(word) & 0x7fff_ffff
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXUPPER;

    use super::*;

    fn hotp(seed: &[u8], digits: u32) -> Hotp {
        Hotp::new(seed, HashAlgorithm::Sha1, digits).unwrap()
    }

    #[track_caller]
    fn check(seed: &[u8], first: u64, codes: &str) {
        let hotp = hotp(seed, 6);
        for (counter, code) in (first..).zip(codes.split(' ')) {
            assert_eq!(hotp.code(counter).as_str(), code, "counter {counter}");
        }
    }

    #[test]
    fn matches_rfc_4226_vectors() {
        check(
            b"12345678901234567890",
            0,
            "755224 287082 359152 969429 338314 254676 287922 162583 399871 520489",
        );
    }

    /// RFC 4226 appendix D lists the complete truncated values, which equal the ten-digit codes.
    #[test]
    fn shorter_codes_are_suffixes_of_longer_ones() {
        let seed = b"12345678901234567890";
        assert_eq!(hotp(seed, 10).code(0).as_str(), "1284755224");
        assert_eq!(hotp(seed, 10).code(7).as_str(), "0082162583");
        assert_eq!(hotp(seed, 9).code(0).as_str(), "284755224");
        assert_eq!(hotp(seed, 4).code(0).as_str(), "5224");
    }

    #[test]
    fn matches_vectors_for_other_seeds() {
        let seed = |hex: &str| HEXUPPER.decode(hex.as_bytes()).unwrap();
        let demo = seed("AD8EABE235FC57C815B26CEF3709075580B44738");
        check(
            &demo,
            0,
            "870581 793334 088491 013126 818771 454594 217219 250710 478893 517407 341582 058477",
        );
        check(&demo, 35, "732866 920079 328973 719818 204809 957690");
        check(&seed("4132333435363738393031323334353637383930"), 0, "297991 212756 338869 135861");
        check(&seed("5132333435363738393031323334353637383930"), 0, "841650 850446 352919 483464");
        check(
            &seed("12341234123412341234123412341234"),
            0,
            "819132 301156 586172 720026 062511 598723 770725 596337 647211 294016 161051 886458",
        );
    }

    #[test]
    fn search_finds_the_value_inside_the_range_only() {
        let hotp = hotp(b"12345678901234567890", 6);
        let find = |otp, range| hotp.find(otp, range);
        assert_eq!(find("969429", 0..10), Some(3));
        assert_eq!(find("969429", 3..4), Some(3));
        assert_eq!(find("969429", 0..3), None, "just above the range");
        assert_eq!(find("969429", 4..10), None, "just below the range");
        assert_eq!(find("969428", 0..10), None, "one digit off");
        assert_eq!(find("96942", 0..10), None, "too short");
        assert_eq!(find("0969429", 0..10), None, "too long");
        assert_eq!(find("", 0..10), None, "empty");
        assert_eq!(find("96941C", 0..10), None, "the same number if C counted as the digit 19");
        assert_eq!(find("９69429", 0..10), None, "full-width digit");
        assert_eq!(find("755224", 0..0), None, "empty range");
    }

    #[test]
    fn search_ends_at_the_last_counter() {
        let hotp = hotp(b"12345678901234567890", 6);
        let last = hotp.code(u64::MAX - 1);
        assert_eq!(hotp.find(last.as_str(), u64::MAX - 5..u64::MAX), Some(u64::MAX - 1));
        let find_pair = |range| hotp.find_pair(last.as_str(), hotp.code(u64::MAX).as_str(), range);
        assert_eq!(find_pair(u64::MAX - 5..u64::MAX), Some(u64::MAX));
        assert_eq!(find_pair(u64::MAX..u64::MAX), None);
    }

    #[test]
    fn search_returns_the_first_matching_counter() {
        let hotp = hotp(b"12345678901234567890", 4);
        let code = hotp.code(0);
        let again = hotp.find(code.as_str(), 1..WINDOW_MAX).unwrap();
        assert!(again > 0);
        assert_eq!(hotp.find(code.as_str(), 0..again + 1), Some(0));
    }

    #[test]
    fn rejects_invalid_lengths() {
        for digits in [0, 3, 11, u32::MAX] {
            assert_eq!(Hotp::new(b"x", HashAlgorithm::Sha1, digits).err(), Some(UnsupportedDigits(digits)));
        }
    }

    #[test]
    fn debug_output_shows_neither_seed_nor_value() {
        let hotp = hotp(b"12345678901234567890", 6);
        assert_eq!(format!("{hotp:?} {:?}", hotp.code(0)), "Hotp(6 digits) Code");
    }
}
