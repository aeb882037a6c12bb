//! A relying party, written from RFC 6749, 7515, 7518 and 7636. It shares no JOSE code with the server.

use data_encoding::{BASE64, BASE64URL_NOPAD};
use http::header::AUTHORIZATION;
use http::{Request, StatusCode};
use ring::signature::{
    ECDSA_P256_SHA256_FIXED, RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents, UnparsedPublicKey,
};
use serde_json::Value;

use super::browser::{ISSUER, encode, merge};
use crate::server::{Admin, Server, TestResponse, form_request};

/// The example of RFC 7636, appendix B.
pub(crate) const VERIFIER: &str = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
pub(crate) const CHALLENGE: &str = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM";
pub(crate) const WITHOUT_PKCE: &str = "code_challenge&code_challenge_method";
pub(crate) const STATE: &str = "af0ifjsldkj";
pub(crate) const NONCE: &str = "n-0S6_WzA2Mj";

/// Methods take `changes` to a valid request; see [`merge`].
#[derive(Clone, Debug)]
pub(crate) struct Client {
    pub(crate) id: String,
    pub(crate) secret: Option<String>,
}

impl Client {
    pub(crate) fn without_secret(id: &str) -> Self {
        Self { id: id.to_owned(), secret: None }
    }

    /// Returns the form for `/system/setApplication`.
    pub(crate) fn registration(&self, changes: &str) -> String {
        let (id, uri) = (&self.id, self.redirect_uri());
        merge(
            &format!(
                "name={id}&type=oidc&algorithm=ES256&claim_groups=*&claim_email=true&redirect_uris={uri}&logout_uris={uri}/bye"
            ),
            changes,
        )
    }

    /// Sets the public URL and adds the application.
    pub(crate) async fn register(admin: &Admin<'_>, id: &str, changes: &str) -> Self {
        admin.post("/system/setConfig", &format!("selfservice.url={ISSUER}")).await.value();
        let client = Self::without_secret(id);
        let saved = admin.post("/system/setApplication", &client.registration(changes)).await.value();
        Self { secret: saved["secret"].as_str().map(str::to_owned), ..client }
    }

    pub(crate) fn redirect_uri(&self) -> String {
        format!("https://{}.example.com/cb", self.id)
    }

    pub(crate) fn url(&self, changes: &str) -> String {
        let query = format!(
            "response_type=code&scope=openid&client_id={}&redirect_uri={}&state={STATE}&nonce={NONCE}\
             &code_challenge={CHALLENGE}&code_challenge_method=S256",
            self.id,
            self.redirect_uri()
        );
        format!("/oidc/authorize?{}", merge(&query, changes))
    }

    /// Returns a token request with `client_secret_post`.
    pub(crate) fn token_form(&self, code: &str, changes: &str) -> String {
        let form = format!(
            "grant_type=authorization_code&code={}&redirect_uri={}&code_verifier={VERIFIER}&client_id={}&client_secret={}",
            encode(code),
            self.redirect_uri(),
            self.id,
            encode(self.secret.as_deref().unwrap_or_default())
        );
        merge(&form, changes)
    }

    /// Uses `client_secret_basic` if the client has a secret.
    pub(crate) async fn redeem(&self, node: &Server, code: &str, changes: &str) -> TestResponse {
        let (mut request, mut form) = (form_request("/oidc/token"), self.token_form(code, ""));
        if let Some(secret) = &self.secret {
            let pair = format!("{}:{}", encode(&self.id), encode(secret));
            request = request.header(AUTHORIZATION, format!("Basic {}", BASE64.encode(pair.as_bytes())));
            form = merge(&form, "client_id&client_secret");
        }
        Box::pin(node.send(request.body(merge(&form, changes).into()).unwrap())).await
    }

    pub(crate) async fn refresh(&self, node: &Server, token: &str) -> TestResponse {
        let changes =
            format!("grant_type=refresh_token&refresh_token={token}&code&redirect_uri&code_verifier");
        self.redeem(node, "", &changes).await
    }

    /// Redeems a code and validates the ID token as section 3.1.3.7 of the Core specification requires.
    pub(crate) async fn tokens(&self, node: &Server, code: &str) -> Tokens {
        let tokens = Tokens::read(&self.redeem(node, code, "").await);
        assert!(is_signed(&tokens.id_token, &node.get("/oidc/jwks").await.json()));
        assert_eq!([&tokens.claims["iss"], &tokens.claims["aud"]], [ISSUER, self.id.as_str()]);
        tokens
    }
}

#[derive(Debug)]
pub(crate) struct Tokens {
    pub(crate) access_token: String,
    pub(crate) id_token: String,
    /// Empty if there is none.
    pub(crate) refresh_token: String,
    pub(crate) header: Value,
    pub(crate) claims: Value,
}

impl Tokens {
    #[track_caller]
    pub(crate) fn read(reply: &TestResponse) -> Self {
        assert_eq!(reply.status, StatusCode::OK, "{}", reply.text());
        let json = reply.json();
        let [access_token, id_token] =
            ["access_token", "id_token"].map(|name| json[name].as_str().unwrap().to_owned());
        let refresh_token = json["refresh_token"].as_str().unwrap_or_default().to_owned();
        Self {
            refresh_token,
            header: segment(&id_token, 0),
            claims: segment(&id_token, 1),
            access_token,
            id_token,
        }
    }

    pub(crate) async fn are_valid(&self, node: &Server) -> bool {
        let reply = userinfo(node, &self.access_token).await;
        let is_rejected =
            reply.status == 401 && reply.header("www-authenticate").contains("error=\"invalid_token\"");
        assert!(is_rejected || reply.json()["sub"] == self.claims["sub"], "{reply:?}");
        !is_rejected
    }
}

pub(crate) async fn userinfo(node: &Server, token: &str) -> TestResponse {
    let request = Request::get("/oidc/userinfo").header(AUTHORIZATION, format!("Bearer {token}"));
    Box::pin(node.send(request.body("".into()).unwrap())).await
}

fn decode(text: &str) -> Vec<u8> {
    BASE64URL_NOPAD.decode(text.as_bytes()).unwrap()
}

fn segment(jwt: &str, index: usize) -> Value {
    serde_json::from_slice(&decode(jwt.split('.').nth(index).unwrap())).unwrap()
}

pub(crate) fn is_signed(jwt: &str, jwks: &Value) -> bool {
    let (header, (message, signature)) = (segment(jwt, 0), jwt.rsplit_once('.').unwrap());
    let Some(key) = jwks["keys"].as_array().unwrap().iter().find(|key| key["kid"] == header["kid"]) else {
        return false;
    };
    let number = |name: &str| decode(key[name].as_str().unwrap());
    let result = if header["alg"] == "RS256" {
        assert_eq!(key["kty"], "RSA");
        let key = RsaPublicKeyComponents { n: number("n"), e: number("e") };
        key.verify(&RSA_PKCS1_2048_8192_SHA256, message.as_bytes(), &decode(signature))
    } else {
        assert_eq!([&header["alg"], &key["kty"], &key["crv"]], ["ES256", "EC", "P-256"]);
        let point = [vec![4], number("x"), number("y")].concat();
        UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, point).verify(message.as_bytes(), &decode(signature))
    };
    result.is_ok()
}

impl TestResponse {
    /// Asserts an error of the token endpoint (RFC 6749, section 5.2).
    #[track_caller]
    pub(crate) fn assert_token_error(&self, error: &str, case: &str) {
        let has_status = self.status == 400 || (self.status == 401 && error == "invalid_client");
        assert!(
            has_status && self.json()["error"] == error,
            "{case}: expected {error}, got {}",
            self.summary()
        );
    }
}
