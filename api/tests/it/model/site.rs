//! The installation under test: a node with a RADIUS client, an old server and signed-in staff.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use http::header::COOKIE;
use serde_json::Value;
use tessera_api::{Api, ApiSettings, ServerState, services};
use tessera_core::algo::radius::dictionary::USER_NAME;
use tessera_core::algo::radius::{ACCESS_ACCEPT, ACCESS_REQUEST, PacketBuilder};
use tessera_node::{Node, NodeConfig};
use tokio::net::UdpSocket;
use tokio::sync::{Semaphore, watch};

use super::old_server::OldServer;
use super::state::{
    ADMIN_REALM, Account, Config, Model, PASSWORD, PersonId, SavedConfig, Staff, USER_REALMS,
};
use crate::oidc::browser::{Browser, ISSUER};
use crate::oidc::client::Client;
use crate::server::{ClusterSecrets, Server, TEST_TIMEOUT, TestResponse, form_request};

/// The DES hash of [`PASSWORD`] from crypt(3), which is the cheapest to verify.
pub(super) const PASSWORD_HASH: &str = "ab0zLCrnwq.LQ";
pub(super) const RADIUS_SECRET: &str = "sixteen-letters!";
pub(super) const RESOLVER_CLASS: &str = "useridresolver.SQLIdResolver.IdResolver";

/// Locks and blocks would hide holes, because most attempts are meant to fail.
pub(super) const SETTINGS: &str =
    "DefaultMaxFailCount=10000&protection.gateways=0.0.0.0/0&user_lookup_cache.enabled=False";
const FIXED_POLICIES: [&str; 2] = [
    "name=expiry&scope=authentication&realm=*&action=delete_on_authentication_exceed",
    "name=portal&scope=selfservice&realm=*&action=mfa_login, fresh_factor=1d, enrollHMAC, assign, unassign, \
     delete, enable, disable, setOTPPIN, reset",
];

pub(super) fn encode(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

/// Returns an ID that is long enough to identify a person across resolvers.
pub(super) fn user_id(person: PersonId) -> String {
    format!("10000000-0000-4000-8000-{person:012}")
}

fn user_import(resolver: &str, users: impl Iterator<Item = (String, String)>) -> String {
    let lines: Vec<_> = users.map(|(login, id)| format!("{login}:{PASSWORD_HASH}:{id}:1::/:/")).collect();
    format!("resolver={resolver}&format=passwd&file={}", lines.join("%0A"))
}

/// Returns the forms that load a directory into the two resolvers that share it.
pub(super) fn directory_imports(directory: &[Account]) -> [String; 2] {
    let users = directory.iter().map(|account| (account.login.to_owned(), user_id(account.person)));
    ["users", "mirror"].map(|resolver| user_import(resolver, users.clone()))
}

pub(super) struct Site {
    pub(super) server: Server,
    pub(super) old_server: Arc<Mutex<OldServer>>,
    pub(super) old_server_url: String,
    radius: UdpSocket,
    radius_requests: u128,
    radius_state: watch::Sender<ServerState>,
    /// Each administrator's cookie and CSRF token.
    sessions: BTreeMap<Staff, (String, String)>,
}

impl Site {
    pub(super) async fn start() -> Self {
        // Starting a node takes slow password hashes, which time out if too many run at once.
        static STARTING: Semaphore = Semaphore::const_new(2);
        let _permit = STARTING.acquire().await.unwrap();
        let dir = ClusterSecrets::new().node_dir(1);
        let config = NodeConfig::parse(&ClusterSecrets::config(1, 0, 1), dir.path(), []).unwrap();
        let node = Node::start(config).await.unwrap();
        let settings =
            ApiSettings { serves_getsession: true, serves_privacyidea: true, ..ApiSettings::default() };
        let (router, mut listener) = services(Api { node: node.clone(), settings }).unwrap();
        let server = Server { router, node, dir };
        server.wait_until_ready().await;
        server.start_like_linotp().await;

        let radius = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        radius
            .connect(listener.listen(std::net::UdpSocket::bind("127.0.0.1:0").unwrap()).unwrap())
            .await
            .unwrap();
        let (radius_state, serving) = watch::channel(ServerState::Normal);
        tokio::spawn(listener.serve(TEST_TIMEOUT, serving));
        let (old_server, old_server_url) = OldServer::start().await;
        let owner = server.admin().await;
        let sessions = [(Staff::OWNER, (owner.cookie(), owner.csrf))].into();
        Self { server, old_server, old_server_url, radius, radius_requests: 0, radius_state, sessions }
    }

    /// Creates the model's users and realms, and signs in the staff.
    pub(super) async fn set_up(&mut self, model: &Model, staff: &[Staff]) {
        let accounts = staff.iter().zip(1..).map(|(member, id)| (member.login(), format!("{id}")));
        let staff_import = user_import("staff", accounts);
        for form in directory_imports(&model.directory).into_iter().chain([staff_import]) {
            self.configure("/tools/import_users", &form).await;
        }
        for realm in USER_REALMS {
            let form = format!("realm={realm}&resolvers={RESOLVER_CLASS}.{}", model.config.resolver(realm));
            self.configure("/system/setRealm", &form).await;
        }
        self.configure("/system/setConfig", &format!("{SETTINGS}&selfservice.url={ISSUER}")).await;
        self.configure(
            "/system/setRadiusClient",
            &format!("name=vpn&address=127.0.0.1&secret={RADIUS_SECRET}"),
        )
        .await;
        for member in staff {
            let (login, realms) = (member.login(), member.realm.unwrap_or("*"));
            let form = format!("resolver=staff&username={login}&role={}&realms={realms}", member.role);
            self.configure("/admins/roles/set", &form).await;
        }
        // Local administrators come last, which spares the others a slow password hash.
        let resolvers =
            ["staff", "users", "LinOTP_local_admins"].map(|name| format!("{RESOLVER_CLASS}.{name}"));
        self.configure("/system/setRealm", &format!("realm={ADMIN_REALM}&resolvers={}", resolvers.join(",")))
            .await;
        let admin = self.server.admin().await;
        for member in staff {
            admin.add_admin_token(&member.login()).await;
            let session = self.server.login(&member.login(), PASSWORD).await;
            self.sessions.insert(*member, (session.cookie(), session.csrf));
        }
        for policy in FIXED_POLICIES {
            self.configure("/system/setPolicy", &format!("{policy}&user=*")).await;
        }
    }

    pub(super) async fn stop(self) {
        self.radius_state.send_replace(ServerState::Stopped);
        self.server.node.shutdown().await;
    }

    pub(super) async fn configure(&self, path: &str, form: &str) {
        assert_ne!(self.post_as(Staff::OWNER, path, form).await.value(), Value::Bool(false), "{path} {form}");
    }

    pub(super) async fn save_config(&self, config: Config) -> SavedConfig {
        let get = |path| {
            let request = http::Request::get(path).header(COOKIE, &self.sessions[&Staff::OWNER].0);
            self.server.send(request.body("".into()).unwrap())
        };
        let version = get("/system/config/history?limit=1").await.value()["current"].as_u64().unwrap();
        SavedConfig { config, version, file: get("/system/config/export").await.value().to_string() }
    }

    pub(super) async fn post_as(&self, staff: Staff, path: &str, form: &str) -> TestResponse {
        let (cookie, csrf) = &self.sessions[&staff];
        let request = form_request(path).header(COOKIE, cookie).header("X-CSRF-TOKEN", csrf);
        self.server.send(request.body(form.to_owned().into()).unwrap()).await
    }

    pub(super) async fn post_in_session(&self, cookie: &str, path: &str, form: &str) -> TestResponse {
        let request = form_request(path).header(COOKIE, format!("user_selfservice={cookie}"));
        self.server.send(request.body(format!("session={cookie}&{form}").into()).unwrap()).await
    }

    pub(super) const fn browser(&self) -> Browser<'_> {
        Browser::new(std::slice::from_ref(&self.server))
    }

    /// Adds an application for one attempt, because a lasting one would keep its realm from being deleted.
    pub(super) async fn add_oidc_client(&self, realm: &str) -> Option<Client> {
        let client = Client::without_secret("wiki");
        let form = client.registration(&format!("realm={realm}"));
        let saved = self.post_as(Staff::OWNER, "/system/setApplication", &form).await.json();
        (saved["result"]["status"] == true).then_some(client)
    }

    /// Removes the application, and returns true if the reply has a code.
    pub(super) async fn finish_with_oidc_client(&self, client: &Client, reply: &TestResponse) -> bool {
        assert!(!reply.status.is_server_error(), "{reply:?}");
        self.configure("/system/delApplication", &format!("name={}", client.id)).await;
        reply.returned("code").is_some()
    }

    pub(super) async fn radius_accepts(&mut self, user: &str, password: &str) -> bool {
        self.radius_requests += 1;
        let authenticator = self.radius_requests.to_le_bytes();
        let mut request =
            PacketBuilder::new(ACCESS_REQUEST, authenticator[0], authenticator, RADIUS_SECRET.as_bytes());
        request.add(USER_NAME, user.as_bytes()).unwrap();
        request.add_password(password.as_bytes()).unwrap();
        self.radius.send(&request.finish()).await.unwrap();
        let mut code = [0];
        tokio::time::timeout(TEST_TIMEOUT, self.radius.recv(&mut code)).await.unwrap().unwrap();
        code == [ACCESS_ACCEPT]
    }
}
