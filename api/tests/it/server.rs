//! A single-node test server and a client that keeps an administrator's cookies.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use axum::body::{Body, Bytes};
use http::header::{CONTENT_TYPE, COOKIE, SET_COOKIE};
use http::{HeaderMap, Method, Request, StatusCode};
use http_body_util::BodyExt as _;
use serde_json::Value;
use tessera_api::{Api, ApiSettings, Routes, services};
use tessera_core::record::{ApplicationV1, ConnectionV1, Key, Record};
use tessera_core::state::txn::Txn;
use tessera_node::keys::ClusterKeys;
use tessera_node::{Node, NodeConfig, certificates};

pub(crate) const ADMIN: &str = "admin";
/// The code of the token from [`Admin::add_admin_token`].
pub(crate) const ADMIN_CODE: &str = "admin-code";
pub(crate) const PASSWORD: &str = "correct horse";
/// The test seed from RFC 4226 appendix D and its first few OTPs.
pub(crate) const SEED: &str = "3132333435363738393031323334353637383930";
pub(crate) const OTPS: [&str; 4] = ["755224", "287082", "359152", "969429"];

const CLUSTER: &str = "6a4f5b0e-2c53-4d2f-9a0d-6f6c1f0d1a01";
/// How long a test waits for a condition. This only guards against hangs.
pub(crate) const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// A node that runs until this is dropped.
pub(crate) struct Server {
    pub(crate) router: Routes,
    pub(crate) node: Node,
    pub(crate) dir: tempfile::TempDir,
}

#[derive(Debug)]
pub(crate) struct TestResponse {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl TestResponse {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|_| panic!("invalid JSON: {}", self.text()))
    }

    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    /// Asserts success and returns `result.value`.
    #[track_caller]
    pub(crate) fn value(&self) -> Value {
        let json = self.json();
        assert_eq!((self.status, &json["result"]["status"]), (StatusCode::OK, &Value::Bool(true)), "{json}");
        json["result"]["value"].clone()
    }

    /// Asserts an error envelope with status 200 and returns its code, message and ID.
    #[track_caller]
    pub(crate) fn error(&self) -> (i64, String, i64) {
        let json = self.json();
        let error = &json["result"]["error"];
        assert_eq!((self.status, &json["result"]["status"]), (StatusCode::OK, &Value::Bool(false)), "{json}");
        assert!(json["result"].get("value").is_none() && json.get("detail").is_none(), "{json}");
        let message = error["message"].as_str().unwrap().to_owned();
        (error["code"].as_i64().unwrap(), message, json["id"].as_i64().unwrap())
    }

    /// Returns the value of a cookie that the reply sets.
    pub(crate) fn cookie(&self, name: &str) -> Option<String> {
        self.headers.get_all(SET_COOKIE).iter().find_map(|line| {
            let (pair, _) = line.to_str().unwrap().split_once(';')?;
            let (key, value) = pair.split_once('=')?;
            (key == name).then(|| value.to_owned())
        })
    }
}

/// The cluster key and CA shared by a cluster's nodes.
pub(crate) struct ClusterSecrets {
    key: ClusterKeys,
    ca: certificates::IssuedCertificate,
}

impl ClusterSecrets {
    pub(crate) fn new() -> Self {
        Self { key: ClusterKeys::generate().unwrap(), ca: certificates::new_ca(CLUSTER).unwrap() }
    }

    /// Creates a directory with the files that a node needs.
    pub(crate) fn node_dir(&self, id: u64) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name);
        self.key.create(&path("cluster.key")).unwrap();
        self.ca.create(&path("ca.crt"), &path("ca.key")).unwrap();
        let node =
            certificates::issue_node_certificate(&self.ca, CLUSTER, id, &["localhost".to_owned()]).unwrap();
        node.create(&path("node.crt"), &path("node.key")).unwrap();
        std::fs::write(path("passwd"), PASSWD).unwrap();
        dir
    }

    /// Returns a node's configuration. Node 1 bootstraps the cluster.
    ///
    /// Up to nine unoptimised nodes share a process with their clients, and would rightly turn a table of simultaneous
    /// requests away as busy. Tests with real processes keep the default timeout.
    pub(crate) fn config(id: u64, listen: u16, advertise: u16) -> String {
        let is_first_node = id == 1;
        let mut text = format!(
            r#"
            [node]
            id = {id}
            name = "node-{id}"
            data_dir = "data"
            [cluster]
            id = "{CLUSTER}"
            listen = "127.0.0.1:{listen}"
            advertise = "127.0.0.1:{advertise}"
            bootstrap = {is_first_node}
            commit_timeout_ms = 60000
            key_file = "cluster.key"
            ca_file = "ca.crt"
            certificate_file = "node.crt"
            private_key_file = "node.key"
            [http]
            listen = "127.0.0.1:0"
            url = "http://127.0.0.1:{id}"
            plain = true
            "#
        );
        if is_first_node {
            text += &format!("[admin]\nuser = \"{ADMIN}\"\npassword = \"{PASSWORD}\"\n");
        }
        text
    }
}

/// A sample passwd(5) file. The GECOS subfields are in the order that LinOTP expects.
const PASSWD: &str = "alice:x:1001:1001:Alice Adams,Room 1,+49-1,+49-2,alice@example.com:/home/alice:/bin/sh\n\
    bob:x:1002:1002:Bob Brown,Room 2,+49-3,+49-4,bob@example.com:/home/bob:/bin/sh\n";

impl Server {
    /// Starts a node and waits until it is ready.
    pub(crate) async fn start() -> Self {
        Self::start_with_settings(ApiSettings::default()).await
    }

    /// Starts a node with all optional endpoints enabled.
    pub(crate) async fn with_all_endpoints() -> Self {
        Self::start_with_settings(ApiSettings {
            disabled_controllers: Vec::new(),
            serves_getsession: true,
            serves_privacyidea: true,
            ..ApiSettings::default()
        })
        .await
    }

    pub(crate) async fn start_with_settings(settings: ApiSettings) -> Self {
        let dir = ClusterSecrets::new().node_dir(1);
        let config = NodeConfig::parse(&ClusterSecrets::config(1, 0, 1), dir.path(), []);
        let config = config.unwrap_or_else(|problems| panic!("{problems:?}"));
        let server = Self::spawn(dir, config, settings).await;
        server.wait_until_ready().await;
        server.start_like_linotp().await;
        server
    }

    /// Leaves a new cluster without policies and open to all callers, as LinOTP's expected results assume.
    pub(crate) async fn start_like_linotp(&self) {
        let (store, writes) = (self.node.store(), vec![(Key::Policy("self_enrollment_portal".into()), None)]);
        store.commit(Txn { now: store.now(), writes, ..Txn::default() }).await.unwrap();
        self.admit_all_callers().await;
    }

    /// Adds the application `linotp` for all addresses, which a started server has.
    pub(crate) async fn admit_all_callers(&self) {
        let networks = vec!["0.0.0.0/0".into(), "::/0".into()];
        let record = ApplicationV1::linotp(ConnectionV1 { networks, ..ConnectionV1::default() });
        self.write_callers(Some(Record::application(record))).await;
    }

    /// Removes that application, so that callers without another are rejected.
    pub(crate) async fn reject_unknown_callers(&self) {
        self.write_callers(None).await;
    }

    async fn write_callers(&self, record: Option<Record>) {
        let (store, writes) = (self.node.store(), vec![(Key::Application("linotp".into()), record)]);
        store.commit(Txn { now: store.now(), writes, ..Txn::default() }).await.unwrap();
        store.barrier().await.unwrap();
    }

    /// Starts a node without waiting for it to be ready.
    pub(crate) async fn spawn(dir: tempfile::TempDir, config: NodeConfig, settings: ApiSettings) -> Self {
        let node = Node::start(config).await.unwrap();
        let (router, _) = services(Api { node: node.clone(), settings }).unwrap();
        Self { router, node, dir }
    }

    /// Restarts a single node. `change` gets its data directory while it is stopped.
    pub(crate) async fn restart(self, change: impl FnOnce(&std::path::Path)) -> Self {
        let Self { router, node, dir } = self;
        let config = node.config().clone();
        node.shutdown().await;
        drop((router, node));
        change(&config.node.data_dir);
        let server = Self::spawn(dir, config, ApiSettings::default()).await;
        server.wait_until_ready().await;
        server
    }

    pub(crate) async fn wait_until_ready(&self) {
        let begin = Instant::now();
        while let Err(problem) = self.node.readiness() {
            assert!(begin.elapsed() < TEST_TIMEOUT, "the node is not ready: {problem}");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    pub(crate) async fn send(&self, request: Request<Body>) -> TestResponse {
        self.send_from(Ipv4Addr::LOCALHOST, request).await
    }

    pub(crate) async fn send_from(&self, client: Ipv4Addr, request: Request<Body>) -> TestResponse {
        let peer = SocketAddr::from((client, 4711));
        let (parts, body) = self.router.handle(peer, request).await.into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        TestResponse { status: parts.status, headers: parts.headers, body }
    }

    pub(crate) async fn get(&self, path: &str) -> TestResponse {
        self.send(Request::get(path).body(Body::empty()).unwrap()).await
    }

    pub(crate) async fn post(&self, path: &str, form: &str) -> TestResponse {
        self.send(form_request(path).body(Body::from(form.to_owned())).unwrap()).await
    }

    /// Logs in as the first administrator.
    pub(crate) async fn admin(&self) -> Admin<'_> {
        self.login(ADMIN, &PASSWORD.replace(' ', "+")).await
    }

    /// Logs in as the first administrator and creates the test realm with [`Self::realm`].
    pub(crate) async fn admin_with_realm(&self) -> Admin<'_> {
        let admin = self.admin().await;
        self.realm(&admin).await;
        admin
    }

    /// Logs in as an administrator; both arguments must be form-encoded.
    pub(crate) async fn login(&self, user: &str, password: &str) -> Admin<'_> {
        let form = format!("username={user}&password={password}&otp={ADMIN_CODE}");
        let answer = self.post("/admin/login", &form).await;
        assert_eq!(answer.value(), Value::Bool(true));
        let (token, csrf) =
            (answer.cookie("access_token_cookie").unwrap(), answer.cookie("csrf_access_token").unwrap());
        Admin { server: self, token, csrf }
    }

    /// Creates the default realm `myrealm` with the users of the passwd file.
    pub(crate) async fn realm(&self, admin: &Admin<'_>) {
        let file = self.dir.path().join("passwd");
        let form = format!("name=pwres&type=passwdresolver&fileName={}", file.display());
        assert_eq!(admin.post("/system/setResolver", &form).await.value(), true);
        let form = "realm=MyRealm&resolvers=useridresolver.PasswdIdResolver.IdResolver.pwres";
        assert_eq!(admin.post("/system/setRealm", form).await.value(), true);
        assert_eq!(admin.post("/system/setDefaultRealm", "realm=myrealm").await.value(), true);
    }
}

/// Polls until `condition` holds, and panics with `failure` if it never does.
pub(crate) async fn wait_until(condition: impl AsyncFn() -> bool, failure: &str) {
    let begin = Instant::now();
    while !condition().await {
        assert!(begin.elapsed() < TEST_TIMEOUT, "{failure}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

pub(crate) fn form_request(path: &str) -> http::request::Builder {
    Request::post(path).header(CONTENT_TYPE, "application/x-www-form-urlencoded")
}

/// An administrator's session.
pub(crate) struct Admin<'a> {
    server: &'a Server,
    pub(crate) token: String,
    pub(crate) csrf: String,
}

impl Admin<'_> {
    /// Returns a client that uses this session on another node.
    pub(crate) fn on_node<'a>(&self, server: &'a Server) -> Admin<'a> {
        Admin { server, token: self.token.clone(), csrf: self.csrf.clone() }
    }

    /// Returns this session with different cookies.
    pub(crate) fn with_cookies(&self, token: String, csrf: String) -> Self {
        Self { server: self.server, token, csrf }
    }

    pub(crate) fn cookie(&self) -> String {
        format!("access_token_cookie={}; csrf_access_token={}", self.token, self.csrf)
    }

    pub(crate) async fn get(&self, path: &str) -> TestResponse {
        let request = Request::get(path).header(COOKIE, self.cookie());
        self.server.send(request.body(Body::empty()).unwrap()).await
    }

    pub(crate) async fn post(&self, path: &str, form: &str) -> TestResponse {
        let request = form_request(path).header(COOKIE, self.cookie()).header("X-CSRF-TOKEN", &self.csrf);
        self.server.send(request.body(Body::from(form.to_owned())).unwrap()).await
    }

    /// Enrolls an HOTP token with the RFC 4226 test seed.
    pub(crate) async fn enroll(&self, serial: &str, extra: &str) {
        let form = format!("type=hmac&serial={serial}&otpkey={SEED}&{extra}");
        assert_eq!(self.post("/admin/init", &form).await.value(), true);
    }

    /// Gives an administrator the static token with which [`Server::login`] signs in.
    pub(crate) async fn add_admin_token(&self, login: &str) {
        let form =
            format!("type=pw&serial=ADMIN-{login}&otpkey={ADMIN_CODE}&user={login}&realm=linotp_admins");
        assert_eq!(self.post("/admin/init", &form).await.value(), true);
    }
}

pub(crate) fn request(method: Method, path: &str) -> Request<Body> {
    Request::builder().method(method).uri(path).body(Body::empty()).unwrap()
}
