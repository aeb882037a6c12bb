//! Verification of passwords against hashes from password files and databases.
//!
//! Password files may use the schemes of `crypt(3)`. Databases may also use those of LDAP servers and web applications;
//! `scheme.rs` lists them all. A hash that cannot be checked is neither an error nor a success: the
//! verdict says why, so that it can be logged.
//!
//! The `sha-crypt` crate computes the SHA-2 schemes. The crates for the three older schemes would pull in a second
//! version of `hmac`, `sha1` or `md-5`, so those schemes are implemented here.

mod bcrypt_scheme;
mod crypt64;
mod des_crypt;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod inspection;
mod ldap_style;
mod md5_crypt;
mod mysql;
mod phpass;
mod scheme;
mod sha1_crypt;
mod sha2_crypt;

pub use tessera_core::resolver::hash_problem::UnusableHash;
use tessera_core::user::account::AccountRestriction;

pub(crate) use self::inspection::{HashSurvey, find_problem};
pub use self::scheme::HashSource;
use self::scheme::Scheme;

/// Maximum number of rounds in a stored hash.
///
/// A hostile or mistyped hash would otherwise occupy a thread for minutes. Common tools default to fewer rounds
/// (passlib: 656,000 for sha512-crypt, 480,000 for sha1-crypt; glibc: 5,000).
pub const ROUNDS_MAX: u32 = 1_000_000;

/// Maximum length of a submitted password in bytes, as in `crypt(3)` (`CRYPT_MAX_PASSPHRASE_SIZE`).
///
/// Longer passwords are rejected, because the cost of the SHA-2 schemes grows with password length.
pub const PASSWORD_BYTES_MAX: usize = 512;

/// Minimum length of a hash with a scheme prefix.
const HASH_BYTES_MIN: usize = 20;

/// The result of checking a submitted password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PasswordVerdict {
    Match,
    /// The password is wrong, or there is no hash.
    Mismatch,
    /// The stored hash cannot be checked. Counts as a mismatch and should be logged.
    Unusable(UnusableHash),
    /// The directory rejected the password because of the account's state.
    Refused(AccountRestriction),
    /// The directory would not say whether the password is correct. `prefix` says what kind of error code it gave.
    Undisclosed {
        prefix: &'static str,
        code: Option<u64>,
    },
}

impl PasswordVerdict {
    #[must_use]
    pub const fn is_match(self) -> bool {
        matches!(self, Self::Match)
    }
}

/// Checks `submitted` against `stored`, a hash in one of the schemes that its `source` may use.
///
/// An empty hash matches nothing, and neither does a password that is longer than [`PASSWORD_BYTES_MAX`] or that
/// contains a NUL byte (`crypt(3)` takes C strings, so it would be cut off there). May take up to about a second
/// of CPU time, so do not call it on an async worker thread.
#[must_use]
pub fn check_hash(source: HashSource, stored: &str, submitted: &[u8]) -> PasswordVerdict {
    let hash = source.strip_wrapper(stored);
    if hash.is_empty() || submitted.len() > PASSWORD_BYTES_MAX || submitted.contains(&0) {
        return PasswordVerdict::Mismatch;
    }
    match source.validate(hash).and_then(|scheme| scheme.verify(hash, submitted)) {
        Ok(true) => PasswordVerdict::Match,
        Ok(false) => PasswordVerdict::Mismatch,
        Err(reason) => PasswordVerdict::Unusable(reason),
    }
}

/// Returns true if `text` looks like a hash. False positives are possible: any 13 alphanumerics look like DES crypt.
#[must_use]
pub fn is_hash(text: &str) -> bool {
    has_scheme(text) || Scheme::identify(text).is_some_and(|scheme| !scheme.has_prefix())
}

/// Returns true if `text` has a scheme prefix such as `$6$` or `{SSHA}`.
#[must_use]
pub fn has_scheme(text: &str) -> bool {
    let is_known = ldap_style::strip_crypt(text).is_some()
        || Scheme::identify(HashSource::Database.strip_wrapper(text)).is_some_and(Scheme::has_prefix);
    is_known && text.len() >= HASH_BYTES_MIN
}

/// Returns true for the placeholders that mean "no password" or "stored elsewhere".
#[must_use]
pub fn is_placeholder(password: &str) -> bool {
    matches!(password.trim_start_matches('!'), "" | "x" | "*" | "*LK*" | "*NP*" | "NP" | "LK")
}

fn is_hex(text: &str, length: usize) -> bool {
    text.len() == length && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Hashes a password with sha512-crypt and the default rounds. The salt is up to 16 letters and digits.
///
/// # Errors
/// Fails if the password is too long or contains NUL, or if the salt is invalid.
pub fn hash_password(password: &str, salt: &str) -> Result<String, UnusableHash> {
    if password.len() > PASSWORD_BYTES_MAX || password.contains('\0') {
        return Err(UnusableHash::Malformed);
    }
    // The checksum is a placeholder; only the salt is used.
    let settings = format!("{salt}${}", ".".repeat(sha2_crypt::CHECKSUM_LENGTH_512));
    sha2_crypt::sha512_with_stored_params(&settings, password.as_bytes())
}

/// Reads a round count: decimal digits without a leading zero or sign, as `crypt(3)` writes it.
fn parse_rounds(text: &str) -> Result<u32, UnusableHash> {
    if text.is_empty() || text.starts_with('0') || !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(UnusableHash::Malformed);
    }
    match text.parse() {
        Ok(rounds) if rounds <= ROUNDS_MAX => Ok(rounds),
        _ => Err(UnusableHash::TooManyRounds),
    }
}

/// Splits `salt$checksum` and checks that both use the `crypt(3)` alphabet and have a valid length.
fn split_salt(text: &str, salt_max: usize, checksum_length: usize) -> Result<(&str, &str), UnusableHash> {
    let (salt, checksum) = text.split_once('$').ok_or(UnusableHash::Malformed)?;
    let well_formed = salt.len() <= salt_max
        && checksum.len() == checksum_length
        && salt.bytes().chain(checksum.bytes()).all(crypt64::is_crypt64_char);
    if well_formed { Ok((salt, checksum)) } else { Err(UnusableHash::Malformed) }
}

#[cfg(test)]
mod tests;
