//! Fuzz targets for password hashes.

use super::{HashSource, PasswordVerdict, check_hash, find_problem, has_scheme, is_hash, is_placeholder};
use crate::fuzz::{Target, utf8};

/// A valid hash that states its cost is computed only if it starts like this. Others can take seconds.
const CHEAP_PREFIXES: &str = "_3... $1$ $sha1$1$ $5$rounds=1000$ $6$rounds=1000$ $2b$04$ $2$04$ $P$6 $S$5 \
    $argon2id$v=19$m=64,t=2,p=4$ $pbkdf2-sha256$10$ $bcrypt-sha256$v=2,t=2b,r=4$";

pub(crate) const TARGETS: &[Target] = &[
    Target {
        name: "password_hash",
        seeds: &[
            b"abJnggxhB/yWI",
            b"_3...abcdh0aDLqwg2kg",
            b"*2470C0C06DEE42FD1618BB99005ADCA2EC9D1E19",
            b"$1$abcdefgh$G//4keteveJp0qb8z2DxG/",
            b"$sha1$1$$DHQjV2WRIIwSz6DbaJ3Nk6GLxuQI",
            b"$5$rounds=1000$saltsalt$SWuINtOVoR351hh31PztrqdhAyf.Zk0yAGBtoTSWpf7",
            b"$6$rounds=1000$s$yex4Y4IL0I0cAIky9gP/Gjkpxi5941Fr6J4ENQTB/yOnygcZRqPDQ0MsPsjBzJgiu2ofwtfevzu2WEpXeKzPq0",
            b"$2b$04$abcdefghijklmnopqrstuuxxIcEPTPK76C9M86Ix8vlVerajunuJK",
            b"$2$04$fGksZmYo5ajBUvE4f/xZKfHT9f/bCQddacSN83yKA83iO2SOxZxYO",
            b"$P$6abcdefghBdnOAcTo80p/1Y9Dg8kIb.",
            b"$S$53sgd0QFWPrxFcatYFyibAPMzoFdlBlLIDCxtPSmSUxjCSfhHfid",
            b"$argon2id$v=19$m=64,t=2,p=4$0FqLUQrhnFNqzRnj3Dvn3A$W4+MpXzNcs4zwCheLmfdFAhFmWa7VWO1gITBPseJMTw",
            b"$pbkdf2-sha256$10$oRQiZKw1ppRSCuHcm/PeWw$SjxNHkTLPuMniXr65oBEULftYixbzmpusi7vJkLXH80",
            b"{SSHA}Ixeqctr6CgfwWvR7qi44j5Xc9vMxMjM0NTY3OA==",
            b"{MD5}X03MO1qnZdYdgyfeuILPmQ==",
            b"{CRYPT}abJnggxhB/yWI",
            b"$bcrypt-sha256$v=2,t=2b,r=4$abcdefghijklmnopqrstuu$xxIcEPTPK76C9M86Ix8vlVerajunuJK",
        ],
        check: password_hash,
    },
];

/// No hash accepts a wrong password, and the resolver's test reports exactly the hashes that a login cannot use.
fn password_hash(input: &[u8]) -> Option<()> {
    let stored = utf8(input)?;
    assert!(is_hash(stored) || !has_scheme(stored));
    for source in [HashSource::File, HashSource::Database] {
        let hash = source.strip_wrapper(stored);
        let problem = find_problem(source, stored);
        let is_cheap =
            !hash.contains(['$', '_']) || CHEAP_PREFIXES.split(' ').any(|start| hash.starts_with(start));
        if problem.is_none() && !is_cheap {
            continue;
        }
        let verdict = check_hash(source, stored, b"unknown to the fuzzer");
        assert!(!verdict.is_match());
        if !is_placeholder(hash) && !hash.starts_with('!') {
            assert_eq!(
                verdict,
                problem.map_or(PasswordVerdict::Mismatch, |found| PasswordVerdict::Unusable(found.reason))
            );
        }
    }
    find_problem(HashSource::Database, stored).is_none().then_some(())
}
