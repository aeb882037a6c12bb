//! Resolvers that answer late or not at all.

use std::time::Duration;

use futures::future::join_all;
use serde_json::{Value, json};
use tessera_core::record::ResolverKind::{self, Entra, Ldap, Passwd, Scim, Sql};

use super::directory::{self, Directory};
use super::{AddDirectory, Fault, FaultyServer, mismatch, start_node};
use crate::server::{Admin, Server};

const OUTAGE: &str = "resolver dir is unavailable (";
const NO_ANSWER: &str = "no answer from the user store";
const UNCHECKED: &str = "could not be checked";

/// The calls name different users, because those for one user would wait for each other.
const LOGINS: [(&str, &str, u16, &str); 11] = [
    ("/validate/check", "user=u0@corp&pass=pin755224", 200, NO_ANSWER),
    ("/validate/check", "user=nobody@corp&pass=x", 200, NO_ANSWER),
    ("/validate/check_s", "user=u0@corp&serial=T0&pass=pin000000", 200, NO_ANSWER),
    ("/validate/check_status", "user=u2@corp&pass=pin&transactionid=1", 200, NO_ANSWER),
    ("/privacyidea/validate/check", "user=u3@corp&pass=x", 200, NO_ANSWER),
    ("/admin/login", "username=u0&password=correct", 503, UNCHECKED),
    ("/admin/login", "username=nobody&password=x", 503, UNCHECKED),
    ("/manage/login", "username=u1&password=correct", 503, UNCHECKED),
    ("/privacyidea/auth", "username=u2&password=correct", 503, UNCHECKED),
    ("/selfservice/login", "username=u0&realm=corp&password=correct", 503, UNCHECKED),
    ("/userservice/login", "username=u0&realm=corp&password=correct", 200, "unavailable"),
];

const CHANGES: [(&str, &str); 11] = [
    ("/admin/block", "user=u13@corp"),
    ("/admin/unblock", "user=u14@corp"),
    ("/admin/init", "user=u4@corp&type=spass"),
    ("/admin/assign", "user=u5@corp&serial=T0"),
    ("/admin/disable", "user=u6@corp"),
    ("/admin/enable", "user=u7@corp"),
    ("/admin/reset", "user=u8@corp"),
    ("/admin/remove", "user=u9@corp"),
    ("/admin/set", "user=u10@corp&pin=new"),
    ("/admin/endsessions", "user=u11@corp"),
    ("/admin/invite", "user=u12@corp&type=totp"),
];

const READS: [(&str, &str); 18] = [
    ("/admin/show", OUTAGE),
    ("/admin/show?outform=csv", "/:resolver unavailable:/"),
    ("/admin/show?user=u0@corp", OUTAGE),
    ("/admin/show?user=u*", OUTAGE),
    ("/admin/show?user=/:no+user+info:/", OUTAGE),
    ("/api/v2/tokens/", OUTAGE),
    ("/api/v2/tokens/T0", "/:resolver unavailable:/"),
    ("/manage/tokenview_flexi", OUTAGE),
    ("/admin/getTokenOwner?serial=T0", "unavailable"),
    ("/admin/checkstatus?user=u0@corp", OUTAGE),
    ("/admin/why?user=u0@corp", "silent_store"),
    ("/admin/userlist?realm=corp&username=u0", OUTAGE),
    ("/admin/userlist?realm=*&username=alice", "so users or their details are missing"),
    ("/system/explainPolicy?scope=authentication&action=otppin&user=u0&realm=corp", OUTAGE),
    ("/manage/tokens", "Resolver unavailable"),
    ("/manage/tokens/T0", "Resolver unavailable"),
    ("/manage/users/corp/u0", "A resolver is unreachable"),
    ("/manage/stores", "Unreachable"),
];

/// These wait half a minute for a slow web API.
const LISTINGS: [(&str, &str); 7] = [
    ("/admin/show?filter=/:orphaned:/", "cannot tell"),
    ("/admin/userlist?realm=corp", OUTAGE),
    ("/admin/grouplist?realm=corp", "\"dir\""),
    ("/admin/userstatus?realm=corp", "\"dir\""),
    ("/monitoring/userinfo?realms=corp", OUTAGE),
    ("/system/leavers/plan", "unavailable"),
    ("/system/doctor", "dir did not list all users"),
];

fn parameters(kind: ResolverKind, port: u16) -> Value {
    match kind {
        Passwd => json!({ "fileName": "moved-away" }),
        Ldap => json!({
            "LDAPURI": format!("ldap://127.0.0.1:{port}"), "LDAPBASE": "dc=example", "LOGINNAMEATTRIBUTE": "uid",
            "LDAPFILTER": "(uid=%s)", "LDAPSEARCHFILTER": "(uid=*)", "USERINFO": r#"{"username": "uid"}"#,
            "UIDTYPE": "entryUUID",
        }),
        Sql => json!({
            "Driver": "postgresql", "Server": "127.0.0.1", "Port": port.to_string(), "Database": "hr", "User": "hr",
            "Table": "users", "Map": r#"{"userid": "id", "username": "name"}"#,
        }),
        Scim | Entra => directory::parameters(&format!("http://127.0.0.1:{port}")),
    }
}

async fn problems_with(server: &Server, admin: &Admin<'_>, kind: ResolverKind, fault: Fault) -> String {
    let log_in =
        async |(path, form, status, text)| mismatch(path, &server.post(path, form).await, status, text);
    let change = async |(path, form)| mismatch(path, &admin.post(path, form).await, 200, OUTAGE);
    let read = async |(path, text)| mismatch(path, &admin.get(path).await, 200, text);
    let listings = LISTINGS.into_iter().filter(|_| fault == Fault::Down || !matches!(kind, Scim | Entra));
    let (logins, changes, reads) = tokio::join!(
        join_all(LOGINS.map(log_in)),
        join_all(CHANGES.map(change)),
        join_all(READS.into_iter().chain(listings).map(read))
    );
    let mut problems = [logins, changes, reads].concat();
    if fault == Fault::Down {
        let test = admin.post("/admin/testresolver", "name=dir").await;
        problems.push(mismatch("test", &test, 200, if kind == Passwd { "moved-away" } else { "refused" }));
    }
    problems
        .iter()
        .flatten()
        .map(|problem| format!("{kind:?} {fault:?} {problem}"))
        .collect::<Vec<_>>()
        .concat()
}

/// A passwd file cannot be slow, because it is held in memory.
#[tokio::test(flavor = "multi_thread")]
async fn everything_that_needs_a_resolver_reports_its_outage() {
    let down = [Passwd, Ldap, Sql, Scim, Entra].map(|kind| (kind, Fault::Down));
    let cases = down.into_iter().chain([Ldap, Sql, Scim, Entra].map(|kind| (kind, Fault::Slow)));
    // One at a time, because a slow machine rightly turns some of the calls of all cases away as overload.
    for (kind, fault) in cases {
        let (server, faulty) = (start_node().await, FaultyServer::start(fault).await);
        let directory = AddDirectory { kind, parameters: parameters(kind, faulty.tcp_port), owners: 1 };
        let admin = directory.run(&server).await;
        let problems = problems_with(&server, &admin, kind, fault).await;
        assert!(problems.is_empty(), "{problems}");
        // The client has not been throttled, and the local administrator can still sign in.
        server.admin().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn hundreds_of_owners_are_named_despite_latency() {
    for (kind, owners) in [(Entra, 600), (Scim, 60)] {
        let (server, directory) = (start_node().await, Directory::start(Duration::from_millis(100)).await);
        let admin = AddDirectory { kind, parameters: directory::parameters(&directory.server.url), owners }
            .run(&server)
            .await;
        let list = admin.get("/admin/show").await;
        let rows = list.value()["data"].as_array().unwrap().clone();
        let named = rows.iter().filter(|row| row["User.username"] == row["LinOtp.Userid"]).count();
        let gone = rows.iter().filter(|row| row["User.username"] == "/:no user info:/").count();
        assert_eq!((named, gone, list.json().get("detail")), (owners - 20, 20, None), "{kind:?}");
        assert_eq!(admin.get("/admin/show?filter=/:orphaned:/").await.value()["resultset"]["tokens"], 20);
    }
}
