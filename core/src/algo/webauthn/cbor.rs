//! A parser for the subset of CBOR (RFC 8949) that authenticators use: definite lengths, 64-bit integers and limited
//! nesting. Only [`Reader::entries`] accepts an indefinite length.

/// Maximum nesting depth. Attestation statements need four levels.
const DEPTH_MAX: u8 = 8;
const INDEFINITE_MAP: u8 = 0xbf;
const BREAK: u8 = 0xff;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("malformed or unsupported CBOR")]
pub struct Malformed;

/// A data item. Arrays and maps carry only their length; their elements follow as separate items.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Item<'a> {
    Integer(i64),
    Bytes(&'a [u8]),
    Text(&'a str),
    /// An array with this many elements.
    Array(u64),
    /// A map with this many pairs.
    Map(u64),
    /// A boolean, null or float.
    Simple,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    #[must_use]
    pub(super) const fn new(bytes: &'a [u8]) -> Self {
        Self { rest: bytes }
    }

    #[must_use]
    pub(super) const fn rest(&self) -> &'a [u8] {
        self.rest
    }

    fn take(&mut self, length: u64) -> Result<&'a [u8], Malformed> {
        let length = usize::try_from(length).map_err(|_| Malformed)?;
        let (taken, rest) = self.rest.split_at_checked(length).ok_or(Malformed)?;
        self.rest = rest;
        Ok(taken)
    }

    /// Reads an item's major type and argument.
    fn head(&mut self) -> Result<(u8, u64), Malformed> {
        let first = *self.take(1)?.first().ok_or(Malformed)?;
        let (major, short) = (first >> 5, first & 0x1f);
        let length = match short {
            0..24 => return Ok((major, short.into())),
            24..28 => 1_u64 << (short - 24),
            _ => return Err(Malformed),
        };
        let number = self.take(length)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
        Ok((major, number))
    }

    pub(super) fn read_item(&mut self) -> Result<Item<'a>, Malformed> {
        let (major, number) = self.head()?;
        let integer = || i64::try_from(number).map_err(|_| Malformed);
        Ok(match major {
            0 => Item::Integer(integer()?),
            1 => Item::Integer(-1 - integer()?),
            2 => Item::Bytes(self.take(number)?),
            3 => Item::Text(str::from_utf8(self.take(number)?).map_err(|_| Malformed)?),
            4 => Item::Array(number),
            5 => Item::Map(number),
            7 => Item::Simple,
            // Authenticators do not use CBOR tags.
            _ => return Err(Malformed),
        })
    }

    /// Skips the next item, including nested items.
    pub(super) fn skip(&mut self) -> Result<(), Malformed> {
        self.skip_at_depth(DEPTH_MAX)
    }

    fn skip_at_depth(&mut self, depth: u8) -> Result<(), Malformed> {
        let members = match self.read_item()? {
            Item::Array(members) => members,
            Item::Map(pairs) => pairs.checked_mul(2).ok_or(Malformed)?,
            Item::Integer(_) | Item::Bytes(_) | Item::Text(_) | Item::Simple => return Ok(()),
        };
        let depth = depth.checked_sub(1).ok_or(Malformed)?;
        // Each element takes at least one byte, so the input length bounds this loop.
        for _ in 0..members {
            self.skip_at_depth(depth)?;
        }
        Ok(())
    }

    /// Reads a map with text keys. `read_value` must consume the value of the key that it is given.
    ///
    /// The length may be indefinite, as in the attestation objects of privacyIDEA's Windows credential provider.
    pub(super) fn entries(
        &mut self,
        mut read_value: impl FnMut(&'a str, &mut Self) -> Result<(), Malformed>,
    ) -> Result<(), Malformed> {
        let length = if self.consume(INDEFINITE_MAP) { None } else { Some(self.map()?) };
        // Each key takes at least one byte, so the input length bounds this loop.
        for _ in 0..length.unwrap_or(u64::MAX) {
            if length.is_none() && self.consume(BREAK) {
                break;
            }
            let Item::Text(key) = self.read_item()? else { return Err(Malformed) };
            read_value(key, self)?;
        }
        Ok(())
    }

    /// Skips the next byte and returns true if it is `byte`.
    fn consume(&mut self, byte: u8) -> bool {
        let Some(rest) = self.rest.strip_prefix(&[byte]) else { return false };
        self.rest = rest;
        true
    }

    /// Reads a map header and returns the number of pairs.
    pub(super) fn map(&mut self) -> Result<u64, Malformed> {
        match self.read_item()? {
            Item::Map(pairs) => Ok(pairs),
            Item::Integer(_) | Item::Bytes(_) | Item::Text(_) | Item::Array(_) | Item::Simple => {
                Err(Malformed)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;

    /// Examples from RFC 8949, appendix A.
    #[test]
    fn parses_rfc_examples() {
        for (text, expected) in [
            ("00", Item::Integer(0)),
            ("17", Item::Integer(23)),
            ("1818", Item::Integer(24)),
            ("1903e8", Item::Integer(1000)),
            ("1b000000e8d4a51000", Item::Integer(1_000_000_000_000)),
            ("29", Item::Integer(-10)),
            ("3903e7", Item::Integer(-1000)),
            ("4401020304", Item::Bytes(&[1, 2, 3, 4])),
            ("62c3bc", Item::Text("\u{fc}")),
            ("83010203", Item::Array(3)),
            ("a201020304", Item::Map(2)),
            ("f5", Item::Simple),
            ("f93c00", Item::Simple),
        ] {
            let bytes = HEXLOWER.decode(text.as_bytes()).unwrap();
            let mut reader = Reader::new(&bytes);
            assert_eq!(reader.read_item(), Ok(expected), "{text}");
            let mut reader = Reader::new(&bytes);
            assert_eq!((reader.skip(), reader.rest()), (Ok(()), &[][..]), "{text}");
        }
    }

    /// The first two test cases are from RFC 8949, appendix A.
    #[test]
    fn map_ends_at_declared_length_or_break_marker() {
        for (text, expected) in [
            ("a26161016162820203", Ok("ab")),
            ("bf6346756ef563416d7421ff", Ok("FunAmt")),
            ("bf6346756ef5", Err(Malformed)),
            ("bf6346756eff", Err(Malformed)),
            ("a2616101ff", Err(Malformed)),
        ] {
            let (bytes, mut keys) = (HEXLOWER.decode(text.as_bytes()).unwrap(), String::new());
            let result = Reader::new(&bytes).entries(|key, reader| {
                keys.push_str(key);
                reader.skip()
            });
            assert_eq!(result.map(|()| keys.as_str()), expected, "{text}");
        }
    }

    #[test]
    fn rejects_unsupported_cbor() {
        // The invalid inputs are, in order: a value that is too large, an indefinite length, a tagged item, truncated
        // input, more elements than bytes, and empty input.
        for text in
            ["1bffffffffffffffff", "9f018202039f0405ffff", "c074323031", "4401", "9bffffffffffffffff01", ""]
        {
            let bytes = HEXLOWER.decode(text.as_bytes()).unwrap();
            assert_eq!(Reader::new(&bytes).skip(), Err(Malformed), "{text}");
        }
        let nested_arrays = |depth: usize| [vec![0x81; depth], vec![0]].concat();
        assert_eq!(Reader::new(&nested_arrays(8)).skip(), Ok(()));
        assert_eq!(Reader::new(&nested_arrays(9)).skip(), Err(Malformed));
    }
}
