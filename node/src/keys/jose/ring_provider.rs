//! Lets `jsonwebtoken` use ring, which signs in constant time.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use jsonwebtoken::crypto::{CryptoProvider, JwtSigner, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::{Error, ErrorKind};
use jsonwebtoken::signature::{self, Signer, Verifier};
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey};
use ring::digest::{Digest, SHA256, digest};
use ring::error::KeyRejected;
use ring::rand::SystemRandom;
use ring::signature::{
    ECDSA_P256_SHA256_FIXED, ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, RSA_PKCS1_2048_8192_SHA256,
    RSA_PKCS1_SHA256, RsaKeyPair, UnparsedPublicKey, VerificationAlgorithm,
};
use x509_parser::prelude::FromDer as _;
use x509_parser::public_key::RSAPublicKey;

static PROVIDER: CryptoProvider = CryptoProvider {
    signer_factory: signer,
    verifier_factory: verifier,
    key_utils: KeyUtils {
        rsa_pub_components_from_public_key: rsa_components,
        // The library's placeholders for these would panic.
        rsa_pub_components_from_private_key: |_| unsupported(),
        ec_pub_components_from_private_key: |_, _| unsupported(),
        ed_pub_components_from_private_key: |_, _| unsupported(),
        compute_digest: |_, _| unsupported(),
    },
};

/// Must precede any use of a key. Later calls have no effect.
pub(super) fn install() {
    let _ = PROVIDER.install_default();
}

fn unsupported<T>() -> Result<T, Error> {
    Err(ErrorKind::UnsupportedAlgorithm.into())
}

fn rsa_components(der: &[u8]) -> Result<(Vec<u8>, Vec<u8>), Error> {
    let (_, key) = RSAPublicKey::from_der(der).map_err(|_| ErrorKind::InvalidKeyFormat)?;
    // DER integers are signed, but those of a JWK must have no leading zero.
    let unsigned = |bytes: &[u8]| bytes.strip_prefix(&[0]).unwrap_or(bytes).to_vec();
    Ok((unsigned(key.modulus), unsigned(key.exponent)))
}

pub(super) fn parse_ecdsa(pkcs8: &[u8]) -> Result<EcdsaKeyPair, KeyRejected> {
    EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, pkcs8, &SystemRandom::new())
}

struct Parsed<K> {
    source: Digest,
    pair: K,
}

/// The library passes a key's bytes for every signature. Parsing them is slow, so the last result is kept.
fn parse_cached<K>(
    cache: &ArcSwapOption<Parsed<K>>,
    key: &EncodingKey,
    parse: fn(&[u8]) -> Result<K, KeyRejected>,
) -> Result<Arc<Parsed<K>>, Error> {
    let source = digest(&SHA256, key.as_bytes());
    if let Some(parsed) = cache.load_full().filter(|parsed| parsed.source.as_ref() == source.as_ref()) {
        return Ok(parsed);
    }
    let pair = parse(key.as_bytes()).map_err(|_| ErrorKind::InvalidKeyFormat)?;
    let parsed = Arc::new(Parsed { source, pair });
    cache.store(Some(Arc::clone(&parsed)));
    Ok(parsed)
}

enum PrivateKey {
    Rsa(Arc<Parsed<RsaKeyPair>>),
    Ecdsa(Arc<Parsed<EcdsaKeyPair>>),
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "the library defines the signature")]
fn signer(algorithm: &Algorithm, key: &EncodingKey) -> Result<Box<dyn JwtSigner>, Error> {
    static RSA: ArcSwapOption<Parsed<RsaKeyPair>> = ArcSwapOption::const_empty();
    static ECDSA: ArcSwapOption<Parsed<EcdsaKeyPair>> = ArcSwapOption::const_empty();
    if *algorithm == Algorithm::RS256 {
        Ok(Box::new(PrivateKey::Rsa(parse_cached(&RSA, key, RsaKeyPair::from_pkcs8)?)))
    } else if *algorithm == Algorithm::ES256 {
        Ok(Box::new(PrivateKey::Ecdsa(parse_cached(&ECDSA, key, parse_ecdsa)?)))
    } else {
        unsupported()
    }
}

impl Signer<Vec<u8>> for PrivateKey {
    fn try_sign(&self, message: &[u8]) -> Result<Vec<u8>, signature::Error> {
        let random = SystemRandom::new();
        let result = match self {
            Self::Rsa(key) => {
                let mut bytes = vec![0; key.pair.public().modulus_len()];
                key.pair.sign(&RSA_PKCS1_SHA256, &random, message, &mut bytes).map(|()| bytes)
            }
            Self::Ecdsa(key) => key.pair.sign(&random, message).map(|bytes| bytes.as_ref().to_vec()),
        };
        result.map_err(|_| signature::Error::new())
    }
}

impl JwtSigner for PrivateKey {
    fn algorithm(&self) -> Algorithm {
        match self {
            Self::Rsa(_) => Algorithm::RS256,
            Self::Ecdsa(_) => Algorithm::ES256,
        }
    }
}

struct PublicKey(Algorithm, UnparsedPublicKey<Vec<u8>>);

#[expect(clippy::trivially_copy_pass_by_ref, reason = "the library defines the signature")]
fn verifier(algorithm: &Algorithm, key: &DecodingKey) -> Result<Box<dyn JwtVerifier>, Error> {
    let scheme: &'static dyn VerificationAlgorithm = if *algorithm == Algorithm::RS256 {
        &RSA_PKCS1_2048_8192_SHA256
    } else if *algorithm == Algorithm::ES256 {
        &ECDSA_P256_SHA256_FIXED
    } else {
        return unsupported();
    };
    Ok(Box::new(PublicKey(*algorithm, UnparsedPublicKey::new(scheme, key.try_get_as_bytes()?.to_vec()))))
}

impl Verifier<Vec<u8>> for PublicKey {
    fn verify(&self, message: &[u8], bytes: &Vec<u8>) -> Result<(), signature::Error> {
        self.1.verify(message, bytes).map_err(|_| signature::Error::new())
    }
}

impl JwtVerifier for PublicKey {
    fn algorithm(&self) -> Algorithm {
        self.0
    }
}
