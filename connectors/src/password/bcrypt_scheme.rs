//! bcrypt (`$2$`, `$2a$`, `$2b$`, `$2y$`), and the variants used by passlib and `WordPress` 6.8+, which first hash the
//! password to a fixed length.

use data_encoding::BASE64;
use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest, Sha256, Sha384};
use tessera_core::algo::foreign_hash::CryptScheme;
use zeroize::Zeroizing;

use super::UnusableHash;

const MARKERS: [&str; 4] = ["$2$", "$2a$", "$2b$", "$2y$"];
const SHA256_MARKER: &str = "$bcrypt-sha256$";
/// `$wp`, followed by the start of an ordinary bcrypt hash.
const WORDPRESS_MARKER: &str = "$wp$2";
/// The characters that `WordPress` trims from a password (PHP's `trim`).
const TRIMMED_CHARS: [char; 6] = [' ', '\t', '\n', '\r', '\0', '\x0b'];
const ALPHABET: &str = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
/// The position of the salt's last digit in `$2b$NN$…`.
const LAST_SALT_DIGIT: usize = 28;
const KEY_BYTES: usize = 72;

pub(super) fn recognizes(stored: &str) -> bool {
    [SHA256_MARKER, WORDPRESS_MARKER].iter().any(|marker| stored.starts_with(marker))
        || MARKERS.iter().any(|marker| stored.starts_with(marker))
}

/// How the password becomes bcrypt's key.
enum Key<'a> {
    Plain,
    /// `$2$` repeats the password without a terminating NUL.
    Unterminated,
    Sha256,
    HmacSha256 {
        salt: &'a str,
    },
    WordPress,
}

pub(super) struct Hash<'a> {
    key: Key<'a>,
    /// An ordinary bcrypt hash of the key.
    inner: String,
}

impl<'a> Hash<'a> {
    pub(super) fn parse(stored: &'a str) -> Result<Self, UnusableHash> {
        let (key, inner) = if let Some(rest) = stored.strip_prefix(SHA256_MARKER) {
            parse_sha256(rest).ok_or(UnusableHash::Malformed)?
        } else if let Some(rest) = stored.strip_prefix("$wp") {
            (Key::WordPress, rest.to_owned())
        } else if let Some(rest) = stored.strip_prefix("$2$") {
            (Key::Unterminated, format!("$2a${rest}"))
        } else {
            (Key::Plain, stored.to_owned())
        };
        if !MARKERS.iter().any(|marker| inner.starts_with(marker)) {
            return Err(UnusableHash::Malformed);
        }
        CryptScheme::parse(&inner)?;
        // The checksum leaves two bits of its last digit unused. No password matches if they are set.
        if !ALPHABET.chars().step_by(4).any(|digit| inner.ends_with(digit)) {
            return Err(UnusableHash::Malformed);
        }
        Ok(Self { key, inner: clear_salt_padding(&inner).ok_or(UnusableHash::Malformed)? })
    }

    pub(super) fn verify(&self, password: &[u8]) -> Result<bool, UnusableHash> {
        let key = Zeroizing::new(match self.key {
            Key::Plain => password.to_vec(),
            Key::Unterminated => password.iter().copied().cycle().take(KEY_BYTES).collect(),
            Key::Sha256 => BASE64.encode(&Sha256::digest(password)).into_bytes(),
            Key::HmacSha256 { salt } => encoded_mac::<Hmac<Sha256>>(salt, password)?,
            Key::WordPress => {
                let trimmed = std::str::from_utf8(password).map(|text| text.trim_matches(TRIMMED_CHARS));
                encoded_mac::<Hmac<Sha384>>("wp-sha384", trimmed.map_or(password, str::as_bytes))?
            }
        });
        bcrypt::verify(key.as_slice(), &self.inner).map_err(|_| UnusableHash::Malformed)
    }
}

fn encoded_mac<M: Mac + KeyInit>(key: &str, password: &[u8]) -> Result<Vec<u8>, UnusableHash> {
    let mac = <M as KeyInit>::new_from_slice(key.as_bytes()).map_err(|_| UnusableHash::Malformed)?;
    Ok(BASE64.encode(&mac.chain_update(password).finalize().into_bytes()).into_bytes())
}

/// Some libraries leave the four unused bits of the salt set. passlib ignores them.
fn clear_salt_padding(hash: &str) -> Option<String> {
    let (start, end) = (hash.get(..LAST_SALT_DIGIT)?, hash.get(LAST_SALT_DIGIT + 1..)?);
    let value = ALPHABET.find(hash.chars().nth(LAST_SALT_DIGIT)?)?;
    Some(format!("{start}{}{end}", ALPHABET.chars().nth(value & 0x30)?))
}

/// Parses `2a,12$salt$checksum` (version 1) or `v=2,t=2b,r=12$salt$checksum`.
fn parse_sha256(rest: &str) -> Option<(Key<'_>, String)> {
    let mut parts = rest.split('$');
    let (settings, salt, checksum) = (parts.next()?, parts.next()?, parts.next()?);
    let ((kind, cost), key) = match settings.strip_prefix("v=2,t=") {
        Some(settings) => (settings.split_once(",r=")?, Key::HmacSha256 { salt }),
        None => (settings.split_once(',')?, Key::Sha256),
    };
    Some((key, format!("${kind}${:02}${salt}{checksum}", cost.parse::<u32>().ok()?)))
}
