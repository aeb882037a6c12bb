//! Signatures of subscription files: RSA PKCS #1 v1.5 with SHA-256.

use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{SubjectPublicKeyInfoDer, alg_id};
use x509_parser::prelude::FromDer as _;
use x509_parser::x509::SubjectPublicKeyInfo;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no PEM-encoded RSA public key found (-----BEGIN PUBLIC KEY-----)")]
pub(crate) struct NoPublicKey;

/// Returns true if the signature is valid for any of the keys.
pub(crate) fn verify(public_keys: &str, message: &[u8], signature: &[u8]) -> Result<bool, NoPublicKey> {
    let keys: Vec<SubjectPublicKeyInfoDer<'_>> =
        SubjectPublicKeyInfoDer::pem_slice_iter(public_keys.as_bytes())
            .collect::<Result<_, _>>()
            .map_err(|_| NoPublicKey)?;
    if keys.is_empty() {
        return Err(NoPublicKey);
    }
    let algorithms = crate::tls::crypto_provider().signature_verification_algorithms;
    let rsa = algorithms.all.iter().find(|alg| alg.signature_alg_id() == alg_id::RSA_PKCS1_SHA256);
    for key in &keys {
        let (_, parsed) = SubjectPublicKeyInfo::from_der(key).map_err(|_| NoPublicKey)?;
        let bits = &parsed.subject_public_key.data;
        if rsa.is_some_and(|rsa| rsa.verify_signature(bits, message, signature).is_ok()) {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Generated with `openssl genrsa 2048` and `openssl rsa -pubout`.
    const PUBLIC_KEY: &str = "\
    -----BEGIN PUBLIC KEY-----\n\
    MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEA6jnNrr9OxNhr7Gn0iCvY\n\
    4WffYWimbcs36MfvwVzjn3lO2wPbPw6FiMsR+KFjXbsctNBUIrdzZdrWUVSW9rrL\n\
    rT7BZHNrHTnxfj3kVj862RV2PUJe3TF1BhONxLtDF+CSvhtqRUqPmHCo9yj7CzQi\n\
    Bz1dEOEu1MoeJtDVgYRT4lhuwy+eteMPDXBZg0fKAOKvFhe17W7PHt7raNYQ9spr\n\
    jd8i6C/c0NPz+kBvUB3o+k5McuBpB1KdYNLh8JeWk9VsFbljdxZodja+7CbqK/Rv\n\
    xe3jZCj87sCWmqh2qkPSXHR3whRE0CLuAmF5bmo12YkSvsPeqFlzOosDbo0+rVNk\n\
    hwIDAQAB\n\
    -----END PUBLIC KEY-----";
    /// `printf 'comment=a\\nissuer=b\\n' | openssl dgst -sha256 -sign`, in hex.
    const SIGNATURE: &str = "\
    702563434a3398487988c1099794472a5dc19a9f465b57883653fb66579e67534dcaea914a5f59d715c169a900bebfed1603\
    f6cc3bfcfc39565b47329b222bc0ef641c94defc54afa58491b6142de5b26c6bb336c1396c72699090f12c7d18f0f0c26b24\
    c2101203c7c45df1b80b92cd1ecd0bf6b9acd1cc986e9b9d49b8f823a7d248ccc1e069895463234e3d68229219dd7330786a\
    752a2fc8e4aa08a09f76b37c2b5410ec7b03dd5fc3042ee31acb26e4b1ced2ab4de0db359d4e8875bad1abaa27c19c045ae7\
    2d78cdb8a1f354bcc035d2605f524dd85922686415e8a45ac37deebb0c79393a927a9af4998460f8b1b13287947dbd082c42\
    da275c10892a";

    #[test]
    fn verifies_signature_against_message_and_key() {
        let signature: Vec<u8> = (0..SIGNATURE.len())
            .step_by(2)
            .map(|at| u8::from_str_radix(&SIGNATURE[at..at + 2], 16).unwrap())
            .collect();
        let message = b"comment=a\nissuer=b\n";
        assert_eq!(verify(PUBLIC_KEY, message, &signature), Ok(true));
        assert_eq!(verify(PUBLIC_KEY, b"comment=a\nissuer=c\n", &signature), Ok(false));
        assert_eq!(verify(PUBLIC_KEY, message, b""), Ok(false));
        assert_eq!(verify("no key", message, &signature), Err(NoPublicKey));
    }
}
