use std::sync::Arc;

use super::*;
use crate::decide::fixtures::{add_policy, add_token, state_with_admins};
use crate::decide::test_state::TestState;
use crate::record::{
    ApplicationKind, ApplicationV1, ConnectionV1, FirstFactor, GroupV1, InfoValue, Key, PolicyV1,
    RadiusClientV1, RadiusCredential, Record, ResolverKind, TokenType,
};
use crate::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER, spec};
use crate::secret::Purpose;
use crate::time::UnixMillis;
use crate::user::Owner;

/// Returns a state in which `root` owns the token `ROOT`.
pub(super) fn hardened_state() -> TestState {
    let mut state = state_with_admins();
    add_token(&mut state, "ROOT", None, &[ADMIN_REALM]);
    let root = Owner { resolver: spec(ResolverKind::Sql, LOCAL_ADMIN_RESOLVER), user_id: "root".into() };
    state.change_token("ROOT", |token| token.owner = Some(root));
    state
}

/// Formats the finding codes, appending `!` to those of serious findings.
fn codes(findings: &[Finding]) -> String {
    let code = |finding: &Finding| match finding.severity {
        Severity::Serious => format!("{}!", finding.code),
        Severity::Warning => finding.code.to_owned(),
    };
    findings.iter().map(code).collect::<Vec<_>>().join(" ")
}

fn finding_codes(state: &mut TestState) -> String {
    codes(&findings(state))
}

pub(super) fn findings(state: &mut TestState) -> Vec<Finding> {
    let mut findings = state.run(&CheckConfiguration).unwrap();
    // Most tests give `root` a single token.
    findings.retain(|finding| finding.code != "no_spare_owner_token");
    findings
}

pub(super) fn policy(scope: &str, action: &str) -> PolicyV1 {
    PolicyV1 { scope: scope.into(), action: action.into(), realm: "*".into(), ..PolicyV1::default() }
}

pub(super) fn store(state: &mut TestState, name: &str, policy: PolicyV1) {
    state.put(Key::Policy(name.into()), Record::Policy(Arc::new(policy)));
}

#[test]
fn reports_active_password_only_policies() {
    for (scope, action, expected) in [
        ("authentication", "otppin=1", ""),
        ("authentication", "passthru", "passthru!"),
        ("authentication", "*", "passthru!"),
        ("authentication", "*, passthru=false", ""),
        ("authentication", "passthru=0", ""),
        ("admin", "*", ""),
        ("authentication", "passOnNoToken", "pass_on_no_token!"),
        ("authentication", "!passOnNoToken", ""),
        ("enrollment", "autoenrollment=totp", "autoenrollment"),
        ("enrollment", "autoenrollment=false", ""),
        ("notification", "autoenrollment=email", ""),
        ("enrollment", "autoassignment_without_password", "autoassignment_without_password!"),
        ("enrollment", "autoassignment", ""),
        ("enrollment", "partition=1", "shared_pairing_key"),
        ("selfservice", "mfa_login, enrollTOTP, fresh_factor=5m", ""),
        ("selfservice", "*, history, enrollTOTP=false", "policy_without_effect"),
        ("authorization", "authorize=false", ""),
        ("authorization", "authorize=never", "policy_without_effect"),
        ("authorization", "detail_on_fail=false", "policy_without_effect"),
        ("admin", "show, remove=false", "policy_without_effect"),
        ("admin", "*, remove=false", ""),
        ("admin", "*, show=false", "policy_without_effect"),
        ("selfservice", "enrollTOTP", "selfservice_without_mfa"),
        ("selfservice", "assign, mfa_login=false", "selfservice_without_mfa"),
        ("selfservice", "mfa_login, mfa_passOnNoToken", "selfservice_pass_on_no_token"),
        ("selfservice", "delete, fresh_factor=0", "fresh_factor_off!"),
        ("selfservice", "mfa_login, fresh_factor=0s", "fresh_factor_off"),
        ("selfservice", "mfa_login, enrollSPASS", "static_token_enrollment!"),
        ("selfservice", "mfa_login, enrollPW", "static_token_enrollment!"),
        ("selfservice", "totp_hashlib=2", "nondefault_otp_parameters"),
        ("selfservice", "totp_otplen=8", "nondefault_otp_parameters"),
        ("selfservice", "totp_timestep=60", "nondefault_otp_parameters"),
        ("selfservice", "hmac_hashlib=3", "nondefault_otp_parameters"),
        ("selfservice", "hmac_otplen=8", "nondefault_otp_parameters"),
        ("selfservice", "totp_hashlib=1, totp_otplen=6, totp_timestep=30", ""),
    ] {
        let mut state = hardened_state();
        store(&mut state, "p", policy(scope, action));
        assert_eq!(finding_codes(&mut state), expected, "{scope}: {action}");
        store(&mut state, "p", PolicyV1 { active: "False".into(), ..policy(scope, action) });
        assert_eq!(finding_codes(&mut state), "", "inactive {scope}: {action}");
    }
}

#[test]
fn suggests_deletion_only_for_single_purpose_policies() {
    for (action, expected) in [("passthru", Some("tessera policy delete p")), ("passthru, otppin=1", None)] {
        let mut state = hardened_state();
        store(&mut state, "p", policy("authentication", action));
        let findings = findings(&mut state);
        let [finding] = &findings[..] else { panic!("{findings:?}") };
        assert_eq!(finding.command.as_deref(), expected);
    }
}

#[test]
fn passthru_for_named_users_is_a_warning() {
    for (user, expected) in
        [("printer, scanner", "passthru"), ("staff:", "passthru!"), ("*, -alice", "passthru!")]
    {
        let mut state = hardened_state();
        store(&mut state, "p", PolicyV1 { user: user.into(), ..policy("authentication", "passthru") });
        assert_eq!(finding_codes(&mut state), expected, "{user}");
    }
}

#[test]
fn autoenrollment_with_a_shared_resolver_is_a_serious_finding() {
    for (realm, expected) in [("wifi", "autoenrollment!"), ("lab", "autoenrollment"), ("*", "autoenrollment")]
    {
        let mut state = hardened_state();
        state.add_realm("wifi", &["staff"]);
        add_policy(&mut state, "p", "enrollment", "autoenrollment=totp", realm);
        assert_eq!(finding_codes(&mut state), expected, "{realm}");
    }
}

#[test]
fn mfa_login_protects_enrollment_only_where_it_applies() {
    for (required_from, enrolls_from, expected) in [
        ("*", "10.0.0.0/8", ""),
        ("10.0.0.0/8", "10.0.0.0/8", ""),
        ("10.0.0.0/8", "*", "selfservice_without_mfa"),
    ] {
        let mut state = hardened_state();
        store(
            &mut state,
            "a",
            PolicyV1 { client: required_from.into(), ..policy("selfservice", "mfa_login") },
        );
        store(
            &mut state,
            "b",
            PolicyV1 { client: enrolls_from.into(), ..policy("selfservice", "enrollTOTP") },
        );
        assert_eq!(finding_codes(&mut state), expected, "{required_from}, {enrolls_from}");
    }
}

#[test]
fn settings_that_accept_any_password_are_serious_findings() {
    for (key, value, expected) in [
        ("PassOnUserNotFound", "True", "pass_on_user_not_found!"),
        ("PassOnUserNoToken", "True", "pass_on_user_no_token!"),
        ("PassOnUserNoToken", "False", ""),
    ] {
        let mut state = hardened_state();
        state.set(key, value);
        assert_eq!(finding_codes(&mut state), expected, "{key}={value}");
    }
}

#[test]
fn unsigned_radius_is_reported_only_for_udp_clients() {
    let mut state = hardened_state();
    let secret =
        RadiusCredential::Secret(state.keyring.seal(Purpose::RadiusClient, "vpn", b"s", [1; 12]).unwrap());
    for (credential, allows_unsigned, expected) in [
        (secret.clone(), true, "radius_unsigned!"),
        (secret, false, ""),
        (RadiusCredential::Certificate("vpn.example.com".into()), true, ""),
    ] {
        let client = RadiusClientV1 { networks: Vec::new(), credential, realm: None, allows_unsigned };
        state.put(Key::RadiusClient("vpn".into()), Record::RadiusClient(Arc::new(client)));
        assert_eq!(finding_codes(&mut state), expected);
    }
}

#[test]
fn reports_static_passwords() {
    for (token_type, info, expected) in [
        (TokenType::Hmac, vec![], ""),
        (TokenType::Spass, vec![], "static_tokens"),
        (TokenType::Pw, vec![], "static_tokens"),
        (TokenType::Pw, vec![("validity_period_end", "01/12/26 10:00")], ""),
    ] {
        let mut state = hardened_state();
        add_token(&mut state, "T", Some(("staff", "u1")), &["corp"]);
        state.change_token("T", |token| {
            token.token_type = token_type;
            token.info =
                info.iter().map(|(key, text)| ((*key).into(), InfoValue::Text((*text).into()))).collect();
        });
        assert_eq!(codes(&check_tokens(&state, true)), expected, "{token_type:?} {info:?}");
    }
}

#[test]
fn serials_are_capped_and_require_list_permission() {
    let mut state = hardened_state();
    for serial in (0..25).map(|number| format!("T{number}")) {
        add_token(&mut state, &serial, Some(("staff", "u1")), &["corp"]);
        state.change_token(&serial, |token| token.token_type = TokenType::Spass);
    }
    for (may_list, named, end) in [(true, 20, " and 5 more."), (false, 0, ": 25 in total.")] {
        let findings = check_tokens(&state, may_list);
        let [finding] = &findings[..] else { panic!("{findings:?}") };
        assert_eq!(finding.names.len(), named);
        assert!(finding.message.to_string().ends_with(end), "{finding:?}");
    }
    let mut cached = check_tokens(&state, true).remove(0);
    cached.redact();
    assert!(cached.names.is_empty() && cached.message.to_string().ends_with(": 25 in total."), "{cached:?}");
}

/// Returns noon on the given day. The checks run at noon on day 100.
const fn day(number: u64) -> Option<UnixMillis> {
    Some(UnixMillis::from_seconds(number * 86_400 + 43_200))
}

#[test]
fn transport_certificates_backups_and_voters_are_checked() {
    let node = |id| NodeFacts {
        id,
        is_voter: true,
        is_reachable: true,
        url: "https://otp.example.com".to_owned(),
        certificates: CertificateExpiry { ca: day(3000), node: day(800), https: day(130) },
        https_issuer: None,
        shared_keys: [("http.trusted_proxies".to_owned(), "1a".to_owned())].into(),
        key_file: Some(KeyFileState::Plain),
        audit_problem: None,
    };
    let nodes = vec![node(1), node(2), node(3)];
    let healthy = ClusterFacts {
        now: day(100).unwrap(),
        nodes,
        spare_voters: 1,
        last_backup: day(99),
        backup_nodes: [1, 3].into(),
    };
    type Change = fn(&mut ClusterFacts);
    let cases: [(Change, &str); _] = [
        (|_| {}, ""),
        (|facts| facts.nodes[1].url = "http://otp2.example.com:7480".to_owned(), "plain_http!"),
        (|facts| facts.nodes[1].url = "http://127.0.0.1.example.com".to_owned(), "plain_http!"),
        (|facts| facts.nodes[1].url = "http://[::1]:7480".to_owned(), "plain_http"),
        (|facts| facts.nodes[2].certificates.https = day(129), "https_certificate_expiry"),
        (|facts| facts.nodes[2].certificates.node = day(107), "node_certificate_expiry"),
        (|facts| facts.nodes[2].certificates.node = day(106), "node_certificate_expiry!"),
        (
            |facts| facts.nodes.iter_mut().for_each(|node| node.certificates.ca = day(99)),
            "ca_certificate_expiry!",
        ),
        (|facts| facts.nodes[0].certificates = CertificateExpiry::default(), ""),
        (|facts| facts.nodes[0].key_file = Some(KeyFileState::Unreadable), "key_file_unreadable!"),
        (|facts| facts.nodes[0].key_file = Some(KeyFileState::Wrapped), "key_file_not_wrapped"),
        (|facts| facts.nodes[0].key_file = Some(KeyFileState::AwaitingWrap), "key_file_not_wrapped"),
        (|facts| facts.nodes.iter_mut().for_each(|node| node.key_file = Some(KeyFileState::Wrapped)), ""),
        (|facts| facts.nodes[1].shared_keys.values_mut().for_each(String::clear), "node_settings_differ"),
        (|facts| facts.nodes[0].shared_keys.clear(), ""),
        (|facts| facts.last_backup = day(98), "no_recent_backup"),
        (|facts| facts.backup_nodes = [4].into(), "backup_node_lost"),
        (|facts| facts.backup_nodes = [1, 4].into(), ""),
        (|facts| facts.backup_nodes.clear(), ""),
        (|facts| facts.last_backup = None, "no_recent_backup"),
        (|facts| facts.spare_voters = 0, "no_spare_voter"),
        (|facts| (facts.spare_voters, facts.nodes[2].is_reachable) = (0, false), "no_spare_voter"),
        (|facts| facts.nodes[2].is_reachable = false, "node_unreachable"),
    ];
    for (change, expected) in cases {
        let mut facts = healthy.clone();
        change(&mut facts);
        assert_eq!(codes(&check_cluster(&facts)), expected, "{facts:?}");
    }
}

#[test]
fn reports_counter_resets() {
    let mut state = hardened_state();
    state.set("security.init_resets_counter", "True");
    assert_eq!(finding_codes(&mut state), "init_resets_counter");
}

#[test]
fn reports_grace_periods_and_empty_groups() {
    let mut state = hardened_state();
    state.directory[0].set_groups(&["vpn"]);
    for (group, until, expected) in
        [("vpn", 1, ""), ("gone", 4_000_000_000, "application_grace_period application_group_empty")]
    {
        let application = ApplicationV1 {
            kind: ApplicationKind::Api,
            enabled: true,
            connection: ConnectionV1 { networks: vec!["192.0.2.0/24".into()], ..ConnectionV1::default() },
            realm: "corp".into(),
            groups: vec![GroupV1 { resolver: "staff".into(), id: group.into(), name: group.into() }],
            first_factor: FirstFactor::Password,
            methods: None,
            grace_until: Some(UnixMillis::from_seconds(until)),
            prompts_for_otp: false,
            replies: Vec::new(),
            ..ApplicationV1::linotp(ConnectionV1::default())
        };
        state.put(Key::Application("vpn".into()), Record::application(application));
        assert_eq!(finding_codes(&mut state), expected);
    }
}

#[test]
fn reports_unconnected_applications_and_autoenrollment_under_linotps_rules() {
    let mut state = hardened_state();
    let application = ApplicationV1 {
        kind: ApplicationKind::Radius,
        enabled: true,
        connection: ConnectionV1::default(),
        realm: "corp".into(),
        groups: Vec::new(),
        first_factor: FirstFactor::Password,
        methods: Some(vec![TokenType::Totp]),
        grace_until: None,
        prompts_for_otp: false,
        replies: Vec::new(),
        ..ApplicationV1::linotp(ConnectionV1::default())
    };
    state.put(Key::Application("vpn".into()), Record::application(application));
    assert_eq!(finding_codes(&mut state), "application_without_connection");
    for (method, realm, rejects, expected) in [
        ("totp", "corp", false, true),
        ("sms", "corp", false, false),
        ("totp", "lab", false, false),
        ("totp", "corp", true, false),
    ] {
        add_policy(&mut state, "p", "enrollment", &format!("autoenrollment={method}"), realm);
        if rejects {
            state.reject_unknown_callers();
        }
        let is_reported = finding_codes(&mut state).contains("application_autoenrollment");
        assert_eq!(is_reported, expected, "{method} {realm} {rejects}");
    }
}

#[test]
fn reports_a_push_only_application_without_plain_confirmation() {
    use crate::decide::system::radius_clients::SetRadiusClient;
    let mut state = hardened_state();
    let address = Some(vec!["192.0.2.40".to_owned()]);
    state
        .run(&SetRadiusClient { name: "desktop".to_owned(), address, ..SetRadiusClient::default() })
        .unwrap();
    let application = ApplicationV1 {
        kind: ApplicationKind::Radius,
        enabled: true,
        connection: ConnectionV1 { radius_clients: vec!["desktop".into()], ..ConnectionV1::default() },
        realm: "corp".into(),
        groups: Vec::new(),
        first_factor: FirstFactor::Application,
        methods: Some(vec![TokenType::Push]),
        grace_until: None,
        prompts_for_otp: false,
        replies: Vec::new(),
        ..ApplicationV1::linotp(ConnectionV1::default())
    };
    state.put(Key::Application("desktop".into()), Record::application(application));
    for (mode, client, expected) in
        [("code", "*", true), ("plain", "192.0.2.41", true), ("plain", "192.0.2.40", false)]
    {
        let action = format!("push_confirmation={mode}");
        store(&mut state, "p", PolicyV1 { client: client.into(), ..policy("authentication", &action) });
        assert_eq!(
            finding_codes(&mut state).contains("application_push_confirmation"),
            expected,
            "{mode} {client}"
        );
    }
}
