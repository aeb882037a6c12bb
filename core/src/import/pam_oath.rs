//! The `users.oath` file of `pam_oath`: `type user password key [counter [last OTP [time]]]`.

use super::device::LastUse;
use super::{Device, ImportError, ImportProblem, ParsedTokens, Row, normalize, numbered_lines};
use crate::secret::SecretText;

pub fn parse(text: &str) -> Result<ParsedTokens, ImportError> {
    let mut parsed = ParsedTokens::with_capacity_for(text);
    for line in numbered_lines(text) {
        let (line_number, line) = line?;
        let fields: Vec<&str> = line.split_whitespace().collect();
        if fields.first().is_none_or(|first| first.starts_with('#')) {
            continue;
        }
        if fields.len() > 6 {
            parsed.notes.ignore_column(6);
        }
        let row = parse_entry(line_number, &fields);
        parsed.add_result(row.map_err(|problem| ImportError::new(line_number, problem)))?;
    }
    Ok(parsed)
}

pub(super) fn is_entry(line: &str) -> bool {
    let mut fields = line.split_whitespace();
    fields.next().and_then(parse_type).is_some() && fields.count() >= 3
}

/// Returns the time step and the OTP length of a type such as `HOTP`, `HOTP/E/8` or `HOTP/T30/6`.
fn parse_type(text: &str) -> Option<(Option<u64>, Option<u32>)> {
    let mut parts = text.splitn(3, '/');
    parts.next().filter(|algorithm| *algorithm == "HOTP")?;
    let step = match parts.next() {
        None | Some("E") => None,
        Some(step) => Some(step.strip_prefix('T')?.parse().ok()?),
    };
    Some((step, parts.next().map(str::parse).transpose().ok()?))
}

fn parse_entry(line_number: usize, fields: &[&str]) -> Result<Row, ImportProblem> {
    let [type_name, user, password, key, state @ ..] = fields else {
        return Err("expected a type, a user, a password and a key".into());
    };
    let (step, digits) =
        parse_type(type_name).ok_or("unknown token type; expected a type such as HOTP/E/6 or HOTP/T30/6")?;
    let kind = if step.is_some() { "totp" } else { "hmac" };
    let mut token = Device::for_account(kind, user, &normalize::normalize_seed(key, false)?);
    // `-` means no password, and `+` a password that another PAM module checks.
    token.set_assignment(user, if matches!(*password, "-" | "+") { "" } else { password });
    token.time_step = step;
    // `pam_oath` takes the OTP length from its own options, so the length of the last OTP is more reliable than the
    // type field.
    let last_otp = state.get(1).copied();
    token.otplen = last_otp.and_then(|otp| u32::try_from(otp.len()).ok()).or(digits).or(token.otplen);
    let mut counter = None;
    if step.is_some() {
        token.last_use = last_otp.map(|otp| Box::new(LastUse::Otp(SecretText::from(otp))));
    } else if let Some(text) = state.first() {
        // After a login, the file stores the counter of the OTP that was used, not the next counter.
        counter = normalize::number::<u64>(text, ImportProblem::InvalidCounter)?
            .map(|stored| stored.saturating_add(last_otp.is_some().into()));
    }
    Ok(Row { line_number, token, counter, identity: None })
}
