//! Builds an OCRA challenge from the client's input.

use crate::algo::ocra::{ChallengeFormat, Suite, digest_hex, hex_to_decimal};
use crate::decision::Refusal;
use crate::secret::random::Random;

/// How many zeros separate the client's part from the random part.
const SEPARATOR_ZEROS: usize = 4;
/// With this many random characters, a given challenge recurs at most once in 100 million requests.
const RANDOM_LEN_MIN: usize = 8;

/// Builds a challenge for `suite`. Empty input yields a random challenge.
pub(super) fn generate(
    random: &mut Random,
    suite: &Suite,
    kind: Option<&str>,
    input: &str,
) -> Result<String, Refusal> {
    let length = suite.challenge_len_max;
    let mut challenge: String = match kind.unwrap_or("raw") {
        "raw" | "random" | "hash" if input.is_empty() => String::new(),
        "random" => String::new(),
        "raw" => raw_prefix(suite, input),
        "hash" => return Ok(hash_input(suite, input)),
        _ => return Err(Refusal::invalid("challenge_type", "expected raw, random or hash")),
    };
    let alphabet = suite.format.alphabet().as_bytes();
    for _ in challenge.len()..length {
        challenge.extend(random.choose(alphabet).copied().map(char::from));
    }
    Ok(challenge)
}

/// Returns true if so much of `challenge` is random that a client cannot get it again by repeating `input`.
pub(super) fn is_unpredictable(suite: &Suite, input: &str, challenge: &str) -> bool {
    let random_part = if input.is_empty() {
        challenge
    } else {
        challenge.strip_prefix(&raw_prefix(suite, input)).unwrap_or(challenge)
    };
    random_part.len() >= RANDOM_LEN_MIN && challenge != hash_input(suite, input)
}

/// Returns the part of a `raw` challenge that the input determines.
fn raw_prefix(suite: &Suite, input: &str) -> String {
    // Every device can display these characters.
    let displayable = input.chars().filter(|c| c.is_ascii_alphanumeric() && suite.format.allows(*c));
    displayable.chain(std::iter::repeat_n('0', SEPARATOR_ZEROS)).take(suite.challenge_len_max).collect()
}

/// Returns the input's digest, truncated to the challenge length.
fn hash_input(suite: &Suite, input: &str) -> String {
    let length = suite.challenge_len_max;
    let hex = digest_hex(suite, input);
    let head: String = hex.chars().take(length).collect();
    match suite.format {
        ChallengeFormat::Alphanumeric | ChallengeFormat::Hexadecimal => head,
        ChallengeFormat::Numeric => hex_to_decimal(&head).chars().take(length).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn challenge_for(inputs: &str, kind: Option<&str>, input: &str) -> String {
        let suite = Suite::parse(&format!("OCRA-1:HOTP-SHA1-6:{inputs}")).unwrap();
        let challenge = generate(&mut Random::new(&[5; 32]), &suite, kind, input).unwrap();
        assert!((1..=suite.challenge_len_max).contains(&challenge.len()), "{challenge}");
        assert!(challenge.chars().all(|c| suite.format.allows(c)), "{challenge}");
        challenge
    }

    #[test]
    fn raw_input_is_filtered_and_padded() {
        let long = challenge_for("QA64", None, "abc def/g");
        assert!(long.starts_with("abcdefg0000") && long.len() == 64, "{long}");
        assert_eq!(challenge_for("QN08", Some("raw"), "12a34"), "12340000");
        assert_eq!(challenge_for("QN08", None, "123456789"), "12345678");
        assert_eq!(
            challenge_for("QH08", None, "xyz1aF"),
            format!("1aF0000{}", &challenge_for("QH08", None, "xyz1aF")[7..])
        );
        assert_eq!(challenge_for("QA08", None, "äöü").get(..4), Some("0000"));
    }

    #[test]
    fn random_challenges_have_full_length() {
        for (kind, input) in [(Some("random"), "abc"), (None, ""), (Some("hash"), "")] {
            let challenge = challenge_for("QA64", kind, input);
            assert!(challenge.len() == 64 && !challenge.starts_with("0000"), "{challenge}");
        }
        assert_eq!(challenge_for("QN08", Some("random"), "12345678").len(), 8);
    }

    /// The expected values come from `printf 'Transfer 10 EUR' | sha1sum` and `python3 -c 'print(int(hex, 16))'`.
    #[test]
    fn hashed_input_is_truncated() {
        assert_eq!(challenge_for("QA40", Some("hash"), "Transfer 10 EUR"), SHA1);
        assert_eq!(challenge_for("QH08", Some("hash"), "Transfer 10 EUR"), SHA1[..8]);
        assert_eq!(challenge_for("QN08", Some("hash"), "Transfer 10 EUR"), DECIMAL);
    }

    #[test]
    fn rejects_unknown_challenge_types() {
        let suite = Suite::parse("OCRA-1:HOTP-SHA1-6:QN08").unwrap();
        let refusal = generate(&mut Random::new(&[5; 32]), &suite, Some("other"), "1");
        assert!(matches!(refusal, Err(Refusal::InvalidParameter { .. })));
    }

    const SHA1: &str = "361d8bcde82813e84d96632ff6bd9f2140380ca4";
    const DECIMAL: &str = "90790599";
}
