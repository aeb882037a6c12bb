//! Random passwords and PINs from a given alphabet.

use crate::facts::Random;
use crate::secret::SecretText;

const LOWER: &str = "abcdefghijklmnopqrstuvwxyz";
const UPPER: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";
const DIGITS: &str = "0123456789";
const SPECIAL_CHARACTERS: &str = "!#$%&()*+,-./:;<=>?@[]^_";

pub const LENGTH_MAX: u32 = 255;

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
    let count = u32::try_from(chars.len()).unwrap_or(u32::MAX);
    let mut text = String::with_capacity(4 * usize::try_from(length.min(LENGTH_MAX)).unwrap_or_default());
    for _ in 0..length.min(LENGTH_MAX) {
        let at = usize::try_from(random.next_below(count)).unwrap_or_default();
        text.extend(chars.get(at));
    }
    SecretText::new(text)
}

#[cfg(test)]
mod tests {
    use super::*;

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
