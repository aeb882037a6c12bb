//! Every kind of HTTP connection, with a real proxy (`tinyproxy`) and a private CA.

use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};

use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::{Value, json};
use tessera_connectors::sink::SinkClient;
use tessera_core::audit::event::Event;
use tessera_core::decision::facts::Answer;
use tessera_core::record::{
    Channel, ResolverKind, SinkFilterV1, SinkFormat, SinkFraming, SinkSecret, SinkV1,
};
use tessera_core::secret::Purpose;
use tessera_core::time::UnixMillis;
use tessera_core::user::SinkName;
use tessera_test_ports::free_ports;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use super::clock::Clock;
use super::forward::{forward_login_to, read_request, reply, server};
use super::message::{certificates, provider, run_provider_test, send_test_sms};
use super::support::{ServerProcess, keyring, require_program, resolver_with_groups};
use super::yubico::assert_child_ran_test;

/// The proxy connects from its own address, so that a server can tell which way a request took.
const PROXIED: &str = "127.0.0.2";
const DIRECT: &str = "127.0.0.1";

fn start_proxy() -> (ServerProcess, u16) {
    require_program("tinyproxy", "-v");
    let (port, file) = (free_ports(1), tempfile::NamedTempFile::new().unwrap());
    let config =
        format!("Port {port}\nListen 127.0.0.1\nBind {PROXIED}\nMaxClients 20\nBasicAuth me hush-1\n");
    std::fs::write(file.path(), config).unwrap();
    let mut command = Command::new("tinyproxy");
    command.args(["-d", "-c"]).arg(file.path()).stdout(Stdio::null());
    (ServerProcess::listen(&mut command, port), port)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Connection {
    Provider,
    ProviderByScheme,
    Oauth,
    Resolver,
    Webhook,
}

const CONNECTIONS: [Connection; 5] = [
    Connection::Provider,
    Connection::ProviderByScheme,
    Connection::Oauth,
    Connection::Resolver,
    Connection::Webhook,
];

/// An HTTPS server that records where requests come from.
struct Origin {
    url: String,
    ca: String,
    peers: Arc<Mutex<Vec<String>>>,
}

impl Origin {
    async fn start() -> Self {
        let [ca, certificate, key] = certificates();
        let chain = vec![CertificateDer::from_pem_slice(certificate.as_bytes()).unwrap()];
        let tls = ServerConfig::builder_with_provider(tessera_connectors::crypto_provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(chain, PrivateKeyDer::from_pem_slice(key.as_bytes()).unwrap());
        let acceptor = TlsAcceptor::from(Arc::new(tls.unwrap()));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let origin =
            Self { url: format!("https://{}", listener.local_addr().unwrap()), ca, peers: Arc::default() };
        let peers = Arc::clone(&origin.peers);
        tokio::spawn(async move {
            while let Ok((stream, peer)) = listener.accept().await {
                let Ok(mut stream) = acceptor.accept(stream).await else { continue };
                assert!(!read_request(&mut stream).await.contains("proxy-authorization"));
                peers.lock().unwrap().push(peer.ip().to_string());
                let response = reply("200 OK", r#"{"totalResults": 0, "Resources": []}"#);
                stream.write_all(response.as_bytes()).await.unwrap();
                let _ = stream.shutdown().await;
            }
        });
        origin
    }

    /// Makes a request, optionally with a proxy's port and password. Returns the address that the server saw.
    async fn request(&self, connection: Connection, proxy: Option<(u16, &str)>) -> Option<String> {
        let url = proxy.map(|(port, password)| format!("http://me:{password}@127.0.0.1:{port}"));
        let result = match connection {
            Connection::Provider => self.send_sms(json!(url)).await,
            Connection::ProviderByScheme => {
                self.send_sms(json!(url.map(|url| json!({"HTTPS": url, "http": "socks5://127.0.0.1"})))).await
            }
            Connection::Oauth => self.request_token(url).await,
            Connection::Resolver => self.look_up(proxy).await,
            Connection::Webhook => self.post_event(url.as_deref()).await,
        };
        let peer = std::mem::take(&mut *self.peers.lock().unwrap()).pop();
        assert_eq!(result.is_ok(), peer.is_some(), "{connection:?}: {result:?}");
        assert!(!format!("{result:?}").contains("hush"), "{result:?}");
        peer
    }

    async fn send_sms(&self, proxy: Value) -> Result<(), String> {
        let config = json!({"URL": self.url, "SERVER_CERTIFICATE": self.ca, "PROXY": proxy});
        send_test_sms(vec![provider(Channel::Sms, "A", "HttpSMSProvider", &config)]).await
    }

    async fn request_token(&self, proxy: Option<String>) -> Result<(), String> {
        let config = json!({
            "SMTP_SERVER": "127.0.0.1", "SMTP_PORT": free_ports(1), "SERVER_CERTIFICATE": self.ca,
            "EMAIL_FROM": "otp@example.org",
            "OAUTH_URL": self.url, "OAUTH_CLIENT_ID": "app", "OAUTH_CLIENT_SECRET": "secret", "OAUTH_PROXY": proxy,
        });
        // The server's reply has no token, so no mail server is needed.
        let error = run_provider_test(Channel::Email, "SMTPEmailProvider", &config).await.unwrap_err();
        if error.contains("no access token") { Ok(()) } else { Err(error) }
    }

    async fn look_up(&self, proxy: Option<(u16, &str)>) -> Result<(), String> {
        let proxy =
            proxy.map(|(port, password)| (format!("http://127.0.0.1:{port}"), format!("me:{password}")));
        let (url, credentials) = proxy.unwrap_or_default();
        let parameters = [
            ("URL", &self.url),
            ("CACERTIFICATE", &self.ca),
            ("PROXY_URL", &url),
            ("PROXY_CREDENTIALS", &credentials),
        ];
        let resolver =
            resolver_with_groups(ResolverKind::Scim, &parameters.map(|(key, text)| (key, text.as_str())));
        resolver.by_login("anna").await.map(drop)
    }

    async fn post_event(&self, proxy: Option<&str>) -> Result<(), String> {
        let (name, now) = (SinkName::from("hook"), UnixMillis::default());
        let seal = |kind: SinkSecret, text: &str| {
            (
                kind,
                keyring()
                    .seal(Purpose::Sink, &kind.encryption_context(&name), text.as_bytes(), [1; 12])
                    .unwrap(),
            )
        };
        let signing = seal(SinkSecret::Signing, &format!("whsec_{}", "A".repeat(32)));
        let sink = SinkV1 {
            url: self.url.as_str().into(),
            is_enabled: true,
            format: SinkFormat::Json,
            syslog: SinkFraming::Newline.into(),
            batch_size: 1,
            filter: SinkFilterV1::default(),
            ca_certificate: Some(self.ca.as_str().into()),
            secrets: proxy.map(|url| seal(SinkSecret::Proxy, url)).into_iter().chain([signing]).collect(),
        };
        let mut client = SinkClient::new(&name, &sink, &keyring()).unwrap();
        client.send(&[Event::test("cluster", "node", now)], now).await.map_err(|error| error.to_string())
    }
}

#[tokio::test]
#[ignore = "servers: needs tinyproxy"]
async fn a_configured_proxy_is_used_and_never_bypassed() {
    let ((_proxy, port), origin) = (start_proxy(), Origin::start().await);
    let [other_ca, ..] = certificates();
    let untrusted = Origin { ca: other_ca, ..Origin::start().await };
    let clock = Clock::stop();
    for connection in CONNECTIONS {
        let peer = origin.request(connection, Some((port, "hush-1"))).await;
        assert_eq!(peer.as_deref(), Some(PROXIED), "{connection:?}");
        for (server, proxy) in [
            (&origin, (port, "hush-2")),
            (&origin, (free_ports(1), "hush-1")),
            (&untrusted, (port, "hush-1")),
        ] {
            assert_eq!(
                clock.run(server.request(connection, Some(proxy))).await,
                None,
                "{connection:?} {proxy:?}"
            );
        }
    }
}

#[tokio::test]
async fn a_misspelled_proxy_is_not_bypassed() {
    let (_clock, origin) = (Clock::stop(), Origin::start().await);
    let address = format!("me:hush@127.0.0.1:{}", free_ports(1));
    let misspelled = format!("htp://{address}");
    let (redirecting, _task) = server(reply(&format!("303 See Other\r\nLocation: {}", origin.url), "")).await;
    for (url, first, second, expected) in [
        (&origin.url, json!(misspelled), "", "not a valid URL"),
        (&origin.url, json!([address]), "", "not a valid URL"),
        (&origin.url, json!({"htps": address}), "", "a key other than"),
        (&origin.url, json!(""), misspelled.as_str(), "not a valid URL"),
        (&redirecting, json!({"https": misspelled}), "", "following redirect: the proxy"),
    ] {
        let config = json!({"URL": url, "SERVER_CERTIFICATE": origin.ca, "PROXY": first, "proxy": second});
        let error =
            send_test_sms(vec![provider(Channel::Sms, "A", "HttpSMSProvider", &config)]).await.unwrap_err();
        assert!(error.contains(expected) && !error.contains("hush"), "{config}: {error}");
    }
    assert!(origin.peers.lock().unwrap().is_empty());
}

/// The test runs itself in a child process whose proxy variables name a closed port.
#[tokio::test]
async fn proxy_variables_are_ignored() {
    const CHILD: &str = "TESSERA_TEST_PROXY";
    if std::env::var_os(CHILD).is_none() {
        let url = format!("http://127.0.0.1:{}", free_ports(1));
        let mut test = Command::new(std::env::current_exe().unwrap());
        test.args(["--exact", "proxy::proxy_variables_are_ignored"]);
        test.envs([CHILD, "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY"].map(|name| (name, &url)));
        assert_child_ran_test(&test.env_remove("NO_PROXY").env_remove("no_proxy").output().unwrap());
        return;
    }
    let (_clock, origin) = (Clock::stop(), Origin::start().await);
    for connection in CONNECTIONS {
        assert_eq!(origin.request(connection, None).await.as_deref(), Some(DIRECT), "{connection:?}");
    }
    let (url, _task) = server(reply("200 OK", "{}")).await;
    assert!(matches!(forward_login_to(vec![url]).await, Answer::Remote(_)));
}
