//! Reading token information: JSON values written by administrators, imports and other software.

use crate::record::{InfoValue, TokenInfo};
use crate::time::UnixMillis;
use crate::time::validity_date::parse_validity;

/// A token info value has the wrong type or format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("token information '{key}' is not {expected}")]
pub struct InvalidTokenInfo {
    pub key: &'static str,
    pub expected: &'static str,
}

/// Returns a string value, or `None` if it is missing, empty or not a string.
#[must_use]
pub fn text<'a>(info: &'a TokenInfo, key: &str) -> Option<&'a str> {
    match info.get(key)? {
        InfoValue::Text(text) if !text.is_empty() => Some(text),
        InfoValue::Text(_) | InfoValue::Integer(_) | InfoValue::Json(_) => None,
    }
}

pub(crate) fn set_text(info: &mut TokenInfo, key: &str, value: &str) {
    info.insert(key.into(), InfoValue::Text(value.into()));
}

/// A number beyond the range of `i64` is stored as its maximum.
pub(crate) fn set_number(info: &mut TokenInfo, key: &str, value: u64) {
    info.insert(key.into(), InfoValue::Integer(i64::try_from(value).unwrap_or(i64::MAX)));
}

/// Returns an integer value, or `None` if it is missing or empty. Also accepts fractional numbers and numeric strings.
pub fn integer(info: &TokenInfo, key: &'static str) -> Result<Option<i64>, InvalidTokenInfo> {
    let number = match info.get(key) {
        None => return Ok(None),
        Some(InfoValue::Integer(number)) => Some(*number),
        Some(InfoValue::Text(text)) if text.trim().is_empty() => return Ok(None),
        Some(InfoValue::Json(text)) if &**text == "null" => return Ok(None),
        Some(InfoValue::Text(text) | InfoValue::Json(text)) => parse_integer(text.trim()),
    };
    number.map(Some).ok_or(InvalidTokenInfo { key, expected: "a number" })
}

/// Like [`integer`], but also returns `None` if the value is invalid or out of range.
pub(crate) fn number<T: TryFrom<i64>>(info: &TokenInfo, key: &'static str) -> Option<T> {
    T::try_from(integer(info, key).ok()??).ok()
}

/// Returns a date, or `None` if it is missing or empty.
pub(crate) fn read_date(info: &TokenInfo, key: &'static str) -> Result<Option<UnixMillis>, InvalidTokenInfo> {
    let error = InvalidTokenInfo { key, expected: "a date in the form DD/MM/YY HH:MM" };
    match info.get(key) {
        None => Ok(None),
        Some(InfoValue::Text(text)) if text.trim().is_empty() => Ok(None),
        Some(InfoValue::Text(text)) => parse_validity(text).map(Some).ok_or(error),
        Some(InfoValue::Json(text)) if &**text == "null" => Ok(None),
        Some(InfoValue::Integer(_) | InfoValue::Json(_)) => Err(error),
    }
}

/// Returns true if a token's validity period includes `now`. An invalid date includes nothing.
pub(crate) fn is_valid_at(info: &TokenInfo, now: UnixMillis) -> bool {
    let [start, end] = ["validity_period_start", "validity_period_end"].map(|key| read_date(info, key));
    start.is_ok_and(|start| start.is_none_or(|start| start <= now))
        && end.is_ok_and(|end| end.is_none_or(|end| now <= end))
}

/// Parses `30`, `-30` or `30.0`, discarding any fraction.
fn parse_integer(text: &str) -> Option<i64> {
    let integer_part = match text.split_once('.') {
        Some((integer_part, fraction)) if fraction.bytes().all(|byte| byte.is_ascii_digit()) => integer_part,
        Some(_) => return None,
        None => text,
    };
    integer_part.parse().ok()
}

/// Returns an upper limit. Missing, empty, zero and negative values mean no limit.
pub fn limit(info: &TokenInfo, key: &'static str) -> Result<Option<u64>, InvalidTokenInfo> {
    Ok(integer(info, key)?.and_then(|number| u64::try_from(number).ok()).filter(|number| *number > 0))
}

/// LinOTP's token info key for the serial of a forward token's target.
pub const FORWARD_SERIAL: &str = "forward.serial";

/// Marks a token that was reported lost, until it is enabled again (a Tessera extension).
pub(crate) const LOST: &str = "reported_lost";

/// The token types that a temporary replacement stands in for, separated by spaces (a Tessera extension).
pub(crate) const REPLACED_METHODS: &str = "replaced_methods";

#[cfg(test)]
mod tests {
    use super::*;

    fn info(value: InfoValue) -> TokenInfo {
        TokenInfo::from([("k".into(), value)])
    }

    #[test]
    fn parses_numbers_leniently() {
        let error = InvalidTokenInfo { key: "k", expected: "a number" };
        for (value, expected) in [
            (InfoValue::Integer(30), Ok(Some(30))),
            (InfoValue::Text("30".into()), Ok(Some(30))),
            (InfoValue::Text(" -30 ".into()), Ok(Some(-30))),
            (InfoValue::Json("30.0".into()), Ok(Some(30))),
            (InfoValue::Text("".into()), Ok(None)),
            (InfoValue::Json("null".into()), Ok(None)),
            (InfoValue::Text("soon".into()), Err(error)),
            (InfoValue::Text("3.x".into()), Err(error)),
            (InfoValue::Json("[30]".into()), Err(error)),
        ] {
            assert_eq!(integer(&info(value.clone()), "k"), expected, "{value:?}");
        }
        assert_eq!(integer(&TokenInfo::new(), "k"), Ok(None));
    }

    #[test]
    fn empty_or_zero_means_no_limit() {
        for (value, expected) in [
            (InfoValue::Integer(0), None),
            (InfoValue::Integer(-1), None),
            (InfoValue::Text("".into()), None),
            (InfoValue::Text("3".into()), Some(3)),
        ] {
            assert_eq!(limit(&info(value.clone()), "k"), Ok(expected), "{value:?}");
        }
    }
}
