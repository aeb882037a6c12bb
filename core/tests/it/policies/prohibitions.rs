//! False values: where they prohibit, where they change nothing, and whether the explanations agree.

use tessera_core::decide::config::{ChangeOptions, GetConfigHistory, RollbackConfig, RollbackTarget};
use tessera_core::decide::diagnosis::{Diagnose, DiagnosisReason};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::decide::system::policy::{DelPolicy, ExplainPolicy, PreviewLostRights, PreviewPolicy};
use tessera_core::decide::tokens::lifecycle::Remove;
use tessera_core::decision::Refusal;
use tessera_core::policy::Scope;
use tessera_core::policy::action_syntax::RawValue;
use tessera_core::policy::condition::client::RequestClient;
use tessera_core::policy::query::Applicability;
use tessera_core::record::SessionStage;

use super::cases;
use super::site::{Site, TestPolicy, pin_and_otp, policy_with_action};
use crate::state::TestState;
use crate::tokens::some_string;

const CLIENT: &str = "127.0.0.1";
const ALLOW: TestPolicy<'_> = policy_with_action("authorize").name("allow").scope("authorization");
const DENY: TestPolicy<'_> = policy_with_action("authorize=false").name("deny").scope("authorization");

/// The user, realm and client of an allowing and of a prohibiting policy, and whether `eva` is admitted.
const CONTESTS: [([&str; 3], [&str; 3], bool); 10] = [
    (["*", "*", "*"], ["eva", "*", "*"], false),
    (["*", "*", "*"], ["*", "*", "*"], false),
    (["e*", "*", "*"], ["res1:", "*", "*"], false),
    (["*", "r1", CLIENT], ["e*", "*", "*"], false),
    (["*", "*", "*"], ["*", "*", CLIENT], false),
    (["eva", "*", "*"], ["*", "r1", CLIENT], true),
    (["*", "r1", "*"], ["*", "*", "*"], true),
    (["*", "*", "*"], ["hans", "*", "*"], true),
    (["*", "*", "*"], ["eva", "r2", "*"], true),
    (["*", "*", "*"], ["eva", "*", "10.0.0.0/8"], true),
];

fn why(site: &mut Site, user: &str, client: &str) -> DiagnosisReason {
    site.state
        .run(&Diagnose { user: UserParams::login(user), client: some_string(client), application: None })
        .unwrap()
        .reason
}

/// Returns whether the preview shows the policy's action as on, before and after saving.
fn preview(site: &mut Site, policy: TestPolicy<'_>, user: &str) -> [bool; 2] {
    let client = RequestClient::parse(CLIENT).unwrap();
    let request = PreviewPolicy { policy: policy.request(), is_new: true, user: user.to_owned(), client };
    let effect = site.state.run(&request).unwrap().effects.remove(0);
    [effect.before, effect.after].map(|value| value == Some(RawValue::On))
}

/// Returns the policies that `policy explain` says count for `eva`.
fn counting(site: &mut Site, scope: &str, action: &str) -> Vec<String> {
    let [scope, action, user, client] = [scope, action, "eva", CLIENT].map(some_string);
    let explained =
        site.state.run(&ExplainPolicy { scope, action, user, client, ..ExplainPolicy::default() });
    let counting =
        explained.unwrap().0.into_iter().filter(|found| found.applicability == Applicability::Applies);
    counting.map(|found| found.policy.name.to_string()).collect()
}

fn password_opens_portal(site: &mut Site) -> bool {
    site.allow("mfa_login");
    let session = site.sign_in(SessionKind::Userservice, "eva");
    site.run_action(&session, ShowAccount).unwrap().stage == SessionStage::Complete
}

fn check_contests(scope: &str, action: &str, is_admitted: impl Fn(&mut Site) -> bool) {
    for (allowed, denied, expected) in CONTESTS {
        let (mut site, prohibition) = (Site::new(), format!("{action}=false"));
        let policy = |name, action, [user, realm, client]: [&'static str; 3]| {
            policy_with_action(action).name(name).scope(scope).user(user).realm(realm).client(client)
        };
        let (deny, case) =
            (policy("deny", prohibition.as_str(), denied), format!("{action} {allowed:?} {denied:?}"));
        site.policy(policy("allow", action, allowed));
        assert_eq!(preview(&mut site, deny, "eva"), [true, expected], "{case}");
        assert_eq!(
            counting(site.policy(deny), scope, action),
            [if expected { "allow" } else { "deny" }],
            "{case}"
        );
        assert_eq!(is_admitted(&mut site), expected, "{case}");
    }
}

#[test]
fn only_a_more_specific_policy_overrides_a_prohibition() {
    check_contests("authorization", "authorize", |site| {
        site.enroll("E1", "1234", "eva", "");
        let is_accepted = site.verdict("eva", &pin_and_otp(0)).accepted();
        assert_eq!(why(site, "eva", CLIENT) == DiagnosisReason::UserForbidden, !is_accepted);
        is_accepted
    });
    check_contests("authentication", "passthru", |site| site.verdict("eva", "pw-eva").accepted());
    check_contests("authentication", "passOnNoToken", |site| site.verdict("eva", "anything").accepted());
    check_contests("selfservice", "mfa_passOnNoToken", password_opens_portal);
}

cases! {
    a_prohibition_needs_no_other_policy_and_consumes_no_otp(site) {
        for action in ["authorize=0", "!authorize", "authorize=False"] {
            site.policy(policy_with_action(action).name("deny").scope("authorization").user("hans"));
            site.check("hans", &pin_and_otp(0), false);
            assert!(site.state.last_audit().info.contains("prohibited by policy deny"));
            assert_eq!(site.check_s("H1", &pin_and_otp(0)), Ok(false));
        }
        site.policy(DENY.inactive()).check("hans", &pin_and_otp(0), true);
    }

    the_preview_shows_that_allowing_some_users_rejects_the_others(site) {
        assert_eq!(preview(&mut site, ALLOW.user("eva"), "hans"), [true, false]);
        assert_eq!(preview(&mut site, DENY.user("eva"), "hans"), [true, true]);
    }

    an_outage_lifts_neither_a_prohibition_nor_an_exclusion(site) {
        for (n, policy) in [DENY.user("res2:"), DENY.user("res2:#left"), ALLOW.user("*, !res2:")].into_iter().enumerate() {
            site.policy(policy.name("only")).state.unavailable_resolvers.insert(TestState::spec("res2"));
            site.check("hans", &pin_and_otp(n), false).state.unavailable_resolvers.clear();
            site.check("hans", &pin_and_otp(n), true);
        }
        site.policy(DENY.name("only").user("max.res2:")).state.unavailable_resolvers.insert(TestState::spec("res2"));
        site.check("hans", &pin_and_otp(3), true);
    }

    without_an_address_why_reports_only_prohibitions_that_apply_everywhere(site) {
        assert_eq!(why(site.policy(DENY.client("10.0.0.0/8")), "hans", ""), DiagnosisReason::Ready);
        assert_eq!(why(site.policy(DENY), "hans", ""), DiagnosisReason::UserForbidden);
        assert_eq!(why(site.policy(ALLOW.client("10.0.0.0/8")), "hans", ""), DiagnosisReason::Ready);
    }

    a_prohibition_overrides_the_setting_for_users_without_a_token(site) {
        site.state.set("PassOnUserNoToken", "True");
        site.policy(policy_with_action("!passOnNoToken").user("eva")).check("eva", "x", false).check("max@r2", "x", true);
    }

    false_does_not_turn_off_the_portals_second_factor(site) {
        site.policy(policy_with_action("mfa_login=false").scope("selfservice").user("eva").client(CLIENT));
        assert!(!password_opens_portal(&mut site));
        assert_eq!(counting(&mut site, "selfservice", "mfa_login"), ["self"]);
    }

    a_wildcard_that_grants_nothing_overrides_no_prohibition(site) {
        for (name, action, user) in [("a", "mfa_passOnNoToken", "*"), ("b", "!mfa_passOnNoToken", "e*"), ("c", "*", "eva")] {
            site.invalid_policy(policy_with_action(action).name(name).scope("selfservice").user(user));
        }
        assert!(!password_opens_portal(&mut site));
    }

    a_false_wildcard_grants_nothing(site) {
        site.policy(policy_with_action("*=false").scope("admin"));
        let user = UserParams::login("hans");
        assert!(matches!(site.state.run(&Diagnose { user: user.clone(), ..Diagnose::default() }), Err(Refusal::NotAllowed(_))));
        assert!(matches!(site.state.run(&Remove { user, ..Remove::default() }), Err(Refusal::NotAllowed(_))));
    }
}

#[test]
fn prohibition_follows_a_renamed_resolver() {
    let mut site = Site::new();
    site.policy(DENY.user("hans.res1:")).enroll("E1", "1234", "eva", "r1");
    site.rename_resolver("res1", "staff").check("hans", &pin_and_otp(0), false).check(
        "eva",
        &pin_and_otp(0),
        true,
    );
}

#[test]
fn barring_every_local_administrator_needs_enforce() {
    let (mut site, deny) = (Site::new(), DENY.realm("linotp_admins"));
    let is_lockout = |refusal: Refusal| refusal.to_string().contains("no local Owner could sign in");
    site.as_admin("helen").as_admin("superadmin");
    site.policy(policy_with_action("read, write").scope("system").user("superadmin"));
    for policy in [deny, deny.client("0.0.0.0/0"), deny.user("superadmin")] {
        assert!(site.set(policy).is_err_and(is_lockout));
    }
    site.policy(DENY).policy(deny.client("10.0.0.0/8"));
    site.policy(ALLOW.realm("linotp_admins").user("superadmin")).policy(deny);
    let delete = |enforce| DelPolicy { name: some_string("allow"), enforce };
    assert!(site.state.run(&delete(false)).is_err_and(is_lockout));
    site.state.run(&delete(true)).unwrap();
}

#[test]
fn allow_list_that_leaves_out_the_caller_gets_a_warning() {
    let (mut site, list) = (Site::new(), ALLOW.realm("linotp_admins"));
    let warns = |site: &mut Site, preview| {
        site.state.run::<PreviewLostRights>(&preview).unwrap().contains_key(&Scope::Authorization)
    };
    site.as_admin("helen").as_admin("superadmin");
    for (policy, expected) in [
        (list.user("nobody"), true),
        (list.user("helen"), true),
        (list.client("10.0.0.0/8"), true),
        (list.user("superadmin"), false),
        (ALLOW.user("eva"), false),
    ] {
        let saved = Some(policy.request());
        assert_eq!(warns(&mut site, PreviewLostRights { saved, ..PreviewLostRights::default() }), expected);
    }
    site.policy(list.name("other").user("nobody")).policy(list.user("superadmin"));
    let deleted = vec!["allow".to_owned()];
    assert!(warns(&mut site, PreviewLostRights { deleted, ..PreviewLostRights::default() }));
    let target = RollbackTarget::Undo(site.state.run(&GetConfigHistory::default()).unwrap().current);
    let report = site.state.run(&RollbackConfig { target, options: ChangeOptions::default() }).unwrap();
    assert!(report.warnings.iter().any(|warning| warning.contains("from signing in")));
}

#[test]
fn restored_prohibition_follows_a_resolver_that_was_renamed_meanwhile() {
    let mut site = Site::new();
    site.policy(DENY.user("hans.res1:"))
        .state
        .run(&DelPolicy { name: some_string("deny"), enforce: false })
        .unwrap();
    let target = RollbackTarget::Undo(site.state.run(&GetConfigHistory::default()).unwrap().current);
    site.rename_resolver("res1", "staff").check("hans", &pin_and_otp(0), true);
    site.state.run(&RollbackConfig { target, options: ChangeOptions::default() }).unwrap();
    site.check("hans", &pin_and_otp(1), false);
}

#[test]
fn an_allow_list_for_administrators_alone_rejects_no_user() {
    for (realm, is_accepted) in [("linotp_admins", true), ("linotp_admins, r2", false)] {
        Site::new().policy(ALLOW.realm(realm).user("superadmin")).check("hans", "1234755224", is_accepted);
    }
}
