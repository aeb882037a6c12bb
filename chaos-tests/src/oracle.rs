//! Computes OTPs from the RFCs, independently of the product's code.

use std::time::{SystemTime, UNIX_EPOCH};

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha1::Sha1;

use crate::environment::SeededRng;

pub const DIGITS: u32 = 6;

/// TOTP time step in seconds. This is the default in both RFC 6238 section 4.1 and `/admin/init`.
pub const TIME_STEP: u64 = 30;

/// How many counters (or time steps around the current time) to check for duplicate OTPs.
const UNIQUE_OTP_RANGE: u64 = 200;

/// Minimum number of counters between two identical OTPs. It exceeds both the HOTP look-ahead window
/// (`COUNT_WINDOW`) and the twenty time steps searched for a TOTP.
const REPEAT_DISTANCE: usize = 60;

/// A deliberately wrong OTP must differ from all valid OTPs within this many steps of the expected counter.
const WRONG_OTP_EXCLUSION_WINDOW: u64 = 2_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TokenKind {
    /// Counter-based (RFC 4226).
    Hotp,
    /// Time-based (RFC 6238).
    Totp,
}

/// A simulated OTP device.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Token {
    pub serial: String,
    pub kind: TokenKind,
    key: [u8; 20],
}

impl Token {
    /// Returns a token with a random seed whose OTPs do not recur within a window.
    ///
    /// With six digits, one in a few hundred seeds repeats an OTP within the window. The server correctly accepts that
    /// OTP twice, which would look like a replay.
    pub fn new(serial: impl Into<String>, kind: TokenKind, rng: &mut SeededRng) -> Self {
        let serial = serial.into();
        loop {
            let mut key = [0; 20];
            for chunk in key.chunks_mut(8) {
                for (byte, random) in chunk.iter_mut().zip(rng.next_u64().to_be_bytes()) {
                    *byte = random;
                }
            }
            if !has_repeated_otp(&key, kind) {
                return Self { serial, kind, key };
            }
        }
    }

    /// Creates `count` tokens with numbered serials.
    pub fn generate_batch(prefix: &str, count: usize, kind: TokenKind, rng: &mut SeededRng) -> Vec<Self> {
        (0..count).map(|number| Self::new(format!("{prefix}{number:05}"), kind, rng)).collect()
    }

    /// Returns the seed in the format that `/admin/init` expects.
    pub fn seed_hex(&self) -> String {
        self.key.iter().map(|byte| format!("{byte:02x}")).collect()
    }

    /// Returns the OTP for a counter or time step.
    pub fn otp(&self, counter: u64) -> String {
        format!("{:0width$}", hotp(&self.key, counter), width = usize::try_from(DIGITS).unwrap_or(6))
    }

    /// Returns digits that are not a valid OTP for any counter close to `near`.
    pub fn wrong_otp(&self, near: u64) -> String {
        let first = near.saturating_sub(WRONG_OTP_EXCLUSION_WINDOW);
        let valid_otps: std::collections::BTreeSet<u32> = (first
            ..near.saturating_add(WRONG_OTP_EXCLUSION_WINDOW))
            .map(|counter| hotp(&self.key, counter))
            .collect();
        let wrong = (0..10_u32.pow(DIGITS)).find(|digits| !valid_otps.contains(digits)).unwrap_or_default();
        format!("{wrong:0width$}", width = usize::try_from(DIGITS).unwrap_or(6))
    }
}

/// Returns the current time step according to the local clock.
pub fn time_step() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs() / TIME_STEP
}

/// Returns true if the seed produces the same OTP twice within a window.
fn has_repeated_otp(key: &[u8], kind: TokenKind) -> bool {
    let first = match kind {
        TokenKind::Hotp => 0,
        TokenKind::Totp => time_step().saturating_sub(UNIQUE_OTP_RANGE / 2),
    };
    // Check more counters for a long run. Each token uses at most about one counter value per second.
    let count = UNIQUE_OTP_RANGE.saturating_add(crate::environment::number("TESSERA_CHAOS_SECONDS", 0));
    let values: Vec<u32> = (first..first.saturating_add(count)).map(|counter| hotp(key, counter)).collect();
    values
        .iter()
        .enumerate()
        .any(|(at, value)| values.iter().skip(at + 1).take(REPEAT_DISTANCE).any(|next| next == value))
}

/// Computes an HOTP value (RFC 4226 section 5.3).
fn hotp(key: &[u8], counter: u64) -> u32 {
    // HMAC accepts keys of any length (RFC 2104 section 3), so this cannot fail.
    let Ok(mut mac) = Hmac::<Sha1>::new_from_slice(key) else { return 0 };
    mac.update(&counter.to_be_bytes());
    let digest = mac.finalize().into_bytes();
    let offset = usize::from(digest.last().copied().unwrap_or_default() & 0x0f);
    let word: [u8; 4] = digest
        .get(offset..offset.saturating_add(4))
        .and_then(|word| word.try_into().ok())
        .unwrap_or_default();
    (u32::from_be_bytes(word) & 0x7fff_ffff) % 10_u32.pow(DIGITS)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rfc_token() -> Token {
        Token { serial: "RFC".into(), kind: TokenKind::Hotp, key: *b"12345678901234567890" }
    }

    /// RFC 4226 appendix D.
    #[test]
    fn hotp_follows_the_rfc() {
        let expected = [
            "755224", "287082", "359152", "969429", "338314", "254676", "287922", "162583", "399871",
            "520489",
        ];
        for (counter, otp) in (0..).zip(expected) {
            assert_eq!(rfc_token().otp(counter), otp, "counter {counter}");
        }
    }

    /// The SHA-1 test vectors from RFC 6238 appendix B, truncated to their last six digits.
    #[test]
    fn totp_follows_the_rfc() {
        for (time, otp) in [(59, "287082"), (1_111_111_109, "081804"), (20_000_000_000, "353130")] {
            assert_eq!(rfc_token().otp(time / TIME_STEP), otp, "at {time}");
        }
    }

    #[test]
    fn wrong_otp_matches_no_nearby_counter() {
        let wrong = rfc_token().wrong_otp(5);
        assert_eq!(wrong.len(), 6);
        assert!((0..2_000).all(|counter| rfc_token().otp(counter) != wrong));
    }

    /// Regression test: in batches of 1,000 tokens, some tokens generated the same OTP twice within a window, which was
    /// reported as a replay (counters 4 and 5 with the first seed, 6 and 53 with the second).
    #[test]
    fn no_otp_recurs_within_a_window() {
        let window = usize::try_from(crate::cluster::COUNT_WINDOW).unwrap();
        for seed in [1_777_598_801, 1_335_620_352] {
            let mut rng = SeededRng::new(seed);
            // Skip the random values that cluster setup consumes.
            for _ in 0..2 {
                rng.next_u64();
            }
            for token in Token::generate_batch("T", 1_000, TokenKind::Hotp, &mut rng) {
                let otps: Vec<String> = (0..100).map(|counter| token.otp(counter)).collect();
                for (at, otp) in otps.iter().enumerate() {
                    let next = &otps[at + 1..];
                    assert!(
                        !next.iter().take(window + 1).any(|next| next == otp),
                        "{} at {at}",
                        token.serial
                    );
                }
            }
        }
    }

    #[test]
    fn tokens_have_distinct_seeds_and_serials() {
        let tokens = Token::generate_batch("T", 3, TokenKind::Hotp, &mut SeededRng::new(9));
        assert_eq!(tokens[2].serial, "T00002");
        assert_ne!(tokens[0].seed_hex(), tokens[1].seed_hex());
        assert_eq!(rfc_token().seed_hex(), "3132333435363738393031323334353637383930");
    }
}
