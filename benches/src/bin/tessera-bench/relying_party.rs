//! An OIDC client. It verifies ID tokens without the server's JOSE library.

use std::collections::BTreeMap;

use anyhow::{Context as _, anyhow, ensure};
use http::header::AUTHORIZATION;
use http::{Request, StatusCode};
use ring::digest::{SHA256, digest};
use ring::signature::{ECDSA_P256_SHA256_FIXED, UnparsedPublicKey};
use serde_json::Value;
use tessera_client::{
    ApplicationKind, Client, OidcChange, RemoveApplication, Secret, SetApplication, SigningAlgorithm,
};
use tessera_core::text::base64url;

use crate::browser::{Balancer, Browser};
use crate::setup::{PASSWORD, REALM};

const CLIENT_ID: &str = "tessera-bench";
/// Never contacted.
const REDIRECT_URI: &str = "https://bench.invalid/callback";

pub(crate) struct RelyingParty {
    issuer: String,
    secret: Secret,
    /// The P-256 points by key ID.
    keys: BTreeMap<String, Vec<u8>>,
}

impl RelyingParty {
    pub(crate) async fn register(admin: &Client) -> anyhow::Result<Self> {
        let (algorithm, redirect_uris) = (Some(SigningAlgorithm::Es256), Some(vec![REDIRECT_URI.to_owned()]));
        let change = SetApplication {
            name: CLIENT_ID.to_owned(),
            kind: Some(ApplicationKind::Oidc),
            realm: Some(REALM.to_owned()),
            oidc: OidcChange { algorithm, redirect_uris, ..OidcChange::default() },
            ..SetApplication::default()
        };
        let mut saved = admin.run(&change).await?;
        if !saved.created {
            // An interrupted run left it behind, and its secret is lost.
            Self::remove(admin).await?;
            saved = admin.run(&change).await?;
        }
        let discovery: Value = admin.fetch_text("/.well-known/openid-configuration", &[]).await?.parse()?;
        let key_set: Value = admin.fetch_text("/oidc/jwks", &[]).await?.parse()?;
        let mut keys = BTreeMap::new();
        for key in key_set.get("keys").and_then(Value::as_array).context("the key set has no keys")? {
            if text(key, "kty")? == "EC" {
                let point = [vec![4], decode(text(key, "x")?)?, decode(text(key, "y")?)?].concat();
                keys.insert(text(key, "kid")?.to_owned(), point);
            }
        }
        let secret = saved.secret.context("the application has no secret")?;
        Ok(Self { issuer: text(&discovery, "issuer")?.to_owned(), secret, keys })
    }

    pub(crate) async fn remove(admin: &Client) -> anyhow::Result<()> {
        admin.run(&RemoveApplication { name: CLIENT_ID.to_owned(), dry_run: false }).await?;
        Ok(())
    }

    /// Signs in with a new browser, in six requests.
    pub(crate) async fn sign_in(
        &self,
        nodes: &mut Balancer<'_>,
        login: &str,
        otp: &str,
    ) -> anyhow::Result<()> {
        let (state, nonce, verifier) = (random()?, random()?, random()?);
        let challenge = base64url::encode(digest(&SHA256, verifier.as_bytes()).as_ref());
        let client = format!("client_id={CLIENT_ID}&redirect_uri={REDIRECT_URI}");
        let url = format!(
            "/oidc/authorize?response_type=code&scope=openid+profile+email&{client}&state={state}&nonce={nonce}\
             &code_challenge={challenge}&code_challenge_method=S256"
        );
        let mut browser = Browser::default();
        let url = browser.fill_in(nodes, &url, &[("username", login), ("password", PASSWORD)]).await?;
        let url = browser.fill_in(nodes, &url, &[("otp", otp)]).await?;
        let (_, query) = url
            .split_once('?')
            .filter(|(uri, _)| *uri == REDIRECT_URI)
            .context("the OTP was not accepted")?;
        let returned: Value = form_urlencoded::parse(query.as_bytes()).collect();
        require(&returned, &[("state", &state), ("iss", &self.issuer)])?;

        let form = form_urlencoded::Serializer::new(client)
            .append_pair("client_secret", self.secret.expose())
            .append_pair("grant_type", "authorization_code")
            .append_pair("code", text(&returned, "code")?)
            .append_pair("code_verifier", &verifier)
            .finish();
        let reply = nodes.send(Request::post("/oidc/token"), form, StatusCode::OK).await?;
        let tokens: Value = serde_json::from_slice(reply.body())?;
        let claims = self.verify(text(&tokens, "id_token")?)?;
        require(&claims, &[("iss", &self.issuer), ("aud", CLIENT_ID), ("nonce", &nonce)])?;

        let request = Request::get("/oidc/userinfo")
            .header(AUTHORIZATION, format!("Bearer {}", text(&tokens, "access_token")?));
        let reply = nodes.send(request, String::new(), StatusCode::OK).await?;
        require(
            &serde_json::from_slice(reply.body())?,
            &[("sub", text(&claims, "sub")?), ("preferred_username", login)],
        )
    }

    fn verify(&self, token: &str) -> anyhow::Result<Value> {
        let (message, signature) = token.rsplit_once('.').context("malformed ID token")?;
        let (header, claims) = message.split_once('.').context("malformed ID token")?;
        let header: Value = serde_json::from_slice(&decode(header)?)?;
        require(&header, &[("alg", "ES256")])?;
        let point = self.keys.get(text(&header, "kid")?).context("the ID token's key is not published")?;
        let key = UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, point);
        ensure!(
            key.verify(message.as_bytes(), &decode(signature)?).is_ok(),
            "the ID token's signature is invalid"
        );
        Ok(serde_json::from_slice(&decode(claims)?)?)
    }
}

fn require(object: &Value, members: &[(&str, &str)]) -> anyhow::Result<()> {
    for (name, expected) in members {
        let found = text(object, name)?;
        ensure!(found == *expected, "`{name}` is {found}, expected {expected}");
    }
    Ok(())
}

fn text<'a>(object: &'a Value, name: &str) -> anyhow::Result<&'a str> {
    object.get(name).and_then(Value::as_str).with_context(|| format!("the reply has no `{name}`"))
}

fn decode(text: &str) -> anyhow::Result<Vec<u8>> {
    base64url::decode(text).context("invalid base64url")
}

fn random() -> anyhow::Result<String> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| anyhow!("failed to get random bytes: {error}"))?;
    Ok(base64url::encode(&bytes))
}
