//! Parses LDAP timestamps (RFC 4517, 3.3.13).

use tessera_core::time::UnixMillis;

/// Ignores fractions. Returns the start of 1970 for earlier times, and `None` if the text is malformed.
pub(super) fn parse(text: &str) -> Option<UnixMillis> {
    let (local, zone) = text.split_at_checked(text.find(['Z', '+', '-'])?)?;
    let digits = local.split(['.', ',']).next().filter(|digits| matches!(digits.len(), 10 | 12 | 14))?;
    let pair = |text: &str, at: usize| {
        if at < text.len() { text.get(at..at + 2)?.parse::<u64>().ok() } else { Some(0) }
    };
    if digits.get(..4)?.parse::<u16>().ok()? < 1970 {
        return Some(UnixMillis(0));
    }
    // Minutes and seconds are optional.
    let time = UnixMillis::parse("%Y%m%d%H%M%S", &format!("{digits:0<14}"))?;
    let offset = (pair(zone, 1)? * 60 + pair(zone, 3)?) * 60_000;
    Some(UnixMillis(if zone.starts_with('-') { time.0 + offset } else { time.0.saturating_sub(offset) }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first two are the examples in RFC 4517. Expected values are from `date -u +%s`.
    #[test]
    fn parses_zones_and_optional_parts() {
        for (text, seconds) in [
            ("199412161032Z", Some(787_573_920)),
            ("199412160532-0500", Some(787_573_920)),
            ("2020010101+01", Some(1_577_836_800)),
            ("20200101000001.000Z", Some(1_577_836_801)),
            ("99991231235959Z", Some(253_402_300_799)),
            ("000001010000Z", Some(0)),
            ("20201301000000Z", None),
            ("2020-01-01", None),
            ("2ä0010100Z", None),
        ] {
            assert_eq!(parse(text), seconds.map(UnixMillis::from_seconds), "{text}");
        }
    }
}
