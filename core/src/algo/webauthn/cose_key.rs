//! Credential public keys (COSE, RFC 9053) and signature verification.

use ring::signature::{
    ECDSA_P256_SHA256_ASN1, ED25519, RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents, UnparsedPublicKey,
};

use super::WebauthnError;
use super::cbor::{Item, Malformed, Reader};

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
    pub fn from_cose_key(cose_key: &[u8]) -> Option<Self> {
        Key::read(&mut Reader::new(cose_key)).ok().map(|key| key.algorithm)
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

#[derive(Clone, Copy, Debug)]
pub(super) struct Key<'a> {
    algorithm: Algorithm,
    /// The x and y coordinates for ECDSA, the key and an empty slice for Ed25519, or the modulus and exponent for RSA.
    parts: [&'a [u8]; 2],
}

#[derive(Default)]
struct CoseFields<'a> {
    kind: Option<i64>,
    algorithm: Option<i64>,
    curve: Option<i64>,
    modulus: Option<&'a [u8]>,
    first: Option<&'a [u8]>,
    y_coordinate: Option<&'a [u8]>,
}

impl<'a> CoseFields<'a> {
    fn read(reader: &mut Reader<'a>) -> Result<Self, Malformed> {
        let mut members = Self::default();
        for _ in 0..reader.map()? {
            match (reader.read_item()?, reader.read_item()?) {
                (Item::Integer(1), Item::Integer(kind)) => members.kind = Some(kind),
                (Item::Integer(3), Item::Integer(algorithm)) => members.algorithm = Some(algorithm),
                (Item::Integer(-1), Item::Integer(curve)) => members.curve = Some(curve),
                (Item::Integer(-1), Item::Bytes(modulus)) => members.modulus = Some(modulus),
                (Item::Integer(-2), Item::Bytes(first)) => members.first = Some(first),
                (Item::Integer(-3), Item::Bytes(second)) => members.y_coordinate = Some(second),
                // Keys contain no nested structures.
                (_, Item::Array(_) | Item::Map(_)) | (Item::Array(_) | Item::Map(_), _) => {
                    return Err(Malformed);
                }
                _ => {}
            }
        }
        Ok(members)
    }
}

impl<'a> Key<'a> {
    pub(super) fn read(reader: &mut Reader<'a>) -> Result<Self, WebauthnError> {
        let CoseFields { kind, algorithm, curve, modulus, first, y_coordinate: second } =
            CoseFields::read(reader)?;
        let (algorithm, parts) = match (kind, algorithm, curve) {
            (Some(2), Some(-7), Some(1)) => (Algorithm::Es256, [first, second]),
            (Some(1), Some(-8), Some(6)) => (Algorithm::EdDsa, [first, Some(&[][..])]),
            (Some(3), Some(-257), None) => (Algorithm::Rs256, [modulus, first]),
            _ => return Err(WebauthnError::UnsupportedAlgorithm),
        };
        let [Some(one), Some(other)] = parts else { return Err(WebauthnError::UnsupportedAlgorithm) };
        Ok(Self { algorithm, parts: [one, other] })
    }

    #[must_use]
    pub(super) const fn algorithm(&self) -> Algorithm {
        self.algorithm
    }

    #[must_use]
    pub(super) fn verify(&self, message: &[u8], signature: &[u8]) -> bool {
        let [one, other] = self.parts;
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
