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
    text: Box<str>,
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
        let mut parts = text.split(':');
        let (Some(version), Some(function), Some(inputs), None) =
            (parts.next(), parts.next(), parts.next(), parts.next())
        else {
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

    /// Returns the original suite string, which is part of the data input.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Adds a data input, rejecting duplicates.
    fn add(&mut self, input: &str) -> Result<(), InvalidSuite> {
        const DUPLICATE: InvalidSuite = InvalidSuite("duplicate input");
        let mut rest = input.chars();
        let kind = rest.next().map(|c| c.to_ascii_uppercase());
        let rest = rest.as_str();
        match kind {
            Some('C') if rest.is_empty() => set_once(&mut self.counter, true),
            Some('Q') => {
                let (format, length) = parse_question(rest)?;
                self.format = format;
                set_once(&mut self.challenge_len_max, length)
            }
            Some('P') if rest.is_empty() => set_once(&mut self.pin, Some(HashAlgorithm::Sha1)),
            Some('P') => set_once(&mut self.pin, Some(parse_hash(rest)?)),
            Some('S') => set_once(&mut self.session, Some(parse_session(rest)?)),
            Some('T') => set_once(&mut self.step_seconds, Some(parse_step(rest)?)),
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
    let mut parts = text.split('-');
    let (Some(kind), Some(hash), Some(digits), None) =
        (parts.next(), parts.next(), parts.next(), parts.next())
    else {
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
    let mut rest = text.chars();
    let format = match rest.next().map(|c| c.to_ascii_uppercase()) {
        Some('A') => ChallengeFormat::Alphanumeric,
        Some('N') => ChallengeFormat::Numeric,
        Some('H') => ChallengeFormat::Hexadecimal,
        _ => return Err(InvalidSuite("the challenge format must be QA, QN or QH")),
    };
    match parse_number(rest.as_str()) {
        Some(length @ 4..=64) if rest.as_str().len() == 2 => {
            Ok((format, usize::try_from(length).unwrap_or_default()))
        }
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
    let mut rest = text;
    while !rest.is_empty() {
        let end = rest.find(|c: char| !c.is_ascii_digit()).ok_or(INVALID_STEP)?;
        let (digits, unit) = rest.split_at_checked(end).ok_or(INVALID_STEP)?;
        let mut unit = unit.chars();
        let length: u64 = match unit.next().map(|c| c.to_ascii_uppercase()) {
            Some('S') => 1,
            Some('M') => 60,
            Some('H') => 3600,
            _ => return Err(INVALID_STEP),
        };
        seconds += parse_number(digits).filter(|_| digits.len() <= 2).ok_or(INVALID_STEP)? * length;
        rest = unit.as_str();
    }
    if seconds == 0 { Err(INVALID_STEP) } else { Ok(seconds) }
}

/// Parses a number of one or two digits.
fn parse_number(text: &str) -> Option<u64> {
    let plain = matches!(text.len(), 1 | 2) && text.bytes().all(|byte| byte.is_ascii_digit());
    plain.then(|| text.parse().ok()).flatten()
}
