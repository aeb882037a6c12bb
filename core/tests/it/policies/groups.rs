//! Groups and RADIUS clients by name, and the warnings about conditions.

use std::sync::Arc;

use tessera_core::configuration::Configuration;
use tessera_core::decide::system::doctor::{CheckConditions, Finding};
use tessera_core::policy::PolicyFields;
use tessera_core::policy::condition::user_list::split_groups;
use tessera_core::record::{Key, RadiusClientV1, RadiusCredential, Record, ResolverKind, ResolverV1};
use tessera_core::resolver::resolver_name::spec;

use super::site::{Site, TestPolicy, pin_and_otp, policy_with_action, request};
use crate::state::TestState;

const ALLOW: TestPolicy<'_> = policy_with_action("authorize").scope("authorization");

/// Passwords alone are accepted. `ada` is in the group `vpn`, unlike `eva` and her own namesake in `r2`.
fn site() -> Site {
    let mut site = Site::new();
    site.add_user("res1", "ada", &[("groups", "staff, vpn")]);
    site.add_user("res2", "ada", &[("groups", "staff")]);
    site.policy(policy_with_action("passthru").name("password"));
    site
}

fn admitted(site: &mut Site) -> [bool; 3] {
    [("ada", "pw-ada"), ("eva", "pw-eva"), ("ada@r2", "pw-ada")]
        .map(|(user, pass)| site.verdict(user, pass).accepted())
}

fn stored(site: &Site) -> PolicyFields {
    Configuration::load(&site.state).policies.get(&"P".into()).unwrap().fields.clone()
}

fn warnings(site: &mut Site) -> Vec<Finding> {
    site.state.run(&CheckConditions::Stored(vec!["P".into()])).unwrap()
}

fn only_warning(site: &mut Site, code: &str, name: &str) -> Finding {
    let mut findings = warnings(site);
    assert!(matches!(&findings[..], [only] if only.code == code && only.names == [name]), "{findings:?}");
    findings.remove(0)
}

#[test]
fn groups_include_and_exclude_their_members() {
    for (users, expected) in [
        ("group:VPN", [true, false, false]),
        ("*, !group:vpn", [false, true, true]),
        ("eva, group:res2/staff", [false, true, true]),
    ] {
        assert_eq!(admitted(site().policy(ALLOW.user(users))), expected, "{users}");
    }
    let mut site = site();
    site.policy(ALLOW.user("group:vpn")).rename_resolver("res1", "people");
    assert_eq!(admitted(&mut site), [true, false, false]);
}

#[test]
fn a_name_must_select_one_group() {
    let mut site = site();
    let error = |site: &mut Site, users| site.set(ALLOW.user(users)).unwrap_err().to_string();
    assert!(error(&mut site, "group:vnp").contains("not found"));
    assert!(error(&mut site, "group:staff").contains("res1/staff or res2/staff"));
    site.state.unavailable_resolvers.extend([TestState::spec("res1")]);
    assert!(error(&mut site, "group:vpn").contains("failed to look up"));
}

#[test]
fn a_comma_in_a_name_is_escaped_and_never_guessed() {
    let mut site = site();
    site.add_user("res1", "ida", &[]);
    site.state.directory.last_mut().unwrap().set_groups(&["vpn, eva", "a,b,c", "VPN"]);
    for (users, hint) in [("group:vpn, eva", r"group:vpn\, eva"), ("*, !group:a,b,c", r"group:a\, b\, c")] {
        let error = site.set(ALLOW.user(users)).unwrap_err().to_string();
        assert!(error.contains(hint), "{error}");
    }
    for (users, expected) in [
        (r"group:vpn\, eva", [false, false, true]),
        (r"*, !group:a\, b\, c", [true, true, false]),
        (r"group:a\,b\,c, eva", [false, true, true]),
        ("eva, group:res1/vpn", [true, true, false]),
        ("group:res1/VPN", [false, false, true]),
    ] {
        site.policy(ALLOW.user(users));
        let found = ["ada", "eva", "ida"].map(|user| site.verdict(user, &format!("pw-{user}")).accepted());
        assert_eq!(found, expected, "{users}");
    }
}

#[test]
fn a_list_of_groups_keeps_dns_and_escaped_commas() {
    for (list, expected) in [
        (" a,b , ,c", &["a", "b", "c"][..]),
        (r"Sales\, EMEA, b", &["Sales, EMEA", "b"]),
        (r"a, cn=Sales\, EMEA,dc=example, b", &["a", r"cn=Sales\, EMEA,dc=example", "b"]),
        ("ad/cn=a,dc=example, ad/cn=b,dc=example", &["ad/cn=a,dc=example", "ad/cn=b,dc=example"]),
    ] {
        assert_eq!(Vec::from_iter(split_groups(list)), expected);
    }
}

#[test]
fn saving_again_keeps_the_group() {
    let mut site = site();
    site.policy(ALLOW.user("res1:#group:vpn == deleted")).policy(ALLOW.user("group:vpn"));
    assert_eq!(admitted(&mut site), [false; 3]);
}

#[test]
fn a_hidden_group_lifts_no_exclusion() {
    let prohibition = policy_with_action("authorize=false").scope("authorization");
    for policy in [ALLOW.user("*, !group:vpn"), prohibition.user("group:vpn")] {
        let mut site = site();
        let (old, ldap) = (TestState::spec("res1"), spec(ResolverKind::Ldap, "res1"));
        let resolver = ResolverV1 { kind: ResolverKind::Ldap, parameters: [].into(), readonly: false };
        let mut realm = Configuration::load(&site.state).realms[&"r1".into()].clone();
        Arc::make_mut(&mut realm).resolvers = vec![ldap.clone()];
        site.state.put(Key::Resolver("res1".into()), Record::Resolver(resolver.into()));
        site.state.put(Key::Realm("r1".into()), Record::Realm(realm));
        site.state.add_realm("r12", &["res2"]);
        for user in site.state.directory.iter_mut().filter(|user| user.resolver == old) {
            user.resolver = ldap.clone();
        }
        assert_eq!(admitted(site.policy(policy)), [false, true, true]);
        for user in &mut site.state.directory {
            user.set_groups(&[]);
        }
        let error = site.state.run(&request("ada", "pw-ada")).unwrap_err();
        assert!(error.to_string().contains("missing or unreadable"), "{error}");
    }
}

#[test]
fn an_outage_of_the_groups_resolver_lifts_no_restriction() {
    let only = |types| policy_with_action(types).scope("authorization");
    for (policy, is_accepted) in [
        (only("tokentype=totp").user("group:vpn"), false),
        (only("tokentype=hmac").user("group:vpn, group:res2/staff"), true),
    ] {
        let mut site = Site::new();
        for (resolver, groups) in [("res1", "vpn"), ("res2", "staff")] {
            site.add_user(resolver, "ada", &[("groups", groups)]);
        }
        site.enroll("A1", "1234", "ada", "r2");
        site.state.change_token("A1", |token| token.realms = vec!["r12".into()]);
        site.policy(policy);
        for counter in 0..2 {
            let result = site.state.run(&request("ada@r12", &pin_and_otp(counter)));
            assert_eq!(result.is_ok_and(|verdict| verdict.accepted()), is_accepted, "login {counter}");
            site.state.unavailable_resolvers.insert(TestState::spec("res1"));
        }
    }
}

#[test]
fn a_radius_client_stands_for_its_addresses() {
    let mut site = site();
    let credential = RadiusCredential::Certificate("vpn.example.com".into());
    let networks = vec!["10.0.0.1/32".into(), "10.1.0.0/16".into()];
    let client = RadiusClientV1 { networks, credential, realm: None, allows_unsigned: false };
    site.state.put(Key::RadiusClient("vpn".into()), Record::RadiusClient(client.into()));
    assert_eq!(
        &*stored(site.policy(ALLOW.client("10.0.0.0/8, -vpn"))).client,
        "10.0.0.0/8, !10.0.0.1, !10.1.0.0/16"
    );
    assert!(site.set(ALLOW.client("vnp")).unwrap_err().to_string().contains("RADIUS client"));
}

#[test]
fn warns_about_conditions_that_match_nobody() {
    let mut site = site();
    assert_eq!(warnings(site.policy(ALLOW.user("eva, group:vpn"))), []);
    for condition in ["vpn", "#memberOf == vpn"] {
        let finding = only_warning(site.policy(ALLOW.user(condition)), "policy_matches_nobody", "P");
        assert!(finding.message.to_string().contains(&format!("“{condition}”")), "{finding:?}");
    }
    site.state.unavailable_resolvers.extend([TestState::spec("res2")]);
    only_warning(&mut site, "logins_unchecked", "res2");
}

#[test]
fn names_the_realms_that_are_shut_out() {
    for policy in [ALLOW.realm("r1, r12"), ALLOW.user("group:vpn")] {
        let mut site = site();
        let finding = only_warning(site.policy(policy), "realm_shut_out", "r2");
        assert!(finding.command.unwrap().starts_with("tessera policy set r2_users "));
        assert!(!admitted(&mut site)[2]);
        assert_eq!(warnings(site.policy(ALLOW.name("r2_users").realm("r2"))), []);
    }
}
