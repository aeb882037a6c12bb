//! A minimal DER (X.690) parser that extracts the public key from a certificate or a `SubjectPublicKeyInfo`.
//!
//! The `der` crate rejects lengths that are not in their shortest form. Phone keys are stored as they were received and
//! parsed at each login, so a stricter parser could lock out a paired phone.

const SEQUENCE: u8 = 0x30;
const BIT_STRING: u8 = 0x03;
const OBJECT_IDENTIFIER: u8 = 0x06;
/// Tag of a certificate's optional version field.
const VERSION: u8 = 0xa0;

/// A public key with its algorithm (RFC 5280 section 4.1.2.7).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PublicKey<'a> {
    /// The algorithm's object identifier.
    pub(super) algorithm: &'a [u8],
    /// The object identifier of the curve, for keys that have one.
    pub(super) curve: Option<&'a [u8]>,
    pub(super) bits: &'a [u8],
}

/// Consumes one value and returns its tag and content.
fn read_value<'a>(rest: &mut &'a [u8]) -> Option<(u8, &'a [u8])> {
    let (tag, tail) = rest.split_first()?;
    let (first, mut tail) = tail.split_first()?;
    let length = match first {
        ..=0x7f => usize::from(*first),
        0x81 | 0x82 => {
            let (length, remaining) = tail.split_at_checked(usize::from(first & 0x7f))?;
            tail = remaining;
            length.iter().fold(0, |all, byte| all << 8 | usize::from(*byte))
        }
        _ => return None,
    };
    let (content, tail) = tail.split_at_checked(length)?;
    *rest = tail;
    Some((*tag, content))
}

/// Consumes one value and returns its content if it has the expected tag.
fn read_expected_tag<'a>(rest: &mut &'a [u8], expected: u8) -> Option<&'a [u8]> {
    read_value(rest).filter(|(tag, _)| *tag == expected).map(|(_, content)| content)
}

impl<'a> PublicKey<'a> {
    /// Reads a `SubjectPublicKeyInfo`.
    pub(super) fn read(mut der: &'a [u8]) -> Option<Self> {
        let mut info = read_expected_tag(&mut der, SEQUENCE)?;
        let mut algorithm = read_expected_tag(&mut info, SEQUENCE)?;
        let name = read_expected_tag(&mut algorithm, OBJECT_IDENTIFIER)?;
        let curve = read_expected_tag(&mut algorithm, OBJECT_IDENTIFIER);
        // The first byte is the number of unused bits, which is always zero for keys.
        let bits = read_expected_tag(&mut info, BIT_STRING)?.strip_prefix(&[0])?;
        (der.is_empty() && info.is_empty()).then_some(Self { algorithm: name, curve, bits })
    }

    pub(super) fn from_certificate(mut der: &'a [u8]) -> Option<Self> {
        let mut certificate = read_expected_tag(&mut der, SEQUENCE)?;
        let mut body = read_expected_tag(&mut certificate, SEQUENCE)?;
        if body.first() == Some(&VERSION) {
            read_value(&mut body)?;
        }
        // Skip the serial number, algorithm, issuer, validity and subject.
        for _ in 0..5 {
            read_value(&mut body)?;
        }
        let before = body;
        read_value(&mut body)?;
        Self::read(before.get(..before.len() - body.len())?)
    }
}

/// Returns the length of the first value, including its header.
pub(super) fn encoded_len(der: &[u8]) -> Option<usize> {
    let mut rest = der;
    read_value(&mut rest)?;
    Some(der.len() - rest.len())
}
