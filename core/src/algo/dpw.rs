//! The algorithm for daily password (DPW) tokens.

use data_encoding::HEXLOWER;
use md5::{Digest, Md5};

use crate::time::UnixMillis;

/// Supported password lengths. The maximum is the length of an MD5 digest in hex.
pub const DIGITS: std::ops::RangeInclusive<u32> = 1..=32;

/// Returns the password for the UTC day of `date`, or `None` if `digits` is out of range.
///
/// The last `digits` hex digits of `MD5(key || date)` are parsed as a number, and its last `digits` decimal digits form
/// the password. If the number is shorter, only its last `digits - length` digits are kept and zero-padded. This is
/// odd, but it matches the devices and the published values.
#[must_use]
pub fn code(key: &[u8], date: UnixMillis, digits: u32) -> Option<String> {
    let digits = usize::try_from(digits).ok().filter(|_| DIGITS.contains(&digits))?;
    let date = date.format("%d%m%y");
    let hex = HEXLOWER.encode(&Md5::new().chain_update(key).chain_update(date).finalize());
    let number = u128::from_str_radix(hex.get(hex.len().checked_sub(digits)?..)?, 16).ok()?;
    let decimal = number.to_string();
    let tail_len = if decimal.len() < digits { digits - decimal.len() } else { digits };
    let tail = decimal.get(decimal.len().saturating_sub(tail_len)..)?;
    Some(format!("{tail:0>digits$}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(year: u64, month: u64, day: u64) -> UnixMillis {
        UnixMillis::parse("%F", &format!("{year}-{month}-{day}")).unwrap()
    }

    /// The fifth test value, 84466, covers the case where the computed number has fewer digits than the password
    /// length.
    #[test]
    fn passwords_match_linotp() {
        let key = b"12341234123412341234123412341234";
        let passwords = [
            "427701", "028193", "857788", "167074", "000006", "325819", "202690", "252315", "263973",
            "321965",
        ];
        for (date, password) in (16..).zip(passwords) {
            assert_eq!(code(key, day(2012, 5, date), 6).as_deref(), Some(password), "{date} May");
        }
    }

    /// Recomputes the password of each day in a month from the last four hex digits of its MD5 hash. For example,
    /// `printf 'k210500' | md5sum` ends in 0bc5, which is 3013 in decimal.
    #[test]
    fn short_numbers_keep_their_last_digits() {
        for date in 1..=31 {
            let hex = HEXLOWER.encode(&Md5::digest(format!("k{date:02}0500")));
            let number: u32 = u32::from_str_radix(&hex[28..], 16).unwrap();
            let expected = match number {
                0..=9 => number,
                10..=99 => number,
                100..=999 => number % 10,
                _ => number % 10_000,
            };
            assert_eq!(code(b"k", day(2000, 5, date), 4), Some(format!("{expected:04}")), "{number}");
        }
    }

    #[test]
    fn supports_lengths_up_to_32() {
        for digits in DIGITS {
            let length = code(b"key", day(2026, 11, 22), digits).map(|code| code.len());
            assert_eq!(length, usize::try_from(digits).ok());
        }
        for digits in [0, 33, u32::MAX] {
            assert_eq!(code(b"key", day(2026, 11, 22), digits), None);
        }
    }
}
