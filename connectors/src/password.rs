//! Verification of passwords against hashes from password files and databases.
//!
//! Password files may use five schemes, recognised in this order: md5-crypt (`$1$`), DES crypt (13 characters),
//! sha1-crypt (`$sha1$`), sha256-crypt (`$5$`) and sha512-crypt (`$6$`). Databases may also use bcrypt, phpass, the
//! LDAP-style `{SCHEME}` hashes, MySQL's hashes and BSDi's extension of DES crypt. A hash that cannot be checked is
//! neither an error nor a success: the verdict says why, so that it can be logged.
//!
//! The `sha-crypt` crate computes the SHA-2 schemes. The crates for the three older schemes would pull in a second
//! version of `hmac`, `sha1` or `md-5`, so those schemes are implemented here.

mod bcrypt_scheme;
mod crypt64;
mod des_crypt;
mod ldap_style;
mod md5_crypt;
mod mysql;
mod phpass;
mod sha1_crypt;
mod sha2_crypt;

use subtle::ConstantTimeEq;
use tessera_core::account::AccountRestriction;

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

/// The reason a stored hash cannot be checked. The `Display` text is logged and never contains the hash.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum UnusableHash {
    /// `x` or `*`: the hash is kept in a shadow file, which is not supported.
    #[error("shadow passwords are not supported")]
    Shadowed,
    #[error("unsupported hash scheme")]
    UnsupportedScheme,
    /// The prefix is known, but the rest is malformed.
    #[error("malformed password hash")]
    Malformed,
    /// The hash specifies more than [`ROUNDS_MAX`] rounds.
    #[error("password hash has too many rounds")]
    TooManyRounds,
}

/// Checks `submitted` against `stored`, the second field of a password file line.
///
/// An empty hash matches nothing, and neither does a password that is longer than [`PASSWORD_BYTES_MAX`] or that
/// contains a NUL byte (`crypt(3)` takes C strings, so it would be cut off there). May take up to about a second
/// of CPU time, so do not call it on an async worker thread.
#[must_use]
pub fn check_password(stored: &str, submitted: &[u8]) -> PasswordVerdict {
    match stored {
        "" => return PasswordVerdict::Mismatch,
        "x" | "*" => return PasswordVerdict::Unusable(UnusableHash::Shadowed),
        _ => {}
    }
    if submitted.len() > PASSWORD_BYTES_MAX || submitted.contains(&0) {
        return PasswordVerdict::Mismatch;
    }
    match hash_with_stored_params(stored, submitted) {
        Ok(computed) if bool::from(computed.as_bytes().ct_eq(stored.as_bytes())) => PasswordVerdict::Match,
        Ok(_) => PasswordVerdict::Mismatch,
        Err(reason) => PasswordVerdict::Unusable(reason),
    }
}

/// Like [`check_password`], but also supports the schemes found in databases.
#[must_use]
pub fn check_database_password(stored: &str, submitted: &[u8]) -> PasswordVerdict {
    if submitted.len() > PASSWORD_BYTES_MAX || submitted.contains(&0) {
        return PasswordVerdict::Mismatch;
    }
    let stored = stored.trim();
    let equals_stored = |computed: String| bool::from(computed.as_bytes().ct_eq(stored.as_bytes()));
    let matches = if let Some((scheme, rest)) = ldap_style::split_scheme(stored) {
        if scheme.eq_ignore_ascii_case("CRYPT") {
            return check_database_password(rest, submitted);
        }
        ldap_style::matches(scheme, rest, submitted)
    } else if bcrypt_scheme::recognizes(stored) {
        bcrypt_scheme::matches(stored, submitted)
    } else if phpass::recognizes(stored) {
        phpass::hash_with_stored_params(stored, submitted).map(equals_stored)
    } else if let Some(computed) = mysql::hash_with_stored_scheme(stored, submitted) {
        Ok(computed.as_bytes().ct_eq(stored.to_ascii_uppercase().as_bytes()).into())
    } else if des_crypt::recognizes_extended(stored) {
        des_crypt::hash_extended_with_stored_params(stored, submitted).map(equals_stored)
    } else {
        return check_password(stored, submitted);
    };
    match matches {
        Ok(true) => PasswordVerdict::Match,
        Ok(false) => PasswordVerdict::Mismatch,
        Err(reason) => PasswordVerdict::Unusable(reason),
    }
}

/// Returns true if `text` looks like a hash. False positives are possible: any 13 alphanumerics look like DES crypt.
#[must_use]
pub fn is_hash(text: &str) -> bool {
    has_scheme(text)
        || mysql::recognizes(text)
        || des_crypt::recognizes(text)
        || des_crypt::recognizes_extended(text)
}

/// Returns true if `text` has a scheme prefix such as `$6$` or `{SSHA}`.
#[must_use]
pub fn has_scheme(text: &str) -> bool {
    let markers = [md5_crypt::MARKER, sha1_crypt::MARKER, sha2_crypt::MARKER_256, sha2_crypt::MARKER_512];
    let is_known = markers.iter().any(|marker| text.starts_with(marker))
        || bcrypt_scheme::recognizes(text)
        || phpass::recognizes(text)
        || ldap_style::split_scheme(text).is_some_and(|(scheme, _)| ldap_style::is_known_scheme(scheme));
    is_known && text.len() >= HASH_BYTES_MIN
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

/// Hashes `submitted` with the scheme, salt and rounds of `stored`, so that the right password reproduces `stored`.
fn hash_with_stored_params(stored: &str, submitted: &[u8]) -> Result<String, UnusableHash> {
    if let Some(rest) = stored.strip_prefix(md5_crypt::MARKER) {
        md5_crypt::hash_with_stored_params(rest, submitted)
    } else if des_crypt::recognizes(stored) {
        des_crypt::hash_with_stored_params(stored, submitted)
    } else if let Some(rest) = stored.strip_prefix(sha1_crypt::MARKER) {
        sha1_crypt::hash_with_stored_params(rest, submitted)
    } else if let Some(rest) = stored.strip_prefix(sha2_crypt::MARKER_256) {
        sha2_crypt::sha256_with_stored_params(rest, submitted)
    } else if let Some(rest) = stored.strip_prefix(sha2_crypt::MARKER_512) {
        sha2_crypt::sha512_with_stored_params(rest, submitted)
    } else {
        Err(UnusableHash::UnsupportedScheme)
    }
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
mod tests {
    use super::*;

    const PASSWORD_WITH_UMLAUTS: &str = "Geheim-Wörter-äöü";

    #[track_caller]
    fn check(stored: &str, submitted: &str, expected: PasswordVerdict) {
        assert_eq!(check_password(stored, submitted.as_bytes()), expected, "{stored} {submitted:?}");
    }

    #[track_caller]
    fn assert_matches_only(stored: &str, password: &str) {
        check(stored, password, PasswordVerdict::Match);
        check(stored, &format!("!{password}"), PasswordVerdict::Mismatch);
        let mut corrupt = stored.to_owned();
        let last = corrupt.pop().unwrap();
        corrupt.push(if last == '.' { '0' } else { '.' });
        check(&corrupt, password, PasswordVerdict::Mismatch);
    }

    /// Vectors from `openssl passwd -1 -salt …` and glibc's `crypt(3)`.
    #[test]
    fn md5_crypt_accepts_only_the_right_password() {
        assert_matches_only("$1$abcdefgh$G//4keteveJp0qb8z2DxG/", "password");
        assert_matches_only("$1$abcdefgh$M55TzYaaccxVGbptZWaxX/", "");
        assert_matches_only("$1$abcdefgh$w8efuf/ipST06D/6ll0Jc0", PASSWORD_WITH_UMLAUTS);
        assert_matches_only("$1$abcdefgh$84E8/spazQHWrSgDJeC6U/", "aaaaaaaaa");
        assert_matches_only("$1$abcdefgh$Osgr7x9dpgaPTEJNWhxBi1", &"x".repeat(130));
        assert_matches_only("$1$s$86LMLBF75kT8k49Mbjn6l0", "password");
        assert_matches_only("$1$$I2o9Z7NcvQAKp7wyCTlia0", "password");
    }

    /// Vectors from glibc's `crypt(3)`.
    #[test]
    fn des_crypt_accepts_only_the_right_password() {
        assert_matches_only("abJnggxhB/yWI", "password");
        assert_matches_only("abmF1QH4PEr.E", "");
        assert_matches_only("ab6aKIykdvtlk", PASSWORD_WITH_UMLAUTS);
        assert_matches_only("./xZjzHv5vzVE", "password");
        assert_matches_only("./Una9Fi.seRo", "");
        assert_matches_only("zZDDIZ0NOlPzw", "password");
        assert_matches_only("QxWDF46PFmEvU", "été");
    }

    /// Vector from glibc's `crypt(3)`: the scheme uses only the first eight characters.
    #[test]
    fn des_crypt_ignores_everything_after_eight_characters() {
        check("abBUNZY4cR2mg", "aaaaaaaa", PasswordVerdict::Match);
        check("abBUNZY4cR2mg", "aaaaaaaaa", PasswordVerdict::Match);
        check("abBUNZY4cR2mg", "aaaaaaa", PasswordVerdict::Mismatch);
    }

    /// Vectors from the passlib documentation (40000 rounds) and from passlib 1.7.4.
    #[test]
    fn sha1_crypt_accepts_only_the_right_password() {
        assert_matches_only("$sha1$40000$jtNX3nZ2$hBNaIXkt4wBI2o5rsi8KejSjNqIq", "password");
        assert_matches_only("$sha1$1000$saltstring$FistISjrTWcPSLnAug9KFiCXb5Wx", "");
        assert_matches_only("$sha1$1000$saltstring$4zRtpUd0Uum71B3qbS1qjvpbZP7V", PASSWORD_WITH_UMLAUTS);
        assert_matches_only("$sha1$1000$saltstring$99wxIxA3R0QKfJTwT9Qur3tbrnAv", &"x".repeat(130));
        assert_matches_only("$sha1$1$$DHQjV2WRIIwSz6DbaJ3Nk6GLxuQI", "password");
        let longest_salt = format!("$sha1$12${}$OzJT0aQklID50pokMCdhResuxZL3", "a".repeat(64));
        assert_matches_only(&longest_salt, PASSWORD_WITH_UMLAUTS);
    }

    /// Vectors from `openssl passwd -5 -salt …` and glibc's `crypt(3)`.
    #[test]
    fn sha256_crypt_accepts_only_the_right_password() {
        assert_matches_only("$5$saltsalt$gOjOtoMpVhru2uyjeJSEc/JaLQWOXMNmlOnj6T4AtC.", "password");
        assert_matches_only("$5$saltsalt$09agN5RZ2meWdEdnEusqsq5G7RwwghB8jCKoWWADxW/", "");
        assert_matches_only("$5$saltsalt$QEfisszIf8OljVuLk/JLizSAgYKKl.AQOBdsbDg6Fk0", &"x".repeat(130));
        assert_matches_only(
            "$5$rounds=1000$saltsalt$SWuINtOVoR351hh31PztrqdhAyf.Zk0yAGBtoTSWpf7",
            PASSWORD_WITH_UMLAUTS,
        );
        assert_matches_only(
            "$5$0123456789abcdef$PX3YLE5zr/sP/9ZVvgTCBM3Fki2Fw9JDaXBHrVMrrj2",
            PASSWORD_WITH_UMLAUTS,
        );
        assert_matches_only("$5$$CLGZSctXDzltsSzuX0KLDSrRFT56bf20ioi5f8Johv8", PASSWORD_WITH_UMLAUTS);
    }

    /// Vectors from `openssl passwd -6 -salt …` and glibc's `crypt(3)`.
    #[test]
    fn sha512_crypt_accepts_only_the_right_password() {
        assert_matches_only(
            "$6$saltsalt$qFmFH.bQmmtXzyBY0s9v7Oicd2z4XSIecDzlB5KiA2/jctKu9YterLp8wwnSq.qc.eoxqOmSuNp2xS0ktL3nh/",
            "password",
        );
        assert_matches_only(
            "$6$saltsalt$qkTgsCrWMTAS9gBGcf9W60sFfH.hU0oTCAOJjhbz5tSp/sU3/xXZK4OFwCtq8lIIdpJ6CatVdOTSHKp97TPkt/",
            "",
        );
        assert_matches_only(
            "$6$saltsalt$yn/TfUr7jeCZCBNjprELMkLG6d/sZaOzU2NMDU.Bek1kXTYEO65IxWn3/mQ.z0oiOKMxFvZABOBCGerQ84LFv/",
            &"x".repeat(130),
        );
        assert_matches_only(
            "$6$rounds=1000$s$yex4Y4IL0I0cAIky9gP/Gjkpxi5941Fr6J4ENQTB/yOnygcZRqPDQ0MsPsjBzJgiu2ofwtfevzu2WEpXeKzPq0",
            PASSWORD_WITH_UMLAUTS,
        );
        assert_matches_only(
            "$6$0123456789abcdef$gwrV2pD0Hn17lT.eV3hYWa61zbmNCUDpvpLdcTIzyoL/6ZmAd4XuS1kuXi9Ey1Yv7.bhJfn0PVFhXgFLYflbo.",
            PASSWORD_WITH_UMLAUTS,
        );
    }

    /// The expected hash was generated with `openssl passwd -6 -salt saltsalt password`.
    #[test]
    fn hash_matches_openssl() {
        let expected = "$6$saltsalt$qFmFH.bQmmtXzyBY0s9v7Oicd2z4XSIecDzlB5KiA2/jctKu9YterLp8wwnSq.qc.eoxqOmSuNp2xS0ktL3nh/";
        assert_eq!(hash_password("password", "saltsalt").as_deref(), Ok(expected));
        assert!(hash_password("pass\0word", "saltsalt").is_err() && hash_password("x", "a$b").is_err());
    }

    #[test]
    fn unusable_hashes_report_the_reason() {
        use UnusableHash::{Malformed, Shadowed, UnsupportedScheme};
        let checksum = "I2o9Z7NcvQAKp7wyCTlia0";
        for (stored, reason) in [
            ("x", Shadowed),
            ("*", Shadowed),
            ("!", UnsupportedScheme),
            ("*LK*", UnsupportedScheme),
            ("$2b$04$x3WCD8JiCDkgqvUdpJmJ4.bEvL4yZNhDW8v2fx4gaPJDsjmjqKVDq", UnsupportedScheme),
            ("{SSHA}abcdef", UnsupportedScheme),
            ("abJnggxhB/yW", UnsupportedScheme),
            ("abJnggxhB/yWI!", UnsupportedScheme),
            ("abJnggxhB/yW!", UnsupportedScheme),
            ("$1$", Malformed),
            ("$1$abcdefgh", Malformed),
            (&format!("$1$abcdefghi${checksum}"), Malformed),
            (&format!("$1$abc efg${checksum}"), Malformed),
            (&format!("$1$abcdefgh${checksum}0"), Malformed),
            ("$sha1$x", Malformed),
            ("$sha1$0$salt$hBNaIXkt4wBI2o5rsi8KejSjNqIq", Malformed),
            ("$sha1$+1$salt$hBNaIXkt4wBI2o5rsi8KejSjNqIq", Malformed),
            ("$5$rounds=999$s$nEGbtphtlxsTfsWNST5XxNk7CJhitu6Lbujs0YxwBn4", Malformed),
            ("$5$rounds=01000$s$nEGbtphtlxsTfsWNST5XxNk7CJhitu6Lbujs0YxwBn4", Malformed),
            ("$5$rounds=1000", Malformed),
            ("$6$", Malformed),
            ("$6$saltsalt$tooshort", Malformed),
        ] {
            check(stored, "password", PasswordVerdict::Unusable(reason));
        }
    }

    /// The last case is a valid glibc hash, so it can only be rejected for having too many rounds.
    #[test]
    fn excessive_rounds_are_rejected_without_hashing() {
        for stored in [
            "$sha1$4294967295$jtNX3nZ2$hBNaIXkt4wBI2o5rsi8KejSjNqIq",
            "$sha1$99999999999999999999$jtNX3nZ2$hBNaIXkt4wBI2o5rsi8KejSjNqIq",
            "$5$rounds=999999999$s$nEGbtphtlxsTfsWNST5XxNk7CJhitu6Lbujs0YxwBn4",
            "$6$rounds=1000001$abcdefgh$kO5QXlCzir.j5T6RBIJC.2csKa1z.yisyfDhYivi6J7beOUP0NpqUkIgHqwvJyjRJIjfeyzqhH7IzIRSUa7Yl/",
        ] {
            check(stored, PASSWORD_WITH_UMLAUTS, PasswordVerdict::Unusable(UnusableHash::TooManyRounds));
        }
    }

    /// Test vectors from passlib 1.7.4 and bcrypt 4.0. The first MySQL vector also appears in the MySQL manual. The
    /// WordPress vectors are from `openssl dgst -sha384 -hmac wp-sha384 -binary | base64 -w0` and glibc's `crypt(3)`.
    #[test]
    fn database_hashes_accept_only_the_right_password() {
        for (password, stored) in [
            ("password", "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="),
            ("password", "{SSHA}Ixeqctr6CgfwWvR7qi44j5Xc9vMxMjM0NTY3OA=="),
            ("password", "{MD5}X03MO1qnZdYdgyfeuILPmQ=="),
            ("password", "{SMD5}vch7nIlNpRaAWeAOv/uQdzEyMzQ="),
            ("password", "{CRYPT}abJnggxhB/yWI"),
            ("password", "{crypt}abJnggxhB/yWI"),
            ("password", "{ssha}Ixeqctr6CgfwWvR7qi44j5Xc9vMxMjM0NTY3OA=="),
            ("password", "{PKCS5S2}DQIXJU038u4P7FdsuFTY/+35bm41kfjZa57UrdxHp2Mu3qF2uy+ooD+jF5t1tb8J"),
            (
                PASSWORD_WITH_UMLAUTS,
                "{CRYPT}$6$rounds=1000$saltsalt$h76pzOPnGjc2id7rQ4EJ2ngHas2BkiJj4nEk87erZuOXqXoCrGHDwmAp7IaVH2gG19GoTRhEoxmZwi8TowhdH.",
            ),
            ("password", "$P$6abcdefghBdnOAcTo80p/1Y9Dg8kIb."),
            (PASSWORD_WITH_UMLAUTS, "$H$6abcdefghd7pwK.bRsE41kYmfhyNi1."),
            (PASSWORD_WITH_UMLAUTS, "$2b$04$abcdefghijklmnopqrstuuxxIcEPTPK76C9M86Ix8vlVerajunuJK"),
            ("password", "$2y$04$abcdefghijklmnopqrstuughE8Ev8uGFaUgY2cNEySvxngrb/Jzdm"),
            (
                "password",
                "$bcrypt-sha256$v=2,t=2b,r=4$abcdefghijklmnopqrstuu$6eeTxYH54oiZ0Z7.zjNaUH4ORExX7RG",
            ),
            (
                PASSWORD_WITH_UMLAUTS,
                "$bcrypt-sha256$2b,4$abcdefghijklmnopqrstuu$t3CeVtb4DsPbT6khErCNT2ivi4ujNNC",
            ),
            ("password", "$wp$2y$04$abcdefghijklmnopqrstuuvVcN26Qszf/bgHTEy5wqn1LFLMIFXUq"),
            (PASSWORD_WITH_UMLAUTS, "$wp$2y$04$abcdefghijklmnopqrstuuH8GIkaUKETI.K/hGlg0HKJtQPf4khP6"),
            ("\t password\n", "$wp$2y$04$abcdefghijklmnopqrstuuvVcN26Qszf/bgHTEy5wqn1LFLMIFXUq"),
            ("password", "5d2e19393cc5ef67"),
            ("a b\tc", "7cd2b5942be28759"),
            ("password", "*2470C0C06DEE42FD1618BB99005ADCA2EC9D1E19"),
            (PASSWORD_WITH_UMLAUTS, "*b0fe515cfdb2968fc9599c7f5eb69d6935ba6816"),
            ("password", "_J9.../0zaaJ21YkuNnM"),
            (PASSWORD_WITH_UMLAUTS, "_J9.../0zXJgvg0Li9gs"),
            ("xxxxxxxxxxxxxxxxxxxxxxxxxxxxxx", "_3...abcdh0aDLqwg2kg"),
            ("password", "$1$abcdefgh$G//4keteveJp0qb8z2DxG/"),
        ] {
            let verdict = |password: &str| check_database_password(stored, password.as_bytes());
            assert_eq!(verdict(password), PasswordVerdict::Match, "{stored}");
            for wrong in [format!("x{password}").as_str(), "", stored] {
                assert_eq!(verdict(wrong), PasswordVerdict::Mismatch, "{stored} {wrong}");
            }
        }
    }

    /// Unsupported schemes and corrupt hashes never match.
    #[test]
    fn unusable_database_hashes_report_the_reason() {
        use UnusableHash::{Malformed, TooManyRounds, UnsupportedScheme};
        for (stored, reason) in [
            ("password", UnsupportedScheme),
            ("{PKCS5S2}abc", Malformed),
            ("{PKCS5S2}DQIXJU038u4P7FdsuFTY/+35bm41kfjZ", Malformed),
            ("{FSHP1|8|4096}abc", UnsupportedScheme),
            ("{CLEARTEXT}password", UnsupportedScheme),
            ("$argon2id$v=19$m=8,t=1,p=1$YWJjZGVmZ2g$AAAA", UnsupportedScheme),
            ("S:74345525559B13C0FAE66956699C66E7F3A35F3EF34761F6E885C504D782", UnsupportedScheme),
            ("0x01004086CEB6", UnsupportedScheme),
            ("{SSHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=", Malformed),
            ("{SHA}", Malformed),
            ("{SHA}!!", Malformed),
            ("$2b$31$abcdefghijklmnopqrstuuxxIcEPTPK76C9M86Ix8vlVerajunuJK", TooManyRounds),
            ("$2b$04$short", Malformed),
            ("$2b$", Malformed),
            ("$bcrypt-sha256$", Malformed),
            ("$wp$2y$04$short", Malformed),
            ("$wp$P$6abcdefghBdnOAcTo80p/1Y9Dg8kIb.", UnsupportedScheme),
            ("$bcrypt-sha256$v=2,t=9z,r=4$a$b", Malformed),
            ("$P$", Malformed),
            ("$P$4abcdefghBdnOAcTo80p/1Y9Dg8kIb.", Malformed),
            ("$P$zabcdefghBdnOAcTo80p/1Y9Dg8kIb.", TooManyRounds),
            ("_zzzz/0zaaJ21YkuNnM0", TooManyRounds),
            ("_..../0zaaJ21YkuNnM0", Malformed),
        ] {
            let verdict = check_database_password(stored, b"password");
            assert_eq!(verdict, PasswordVerdict::Unusable(reason), "{stored}");
        }
        assert_eq!(check_database_password("", b""), PasswordVerdict::Mismatch);
    }

    #[test]
    fn an_empty_hash_matches_nothing() {
        check("", "", PasswordVerdict::Mismatch);
        check("", "password", PasswordVerdict::Mismatch);
    }

    #[test]
    fn overlong_or_nul_passwords_do_not_match() {
        check("abJnggxhB/yWI", "password\0", PasswordVerdict::Mismatch);
        check("abBUNZY4cR2mg", &"a".repeat(PASSWORD_BYTES_MAX), PasswordVerdict::Match);
        check("abBUNZY4cR2mg", &"a".repeat(PASSWORD_BYTES_MAX + 1), PasswordVerdict::Mismatch);
    }
}
