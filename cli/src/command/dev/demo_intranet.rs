//! A web application that signs its users in with OpenID Connect, so that the demo has a sign-in to click.
//!
//! It keeps no session, and only shows what the cluster says about the user.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::Context as _;
use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Router, response};
use data_encoding::{BASE64URL_NOPAD, HEXLOWER_PERMISSIVE as HEX};
use maud::{DOCTYPE, Html, html};
use reqwest::header::CONTENT_TYPE;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};
use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;
use tessera_node::keys::entropy;
use tokio::net::TcpListener;

pub(super) const CLIENT_ID: &str = "demo-intranet";
/// A public client may use any port of `localhost`.
pub(super) const REDIRECT_URI: &str = "http://localhost/callback";
const PREFERRED_PORT: u16 = 7780;
/// A demo user with an authenticator app.
const USER: &str = "carla";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

type Page = (StatusCode, response::Html<String>);

struct Intranet {
    issuer: String,
    redirect_uri: String,
    totp_seed: Vec<u8>,
    /// Derives each sign-in's PKCE verifier from its `state`, so that nothing needs storing.
    verifier_key: [u8; 32],
    http: reqwest::Client,
}

#[derive(Deserialize)]
struct Tokens {
    access_token: String,
    id_token: String,
}

#[derive(Deserialize)]
struct UserInfo {
    preferred_username: String,
    name: Option<String>,
    #[serde(default)]
    groups: Vec<String>,
}

/// Serves the application until the runtime ends, and returns its URL.
pub(super) async fn start(issuer: String, totp_seed: &str) -> anyhow::Result<String> {
    let listener = match TcpListener::bind((Ipv4Addr::LOCALHOST, PREFERRED_PORT)).await {
        Ok(listener) => listener,
        Err(_) => TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?,
    };
    let url = format!("http://localhost:{}", listener.local_addr()?.port());
    let http = reqwest::Client::builder().tls_backend_preconfigured(tessera_client::tls_config(None, false)?);
    let intranet = Intranet {
        issuer,
        redirect_uri: format!("{url}/callback"),
        totp_seed: HEX.decode(totp_seed.as_bytes()).context("dev.json contains an invalid seed")?,
        verifier_key: entropy::bytes()?,
        http: http.timeout(REQUEST_TIMEOUT).no_proxy().build()?,
    };
    let routes = Router::new().route("/", get(home)).route("/callback", get(callback));
    tokio::spawn(axum::serve(listener, routes.with_state(Arc::new(intranet))).into_future());
    Ok(url)
}

async fn home(State(intranet): State<Arc<Intranet>>) -> Page {
    page(intranet.instructions())
}

async fn callback(State(intranet): State<Arc<Intranet>>, RawQuery(query): RawQuery) -> Page {
    page(intranet.welcome(&query.unwrap_or_default()).await)
}

fn page(content: anyhow::Result<Html>) -> Page {
    let (status, content) = match content {
        Ok(content) => (StatusCode::OK, content),
        Err(error) => (
            StatusCode::BAD_REQUEST,
            html! { p { "The sign-in failed: " (format!("{error:#}")) } p { a href="/" { "Try again" } } },
        ),
    };
    let document = html! {
        (DOCTYPE)
        html lang="en" {
            meta charset="utf-8";
            meta name="viewport" content="width=device-width";
            title { "Demo intranet" }
            body style="font: 1.1rem/1.5 system-ui; max-width: 36rem; margin: 4rem auto; padding: 0 1rem" {
                h1 { "Demo intranet" }
                (content)
            }
        }
    };
    (status, response::Html(document.into_string()))
}

fn form(pairs: &[(&str, &str)]) -> String {
    form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish()
}

async fn fetch<T: DeserializeOwned>(request: reqwest::RequestBuilder) -> anyhow::Result<T> {
    Ok(serde_json::from_slice(&request.send().await?.error_for_status()?.bytes().await?)?)
}

impl Intranet {
    fn verifier(&self, state: &str) -> String {
        BASE64URL_NOPAD.encode(&Sha256::new().chain_update(state).chain_update(self.verifier_key).finalize())
    }

    fn instructions(&self) -> anyhow::Result<Html> {
        let state = BASE64URL_NOPAD.encode(&entropy::bytes::<16>()?);
        let query = form(&[
            ("client_id", CLIENT_ID),
            ("redirect_uri", &self.redirect_uri),
            ("response_type", "code"),
            ("scope", "openid profile groups"),
            ("state", &state),
            ("code_challenge", &BASE64URL_NOPAD.encode(&Sha256::digest(self.verifier(&state)))),
            ("code_challenge_method", "S256"),
        ]);
        // The demo's own first login may have used the current code.
        let next_step = SystemTime::UNIX_EPOCH.elapsed()?.as_secs() / 30 + 1;
        let code = Hotp::new(&self.totp_seed, HashAlgorithm::Sha1, 6)?.code(next_step);
        Ok(html! {
            p { "This application admits the group " b { "staff" } ", and lets Tessera sign its users in." }
            p {
                "Sign in as " b { (USER) } " with the password " b { "demo" } ". Her phone shows the code "
                b #code { (code.as_str()) } ". Each code works once, and this page has a new one every 30 seconds."
            }
            p { a href={ (self.issuer) "/oidc/authorize?" (query) } target="_blank" { "Sign in with Tessera" } }
        })
    }

    async fn welcome(&self, query: &str) -> anyhow::Result<Html> {
        let parameters: BTreeMap<_, _> = form_urlencoded::parse(query.as_bytes()).collect();
        let (Some(code), Some(state)) = (parameters.get("code"), parameters.get("state")) else {
            anyhow::bail!("{}", parameters.get("error").map_or("the code is missing", AsRef::as_ref));
        };
        let body = form(&[
            ("grant_type", "authorization_code"),
            ("client_id", CLIENT_ID),
            ("redirect_uri", &self.redirect_uri),
            ("code", code),
            ("code_verifier", &self.verifier(state)),
        ]);
        let request = self.http.post(format!("{}/oidc/token", self.issuer));
        let tokens: Tokens =
            fetch(request.header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(body)).await?;
        let user: UserInfo =
            fetch(self.http.get(format!("{}/oidc/userinfo", self.issuer)).bearer_auth(tokens.access_token))
                .await?;
        Ok(html! {
            p { "Welcome, " b { (user.name.unwrap_or(user.preferred_username)) } ". Your groups: " (user.groups.join(", ")) }
            p { a href={ (self.issuer) "/oidc/logout?" (form(&[("id_token_hint", &tokens.id_token)])) } { "Sign out" } }
        })
    }
}
