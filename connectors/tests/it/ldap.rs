//! The LDAP resolver against a real OpenLDAP server.

use std::io::{Read as _, Write as _};

use tessera_core::decision::facts::{Answer, ResolverTest};
use tessera_core::record::ResolverKind;
use tessera_test_ports::free_ports;

use super::clock::Clock;
use super::log::Log;
use super::slapd::{SERVICE_ACCOUNT, Slapd, has_ipv6, parameters};
use super::support::{TestResolver, UnresponsiveServer, mock_server, resolver};

type Pairs<'a> = &'a [(&'a str, &'a str)];

/// Builds a resolver without TLS, with the given parameter overrides.
pub(crate) fn ldap_resolver(uris: &str, overrides: Pairs<'_>) -> TestResolver {
    TestResolver::new(resolver(ResolverKind::Ldap, &parameters(uris, overrides)))
}

pub(crate) fn uri(port: u16) -> String {
    format!("ldap://127.0.0.1:{port}")
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn password_change_is_detected_without_reading_the_password() {
    let _clock = Clock::stop();
    let referral_target = UnresponsiveServer::new();
    let slapd = Slapd::start(0, referral_target.port(), false);
    for uid_type in ["DN", "entryUUID"] {
        let resolver = ldap_resolver(&uri(slapd.port), &[("UIDTYPE", uid_type)]);
        let (alice, bob) = (resolver.password_version("alice").await, resolver.password_version("bob").await);
        assert_eq!(resolver.password_version("alice").await, alice);
        slapd.set_password("uid=alice,dc=example", "another").await;
        assert_ne!(resolver.password_version("alice").await, alice, "{uid_type}");
        assert_eq!(resolver.password_version("bob").await, bob, "{uid_type}");
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn a_recorded_login_is_no_password_change() {
    let _clock = Clock::stop();
    let slapd = Slapd::with_changes(&[
        ("pidfile", "moduleload lastbind\npidfile"),
        ("overlay memberof", "overlay lastbind"),
    ]);
    let resolver = ldap_resolver(&uri(slapd.port), &[]);
    let mut versions = Vec::new();
    for phone in ["1", "2"] {
        assert_eq!(resolver.accepts("alice", "alice-password").await, Ok(true));
        slapd.set("uid=alice,dc=example", "mobile", phone).await;
        versions.push(resolver.password_version("alice").await);
    }
    assert_eq!(versions[0], versions[1]);
    assert!(format!("{:?}", resolver.test().await).contains("a new password ends no session"));
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn the_change_time_of_389_directory_server_is_read() {
    let _clock = Clock::stop();
    let slapd = Slapd::with_password_policy(&["pwdUpdateTime", "lastLoginTime"].into());
    let resolver = ldap_resolver(&uri(slapd.port), &[]);
    slapd.set("uid=alice,dc=example", "pwdUpdateTime", "20200101000000Z").await;
    let first = resolver.password_version("alice").await;
    for (attribute, is_change) in [("lastLoginTime", false), ("pwdUpdateTime", true)] {
        slapd.set("uid=alice,dc=example", attribute, "20210101000000Z").await;
        assert_eq!(resolver.password_version("alice").await != first, is_change, "{attribute}");
    }
    assert!(!format!("{:?}", resolver.test().await).contains("a new password ends no session"));
}

#[tokio::test]
async fn a_stored_filter_cannot_overflow_the_stack() {
    let (filter, server) =
        (format!("{}(uid=%s){}", "(!".repeat(20_000), ")".repeat(20_000)), UnresponsiveServer::new());
    for name in ["LDAPFILTER", "LDAPSEARCHFILTER"] {
        let problem = ldap_resolver(&uri(server.port()), &[(name, &filter)]).by_login("a").await.unwrap_err();
        assert!(problem.contains("32 levels"), "{problem}");
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn users_are_found_and_their_passwords_checked() {
    let _clock = Clock::stop();
    let referral_target = UnresponsiveServer::new();
    let slapd = Slapd::start(0, referral_target.port(), false);
    let guid = "00ff102030405060708090a0b0c0d0e0";
    for (uid_type, id) in [
        ("DN", Some("uid=alice,dc=example")),
        ("entryUUID", None),
        ("objectGUID", Some(guid)),
        ("GUID", Some(guid)),
        ("uid", Some("alice")),
    ] {
        let resolver = ldap_resolver(&uri(slapd.port), &[("UIDTYPE", uid_type)]);
        let alice = resolver.by_login("alice").await.unwrap().unwrap();
        if let Some(id) = id {
            assert_eq!(alice.user_id.as_str(), id);
        }
        let attribute = |name: &str| alice.attributes.get(name).map(String::as_str);
        assert_eq!((attribute("email"), attribute("givenname")), (Some("alice@example.com"), Some("Alice")));
        assert_eq!(attribute("userid"), Some(alice.user_id.as_str()));
        assert_eq!(resolver.find_by_id(alice.user_id.as_str()).await.unwrap(), Some(alice.clone()));
        for id in ["", "uid=nobody,dc=example", "no name", "*", "ffffffffffffffffffffffffffffffff"] {
            assert_eq!(resolver.find_by_id(id).await, Ok(None), "{uid_type} {id}");
        }
        for (password, expected) in [("alice-password", true), ("bob-password", false), ("", false)] {
            assert_eq!(resolver.accepts("alice", password).await, Ok(expected), "{uid_type} {password}");
        }
        assert_eq!(resolver.accepts_id("", "alice-password").await, Ok(false));
    }
    let resolver = ldap_resolver(&uri(slapd.port), &[]);
    // Each of these searches returns a referral, which must not be followed.
    for login in [
        "nobody",
        "",
        "*",
        "a*",
        "a*b)(uid=*",
        "alice)(objectClass=*",
        "\\61lice",
        "alice\0",
        "%s",
        "(",
        "\u{fffd}",
    ] {
        assert_eq!(resolver.by_login(login).await, Ok(None), "{login:?}");
    }
    assert!(!referral_target.was_contacted());
    let bob = resolver.by_login("BOB").await.unwrap().unwrap();
    assert_eq!(bob.attributes.get("cn").map(String::as_str), Some("Böb"));
    let searches: [(Pairs<'_>, &[&str]); 8] = [
        (&[], &["alice", "bob"]),
        (&[("username", "a*")], &["alice"]),
        (&[("email", "*@example.com")], &["alice", "bob"]),
        (&[("email", "*@example.com"), ("username", "*o*")], &["bob"]),
        (&[("searchTerm", "böb")], &["bob"]),
        (&[("username", "*)(mail=*")], &[]),
        (&[("username", "*)(|(uid=*")], &[]),
        (&[("userPassword", "x")], &["alice", "bob"]),
    ];
    for (terms, expected) in searches {
        assert_eq!(resolver.search(terms).await.unwrap(), expected, "{terms:?}");
    }
}

/// OpenLDAP responds with `uid`, `sn` and `mail`, and its own tools accept whitespace in filters.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn accepts_attribute_aliases_and_whitespace_in_filters() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let changes = [
        ("LOGINNAMEATTRIBUTE", "userid"),
        ("USERINFO", r#"{"username": "userid", "email": "rfc822Mailbox", "surname": "surname"}"#),
        ("LDAPFILTER", "(& (userid=%s) (objectClass=inetOrgPerson) )"),
        ("LDAPSEARCHFILTER", "(userid=*) (objectClass=inetOrgPerson)"),
    ];
    let resolver = ldap_resolver(&uri(slapd.port), &changes);
    let alice = resolver.by_login("alice").await.unwrap().unwrap();
    let attribute = |name: &str| alice.attributes.get(name).map(String::as_str);
    assert_eq!((alice.login.as_str(), attribute("username")), ("alice", Some("alice")));
    assert_eq!((attribute("email"), attribute("surname")), (Some("alice@example.com"), Some("Adams")));
    assert_eq!(resolver.search(&[("surname", "A*")]).await.unwrap(), ["alice"]);
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn fails_over_only_if_a_server_is_unreachable() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let (dead, second) = (free_ports(1), UnresponsiveServer::new());
    let resolver = ldap_resolver(
        &format!("{}, {}, {}", uri(dead), uri(slapd.port), uri(second.port())),
        &[("UIDTYPE", "DN")],
    );
    let alice = "uid=alice,dc=example";
    assert_eq!(resolver.accepts("alice", "alice-password").await, Ok(true));
    // The first server has recovered, but the resolver still treats it as down for a minute.
    let first = UnresponsiveServer::at(dead);
    assert_eq!(resolver.accepts_id(alice, "alice-password").await, Ok(true));
    assert_eq!(resolver.accepts_id(alice, "wrong").await, Ok(false));
    assert_eq!(resolver.accepts_id("uid=nobody,dc=example", "wrong").await, Ok(false));
    assert!(!first.was_contacted() && !second.was_contacted());

    // An empty password is rejected without contacting the server.
    let unresponsive = UnresponsiveServer::new();
    let dn_resolver = ldap_resolver(&uri(unresponsive.port()), &[("UIDTYPE", "DN")]);
    assert_eq!(dn_resolver.accepts_id(alice, "").await, Ok(false));
    assert!(!unresponsive.was_contacted());
}

/// Starts a server that rejects binds like Active Directory: `invalidCredentials` (RFC 4511, 4.2.2) with the Windows
/// error code `data` ([MS-ERREF] 2.2).
fn rejecting_server(data: &str) -> u16 {
    let text = format!(
        "80090308: LdapErr: DSID-0C09042A, comment: AcceptSecurityContext error, data {data}, v4563\0"
    );
    let part = |tag: u8, content: &[u8]| [&[tag, u8::try_from(content.len()).unwrap()], content].concat();
    let result =
        [&part(0x0a, &[49]), &part(0x04, b""), &part(0x04, text.as_bytes())].map(|part| &**part).concat();
    let reply = part(0x30, &[part(0x02, &[1]), part(0x61, &result)].concat());
    mock_server(move |mut stream| {
        let _ = stream.read(&mut [0; 4096]);
        let _ = stream.write_all(&reply);
    })
}

/// Active Directory also returns `invalidCredentials` for account problems. The test is single-threaded because logs
/// are captured per thread.
#[tokio::test]
async fn logs_account_problems_but_not_wrong_passwords() {
    let _clock = Clock::stop();
    let alice = "uid=alice,dc=example";
    let (log, _guard) = Log::capture();
    for (data, reason) in
        [("52e", None), ("532", Some("the password has expired")), ("775", Some("the account is locked"))]
    {
        let resolver = ldap_resolver(&uri(rejecting_server(data)), &[("UIDTYPE", "DN")]);
        assert_eq!(resolver.accepts_id(alice, "geheim").await, Ok(false));
        let lines = log.lines_containing("rejected a user's bind");
        let is_logged =
            reason.map(|reason| lines.iter().any(|line| line.contains(reason) && line.contains(alice)));
        assert!(is_logged.unwrap_or(lines.is_empty()), "{data}: {lines:?}");
        let problem = resolver.by_login("alice").await.unwrap_err();
        assert!(
            problem.contains("the service account bind") && problem.contains(reason.unwrap_or("49")),
            "{problem}"
        );
    }
    assert!(log.lines_containing("geheim").is_empty());
}

/// Directories lock an account after a few wrong passwords, so one typo must not count twice.
#[tokio::test]
async fn password_is_never_sent_to_a_second_server() {
    let clock = Clock::stop();
    let (first, second) = (UnresponsiveServer::new(), UnresponsiveServer::new());
    let resolver =
        ldap_resolver(&format!("{},{}", uri(first.port()), uri(second.port())), &[("UIDTYPE", "DN")]);
    let problem =
        clock.fast_forward_through(resolver.accepts_id("uid=alice,dc=example", "x")).await.unwrap_err();
    assert!(problem.contains("bind timed out"), "{problem}");
    assert!(first.was_contacted() && !second.was_contacted());
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn connections_are_encrypted_and_certificates_checked_as_configured() {
    let _clock = Clock::stop();
    let (slapd, plain) = (Slapd::start(0, 1, true), Slapd::start(0, 1, false));
    let (ldap, ldaps) = (uri(slapd.port), format!("ldaps://localhost:{}", slapd.tls_port));
    let cert_error = Some("certificate was rejected");
    let by_address = if has_ipv6() { format!("ldaps://[::1]:{}", slapd.tls_port) } else { ldaps.clone() };
    for (uri, start_tls, has_ca, verifies, problem) in [
        (&ldap, "False", false, "False", None),
        (&ldap, "True", false, "False", None),
        (&ldap, "True", false, "True", cert_error),
        (&ldap, "True", true, "False", None),
        (&ldap, "True", true, "True", None),
        (&ldaps, "False", false, "False", None),
        (&ldaps, "False", false, "True", cert_error),
        (&ldaps, "False", true, "False", None),
        (&ldaps, "True", true, "True", None),
        (&by_address, "False", true, "True", None),
        (&by_address, "False", false, "False", None),
        (&by_address, "False", false, "True", cert_error),
        (&uri(plain.port), "True", true, "True", Some("the server rejected StartTLS")),
        (&uri(plain.port), "True", true, "False", Some("the server rejected StartTLS")),
    ] {
        let ca = if has_ca { slapd.certificate.as_str() } else { "" };
        let changes = [("EnforceTLS", start_tls), ("only_trusted_certs", verifies), ("CACERTIFICATE", ca)];
        let resolver = ldap_resolver(uri, &changes);
        let found = resolver.by_login("alice").await;
        let case = format!("{uri} {changes:?}: {found:?}");
        match problem {
            None => assert!(found.unwrap().is_some(), "{case}"),
            Some(problem) => assert!(found.unwrap_err().contains(problem), "{case}"),
        }
    }
}

/// Lists 10,000 users, which the server returns in pages of 500.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn lists_are_paged_and_connection_tests_respect_the_size_limit() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(10_000, 1, false);
    let resolver = ldap_resolver(&uri(slapd.port), &[]);
    assert_eq!(resolver.search(&[]).await.unwrap().len(), 10_002);
    assert_eq!(resolver.search(&[("username", "user0999*")]).await.unwrap().len(), 10);
    let Answer::ResolverTested(ResolverTest::Users { uids, size_limit_exceeded, .. }) = resolver.test().await
    else {
        panic!("no users");
    };
    assert_eq!((uids.len(), size_limit_exceeded), (500, true));
    assert!(uids.contains(&"uid=alice,dc=example".to_owned()));
    for (filter, works) in [("(uidd=%s)", false), ("(&(uid=%s)(uid=user0999*))", true)] {
        let answer = ldap_resolver(&uri(slapd.port), &[("LDAPFILTER", filter)]).test().await;
        assert_eq!(matches!(answer, Answer::ResolverTested(_)), works, "{filter}");
    }
    // If the filter matches all users, only two are fetched, and the login is reported as ambiguous.
    let too_broad = ldap_resolver(&uri(slapd.port), &[("LDAPFILTER", "(|(uid=%s)(objectClass=*))")]);
    assert_eq!(too_broad.by_login("x").await.unwrap_err(), "2 users");
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn errors_give_the_cause_without_the_password() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let server_uri = uri(slapd.port);
    let unreachable = uri(free_ports(1));
    let cases: [(&str, Pairs<'_>, &str); 9] = [
        (&server_uri, &[("BINDPW", "geheim-falsch")], "invalidCredentials"),
        (&server_uri, &[("LDAPBASE", "dc=other")], "noSuchObject"),
        (&unreachable, &[], "refused"),
        (&server_uri, &[("LDAPURI", "http://x")], "'http://x' is not an LDAP URI"),
        (&server_uri, &[("LDAPFILTER", "(uid=%s")], "is not a valid LDAP filter"),
        (&server_uri, &[("LDAPFILTER", "(uid=x)")], "the login placeholder %s is missing"),
        (&server_uri, &[("USERINFO", "{uid}")], "a JSON object such as"),
        (&server_uri, &[("BINDPW", "")], "requires BINDPW"),
        (&server_uri, &[("CACERTIFICATE", "x"), ("EnforceTLS", "True")], "PEM"),
    ];
    for (uris, changes, expected) in cases {
        let resolver = ldap_resolver(uris, changes);
        let problem = resolver.by_login("alice").await.unwrap_err();
        assert!(problem.contains(expected), "{problem} should contain {expected}");
        assert!(!problem.contains("geheim") && !problem.contains(SERVICE_ACCOUNT.1), "{problem}");
        let Answer::ResolverFailed(tested) = resolver.test().await else { panic!("{changes:?} works") };
        let cause = match expected {
            "invalidCredentials" | "requires BINDPW" => "credentials_refused",
            "noSuchObject" => "base_dn_not_found",
            "refused" => "connection_refused",
            "PEM" => "certificate_invalid",
            _ => "other",
        };
        assert_eq!(tested.cause.code(), cause, "{tested}");
        assert!(tested.message.contains(expected), "{tested} should contain {expected}");
    }
}

/// A successful bind: message 1, `BindResponse`, `success` (RFC 4511, 4.2.2).
const BIND_SUCCESS: &[u8] = b"\x30\x0c\x02\x01\x01\x61\x07\x0a\x01\x00\x04\x00\x04\x00";
/// An entry `uid=a` with the attributes `uid` and `entryUUID`, encoded as an LDAP message with message ID 2.
const ENTRY: &[u8] = b"\x30\x2e\x02\x01\x02\x64\x29\x04\x05uid=a\x30\x20\x30\x0a\x04\x03uid\x31\x03\x04\x01a\
    \x30\x12\x04\x09entryUUID\x31\x05\x04\x03abc";
/// `SearchResultDone`.
const SEARCH_DONE: &[u8] = b"\x30\x0c\x02\x01\x02\x65\x07\x0a\x01\x00\x04\x00\x04\x00";

/// Starts a server that accepts the service account's bind and replies to the first search by repeating `answer`.
fn scripted_server(answer: &'static [u8], repeats: usize, end: &'static [u8]) -> u16 {
    mock_server(move |mut stream| {
        let mut request = [0; 4096];
        let _ = stream.read(&mut request);
        let _ = stream.write_all(BIND_SUCCESS);
        let _ = stream.read(&mut request);
        let block = answer.repeat(100);
        // The client closes the connection when it reaches its limit.
        let sent = (0..repeats / 100).try_for_each(|_| stream.write_all(&block));
        let _ = sent.and_then(|()| stream.write_all(end));
        let _ = stream.read(&mut request);
    })
}

#[tokio::test]
async fn malformed_responses_fail_cleanly() {
    let _clock = Clock::stop();
    let answers: [(&'static [u8], usize, &str); 5] = [
        (ENTRY, 100_000, "too many entries"),
        (b"HTTP/1.1 400 Bad Request\r\n\r\n", 100, ""),
        // An entry without attributes, a DN that is not UTF-8, and an unknown operation.
        (b"\x30\x07\x02\x01\x02\x64\x02\x04\x00", 100, "a malformed entry"),
        (b"\x30\x0b\x02\x01\x02\x64\x06\x04\x02\xff\xfe\x30\x00", 100, "a malformed entry"),
        (b"\x30\x05\x02\x01\x02\x7f\x00", 100, ""),
    ];
    for (answer, times, expected) in answers {
        let resolver = ldap_resolver(&uri(scripted_server(answer, times, SEARCH_DONE)), &[]);
        let problem = resolver.by_login("a").await.unwrap_err();
        assert!(problem.contains(expected), "{problem} should contain {expected}");
    }
    // A user listing, unlike a lookup, may return this many entries.
    let resolver = ldap_resolver(&uri(scripted_server(ENTRY, 100_000, SEARCH_DONE)), &[]);
    assert_eq!(resolver.search(&[]).await.unwrap().len(), 100_000);
}

/// The server accepts connections but never responds.
#[tokio::test]
async fn the_only_server_is_tried_however_often_it_has_failed() {
    let clock = Clock::stop();
    let unresponsive = UnresponsiveServer::new();
    let resolver = ldap_resolver(&uri(unresponsive.port()), &[]);
    for _ in 0..4 {
        let problem = clock.fast_forward_through(resolver.by_login("alice")).await.unwrap_err();
        assert!(problem.contains("timed out after"), "{problem}");
        assert!(unresponsive.was_contacted());
        assert_eq!(resolver.connectors.status().blocked_servers, 1);
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn connection_test_reports_a_truncated_listing() {
    let _clock = Clock::stop();
    for (limits, is_truncated) in [("size=5", true), ("size=5 size.prtotal=unlimited", false)] {
        let slapd = Slapd::with_changes(&[("size=500 size.prtotal=unlimited", limits)]);
        let answer = ldap_resolver(&uri(slapd.port), &[]).test().await;
        let Answer::ResolverTested(ResolverTest::Users { problem, .. }) = answer else {
            panic!("{answer:?}")
        };
        assert_eq!(problem.contains("lists only 5 users"), is_truncated, "{problem}");
    }
}
