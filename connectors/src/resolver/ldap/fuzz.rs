//! Fuzz targets for LDAP entries, names and filters.

use ldap3::asn1::{ASNTag as _, PL, StructureTag, TagClass, parse_tag};
use ldap3::parse_filter;
use tessera_core::decision::facts::SearchTerm;
use tessera_core::time::UnixMillis;
use tessera_core::user::group::normalize_dn;

use super::entry::{Entry, page_cookie, rdn_values};
use super::windows_names::{WindowsName, dns_name};
use super::{account, ad_access, ad_account, domain_of, error, filter, generalized_time, groups};
use crate::fuzz::{Target, utf8};

/// S-1-5-11.
const AUTHENTICATED_USERS: &[u8] = &[1, 1, 0, 0, 0, 0, 0, 5, 11, 0, 0, 0];
const NOW: UnixMillis = UnixMillis(1_800_000_000_000);

pub(crate) const TARGETS: &[Target] = &[
    Target {
        name: "ldap_entry",
        seeds: &[
            b"dk\x04\x09cn=b,dc=x0^0\x16\x04\x0ccn;range=0-11\x06\x04\x01a\x04\x01b0+\x04\x09objectSid1\
              \x1e\x04\x1c\x01\x05\x00\x00\x00\x00\x00\x05\x15\x00\x00\x00\x01\x00\x00\x00\x02\x00\x00\x00\
              \x03\x00\x00\x00\x01\x02\x00\x000\x17\x04\x0eprimaryGroupID1\x05\x04\x03513",
        ],
        check: ldap_entry,
    },
    Target { name: "ldap_cookie", seeds: &[b"0\x09\x02\x01\x00\x04\x04next"], check: ldap_cookie },
    Target {
        name: "ldap_account",
        seeds: &[b"20261121203016.5-0130", b"2026112120Z", b"133000000000000000", b"[UL]"],
        check: ldap_account,
    },
    Target {
        name: "ldap_dn",
        seeds: &[br"CN=Lee\, Ann+uid=\c3\a9, OU=Staff,DC=corp,DC=example", b"cn=a,dc=example"],
        check: ldap_dn,
    },
    Target {
        name: "ldap_login",
        seeds: &[br"CORP\ann", b"a*)(uid=%s@corp.example", b"ff0102030405060708090a0b0c0d0e0f"],
        check: ldap_login,
    },
    Target {
        name: "ldap_bind_error",
        seeds: &[b"AcceptSecurityContext error, data 775, v4563"],
        check: ldap_bind_error,
    },
    Target {
        name: "security_descriptor",
        seeds: &[
            b"\x01\x00\x04\x80\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x14\x00\x00\x00\x04\x000\
              \x00\x01\x00\x00\x00\x05\x00(\x00\x10\x00\x00\x00\x01\x00\x00\x00\x91y\x96\xbf\xe6\x0d\xd0\
              \x11\xa2\x85\x00\xaa\x000I\xe2\x01\x01\x00\x00\x00\x00\x00\x05\x0b\x00\x00\x00",
            b"\x01\x00\x04\x80\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x14\x00\x00\x00\x04\x000\
              \x00\x02\x00\x00\x00\x01\x00\x14\x00\x20\x00\x00\x00\x01\x01\x00\x00\x00\x00\x00\x05\x0b\x00\
              \x00\x00\x00\x00\x14\x00\x10\x00\x00\x00\x01\x01\x00\x00\x00\x00\x00\x05\x0b\x00\x00\x00",
        ],
        check: security_descriptor,
    },
];

/// Sorting loses no value, and the primary group is in the user's domain.
fn ldap_entry(input: &[u8]) -> Option<()> {
    let entry = Entry::parse(parse_tag(input).ok()?.1)?;
    assert!(!groups::describe(&entry).is_hidden);
    assert_eq!(entry.sorted_values("cn").len(), entry.values("cn").len());
    assert!(!entry.is_truncated("cn") || !entry.values("cn").is_empty());
    let (group, user) = (groups::primary_group_sid(&entry)?, entry.first_raw_value("objectSid")?);
    assert!(group.iter().rev().skip(4).eq(user.iter().rev().skip(4)));
    Some(())
}

fn ldap_cookie(input: &[u8]) -> Option<()> {
    assert!(contains(input, &page_cookie(input)?));
    Some(())
}

/// Whatever the other attributes say, a disabled account stays disabled and an expiry date applies.
fn ldap_account(input: &[u8]) -> Option<()> {
    let tag = |payload| StructureTag { class: TagClass::Universal, id: 0, payload };
    let (bytes, list) = (|value: &[u8]| tag(PL::P(value.to_vec())), |parts| tag(PL::C(parts)));
    let attribute = |name: &str, value: &[u8]| list(vec![bytes(name.as_bytes()), list(vec![bytes(value)])]);
    for name in account::attributes().chain(ad_account::LOOKUP_ATTRS) {
        let attributes = vec![
            attribute("nsAccountLock", b"true"),
            attribute("pwdEndTime", b"19700101000001Z"),
            attribute(name, input),
        ];
        let status = account::read(&Entry::parse(list(vec![bytes(b"cn=a"), list(attributes)]))?, NOW);
        assert!(status.is_disabled && status.expires_at.is_some_and(|end| end <= UnixMillis(1000)));
    }
    assert!(generalized_time::parse(utf8(input)?).is_none() || input.len() > "YYYYMMDDHH".len());
    Some(())
}

/// A DN is under a base only if it ends with the base's whole RDNs. An escaped value is read back (RFC 4514).
fn ldap_dn(input: &[u8]) -> Option<()> {
    let dn = utf8(input)?;
    assert!(rdn_values(dn).len() <= dn.matches('=').count());
    let escaped = format!("cn={},dc=example", ldap3::dn_escape(dn));
    assert_eq!(rdn_values(&escaped), [dn.trim().to_lowercase()]);
    assert!(groups::is_under(&escaped, "DC=example"));
    if groups::is_under(dn, "dc=example") {
        assert_eq!(normalize_dn(dn).rsplit([',', ';']).next().map(str::trim_start), Some("dc=example"));
    }
    let domain = domain_of(dn)?;
    assert!(dn.ends_with(domain) && !dns_name(domain).contains(','));
    Some(())
}

/// No login, ID or search pattern changes the structure of a filter.
fn ldap_login(input: &[u8]) -> Option<()> {
    let login = utf8(input).filter(|login| !login.is_empty())?;
    let filters =
        filter::Filters { user: "(uid=%s)".to_owned(), list: String::new(), active_directory: false };
    for text in [filters.for_login(login), filter::binary_equality_filter("uid", input)] {
        let value = parse_filter(text)
            .ok()
            .and_then(|tag| tag.into_structure().expect_constructed()?.pop()?.expect_primitive());
        assert_eq!(value.as_deref(), Some(input));
    }
    let term = SearchTerm { field: "username".to_owned(), pattern: login.to_owned() };
    let search = filter::conditions(&[term], &[("username".to_owned(), "uid".to_owned())].into());
    assert_eq!(search.matches(['(', ')']).count(), 2);
    for text in [search, filter::id_filter("uid", login), groups::id_filter(login)] {
        assert!(parse_filter(text).is_ok());
    }
    if let Some(name) = WindowsName::parse(login) {
        assert_eq!(name.account.len() + 1 + name.domain.len(), login.len());
        assert!(!login.contains(char::is_control));
    }
    Some(())
}

/// The code for a wrong password is never overridden by the text after it.
fn ldap_bind_error(input: &[u8]) -> Option<()> {
    let text = utf8(input)?;
    assert!(error::parse_restriction(&format!("error, data 52e, {text}")).is_none());
    error::parse_restriction(text).map(drop)
}

/// A descriptor grants nothing to an account that it does not name.
fn security_descriptor(input: &[u8]) -> Option<()> {
    assert!(!ad_access::shows_member_of(input, &[]));
    ad_access::shows_member_of(input, &[AUTHENTICATED_USERS.to_vec()]).then_some(())?;
    assert!(contains(input, AUTHENTICATED_USERS));
    Some(())
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    part.is_empty() || bytes.windows(part.len()).any(|window| window == part)
}
