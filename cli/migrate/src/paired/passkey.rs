//! Stores a WebAuthn credential in the form of Tessera's `fido2` tokens.
//!
//! No user handle is stored, so Tessera accepts the one that the old server gave the authenticator. The handle is not
//! signed; the credential ID and the public key identify the token.

use serde_json::{Map, Value};
use tessera_core::algo::webauthn::Algorithm;
use tessera_core::decide::migration::source::SourceToken;
use tessera_core::record::CREDENTIAL_ID;
use tessera_core::text::base64url;

pub(super) const CREDENTIAL_KEY: &str = "fido2_credential";

pub(super) struct Passkey {
    pub(super) id: Vec<u8>,
    /// The COSE key.
    pub(super) public_key: Vec<u8>,
    pub(super) rp_id: String,
    /// The last accepted signature counter.
    pub(super) counter: u64,
    /// Other fields of the credential, under LinOTP's names. Logins must not change them.
    pub(super) details: Map<String, Value>,
}

impl Passkey {
    pub(super) fn store(self, token: &mut SourceToken) -> Result<(), String> {
        let Self { id, public_key, rp_id, counter, mut details } = self;
        if id.is_empty() || rp_id.is_empty() {
            return Err("the passkey has no credential ID or relying party ID".to_owned());
        }
        let repaired = with_p256_curve(&public_key);
        let (algorithm, public_key) = std::iter::once(public_key)
            .chain(repaired)
            .find_map(|key| Some((Algorithm::from_cose_key(&key)?, key)))
            .ok_or("the passkey's algorithm is not ES256, EdDSA or RS256")?;
        let id = base64url::encode(&id);
        details.retain(|_, value| !value.is_null());
        details.insert("credential_id".into(), id.as_str().into());
        details.insert("public_key".into(), base64url::encode(&public_key).into());
        details.insert("public_key_algorithm".into(), algorithm.number().into());
        details.insert("rp_id".into(), rp_id.as_str().into());
        token.info.insert(CREDENTIAL_KEY.into(), Value::Object(details).to_string().into());
        token.info.insert(CREDENTIAL_ID.into(), id.into());
        token.info.insert("rp_id".into(), rp_id.into());
        token.info.insert("phase".into(), "authentication".into());
        token.usage.next_counter = counter.saturating_add(1);
        Ok(())
    }
}

/// Adds the missing curve to a COSE key that has only four fields. privacyIDEA stored the keys of some U2F devices that
/// way.
fn with_p256_curve(key: &[u8]) -> Option<Vec<u8>> {
    const MAP_OF_FOUR: &[u8] = &[0xa4];
    const MAP_OF_FIVE_STARTING_WITH_P256: &[u8] = &[0xa5, 0x20, 0x01];
    Some([MAP_OF_FIVE_STARTING_WITH_P256, key.strip_prefix(MAP_OF_FOUR)?].concat())
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;

    /// The labels and values are those of RFC 9053: key type 2 is EC2, -7 is ES256 and -35 is ES384.
    #[test]
    fn only_keys_that_tessera_can_verify_are_migrated() {
        let point = format!("215820{0}225820{0}", "11".repeat(32));
        for (head, is_supported) in
            [("a5010203262001", true), ("a401020326", true), ("a501020338222002", false)]
        {
            let public_key = HEXLOWER.decode(format!("{head}{point}").as_bytes()).unwrap();
            let passkey = Passkey {
                id: vec![1],
                public_key,
                rp_id: "example.com".into(),
                counter: 7,
                details: Map::new(),
            };
            assert_eq!(passkey.store(&mut SourceToken::default()).is_ok(), is_supported, "{head}");
        }
    }
}
