//! Directory attributes with several values per user: logins, addresses, groups.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use ldap3::LdapConnAsync;
use tessera_core::facts::{Answer, Question, ResolverTest};
use tessera_core::user::UserEntry;

use super::clock::Clock;
use super::ldap::{ldap_resolver, uri};
use super::log::Log;
use super::slapd::{ROOT, Slapd};
use super::support::TestResolver;

/// Adds an entry over LDAP, so that the server's overlays process it.
pub(super) async fn add(slapd: &Slapd, dn: &str, attributes: &[(&str, &[&str])]) {
    let (connection, mut ldap) = LdapConnAsync::new(&uri(slapd.port)).await.unwrap();
    ldap3::drive!(connection);
    ldap.simple_bind(ROOT.0, ROOT.1).await.unwrap().success().unwrap();
    let attributes =
        attributes.iter().map(|(name, values)| (*name, values.iter().copied().collect())).collect();
    ldap.add(dn, attributes).await.unwrap().success().unwrap();
}

fn with_policy_attributes(mut resolver: TestResolver, attributes: &[&str]) -> TestResolver {
    resolver.resolver.attributes = attributes.iter().map(|name| Box::from(*name)).collect();
    resolver
}

fn values<'a>(user: &'a UserEntry, name: &str) -> Vec<&'a str> {
    user.values(name).unwrap_or_default().iter().map(String::as_str).collect()
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn all_aliases_resolve_to_one_canonical_login() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let user_entry = |uids: &'static [&'static str], mails: &'static [&'static str]| {
        [
            ("objectClass", &["inetOrgPerson"][..]),
            ("cn", &["x"]),
            ("sn", &["x"]),
            ("uid", uids),
            ("mail", mails),
        ]
    };
    let robert = user_entry(&["rbrown", "robert", "Bobby"], &["r@example.com", "b@example.com"]);
    add(&slapd, "uid=robert,dc=example", &robert).await;
    let carla = user_entry(&["Zorro", "carla", "anna"], &["c@example.com"]);
    add(&slapd, "cn=x,dc=example", &carla).await;
    let resolver = ldap_resolver(&uri(slapd.port), &[]);
    for (input, login) in [
        ("robert", "robert"),
        ("rbrown", "robert"),
        ("ROBERT", "robert"),
        ("bobby ", "robert"),
        ("carla", "anna"),
        ("zorro", "anna"),
        ("alice", "alice"),
    ] {
        let user = resolver.by_login(input).await.unwrap().unwrap();
        assert_eq!((user.login.as_str(), user.ignores_case), (login, true), "{input}");
        assert_eq!(user.attributes.get("username").map(String::as_str), Some(login), "{input}");
        assert_eq!(resolver.find_by_id(user.user_id.as_str()).await.unwrap(), Some(user), "{input}");
    }
    let robert = resolver.by_login("robert").await.unwrap().unwrap();
    assert_eq!(values(&robert, "username"), ["robert", "Bobby", "rbrown"]);
    let mails = ["b@example.com", "r@example.com"];
    assert_eq!(values(&robert, "email"), mails);
    // Messages go to the address that the directory returns first.
    assert!(mails.contains(&robert.attributes["email"].as_str()));
    assert_eq!(values(&robert, "givenname"), [""]);
}

/// Single-threaded, because log capture is per thread.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn multi_valued_id_is_logged_once() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let (log, _guard) = Log::capture();
    for (uid_type, times) in [("uid", 0), ("mail", 1)] {
        let resolver = ldap_resolver(&uri(slapd.port), &[("UIDTYPE", uid_type)]);
        for login in ["alice", "bob", "alice"] {
            assert!(resolver.by_login(login).await.unwrap().is_some());
        }
        assert_eq!(log.lines_containing("UIDTYPE attribute has several values").len(), times, "{uid_type}");
    }
}

/// A misspelt attribute would silently leave its field empty for all users.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn resolver_test_reports_missing_attributes() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let wrong = "no user visible to the service account has the attribute ";
    let cases: [(&[(&str, &str)], &str); 4] = [
        (&[("USERINFO", r#"{"username": "userid", "givenname": "givenName"}"#)], ""),
        (&[("USERINFO", r#"{"username": "uid", "mobile": "mobil"}"#)], "mobil (mobile)"),
        (&[("LOGINNAMEATTRIBUTE", "uidd")], "uidd (LOGINNAMEATTRIBUTE)"),
        (&[("UIDTYPE", "GUIDE"), ("LOGINNAMEATTRIBUTE", "x")], "x (LOGINNAMEATTRIBUTE), GUIDE (UIDTYPE)"),
    ];
    for (changes, names) in cases {
        let resolver = ldap_resolver(&uri(slapd.port), changes);
        let Answer::ResolverTested(ResolverTest::Users { problem, .. }) = resolver.test().await else {
            panic!("no users");
        };
        let expected = if names.is_empty() { String::new() } else { format!("{wrong}{names}") };
        assert_eq!(problem, expected);
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn groups_are_read_only_if_a_policy_uses_them() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    for (name, member) in [("vpn", "alice"), ("staff", "alice"), ("admins", "bob")] {
        let (dn, member) = (format!("cn={name},dc=example"), format!("uid={member},dc=example"));
        add(&slapd, &dn, &[("objectClass", &["groupOfNames"]), ("cn", &[name]), ("member", &[&member])])
            .await;
    }
    let alice = async |resolver: TestResolver| resolver.by_login("alice").await.unwrap().unwrap();
    let without_groups = alice(ldap_resolver(&uri(slapd.port), &[])).await;
    assert_eq!(without_groups.values("memberOf"), None);
    let groups = ["cn=staff,dc=example", "cn=vpn,dc=example"];
    let with_groups = alice(with_policy_attributes(
        ldap_resolver(&uri(slapd.port), &[]),
        &["memberOf", "userPassword", "no such"],
    ))
    .await;
    assert_eq!(values(&with_groups, "memberOf"), groups);
    assert_eq!(with_groups.multi_valued.len(), 2, "two addresses, two groups, no password: {with_groups:?}");
    assert_eq!(with_groups.attributes, without_groups.attributes, "displayed attributes must not change");
    // Groups mapped to a custom field name.
    let map = r#"{"username": "uid", "groups": "memberOf"}"#;
    let mapped =
        alice(with_policy_attributes(ldap_resolver(&uri(slapd.port), &[("USERINFO", map)]), &["groups"]))
            .await;
    assert_eq!(values(&mapped, "groups"), groups);
}

/// Encodes a BER tag-length-value (X.690, 8.1) of up to 64 KiB.
fn tlv(tag: u8, content: &[u8]) -> Vec<u8> {
    let [high, low] = u16::try_from(content.len()).unwrap().to_be_bytes();
    [&[tag, 0x82, high, low], content].concat()
}

/// Encodes a `SearchResultEntry` (RFC 4511, 4.5.2).
fn entry(dn: &str, attributes: &[(&str, &str)]) -> Vec<u8> {
    let attributes = attributes.iter().map(|(name, value)| {
        tlv(0x30, &[tlv(4, name.as_bytes()), tlv(0x31, &tlv(4, value.as_bytes()))].concat())
    });
    let attributes: Vec<u8> = attributes.flatten().collect();
    tlv(0x64, &[tlv(4, dn.as_bytes()), tlv(0x30, &attributes)].concat())
}

/// Reads a client message and returns its ID and operation, or `None` at EOF.
fn message(stream: &mut TcpStream) -> Option<(u8, Vec<u8>)> {
    let mut head = [0; 2];
    stream.read_exact(&mut head).ok()?;
    let mut length = usize::from(head[1]);
    if length > 0x80 {
        let mut long = vec![0; length - 0x80];
        stream.read_exact(&mut long).ok()?;
        length = long.iter().fold(0, |length, byte| length * 256 + usize::from(*byte));
    }
    let mut content = vec![0; length];
    stream.read_exact(&mut content).ok()?;
    // The message ID always fits in one byte: 02 01 <ID>.
    Some((*content.get(2)?, content.get(3..)?.to_vec()))
}

const BOB: &str = "CN=Bob\\, B,OU=Users,DC=corp,DC=example";
const BIND: u8 = 0x60;
const SEARCH_REQUEST_TAG: u8 = 0x63;
const IN_CHAIN_OID: &[u8] = b"1.2.840.113556.1.4.1941";

/// Starts a mock Active Directory in which Bob is a member of `Sales`, which is a member of `All`. It records group
/// searches, and answers them only if `supports_groups` is set.
fn mock_active_directory(supports_groups: bool) -> (u16, Arc<Mutex<Vec<Vec<u8>>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let searches = Arc::new(Mutex::new(Vec::new()));
    let saved = Arc::clone(&searches);
    std::thread::spawn(move || {
        while let Ok((stream, _)) = listener.accept() {
            let saved = Arc::clone(&saved);
            std::thread::spawn(move || serve(stream, &saved, supports_groups));
        }
    });
    (port, searches)
}

fn serve(mut stream: TcpStream, search_log: &Mutex<Vec<Vec<u8>>>, supports_groups: bool) {
    let done: &[u8] = &[0x0a, 1, 0, 4, 0, 4, 0];
    while let Some((number, operation)) = message(&mut stream) {
        let answers = match operation.first() {
            Some(&BIND) => vec![tlv(0x61, done)],
            Some(&SEARCH_REQUEST_TAG)
                if operation.windows(IN_CHAIN_OID.len()).any(|part| part == IN_CHAIN_OID) =>
            {
                search_log.lock().unwrap().push(operation);
                let group = |name: &str| entry(&format!("CN={name},OU=Groups,DC=corp,DC=example"), &[]);
                if supports_groups { vec![group("Sales"), group("All"), tlv(0x65, done)] } else { Vec::new() }
            }
            Some(&SEARCH_REQUEST_TAG) => {
                let group = ("memberOf", "CN=Sales,OU=Groups,DC=corp,DC=example");
                vec![entry(BOB, &[("sAMAccountName", "bob"), group]), tlv(0x65, done)]
            }
            _ => return,
        };
        for answer in answers {
            stream.write_all(&tlv(0x30, &[&[2, 1, number], &answer[..]].concat())).unwrap();
        }
    }
}

/// Extra resolver parameters for the mock Active Directory server.
const ACTIVE_DIRECTORY: [(&str, &str); 6] = [
    ("LOGINNAMEATTRIBUTE", "sAMAccountName"),
    ("LDAPFILTER", "(sAMAccountName=%s)"),
    ("LDAPBASE", "OU=Users,DC=corp,DC=example"),
    ("USERINFO", r#"{"username": "sAMAccountName"}"#),
    ("UIDTYPE", "DN"),
    ("TIMEOUT", "5;1"),
];

/// A slow group search fails only the affected user's login.
#[tokio::test]
async fn slow_group_search_does_not_block_the_server() {
    let clock = Clock::stop();
    let (port, searches) = mock_active_directory(false);
    let mut resolver = with_policy_attributes(ldap_resolver(&uri(port), &ACTIVE_DIRECTORY), &["memberOf"]);
    // Advance the clock only once the directory has received all group searches.
    let has_searches = |count| searches.lock().unwrap().len() >= count;
    assert!(clock.skip_time_while(|| has_searches(1), resolver.by_login("bob")).await.is_err());
    // Run concurrently, so that no successful response resets the timeout count.
    let lookups =
        futures::future::join3(resolver.by_login("bob"), resolver.by_login("bob"), resolver.by_login("bob"));
    let timed_out = clock.skip_time_while(|| has_searches(4), lookups).await;
    assert!(timed_out.0.is_err() && timed_out.1.is_err() && timed_out.2.is_err(), "{timed_out:?}");
    assert_eq!(searches.lock().unwrap().len(), 4);
    assert_eq!(resolver.connectors.status().blocked_servers, 0);
    resolver.resolver.attributes = Arc::default();
    assert!(resolver.by_login("bob").await.unwrap().is_some());
}

#[tokio::test]
async fn active_directory_resolves_nested_groups() {
    let _clock = Clock::stop();
    let (port, searches) = mock_active_directory(true);
    let changes = ACTIVE_DIRECTORY;
    let plain = ldap_resolver(&uri(port), &changes);
    assert!(plain.by_login("bob").await.unwrap().is_some());
    assert!(searches.lock().unwrap().is_empty(), "groups should not be fetched");

    let test_resolver = with_policy_attributes(ldap_resolver(&uri(port), &changes), &["memberOf"]);
    let bob = test_resolver.by_login("bob").await.unwrap().unwrap();
    let all = ["CN=All,OU=Groups,DC=corp,DC=example", "CN=Sales,OU=Groups,DC=corp,DC=example"];
    assert_eq!(values(&bob, "memberOf"), all);
    let search = searches.lock().unwrap().pop().unwrap();
    // A MatchingRuleAssertion (RFC 4511, 4.5.1.7.7): rule, attribute, value. The search base is the domain.
    let short = |tag: u8, content: &[u8]| [&[tag, u8::try_from(content.len()).unwrap()], content].concat();
    let condition = [short(0x81, IN_CHAIN_OID), short(0x82, b"member"), short(0x83, BOB.as_bytes())].concat();
    let base = short(4, b"DC=corp,DC=example");
    for part in [condition, base] {
        assert!(
            search.windows(part.len()).any(|found| found == part),
            "{}",
            String::from_utf8_lossy(&search)
        );
    }

    // Listings do not fetch groups.
    let (resolver, user_ids) = (test_resolver.resolver.clone(), vec![BOB.into()]);
    let listed = test_resolver.ask(&Question::UsersById { resolver, user_ids, page: None }).await;
    let Answer::Users(users) = listed else { panic!("{listed:?}") };
    assert_eq!((users.len(), searches.lock().unwrap().len()), (1, 0));
}
