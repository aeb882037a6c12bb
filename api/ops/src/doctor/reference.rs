//! Generates the manual's list of findings from one example of each.

use std::collections::BTreeSet;

use tessera_api_http::language::Language;
use tessera_core::audit::AuditProblem;
use tessera_core::configuration::fields::ignored_settings::{IgnoredSetting, Reason};
use tessera_core::configuration::fields::proxy::UnusedProxy;
use tessera_core::decide::system::doctor::{
    AffectedTokens, Certificate, Finding, LoginProblem, MemberProblem, PolicyRisk,
};
use tessera_core::decide::system::issuer::IssuerProblem;
use tessera_core::policy::role::Holder;
use tessera_core::record::Channel;
use tessera_core::time::UnixMillis;

use super::{Description, describe};

const INTRODUCTION: &str = "\
<!-- Generated from api/ops/src/doctor/reference.rs. Do not edit; see CONTRIBUTING.md. -->
# Doctor findings

This page lists everything that [`tessera doctor`](../operations/security.md#check-the-cluster) can report, with example
names in the messages and commands. Codes are never renamed, but the wording may change.

Inactive policies are ignored. An active policy is reported even if it applies to only some users, addresses or times.
";

/// A finding, and a note on any conditions that its message does not state.
type Example = (Finding, &'static str);

fn settings() -> Vec<Example> {
    vec![
        (Finding::PassOnUserNotFound, ""),
        (Finding::PassOnUserNoToken, ""),
        (
            Finding::UnreadableSetting {
                key: "remote.verify_ssl_certificate".into(),
                effective: Some("True".into()),
            },
            "See [values](settings.md#values).",
        ),
        (Finding::PublicUrlPath, ""),
    ]
}

fn policies() -> Vec<Example> {
    let policy = |risk, action: &str| Finding::Policy {
        name: "example".into(),
        risk,
        actions: vec![action.into()],
        has_no_other_actions: false,
        shared_resolver: None,
    };
    let shared = "It is serious if the policy names a realm that shares a resolver with another realm, \
        because it then also applies to users whose token is in the other realm.";
    let without_mfa = PolicyRisk::EnrollmentWithoutMfa { new_policy: "selfservice_mfa".into() };
    vec![
        (
            policy(PolicyRisk::Passthru { lists_logins: false }, "passthru"),
            "It is a warning if the policy lists individual logins and names no realm that shares a resolver \
             with another. The action `*` in scope `authentication` includes `passthru`.",
        ),
        (policy(PolicyRisk::PassOnNoToken, "passOnNoToken"), ""),
        (policy(PolicyRisk::AutoassignmentWithoutPassword, "autoassignment_without_password"), ""),
        (policy(PolicyRisk::Autoenrollment, "autoenrollment"), shared),
        (policy(PolicyRisk::SelfservicePassOnNoToken, "mfa_passOnNoToken"), shared),
        (policy(without_mfa, "assign, enrollTOTP"), shared),
        (
            policy(PolicyRisk::StepUpDisabled { has_mfa_login: false }, "fresh_factor"),
            "It is a warning if `mfa_login` is set. Only `fresh_factor=0` is reported.",
        ),
        (policy(PolicyRisk::StaticEnrollment, "enrollPW, enrollSPASS"), ""),
        (policy(PolicyRisk::SharedPairingKey, "partition"), ""),
        (policy(PolicyRisk::NoEffect, "reset"), "See [false values](policy-matching.md#false-values)."),
        (
            policy(PolicyRisk::NondefaultOtpParameters, "totp_hashlib"),
            "A self-service policy sets SHA-256, SHA-512, 8 digits or 60 seconds.",
        ),
    ]
}

fn logins() -> Vec<Example> {
    let examples = [
        (LoginProblem::RealmShutOut { realm: "lab".into(), new_policy: "lab_users".into() }, ""),
        (
            LoginProblem::MatchesNobody { policy: "example".into(), condition: "#memberOf == vpn".into() },
            "Groups are checked in all policies, and logins in those with `authorize`.",
        ),
        (LoginProblem::Unchecked("staff".into()), ""),
        (
            LoginProblem::Namesakes { resolver: "pilot".into(), others: vec!["staff".into()], users: 12 },
            "See [organizations](login-rules.md#organizations). It uses the cached user lists.",
        ),
        (
            LoginProblem::GracePeriod {
                application: "vpn".into(),
                until: UnixMillis::from_seconds(1_900_000_000),
            },
            "",
        ),
        (LoginProblem::EmptyGroup { application: "vpn".into(), group: "sales".into() }, ""),
        (
            LoginProblem::RenamedGroup {
                application: "wiki".into(),
                old: "sales".into(),
                new: "retail".into(),
            },
            "",
        ),
        (LoginProblem::NoConnection("vpn".into()), ""),
        (LoginProblem::Issuer("wiki".into(), IssuerProblem::Missing), ""),
        (
            LoginProblem::Issuer(
                "wiki".into(),
                IssuerProblem::ReusableUserIds("useridresolver.LDAPIdResolver.IdResolver.staff".into()),
            ),
            "",
        ),
        (
            LoginProblem::Issuer(
                "wiki".into(),
                IssuerProblem::Changed {
                    old: "https://otp.example.com".into(),
                    new: "https://login.example.com".into(),
                },
            ),
            "",
        ),
        (LoginProblem::Issuer("wiki".into(), IssuerProblem::PasskeyDomain("example.org".into())), ""),
        (
            LoginProblem::NoOneTapPush("desktop".into()),
            "Applies to RADIUS applications that check the first factor and allow only push.",
        ),
        (LoginProblem::Autoenrollment { application: "vpn".into(), policy: "example".into() }, ""),
    ];
    examples.map(|(problem, note)| (Finding::Login(problem), note)).into()
}

fn administrators() -> Vec<Example> {
    vec![
        (
            Finding::AdminExempt { login: "plugin".into(), policy: "example".into(), is_owner: false },
            "It is serious if the account may change the configuration.",
        ),
        (Finding::NoSpareOwnerToken("olga".into()), ""),
        (
            Finding::RoleHolderGone(Holder::User { resolver: "staff".into(), login: "alice".into() }),
            "Groups are not checked.",
        ),
        (Finding::RoleHoldersUnknown("staff".into()), "Until a role is bound, it follows the login."),
    ]
}

fn tokens() -> Vec<Example> {
    let affected = || AffectedTokens { count: 3, serials: Vec::new() };
    let serials = "The message lists up to 20 serials if you have the `show` permission in all realms.";
    vec![
        (Finding::StaticTokens(affected()), serials),
        (Finding::UnknownOwners(affected()), serials),
        (
            Finding::PasskeysSelfEnrolled("wiki".into()),
            "Once a user has a passkey, adding or removing one takes a passkey.",
        ),
        (Finding::LeaversHalted { planned: 400, assigned: 1000 }, ""),
        (Finding::LeaversSkippedResolver("staff".into()), ""),
        (Finding::InitResetsCounter, ""),
        (Finding::ResolverUnavailable("staff".into()), ""),
        (Finding::UserIdIsDn("staff".into()), ""),
    ]
}

fn connections() -> Vec<Example> {
    let settings = vec![IgnoredSetting { key: "PREFERRED_HTTPLIB".into(), reason: Reason::LinotpOnly }];
    let repeated = "It appears after three failures. A node forgets its share at its next success, or after 15 minutes without a failure.";
    vec![
        (Finding::UnsignedRadius("vpn".into()), "Clients that use TLS are exempt."),
        (
            Finding::PlainHttp { nodes: vec![1], is_loopback: false },
            "It is a warning if `http.url` has a loopback address.",
        ),
        (Finding::IgnoredProviderSettings { channel: Channel::Sms, name: "example".into(), settings }, ""),
        (
            Finding::NoDefaultCountry("example".into()),
            "It applies to Twilio and Vonage. See [phone numbers](phone-numbers.md).",
        ),
        (Finding::InvitationsDelayed(vec![1]), ""),
        (Finding::ProviderFailing("example (sms)".into()), repeated),
        (
            Finding::RadiusClientDropped {
                name: "vpn (192.0.2.1)".into(),
                cause: "the shared secret is wrong".into(),
            },
            repeated,
        ),
        (
            Finding::TokenRequestsFailing { name: "wiki".into(), cause: "wrong client secret".into() },
            repeated,
        ),
        (Finding::SinkFailing("siem".into()), ""),
        (
            Finding::UnusedProxy {
                channel: Channel::Sms,
                name: "example".into(),
                proxy: UnusedProxy { key: "PROXY", error: None },
            },
            "It also appears if an invalid [proxy](outbound.md#proxies) makes sending fail.",
        ),
    ]
}

fn cluster() -> Vec<Example> {
    let expiring = |certificate| Finding::CertificateExpiry {
        certificate,
        nodes: vec![1],
        expires_at: UnixMillis::from_seconds(1_900_000_000),
        days_left: 20,
    };
    let expiry = "It appears 30 days before the [certificate](../operations/certificates.md) expires, \
        and is serious in the last 7 days.";
    vec![
        (expiring(Certificate::Ca), expiry),
        (expiring(Certificate::Https), expiry),
        (
            expiring(Certificate::Node),
            "It appears 30 days before expiry, and is serious in the last 7 days. After `tessera setup`, \
             nodes renew their own certificates, so look in the node's log for why that failed.",
        ),
        (
            Finding::KeysWithoutNode {
                node: 4,
                at: UnixMillis::from_seconds(1_780_000_000),
                client: "192.0.2.7".into(),
                can_still_join: false,
            },
            "A setup token was used. It is a warning for the hour in which the node can join, and ends when \
             you rotate the key. Tessera does not check that you replaced the CA.",
        ),
        (Finding::AuditLog { node: 1, problem: AuditProblem::Unwritable }, ""),
        (Finding::AuditLog { node: 1, problem: AuditProblem::Unreadable }, ""),
        (Finding::AuditLog { node: 1, problem: AuditProblem::Incomplete }, ""),
        (Finding::AuditGap { first: 120, last: 180 }, "It ends when retention passes the gap."),
        (Finding::KeyFileUnreadable(vec![1]), ""),
        (Finding::KeyFileNotWrapped(vec![1]), ""),
        (Finding::NoRecentBackup(Some(UnixMillis::from_seconds(1_780_000_000))), ""),
        (Finding::BackupNodesLost(vec![1]), "For a removed node, it ends with the next verified backup."),
        (
            Finding::NoSpareVoter { voters: 3, unreachable_nodes: vec![2] },
            "If the cluster has fewer than three voters, [add nodes](../operations/nodes.md).",
        ),
        (Finding::NodesUnreachable(vec![4]), ""),
        (Finding::Member { node: 3, problem: MemberProblem::Quarantined }, ""),
        (Finding::Member { node: 3, problem: MemberProblem::Diverged }, ""),
        (Finding::Member { node: 3, problem: MemberProblem::Behind }, ""),
        (Finding::Member { node: 3, problem: MemberProblem::RolledBack }, ""),
        (Finding::Member { node: 3, problem: MemberProblem::AddressUnconfirmed("otp3:7580".into()) }, ""),
        (
            Finding::Member {
                node: 3, problem: MemberProblem::CannotRestart("cluster.key_file: …".into())
            },
            "",
        ),
        (Finding::Member { node: 3, problem: MemberProblem::HttpsFiles("…".into()) }, ""),
        (Finding::Member { node: 3, problem: MemberProblem::Cloned("otp3:7580, copy:7580".into()) }, ""),
        (Finding::HttpsIssuersDiffer { nodes: vec![3], other: 1 }, ""),
        (Finding::NodeKeyDiffers { key: "http.trusted_proxies".into(), nodes: vec![3], other: 1 }, ""),
    ]
}

/// Returns the string literals in `Finding::code`, whose exhaustive match has to name every new finding.
fn all_codes() -> BTreeSet<&'static str> {
    let source = include_str!("../../../../core/src/decide/system/doctor/finding.rs");
    let bodies = source.split("fn code(").skip(1).map(|rest| rest.split_once("\n    }\n").unwrap().0);
    bodies
        .flat_map(|body| body.split('"').skip(1).step_by(2))
        .chain(AuditProblem::ALL.map(AuditProblem::code))
        .collect()
}

fn render((finding, note): &Example) -> String {
    let Description { message, fix, command, .. } = describe(finding, Language::English);
    let severity = format!("**{:?}.** {note}", finding.severity());
    let (code, severity, fix) = (finding.code(), severity.trim_end(), fix.replace('[', r"\["));
    let command = command.map(|line| format!("\n```sh\n{line}\n```\n")).unwrap_or_default();
    format!("\n### `{code}`\n\n> {message}\n\n{severity}\n\n**Fix:** {fix}\n{command}")
}

#[test]
fn doctor_reference_is_current() {
    let mut page = INTRODUCTION.to_owned();
    let mut documented = BTreeSet::new();
    for (title, examples) in [
        ("Settings", settings()),
        ("Logins", logins()),
        ("Policies", policies()),
        ("Administrators", administrators()),
        ("Tokens", tokens()),
        ("Clients and providers", connections()),
        ("Cluster", cluster()),
    ] {
        page.extend(["\n## ", title, "\n"]);
        page.extend(examples.iter().map(render));
        documented.extend(examples.iter().map(|(finding, _)| finding.code()));
    }
    assert_eq!(documented, all_codes(), "every finding needs an example in this file");
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/doctor.md")]
        .assert_eq(&page);
}
