//! Simulates the privacyIDEA Authenticator app, which polls for pending logins and signs confirmations.

use std::sync::Arc;
use std::time::SystemTime;

use anyhow::{Context as _, Result, ensure};
use data_encoding::{BASE32, BASE64};
use getrandom::SysRng;
use jiff::Timestamp;
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair};
use rsa::PrivateKey;
use rsa::pkcs8::{EncodePrivateKey as _, EncodePublicKey as _};
use serde_json::Value;
use tessera_client::{CheckRequest, InitRequest, Method, Secret, Verdict};

use crate::test_client::TestClient;

const RSA_KEY_BITS: usize = 2048;
const PATH: &str = "/ttype/push";
const PIN: &str = "1234";
/// A placeholder callback URL. The simulated phone polls the nodes directly and never uses it.
const URL: &str = "https://otp.example.com/ttype/push";

/// A simulated phone with one push token.
#[derive(Clone, Debug)]
pub struct Phone {
    pub serial: String,
    key: Arc<RsaKeyPair>,
}

/// Enrolls and pairs `count` phones. They share one key because key generation is slow.
pub async fn enroll_phones(client: &TestClient, count: usize) -> Result<Vec<Phone>> {
    for (scope, action) in [
        ("enrollment", "push_app=privacyidea".to_owned()),
        (
            "authentication",
            format!(
                "push_confirmation=plain, pushtoken_pairing_callback_url={URL}, pushtoken_challenge_callback_url={URL}"
            ),
        ),
    ] {
        let conditions = [("realm", "*"), ("user", "*"), ("client", "*"), ("active", "True")];
        let policy = [("name", scope), ("scope", scope), ("action", action.as_str())];
        client.client().call(Method::Post, "/system/setPolicy", &[&policy[..], &conditions].concat()).await?;
    }
    let private_key = PrivateKey::new(&mut SysRng, RSA_KEY_BITS)?;
    let key =
        RsaKeyPair::from_pkcs8(private_key.to_pkcs8_der()?.as_bytes()).ok().context("invalid RSA key")?;
    let key = Arc::new(key);
    let public = BASE64.encode(private_key.to_public_key().to_public_key_der()?.as_bytes());
    let mut phones = Vec::new();
    for number in 0..count {
        let phone = Phone { serial: format!("PHONE{number:03}"), key: Arc::clone(&key) };
        phone.pair(client, &public).await.with_context(|| format!("{} is not paired", phone.serial))?;
        phones.push(phone);
    }
    Ok(phones)
}

impl Phone {
    async fn pair(&self, client: &TestClient, public: &str) -> Result<()> {
        let request = InitRequest {
            token_type: "push".to_owned(),
            serial: Some(self.serial.clone()),
            pin: Some(Secret::new(PIN)),
            ..InitRequest::default()
        };
        let created = client.client().init_token(&request).await?;
        let url = created.pairing_url.context("the response has no pairing URL")?;
        let credential =
            url.expose().split(['?', '&']).find_map(|part| part.strip_prefix("enrollment_credential="));
        let params = [
            ("serial", self.serial.as_str()),
            ("enrollment_credential", credential.context("the pairing URL has no credential")?),
            ("fbtoken", "no_firebase_token"),
            ("pubkey", public),
        ];
        let reply = client.client().call(Method::Post, PATH, &params).await?;
        ensure!(is_true(&reply), "{reply}");
        Ok(())
    }

    fn sign(&self, text: &str) -> String {
        let mut signature = vec![0; self.key.public().modulus_len()];
        // If signing fails, the server rejects the request and the test fails.
        let _ = self.key.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), text.as_bytes(), &mut signature);
        BASE32.encode(&signature)
    }

    /// Starts a login with the PIN and returns its transaction ID. `label` distinguishes it from other logins.
    pub async fn start_login(&self, client: &TestClient, label: &str) -> Option<String> {
        let request =
            CheckRequest { data: Some(label.to_owned()), ..CheckRequest::serial(&*self.serial, PIN) };
        match client.client().check_s(&request).await {
            Ok(Verdict::Challenge(challenge)) => Some(challenge.transaction_id),
            Ok(_) | Err(_) => None,
        }
    }

    /// Polls for pending logins and returns their prompt texts and nonces.
    pub async fn pending_logins(&self, client: &TestClient) -> Vec<(String, String)> {
        let now = Timestamp::try_from(SystemTime::now()).unwrap_or_default();
        let now = now.strftime("%Y-%m-%dT%H:%M:%S.%6fZ").to_string();
        let signature = self.sign(&format!("{}|{now}", self.serial));
        let params = [("serial", self.serial.as_str()), ("timestamp", &now), ("signature", &signature)];
        let Ok(reply) = client.client().call(Method::Get, PATH, &params).await else { return Vec::new() };
        let listed = reply.pointer("/result/value").and_then(Value::as_array);
        let text = |one: &Value, name: &str| Some(one.get(name)?.as_str()?.to_owned());
        let logins = listed.into_iter().flatten();
        logins.filter_map(|one| Some((text(one, "question")?, text(one, "nonce")?))).collect()
    }

    /// Confirms a login. Returns true if the server accepted the confirmation.
    pub async fn confirm(&self, client: &TestClient, nonce: &str) -> bool {
        let signature = self.sign(&format!("{nonce}|{}", self.serial));
        let params = [("serial", self.serial.as_str()), ("nonce", nonce), ("signature", &signature)];
        client.client().call(Method::Post, PATH, &params).await.is_ok_and(|reply| is_true(&reply))
    }
}

fn is_true(reply: &Value) -> bool {
    reply.pointer("/result/value") == Some(&Value::Bool(true))
}
