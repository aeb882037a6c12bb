//! Parses directory entries as they arrive over the wire, without assuming that the server sends valid data.

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use ldap3::asn1::{StructureTag, parse_tag};

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) dn: String,
    attributes: Vec<Attribute>,
}

/// A login asks for dozens of absent attributes, so everything that a comparison needs is prepared once.
#[derive(Debug, PartialEq, Eq)]
struct Attribute {
    /// Without a range.
    name: String,
    alias: Option<&'static str>,
    is_truncated: bool,
    values: Vec<Vec<u8>>,
}

impl Attribute {
    fn new(mut description: String, values: Vec<Vec<u8>>) -> Self {
        let range = description.find(RANGE_OPTION);
        let is_truncated = range.is_some() && !description.ends_with('*');
        description.truncate(range.unwrap_or(description.len()));
        Self { alias: alias_of(&description), name: description, is_truncated, values }
    }
}

/// Attribute aliases (RFC 4519, RFC 4524). A server may respond with either name.
const ALIASES: [[&str; 2]; 17] = [
    ["c", "countryName"],
    ["cn", "commonName"],
    ["co", "friendlyCountryName"],
    ["dc", "domainComponent"],
    ["fax", "facsimileTelephoneNumber"],
    ["gn", "givenName"],
    ["homePhone", "homeTelephoneNumber"],
    ["l", "localityName"],
    ["mail", "rfc822Mailbox"],
    ["mobile", "mobileTelephoneNumber"],
    ["o", "organizationName"],
    ["ou", "organizationalUnitName"],
    ["pager", "pagerTelephoneNumber"],
    ["sn", "surname"],
    ["st", "stateOrProvinceName"],
    ["street", "streetAddress"],
    ["uid", "userid"],
];

fn alias_of(attribute: &str) -> Option<&'static str> {
    ALIASES.iter().find_map(|&[short, long]| {
        if short.eq_ignore_ascii_case(attribute) {
            Some(long)
        } else {
            long.eq_ignore_ascii_case(attribute).then_some(short)
        }
    })
}

/// Marks a partial value list from Active Directory, such as `member;range=0-1499`.
const RANGE_OPTION: &str = ";range=";

impl Entry {
    /// Reads a `SearchResultEntry` (RFC 4511, 4.5.2).
    pub(super) fn parse(tag: StructureTag) -> Option<Self> {
        let mut parts = tag.expect_constructed()?.into_iter();
        let dn = String::from_utf8(parts.next()?.expect_primitive()?).ok()?;
        let mut attributes = Vec::new();
        for attribute in parts.next()?.expect_constructed()? {
            let mut parts = attribute.expect_constructed()?.into_iter();
            let name = String::from_utf8(parts.next()?.expect_primitive()?).ok()?;
            let values = parts.next()?.expect_constructed()?.into_iter().map(StructureTag::expect_primitive);
            let values = values.collect::<Option<Vec<_>>>()?;
            if !values.is_empty() {
                attributes.push(Attribute::new(name, values));
            }
        }
        Some(Self { dn, attributes })
    }

    /// Returns the values of an attribute, matching its name case-insensitively. The requested name takes precedence
    /// over its alias.
    ///
    /// This matters in Active Directory, where `street` and `streetAddress` are distinct attributes.
    pub(super) fn values(&self, attribute: &str) -> &[Vec<u8>] {
        let is_wanted = |name: &str| name.eq_ignore_ascii_case(attribute);
        let by_alias = || self.attributes.iter().find(|found| found.alias.is_some_and(is_wanted));
        let found = self.attributes.iter().find(|found| is_wanted(&found.name)).or_else(by_alias);
        found.map_or(&[], |found| &found.values)
    }

    /// Returns true if the server sent only some of the attribute's values.
    pub(super) fn is_truncated(&self, attribute: &str) -> bool {
        self.attributes.iter().any(|found| found.is_truncated && found.name.eq_ignore_ascii_case(attribute))
    }

    pub(super) fn has_several_values(&self, attribute: &str) -> bool {
        self.values(attribute).len() > 1
    }

    /// Returns the attribute's first value. Binary values and `objectGUID` are always hex-encoded.
    pub(super) fn first_value(&self, attribute: &str) -> Option<String> {
        self.values(attribute).first().map(|value| value_to_string(attribute, value))
    }

    /// Returns the values that are text, in the server's order.
    pub(super) fn texts(&self, attribute: &str) -> impl Iterator<Item = &str> {
        self.values(attribute).iter().filter_map(|value| std::str::from_utf8(value).ok())
    }

    pub(super) fn first_raw_value(&self, attribute: &str) -> Option<&[u8]> {
        self.values(attribute).first().map(Vec::as_slice)
    }

    /// Returns all values, sorted because servers guarantee no order: RDN values first, then the rest alphabetically.
    pub(super) fn sorted_values(&self, attribute: &str) -> Vec<String> {
        let mut texts: Vec<String> =
            self.values(attribute).iter().map(|value| value_to_string(attribute, value)).collect();
        if texts.len() > 1 {
            let named = rdn_values(&self.dn);
            // The second sort is stable, so this one orders the values that differ only in case.
            texts.sort_unstable();
            texts.sort_by_cached_key(|text| {
                let folded = text.to_lowercase();
                (!named.contains(&folded), folded)
            });
        }
        texts
    }
}

fn value_to_string(attribute: &str, value: &[u8]) -> String {
    let binary = attribute.eq_ignore_ascii_case("objectGUID");
    let text = std::str::from_utf8(value).ok().filter(|_| !binary);
    text.map_or_else(|| HEXLOWER.encode(value), str::to_owned)
}

/// Returns the lowercased values of the first RDN (RFC 4514), e.g. `bob` for `uid=bob,dc=example`.
pub(super) fn rdn_values(dn: &str) -> Vec<String> {
    let mut values = Vec::new();
    let mut value: Option<Vec<u8>> = None;
    let mut rest = dn.as_bytes();
    while let [first, tail @ ..] = rest {
        rest = tail;
        match (first, &mut value) {
            (b',' | b';', _) => break,
            (b'+', _) => values.extend(value.take()),
            (b'=', None) => value = Some(Vec::new()),
            (_, None) => {}
            (b'\\', Some(value)) => {
                let hex = tail.get(..2).and_then(|digits| HEXLOWER_PERMISSIVE.decode(digits).ok());
                let length = if hex.is_some() { 2 } else { 1 };
                value.extend(hex.as_deref().or(tail.get(..1)).unwrap_or_default());
                rest = tail.get(length..).unwrap_or_default();
            }
            (byte, Some(value)) => value.push(*byte),
        }
    }
    values.extend(value);
    values.into_iter().map(|value| String::from_utf8_lossy(&value).trim().to_lowercase()).collect()
}

/// Returns the paging cookie (RFC 2696), which is empty after the last page, or `None` if the value is malformed.
pub(super) fn page_cookie(value: &[u8]) -> Option<Vec<u8>> {
    let (_, tag) = parse_tag(value).ok()?;
    tag.expect_constructed()?.into_iter().nth(1)?.expect_primitive()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A `SearchResultEntry` encoded as in RFC 4511: `cn=a`, `uid: x, y`, `objectGUID: 00 ff`, `none:`.
    const ENTRY: &[u8] = b"\x64\x2d\x04\x04cn=a\x30\x25\x30\x0d\x04\x03uid\x31\x06\x04\x01x\x04\x01y\
        \x30\x0c\x04\x04GUID\x31\x04\x04\x02\x00\xff\x30\x06\x04\x02no\x31\x00";

    fn parse_ber_tag(bytes: &[u8]) -> Option<StructureTag> {
        parse_tag(bytes).ok().map(|(_, tag)| tag)
    }

    #[test]
    fn attribute_names_are_case_insensitive() {
        let entry = Entry::parse(parse_ber_tag(ENTRY).unwrap()).unwrap();
        assert_eq!(entry.dn, "cn=a");
        assert_eq!(entry.first_value("UID").as_deref(), Some("x"));
        assert_eq!(entry.sorted_values("Uid"), ["x", "y"]);
        assert!(entry.sorted_values("no").is_empty());
        assert_eq!(entry.first_value("guid").as_deref(), Some("00ff"));
        assert_eq!(entry.first_value("no"), None);
        assert_eq!(entry.first_value("other"), None);
    }

    /// RFC 4519 section 2.39: `uid` and `userid` are names for the same attribute.
    #[test]
    fn attributes_are_found_by_alias() {
        let entry = Entry::parse(parse_ber_tag(ENTRY).unwrap()).unwrap();
        assert_eq!(entry.sorted_values("userID"), ["x", "y"]);
        let both = [("street", "A"), ("streetAddress", "B")];
        let attributes =
            both.map(|(name, value)| Attribute::new(name.to_owned(), vec![value.as_bytes().to_vec()]));
        let entry = Entry { dn: "cn=a".to_owned(), attributes: attributes.into() };
        assert_eq!(
            (entry.sorted_values("street"), entry.sorted_values("streetaddress")),
            (vec!["A".into()], vec!["B".into()])
        );
    }

    #[test]
    fn value_order_is_independent_of_server_order() {
        for (dn, values, expected) in [
            ("uid=bob,dc=example", ["rbrown", "bob", "Admin"], ["bob", "Admin", "rbrown"]),
            ("uid=BOB,dc=example", ["rbrown", "bob", "Admin"], ["bob", "Admin", "rbrown"]),
            ("cn=Bob Brown+uid=rbrown,dc=example", ["bob", "rbrown", "a"], ["rbrown", "a", "bob"]),
            ("cn=x,uid=rbrown", ["rbrown", "bob", "Admin"], ["Admin", "bob", "rbrown"]),
            (r"uid=b\2C\c3\b6\+,dc=x", ["a", "c", "b,ö+"], ["b,ö+", "a", "c"]),
            ("cn=x", ["bob", "Bob", "a"], ["a", "Bob", "bob"]),
            ("uid=\\", ["c", "b", "a"], ["a", "b", "c"]),
        ] {
            for reversed in [false, true] {
                let mut values: Vec<Vec<u8>> = values.iter().map(|value| value.as_bytes().to_vec()).collect();
                if reversed {
                    values.reverse();
                }
                let entry =
                    Entry { dn: dn.to_owned(), attributes: vec![Attribute::new("uid".to_owned(), values)] };
                assert_eq!(entry.sorted_values("uid"), expected, "{dn}");
            }
        }
    }

    /// Active Directory sends long lists in chunks.
    #[test]
    fn detects_truncated_attributes() {
        for (name, is_truncated) in
            [("member;range=0-1499", true), ("member;range=0-*", false), ("member", false)]
        {
            let attributes = vec![Attribute::new(name.to_owned(), vec![b"x".to_vec()])];
            let entry = Entry { dn: "cn=a".to_owned(), attributes };
            assert_eq!(
                (entry.sorted_values("Member"), entry.is_truncated("MEMBER")),
                (vec!["x".to_owned()], is_truncated)
            );
        }
    }

    #[test]
    fn longer_names_and_other_options_are_different_attributes() {
        for name in ["memberOf", "memberOf;range=0-1499", "member;lang-de", "membe", "membeö"] {
            let entry = Entry {
                dn: "cn=a".to_owned(),
                attributes: vec![Attribute::new(name.to_owned(), vec![b"x".to_vec()])],
            };
            assert_eq!((entry.first_value("member"), entry.is_truncated("member")), (None, false), "{name}");
        }
    }

    /// Corrupts or truncates the entry at every byte offset.
    #[test]
    fn corrupt_entries_do_not_panic() {
        for position in 0..ENTRY.len() {
            for value in [0, 4, 0x30, 0x31, 0x80, 0xff] {
                let mut corrupt = ENTRY.to_vec();
                corrupt[position] = value;
                let _ = parse_ber_tag(&corrupt).and_then(Entry::parse);
                let _ = page_cookie(&corrupt);
            }
            let _ = parse_ber_tag(&ENTRY[..position]).and_then(Entry::parse);
        }
        assert_eq!(page_cookie(b"\x30\x07\x02\x01\x00\x04\x02ab").as_deref(), Some(&b"ab"[..]));
        assert_eq!(page_cookie(b"\x04\x02ab"), None);
    }
}
