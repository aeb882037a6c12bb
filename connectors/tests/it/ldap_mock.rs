//! A mock Active Directory that records searches. `cli/tests/system/test_active_directory.py` uses a real one.

#![expect(clippy::indexing_slicing, reason = "a malformed request fails the test")]

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use data_encoding::BASE64;
use ldap3::asn1::{StructureTag, parse_tag};

use super::ldap::{ldap_resolver, uri};
use super::mock_latency::simulate_latency;
use super::support::TestResolver;

/// The default of `MaxPageSize` ([MS-ADTS] 3.1.1.3.4.6).
const PAGE_SIZE: usize = 1000;

/// The SID of Authenticated Users, and the descriptor `D:(A;;RP;;;AU)`, as Samba encodes them.
const AUTHENTICATED_USERS: &[u8] = b"AQEAAAAAAAULAAAA";
const READABLE: &[u8] = b"AQAEgAAAAAAAAAAAAAAAABQAAAAEABwAAQAAAAAAFAAQAAAAAQEAAAAAAAULAAAA";

/// Extra resolver parameters for the mock Active Directory server.
const ACTIVE_DIRECTORY: [(&str, &str); 6] = [
    ("LOGINNAMEATTRIBUTE", "sAMAccountName"),
    ("LDAPFILTER", "(sAMAccountName=%s)"),
    ("LDAPBASE", "OU=Users,DC=corp,DC=example"),
    ("USERINFO", r#"{"username": "sAMAccountName"}"#),
    ("UIDTYPE", "DN"),
    ("TIMEOUT", "5;1"),
];

pub(super) type Attributes = BTreeMap<&'static str, Vec<Vec<u8>>>;

pub(super) fn dn(name: &str) -> String {
    format!("CN={name},OU=Users,DC=corp,DC=example")
}

pub(super) struct Search {
    /// The attribute and value of each equality test in the filter.
    tests: Vec<(String, Vec<u8>)>,
    pub(super) time_limit: u8,
    /// The number of entries on earlier pages.
    pub(super) offset: usize,
}

impl Search {
    pub(super) fn uses(&self, attribute: &str) -> bool {
        self.tests.iter().any(|(name, _)| name == attribute)
    }

    pub(super) fn seeks(&self, wanted: &str) -> bool {
        self.tests.iter().any(|(_, value)| value == wanted.as_bytes())
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Fault {
    NoResponse,
    /// This result code, without entries or a paging control.
    Code(u8),
    EmptyPage,
}

/// A fault, and the searches that it affects.
type FaultRule = (Fault, fn(&Search) -> bool);

#[derive(Default)]
pub(super) struct Domain {
    pub(super) entries: BTreeMap<String, Attributes>,
    pub(super) searches: Vec<Search>,
    pub(super) fault: Option<FaultRule>,
}

impl Domain {
    pub(super) fn entry(&mut self, name: &str) -> &mut Attributes {
        self.entries.entry(dn(name)).or_insert_with(|| {
            [
                ("distinguishedName", vec![dn(name).into()]),
                ("sAMAccountName", vec![name.into()]),
                ("nTSecurityDescriptor", vec![BASE64.decode(READABLE).unwrap()]),
            ]
            .into()
        })
    }

    pub(super) fn add(&mut self, name: &str, attribute: &'static str, value: impl Into<Vec<u8>>) {
        self.entry(name).entry(attribute).or_default().push(value.into());
    }

    pub(super) fn start(self, changes: &[(&str, &str)]) -> (TestResolver, Arc<Mutex<Self>>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let domain = Arc::new(Mutex::new(self));
        let shared = Arc::clone(&domain);
        std::thread::spawn(move || {
            while let Ok((stream, _)) = listener.accept() {
                let shared = Arc::clone(&shared);
                std::thread::spawn(move || serve(stream, &shared));
            }
        });
        let list = [("LDAPSEARCHFILTER", "(sAMAccountName=*)")];
        (ldap_resolver(&uri(port), &[&ACTIVE_DIRECTORY[..], &list, changes].concat()), domain)
    }

    /// Answers a `SearchRequest` (RFC 4511, 4.5.1). An entry matches if it passes any equality test of the filter.
    fn search(&mut self, request: &[StructureTag], cookie: Option<usize>) -> Vec<Vec<u8>> {
        let offset = cookie.unwrap_or(0);
        let search = Search { tests: equality_tests(&request[6]), time_limit: bytes(&request[4])[0], offset };
        let passes = |entry: &Attributes| {
            search.tests.is_empty()
                || search
                    .tests
                    .iter()
                    .any(|(name, value)| entry.get(name.as_str()).is_some_and(|all| all.contains(value)))
        };
        let (base, is_read) = (bytes(&request[0]), bytes(&request[1]) == [0]);
        let answers = match self.fault.filter(|(_, applies)| applies(&search)).map(|(fault, _)| fault) {
            Some(Fault::NoResponse) => Vec::new(),
            Some(Fault::Code(code)) => vec![result(0x65, code)],
            Some(Fault::EmptyPage) => vec![end_of_page(&offset.to_string())],
            None if base.is_empty() => {
                let root = [("tokenGroups", vec![BASE64.decode(AUTHENTICATED_USERS).unwrap()])].into();
                vec![encode("", &root), result(0x65, 0)]
            }
            None => {
                let mut found = self
                    .entries
                    .iter()
                    .filter(|(dn, entry)| if is_read { dn.as_bytes() == base } else { passes(entry) })
                    .skip(offset);
                let mut page: Vec<_> =
                    found.by_ref().take(PAGE_SIZE).map(|(dn, entry)| encode(dn, entry)).collect();
                page.push(match (found.next(), cookie) {
                    (None, _) => end_of_page(""),
                    (Some(_), Some(_)) => end_of_page(&(offset + PAGE_SIZE).to_string()),
                    // sizeLimitExceeded.
                    (Some(_), None) => result(0x65, 4),
                });
                page
            }
        };
        self.searches.push(search);
        answers
    }
}

fn serve(mut stream: TcpStream, domain: &Mutex<Domain>) -> Option<()> {
    let mut input = Vec::new();
    loop {
        let Ok((rest, message)) = parse_tag(&input) else {
            let mut buffer = [0; 4096];
            let length = stream.read(&mut buffer).ok().filter(|length| *length > 0)?;
            input.extend(&buffer[..length]);
            continue;
        };
        input = rest.to_vec();
        let message = parts(&message);
        let answers = match message[1].id {
            0 => vec![result(0x61, 0)],
            3 => domain.lock().unwrap().search(&parts(&message[1]), message.get(2).and_then(cookie)),
            _ => return None,
        };
        let id = tlv(2, &bytes(&message[0]));
        let output: Vec<u8> =
            answers.iter().flat_map(|answer| tlv(0x30, &[&id[..], answer].concat())).collect();
        simulate_latency();
        stream.write_all(&output).ok()?;
    }
}

fn equality_tests(filter: &StructureTag) -> Vec<(String, Vec<u8>)> {
    match filter.id {
        0 | 1 => parts(filter).iter().flat_map(equality_tests).collect(),
        3 => vec![(String::from_utf8(bytes(&parts(filter)[0])).unwrap(), bytes(&parts(filter)[1]))],
        // Negation and presence.
        2 | 7 => Vec::new(),
        other => panic!("unsupported filter type {other}"),
    }
}

fn cookie(controls: &StructureTag) -> Option<usize> {
    let (_, value) = parse_tag(&bytes(parts(parts(controls).first()?).last()?)).ok()?;
    Some(String::from_utf8(bytes(parts(&value).get(1)?)).ok()?.parse().unwrap_or(0))
}

fn parts(tag: &StructureTag) -> Vec<StructureTag> {
    tag.clone().expect_constructed().unwrap()
}

fn bytes(tag: &StructureTag) -> Vec<u8> {
    tag.clone().expect_primitive().unwrap()
}

/// Encodes a BER tag-length-value (X.690, 8.1) of up to 64 KiB.
fn tlv(tag: u8, content: &[u8]) -> Vec<u8> {
    let [high, low] = u16::try_from(content.len()).unwrap().to_be_bytes();
    [&[tag, 0x82, high, low], content].concat()
}

fn result(tag: u8, code: u8) -> Vec<u8> {
    tlv(tag, &[0x0a, 1, code, 4, 0, 4, 0])
}

/// Encodes a successful result with the control of RFC 2696.
fn end_of_page(cookie: &str) -> Vec<u8> {
    let value = tlv(0x30, &[tlv(2, &[0]), tlv(4, cookie.as_bytes())].concat());
    let control = tlv(0x30, &[tlv(4, b"1.2.840.113556.1.4.319"), tlv(4, &value)].concat());
    [result(0x65, 0), tlv(0xa0, &control)].concat()
}

/// Encodes a `SearchResultEntry` (RFC 4511, 4.5.2).
fn encode(dn: &str, entry: &Attributes) -> Vec<u8> {
    let attributes = entry.iter().flat_map(|(name, values)| {
        let values: Vec<u8> = values.iter().flat_map(|value| tlv(4, value)).collect();
        tlv(0x30, &[tlv(4, name.as_bytes()), tlv(0x31, &values)].concat())
    });
    tlv(0x64, &[tlv(4, dn.as_bytes()), tlv(0x30, &attributes.collect::<Vec<_>>())].concat())
}
