use serde_json::{Value, json};
use tessera_core::secret::{KeyId, hmac_sha256};
use tessera_core::text::base64url::encode;
use tessera_core::time::UnixMillis;

use super::*;

fn keyring() -> Keyring {
    Keyring::new(KeyId(1), &[7; 32])
}

fn key(id: &str, algorithm: SigningAlgorithm) -> SigningKeyV1 {
    let new = generate(algorithm).unwrap();
    let private_key = keyring().seal(Purpose::SigningKey, id, &new.private_key, [1; 12]).unwrap();
    SigningKeyV1 {
        id: id.into(),
        algorithm,
        public_key: new.public_key,
        private_key,
        signs_from: UnixMillis(0),
    }
}

#[test]
fn expired_tokens_verify_but_forged_ones_do_not() {
    let keys = [
        key("a", SigningAlgorithm::Rs256),
        key("b", SigningAlgorithm::Es256),
        key("c", SigningAlgorithm::Es256),
    ];
    let claims = json!({ "sub": "alice", "aud": "wiki", "exp": 1 });
    let part = |value: Value| encode(value.to_string().as_bytes());
    for signing in &keys {
        let token = sign(signing, &keyring(), &claims).unwrap();
        assert_eq!(verify::<Value>(&keys, &token).as_ref(), Some(&claims));
        let parts: Vec<&str> = token.split('.').collect();
        let message = |alg: &str| format!("{}.{}", part(json!({ "alg": alg, "kid": signing.id })), parts[1]);
        let mac = hmac_sha256(&signing.public_key, &[message("HS256").as_bytes()]);
        for forged in [
            format!("{}.{}.{}", parts[0], part(json!({ "sub": "bob", "exp": 1 })), parts[2]),
            format!("{}.{}.", parts[0], parts[1]),
            format!("{}.", message("none")),
            format!("{}.{}", message("HS256"), encode(&mac)),
            sign(&key(&signing.id, SigningAlgorithm::Es256), &keyring(), &claims).unwrap(),
            sign(&key("unknown", SigningAlgorithm::Es256), &keyring(), &claims).unwrap(),
            String::new(),
        ] {
            assert_eq!(verify::<Value>(&keys, &forged), None, "{forged}");
        }
    }
}
