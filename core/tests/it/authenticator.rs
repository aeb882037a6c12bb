//! A simulated Ed25519 authenticator and browser, implemented from the Web Authentication Level 3 specification.

use data_encoding::BASE64URL_NOPAD;
use ring::signature::{Ed25519KeyPair, KeyPair as _};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

const FLAG_USER_PRESENT: u8 = 0x01;
const FLAG_USER_VERIFIED: u8 = 0x04;
const FLAG_BACKUP_ELIGIBLE: u8 = 0x08;
/// The flag for attested credential data.
const FLAG_ATTESTED_DATA: u8 = 0x40;

/// A simulated authenticator that holds one credential.
pub(crate) struct Authenticator {
    key: Ed25519KeyPair,
    id: Vec<u8>,
    /// The signature counter for the next response.
    pub(crate) counter: u32,
    /// Whether the authenticator performs user verification.
    pub(crate) verifies_user: bool,
    /// Whether the passkey declares that it may be synced.
    pub(crate) is_synced: bool,
    /// The origin of the requesting page.
    pub(crate) origin: String,
    pub(crate) user_handle: Option<String>,
    /// Text to prepend to the client data JSON.
    pub(crate) prefix: &'static str,
}

pub(crate) fn base64url(bytes: &[u8]) -> String {
    BASE64URL_NOPAD.encode(bytes)
}

/// Encodes a CBOR header for a length below 65536.
fn cbor_header(major: u8, length: usize) -> Vec<u8> {
    match u8::try_from(length) {
        Ok(length @ 0..24) => vec![major << 5 | length],
        Ok(length) => vec![major << 5 | 24, length],
        Err(_) => [&[major << 5 | 25][..], &u16::try_from(length).unwrap().to_be_bytes()].concat(),
    }
}

impl Authenticator {
    /// Creates an authenticator whose key is derived from `number`.
    pub(crate) fn new(number: u8) -> Self {
        let key = Ed25519KeyPair::from_seed_unchecked(&[number; 32]).unwrap();
        let origin = "https://portal.example.org".to_owned();
        Self {
            key,
            id: vec![number; 20],
            counter: 1,
            verifies_user: true,
            is_synced: false,
            origin,
            user_handle: None,
            prefix: "",
        }
    }

    fn client_data(&self, purpose: &str, challenge: &Value) -> Vec<u8> {
        let data = json!({
            "type": purpose, "challenge": challenge, "origin": self.origin, "crossOrigin": false,
        });
        format!("{}{data}", self.prefix).into_bytes()
    }

    fn data(&self, rp_id: &Value, flags: u8) -> Vec<u8> {
        let verified = if self.verifies_user { FLAG_USER_VERIFIED } else { 0 };
        let mut data = Sha256::digest(rp_id.as_str().unwrap()).to_vec();
        data.push(
            FLAG_USER_PRESENT | verified | flags | if self.is_synced { FLAG_BACKUP_ELIGIBLE } else { 0 },
        );
        data.extend(self.counter.to_be_bytes());
        data
    }

    /// Simulates `navigator.credentials.create`.
    pub(crate) fn create(&mut self, options: &Value) -> String {
        self.user_handle = options["user"]["id"].as_str().map(str::to_owned);
        let mut data = self.data(&options["rp"]["id"], FLAG_ATTESTED_DATA);
        data.extend([7; 16]);
        data.extend(u16::try_from(self.id.len()).unwrap().to_be_bytes());
        data.extend(&self.id);
        // The COSE key, as the CBOR map `{1: 1, 3: -8, -1: 6, -2: key}`.
        data.extend([0xa4, 0x01, 0x01, 0x03, 0x27, 0x20, 0x06, 0x21, 0x58, 0x20]);
        data.extend(self.key.public_key().as_ref());
        let mut object = b"\xa3cfmtdnonegattStmt\xa0hauthData".to_vec();
        object.extend(cbor_header(2, data.len()));
        object.extend(data);
        let client_data = self.client_data("webauthn.create", &options["challenge"]);
        self.counter += u32::from(self.counter > 0);
        json!({
            "id": base64url(&self.id), "rawId": base64url(&self.id), "type": "public-key",
            "response": {
                "clientDataJSON": base64url(&client_data), "attestationObject": base64url(&object), "transports": ["internal"],
            },
            "clientExtensionResults": { "credProps": { "rk": true } },
        })
        .to_string()
    }

    /// Simulates `navigator.credentials.get`.
    pub(crate) fn get(&mut self, options: &Value) -> String {
        let data = self.data(&options["rpId"], 0);
        let client_data = self.client_data("webauthn.get", &options["challenge"]);
        let signed = [&data[..], &Sha256::digest(&client_data)].concat();
        let signature = self.key.sign(&signed);
        self.counter += u32::from(self.counter > 0);
        json!({
            "id": base64url(&self.id), "rawId": base64url(&self.id), "type": "public-key",
            "response": {
                "clientDataJSON": base64url(&client_data), "authenticatorData": base64url(&data),
                "signature": base64url(signature.as_ref()), "userHandle": self.user_handle,
            },
        })
        .to_string()
    }
}
