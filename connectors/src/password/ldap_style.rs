//! LDAP-style hashes: `{SCHEME}` followed by Base64 (RFC 2307 and its successors).

use data_encoding::{BASE64, BASE64_NOPAD};
use md5::Md5;
use sha1::Sha1;
use sha2::Digest;
use subtle::ConstantTimeEq;
use tessera_core::algo::pbkdf2;

use super::UnusableHash;

/// Maximum salt length in bytes. LDAP servers use 4 to 16.
const SALT_MAX: usize = 64;

/// Splits `{SCHEME}rest`.
pub(super) fn split_scheme(stored: &str) -> Option<(&str, &str)> {
    stored.strip_prefix('{')?.split_once('}')
}

pub(super) fn is_known_scheme(scheme: &str) -> bool {
    ["CRYPT", "SHA", "SSHA", "MD5", "SMD5", "PKCS5S2"].iter().any(|known| scheme.eq_ignore_ascii_case(known))
}

/// Verifies a password against `rest`, the part of the hash after `{SCHEME}`. Scheme names are case-insensitive, since
/// RFC 2307 itself uses lower case. `{crypt}` is not handled here.
pub(super) fn matches(scheme: &str, rest: &str, password: &[u8]) -> Result<bool, UnusableHash> {
    match scheme.to_ascii_uppercase().as_str() {
        "SHA" => digest_matches::<Sha1>(rest, password, false),
        "SSHA" => digest_matches::<Sha1>(rest, password, true),
        "MD5" => digest_matches::<Md5>(rest, password, false),
        "SMD5" => digest_matches::<Md5>(rest, password, true),
        "PKCS5S2" => atlassian_matches(rest, password),
        _ => Err(UnusableHash::UnsupportedScheme),
    }
}

/// Verifies an Atlassian hash: a salt of 16 bytes and 32 bytes of PBKDF2 (RFC 8018, 5.2) with 10,000
/// rounds of HMAC-SHA-1.
fn atlassian_matches(rest: &str, password: &[u8]) -> Result<bool, UnusableHash> {
    const ROUNDS: u32 = 10_000;
    let bytes = BASE64.decode(rest.as_bytes()).map_err(|_| UnusableHash::Malformed)?;
    let (salt, checksum) = bytes.split_at_checked(16).ok_or(UnusableHash::Malformed)?;
    if checksum.len() != 32 {
        return Err(UnusableHash::Malformed);
    }
    Ok(pbkdf2::derive_sha1(password, salt, ROUNDS, checksum.len()).ct_eq(checksum).into())
}

/// Verifies a hash of the form `digest(password + salt) + salt`.
fn digest_matches<D: Digest>(rest: &str, password: &[u8], salted: bool) -> Result<bool, UnusableHash> {
    let text = rest.trim_end_matches('=').as_bytes();
    let bytes = BASE64_NOPAD.decode(text).or_else(|_| BASE64.decode(rest.as_bytes()));
    let bytes = bytes.map_err(|_| UnusableHash::Malformed)?;
    let length = <D as Digest>::output_size();
    let (checksum, salt) = bytes.split_at_checked(length).ok_or(UnusableHash::Malformed)?;
    if salt.is_empty() == salted || salt.len() > SALT_MAX {
        return Err(UnusableHash::Malformed);
    }
    let computed = D::new().chain_update(password).chain_update(salt).finalize();
    Ok(computed.as_slice().ct_eq(checksum).into())
}
