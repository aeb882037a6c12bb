//! Credential public keys (COSE, RFC 9053) and signature verification.

use ciborium::Value;
use ring::signature::{
    ECDSA_P256_SHA256_ASN1, ED25519, RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents, UnparsedPublicKey,
};

use super::{CborMap, WebauthnError};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Algorithm {
    /// ECDSA with P-256 and SHA-256.
    Es256,
    /// Ed25519.
    EdDsa,
    /// RSASSA-PKCS1-v1_5 with SHA-256, for Windows Hello.
    Rs256,
}

impl Algorithm {
    /// Returns the algorithm of a COSE key, or `None` if the key is malformed or not supported.
    #[must_use]
    pub fn from_cose_key(mut cose_key: &[u8]) -> Option<Self> {
        Key::read(&mut cose_key).ok().map(|key| key.algorithm)
    }

    /// All algorithms, in order of preference.
    pub const ALL: [Self; 3] = [Self::Es256, Self::EdDsa, Self::Rs256];

    #[must_use]
    pub const fn number(self) -> i64 {
        match self {
            Self::Es256 => -7,
            Self::EdDsa => -8,
            Self::Rs256 => -257,
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Key {
    pub(super) algorithm: Algorithm,
    /// The x and y coordinates for ECDSA, the key and an empty slice for Ed25519, or the modulus and exponent for RSA.
    parts: [Vec<u8>; 2],
}

impl Key {
    /// Consumes a key from the start of `bytes`.
    pub(super) fn read(bytes: &mut &[u8]) -> Result<Self, WebauthnError> {
        let mut fields = CborMap::read(bytes).ok_or(WebauthnError::MalformedData)?;
        let [kind, algorithm, curve_or_modulus, first, second] =
            [1, 3, -1, -2, -3].map(|label| fields.take(label));
        let number = |field: &Option<Value>| Some(i128::from(field.as_ref()?.as_integer()?));
        let part = |field: Option<Value>| field?.into_bytes().ok();
        let (algorithm, parts) = match (number(&kind), number(&algorithm), number(&curve_or_modulus)) {
            (Some(2), Some(-7), Some(1)) => (Algorithm::Es256, [part(first), part(second)]),
            (Some(1), Some(-8), Some(6)) => (Algorithm::EdDsa, [part(first), Some(Vec::new())]),
            (Some(3), Some(-257), None) => (Algorithm::Rs256, [part(curve_or_modulus), part(first)]),
            _ => return Err(WebauthnError::UnsupportedAlgorithm),
        };
        let [Some(one), Some(other)] = parts else { return Err(WebauthnError::UnsupportedAlgorithm) };
        Ok(Self { algorithm, parts: [one, other] })
    }

    #[must_use]
    pub(super) fn verify(&self, message: &[u8], signature: &[u8]) -> bool {
        let [one, other] = self.parts.each_ref().map(Vec::as_slice);
        let verified = match self.algorithm {
            Algorithm::Es256 => {
                let point = [&[4], one, other].concat();
                UnparsedPublicKey::new(&ECDSA_P256_SHA256_ASN1, point).verify(message, signature)
            }
            Algorithm::EdDsa => UnparsedPublicKey::new(&ED25519, one).verify(message, signature),
            Algorithm::Rs256 => {
                let key = RsaPublicKeyComponents { n: one, e: other };
                key.verify(&RSA_PKCS1_2048_8192_SHA256, message, signature)
            }
        };
        verified.is_ok()
    }
}
