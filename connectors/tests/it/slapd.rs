//! Runs a private OpenLDAP server for the duration of a test.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::net::TcpListener;
use std::process::{Command, Stdio};

use tessera_test_ports::free_ports;

use super::support::{ServerProcess, require_program};

/// The service account and its password.
pub(crate) const SERVICE_ACCOUNT: (&str, &str) = ("cn=otp,dc=example", "dienst");

/// The directory's root DN and password.
pub(crate) const ROOT: (&str, &str) = ("cn=root,dc=example", "wurzel");

pub(crate) struct Slapd {
    _process: ServerProcess,
    pub(crate) port: u16,
    /// The port for `ldaps://`.
    pub(crate) tls_port: u16,
    /// The self-signed certificate, in PEM.
    pub(crate) certificate: String,
    _dir: tempfile::TempDir,
}

/// As in a typical setup, the service account's searches are capped at 500 entries unless they are paged.
pub(crate) const CONFIGURATION: &str = r#"
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
attributetype ( 1.2.840.113556.1.4.2 NAME 'objectGUID' EQUALITY octetStringMatch
    SYNTAX 1.3.6.1.4.1.1466.115.121.1.40 SINGLE-VALUE )
attributetype ( 2.16.840.1.113719.1.1.4.1.501 NAME 'GUID' EQUALITY octetStringMatch
    SYNTAX 1.3.6.1.4.1.1466.115.121.1.40 SINGLE-VALUE )
attributetype ( 1.2.840.113556.1.4.8 NAME 'userAccountControl' SYNTAX 1.3.6.1.4.1.1466.115.121.1.27 SINGLE-VALUE )
attributetype ( 1.2.840.113556.1.4.159 NAME 'accountExpires' SYNTAX 1.3.6.1.4.1.1466.115.121.1.27 SINGLE-VALUE )
objectclass ( 1.3.6.1.4.1.99999.1 NAME 'hasGuid' SUP top AUXILIARY MAY ( objectGUID $ GUID $ userAccountControl $ accountExpires ) )
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload memberof
pidfile FOLDER/pid
TLS
database mdb
maxsize 268435456
suffix "dc=example"
rootdn "cn=root,dc=example"
rootpw wurzel
directory FOLDER/db
dbnosync
index objectClass,uid,mail eq
limits dn.exact="cn=otp,dc=example" size=500 size.prtotal=unlimited
access to attrs=userPassword by anonymous auth by * none
access to * by dn.exact="cn=otp,dc=example" read by anonymous auth by * none
overlay memberof
"#;

/// Returns the parameters of a resolver without TLS, with the given overrides.
pub(crate) fn parameters(uris: &str, changes: &[(&str, &str)]) -> BTreeMap<String, String> {
    let mut parameters: BTreeMap<String, String> = [
        ("LDAPURI", uris),
        ("LDAPBASE", "dc=example"),
        ("BINDDN", SERVICE_ACCOUNT.0),
        ("BINDPW", SERVICE_ACCOUNT.1),
        ("LOGINNAMEATTRIBUTE", "uid"),
        ("LDAPFILTER", "(&(uid=%s)(objectClass=inetOrgPerson))"),
        ("LDAPSEARCHFILTER", "(uid=*)(objectClass=inetOrgPerson)"),
        ("USERINFO", r#"{"username": "uid", "email": "mail", "givenname": "givenName", "cn": "cn"}"#),
        ("UIDTYPE", "entryUUID"),
        ("EnforceTLS", "False"),
        ("TIMEOUT", "5"),
        ("SIZELIMIT", "500"),
    ]
    .map(|(name, value)| (name.to_owned(), value.to_owned()))
    .into();
    parameters.extend(changes.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
    parameters
}

/// Number of referrals to another server. Active Directory returns one for each domain and partition.
const REFERRALS: usize = 20;

/// Builds the LDIF: alice and bob (password `<uid>-password`), the referrals, and `users` additional users.
fn build_ldif(users: usize, referral: u16) -> String {
    let mut ldif = format!(
        "dn: dc=example\nobjectClass: dcObject\nobjectClass: organization\no: Example\n\n\
         dn: cn=otp,dc=example\nobjectClass: organizationalRole\nobjectClass: simpleSecurityObject\n\
         userPassword: {}\n\n\
         dn: uid=alice,dc=example\nobjectClass: inetOrgPerson\nobjectClass: hasGuid\nuid: alice\ncn: Alice\n\
         sn: Adams\ngivenName: Alice\nmail: alice@example.com\nmail: second@example.com\nmobile: +49 1\n\
         objectGUID:: AP8QIDBAUGBwgJCgsMDQ4A==\nGUID:: AP8QIDBAUGBwgJCgsMDQ4A==\n\
         userPassword: alice-password\n\n\
         dn: uid=bob,dc=example\nobjectClass: inetOrgPerson\nuid: bob\ncn:: QsO2Yg==\nsn: Brown\n\
         mail: bob@example.com\nuserPassword: bob-password\n\n",
        SERVICE_ACCOUNT.1
    );
    for number in 0..REFERRALS {
        write!(
            ldif,
            "dn: ou=else{number},dc=example\nobjectClass: referral\nobjectClass: extensibleObject\n\
             ref: ldap://127.0.0.1:{referral}/ou=else{number},dc=example\n\n"
        )
        .unwrap();
    }
    for number in 0..users {
        write!(
            ldif,
            "dn: uid=user{number:05},dc=example\nobjectClass: inetOrgPerson\nuid: user{number:05}\n\
             cn: User\nsn: {number}\n\n"
        )
        .unwrap();
    }
    ldif
}

pub(crate) fn has_ipv6() -> bool {
    TcpListener::bind("[::1]:0").is_ok()
}

impl Slapd {
    pub(crate) async fn set_password(&self, dn: &str, password: &str) {
        self.set(dn, "userPassword", password).await;
    }

    /// Replaces the value of an attribute. An empty value removes it.
    pub(crate) async fn set(&self, dn: &str, attribute: &str, value: &str) {
        let address = format!("ldap://127.0.0.1:{}", self.port);
        let (connection, mut ldap) = ldap3::LdapConnAsync::new(&address).await.unwrap();
        ldap3::drive!(connection);
        ldap.simple_bind("cn=root,dc=example", "wurzel").await.unwrap().success().unwrap();
        let change =
            ldap3::Mod::Replace(attribute, [value].into_iter().filter(|value| !value.is_empty()).collect());
        ldap.modify(dn, vec![change]).await.unwrap().success().unwrap();
        ldap.unbind().await.unwrap();
    }

    /// Starts a server with alice, bob and `users` additional users.
    pub(crate) fn start(users: usize, referral: u16, with_tls: bool) -> Self {
        Self::start_with(CONFIGURATION, &build_ldif(users, referral), with_tls)
    }

    /// Starts a server that locks an account after one wrong password, and knows these additional attributes.
    pub(crate) fn with_password_policy(attributes: &BTreeSet<&str>) -> Self {
        let mut additions = "moduleload ppolicy\n".to_owned();
        for (number, name) in attributes.iter().enumerate() {
            let syntax = "1.3.6.1.4.1.1466.115.121.1.15";
            writeln!(
                additions,
                "attributetype ( 1.3.6.1.4.1.99999.2.{number} NAME '{name}' SYNTAX {syntax} )"
            )
            .unwrap();
        }
        let configuration = CONFIGURATION.replace("pidfile", &format!("{additions}pidfile"))
            + "overlay ppolicy\nppolicy_default cn=policy,dc=example\n";
        let ldif = build_ldif(0, 1).replace("hasGuid", "extensibleObject")
            + "dn: cn=policy,dc=example\nobjectClass: device\nobjectClass: pwdPolicy\npwdAttribute: 2.5.4.35\n\
               pwdLockout: TRUE\npwdMaxFailure: 1\n";
        Self::start_with(&configuration, &ldif, false)
    }

    /// Like [`Self::start`], with replacements in `slapd.conf`.
    pub(crate) fn with_changes(changes: &[(&str, &str)]) -> Self {
        let configuration =
            changes.iter().fold(CONFIGURATION.to_owned(), |text, (old, new)| text.replace(old, new));
        Self::start_with(&configuration, &build_ldif(10, 1), false)
    }

    pub(crate) fn start_with(configuration: &str, ldif: &str, with_tls: bool) -> Self {
        require_program("slapd", "-VV");
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name);
        fs::create_dir(path("db")).unwrap();
        let key = rcgen::KeyPair::generate().unwrap();
        let names = ["localhost".to_owned(), "127.0.0.1".to_owned(), "::1".to_owned()];
        let certificate = rcgen::CertificateParams::new(names).unwrap().self_signed(&key).unwrap().pem();
        fs::write(path("tls.crt"), &certificate).unwrap();
        fs::write(path("tls.key"), key.serialize_pem()).unwrap();
        let tls = if with_tls {
            "TLSCertificateFile FOLDER/tls.crt\nTLSCertificateKeyFile FOLDER/tls.key"
        } else {
            ""
        };
        let configuration = configuration
            .replace("\nTLS\n", &format!("\n{tls}\n"))
            .replace("FOLDER", dir.path().to_str().unwrap());
        fs::write(path("slapd.conf"), configuration).unwrap();
        fs::write(path("people.ldif"), ldif).unwrap();
        let added = Command::new("slapadd")
            .args(["-q", "-f"])
            .arg(path("slapd.conf"))
            .arg("-l")
            .arg(path("people.ldif"))
            .output()
            .unwrap();
        assert!(added.status.success(), "{}", String::from_utf8_lossy(&added.stderr));

        let (port, tls_port) = (free_ports(1), free_ports(1));
        let mut addresses = format!("ldap://127.0.0.1:{port}");
        if with_tls {
            write!(addresses, " ldaps://127.0.0.1:{tls_port}").unwrap();
            if has_ipv6() {
                write!(addresses, " ldaps://[::1]:{tls_port}").unwrap();
            }
        }
        let mut command = Command::new("slapd");
        command.args(["-d", "0", "-h", &addresses, "-f"]).arg(path("slapd.conf"));
        let process = ServerProcess::listen(command.stdout(Stdio::null()).stderr(Stdio::null()), port);
        Self { _process: process, port, tls_port, certificate, _dir: dir }
    }
}
