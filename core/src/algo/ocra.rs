//! OCRA, the challenge-response algorithms of RFC 6287, and its suites.

mod suite;

use zeroize::Zeroizing;

pub use suite::{ChallengeFormat, InvalidSuite, Suite};

use super::hotp::{Code, truncate};
use crate::secret::constant_time_eq;

/// Size of the challenge field in the data input (RFC 6287 section 5.1).
const QUESTION_BYTES: usize = 128;

/// Input to the OCRA computation. Fields that the suite does not use are ignored.
#[derive(Clone, Copy, Debug, Default)]
pub struct Input<'a> {
    /// `C`: the counter.
    pub counter: u64,
    /// `Q`: the challenge; in mutual authentication both challenges, concatenated.
    pub question: &'a str,
    /// `P`: the plaintext PIN.
    pub pin: &'a [u8],
    /// `S`: the session information.
    pub session: &'a str,
    /// `T`: the time step counter.
    pub step: u64,
}

/// Computes the OCRA response (RFC 6287 section 5.2). Returns `None` if the challenge or the session information does
/// not fit the suite.
#[must_use]
pub fn code(suite: &Suite, key: &[u8], input: &Input<'_>) -> Option<Code> {
    let number = truncate(&suite.hash.hmac(key, &data_input(suite, input)?));
    Some(match suite.digits {
        0 => Code::from_all_digits(number),
        digits => Code::last_digits(number, digits),
    })
}

/// Checks `otp` in constant time. Returns false if the input is invalid for the suite.
#[must_use]
pub fn verify_code(suite: &Suite, key: &[u8], input: &Input<'_>, otp: &str) -> bool {
    code(suite, key, input).is_some_and(|code| constant_time_eq(code.as_str().as_bytes(), otp.as_bytes()))
}

/// Hashes `text` with the suite's hash and returns lowercase hex.
#[must_use]
pub fn digest_hex(suite: &Suite, text: &str) -> String {
    data_encoding::HEXLOWER.encode(&suite.hash.digest(text.as_bytes()))
}

/// `DataInput = OCRASuite | 00 | C | Q | P | S | T` (RFC 6287 section 5.1).
fn data_input(suite: &Suite, input: &Input<'_>) -> Option<Zeroizing<Vec<u8>>> {
    let session = suite.session.unwrap_or_default();
    let mut data = Zeroizing::new(Vec::with_capacity(suite.text.len() + QUESTION_BYTES + session + 100));
    data.extend_from_slice(suite.text.as_bytes());
    data.push(0);
    if suite.counter {
        data.extend_from_slice(&input.counter.to_be_bytes());
    }
    let question = question_bytes(suite.format, input.question)?;
    pad(&mut data, &question, QUESTION_BYTES)?;
    if let Some(hash) = suite.pin {
        data.extend_from_slice(&hash.digest(input.pin));
    }
    if let Some(length) = suite.session {
        pad(&mut data, input.session.as_bytes(), length)?;
    }
    if suite.step_seconds.is_some() {
        data.extend_from_slice(&input.step.to_be_bytes());
    }
    Some(data)
}

/// Appends `bytes`, zero-padded to `length`. Returns `None` if they do not fit.
fn pad(data: &mut Vec<u8>, bytes: &[u8], length: usize) -> Option<()> {
    let missing = length.checked_sub(bytes.len())?;
    data.extend_from_slice(bytes);
    data.resize(data.len() + missing, 0);
    Some(())
}

/// Encodes the challenge. Numbers are converted to hex, and an odd number of hex digits gets a trailing 0.
fn question_bytes(format: ChallengeFormat, question: &str) -> Option<Vec<u8>> {
    if !(1..=2 * QUESTION_BYTES).contains(&question.len()) || !question.chars().all(|c| format.allows(c)) {
        return None;
    }
    let nibbles = match format {
        ChallengeFormat::Alphanumeric => return Some(question.as_bytes().to_vec()),
        ChallengeFormat::Numeric => convert_base(question, 10, 16),
        ChallengeFormat::Hexadecimal => question.chars().filter_map(|c| c.to_digit(16)).collect(),
    };
    let byte = |pair: &[u32]| u8::try_from(pair.first()? * 16 + pair.get(1).unwrap_or(&0)).ok();
    nibbles.chunks(2).map(byte).collect()
}

/// Converts a number to another base. Returns at least one digit, most significant first, without leading zeros.
/// Invalid characters count as 0.
fn convert_base(digits: &str, from: u32, to: u32) -> Vec<u32> {
    let mut result: Vec<u32> = vec![0];
    for digit in digits.chars() {
        let mut carry = digit.to_digit(from).unwrap_or(0);
        for slot in &mut result {
            let value = *slot * from + carry;
            *slot = value % to;
            carry = value / to;
        }
        while carry > 0 {
            result.push(carry % to);
            carry /= to;
        }
    }
    result.reverse();
    result
}

#[must_use]
pub fn hex_to_decimal(hex: &str) -> String {
    convert_base(hex, 16, 10).into_iter().filter_map(|digit| char::from_digit(digit, 10)).collect()
}

#[cfg(test)]
mod tests;
