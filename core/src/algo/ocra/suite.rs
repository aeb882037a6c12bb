//! OCRA suites: `OCRA-1:HOTP-SHA256-8:C-QN08-PSHA1` (RFC 6287 section 6).

use crate::algo::HashAlgorithm;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChallengeFormat {
    /// `A`: text.
    Alphanumeric,
    /// `N`: decimal digits.
    Numeric,
    /// `H`: hexadecimal digits.
    Hexadecimal,
}

impl ChallengeFormat {
    #[must_use]
    pub fn allows(self, c: char) -> bool {
        match self {
            Self::Alphanumeric => !c.is_control(),
            Self::Numeric => c.is_ascii_digit(),
            Self::Hexadecimal => c.is_ascii_hexdigit(),
        }
    }

    #[must_use]
    pub const fn alphabet(self) -> &'static str {
        match self {
            Self::Alphanumeric => "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789",
            Self::Numeric => "0123456789",
            Self::Hexadecimal => "0123456789abcdef",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid OCRA suite: {0}")]
pub struct InvalidSuite(pub &'static str);

/// A parsed OCRA suite, which defines the hash function and its inputs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suite {
    /// The original suite string, which is part of the data input.
    pub text: String,
    pub hash: HashAlgorithm,
    /// Response length in digits; 0 keeps all digits.
    pub digits: u32,
    /// `C`: whether the input includes a counter.
    pub counter: bool,
    pub format: ChallengeFormat,
    /// Maximum challenge length in characters.
    pub challenge_len_max: usize,
    /// `P`: the hash applied to the PIN, if the input includes one.
    pub pin: Option<HashAlgorithm>,
    /// `S`: length of the session information in bytes.
    pub session: Option<usize>,
    /// `T`: length of the time step.
    pub step_seconds: Option<u64>,
}

impl Suite {
    pub fn parse(text: &str) -> Result<Self, InvalidSuite> {
        let [version, function, inputs] = text.split(':').collect::<Vec<_>>()[..] else {
            return Err(InvalidSuite("expected three parts separated by ':'"));
        };
        if !version.eq_ignore_ascii_case("OCRA-1") {
            return Err(InvalidSuite("only version OCRA-1 is supported"));
        }
        let (hash, digits) = parse_function(function)?;
        let mut suite = Self {
            text: text.into(),
            hash,
            digits,
            counter: false,
            format: ChallengeFormat::Numeric,
            challenge_len_max: 0,
            pin: None,
            session: None,
            step_seconds: None,
        };
        for input in inputs.split('-') {
            suite.add(input)?;
        }
        if suite.challenge_len_max == 0 {
            return Err(InvalidSuite("a challenge (Q) is required"));
        }
        Ok(suite)
    }

    /// Adds a data input, rejecting duplicates.
    fn add(&mut self, input: &str) -> Result<(), InvalidSuite> {
        const DUPLICATE: InvalidSuite = InvalidSuite("duplicate input");
        let input = input.to_ascii_uppercase();
        let (kind, rest) = input.split_at_checked(1).unwrap_or_default();
        match kind {
            "C" if rest.is_empty() => set_once(&mut self.counter, true),
            "Q" => {
                let (format, length) = parse_question(rest)?;
                self.format = format;
                set_once(&mut self.challenge_len_max, length)
            }
            "P" if rest.is_empty() => set_once(&mut self.pin, Some(HashAlgorithm::Sha1)),
            "P" => set_once(&mut self.pin, Some(parse_hash(rest)?)),
            "S" => set_once(&mut self.session, Some(parse_session(rest)?)),
            "T" => set_once(&mut self.step_seconds, Some(parse_step(rest)?)),
            _ => return Err(InvalidSuite("an input must be C, Q, P, S or T")),
        }
        .ok_or(DUPLICATE)
    }
}

/// Sets `slot`, or returns `None` if it is already set.
fn set_once<T: Default + PartialEq>(slot: &mut T, value: T) -> Option<()> {
    (*slot == T::default()).then(|| *slot = value)
}

/// Parses a crypto function such as `HOTP-SHA256-8`.
fn parse_function(text: &str) -> Result<(HashAlgorithm, u32), InvalidSuite> {
    let [kind, hash, digits] = text.split('-').collect::<Vec<_>>()[..] else {
        return Err(InvalidSuite("expected HOTP-<hash>-<digits> as the second part"));
    };
    if !kind.eq_ignore_ascii_case("HOTP") {
        return Err(InvalidSuite("only HOTP functions are supported"));
    }
    let digits = match digits.parse() {
        Ok(digits @ (0 | 4..=10)) if text.is_ascii() => digits,
        _ => return Err(InvalidSuite("the number of digits must be 0 or between 4 and 10")),
    };
    Ok((parse_hash(hash)?, digits))
}

fn parse_hash(text: &str) -> Result<HashAlgorithm, InvalidSuite> {
    match text.to_ascii_uppercase().as_str() {
        "SHA1" => Ok(HashAlgorithm::Sha1),
        "SHA256" => Ok(HashAlgorithm::Sha256),
        "SHA512" => Ok(HashAlgorithm::Sha512),
        _ => Err(InvalidSuite("the hash must be SHA1, SHA256 or SHA512")),
    }
}

/// Parses the part after `Q`, such as `N08`.
fn parse_question(text: &str) -> Result<(ChallengeFormat, usize), InvalidSuite> {
    let (format, length) = text.split_at_checked(1).unwrap_or_default();
    let format = match format {
        "A" => ChallengeFormat::Alphanumeric,
        "N" => ChallengeFormat::Numeric,
        "H" => ChallengeFormat::Hexadecimal,
        _ => return Err(InvalidSuite("the challenge format must be QA, QN or QH")),
    };
    match parse_number(length) {
        Some(number @ 4..=64) if length.len() == 2 => Ok((format, number.into())),
        _ => Err(InvalidSuite("the challenge length must be between 04 and 64")),
    }
}

/// Parses the part after `S`, such as `064`.
fn parse_session(text: &str) -> Result<usize, InvalidSuite> {
    match text {
        "064" => Ok(64),
        "128" => Ok(128),
        "256" => Ok(256),
        "512" => Ok(512),
        _ => Err(InvalidSuite("session information must be S064, S128, S256 or S512")),
    }
}

/// Parses the part after `T`, such as `20S` or `1H30M`. The default is one minute.
fn parse_step(text: &str) -> Result<u64, InvalidSuite> {
    const INVALID_STEP: InvalidSuite =
        InvalidSuite("the time step must be a number followed by H, M or S, for example T30S");
    if text.is_empty() {
        return Ok(60);
    }
    let mut seconds: u64 = 0;
    for part in text.split_inclusive(['S', 'M', 'H']) {
        let mut digits = part.chars();
        let length: u64 = match digits.next_back() {
            Some('S') => 1,
            Some('M') => 60,
            Some('H') => 3600,
            _ => return Err(INVALID_STEP),
        };
        seconds += u64::from(parse_number(digits.as_str()).ok_or(INVALID_STEP)?) * length;
    }
    if seconds == 0 { Err(INVALID_STEP) } else { Ok(seconds) }
}

/// Parses a number of one or two digits.
fn parse_number(text: &str) -> Option<u8> {
    let plain = matches!(text.len(), 1 | 2) && text.bytes().all(|byte| byte.is_ascii_digit());
    plain.then(|| text.parse().ok()).flatten()
}
