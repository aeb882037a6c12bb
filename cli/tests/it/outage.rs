//! Logins at a real node while everything outside is down at once: users who need none of it do not notice.

use std::io::ErrorKind;
use std::net::{TcpListener, UdpSocket};
use std::sync::Arc;

use serde_json::json;
use tessera_client::{Method, passwd_resolver_spec};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::policies::{OTPS, SEED, Site};
use crate::support::PATIENCE;

/// How often each of the other users tries.
const TRIES: usize = 3;
/// Users of the realm `office`, kept in a file. Only the first two need no other server.
const USERS: [&str; 7] = ["ada", "ben", "cara", "dora", "emil", "finn", "gina"];

/// Accepts connections and packets but never answers.
struct Dead {
    streams: TcpListener,
    packets: UdpSocket,
}

impl Dead {
    fn new() -> Self {
        let streams = TcpListener::bind("127.0.0.1:0").unwrap();
        Self { streams, packets: UdpSocket::bind("127.0.0.1:0").unwrap() }
    }

    fn port(&self) -> String {
        self.streams.local_addr().unwrap().port().to_string()
    }

    /// Whether a connection or a packet has arrived.
    fn was_asked(&self) -> bool {
        self.streams.set_nonblocking(true).unwrap();
        self.packets.set_nonblocking(true).unwrap();
        let arrived = [self.streams.accept().map(drop), self.packets.recv(&mut [0]).map(drop)];
        arrived
            .iter()
            .any(|result| !result.as_ref().is_err_and(|error| error.kind() == ErrorKind::WouldBlock))
    }
}

/// A directory and a database, in the realm `away`.
async fn set_stores(site: &Site, dead: &Dead) {
    let uri = format!("ldap://127.0.0.1:{}", dead.port());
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
    site.post(0, "/system/setResolver", &directory).await.unwrap();
    // Setting a whole database requires an answer from it, so it is a different one at first.
    let database = [
        ("name", "database"),
        ("type", "sqlresolver"),
        ("Driver", "sqlite"),
        ("Database", "/proc/version"),
        ("Password", ""),
        ("Table", "users"),
        ("Map", r#"{"userid": "id", "username": "login"}"#),
    ];
    site.post(0, "/system/setResolver", &database).await.unwrap();
    let resolvers = "useridresolver.LDAPIdResolver.IdResolver.directory,\
                     useridresolver.SQLIdResolver.IdResolver.database";
    site.post(0, "/system/setRealm", &[("realm", "away"), ("resolvers", resolvers)]).await.unwrap();
    for (field, value) in [("Driver", "postgresql"), ("Server", "127.0.0.1"), ("Port", &dead.port())] {
        let key = format!("sqlresolver.{field}.database");
        site.post(0, "/system/setConfig", &[("key", &key), ("value", value)]).await.unwrap();
    }
}

/// Message providers, and tokens checked by other servers.
async fn set_servers(site: &Site, dead: &Dead, mail_port: u16) {
    let (port, url) = (dead.port(), format!("http://127.0.0.1:{}", dead.port()));
    let sms = json!({ "server": "127.0.0.1", "port": port, "system_id": "otp", "password": "x" }).to_string();
    let mail =
        json!({ "SMTP_SERVER": "127.0.0.1", "SMTP_PORT": mail_port.to_string(), "EMAIL_FROM": "otp@example.com" }).to_string();
    for (kind, class, seconds, config) in
        [("sms", "SMPPSMSProvider", "2", &sms), ("email", "SMTPEmailProvider", "60", &mail)]
    {
        let form =
            [("type", kind), ("name", kind), ("class", class), ("timeout", seconds), ("config", config)];
        site.post(0, "/system/setProvider", &form).await.unwrap();
    }
    for (key, value) in [("yubico.url", url.as_str()), ("yubico.id", "87"), ("yubico.secret", "c2VjcmV0")] {
        site.post(0, "/system/setConfig", &[(key, value)]).await.unwrap();
    }
    let radius = dead.packets.local_addr().unwrap().to_string();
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
        site.post(0, "/admin/init", &[&owner, parameters].concat()).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nobody_waits_for_servers_that_he_does_not_need() {
    let mut site = Site::start(1).await;
    let (place, dead) = (tempfile::tempdir().unwrap(), Dead::new());
    let file = place.path().join("office");
    let lines = USERS.iter().zip(1..).map(|(user, id)| format!("{user}:x:{id}:1:::\n"));
    std::fs::write(&file, lines.collect::<String>()).unwrap();
    site.clients[0].set_passwd_resolver("office", &file.display().to_string()).await.unwrap();
    let resolver = passwd_resolver_spec("office");
    site.clients[0].set_realm("office", &[&resolver]).await.unwrap();
    set_stores(&site, &dead).await;
    let mail_server = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    set_servers(&site, &dead, mail_server.local_addr().unwrap().port()).await;
    let log_in = async |otp: &str| {
        for user in ["ada", "ben"] {
            site.check_with(user, &format!("1234{otp}"), &[("realm", "office")], true).await;
        }
    };
    log_in(OTPS[0]).await;
    assert!(!dead.was_asked(), "a login asked a server that it does not need");

    // Gina's login waits for as long as the mail server keeps the connection open.
    let client = site.clients[0].clone();
    let gina = tokio::spawn(async move {
        let form = [("user", "gina"), ("realm", "office"), ("pass", "1234")];
        client.call(Method::Post, "/validate/check", &form).await.unwrap()
    });
    let connection = timeout(PATIENCE, mail_server.accept()).await.unwrap().unwrap();

    // The other users try several times.
    let (mut others, refused) = (JoinSet::new(), Arc::new(Semaphore::new(0)));
    let yubikey = format!("1234vvincredible{}", "cbdefghijklnrtuv".repeat(2));
    for (user, realm, pass) in [
        ("cara", "office", "1234123456"),
        ("dora", "office", yubikey.as_str()),
        ("emil", "office", "1234123456"),
        ("finn", "office", "1234"),
        ("somebody", "away", "1234123456"),
        ("else", "away", "1234123456"),
    ] {
        let (client, refused) = (site.clients[0].clone(), Arc::clone(&refused));
        let form =
            [("user", user), ("realm", realm), ("pass", pass)].map(|(name, value)| (name, value.to_owned()));
        others.spawn(async move {
            let form = form.each_ref().map(|(name, value)| (*name, value.as_str()));
            for _ in 0..TRIES {
                let reply = client.call(Method::Post, "/validate/check", &form).await.unwrap();
                assert_eq!(reply["result"]["value"], false, "{form:?}: {reply}");
                refused.add_permits(1);
            }
        });
    }
    for otp in &OTPS[1..] {
        log_in(otp).await;
        // The next round runs in the middle of other logins.
        timeout(PATIENCE, refused.acquire_many(2)).await.unwrap().unwrap().forget();
    }
    assert!(!gina.is_finished(), "the logins waited for the mail server");
    drop((mail_server, connection));
    assert_eq!(gina.await.unwrap()["result"]["value"], false);
    while let Some(ended) = others.join_next().await {
        ended.unwrap();
    }
    assert!(dead.was_asked());
    site.cluster.stop();
}
