//! Generates the RSA keys that sign push requests and ID tokens.

use data_encoding::BASE64;
use getrandom::SysRng;
use rsa::PrivateKey;
use rsa::pkcs8::EncodePrivateKey as _;
use tessera_core::secret::SecretText;
use zeroize::Zeroizing;

/// RSA key size. Signatures are fast to verify in the app, and a longer key would only enlarge QR codes and requests.
const KEY_BITS: usize = 2048;

#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    #[error("failed to generate an RSA key")]
    GenerationFailed(#[from] rsa::Error),
    #[error("failed to encode the new RSA key")]
    Encode(#[from] rsa::pkcs8::Error),
}

/// Generates an RSA key as PKCS#8. May take a few seconds.
pub fn generate() -> Result<Zeroizing<Vec<u8>>, KeyError> {
    Ok(PrivateKey::new(&mut SysRng, KEY_BITS)?.to_pkcs8_der()?.to_bytes())
}

pub(crate) fn generate_base64() -> Result<SecretText, KeyError> {
    Ok(SecretText::new(BASE64.encode(&generate()?)))
}

#[cfg(test)]
mod tests {
    use tessera_core::algo::rsa::{SigningKey, is_usable_phone_key};

    use super::*;

    #[test]
    fn generated_key_can_sign() {
        let generated = generate_base64().unwrap();
        let key = SigningKey::read(&BASE64.decode(generated.expose().as_bytes()).unwrap()).unwrap();
        assert_eq!(key.sign("text"), key.sign("text"));
        assert_ne!(key.sign("text"), key.sign("texts"));
        // The PKCS#1 public key is not a valid phone key.
        assert!(!is_usable_phone_key(&key.encoded_public_key()));
    }
}
