//! PBKDF2 (RFC 8018 section 5.2).

use sha1::Sha1;
use sha2::{Sha256, Sha512};
use zeroize::Zeroizing;

use super::HashAlgorithm;

/// Iteration limit, so that an untrusted file cannot occupy a node for more than a few seconds.
pub const ITERATIONS_MAX: u32 = 1_000_000;

/// Maximum key length in bytes.
pub const LENGTH_MAX: usize = 1024;

/// Derives a key. Caps `length` at [`LENGTH_MAX`] and `iterations` at [`ITERATIONS_MAX`].
#[must_use]
pub fn derive(
    hash: HashAlgorithm,
    password: &[u8],
    salt: &[u8],
    iterations: u32,
    length: usize,
) -> Zeroizing<Vec<u8>> {
    let (mut key, iterations) =
        (Zeroizing::new(vec![0; length.min(LENGTH_MAX)]), iterations.min(ITERATIONS_MAX));
    match hash {
        HashAlgorithm::Sha1 => pbkdf2::pbkdf2_hmac::<Sha1>(password, salt, iterations, &mut key),
        HashAlgorithm::Sha256 => pbkdf2::pbkdf2_hmac::<Sha256>(password, salt, iterations, &mut key),
        HashAlgorithm::Sha512 => pbkdf2::pbkdf2_hmac::<Sha512>(password, salt, iterations, &mut key),
    }
    key
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;

    #[test]
    fn matches_rfc_6070_vectors() {
        for (iterations, key) in [
            (1, "0c60c80f961f0e71f3a9b524af6012062fe037a6"),
            (2, "ea6c014dc72d6f8ccd1ed92ace1d41f0d8de8957"),
            (4096, "4b007901b765489abead49d926f721d065a429c1"),
        ] {
            assert_eq!(
                HEXLOWER.encode(&derive(HashAlgorithm::Sha1, b"password", b"salt", iterations, 20)),
                key
            );
        }
        let long = derive(
            HashAlgorithm::Sha1,
            b"passwordPASSWORDpassword",
            b"saltSALTsaltSALTsaltSALTsaltSALTsalt",
            4096,
            25,
        );
        assert_eq!(HEXLOWER.encode(&long), "3d2eec4fe41c849b80c8d83662c0e44a8b291a964cf2f07038");
        let short = derive(HashAlgorithm::Sha1, b"pass\0word", b"sa\0lt", 4096, 16);
        assert_eq!(HEXLOWER.encode(&short), "56fa6aa75548099dcc37d7f03425e0c3");
    }

    /// The expected value comes from Python's `hashlib.pbkdf2_hmac`.
    #[test]
    fn sha512_matches_python() {
        let expected = "e1d9c16aa681708a45f5c7c4e215ceb66e011a2e9f0040713f18aefdb866d53c";
        assert_eq!(HEXLOWER.encode(&derive(HashAlgorithm::Sha512, b"password", b"salt", 2, 32)), expected);
    }

    /// The expected value comes from Python's `hashlib.pbkdf2_hmac`.
    #[test]
    fn sha256_matches_python() {
        let key = derive(HashAlgorithm::Sha256, b"weakpw", &[1, 2, 3, 4], 10_000, 32);
        let expected = "7557a591e4e4e448130f0f01266c34f0f37690f322522026c90e089847eac915";
        assert_eq!(HEXLOWER.encode(&key), expected);
    }
}
