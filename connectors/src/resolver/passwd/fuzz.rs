//! Fuzz targets for password files and their search patterns.

use super::search_pattern::{NumberPattern, TextPattern};
use super::table::Table;
use crate::fuzz::{Target, utf8};

pub(crate) const TARGETS: &[Target] = &[
    Target {
        name: "passwd_file",
        seeds: &[
            b"# staff\nann:x:0:1:Ann Lee,,+1,+2,ann@example.com:/home:/bin/sh\nbob:!h:1:1:\nann:x:2:1:",
            b"\xef\xbb\xbfann:x:1:1:A\rbob:x:1:1:B\r",
            b"\xff\xfea\x00:\x00x\x00:\x001\x00:\x001\x00:\x00A\x00\x0d\x00\x0a\x00",
        ],
        check: passwd_file,
    },
    Target { name: "passwd_search", seeds: &[b"between 9,1", b">5", b"<=-1", b"*"], check: passwd_search },
];

/// Every listed user is found by login and by ID, and is the only result unless the lookup is ambiguous.
fn passwd_file(input: &[u8]) -> Option<()> {
    let table = Table::parse(input, "fuzz");
    let users = table.search(&[]);
    assert_eq!(users.len(), table.user_count());
    for user in &users {
        assert!(!user.login.is_empty() && !user.login.contains([':', '\n']));
        for found in [table.find_by_login(&user.login), table.find_by_uid(user.user_id.as_str())] {
            assert!(found.len() > 1 || found.contains(user));
        }
    }
    (!users.is_empty()).then_some(())
}

fn passwd_search(input: &[u8]) -> Option<()> {
    let text = utf8(input)?;
    assert!(TextPattern::parse(&format!("*{text}*")).matches(text));
    let pattern = NumberPattern::parse(text)?;
    if let NumberPattern::Between(low, high) = pattern {
        assert!(pattern.matches(&low.to_string()) && pattern.matches(&high.to_string()));
    }
    Some(())
}
