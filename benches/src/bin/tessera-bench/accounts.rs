//! Existing accounts that log in with a password and a TOTP.

use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Context as _;

use crate::hotp::Hotp;
use crate::plan::BenchToken;

const STEP_SECONDS: u64 = 30;

/// Reads lines of the form `login,seed,password`. Each account's OTP is that of the current time step.
pub(crate) fn read(path: &Path) -> anyhow::Result<Vec<BenchToken>> {
    let text = std::fs::read_to_string(path).with_context(|| format!("failed to read {}", path.display()))?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
    let parse_line = |(number, line): (usize, &str)| {
        parse(line, now)
            .with_context(|| format!("line {number} of {} is not login,seed,password", path.display()))
    };
    (1..).zip(text.lines()).map(parse_line).collect()
}

fn parse(line: &str, unix_seconds: u64) -> Option<BenchToken> {
    let (login, rest) = line.split_once(',')?;
    let (hex, password) = rest.split_once(',')?;
    let byte = |start: usize| u8::from_str_radix(hex.get(start..start.saturating_add(2))?, 16).ok();
    let seed: Vec<u8> = (0..hex.len()).step_by(2).map(byte).collect::<Option<_>>()?;
    Some(BenchToken::time_based(
        login.to_owned(),
        Hotp::new(&seed)?,
        password.to_owned(),
        unix_seconds / STEP_SECONDS,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Mode;
    use crate::plan::Plan;

    /// The OTP is from RFC 6238 appendix B.
    #[test]
    fn account_logs_in_once_with_password_and_totp() {
        let token = parse("alice,3132333435363738393031323334353637383930,pass,word", 1_111_111_109).unwrap();
        let mut plan = Plan::new(Mode::Fresh, vec![token], 0, 0);
        assert_eq!(plan.next().unwrap().otp, "pass,word081804");
        assert_eq!(plan.next(), None);
        assert!(parse("alice,313,password", 0).is_none());
    }
}
