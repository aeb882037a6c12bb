//! Registration, discovery and signing keys.

use serde_json::{Value, json};
use tessera_node::keys::StoredKeys;

use super::browser::ISSUER;
use super::client::{Client, is_signed};
use super::site::Site;
use crate::server::{Server, wait_until};

const DISCOVERY: &str = "/.well-known/openid-configuration";

async fn assert_nothing_answers(server: &Server) {
    let names = ["jwks", "authorize", "login", "confirm", "waiting", "token", "userinfo", "logout"];
    for path in names.map(|name| format!("/oidc/{name}")).into_iter().chain([DISCOVERY.to_owned()]) {
        assert_eq!(
            [server.get(&path).await.status, server.post(&path, "").await.status],
            [404, 404],
            "{path}"
        );
    }
}

/// Section 3 of the Discovery specification, RFC 8414 and RFC 9207.
fn check_metadata(metadata: &Value) {
    let expected = json!({
        "issuer": "https://portal.example.org",
        "authorization_endpoint": "https://portal.example.org/oidc/authorize",
        "token_endpoint": "https://portal.example.org/oidc/token",
        "userinfo_endpoint": "https://portal.example.org/oidc/userinfo",
        "jwks_uri": "https://portal.example.org/oidc/jwks",
        "end_session_endpoint": "https://portal.example.org/oidc/logout",
        "registration_endpoint": null,
        "response_types_supported": ["code"],
        "subject_types_supported": ["public"],
        "code_challenge_methods_supported": ["S256"],
        "authorization_response_iss_parameter_supported": true,
        // The defaults of these three would promise too much.
        "grant_types_supported": ["authorization_code", "refresh_token"],
        "response_modes_supported": ["query", "form_post"],
        "request_uri_parameter_supported": false,
    });
    for (name, value) in expected.as_object().unwrap() {
        assert_eq!(&metadata[name], value, "{name}");
    }
    for (name, values) in [
        ("id_token_signing_alg_values_supported", "ES256 RS256"),
        ("token_endpoint_auth_methods_supported", "client_secret_basic client_secret_post none"),
        ("scopes_supported", "email groups openid profile"),
    ] {
        let mut listed: Vec<_> =
            metadata[name].as_array().unwrap().iter().filter_map(Value::as_str).collect();
        listed.sort_unstable();
        assert_eq!(listed.join(" "), values);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_endpoints_answer_only_while_an_application_exists() {
    let server = Server::start().await;
    let (admin, wiki) = (server.admin_with_realm().await, Client::without_secret("wiki"));
    let save = async |changes: &str| {
        admin.post("/system/setApplication", &wiki.registration(changes)).await.json()["result"]["status"]
            == true
    };
    assert!(!save("").await, "there is no public URL");
    admin.post("/system/setConfig", &format!("selfservice.url={ISSUER}/")).await.value();
    admin.post("/system/setApplication", "name=ssh&type=pam").await.value();
    for changes in [
        "redirect_uris",
        "redirect_uris=/cb",
        "redirect_uris=http://wiki.example.com/cb",
        "redirect_uris=http://127.0.0.1.example.com/cb",
        "redirect_uris=https://*.example.com/cb",
        "redirect_uris=https://wiki.example.com/cb%23part",
        "redirect_uris=https://user@wiki.example.com/cb",
        "logout_uris=javascript:alert(1)",
        "algorithm=none",
        "algorithm=HS256",
        "first_factor=application",
        "methods=spass",
        "address=192.0.2.1",
        "realm=linotp_admins",
    ] {
        assert!(!save(changes).await, "{changes}");
    }
    assert_nothing_answers(&server).await;
    assert!(save("").await);
    check_metadata(&server.get(DISCOVERY).await.json());
    admin.post("/system/delApplication", "name=wiki").await.value();
    assert_nothing_answers(&server).await;
}

async fn rotate_cluster_key(site: &Site<'_>) {
    let path = site.node().dir.path().join("cluster.key");
    let mut keys = StoredKeys::read(&path).unwrap().open(None).unwrap();
    keys.add().unwrap();
    StoredKeys::Plain(keys).replace(&path).unwrap();
    let status = async || site.admin.get("/cluster/keys").await.value();
    wait_until(async || status().await["nodes"][0]["keys"] == json!([1, 2]), "the key was not noticed").await;
    site.configure("/cluster/keys/rotate", "").await;
    wait_until(async || status().await["stale"] == 0, "secrets were not re-encrypted").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn signing_keys_rotate_with_overlap_and_survive_a_new_cluster_key() {
    let nodes = [Server::start().await];
    let site = Site::open(&nodes).await;
    let standard = site.add("standard", "algorithm").await;
    let (mut browser, first) = site.sign_in("alice").await;
    let second = site.tokens(&mut browser, &standard, "").await;
    // Core, section 3.1.3.7: the default is RS256.
    assert_eq!([&first.header["alg"], &second.header["alg"]], ["ES256", "RS256"]);
    site.configure("/system/delApplication", "name=standard").await;

    let cached = site.node().get("/oidc/jwks").await.json();
    site.configure("/system/rotateSigningKeys", "").await;
    let published = site.node().get("/oidc/jwks").await.json();
    assert!(published != cached && is_signed(&first.id_token, &published));
    assert!(is_signed(&site.tokens(&mut browser, &site.wiki, "").await.id_token, &cached));
    for key in published["keys"].as_array().unwrap() {
        assert!(["d", "p", "q", "dp", "dq", "qi", "k"].iter().all(|name| key[name].is_null()), "{key}");
    }

    site.configure("/system/rotateSigningKeys", "now=true").await;
    let renewed = site.tokens(&mut browser, &site.wiki, "").await;
    assert!(!is_signed(&renewed.id_token, &cached));

    rotate_cluster_key(&site).await;
    let (code, wiki) = (browser.open(&site.wiki.url("")).await.code(), site.wiki.clone());
    let [server] = nodes;
    let server = server.restart(|_| ()).await;
    let restarted = wiki.tokens(&server, &code).await;
    assert_eq!([&restarted.header, &restarted.claims["sub"]], [&renewed.header, &first.claims["sub"]]);
    assert!(first.are_valid(&server).await);
}
