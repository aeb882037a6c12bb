//! LDAP-style hashes: `{SCHEME}` followed by Base64 (RFC 2307 and its successors).

use std::ops::RangeInclusive;

use data_encoding::BASE64_NOPAD;
use md5::Md5;
use sha1::Sha1;
use sha2::{Digest, Sha256, Sha512};
use subtle::ConstantTimeEq;
use tessera_core::algo::{HashAlgorithm, pbkdf2};

use super::UnusableHash;

/// Maximum salt length in bytes. LDAP servers use 4 to 16.
const SALT_MAX: usize = 64;

/// Takes the decoded hash and the password.
type Verify = fn(&[u8], &[u8]) -> bool;

/// A scheme's function, and the valid lengths of its decoded hash.
type Format = (Verify, RangeInclusive<usize>);

/// Splits `{SCHEME}rest`.
fn split_scheme(stored: &str) -> Option<(&str, &str)> {
    stored.strip_prefix('{')?.split_once('}')
}

/// Returns the hash after `{CRYPT}`.
pub(super) fn strip_crypt(stored: &str) -> Option<&str> {
    split_scheme(stored).filter(|(scheme, _)| scheme.eq_ignore_ascii_case("CRYPT")).map(|(_, rest)| rest)
}

pub(super) fn recognizes(stored: &str) -> bool {
    split_scheme(stored).is_some_and(|(scheme, _)| find_format(scheme).is_some())
}

/// Scheme names are case-insensitive, since RFC 2307 itself uses lower case.
fn find_format(scheme: &str) -> Option<Format> {
    Some(match scheme.to_ascii_uppercase().as_str() {
        "MD5" => unsalted::<Md5>(),
        "SHA" => unsalted::<Sha1>(),
        "SHA256" => unsalted::<Sha256>(),
        "SHA512" => unsalted::<Sha512>(),
        "SMD5" => salted::<Md5>(),
        "SSHA" => salted::<Sha1>(),
        "SSHA256" => salted::<Sha256>(),
        "SSHA512" => salted::<Sha512>(),
        "PKCS5S2" => ATLASSIAN,
        _ => return None,
    })
}

const ATLASSIAN: Format = (atlassian_matches, 48..=48);

fn unsalted<D: Digest>() -> Format {
    let length = <D as Digest>::output_size();
    (digest_matches::<D>, length..=length)
}

fn salted<D: Digest>() -> Format {
    let length = <D as Digest>::output_size();
    (digest_matches::<D>, length + 1..=length + SALT_MAX)
}

pub(super) struct Hash {
    verify: Verify,
    bytes: Vec<u8>,
}

impl Hash {
    pub(super) fn parse(stored: &str) -> Result<Self, UnusableHash> {
        let (scheme, rest) = split_scheme(stored).ok_or(UnusableHash::Malformed)?;
        let (verify, lengths) = find_format(scheme).ok_or(UnusableHash::UnsupportedScheme)?;
        let bytes = BASE64_NOPAD.decode(rest.trim_end_matches('=').as_bytes()).ok();
        let bytes = bytes.filter(|bytes| lengths.contains(&bytes.len())).ok_or(UnusableHash::Malformed)?;
        Ok(Self { verify, bytes })
    }

    pub(super) fn verify(&self, password: &[u8]) -> bool {
        (self.verify)(&self.bytes, password)
    }
}

/// Verifies an Atlassian hash: a salt of 16 bytes and 32 bytes of PBKDF2 (RFC 8018, 5.2) with 10,000
/// rounds of HMAC-SHA-1.
fn atlassian_matches(bytes: &[u8], password: &[u8]) -> bool {
    bytes.split_at_checked(16).is_some_and(|(salt, checksum)| {
        pbkdf2::derive(HashAlgorithm::Sha1, password, salt, 10_000, 32).ct_eq(checksum).into()
    })
}

/// Verifies a hash of the form `digest(password + salt) + salt`.
fn digest_matches<D: Digest>(bytes: &[u8], password: &[u8]) -> bool {
    bytes.split_at_checked(<D as Digest>::output_size()).is_some_and(|(checksum, salt)| {
        D::new().chain_update(password).chain_update(salt).finalize().as_slice().ct_eq(checksum).into()
    })
}
