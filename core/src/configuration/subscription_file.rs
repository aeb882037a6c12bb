//! LinOTP subscription files. They are informational and never block a login or an enrollment.

use std::collections::BTreeSet;

use data_encoding::BASE64;
use tessera_texts::{Text, text};

use crate::record::{OwnerHead, TokenType};
use crate::state::StateRead;
use crate::time::UnixMillis;

const BEGIN_MARKER: &str = "-----BEGIN LICENSE-----";
const END_MARKER: &str = "-----END LICENSE-----";
const BEGIN_SIGNATURE: &str = "-----BEGIN LICENSE SIGNATURE-----";
const END_SIGNATURE: &str = "-----END LICENSE SIGNATURE-----";

const ENTRIES_MIN: usize = 10;

/// How many tokens or users are allowed beyond the licensed limit.
const VOLUME_TOLERANCE: u64 = 2;

const SECONDS_PER_DAY: u64 = 86_400;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct License {
    /// The entries in file order.
    pub entries: Vec<(String, String)>,
    /// The text covered by the signature, which consists of the entry lines.
    pub signed_text: String,
    /// RSA PKCS #1 v1.5 with SHA-256.
    pub signature: Vec<u8>,
}

/// The number of users or tokens that a subscription covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Volume {
    /// The number of active tokens, excluding forward tokens.
    Tokens(u64),
    /// The number of users with an active token.
    Users(u64),
}

impl License {
    pub fn parse(text: &str) -> Result<Self, Text> {
        let lines = text_between(text, BEGIN_MARKER, END_MARKER)?;
        let mut entries = Vec::new();
        let mut signed = String::new();
        for (number, line) in lines.lines().map(str::trim).filter(|line| !line.is_empty()).enumerate() {
            let (key, value) =
                line.split_once('=').ok_or_else(|| text!(error_line_line_no, line = number + 1))?;
            entries.push((key.trim().to_owned(), value.trim().to_owned()));
            signed.push_str(line);
            signed.push('\n');
        }
        if entries.len() < ENTRIES_MIN {
            return Err(text!(error_expected_at_least_10, found = entries.len()));
        }
        let encoded: String =
            text_between(text, BEGIN_SIGNATURE, END_SIGNATURE)?.split_whitespace().collect();
        let signature =
            BASE64.decode(encoded.as_bytes()).map_err(|_| text!(error_signature_not_valid_base64))?;
        Ok(Self { entries, signed_text: signed, signature })
    }

    /// Returns an entry's value unless it is empty.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        let found = self.entries.iter().find(|(known, _)| known == key);
        found.map(|(_, value)| value.as_str()).filter(|value| !value.is_empty())
    }

    /// Returns the licensed volume, if the file specifies one.
    #[must_use]
    pub fn volume(&self) -> Option<Volume> {
        let number = |key| self.get(key).and_then(|text| text.parse().ok());
        number("user-num").map(Volume::Users).or_else(|| number("token-num").map(Volume::Tokens))
    }

    /// Returns the unparsed expiry date.
    fn expiry(&self) -> Option<&str> {
        ["expire", "subscription", "date"].into_iter().find_map(|key| self.get(key))
    }

    /// Returns the start of the last valid day, or `None` if the expiry is missing, invalid or `never`. A relative
    /// expiry counts from `installed_at`.
    #[must_use]
    pub fn last_day(&self, installed_at: UnixMillis) -> Option<UnixMillis> {
        let day = self.expiry().and_then(|text| last_day(text, installed_at)).flatten()?;
        day.checked_mul(SECONDS_PER_DAY).map(UnixMillis::from_seconds)
    }

    /// Returns the reason why the subscription is invalid, or `None` if it is valid. A relative expiry period is
    /// measured from `installed`.
    #[must_use]
    pub fn problem(
        &self,
        state: &dyn StateRead,
        now: UnixMillis,
        installed_at: UnixMillis,
    ) -> Option<String> {
        match self.expiry().map(|text| last_day(text, installed_at)) {
            Some(None) => return Some("the subscription has an invalid expiry date".to_owned()),
            Some(Some(Some(last))) if now.seconds() / SECONDS_PER_DAY > last => {
                return Some("the subscription has expired".to_owned());
            }
            Some(Some(_)) | None => {}
        }
        let volume = self.volume()?;
        let used = count_usage(state, volume);
        let (max, unit) = match volume {
            Volume::Tokens(max) => (max, "active tokens"),
            Volume::Users(max) => (max, "users with active tokens"),
        };
        let exceeded = used > max.saturating_add(VOLUME_TOLERANCE);
        exceeded.then(|| format!("there are {used} {unit}, but the subscription covers {max}"))
    }
}

fn text_between<'a>(text: &'a str, begin: &str, end: &str) -> Result<&'a str, Text> {
    let (_, rest) = text.split_once(begin).ok_or_else(|| text!(error_line_line_missing, line = begin))?;
    rest.split_once(end).map(|(inner, _)| inner).ok_or_else(|| text!(error_line_line_missing, line = end))
}

/// Parses an expiry date into days since 1970. Returns `Some(None)` for `never`.
#[expect(clippy::option_option, reason = "distinguishes an invalid date from no expiry")]
fn last_day(text: &str, installed_at: UnixMillis) -> Option<Option<u64>> {
    if text.eq_ignore_ascii_case("never") {
        return Some(None);
    }
    if let Some((days, unit)) = text.split_once(char::is_whitespace)
        && unit.trim().eq_ignore_ascii_case("days")
    {
        let days: u64 = days.parse().ok()?;
        return Some(Some((installed_at.seconds() / SECONDS_PER_DAY).checked_add(days)?));
    }
    let date = ["%d.%m.%Y", "%m/%d/%Y", "%F"].iter().find_map(|pattern| UnixMillis::parse(pattern, text))?;
    Some(Some(date.seconds() / SECONDS_PER_DAY))
}

/// Counts the tokens or users that `volume` applies to.
#[must_use]
pub fn count_usage(state: &dyn StateRead, volume: Volume) -> u64 {
    let mut tokens = 0;
    let mut users: BTreeSet<OwnerHead<'_>> = BTreeSet::new();
    state.for_each_token(|_, token| match volume {
        _ if !token.active => {}
        Volume::Tokens(_) => tokens += u64::from(token.token_type != TokenType::Forward),
        Volume::Users(_) => users.extend(token.owner),
    });
    match volume {
        Volume::Tokens(_) => tokens,
        Volume::Users(_) => u64::try_from(users.len()).unwrap_or(u64::MAX),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::decide::test_state::TestState;

    /// Builds a license file that contains `entries` in addition to some standard entries.
    pub(crate) fn file(entries: &str) -> String {
        format!(
            "{BEGIN_MARKER}\ncomment=a\nissuer=b\nlicensee=c\nlicense-number=1\naddress=d\ncontact-name=e\n\
             contact-email=f\ncontact-phone=g\nversion=2\n{entries}\n{END_MARKER}\n{BEGIN_SIGNATURE}\nAAEC\nAwQ=\n{END_SIGNATURE}\n"
        )
    }

    #[test]
    fn parses_license_file() {
        let license = License::parse(&file("token-num=5\nexpire=never")).unwrap();
        assert_eq!(license.signature, [0, 1, 2, 3, 4]);
        assert_eq!((license.get("licensee"), license.volume()), (Some("c"), Some(Volume::Tokens(5))));
        assert!(
            license.signed_text.starts_with("comment=a\nissuer=b\n")
                && license.signed_text.ends_with("expire=never\n")
        );
        assert_eq!(License::parse("x"), Err(text!(error_line_line_missing, line = BEGIN_MARKER)));
        assert_eq!(License::parse(&file("nonsense")), Err(text!(error_line_line_no, line = 10)));
        assert_eq!(License::parse(&file("")), Err(text!(error_expected_at_least_10, found = 9)));
        let corrupt = file("expire=never").replace("AAEC", "***");
        assert_eq!(License::parse(&corrupt), Err(text!(error_signature_not_valid_base64)));
    }

    #[test]
    fn parses_all_expiry_formats() {
        let state = TestState::new();
        // The test clock is set to 2026-11-21.
        let (now, installed) = (state.now, UnixMillis(state.now.0 - 5 * SECONDS_PER_DAY * 1000));
        for (expire, valid) in [
            ("never", true),
            ("21.11.2026", true),
            ("20.11.2026", false),
            ("11/21/2026", true),
            ("11/20/2026", false),
            ("2026-11-21", true),
            ("2026-11-20", false),
            ("5 days", true),
            ("4 Days", false),
            ("tomorrow", false),
        ] {
            let license = License::parse(&file(&format!("expire={expire}"))).unwrap();
            assert_eq!(license.problem(&state, now, installed).is_none(), valid, "{expire}");
            let has_expiry = !matches!(expire, "never" | "tomorrow");
            let last = license.last_day(installed);
            assert_eq!(last.is_some(), has_expiry, "{expire}");
            assert_eq!(
                last.is_none_or(|last| last.0 + SECONDS_PER_DAY * 1000 > now.0),
                valid || !has_expiry,
                "{expire}"
            );
        }
    }
}
