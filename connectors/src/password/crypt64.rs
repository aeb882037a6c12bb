//! The Base64 variant used by `crypt(3)`: alphabet `./0-9A-Za-z`, no padding.

/// The characters of the encoding, in ascending order of their value.
const ALPHABET: &[u8; 64] = b"./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/// Returns true if `byte` is in the 64-character crypt alphabet.
pub(super) const fn is_crypt64_char(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'/')
}

/// Returns a digit's value (0 to 63).
pub(super) fn value(digit: u8) -> Option<u8> {
    ALPHABET.iter().position(|&candidate| candidate == digit).and_then(|index| u8::try_from(index).ok())
}

/// Returns the digit for the low six bits of `value`.
pub(super) fn digit(value: u64) -> char {
    let index = usize::try_from(value & 0x3f).unwrap_or_default();
    char::from(ALPHABET.get(index).copied().unwrap_or(b'.'))
}

/// Appends `value` as `count` digits, least significant first, as in the `$…$` schemes.
pub(super) fn push_little_endian(text: &mut String, mut value: u64, count: usize) {
    for _ in 0..count {
        text.push(digit(value));
        value >>= 6;
    }
}

/// Appends the bytes of `digest`, rearranged as `order` specifies. Every three bytes are encoded as four digits.
///
/// `order` lists the indices of the bytes, with the most significant of each three first. A shorter final group is
/// encoded as two or three digits.
pub(super) fn push_permuted(text: &mut String, digest: &[u8], order: &[usize]) {
    for row in order.chunks(3) {
        let group = row.iter().fold(0_u64, |group, &index| {
            (group << 8) | u64::from(digest.get(index).copied().unwrap_or_default())
        });
        push_little_endian(text, group, row.len() + 1);
    }
}
