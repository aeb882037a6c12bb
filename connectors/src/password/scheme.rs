//! Identifies the scheme of a stored hash. Validation is separate from verification, so that a whole table can be
//! inspected without computing a slow hash.

use argon2::Argon2;
use argon2::password_hash::PasswordVerifier as _;
use argon2::password_hash::phc::PasswordHash;
use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;
use tessera_core::algo::foreign_hash::CryptScheme;
use tessera_core::named_enum;

use super::{
    UnusableHash, bcrypt_scheme, des_crypt, is_hex, ldap_style, md5_crypt, mysql, phpass, sha1_crypt,
    sha2_crypt,
};

/// The format versions of ownCloud and Nextcloud, and the label of the `slapd` module.
const WRAPPERS: [&str; 4] = ["1|", "2|", "3|", "{ARGON2}"];

const MARKERS: [(&str, Scheme); 10] = [
    (md5_crypt::MARKER, Scheme::Md5Crypt),
    (sha1_crypt::MARKER, Scheme::Sha1Crypt),
    (sha2_crypt::MARKER_256, Scheme::Sha256Crypt),
    (sha2_crypt::MARKER_512, Scheme::Sha512Crypt),
    ("$argon2id$", Scheme::Argon2),
    ("$argon2i$", Scheme::Argon2),
    ("$argon2d$", Scheme::Argon2),
    ("$pbkdf2$", Scheme::Pbkdf2),
    ("$pbkdf2-sha256$", Scheme::Pbkdf2),
    ("$pbkdf2-sha512$", Scheme::Pbkdf2),
];

/// Where a hash is stored, which determines the schemes that it may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HashSource {
    File,
    Database,
}

impl HashSource {
    pub(super) fn strip_wrapper(self, stored: &str) -> &str {
        if self == Self::File {
            return stored;
        }
        let stored = stored.trim();
        let inner = WRAPPERS.iter().find_map(|wrapper| stored.strip_prefix(wrapper));
        inner.or_else(|| ldap_style::strip_crypt(stored)).unwrap_or(stored).trim()
    }

    /// Checks that a hash without a wrapper is supported and well-formed, and that its cost is bounded.
    pub(super) fn validate(self, hash: &str) -> Result<Scheme, UnusableHash> {
        if matches!(hash, "x" | "*") {
            return Err(UnusableHash::Shadowed);
        }
        let scheme =
            Scheme::identify(hash).filter(|scheme| self == Self::Database || scheme.is_used_in_files());
        let scheme = scheme.ok_or(UnusableHash::UnsupportedScheme)?;
        scheme.validate(hash).map(|()| scheme)
    }
}

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(super) enum Scheme {
        Argon2 = "Argon2",
        Bcrypt = "bcrypt",
        BsdiCrypt = "BSDi crypt",
        DesCrypt = "DES crypt",
        /// Unsalted, as in OTRS.
        HexSha256 = "hex SHA-256",
        LdapStyle = "LDAP-style",
        Md5Crypt = "md5-crypt",
        MySql = "MySQL",
        Pbkdf2 = "PBKDF2",
        Phpass = "phpass",
        Sha1Crypt = "sha1-crypt",
        Sha256Crypt = "sha256-crypt",
        Sha512Crypt = "sha512-crypt",
    }
}

impl Scheme {
    pub(super) fn identify(hash: &str) -> Option<Self> {
        let marked = MARKERS.into_iter().map(|(marker, scheme)| (hash.starts_with(marker), scheme));
        let others = [
            (bcrypt_scheme::recognizes(hash), Self::Bcrypt),
            (phpass::recognizes(hash), Self::Phpass),
            (ldap_style::recognizes(hash), Self::LdapStyle),
            (mysql::recognizes(hash), Self::MySql),
            (des_crypt::recognizes(hash), Self::DesCrypt),
            (des_crypt::recognizes_extended(hash), Self::BsdiCrypt),
            (is_hex(hash, 64), Self::HexSha256),
        ];
        marked.chain(others).find_map(|(is_match, scheme)| is_match.then_some(scheme))
    }

    pub(super) const fn has_prefix(self) -> bool {
        !matches!(self, Self::BsdiCrypt | Self::DesCrypt | Self::HexSha256 | Self::MySql)
    }

    const fn is_used_in_files(self) -> bool {
        matches!(
            self,
            Self::Bcrypt
                | Self::DesCrypt
                | Self::Md5Crypt
                | Self::Sha1Crypt
                | Self::Sha256Crypt
                | Self::Sha512Crypt
        )
    }

    fn validate(self, hash: &str) -> Result<(), UnusableHash> {
        let rest = after_marker(hash);
        match self {
            Self::Argon2 | Self::Pbkdf2 => CryptScheme::parse(hash).map(drop).map_err(UnusableHash::from),
            Self::Bcrypt => bcrypt_scheme::Hash::parse(hash).map(drop),
            Self::BsdiCrypt => des_crypt::parse_extended(hash).map(drop),
            Self::DesCrypt | Self::HexSha256 | Self::MySql => Ok(()),
            Self::LdapStyle => ldap_style::Hash::parse(hash).map(drop),
            Self::Md5Crypt => md5_crypt::parse(rest).map(drop),
            Self::Phpass => phpass::parse(hash).map(drop),
            Self::Sha1Crypt => sha1_crypt::parse(rest).map(drop),
            Self::Sha256Crypt => sha2_crypt::parse(rest, sha2_crypt::CHECKSUM_LENGTH_256).map(drop),
            Self::Sha512Crypt => sha2_crypt::parse(rest, sha2_crypt::CHECKSUM_LENGTH_512).map(drop),
        }
    }

    pub(super) fn verify(self, hash: &str, password: &[u8]) -> Result<bool, UnusableHash> {
        let rest = after_marker(hash);
        let is_same = |computed: String| is_equal(&computed, hash);
        match self {
            Self::Argon2 | Self::Pbkdf2 => verify_derived_key(hash, password),
            Self::Bcrypt => bcrypt_scheme::Hash::parse(hash)?.verify(password),
            Self::BsdiCrypt => des_crypt::hash_extended_with_stored_params(hash, password).map(is_same),
            Self::DesCrypt => des_crypt::hash_with_stored_params(hash, password).map(is_same),
            Self::HexSha256 => {
                Ok(is_equal(&HEXLOWER.encode(&Sha256::digest(password)), &hash.to_ascii_lowercase()))
            }
            Self::LdapStyle => Ok(ldap_style::Hash::parse(hash)?.verify(password)),
            Self::Md5Crypt => md5_crypt::hash_with_stored_params(rest, password).map(is_same),
            Self::MySql => Ok(mysql::hash_with_stored_scheme(hash, password)
                .is_some_and(|computed| is_equal(&computed, &hash.to_ascii_uppercase()))),
            Self::Phpass => phpass::hash_with_stored_params(hash, password).map(is_same),
            Self::Sha1Crypt => sha1_crypt::hash_with_stored_params(rest, password).map(is_same),
            Self::Sha256Crypt => sha2_crypt::sha256_with_stored_params(rest, password).map(is_same),
            Self::Sha512Crypt => sha2_crypt::sha512_with_stored_params(rest, password).map(is_same),
        }
    }
}

fn verify_derived_key(hash: &str, password: &[u8]) -> Result<bool, UnusableHash> {
    if let CryptScheme::Pbkdf2(parsed) = CryptScheme::parse(hash)? {
        return Ok(parsed.verify(password));
    }
    let parsed = PasswordHash::new(hash).map_err(|_| UnusableHash::Malformed)?;
    Ok(Argon2::default().verify_password(password, &parsed).is_ok())
}

fn after_marker(hash: &str) -> &str {
    hash.splitn(3, '$').nth(2).unwrap_or_default()
}

fn is_equal(left: &str, right: &str) -> bool {
    left.as_bytes().ct_eq(right.as_bytes()).into()
}
