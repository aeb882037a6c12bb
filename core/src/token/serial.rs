//! Validation and generation of token serial numbers.

use tessera_texts::{Text, text};

use crate::context::view::View;
use crate::context::{Context, Request};
use crate::decision::{Refusal, Stop};
use crate::record::{IndexKey, Key, TokenType};
use crate::secret::random::Random;
use crate::user::Serial;

/// Maximum length of a serial number, in characters.
pub const LENGTH_MAX: usize = 40;

/// Minimum combined length of the sequence number and the random digits.
const SUFFIX_LEN: usize = 8;
/// The suffix length for phone tokens. These serials must be unguessable, because pairings may share a key.
const PHONE_SUFFIX_LEN: usize = 24;

/// Number of random suffixes to try before incrementing the sequence number.
const TRIES_PER_NUMBER: u64 = 16;

/// Validates a serial number. `*` is forbidden because it would act as a wildcard wherever the serial is used.
pub fn parse(text: &str) -> Result<Serial, Refusal> {
    let refuse = |problem: Text| Err(Refusal::invalid("serial", problem));
    if text.chars().count() > LENGTH_MAX {
        return refuse(text!(error_longer_than_40_characters));
    }
    if text.chars().any(|c| c == '*' || c.is_control()) {
        return refuse(text!(error_and_control_characters_not));
    }
    Ok(Serial::from(text))
}

/// Generates an unused serial from the prefix, the type's token count plus one, and random digits.
pub fn generate(
    view: &mut View<'_>,
    random: &mut Random,
    token_type: TokenType,
    prefix: Option<&str>,
) -> Result<Serial, Refusal> {
    let prefix =
        prefix.filter(|prefix| !prefix.is_empty()).unwrap_or(token_type.rules().profile().serial_prefix);
    // The count is only a starting point, so read it without adding a precondition. Uniqueness is checked below.
    let tokens = view.untracked_state().index_len(&IndexKey::TokensOfType(token_type));
    let mut number = u64::try_from(tokens).unwrap_or(u64::MAX).saturating_add(1);
    let is_phone_token = matches!(token_type, TokenType::Qr | TokenType::Push);
    let remaining = LENGTH_MAX.saturating_sub(prefix.chars().count());
    let length = if is_phone_token { PHONE_SUFFIX_LEN.min(remaining).max(SUFFIX_LEN) } else { SUFFIX_LEN };
    let mut tries = 0_u64;
    loop {
        let serial = parse(&candidate_serial(prefix, number, length, random))?;
        if is_free(view, &serial) {
            return Ok(serial);
        }
        tries += 1;
        // An eight-digit sequence number leaves no room for random digits.
        if tries.is_multiple_of(TRIES_PER_NUMBER) || number >= 10_000_000 {
            number = number.saturating_add(1);
        }
    }
}

fn candidate_serial(prefix: &str, number: u64, length: usize, random: &mut Random) -> String {
    let digits = format!("{number:04}");
    let remaining = length.saturating_sub(digits.len());
    let mut serial = format!("{prefix}{digits}");
    for _ in 0..remaining {
        serial.push(char::from_digit(random.next_below(16), 16).unwrap_or('0').to_ascii_uppercase());
    }
    serial
}

fn is_free(view: &mut View<'_>, serial: &Serial) -> bool {
    view.get(&Key::Token(serial.clone())).is_none()
}

/// `admin/check_serial`: checks whether a serial is free, and suggests an alternative if not.
#[derive(Clone, Debug)]
pub struct CheckSerialFree {
    pub serial: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SerialProposal {
    /// Whether the requested serial number is free.
    pub unique: bool,
    /// The requested serial number, or the first free one with `_01`, `_02`, … appended.
    pub new_serial: Serial,
}

impl Request for CheckSerialFree {
    type Reply = SerialProposal;

    fn decide(&self, cx: &mut Context<'_>) -> Result<SerialProposal, Stop> {
        cx.audit.serial = self.serial.as_str().into();
        cx.audit.success = true;
        Ok(propose(&mut cx.view, &self.serial))
    }
}

/// Generates a serial for the next token of a type, so that forms can show it in advance.
#[derive(Clone, Copy, Debug)]
pub struct NextSerial {
    pub token_type: TokenType,
}

impl Request for NextSerial {
    type Reply = Serial;
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Serial, Stop> {
        Ok(generate(&mut cx.view, &mut cx.random, self.token_type, None)?)
    }
}

/// Returns `requested` if it is free, otherwise the first free serial with a number appended.
pub fn propose(view: &mut View<'_>, requested: &str) -> SerialProposal {
    let mut new_serial = Serial::from(requested);
    let mut number = 0_u64;
    while !is_free(view, &new_serial) {
        number += 1;
        new_serial = Serial::from(format!("{requested}_{number:02}"));
    }
    SerialProposal { unique: number == 0, new_serial }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::test_state::TestState;
    use crate::token::init::{Init, SeedSource};

    fn init(serial: Option<&str>, prefix: Option<&str>, token_type: &str) -> Init {
        Init {
            token_type: Some(token_type.to_owned()),
            serial: serial.map(str::to_owned),
            prefix: prefix.map(str::to_owned),
            seed: SeedSource { provided: None, generate: true },
            ..Init::default()
        }
    }

    #[track_caller]
    fn enroll(state: &mut TestState, prefix: Option<&str>, token_type: &str) -> String {
        state.run(&init(None, prefix, token_type)).unwrap().serial.to_string()
    }

    #[test]
    fn generated_serial_has_prefix_number_and_random_digits() {
        let mut state = TestState::new();
        let is_upper_hex = |text: &str| text.chars().all(|c| matches!(c, '0'..='9' | 'A'..='F'));
        for number in 1..=3 {
            let serial = enroll(&mut state, None, "HMAC");
            let (head, random) = serial.split_at(8);
            assert_eq!(head, format!("OATH{number:04}"));
            assert!(random.len() == 4 && is_upper_hex(random), "{serial}");
        }
        assert!(enroll(&mut state, None, "totp").starts_with("TOTP0001"));
        let custom = enroll(&mut state, Some("my-"), "hmac");
        assert!(custom.starts_with("my-0004") && custom.len() == 11, "{custom}");
    }

    #[test]
    fn long_sequence_number_displaces_random_digits() {
        let mut random = Random::new(&[1; 32]);
        assert_eq!(candidate_serial("P", 123_456, SUFFIX_LEN, &mut random).len(), 9);
        assert_eq!(candidate_serial("P", 12_345_678, SUFFIX_LEN, &mut random), "P12345678");
        assert_eq!(candidate_serial("P", 123_456_789, SUFFIX_LEN, &mut random), "P123456789");
    }

    /// Once every value of the serial's random hex digit is taken, the generator must increase the sequence number.
    #[test]
    fn generation_skips_existing_serials() {
        let mut state = TestState::new();
        for digit in 0..16 {
            state.run(&init(Some(&format!("P1000000{digit:X}")), None, "totp")).unwrap();
        }
        let configuration = std::sync::Arc::new(crate::configuration::Configuration::load(&state));
        let mut view = View::new(&state, configuration);
        let mut random = Random::new(&[1; 32]);
        for _ in 0..64 {
            let serial = parse(&candidate_serial("P", 1_000_000, SUFFIX_LEN, &mut random)).unwrap();
            assert!(!is_free(&mut view, &serial), "{serial}");
        }
        let serial = generate(&mut view, &mut random, TokenType::Hmac, Some("P1000000")).unwrap();
        assert!(is_free(&mut view, &serial));
    }

    #[test]
    fn rejects_invalid_serials() {
        assert!(parse(&"x".repeat(40)).is_ok());
        for bad in ["x".repeat(41), "a*".to_owned(), "a\nb".to_owned()] {
            assert!(parse(&bad).is_err(), "{bad:?}");
        }
        let mut state = TestState::new();
        assert!(state.run(&init(None, Some(&"p".repeat(33)), "hmac")).is_err());
    }

    #[test]
    fn suggested_serial_appends_first_free_number_if_serial_is_taken() {
        let mut state = TestState::new();
        let propose = |state: &mut TestState| {
            let proposal = state.run(&CheckSerialFree { serial: "S".to_owned() }).unwrap();
            (proposal.unique, proposal.new_serial.to_string())
        };
        assert_eq!(propose(&mut state), (true, "S".to_owned()));
        for (taken, next) in [("S", "S_01"), ("S_01", "S_02"), ("S_03", "S_02"), ("S_02", "S_04")] {
            state.run(&init(Some(taken), None, "hmac")).unwrap();
            assert_eq!(propose(&mut state), (false, next.to_owned()));
        }
    }
}
