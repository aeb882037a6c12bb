//! Binary encoding for storage and the network. This is the only module that encodes with `bincode`.
//!
//! The encoding is little-endian, with varint integers and positional struct fields. The envelope is
//! `magic u8 | format version u8 | kind u8 | flags u8 | crc32 u32 | len u32 | body`. The checksum covers the first four
//! bytes and the body, so a body cannot be misread as another kind.

use serde::Serialize;
use serde::de::DeserializeOwned;
use thiserror::Error;

pub(crate) mod zero_copy;

/// First byte of every envelope.
const MAGIC: u8 = 0x7E;
/// Version of the envelope and of the encoding of its body.
const FORMAT_VERSION: u8 = 1;
/// Length of the envelope header.
pub const ENVELOPE_LEN: usize = 12;
/// Maximum body size in bytes, which guards against malicious length fields. It is well above the size of a batch
/// (128 KiB) or a Raft message (16 MiB).
pub const MAX_BODY: usize = 64 * 1024 * 1024;

/// The content type of an envelope. The discriminants are part of the stored format and must never change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum EnvelopeKind {
    /// A batch of transactions, the payload of a log entry.
    Batch = 1,
    /// Members of the cluster, the payload of a membership entry.
    Membership = 2,
    /// First block of a snapshot file.
    SnapshotHeader = 3,
    /// Last block of a snapshot file.
    SnapshotFooter = 4,
    /// The length of a whole [`Self::Batch`] envelope, and its LZ4 block. Requires format level 7.
    CompressedBatch = 9,
    /// Compressed rows in a segment of the audit log.
    AuditBlock = 16,
    /// The table of contents of such a segment.
    AuditTable = 17,
    /// The audit log's anchor and its list of segments.
    AuditManifest = 18,
    /// Backup header. Values 5 to 8 are no longer used; all others below 32 are reserved for storage and transport.
    ArchiveHeader = 32,
    ArchiveBlock = 33,
    ArchiveTrailer = 34,
}

#[derive(Debug, Error)]
pub enum CodecError {
    #[error("failed to encode a value")]
    Encode(#[from] bincode::error::EncodeError),
    #[error("failed to decode the body")]
    Decode(#[from] bincode::error::DecodeError),
    #[error("body of {0} bytes exceeds the limit of {MAX_BODY}")]
    TooLong(usize),
    /// A field of the envelope has the wrong value.
    #[error("expected {0}")]
    UnexpectedValue(String),
    /// A decoding error from the zero-copy reader, which reports no details.
    #[error("the body is not a valid encoding of the expected type")]
    Malformed,
    /// Bytes remain after decoding, which suggests that a different version of the type was written.
    #[error("trailing data: decoded only {consumed} of {expected} bytes")]
    TrailingBytes { expected: usize, consumed: usize },
}

impl From<zero_copy::MalformedInput> for CodecError {
    fn from(_: zero_copy::MalformedInput) -> Self {
        Self::Malformed
    }
}

fn config() -> impl bincode::config::Config {
    bincode::config::standard().with_limit::<MAX_BODY>()
}

pub(crate) fn checksum(header: &[u8], body: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(header);
    hasher.update(body);
    hasher.finalize()
}

/// Encodes a value inside an envelope. Fails if the body exceeds [`MAX_BODY`].
pub fn encode<T: Serialize + ?Sized>(kind: EnvelopeKind, value: &T) -> Result<Vec<u8>, CodecError> {
    encode_with_capacity(kind, value, 0)
}

/// Like [`encode`], but preallocates `capacity` bytes for the body.
pub(crate) fn encode_with_capacity<T: Serialize + ?Sized>(
    kind: EnvelopeKind,
    value: &T,
    capacity: usize,
) -> Result<Vec<u8>, CodecError> {
    let mut out = Vec::with_capacity(ENVELOPE_LEN + capacity);
    out.resize(ENVELOPE_LEN, 0);
    bincode::serde::encode_into_std_write(value, &mut out, config())?;
    let (envelope, body) = out.split_at_mut(ENVELOPE_LEN);
    let len = u32::try_from(body.len()).ok().filter(|_| body.len() <= MAX_BODY);
    let len = len.ok_or(CodecError::TooLong(body.len()))?;
    let head = [MAGIC, FORMAT_VERSION, kind as u8, 0];
    envelope.copy_from_slice([head, checksum(&head, body).to_le_bytes(), len.to_le_bytes()].as_flattened());
    Ok(out)
}

/// Checks only the header's kind.
pub(crate) fn has_kind(kind: EnvelopeKind, bytes: &[u8]) -> bool {
    bytes.get(2) == Some(&(kind as u8))
}

fn split_envelope(bytes: &[u8]) -> Result<([u8; ENVELOPE_LEN], &[u8]), CodecError> {
    bytes.split_first_chunk().map(|(head, body)| (*head, body)).ok_or_else(|| {
        CodecError::UnexpectedValue(format!(
            "an envelope of {ENVELOPE_LEN} bytes, found {} bytes",
            bytes.len()
        ))
    })
}

/// Validates the envelope header at the start of `bytes` and returns the total length, including the body.
pub fn envelope_len(kind: EnvelopeKind, bytes: &[u8]) -> Result<usize, CodecError> {
    let [magic, version, found_kind, flags, _, _, _, _, l0, l1, l2, l3] = split_envelope(bytes)?.0;
    if magic != MAGIC {
        return Err(CodecError::UnexpectedValue(format!("magic byte {MAGIC:#04x}, found {magic:#04x}")));
    }
    if version != FORMAT_VERSION {
        return Err(CodecError::UnexpectedValue(format!("format version {FORMAT_VERSION}, found {version}")));
    }
    if found_kind != kind as u8 {
        return Err(CodecError::UnexpectedValue(format!(
            "kind {} ({kind:?}), found kind {found_kind}",
            kind as u8
        )));
    }
    if flags != 0 {
        return Err(CodecError::UnexpectedValue(format!("flags 0, found {flags:#04x}")));
    }
    let len = usize::try_from(u32::from_le_bytes([l0, l1, l2, l3])).unwrap_or(usize::MAX);
    if len > MAX_BODY {
        return Err(CodecError::TooLong(len));
    }
    Ok(ENVELOPE_LEN + len)
}

/// Decodes exactly one envelope.
pub fn decode<T: DeserializeOwned>(kind: EnvelopeKind, bytes: &[u8]) -> Result<T, CodecError> {
    decode_plain(body(kind, bytes)?)
}

/// Verifies the length and checksum of an envelope and returns its body.
pub(crate) fn body(kind: EnvelopeKind, bytes: &[u8]) -> Result<&[u8], CodecError> {
    let needed = envelope_len(kind, bytes)? - ENVELOPE_LEN;
    let ([m, v, k, f, c0, c1, c2, c3, ..], body) = split_envelope(bytes)?;
    if body.len() != needed {
        return Err(CodecError::UnexpectedValue(format!(
            "a body of {needed} bytes, found {} bytes",
            body.len()
        )));
    }
    let expected = u32::from_le_bytes([c0, c1, c2, c3]);
    let found = checksum(&[m, v, k, f], body);
    if expected != found {
        return Err(CodecError::UnexpectedValue(format!("checksum {expected:08x}, found {found:08x}")));
    }
    Ok(body)
}

/// Encodes a value without an envelope, for use inside a checksummed block.
pub fn encode_plain<T: Serialize + ?Sized>(value: &T) -> Result<Vec<u8>, CodecError> {
    bincode::serde::encode_to_vec(value, config()).map_err(CodecError::Encode)
}

/// Like [`encode_plain`], but appends to `buffer`. On error, the buffer may contain a partial value.
pub fn write_plain<T: Serialize + ?Sized>(value: &T, buffer: &mut Vec<u8>) -> Result<(), CodecError> {
    bincode::serde::encode_into_std_write(value, buffer, config()).map(drop).map_err(CodecError::Encode)
}

/// Decodes the output of [`encode_plain`]. Trailing bytes are an error.
pub fn decode_plain<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    if bytes.len() > MAX_BODY {
        return Err(CodecError::TooLong(bytes.len()));
    }
    let (value, consumed) = bincode::serde::decode_from_slice(bytes, config())?;
    if consumed != bytes.len() {
        return Err(CodecError::TrailingBytes { expected: bytes.len(), consumed });
    }
    Ok(value)
}

/// The stored membership config. Separate from openraft's type, which may change between releases.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, serde::Deserialize)]
pub struct MembershipV1 {
    /// The voter sets. There are two during a membership change (joint consensus).
    pub configs: Vec<Vec<u64>>,
    /// Voters and learners, as (node ID, Raft address, API URL).
    pub nodes: Vec<(u64, String, String)>,
}

/// Returns the first `length u32 | bytes` record in a block of a snapshot or an archive.
pub(crate) fn first_record(block: &[u8]) -> Option<&[u8]> {
    let (length, rest) = block.split_first_chunk::<4>()?;
    rest.get(..usize::try_from(u32::from_le_bytes(*length)).ok()?)
}

/// Returns `Some` if the block contains exactly `count` records.
pub(crate) fn check_record_count(block: &[u8], count: u32) -> Option<()> {
    let mut rest = block;
    for _ in 0..count {
        rest = rest.get(4 + first_record(rest)?.len()..)?;
    }
    rest.is_empty().then_some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unhex(text: &str) -> Vec<u8> {
        (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
    }

    /// Envelopes of the value `(1u8, "ab")`, computed with Python's `struct` and `zlib.crc32`.
    const GOLDEN: [(EnvelopeKind, &str); 7] = [
        (EnvelopeKind::Batch, "7e010100436db1d50400000001026162"),
        (EnvelopeKind::Membership, "7e010200ed1f25530400000001026162"),
        (EnvelopeKind::SnapshotHeader, "7e01030048cc79980400000001026162"),
        (EnvelopeKind::SnapshotFooter, "7e010400f0fc7c850400000001026162"),
        (EnvelopeKind::ArchiveHeader, "7e012000d0bb41190400000001026162"),
        (EnvelopeKind::ArchiveBlock, "7e01210075681dd20400000001026162"),
        (EnvelopeKind::ArchiveTrailer, "7e012200db1a89540400000001026162"),
    ];

    #[test]
    fn envelopes_match_golden_bytes() {
        for (kind, golden) in GOLDEN {
            assert_eq!(encode(kind, &(1u8, "ab")).unwrap(), unhex(golden), "{kind:?}");
            assert_eq!(decode::<(u8, String)>(kind, &unhex(golden)).unwrap(), (1, "ab".to_owned()));
        }
    }

    #[test]
    fn membership_matches_golden_bytes() {
        let members = MembershipV1 {
            configs: vec![vec![1, 2, 3], vec![2, 3, 300]],
            nodes: vec![(1, "a:1".to_owned(), "u".to_owned()), (300, "b:2".to_owned(), String::new())],
        };
        let golden = "7e0102000751cd5d1b0000000203010203030203fb2c01020103613a310175fb2c0103623a3200";
        assert_eq!(encode(EnvelopeKind::Membership, &members).unwrap(), unhex(golden));
        assert_eq!(decode::<MembershipV1>(EnvelopeKind::Membership, &unhex(golden)).unwrap(), members);
    }

    #[test]
    fn bit_flips_and_truncation_are_rejected() {
        let good = encode(EnvelopeKind::Batch, &(7u64, "some text")).unwrap();
        for bit in 0..good.len() * 8 {
            let mut bad = good.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            assert!(decode::<(u64, String)>(EnvelopeKind::Batch, &bad).is_err(), "bit {bit}");
        }
        for len in 0..good.len() {
            assert!(decode::<(u64, String)>(EnvelopeKind::Batch, &good[..len]).is_err(), "length {len}");
        }
    }

    #[track_caller]
    fn assert_rejected(bytes: &[u8], message: &str) {
        let error = decode::<u8>(EnvelopeKind::Batch, bytes).unwrap_err();
        assert_eq!(error.to_string(), message);
    }

    #[test]
    fn errors_report_expected_and_actual_values() {
        let good = encode(EnvelopeKind::Batch, &5u8).unwrap();
        let with_byte = |at: usize, value: u8| {
            let mut bytes = good.clone();
            bytes[at] = value;
            bytes
        };
        assert_rejected(&with_byte(0, 0x11), "expected magic byte 0x7e, found 0x11");
        assert_rejected(&with_byte(1, 9), "expected format version 1, found 9");
        assert_rejected(&with_byte(2, 4), "expected kind 1 (Batch), found kind 4");
        assert_rejected(&with_byte(2, 200), "expected kind 1 (Batch), found kind 200");
        assert_rejected(&with_byte(3, 1), "expected flags 0, found 0x01");
        assert_rejected(&with_byte(8, 2), "expected a body of 2 bytes, found 1 bytes");
        assert_rejected(&with_byte(11, 0xff), "body of 4278190081 bytes exceeds the limit of 67108864");
        assert_rejected(&good[..5], "expected an envelope of 12 bytes, found 5 bytes");
        let oversized = encode(EnvelopeKind::Batch, &(5u8, 6u8)).unwrap();
        assert_rejected(&oversized, "trailing data: decoded only 1 of 2 bytes");
    }

    #[test]
    fn oversized_length_in_body_is_rejected() {
        // A length prefix that claims a string of 2^62 bytes: the varint marker 0xfd, followed by the eight-byte
        // length.
        let body = [0xfd, 0, 0, 0, 0, 0, 0, 0, 0x40];
        assert!(decode_plain::<String>(&body).is_err());
        assert!(decode_plain::<Vec<u64>>(&body).is_err());
    }
}
