//! A simulated U2F security key, implemented from "FIDO U2F Raw Message Formats".

use data_encoding::BASE64URL_NOPAD;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, KeyPair as _};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::authenticator::base64url;

/// The DER-encoded algorithm identifier for a P-256 public key.
const P256_ALGORITHM: &[u8] =
    b"\x30\x13\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07";
/// A test-only key pair in PKCS #8.
const KEY_PAIR: &str = "MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgB_osKoQIIJxnfC-lZ_ZLrxN7DdSIIdKDs6DFC97MZM-hRANCAAQXkYJAr42Q2I87kMna9xzUn5g_-Iuw-v0eUvJPp4xTQObLVJyVkftUxT87ml51SiY4S0cwbcKwuomSL4ViHNzs";
const HANDLE: [u8; 32] = [9; 32];

pub(crate) struct U2fKey {
    pair: EcdsaKeyPair,
    pub(crate) counter: u32,
    /// The origin of the requesting page.
    pub(crate) origin: String,
}

/// Encodes a short value in DER.
fn der(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
    let content = parts.concat();
    let length = u8::try_from(content.len()).unwrap();
    let head = if length < 128 { vec![tag, length] } else { vec![tag, 0x81, length] };
    [head, content].concat()
}

impl U2fKey {
    pub(crate) fn new() -> Self {
        let (algorithm, random) = (&ECDSA_P256_SHA256_ASN1_SIGNING, SystemRandom::new());
        let document = BASE64URL_NOPAD.decode(KEY_PAIR.as_bytes()).unwrap();
        let pair = EcdsaKeyPair::from_pkcs8(algorithm, &document, &random).unwrap();
        Self { pair, counter: 1, origin: "https://portal.example.org".to_owned() }
    }

    fn sign(&self, parts: &[&[u8]]) -> Vec<u8> {
        self.pair.sign(&SystemRandom::new(), &parts.concat()).unwrap().as_ref().to_vec()
    }

    fn client_data(&self, purpose: (&str, &str), challenge: &Value) -> Vec<u8> {
        json!({ purpose.0: purpose.1, "challenge": challenge, "origin": self.origin })
            .to_string()
            .into_bytes()
    }

    /// Returns a U2F registration response.
    pub(crate) fn register(&self, options: &Value) -> String {
        let public = self.pair.public_key().as_ref();
        let client = self.client_data(("typ", "navigator.id.finishEnrollment"), &options["challenge"]);
        let app_id_hash = Sha256::digest(options["appId"].as_str().unwrap());
        let signature = self.sign(&[&[0], &app_id_hash, &Sha256::digest(&client), &HANDLE, public]);
        let key = der(0x30, &[P256_ALGORITHM, &der(0x03, &[&[0], public])]);
        let (number, name) = (der(0x02, &[&[1]]), der(0x30, &[]));
        let certificate = der(0x30, &[&der(0x30, &[&number, &name, &name, &name, &name, &key])]);
        let length = u8::try_from(HANDLE.len()).unwrap();
        let message = [&[5][..], public, &[length], &HANDLE, &certificate, &signature].concat();
        json!({ "registrationData": base64url(&message), "clientData": base64url(&client) }).to_string()
    }

    /// Returns the user presence byte and the counter, then increments the counter.
    fn user_presence_and_counter_bytes(&mut self) -> Vec<u8> {
        let head = [&[1][..], &self.counter.to_be_bytes()].concat();
        self.counter = self.counter.wrapping_add(1);
        head
    }

    /// Returns a U2F authentication response.
    pub(crate) fn log_in(&mut self, options: &Value) -> String {
        let client = self.client_data(("typ", "navigator.id.getAssertion"), &options["challenge"]);
        let (head, application) =
            (self.user_presence_and_counter_bytes(), Sha256::digest(options["appId"].as_str().unwrap()));
        let signature = self.sign(&[&application, &head, &Sha256::digest(&client)]);
        json!({
            "keyHandle": options["keyHandle"], "clientData": base64url(&client), "signatureData": base64url(&[head, signature].concat()),
        })
        .to_string()
    }

    /// Returns a browser assertion that uses the `appid` extension.
    pub(crate) fn get(&mut self, options: &Value) -> String {
        let client = self.client_data(("type", "webauthn.get"), &options["challenge"]);
        let app_id_hash = Sha256::digest(options["extensions"]["appid"].as_str().unwrap());
        let data = [app_id_hash.to_vec(), self.user_presence_and_counter_bytes()].concat();
        let signature = self.sign(&[&data, &Sha256::digest(&client)]);
        let id = &options["allowCredentials"][0]["id"];
        json!({
            "id": id, "rawId": id, "type": "public-key", "clientExtensionResults": { "appid": true },
            "response": {
                "clientDataJSON": base64url(&client), "authenticatorData": base64url(&data), "signature": base64url(&signature),
            },
        })
        .to_string()
    }
}
