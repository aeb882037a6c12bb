//! A user's `~/.google_authenticator` file: the key, then options that start with `"`, then scratch codes.

use super::device::LastUse;
use super::{Device, ImportError, ImportProblem, ParsedTokens, Row, normalize, numbered_lines};
use crate::algo::code_list;

const SCRATCH_CODE_DIGITS: u8 = 8;

#[derive(Default)]
struct Contents<'a> {
    is_time_based: bool,
    /// The next HOTP counter. If it is set, the PAM module ignores `TOTP_AUTH`.
    counter: Option<u64>,
    step: Option<u64>,
    /// The device's clock drift, in time steps.
    skew: Option<i64>,
    last_step: Option<u64>,
    scratch_codes: Vec<(usize, &'a str)>,
}

/// Parses a file into the app's token and, if there are scratch codes, a `tan` token. The file does not name its owner.
pub fn parse(text: &str, owner: &str) -> Result<ParsedTokens, ImportError> {
    let mut parsed = ParsedTokens::default();
    let mut lines =
        numbered_lines(text).filter(|line| !matches!(line, Ok((_, text)) if text.trim().is_empty()));
    let Some((line_number, key)) = lines.next().transpose()? else { return Ok(parsed) };
    let seed =
        normalize::normalize_seed(key, true).map_err(|problem| ImportError::new(line_number, problem))?;
    let mut contents = Contents::default();
    for line in lines {
        let (number, line) = line?;
        contents
            .read_line(number, line.trim(), &mut parsed)
            .map_err(|problem| ImportError::new(number, problem))?;
    }
    let Contents { is_time_based, counter, step, skew, last_step, scratch_codes } = contents;
    if counter.is_none() && !is_time_based {
        return Err(ImportError::new(line_number, "the file has neither TOTP_AUTH nor HOTP_COUNTER"));
    }
    let mut token = Device::for_account(if counter.is_some() { "hmac" } else { "totp" }, owner, &seed);
    if counter.is_none() {
        token.time_step = step.or(token.time_step);
        token.time_shift =
            skew.zip(token.time_step).and_then(|(skew, step)| skew.checked_mul(step.try_into().ok()?));
        token.last_use = last_step.map(|step| Box::new(LastUse::Step(step)));
    }
    parsed.add(Row { line_number, token, counter, identity: None })?;
    if let Some(&(line_number, _)) = scratch_codes.first() {
        // Derive the serial from the app's key rather than from the scratch codes, because that list shrinks as codes
        // are used.
        let token = Device {
            seed: code_list::from_codes(scratch_codes.iter().map(|(_, code)| *code)),
            otplen: Some(SCRATCH_CODE_DIGITS.into()),
            hashlib: None,
            ..Device::for_account("tan", owner, &seed)
        };
        parsed.add(Row::new(line_number, token))?;
    }
    Ok(parsed)
}

pub(super) fn is_type_option(line: &str) -> bool {
    let name = line.trim().strip_prefix('"').and_then(|option| option.split_whitespace().next());
    matches!(name, Some("TOTP_AUTH" | "HOTP_COUNTER"))
}

impl<'a> Contents<'a> {
    fn read_line(
        &mut self,
        number: usize,
        line: &'a str,
        parsed: &mut ParsedTokens,
    ) -> Result<(), ImportProblem> {
        let Some(option) = line.strip_prefix('"').map(str::trim) else {
            if line.len() != usize::from(SCRATCH_CODE_DIGITS)
                || !line.bytes().all(|byte| byte.is_ascii_digit())
            {
                return Err(
                    "expected an option or an eight-digit scratch code; import one user's file at a time"
                        .into(),
                );
            }
            if self.scratch_codes.len() == code_list::CODES_MAX {
                return Err(format!("the file has more than {} scratch codes", code_list::CODES_MAX).into());
            }
            self.scratch_codes.push((number, line));
            return Ok(());
        };
        let (name, value) = option.split_once(char::is_whitespace).unwrap_or((option, ""));
        match name {
            "TOTP_AUTH" => self.is_time_based = true,
            "HOTP_COUNTER" => self.counter = normalize::number(value, ImportProblem::InvalidCounter)?,
            "STEP_SIZE" => self.step = normalize::number(value, ImportProblem::InvalidTimeStep)?,
            "TIME_SKEW" => self.skew = normalize::number(value, "TIME_SKEW is not a number".into())?,
            "DISALLOW_REUSE" => {
                for step in value.split_whitespace() {
                    self.last_step =
                        self.last_step.max(normalize::number(step, ImportProblem::InvalidTimeStep)?);
                }
            }
            _ => parsed.notes.ignore(name),
        }
        Ok(())
    }
}
