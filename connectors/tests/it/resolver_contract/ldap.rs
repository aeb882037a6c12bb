//! OpenLDAP and Samba.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use data_encoding::BASE64;

use super::{Contract, LEAVER, PEOPLE, SHARING, Subject, users_are_found_again};
use crate::clock::Clock;
use crate::ldap::{ldap_resolver, uri};
use crate::samba::{self, Samba};
use crate::slapd::Slapd;
use crate::support::{UnresponsiveServer, mock_server};

/// Like a replica, the server refers to another what it does not have. It lacks the `memberof` overlay.
const SLAPD: &str = r#"
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
include /etc/ldap/schema/nis.schema
attributetype ( 2.16.840.1.113719.1.1.4.1.501 NAME 'GUID' EQUALITY octetStringMatch
    SYNTAX 1.3.6.1.4.1.1466.115.121.1.40 SINGLE-VALUE )
modulepath /usr/lib/ldap
moduleload back_mdb
pidfile FOLDER/pid
referral REFERRAL
database mdb
suffix "dc=example"
directory FOLDER/db
dbnosync
"#;
/// The result codes `busy` and `unavailable` (RFC 4511, appendix A.2).
const SERVER_STATES: [(&str, u8); 2] = [("busy", 51), ("unavailable", 52)];

fn ldif(dn: &str, attributes: &[(&str, &[u8])]) -> String {
    let lines = attributes.iter().map(|(name, value)| format!("{name}:: {}\n", BASE64.encode(value)));
    format!("dn: {dn}\n{}\n", lines.collect::<String>())
}

/// `staff` is a `posixGroup`, and `vpn` a `groupOfNames`.
fn openldap_entries() -> String {
    let mut entries = "dn: dc=example\nobjectClass: dcObject\nobjectClass: organization\no: Example\n\n\
        dn: cn=otp,dc=example\nobjectClass: organizationalRole\nobjectClass: simpleSecurityObject\nuserPassword: dienst\n\n\
        dn: ou=people,dc=example\nobjectClass: organizationalUnit\n\n\
        dn: ou=sharing,dc=example\nobjectClass: organizationalUnit\n\n\
        dn: cn=staff,dc=example\nobjectClass: posixGroup\ngidNumber: 100\nmemberUid: anna\nmemberUid: ben\n\n\
        dn: cn=vpn,dc=example\nobjectClass: groupOfNames\nmember: cn=0,ou=people,dc=example\n\
        member: cn=3,ou=people,dc=example\n\n"
        .to_owned();
    let people = PEOPLE.map(|person| ("people", person.login, person.bytes()));
    let sharing = SHARING.map(|login| ("sharing", login, vec![0xfe; 16]));
    for (number, (unit, login, id)) in people.into_iter().chain(sharing).enumerate() {
        let (address, status) =
            (format!("{login}@example.com"), if login == LEAVER { "FALSE" } else { "TRUE" });
        let attributes: [(_, &[u8]); 7] = [
            ("objectClass", b"inetOrgPerson"),
            ("objectClass", b"extensibleObject"),
            ("sn", b"Person"),
            ("uid", login.as_bytes()),
            ("displayName", address.as_bytes()),
            ("GUID", &id),
            ("employeeType", status.as_bytes()),
        ];
        entries += &ldif(&format!("cn={number},ou={unit},dc=example"), &attributes);
    }
    entries
}

/// Reads an LDAP request, and returns the encoded message ID and the tag of the operation.
fn read_request(stream: &mut TcpStream) -> Option<(Vec<u8>, u8)> {
    let mut read = |count: usize| {
        let mut bytes = vec![0; count];
        stream.read_exact(&mut bytes).ok().map(|()| bytes)
    };
    let length = match usize::from(*read(2)?.get(1)?) {
        short @ ..0x80 => short,
        long => read(long - 0x80)?.iter().fold(0, |length, byte| length * 256 + usize::from(*byte)),
    };
    let body = read(length)?;
    let (id, operation) = body.split_at(2 + usize::from(*body.get(1)?));
    Some((id.to_vec(), *operation.first()?))
}

/// Starts a server that accepts binds and ends each search with `code`, as a proxy does whose backend has gone.
fn refusing_searches(code: u8) -> String {
    uri(mock_server(move |mut stream| {
        std::thread::spawn(move || {
            while let Some((id, operation)) = read_request(&mut stream) {
                let (tag, code) = match operation {
                    0x60 => (0x61, 0),
                    0x63 => (0x65, code),
                    _ => continue,
                };
                let body = [&id[..], &[tag, 7, 0x0a, 1, code, 4, 0, 4, 0]].concat();
                let _ = stream.write_all(&[&[0x30, u8::try_from(body.len()).unwrap()], &body[..]].concat());
            }
        });
    }))
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn openldap() {
    let referral = UnresponsiveServer::new();
    let slapd =
        Slapd::start_with(&SLAPD.replace("REFERRAL", &uri(referral.port())), &openldap_entries(), false);
    let (clock, server, mut contract) = (Clock::stop(), uri(slapd.port), Contract::default());
    let at = |uris: &str, changes: &[(&str, &str)]| {
        let own = [("LDAPBASE", "ou=people,dc=example"), ("UIDTYPE", "GUID"), ("USERINFO", "{}")];
        ldap_resolver(uris, &[&own, changes].concat())
    };
    for (name, id) in [("binary IDs", "GUID"), ("entryUUID", "entryUUID"), ("DNs", "DN")] {
        contract.holds_for(&Subject::new(name, at(&server, &[("UIDTYPE", id)]))).await;
    }
    let by_address =
        at(&server, &[("LOGINNAMEATTRIBUTE", "displayName"), ("LDAPFILTER", "(displayName=%s)")]);
    contract
        .holds_for(&Subject { domain: "@example.com", ..Subject::new("logins are not uids", by_address) })
        .await;
    let with_status = at(&server, &[("USERINFO", r#"{"account_enabled": "employeeType"}"#)]);
    contract.disables_the_leaver(&Subject::new("binary IDs", with_status)).await;
    contract
        .rejects_a_shared_id("sn", &at(&server, &[("LDAPBASE", "ou=sharing,dc=example"), ("UIDTYPE", "sn")]))
        .await;
    for (name, base) in [("referral", "dc=elsewhere"), ("missing base", "ou=gone,dc=example")] {
        contract.fails(name, &at(&server, &[("LDAPBASE", base)]), PEOPLE[0].uuid).await;
    }
    assert!(!referral.was_contacted());
    for (name, code) in SERVER_STATES {
        contract.fails(name, &at(&refusing_searches(code), &[]), PEOPLE[0].uuid).await;
        let subject = Subject::new(name, at(&format!("{}, {server}", refusing_searches(code)), &[]));
        contract.case(name, "the next server answers", users_are_found_again(&subject)).await;
    }
    let users = at(&server, &[]);
    assert!(users.by_login("anna").await.unwrap().is_some());
    drop(slapd);
    clock.run(contract.fails("stopped", &users, PEOPLE[0].uuid)).await;
    contract.finish();
}

fn samba_entries() -> String {
    let base = samba::BASE;
    let mut entries: String = ["people", "sharing"]
        .map(|unit| ldif(&format!("OU={unit},{base}"), &[("objectClass", b"organizationalUnit")]))
        .concat();
    let people = PEOPLE.map(|person| ("people", person.login, person.bytes()));
    let sharing = SHARING.map(|login| ("sharing", login, format!("{login:16}").into_bytes()));
    for (number, (unit, login, id)) in people.into_iter().chain(sharing).enumerate() {
        let attributes: [(_, &[u8]); 6] = [
            ("objectClass", b"user"),
            ("sAMAccountName", login.as_bytes()),
            ("objectGUID", &id),
            // An enabled account that needs no password.
            ("userAccountControl", b"544"),
            ("employeeID", b"1001"),
            ("employeeType", if login == LEAVER { b"FALSE" } else { b"TRUE" }),
        ];
        entries += &ldif(&format!("CN={number},OU={unit},{base}"), &attributes);
    }
    for group in ["staff", "vpn"] {
        let members = PEOPLE.iter().enumerate().filter(|(_, person)| person.groups.contains(&group));
        let members: String =
            members.map(|(number, _)| format!("member: CN={number},OU=people,{base}\n")).collect();
        entries += &format!(
            "dn: CN={group},CN=Users,{base}\nobjectClass: group\nsAMAccountName: {group}\n{members}\n"
        );
    }
    entries
}

#[tokio::test]
#[ignore = "servers: needs Samba and root"]
async fn active_directory() {
    let samba = Samba::start(&samba_entries());
    let (clock, server, mut contract) = (Clock::stop(), samba.uri.clone(), Contract::default());
    let (people, sharing) = (format!("OU=people,{}", samba::BASE), format!("OU=sharing,{}", samba::BASE));
    let at = |uris: &str, changes: &[(&str, &str)]| {
        let own = [
            ("LDAPBASE", people.as_str()),
            ("BINDDN", samba::ACCOUNT.0),
            ("BINDPW", samba::ACCOUNT.1),
            ("LOGINNAMEATTRIBUTE", "sAMAccountName"),
            ("LDAPFILTER", "(&(sAMAccountName=%s)(objectClass=user))"),
            ("LDAPSEARCHFILTER", "(sAMAccountName=*)(objectClass=user)"),
            ("UIDTYPE", "objectGUID"),
            ("USERINFO", "{}"),
        ];
        ldap_resolver(uris, &[&own, changes].concat())
    };
    contract.holds_for(&Subject::new("objectGUID", at(&server, &[]))).await;
    let with_status = at(&server, &[("USERINFO", r#"{"account_enabled": "employeeType"}"#)]);
    contract.disables_the_leaver(&Subject::new("objectGUID", with_status)).await;
    contract
        .rejects_a_shared_id("employeeID", &at(&server, &[("LDAPBASE", &sharing), ("UIDTYPE", "employeeID")]))
        .await;
    let elsewhere = at(&server, &[("LDAPBASE", "DC=elsewhere,DC=example"), ("UIDTYPE", "employeeID")]);
    contract.fails("another domain", &elsewhere, "1001").await;
    for (name, code) in SERVER_STATES {
        let subject = Subject::new(name, at(&format!("{}, {server}", refusing_searches(code)), &[]));
        contract.case(name, "the next server answers", users_are_found_again(&subject)).await;
    }
    drop(samba);
    clock.run(contract.fails("stopped", &at(&server, &[]), PEOPLE[0].uuid)).await;
    contract.finish();
}
