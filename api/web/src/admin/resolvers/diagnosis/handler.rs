//! Classifies resolver errors by their fix.
//!
//! The messages come from `connectors`, databases and the operating system. Unrecognized ones are shown verbatim.

use tessera_core::decision::Refusal;

use super::view::ResolverProblem;
use crate::admin::resolvers::test_result::TestResult;

/// Error message fragments and their causes. The first match wins.
static ERROR_PATTERNS: [(&str, ResolverProblem); 34] = [
    ("refuses the anonymous bind", ResolverProblem::AnonymousBindDenied),
    ("refuses the bind of the service account", ResolverProblem::InvalidCredentials),
    ("BINDDN needs its password", ResolverProblem::InvalidCredentials),
    ("UnknownIssuer", ResolverProblem::UnknownCa),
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
    ("onnection refused", ResolverProblem::ConnectionRefused),
    ("no answer", ResolverProblem::Timeout),
    ("not answered", ResolverProblem::Timeout),
    ("timed out", ResolverProblem::Timeout),
    ("unreachable", ResolverProblem::Timeout),
    ("noSuchObject", ResolverProblem::BaseDnNotFound),
    ("invalidDNSyntax", ResolverProblem::BaseDnNotFound),
    ("password authentication failed", ResolverProblem::InvalidCredentials),
    ("Access denied", ResolverProblem::InvalidCredentials),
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
    ("no usable line", ResolverProblem::NoValidLines),
];

pub(crate) fn diagnose(text: &str) -> TestResult {
    let words = strip_resolver_prefix(text);
    let cause = match words.split_once("certificate not valid for name") {
        Some((_, names)) => ResolverProblem::HostnameMismatch(certificate_names(names)),
        None => ERROR_PATTERNS
            .iter()
            .find(|(part, _)| words.contains(part))
            .map_or(ResolverProblem::Other, |(_, cause)| cause.clone()),
    };
    TestResult::Failure { cause, message: words.to_owned() }
}

pub(crate) fn diagnose_refusal(refusal: &Refusal) -> TestResult {
    if matches!(refusal, Refusal::MissingParameter("BINDPW" | "Password")) {
        return TestResult::Failure { cause: ResolverProblem::PasswordRequired, message: String::new() };
    }
    diagnose(&refusal.to_string())
}

/// Strips the prefix that names the resolver.
fn strip_resolver_prefix(text: &str) -> &str {
    let frames = ["is unavailable: ", "is misconfigured: "];
    frames.iter().find_map(|layout| text.split_once(layout)).map_or(text, |(_, rest)| rest)
}

/// Extracts the hostnames from `certificate is only valid for DnsName("a.example") or DnsName("b.example")`.
fn certificate_names(text: &str) -> Vec<String> {
    let Some((_, names)) = text.split_once("valid for ") else { return Vec::new() };
    let named = |part: &str| Some(part.split_once("(\"")?.1.split_once('"')?.0.to_owned());
    names.split("Name").filter_map(named).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classifies_resolver_errors() {
        for (text, expected) in [
            (
                "user store new is unavailable: ldap://a refuses the bind of the service account: rc=49 (invalidCredentials)",
                ResolverProblem::InvalidCredentials,
            ),
            (
                "user store new is unavailable: no directory server can be used: ldaps://a: its certificate is not accepted: UnknownIssuer",
                ResolverProblem::UnknownCa,
            ),
            (
                "ldaps://a: its certificate is not accepted: certificate not valid for name \"a\"; certificate is only valid for DnsName(\"b.example\") or DnsName(\"c.example\")",
                ResolverProblem::HostnameMismatch(vec!["b.example".to_owned(), "c.example".to_owned()]),
            ),
            ("ldap://a: Connection refused (os error 111)", ResolverProblem::ConnectionRefused),
            ("the directory answered rc=32 (noSuchObject)", ResolverProblem::BaseDnNotFound),
            ("db:5432, database staff: database \"staff\" does not exist", ResolverProblem::Database),
            ("db:5432, database staff: relation \"people\" does not exist", ResolverProblem::Table),
            ("cannot read password file /f: No such file or directory (os error 2)", ResolverProblem::File),
            ("the moon is full", ResolverProblem::Other),
        ] {
            let TestResult::Failure { cause: trouble, message: words } = diagnose(text) else {
                panic!("{text}")
            };
            assert_eq!(trouble, expected, "{text}");
            assert!(!words.starts_with("user store"), "{words}");
        }
    }
}
