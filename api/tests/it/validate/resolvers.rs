//! Tests for logins while a resolver is down.

use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::json;
use tessera_core::context::{Context, Request};
use tessera_core::decision::Stop;
use tessera_core::decision::facts::Caller;
use tessera_core::record::{AbsenceV1, Key, Record};

use crate::clock::PausedClock;
use crate::server::{Admin, OTPS, Server};

/// Records that all resolvers but the file have said that they do not have alice, as if they had once worked.
struct KnowAlice;

impl Request for KnowAlice {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let realms = cx.view.configuration().realms.clone();
        let all = realms.values().flat_map(|realm| realm.resolvers.clone());
        let resolvers = all.filter(|spec| spec.resolver().as_str() != "pwres").collect();
        let absence = AbsenceV1 { resolvers, expires_at: cx.facts.now.plus_seconds(86_400) };
        cx.view.put(Key::Absence("alice".into()), Record::Absence(Arc::new(absence)));
        Ok(())
    }
}

/// Returns the form that creates an LDAP resolver on this port.
fn ldap_form(port: u16) -> String {
    format!(
        "name=dead&type=ldapresolver&LDAPURI=ldap://127.0.0.1:{port}&LDAPBASE=dc%3Dx&BINDDN=&BINDPW=&\
         LOGINNAMEATTRIBUTE=uid&LDAPFILTER=(uid%3D%25s)&LDAPSEARCHFILTER=(uid%3D*)&EnforceTLS=False&\
         USERINFO=%7B%22username%22:%22uid%22%7D"
    )
}

/// Creates an SQL resolver on this port and a realm that contains it and `others`. A resolver must be reachable when it
/// is created, so this function first creates a working resolver and then changes its fields one by one.
async fn create_unresponsive_sql_resolver(admin: &Admin<'_>, port: u16, realm: &str, others: &str) {
    let form = "name=deadsql&type=sqlresolver&Driver=sqlite&Database=/proc/version&Password=&Table=users&\
                Map=%7B%22userid%22:%22id%22,%22username%22:%22login%22%7D";
    assert_eq!(admin.post("/system/setResolver", form).await.value(), true);
    let form = format!("realm={realm}&resolvers=useridresolver.SQLIdResolver.IdResolver.deadsql{others}");
    assert_eq!(admin.post("/system/setRealm", &form).await.value(), true);
    for (field, value) in [("Driver", "postgresql"), ("Server", "127.0.0.1"), ("Port", &port.to_string())] {
        let form = format!("key=sqlresolver.{field}.deadsql&value={value}");
        let expected = json!({ (format!("setConfig sqlresolver.{field}.deadsql")): true });
        assert_eq!(admin.post("/system/setConfig", &form).await.value(), expected);
    }
}

/// Waits until the node connects.
async fn accept(listener: &TcpListener) -> TcpStream {
    let listener = listener.try_clone().unwrap();
    tokio::task::spawn_blocking(move || listener.accept()).await.unwrap().unwrap().0
}

/// Two hundred logins wait on an LDAP server and a database that accept connections but never respond. Users from a
/// passwd file are unaffected.
#[tokio::test]
async fn dead_resolver_does_not_block_other_logins() {
    let server = Arc::new(Server::start().await);
    let admin = server.admin_with_realm().await;
    let unresponsive = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = unresponsive.local_addr().unwrap().port();
    assert_eq!(admin.post("/system/setResolver", &ldap_form(port)).await.value(), true);
    let dead = "useridresolver.LDAPIdResolver.IdResolver.dead";
    let files = "useridresolver.PasswdIdResolver.IdResolver.pwres";
    for (realm, resolvers) in [("slow", dead.to_owned()), ("both", format!("{dead},{files}"))] {
        let form = format!("realm={realm}&resolvers={resolvers}");
        assert_eq!(admin.post("/system/setRealm", &form).await.value(), true);
    }
    let database = TcpListener::bind("127.0.0.1:0").unwrap();
    create_unresponsive_sql_resolver(&admin, database.local_addr().unwrap().port(), "slowsql", "").await;
    // At enrollment, a token is added to its owner's realms.
    admin.enroll("T1", "user=alice&pin=1234").await;

    let clock = PausedClock::new();
    let answered = Arc::new(AtomicUsize::new(0));
    let waiting: Vec<_> = (0..200)
        .map(|number| {
            let (server, answered) = (server.clone(), answered.clone());
            tokio::spawn(async move {
                let realm = if number % 2 == 0 { "slow" } else { "slowsql" };
                let form = format!("user=u{number}&realm={realm}&pass=x");
                let answer = server.post("/validate/check", &form).await;
                answered.fetch_add(1, Ordering::SeqCst);
                answer.value()
            })
        })
        .collect();
    // Wait until the node has connected to both servers.
    let _connections = (accept(&unresponsive).await, accept(&database).await);
    let check = |realm: &str, otp: &str| format!("user=alice&realm={realm}&pass=1234{otp}");
    assert_eq!(server.post("/validate/check", &check("myrealm", OTPS[0])).await.value(), true);
    assert_eq!(answered.load(Ordering::SeqCst), 0, "the login waited for others");
    drop(clock);
    for login in waiting {
        assert_eq!(login.await.unwrap(), false);
    }
    // In a realm with both resolvers, the dead one is now skipped.
    admin.enroll("T2", "user=alice&realm=both&pin=1234").await;
    server.node.run(KnowAlice, Caller::default()).await.unwrap().unwrap();
    assert_eq!(server.post("/validate/check", &check("both", OTPS[0])).await.value(), true);
    let test_result = admin.post("/admin/testresolver", "name=dead").await.value();
    assert_eq!([&test_result["result"], &test_result["cause"]], ["error", "no_response"]);
    assert!(test_result["desc"].as_str().unwrap().contains("timed out after"), "{test_result}");
    let test_result = admin.post("/admin/testresolver", "name=pwres").await.value();
    assert_eq!(test_result, json!({"result": true, "desc": {"rows": 2, "err_string": ""}}));
    assert_eq!(admin.post("/admin/testresolver", "name=nobody").await.error().0, -311);
    assert_eq!(admin.post("/admin/testresolver", "").await.error().0, 905);
}

/// Querying resolvers sequentially would exceed the request timeout. The login of the user from the passwd resolver
/// must succeed on the first attempt.
#[tokio::test]
async fn login_succeeds_when_several_resolvers_fail() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let unresponsive = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let [first, second, database] =
        unresponsive.each_ref().map(|listener| listener.local_addr().unwrap().port());
    for form in [ldap_form(first), ldap_form(second).replace("name=dead", "name=gone")] {
        assert_eq!(admin.post("/system/setResolver", &form).await.value(), true);
    }
    let files = "useridresolver.PasswdIdResolver.IdResolver.pwres";
    let form = format!("realm=all&resolvers={files}");
    assert_eq!(admin.post("/system/setRealm", &form).await.value(), true);
    admin.enroll("T1", "user=alice&realm=all&pin=1234").await;
    let directory = "useridresolver.LDAPIdResolver.IdResolver";
    let others = format!(",{directory}.dead,{directory}.gone,{files}");
    create_unresponsive_sql_resolver(&admin, database, "all", &others).await;
    server.node.run(KnowAlice, Caller::default()).await.unwrap().unwrap();
    let login = format!("user=alice&realm=all&pass=1234{}", OTPS[0]);
    let (clock, began) = (PausedClock::new(), tokio::time::Instant::now());
    let (answer, _connections) = tokio::join!(server.post("/validate/check", &login), async {
        let connections = futures::future::join_all(unresponsive.iter().map(accept)).await;
        assert_eq!(tokio::time::Instant::now(), began, "resolvers were queried sequentially");
        drop(clock);
        connections
    });
    assert_eq!(answer.value(), true);
}

/// Sends the same requests as LinOTP's web interface.
#[tokio::test(flavor = "multi_thread")]
async fn imported_users_can_log_in_until_removed() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let import = async |file: &str, more: &str| {
        let file: String = form_urlencoded::byte_serialize(file.as_bytes()).collect();
        let form = format!("resolver=imported&passwords_in_plaintext=true&file={file}&{more}");
        admin.post("/tools/import_users", &form).await
    };
    let both = "alice,1,Adams,Alice,,,,geheim\nbob,2,,,,,,anders";
    assert_eq!(import(both, "dryrun=true").await.value()["created"], json!({"1": "alice", "2": "bob"}));
    assert_eq!(admin.get("/system/getResolvers").await.value().get("imported"), None);
    import(both, "").await.value();
    // Importing the same passwords again changes nothing, although their hashes are salted.
    let again = import(both, "").await.value();
    assert_eq!((&again["updated"], &again["modified"]), (&json!({"1": "alice", "2": "bob"}), &json!({})));
    assert_eq!(import("alice,1\nalice,2", "").await.error().0, -311);
    assert_eq!(admin.post("/tools/import_users", "resolver=imported").await.error().0, 905);
    // A dry run reports the same errors as a real import, in either format.
    let many_users: Vec<String> = (1..35_000).map(|number| format!("u{number}:pw:{number}")).collect();
    assert!(
        import(&many_users.join("\n"), "format=passwd&dryrun=true")
            .await
            .error()
            .1
            .contains("use a database")
    );

    let form = "realm=staff&resolvers=useridresolver.SQLIdResolver.IdResolver.imported";
    assert_eq!(admin.post("/system/setRealm", form).await.value(), true);
    let form = "name=pass&scope=authentication&action=passthru&realm=staff&user=*&client=*&active=True&time=";
    admin.post("/system/setPolicy", form).await.value();
    let login = async |user: &str, pass: &str| {
        server.post("/validate/check", &format!("user={user}&realm=staff&pass={pass}")).await.value()
    };
    assert_eq!(login("alice", "geheim").await, true);
    assert_eq!(login("alice", "anders").await, false);
    assert_eq!(login("bob", "anders").await, true);
    assert_eq!(import("alice,1,,,,,,geheim", "").await.value()["deleted"], json!({"2": "bob"}));
    assert_eq!(login("bob", "anders").await, false);
    assert_eq!(login("alice", "geheim").await, true);

    // The username exists in two resolvers, with different IDs.
    server.realm(&admin).await;
    let files = "useridresolver.PasswdIdResolver.IdResolver.pwres";
    let form = format!("realm=two&resolvers={files},useridresolver.SQLIdResolver.IdResolver.imported");
    assert_eq!(admin.post("/system/setRealm", &form).await.value(), true);
    admin.enroll("T1", "").await;
    assert_eq!(admin.post("/admin/assign", "serial=T1&user=alice&realm=two").await.error().0, 1205);

    // An empty file has no users.
    assert_eq!(import("", "").await.value()["deleted"], json!({"1": "alice"}));
    assert_eq!(login("alice", "geheim").await, false);
}
