//! The server's key pair for signing and key agreement.

use curve25519_dalek::edwards::CompressedEdwardsY;
use curve25519_dalek::montgomery::MontgomeryPoint;
use ring::signature::{ED25519, Ed25519KeyPair, UnparsedPublicKey};
use sha2::{Digest as _, Sha512};
use zeroize::Zeroizing;

use super::PhoneError;

/// One of the server's key pairs, identified by a partition number. Phones store the public key, so it must not change.
#[derive(derive_more::Debug)]
#[debug("ServerKey")]
pub struct ServerKey {
    pair: Ed25519KeyPair,
    public: [u8; 32],
    /// The X25519 private key: the first half of the seed's hash, clamped on use (RFC 8032 section 5.1.5).
    x25519_secret: Zeroizing<[u8; 32]>,
}

impl ServerKey {
    pub fn new(seed: &[u8; 32]) -> Result<Self, PhoneError> {
        let pair = Ed25519KeyPair::from_seed_unchecked(seed).map_err(|_| PhoneError::Key)?;
        let public =
            ring::signature::KeyPair::public_key(&pair).as_ref().try_into().map_err(|_| PhoneError::Key)?;
        let hash = Zeroizing::new(<[u8; 64]>::from(Sha512::digest(seed)));
        let scalar = hash.first_chunk::<32>().copied().ok_or(PhoneError::Key)?;
        Ok(Self { pair, public, x25519_secret: Zeroizing::new(scalar) })
    }

    #[must_use]
    pub const fn public_key(&self) -> &[u8; 32] {
        &self.public
    }

    /// Signs `message` with Ed25519.
    #[must_use]
    pub fn sign(&self, message: &[u8]) -> Vec<u8> {
        self.pair.sign(message).as_ref().to_vec()
    }

    /// Computes the shared secret for an X25519 public key.
    pub(super) fn shared_secret(&self, public: &[u8; 32]) -> Result<Zeroizing<[u8; 32]>, PhoneError> {
        x25519(*self.x25519_secret, public)
    }
}

/// Performs X25519 (RFC 7748). Rejects low-order public keys, which yield a predictable secret.
pub(super) fn x25519(secret: [u8; 32], public: &[u8; 32]) -> Result<Zeroizing<[u8; 32]>, PhoneError> {
    let shared = Zeroizing::new(MontgomeryPoint(*public).mul_clamped(secret).to_bytes());
    if shared.iter().all(|byte| *byte == 0) { Err(PhoneError::Key) } else { Ok(shared) }
}

/// Derives the X25519 public key from a private key.
pub(super) fn derive_public_key(secret: [u8; 32]) -> [u8; 32] {
    MontgomeryPoint::mul_base_clamped(secret).to_bytes()
}

/// Converts an Ed25519 public key to X25519.
pub(super) fn to_x25519(public: &[u8; 32]) -> Result<[u8; 32], PhoneError> {
    let point = CompressedEdwardsY(*public).decompress().ok_or(PhoneError::Key)?;
    Ok(point.to_montgomery().to_bytes())
}

/// Verifies an Ed25519 signature.
pub(super) fn verify_signature(public: &[u8; 32], message: &[u8], signature: &[u8]) -> bool {
    UnparsedPublicKey::new(&ED25519, public).verify(message, signature).is_ok()
}
