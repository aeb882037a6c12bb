//! Translates the parameters of an LDAP resolver.

use super::parameters::Parameters;
use crate::names::split_list;
use crate::report::Direction;

const SWITCHES: [(&str, &str); 3] =
    [("START_TLS", "EnforceTLS"), ("TLS_VERIFY", "only_trusted_certs"), ("NOREFERRALS", "NOREFERRALS")];

pub(super) fn translate(parameters: &mut Parameters<'_>) {
    report_differences(parameters);
    let uris: Vec<String> = split_list(parameters.get("LDAPURI")).map(full_uri).collect();
    parameters.set("LDAPURI", uris.join(", "));
    if parameters.get("AUTHTYPE") == "Anonymous" {
        parameters.set("BINDDN", "");
        parameters.set("BINDPW", "");
    }
    for (old, new) in SWITCHES {
        parameters.set(new, if parameters.is_on(old) { "True" } else { "False" });
    }
    let logins: Vec<&str> = split_list(parameters.get("LOGINNAMEATTRIBUTE")).collect();
    let tests: String = logins.iter().map(|attribute| format!("({attribute}=%s)")).collect();
    let login_filter = if logins.len() > 1 { format!("(|{tests})") } else { tests };
    let primary = logins.first().copied().unwrap_or_default().to_owned();
    parameters.set("LDAPFILTER", format!("(&{login_filter}{})", parameters.get("LDAPSEARCHFILTER")));
    if parameters.get("LDAPSEARCHFILTER").trim().is_empty() {
        parameters.set("LDAPSEARCHFILTER", format!("({primary}=*)"));
    }
    parameters.convert_mapping("USERINFO", &[("username", &primary)]);
    parameters.set("LOGINNAMEATTRIBUTE", primary);
}

/// privacyIDEA accepts a bare host name, and treats every scheme except `ldaps` as `ldap`.
fn full_uri(uri: &str) -> String {
    let (scheme, server) = uri.split_once("://").unwrap_or(("", uri));
    let scheme = if scheme.eq_ignore_ascii_case("ldaps") { "ldaps" } else { "ldap" };
    format!("{scheme}://{}", server.trim_matches('/'))
}

fn report_differences(parameters: &mut Parameters<'_>) {
    if !matches!(parameters.get("AUTHTYPE"), "" | "Simple" | "Anonymous") {
        let reason = format!("Tessera uses a simple bind instead of {}", parameters.get("AUTHTYPE"));
        parameters.report_loss(Direction::MayReject, reason);
    }
    if !matches!(parameters.get("SCOPE"), "" | "SUBTREE") {
        parameters
            .report_loss(Direction::Either, "Tessera searches the whole subtree and may find more users");
    }
    if split_list(parameters.get("LOGINNAMEATTRIBUTE")).any(|name| name.eq_ignore_ascii_case("objectGUID")) {
        parameters.report_loss(Direction::MayReject, "an objectGUID no longer works as a login name");
    }
    if parameters.is_on("recursive_group_search") {
        parameters.report_loss(
            Direction::Either,
            "the recursive group search is left out; use group:NAME in policies",
        );
    }
    if parameters.is_on("TLS_VERIFY") && !parameters.get("TLS_CA_FILE").is_empty() {
        let note = format!("the nodes must trust the CA in {}", parameters.get("TLS_CA_FILE"));
        parameters.entry.note(note);
    }
    if !parameters.is_on("NOREFERRALS") {
        parameters.entry.note("Tessera does not follow referrals, so each domain needs its own resolver");
    }
    parameters.entry.note("Tessera rejects accounts that are disabled or expired in the directory");
}
