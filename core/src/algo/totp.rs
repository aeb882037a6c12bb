//! TOTP time steps (RFC 6238). TOTP is [`super::hotp::Hotp`] with the time step as the counter.

use std::ops::Range;

/// Returns the time step of a device whose clock is `shift` seconds ahead, or `None` if `step_seconds` is 0. Times
/// before 1970 map to step 0.
#[must_use]
pub fn step_at(seconds: u64, shift: i64, step_seconds: u64) -> Option<u64> {
    seconds.saturating_add_signed(shift).checked_div(step_seconds)
}

/// Returns the half-open range of time steps `centre - behind..centre + ahead`.
#[must_use]
pub fn window_around(centre: u64, behind: u64, ahead: u64) -> Range<u64> {
    centre.saturating_sub(behind)..centre.saturating_add(ahead)
}

/// Returns the clock drift of a device that is at time step `step`. The result is in seconds, rounded to whole steps.
#[must_use]
pub fn clock_drift(step: u64, seconds: u64, step_seconds: u64) -> Option<i64> {
    let server_step = seconds.checked_div(step_seconds)?;
    let ahead = i128::from(step).checked_sub(i128::from(server_step))?;
    i64::try_from(ahead.checked_mul(i128::from(step_seconds))?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::algo::HashAlgorithm::{Sha1, Sha256, Sha512};
    use crate::algo::hotp::Hotp;

    #[test]
    fn matches_rfc_6238_vectors() {
        let seed = |len: usize| b"1234567890".iter().copied().cycle().take(len).collect::<Vec<u8>>();
        let sha1 = Hotp::new(&seed(20), Sha1, 8).unwrap();
        let sha256 = Hotp::new(&seed(32), Sha256, 8).unwrap();
        let sha512 = Hotp::new(&seed(64), Sha512, 8).unwrap();
        for (time, one, two, five) in [
            (59, "94287082", "46119246", "90693936"),
            (1_111_111_109, "07081804", "68084774", "25091201"),
            (1_111_111_111, "14050471", "67062674", "99943326"),
            (1_234_567_890, "89005924", "91819424", "93441116"),
            (2_000_000_000, "69279037", "90698825", "38618901"),
            (20_000_000_000, "65353130", "77737706", "47863826"),
        ] {
            let step = step_at(time, 0, 30).unwrap();
            assert_eq!(sha1.code(step).as_str(), one, "SHA-1 at {time}");
            assert_eq!(sha256.code(step).as_str(), two, "SHA-256 at {time}");
            assert_eq!(sha512.code(step).as_str(), five, "SHA-512 at {time}");
        }
    }

    #[test]
    fn time_steps_start_at_multiples_of_the_step_length() {
        assert_eq!(step_at(59, 0, 30), Some(1));
        assert_eq!(step_at(60, 0, 30), Some(2));
        assert_eq!(step_at(60, -1, 30), Some(1));
        assert_eq!(step_at(60, 30, 30), Some(3));
        assert_eq!(step_at(10, -3600, 30), Some(0), "before 1970");
        assert_eq!(step_at(u64::MAX, i64::MAX, 1), Some(u64::MAX));
        assert_eq!(step_at(60, 0, 0), None);
    }

    #[test]
    fn windows_saturate_at_both_ends() {
        assert_eq!(window_around(100, 10, 10), 90..110);
        assert_eq!(window_around(3, 10, 10), 0..13);
        assert_eq!(window_around(u64::MAX, 10, 10), u64::MAX - 10..u64::MAX);
    }

    #[test]
    fn clock_drift_is_a_whole_number_of_steps() {
        assert_eq!(clock_drift(37_037_037, 1_111_111_109, 30), Some(30));
        assert_eq!(clock_drift(37_037_036, 1_111_111_109, 30), Some(0));
        assert_eq!(clock_drift(37_037_035, 1_111_111_109, 30), Some(-30));
        assert_eq!(clock_drift(u64::MAX, 0, 60), None, "not representable");
        assert_eq!(clock_drift(1, 1, 0), None);
    }
}
