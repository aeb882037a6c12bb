//! Parser for `eToken` and `SafeWord` DAT files, which consist of blocks of `key: value` lines.

use super::notes::ImportNotes;
use super::{Device, ImportError, LINE_MAX, ParsedTokens, Row, normalize, numbered_lines};
use crate::time::UnixMillis;

/// Parses a DAT file. `start_date` is the epoch for devices that do not use Unix time.
pub fn parse(text: &str, start_date: &str) -> Result<ParsedTokens, ImportError> {
    let start = parse_start_date(start_date).unwrap_or(YEAR_2000);
    let mut parsed = ParsedTokens::default();
    let mut block = Block::default();
    // Holds the current line, joined with its continuation lines.
    let mut entry = (0, String::new());
    for line in numbered_lines(text) {
        let (line_number, line) = line?;
        if let Some(more) = continuation(line).filter(|_| !entry.1.trim().is_empty()) {
            if entry.1.len() + more.len() > LINE_MAX {
                return Err(ImportError::new(line_number, format!("longer than {LINE_MAX} bytes")));
            }
            entry.1.push_str(more);
            continue;
        }
        block.add_line(&entry, start, &mut parsed)?;
        entry = (line_number, line.to_owned());
    }
    block.add_line(&entry, start, &mut parsed)?;
    block.finish(&mut parsed)?;
    Ok(parsed)
}

/// Returns the content of a continuation line (RFC 2849, note 2), or `None` for an entry that is merely indented.
fn continuation(line: &str) -> Option<&str> {
    let more = line.strip_prefix(' ')?;
    let name = more.trim_start().split(':').next().filter(|name| name.len() < more.trim_start().len());
    let is_entry = name.is_some_and(|name| {
        name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    });
    (!is_entry && !more.trim().is_empty()).then_some(more)
}

#[derive(Default)]
struct Block {
    /// The line of the first entry, or 0 if there is none yet.
    line_number: usize,
    serial: Option<String>,
    key: Option<String>,
    kind: Option<&'static str>,
    rest: Device,
    problem: Option<ImportError>,
    notes: ImportNotes,
}

impl Block {
    /// Processes one line. A blank line or a new serial ends the current token's block.
    fn add_line(
        &mut self,
        (line_number, line): &(usize, String),
        start: i64,
        parsed: &mut ParsedTokens,
    ) -> Result<(), ImportError> {
        let content = line.split('#').next().unwrap_or_default();
        if line.trim().is_empty() {
            return std::mem::take(self).finish(parsed);
        }
        let Some((key, value)) = content.split_once(':') else { return Ok(()) };
        let (key, value) = (key.trim(), value.trim());
        if key.eq_ignore_ascii_case("sccAuthenticatorId") && self.serial.is_some() {
            std::mem::take(self).finish(parsed)?;
        }
        self.line_number = if self.line_number == 0 { *line_number } else { self.line_number };
        if let Err(error) = self.add(*line_number, key, value, start) {
            self.problem.get_or_insert(error);
        }
        Ok(())
    }

    fn add(&mut self, line_number: usize, key: &str, value: &str, start: i64) -> Result<(), ImportError> {
        match key {
            "sccAuthenticatorId" => self.serial = Some(value.to_owned()),
            "sccTokenType" => self.append_description(value),
            "sccTokenData" => {
                for pair in value.split(';') {
                    // Skip text that is not a `name=value` pair without reporting it, because it could be a key.
                    let Some((name, value)) = pair.split_once('=') else { continue };
                    self.add_data(line_number, name.trim(), value.trim(), start)?;
                }
            }
            _ => self.notes.ignore(key),
        }
        Ok(())
    }

    fn add_data(
        &mut self,
        line_number: usize,
        name: &str,
        value: &str,
        start: i64,
    ) -> Result<(), ImportError> {
        let number = || {
            value.parse::<u32>().map_err(|_| ImportError::new(line_number, format!("{name} is not a number")))
        };
        match name {
            "sccKey" => self.key = Some(value.to_owned()),
            "sccMode" if value == "T" => self.kind = Some("totp"),
            "sccMode" if value == "E" => self.kind = Some("hmac"),
            "sccPwLen" => self.rest.otplen = Some(number()?),
            "sccTick" => self.rest.time_step = Some(number()?.into()),
            "crypto" if !value.is_empty() => {
                let hash = normalize::hash(value)
                    .ok_or_else(|| ImportError::new(line_number, "unknown hash algorithm in 'crypto'"))?;
                self.rest.hashlib = Some(hash.into());
            }
            "sccPrTime" => {
                self.append_description(value);
                self.rest.time_shift = Some(start.saturating_neg());
            }
            _ => self.notes.ignore(name),
        }
        Ok(())
    }

    fn append_description(&mut self, text: &str) {
        self.rest.description = Some(match self.rest.description.take() {
            Some(before) if !before.is_empty() => format!("{before} {text}").into(),
            _ => text.to_owned().into(),
        });
    }

    /// Adds the block's token, unless the block contains only comments.
    fn finish(self, parsed: &mut ParsedTokens) -> Result<(), ImportError> {
        self.notes.ignored.iter().for_each(|name| parsed.notes.ignore(name));
        if self.line_number == 0 { Ok(()) } else { parsed.add_result(self.into_row()) }
    }

    fn into_row(self) -> Result<Row, ImportError> {
        let Self { line_number, serial, key, kind, rest, problem, .. } = self;
        if let Some(problem) = problem {
            return Err(problem);
        }
        let missing =
            |description: &str| ImportError::new(line_number, format!("the token has no {description}"));
        let serial =
            serial.filter(|serial| !serial.is_empty()).ok_or_else(|| missing("sccAuthenticatorId"))?;
        let kind = kind.ok_or_else(|| missing("sccMode (T or E)"))?;
        let key = key.filter(|key| !key.is_empty()).ok_or_else(|| missing("sccKey"))?;
        let Device { token_type, serial, seed, .. } = Device::new(kind, &serial, &key);
        let time_step = rest.time_step.or(Some(30));
        let row = Device { token_type, serial, seed, time_step, ..rest };
        Ok(Row::new(line_number, row))
    }
}

/// The default device epoch, 2000-01-01, in Unix seconds.
const YEAR_2000: i64 = 946_684_800;

/// Parses a start date into Unix seconds. Returns `None` if it is invalid or ambiguous, such as 12/3/2013.
#[must_use]
pub fn parse_start_date(text: &str) -> Option<i64> {
    let text = text.trim();
    if text.is_empty() {
        return Some(YEAR_2000);
    }
    let (date, time) = text.split_once(['+', ' ', 'T']).unwrap_or((text, "0:00"));
    let parse =
        |patterns: &[&str], text: &str| patterns.iter().find_map(|pattern| UnixMillis::parse(pattern, text));
    let day = parse(&["%Y.%m.%d", "%F", "%Y/%m/%d", "%d.%m.%Y"], date)?;
    let instant = parse(&["%F %H:%M", "%F %T"], &format!("{} {time}", day.format("%F")))?;
    i64::try_from(instant.seconds()).ok()
}

#[cfg(test)]
mod tests {
    use super::super::summarize;
    use super::*;

    #[test]
    fn parses_one_token_per_block() {
        let text = "# ===== SafeWord Authenticator Records $Version: 100$ =====\n\
            dn: sccAuthenticatorId=F800574\n\
            objectclass: sccCustomAuthenticator\n\
            sccAuthenticatorId: F800574\n\
            sccTokenType: eToken-PASS-TS\n\
            sccTokenData: sccKey=1234567890123456789012345678901234567890123456789012345678901234;sccMode=T;\
            sccPwLen=6;sccTick=30;sccPrTime=2013/03/12 00:00:00;crypto=HmacSHA256; # one # two\n\
            sccSignature: MC0CFGh\n\
            \n\
            # only a comment\n\
            \n\
            sccAuthenticatorId: F800575\n\
            sccTokenData: sccKey=11223344;sccMode=E;sccPwLen=8;\n";
        let parsed = parse(text, "1.1.2000").unwrap();
        assert_eq!(
            summarize(&parsed),
            [
                "2 totp F800574 1234567890123456789012345678901234567890123456789012345678901234 len=6 \
                 hash=sha256 step=30 shift=-946684800 desc=eToken-PASS-TS 2013/03/12 00:00:00",
                "11 hmac F800575 11223344 len=8 step=30",
            ]
        );
    }

    /// Also covers LDIF-style line folding.
    #[test]
    fn tokens_need_no_blank_line_between_them() {
        let text = "dn: x\nsccAuthenticatorId: F1\nsccTokenData: sccKey=1122\n 3344;sccMode=T;sccPwLen=6;crypto=HMAC\n SHA256;\n\
                    sccAuthenticatorId: F2\n  sccTokenData: sccKey=55667788;sccMode=E;crypto=SHA3\n\
                    sccAuthenticatorId: F3\nsccTokenData: sccKey=55667788;sccMode=E;\n";
        let parsed = parse(text, "").unwrap();
        assert_eq!(
            summarize(&parsed),
            ["1 totp F1 11223344 len=6 hash=sha256 step=30", "8 hmac F3 55667788 step=30"]
        );
        assert_eq!(
            parsed.failures.first().unwrap().to_string(),
            "line 7: unknown hash algorithm in 'crypto'"
        );
    }

    #[test]
    fn incomplete_tokens_fail() {
        for (text, problem) in [
            (
                "sccAuthenticatorId: F1\nsccTokenData: sccKey=11;\n",
                "line 1: the token has no sccMode (T or E)",
            ),
            ("\n\nsccTokenData: sccKey=11;sccMode=T\n", "line 3: the token has no sccAuthenticatorId"),
            ("sccAuthenticatorId: F1\nsccTokenData: sccMode=T", "line 1: the token has no sccKey"),
            ("sccAuthenticatorId: F1\nsccTokenData: sccPwLen=x", "line 2: sccPwLen is not a number"),
        ] {
            let text = format!("{text}\n\nsccAuthenticatorId: F9\nsccTokenData: sccKey=11;sccMode=E;\n");
            let parsed = parse(&text, "").unwrap();
            assert_eq!(parsed.failures.first().unwrap().to_string(), problem);
            assert_eq!(parsed.rows.len(), 1, "the other token is not affected");
        }
    }

    /// Expected values from `date -u -d`.
    #[test]
    fn parses_start_dates() {
        for (text, seconds) in [
            ("1.1.2000", 946_684_800),
            ("12.3.2013 11:20", 1_363_087_200),
            ("12.3.2013+11:20:30", 1_363_087_230),
            ("2013-03-12", 1_363_046_400),
            ("2013/03/12", 1_363_046_400),
            ("2013-03-12T11:20", 1_363_087_200),
            ("", 946_684_800),
        ] {
            assert_eq!(parse_start_date(text), Some(seconds), "{text}");
        }
        for ambiguous in ["31.2.2013", "12/3/2013", "12.3.13", "20130312", "yesterday", "2013-03-12T11"] {
            assert_eq!(parse_start_date(ambiguous), None, "{ambiguous}");
        }
    }
}
