//! Checks that an outage of all external services does not affect the logins of users who do not depend on them.

use std::io::ErrorKind;
use std::net::{TcpListener, UdpSocket};
use std::sync::Arc;

use serde_json::json;
use tessera_client::{Method, passwd_resolver_spec};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::policies::{Fixture, OTPS, SEED};
use crate::support::WAIT_TIMEOUT;

/// Number of login attempts made by each user whose login depends on an external service.
const ATTEMPTS: usize = 3;
/// The users of the file-backed realm `office`. All but the first two depend on an external server.
const USERS: [&str; 7] = ["ada", "ben", "cara", "dora", "emil", "finn", "gina"];

/// Accepts connections and packets but never answers.
struct Blackhole {
    tcp: TcpListener,
    udp: UdpSocket,
}

impl Blackhole {
    fn new() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        Self { tcp: listener, udp: UdpSocket::bind("127.0.0.1:0").unwrap() }
    }

    fn port(&self) -> String {
        self.tcp.local_addr().unwrap().port().to_string()
    }

    /// Whether a connection or a packet has arrived.
    fn was_contacted(&self) -> bool {
        self.tcp.set_nonblocking(true).unwrap();
        self.udp.set_nonblocking(true).unwrap();
        let results = [self.tcp.accept().map(drop), self.udp.recv(&mut [0]).map(drop)];
        results
            .iter()
            .any(|result| !result.as_ref().is_err_and(|error| error.kind() == ErrorKind::WouldBlock))
    }
}

/// Adds unresponsive LDAP and SQL resolvers in the realms `away` and `far`.
async fn set_resolvers(env: &Fixture, blackhole: &Blackhole) {
    let uri = format!("ldap://127.0.0.1:{}", blackhole.port());
    let directory = [
        ("name", "directory"),
        ("type", "ldapresolver"),
        ("LDAPURI", &uri),
        ("LDAPBASE", "dc=x"),
        ("BINDDN", ""),
        ("BINDPW", ""),
        ("LOGINNAMEATTRIBUTE", "uid"),
        ("LDAPFILTER", "(uid=%s)"),
        ("LDAPSEARCHFILTER", "(uid=*)"),
        ("EnforceTLS", "False"),
        ("USERINFO", r#"{"username": "uid"}"#),
    ];
    env.post(0, "/system/setResolver", &directory).await.unwrap();
    // Creating a SQL resolver requires a response from the database, so start with SQLite and switch
    // afterwards.
    let database = [
        ("name", "database"),
        ("type", "sqlresolver"),
        ("Driver", "sqlite"),
        ("Database", "/proc/version"),
        ("Password", ""),
        ("Table", "users"),
        ("Map", r#"{"userid": "id", "username": "login"}"#),
    ];
    env.post(0, "/system/setResolver", &database).await.unwrap();
    // In a shared realm, the leader would list both in the background.
    for (realm, resolver) in
        [("away", "LDAPIdResolver.IdResolver.directory"), ("far", "SQLIdResolver.IdResolver.database")]
    {
        let resolver = format!("useridresolver.{resolver}");
        env.post(0, "/system/setRealm", &[("realm", realm), ("resolvers", &resolver)]).await.unwrap();
    }
    for (field, value) in [("Driver", "postgresql"), ("Server", "127.0.0.1"), ("Port", &blackhole.port())] {
        let key = format!("sqlresolver.{field}.database");
        env.post(0, "/system/setConfig", &[("key", &key), ("value", value)]).await.unwrap();
    }
}

/// Adds message providers, as well as tokens that are validated by external servers.
async fn add_external_services(env: &Fixture, blackhole: &Blackhole, mail_port: u16) {
    let (port, url) = (blackhole.port(), format!("http://127.0.0.1:{}", blackhole.port()));
    let sms = json!({ "server": "127.0.0.1", "port": port, "system_id": "otp", "password": "x" }).to_string();
    let mail =
        json!({ "SMTP_SERVER": "127.0.0.1", "SMTP_PORT": mail_port.to_string(), "EMAIL_FROM": "otp@example.com" }).to_string();
    for (kind, class, seconds, config) in
        [("sms", "SMPPSMSProvider", "2", &sms), ("email", "SMTPEmailProvider", "60", &mail)]
    {
        let form =
            [("type", kind), ("name", kind), ("class", class), ("timeout", seconds), ("config", config)];
        env.post(0, "/system/setProvider", &form).await.unwrap();
    }
    for (key, value) in [
        ("notifications.events", "none"),
        ("yubico.url", url.as_str()),
        ("yubico.id", "87"),
        ("yubico.secret", "c2VjcmV0"),
    ] {
        env.post(0, "/system/setConfig", &[(key, value)]).await.unwrap();
    }
    let radius = blackhole.udp.local_addr().unwrap().to_string();
    let radius = [
        ("type", "radius"),
        ("radius.server", radius.as_str()),
        ("radius.user", "x"),
        ("radius.secret", "geheim"),
        ("radius.local_checkpin", "1"),
    ];
    let tokens: [(&str, &[(&str, &str)]); 8] = [
        ("ada", &[("type", "hmac"), ("otpkey", SEED)]),
        ("ben", &[("type", "hmac"), ("otpkey", SEED)]),
        ("ben", &radius),
        ("cara", &radius),
        ("dora", &[("type", "yubico"), ("yubico.tokenid", "vvincredible")]),
        ("emil", &[("type", "remote"), ("remote.server", &url), ("remote.serial", "T1")]),
        ("finn", &[("type", "sms"), ("phone", "555")]),
        ("gina", &[("type", "email"), ("email_address", "gina@example.org")]),
    ];
    for (user, parameters) in tokens {
        let owner = [("user", user), ("realm", "office"), ("pin", "1234")];
        env.post(0, "/admin/init", &[&owner, parameters].concat()).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn logins_do_not_wait_for_unrelated_servers() {
    let mut env = Fixture::start(1).await;
    let (temp, dead) = (tempfile::tempdir().unwrap(), Blackhole::new());
    let file = temp.path().join("office");
    let lines = USERS.iter().zip(1..).map(|(user, id)| format!("{user}:x:{id}:1:::\n"));
    std::fs::write(&file, lines.collect::<String>()).unwrap();
    env.clients[0].set_passwd_resolver("office", &file.display().to_string()).await.unwrap();
    let resolver = passwd_resolver_spec("office");
    env.clients[0].set_realm("office", &[&resolver]).await.unwrap();
    set_resolvers(&env, &dead).await;
    let mail_server = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    add_external_services(&env, &dead, mail_server.local_addr().unwrap().port()).await;
    let log_in = async |otp: &str| {
        for user in ["ada", "ben"] {
            env.check_with(user, &format!("1234{otp}"), &[("realm", "office")], true).await;
        }
    };
    log_in(OTPS[0]).await;
    assert!(!dead.was_contacted(), "a login contacted a server that it does not need");

    // Gina's login waits for as long as the mail server keeps the connection open.
    let client = env.clients[0].clone();
    let gina_login = tokio::spawn(async move {
        let form = [("user", "gina"), ("realm", "office"), ("pass", "1234")];
        client.call(Method::Post, "/validate/check", &form).await.unwrap()
    });
    let connection = timeout(WAIT_TIMEOUT, mail_server.accept()).await.unwrap().unwrap();

    // Each of the other users makes several login attempts.
    let (mut others, refused) = (JoinSet::new(), Arc::new(Semaphore::new(0)));
    let yubikey = format!("1234vvincredible{}", "cbdefghijklnrtuv".repeat(2));
    for (user, realm, pass) in [
        ("cara", "office", "1234123456"),
        ("dora", "office", yubikey.as_str()),
        ("emil", "office", "1234123456"),
        ("finn", "office", "1234"),
        ("somebody", "away", "1234123456"),
        ("else", "far", "1234123456"),
    ] {
        let (client, refused) = (env.clients[0].clone(), Arc::clone(&refused));
        let form =
            [("user", user), ("realm", realm), ("pass", pass)].map(|(name, value)| (name, value.to_owned()));
        others.spawn(async move {
            let form = form.each_ref().map(|(name, value)| (*name, value.as_str()));
            for _ in 0..ATTEMPTS {
                let reply = client.call(Method::Post, "/validate/check", &form).await.unwrap();
                assert_eq!(reply["result"]["value"], false, "{form:?}: {reply}");
                refused.add_permits(1);
            }
        });
    }
    for otp in &OTPS[1..] {
        log_in(otp).await;
        // Wait until the other logins are under way, so that the next round overlaps with them.
        timeout(WAIT_TIMEOUT, refused.acquire_many(2)).await.unwrap().unwrap().forget();
    }
    assert!(!gina_login.is_finished(), "the logins waited for the mail server");
    drop((mail_server, connection));
    assert_eq!(gina_login.await.unwrap()["result"]["value"], false);
    while let Some(result) = others.join_next().await {
        result.unwrap();
    }
    assert!(dead.was_contacted());
    env.cluster.stop();
}
