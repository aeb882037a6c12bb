//! Password hashing for local administrators (argon2id, PHC string format).

use argon2::Argon2;
use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use tessera_core::secret::SecretText;

#[derive(Debug, thiserror::Error)]
#[error("argon2id failed")]
pub(crate) struct HashError(#[source] argon2::password_hash::Error);

/// Hashes a password with a fresh salt and the library's default parameters (19 MiB, two passes, one lane: OWASP's
/// recommendation). Deliberately slow.
pub(crate) fn hash(password: &SecretText) -> Result<SecretText, HashError> {
    let hash: PasswordHash =
        Argon2::default().hash_password(password.expose().as_bytes()).map_err(HashError)?;
    Ok(SecretText::new(hash.to_string()))
}

/// Verifies a password against a hash. An invalid hash, such as the `*` of a passwordless admin, never matches.
///
/// The hash's parameters are trusted: the cluster has either chosen or validated them.
pub(crate) fn verify(hash: &SecretText, password: &SecretText) -> bool {
    PasswordHash::new(hash.expose())
        .is_ok_and(|hash| Argon2::default().verify_password(password.expose().as_bytes(), &hash).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hash_accepts_only_its_password() {
        let stored = hash(&"geheim".into()).unwrap();
        assert!(stored.expose().starts_with("$argon2id$v=19$"), "{}", stored.expose());
        assert!(verify(&stored, &"geheim".into()));
        assert!(!verify(&stored, &"geheim ".into()));
        assert!(!verify(&stored, &"".into()));
    }

    #[test]
    fn hashes_are_salted() {
        assert_ne!(hash(&"geheim".into()).unwrap(), hash(&"geheim".into()).unwrap());
    }

    /// Test vector from the argon2 reference implementation (test.c, argon2id, version 19).
    #[test]
    fn accepts_reference_test_vector() {
        let stored = "$argon2id$v=19$m=256,t=2,p=1$c29tZXNhbHQ$nf65EOgLrQMR/uIPnA4rEsF5h7TKyQwu9U1bMCHGi/4";
        assert!(verify(&stored.into(), &"password".into()));
        assert!(!verify(&stored.into(), &"passwort".into()));
    }

    #[test]
    fn invalid_hash_never_matches() {
        for stored in
            ["", "*", "geheim", "$argon2id$", "$5$saltsalt$gOjOtoMpVhru2uyjeJSEc/JaLQWOXMNmlOnj6T4AtC."]
        {
            assert!(!verify(&stored.into(), &"geheim".into()), "{stored}");
        }
    }
}
