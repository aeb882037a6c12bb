//! Simulated phone apps for `qr` and `push` tokens, implemented from the format descriptions.

use aes::Aes128;
use ctr::Ctr128BE;
use ctr::cipher::{KeyIvInit as _, StreamCipher as _};
use curve25519_dalek::edwards::CompressedEdwardsY;
use curve25519_dalek::montgomery::MontgomeryPoint;
use data_encoding::{BASE32, BASE64, BASE64URL_NOPAD};
use eax::aead::{Aead as _, KeyInit as _, Payload};
use eax::{Eax, Nonce};
use ring::signature::{Ed25519KeyPair, KeyPair as _, RSA_PKCS1_SHA256};
use sha2::{Digest as _, Sha256, Sha512};
use tessera_core::secret::hmac_sha256;

/// A fixed value in place of the phone's random ephemeral key.
const EPHEMERAL_KEY: [u8; 32] = [0x42; 32];

fn read(url: &str, action: &str) -> Vec<u8> {
    BASE64URL_NOPAD.decode(url.strip_prefix(&format!("lseqr://{action}/")).unwrap().as_bytes()).unwrap()
}

/// Derives the key and the nonce (or counter block) from a shared secret.
fn derive_key_and_nonce(shared: &[u8]) -> ([u8; 16], [u8; 16]) {
    let hash = Sha256::digest(shared);
    (hash[..16].try_into().unwrap(), hash[16..].try_into().unwrap())
}

/// Builds the response to a pairing URL by encrypting the phone's key to the server's public key.
fn pairing_response(url: &str, inner: impl FnOnce(&[u8]) -> Vec<u8>) -> String {
    let data = read(url, "pair");
    assert_eq!(data[0], 2, "version");
    let server = CompressedEdwardsY(data[10..42].try_into().unwrap()).decompress().unwrap().to_montgomery();
    let serial = data[42..].split(|byte| *byte == 0).next().unwrap();
    let (key, nonce) = derive_key_and_nonce(&server.mul_clamped(EPHEMERAL_KEY).to_bytes());
    let head = [&[1][..], &data[6..10]].concat();
    let payload = Payload { msg: &inner(serial), aad: &head };
    let sealed = Eax::<Aes128>::new(&key.into()).encrypt(&Nonce::from(nonce), payload).unwrap();
    let point = MontgomeryPoint::mul_base_clamped(EPHEMERAL_KEY).to_bytes();
    BASE64URL_NOPAD.encode(&[&head[..], &point, &sealed].concat())
}

pub(crate) struct QrPhone(pub(crate) [u8; 32]);

impl QrPhone {
    pub(crate) fn pair(&self, url: &str) -> String {
        let public = MontgomeryPoint::mul_base_clamped(self.0).to_bytes();
        pairing_response(url, |serial| [&[2, 7, 0, 0, 0][..], &public, serial, &[0, 0]].concat())
    }

    /// Returns the displayed message, the signature and the displayed code.
    pub(crate) fn read(&self, url: &str, digits: u32) -> (String, String, String) {
        let raw = read(url, "chal");
        let (head, point) = (&raw[..5], MontgomeryPoint(raw[5..37].try_into().unwrap()));
        let first = Sha256::digest(point.mul_clamped(self.0).to_bytes());
        let (mac_key, nonce) = derive_key_and_nonce(&first);
        let key: [u8; 16] = first[..16].try_into().unwrap();
        let payload = Payload { msg: &raw[37..], aad: head };
        let plain = Eax::<Aes128>::new(&key.into()).decrypt(&Nonce::from(nonce), payload).unwrap();
        let signed = if plain[1] & 0x08 == 0 { 0 } else { 32 };
        let message = plain[10 + signed..].split(|byte| *byte == 0).next().unwrap();
        let answer = hmac_sha256(&mac_key, &[&nonce, &plain]);
        let from = usize::from(answer[31] & 15);
        let number = u32::from_be_bytes(answer[from..from + 4].try_into().unwrap()) & 0x7fff_ffff;
        let width = usize::try_from(digits).unwrap();
        let code = format!("{:0width$}", u64::from(number) % 10_u64.pow(digits));
        (String::from_utf8(message.to_vec()).unwrap(), BASE64URL_NOPAD.encode(&answer), code)
    }
}

/// A phone with LinOTP's app for push tokens.
pub(crate) struct PushPhone(pub(crate) [u8; 32]);

impl PushPhone {
    fn key(&self) -> Ed25519KeyPair {
        Ed25519KeyPair::from_seed_unchecked(&self.0).unwrap()
    }

    pub(crate) fn pair(&self, url: &str, address: &str) -> String {
        let key = self.key();
        pairing_response(url, |serial| {
            let texts = [serial, &[0, 0], address.as_bytes(), &[0]].concat();
            let inner = [&[4, 9, 0, 0, 0][..], key.public_key().as_ref(), &texts].concat();
            [&inner, key.sign(&inner).as_ref()].concat()
        })
    }

    /// Signs the user's decision on a push request.
    pub(crate) fn decide(&self, url: &str, decision: &str) -> String {
        let raw = read(url, "push");
        let (body, server_signature) = raw.split_at(raw.len() - 64);
        let secret: [u8; 32] = Sha512::digest(self.0)[..32].try_into().unwrap();
        let point = MontgomeryPoint(body[5..37].try_into().unwrap());
        let (key, counter) = derive_key_and_nonce(&point.mul_clamped(secret).to_bytes());
        let mut plain = body[37..].to_vec();
        Ctr128BE::<Aes128>::new(&key.into(), &counter.into()).apply_keystream(&mut plain);
        let signed = [&[2][..], decision.as_bytes(), &[0], server_signature, &plain].concat();
        BASE64URL_NOPAD.encode(self.key().sign(&signed).as_ref())
    }
}

/// A test-only private key for the privacyIDEA Authenticator.
const SECRET: &str = "MIIEvAIBADANBgkqhkiG9w0BAQEFAASCBKYwggSiAgEAAoIBAQCQAAPAAAYAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAC7IAIEQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAPplAgMBAAECggEAH84RBfg7Wwak+VsGpPlbBqT5Wwak+VsGpPlbBqT5Wwak+VsGpPlbBqT5Wwak+VsGpPlbBqT5Wwak+VsGpPlbBqT5Wwak+VsGpPlbBqT5Wwak+VsGpPlbBqT5Wwak+VsGpPlbBqT5Wwak+VsGpPlbBqT5Wwak+VsGpPlbBqT5W6uh7yUPXvChD17woQ9e8KEPXvChD17woQ9e8KEPXvChD17woQ9e8KEPXvChD17woQ9e8KEPXvChD17woQ9e8KEPXvChD17woQ9e8KEPXvChD17woQ9e8KEPXvChD17woQ9e8KEPXvChD17woQ9e8KEPXvChD17woQ9e8KEPXvDXgQKBgQDAAAMAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAADoQKBgQDAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAARQKBgAOe/G9/kIBvf5CAb3+QgG9/kIBvf5CAb3+QgG9/kIBvf5CAb3+QgG9/kIBvf5CAb3+QgG9/kIBvf5CAb3+QgG9/kIBvf5CAb3+QgG9/kIBvf5CAb3+QgG9/kIBvf5CAb3+QgG9/kIBvf5CAb3+QgG9/kIBvf5CAb3+QgG9/kICBAoGAYV0fpoRZe6aEWXumhFl7poRZe6aEWXumhFl7poRZe6aEWXumhFl7poRZe6aEWXumhFl7poRZe6aEWXumhFl7poRZe6aEWXumhFl7poRZe6aEWXumhFl7poRZe6aEWXumhFl7poRZe6aEWXumhFl7poRZe6aEWXumhFl7poRZe8kCgYB5eiRQTeCaCW1X8jBZoGAe8y55m9mb3p3N5YaphtdUz7qngR11xWGjtWaFCygEwIQh4GpPMLLCMmFMb5BF36dQUgDG2F4PuACL9QSN2KNgIUf62tXX/E1YiHkgKThLPywJBDP/Jam9H2VV2hrG+WjnTTKWJCv1kFxHKnaf9u28lQ==";
pub(crate) const PUBLIC_KEY: &str = "MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAkAADwAAGAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAuyACBEAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAD6ZQIDAQAB";

/// Signs `text` with the test key.
pub(crate) fn sign_text(text: &str) -> String {
    let key = ring::rsa::KeyPair::from_pkcs8(&BASE64.decode(SECRET.as_bytes()).unwrap()).unwrap();
    let mut signature = vec![0; key.public().modulus_len()];
    let random = ring::rand::SystemRandom::new();
    key.sign(&RSA_PKCS1_SHA256, &random, text.as_bytes(), &mut signature).unwrap();
    BASE32.encode(&signature)
}
