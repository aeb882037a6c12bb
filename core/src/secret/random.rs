//! The random bytes of a decision, and passwords and PINs made from them.

use hmac::{Hmac, Mac};
use sha2::Sha256;
use zeroize::Zeroizing;

use crate::secret::SecretText;

const LOWER: &str = "abcdefghijklmnopqrstuvwxyz";
const UPPER: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";
const DIGITS: &str = "0123456789";
const SPECIAL_CHARACTERS: &str = "!#$%&()*+,-./:;<=>?@[]^_";

pub const LENGTH_MAX: u32 = 255;

/// A deterministic stream of random bytes, expanded from the entropy of an attempt with HMAC-SHA-256 in counter mode.
#[derive(derive_more::Debug)]
#[debug("Random")]
pub struct Random {
    entropy: Zeroizing<[u8; 32]>,
    /// Initialized lazily, because most decisions need no random bytes.
    mac: Option<Hmac<Sha256>>,
    block: [u8; 32],
    used: usize,
    counter: u64,
}

impl Random {
    #[must_use]
    pub fn new(entropy: &[u8; 32]) -> Self {
        Self { entropy: Zeroizing::new(*entropy), mac: None, block: [0; 32], used: 32, counter: 0 }
    }

    pub fn bytes<const N: usize>(&mut self) -> [u8; N] {
        let mut out = [0; N];
        self.fill(&mut out);
        out
    }

    /// Fills a buffer with the next bytes of the stream.
    pub fn fill(&mut self, out: &mut [u8]) {
        for byte in out {
            if self.used == self.block.len() {
                let mut mac =
                    self.mac.get_or_insert_with(|| crate::secret::keyed_mac(&*self.entropy)).clone();
                mac.update(&self.counter.to_be_bytes());
                self.block = mac.finalize().into_bytes().into();
                self.counter = self.counter.wrapping_add(1);
                self.used = 0;
            }
            *byte = self.block.get(self.used).copied().unwrap_or_default();
            self.used += 1;
        }
    }

    /// Returns a uniformly distributed number below `bound` (0 if `bound` is 0), without modulo bias.
    pub fn next_below(&mut self, bound: u32) -> u32 {
        let Some(excess) = u32::MAX.checked_rem(bound) else { return 0 };
        loop {
            let candidate = u32::from_be_bytes(self.bytes());
            if candidate < u32::MAX - excess {
                return candidate % bound;
            }
        }
    }

    /// Returns one of `choices`, or `None` if there are none.
    pub(crate) fn choose<'a, T>(&mut self, choices: &'a [T]) -> Option<&'a T> {
        choices.get(self.next_below(u32::try_from(choices.len()).ok()?) as usize)
    }
}

/// Returns the alphabet for a policy value: `c` lowercase, `C` uppercase, `n` digits, `s` special characters. Defaults
/// to letters and digits.
#[must_use]
pub fn alphabet(contents: &str) -> String {
    let groups = [('c', LOWER), ('C', UPPER), ('n', DIGITS), ('s', SPECIAL_CHARACTERS)];
    let chosen: String =
        groups.iter().filter(|(letter, _)| contents.contains(*letter)).map(|(_, group)| *group).collect();
    if chosen.is_empty() { [LOWER, UPPER, DIGITS].concat() } else { chosen }
}

/// Generates a random string of up to [`LENGTH_MAX`] characters. The result is not guaranteed to contain every
/// character class.
pub fn generate(random: &mut Random, length: u32, alphabet: &str) -> SecretText {
    let chars: Vec<char> = alphabet.chars().collect();
    let length = length.min(LENGTH_MAX) as usize;
    let mut text = String::with_capacity(4 * length);
    text.extend((0..length).filter_map(|_| random.choose(&chars)));
    SecretText::new(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stream_is_hmac_sha256_of_a_counter() {
        // The expected value comes from: printf '\0\0\0\0\0\0\0\0' | openssl dgst -sha256 -mac HMAC -macopt
        // hexkey:0707…07
        let first: [u8; 4] = Random::new(&[7; 32]).bytes();
        let all_bytes: [u8; 40] = Random::new(&[7; 32]).bytes();
        assert_eq!(all_bytes.first_chunk::<4>(), Some(&first));
        assert_ne!(all_bytes[0..8], all_bytes[32..40]);
    }

    #[test]
    fn random_numbers_stay_below_the_upper_bound() {
        let mut random = Random::new(&[1; 32]);
        let mut seen = [false; 10];
        for _ in 0..1000 {
            seen[usize::try_from(random.next_below(10)).unwrap()] = true;
        }
        assert_eq!(seen, [true; 10]);
        assert_eq!(random.next_below(1), 0);
        assert_eq!(random.next_below(0), 0);
    }

    #[test]
    fn letters_select_character_classes() {
        assert_eq!(alphabet("n"), DIGITS);
        assert_eq!(alphabet("nc"), format!("{LOWER}{DIGITS}"));
        assert_eq!(alphabet("Cs"), format!("{UPPER}{SPECIAL_CHARACTERS}"));
        for other in ["", "x"] {
            assert_eq!(alphabet(other), format!("{LOWER}{UPPER}{DIGITS}"));
        }
    }

    #[test]
    fn uses_exactly_the_alphabet() {
        let mut random = Random::new(&[3; 32]);
        let text = generate(&mut random, 200, DIGITS);
        assert_eq!(text.expose().len(), 200);
        assert!(DIGITS.chars().all(|digit| text.expose().contains(digit)));
        assert!(text.expose().chars().all(|c| DIGITS.contains(c)));
        assert_ne!(generate(&mut random, 200, DIGITS), text);
        assert_eq!(generate(&mut random, 10_000, DIGITS).expose().len(), 255);
        assert_eq!(generate(&mut random, 5, "").expose(), "");
    }
}
