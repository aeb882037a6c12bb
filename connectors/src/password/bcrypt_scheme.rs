//! bcrypt (`$2a$`, `$2b$`, `$2y$`), and the variants used by passlib and `WordPress` 6.8+, which first hash the
//! password to a fixed length.

use data_encoding::BASE64;
use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest, Sha256, Sha384};

use super::UnusableHash;

const MARKERS: [&str; 3] = ["$2a$", "$2b$", "$2y$"];
const SHA256_MARKER: &str = "$bcrypt-sha256$";
/// `$wp`, followed by the start of an ordinary bcrypt hash.
const WORDPRESS_MARKER: &str = "$wp$2";
/// The characters that `WordPress` trims from a password (PHP's `trim`).
const TRIMMED_CHARS: [char; 6] = [' ', '\t', '\n', '\r', '\0', '\x0b'];
/// Maximum bcrypt cost. Each increment doubles the work; cost 12 takes about 250 ms.
const COST_MAX: u32 = 15;

pub(super) fn recognizes(stored: &str) -> bool {
    [SHA256_MARKER, WORDPRESS_MARKER].iter().any(|marker| stored.starts_with(marker))
        || MARKERS.iter().any(|marker| stored.starts_with(marker))
}

pub(super) fn matches(stored: &str, password: &[u8]) -> Result<bool, UnusableHash> {
    if stored.starts_with(WORDPRESS_MARKER) {
        return verify_wordpress(stored.trim_start_matches("$wp"), password);
    }
    match stored.strip_prefix(SHA256_MARKER) {
        None => verify(stored, password),
        Some(rest) => verify_sha256(rest, password).ok_or(UnusableHash::Malformed)?,
    }
}

fn verify(stored: &str, password: &[u8]) -> Result<bool, UnusableHash> {
    let cost = stored.split('$').nth(2).and_then(|cost| cost.parse::<u32>().ok());
    if cost.ok_or(UnusableHash::Malformed)? > COST_MAX {
        return Err(UnusableHash::TooManyRounds);
    }
    bcrypt::verify(password, stored).map_err(|_| UnusableHash::Malformed)
}

/// Verifies a hash from `wp_hash_password`, which applies bcrypt to the Base64-encoded HMAC of the password.
fn verify_wordpress(stored: &str, password: &[u8]) -> Result<bool, UnusableHash> {
    let password =
        std::str::from_utf8(password).map_or(password, |text| text.trim_matches(TRIMMED_CHARS).as_bytes());
    let mac = <Hmac<Sha384> as KeyInit>::new_from_slice(b"wp-sha384").map_err(|_| UnusableHash::Malformed)?;
    verify(stored, BASE64.encode(&mac.chain_update(password).finalize().into_bytes()).as_bytes())
}

/// Verifies `2a,12$salt$checksum` (version 1) or `v=2,t=2b,r=12$salt$checksum`. Returns `None` for anything else.
fn verify_sha256(rest: &str, password: &[u8]) -> Option<Result<bool, UnusableHash>> {
    let mut parts = rest.split('$');
    let (settings, salt, checksum) = (parts.next()?, parts.next()?, parts.next()?);
    let (kind, cost, key) = match settings.strip_prefix("v=2,t=") {
        Some(settings) => {
            let (kind, cost) = settings.split_once(",r=")?;
            let mac = <Hmac<Sha256> as KeyInit>::new_from_slice(salt.as_bytes()).ok()?;
            (kind, cost, mac.chain_update(password).finalize().into_bytes())
        }
        None => {
            let (kind, cost) = settings.split_once(',')?;
            (kind, cost, Sha256::digest(password))
        }
    };
    let stored = format!("${kind}${:02}${salt}{checksum}", cost.parse::<u32>().ok()?);
    Some(if recognizes(&stored) {
        verify(&stored, BASE64.encode(&key).as_bytes())
    } else {
        Err(UnusableHash::Malformed)
    })
}
