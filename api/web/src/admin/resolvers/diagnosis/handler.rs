//! Classifies resolver errors by their fix.
//!
//! The messages come from `connectors`, databases and the operating system. Unrecognized ones are shown verbatim.

use tessera_core::decision::Refusal;

use super::view::ResolverProblem;
use crate::admin::resolvers::test_result::TestResult;

/// Error message fragments and their causes. The first match wins.
static KNOWN: [(&str, ResolverProblem); 34] = [
    ("refuses the anonymous bind", ResolverProblem::Anonymous),
    ("refuses the bind of the service account", ResolverProblem::Account),
    ("BINDDN needs its password", ResolverProblem::Account),
    ("UnknownIssuer", ResolverProblem::Authority),
    ("certificate expired", ResolverProblem::Expired),
    ("certificate not valid yet", ResolverProblem::Expired),
    ("certificate is not accepted", ResolverProblem::Certificate),
    ("CA certificate is not in PEM", ResolverProblem::Certificate),
    ("StartTLS is refused", ResolverProblem::Encryption),
    ("TLS", ResolverProblem::Encryption),
    ("tls handshake", ResolverProblem::Encryption),
    ("something that is not LDAP", ResolverProblem::Encryption),
    ("lookup address", ResolverProblem::UnknownHost),
    ("service not known", ResolverProblem::UnknownHost),
    ("onnection refused", ResolverProblem::Refused),
    ("no answer", ResolverProblem::Silent),
    ("not answered", ResolverProblem::Silent),
    ("timed out", ResolverProblem::Silent),
    ("unreachable", ResolverProblem::Silent),
    ("noSuchObject", ResolverProblem::Base),
    ("invalidDNSyntax", ResolverProblem::Base),
    ("password authentication failed", ResolverProblem::Account),
    ("Access denied", ResolverProblem::Account),
    ("Unknown database", ResolverProblem::Database),
    ("unable to open database", ResolverProblem::Database),
    ("has no column", ResolverProblem::Table),
    ("no such table", ResolverProblem::Table),
    ("relation", ResolverProblem::Table),
    ("doesn't exist", ResolverProblem::Table),
    ("database \"", ResolverProblem::Database),
    ("No such file", ResolverProblem::File),
    ("not a regular file", ResolverProblem::File),
    ("Permission denied", ResolverProblem::Unreadable),
    ("no usable line", ResolverProblem::Lines),
];

pub(crate) fn explained(text: &str) -> TestResult {
    let words = essence(text);
    let trouble = match words.split_once("certificate not valid for name") {
        Some((_, names)) => ResolverProblem::OtherName(presented(names)),
        None => KNOWN
            .iter()
            .find(|(part, _)| words.contains(part))
            .map_or(ResolverProblem::Other, |(_, trouble)| trouble.clone()),
    };
    TestResult::Fails { trouble, words: words.to_owned() }
}

pub(crate) fn refused(refusal: &Refusal) -> TestResult {
    if matches!(refusal, Refusal::MissingParameter("BINDPW" | "Password")) {
        return TestResult::Fails { trouble: ResolverProblem::PasswordAgain, words: String::new() };
    }
    explained(&refusal.to_string())
}

/// Strips the prefix that names the resolver.
fn essence(text: &str) -> &str {
    let frames = ["is unavailable: ", "is misconfigured: "];
    frames.iter().find_map(|frame| text.split_once(frame)).map_or(text, |(_, rest)| rest)
}

/// Extracts the hostnames from `certificate is only valid for DnsName("a.example") or DnsName("b.example")`.
fn presented(text: &str) -> Vec<String> {
    let Some((_, names)) = text.split_once("valid for ") else { return Vec::new() };
    let named = |part: &str| Some(part.split_once("(\"")?.1.split_once('"')?.0.to_owned());
    names.split("Name").filter_map(named).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_stores_say_is_sorted_by_what_helps() {
        for (text, expected) in [
            (
                "user store new is unavailable: ldap://a refuses the bind of the service account: rc=49 (invalidCredentials)",
                ResolverProblem::Account,
            ),
            (
                "user store new is unavailable: no directory server can be used: ldaps://a: its certificate is not accepted: UnknownIssuer",
                ResolverProblem::Authority,
            ),
            (
                "ldaps://a: its certificate is not accepted: certificate not valid for name \"a\"; certificate is only valid for DnsName(\"b.example\") or DnsName(\"c.example\")",
                ResolverProblem::OtherName(vec!["b.example".to_owned(), "c.example".to_owned()]),
            ),
            ("ldap://a: Connection refused (os error 111)", ResolverProblem::Refused),
            ("the directory answered rc=32 (noSuchObject)", ResolverProblem::Base),
            ("db:5432, database staff: database \"staff\" does not exist", ResolverProblem::Database),
            ("db:5432, database staff: relation \"people\" does not exist", ResolverProblem::Table),
            ("cannot read password file /f: No such file or directory (os error 2)", ResolverProblem::File),
            ("the moon is full", ResolverProblem::Other),
        ] {
            let TestResult::Fails { trouble, words } = explained(text) else { panic!("{text}") };
            assert_eq!(trouble, expected, "{text}");
            assert!(!words.starts_with("user store"), "{words}");
        }
    }
}
