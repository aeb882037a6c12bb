//! Tests for storing, querying, checking, importing and exporting policies.

use std::fmt::Debug;
use std::sync::Arc;

use tessera_core::decide::system::policy::{
    CheckPolicy, DelPolicy, ExplainPolicy, GetPolicy, GetPolicyDef, ImportPolicy, ListPolicies,
    PolicyCheckResult, SetPolicy, SortBy,
};
use tessera_core::decision::Refusal;
use tessera_core::policy::import_export::export;
use tessera_core::policy::query::{Applicability, Column};
use tessera_core::policy::{Policy, Scope};
use tessera_core::record::{Key, PolicyV1, Record};
use tessera_core::state::StateRead as _;
use tessera_core::state::txn::Outcome;
use tessera_core::user::PolicyName;

use super::cases;
use super::site::{Site, TestPolicy, policy_with_action};
use crate::tokens::some_string;

const WRITER: TestPolicy<'static> = policy_with_action("*").name("W").scope("system").user("superadmin");
const READER: TestPolicy<'static> = policy_with_action("read").name("R").scope("system").user("adminR1");

fn delete(site: &mut Site, name: &str, enforce: bool) -> Result<Vec<String>, Refusal> {
    site.state.run(&DelPolicy { name: Some(name.to_owned()), enforce })
}

fn get(site: &mut Site, request: &GetPolicy) -> Vec<Arc<Policy>> {
    site.state.run(request).unwrap()
}

fn names(policies: &[Arc<Policy>]) -> Vec<&str> {
    policies.iter().map(|policy| policy.name.as_str()).collect()
}

fn all() -> GetPolicy {
    GetPolicy { include_inactive: true, ..GetPolicy::default() }
}

fn import(site: &mut Site, file: &str) -> Result<usize, Refusal> {
    let request = ImportPolicy { file: Some(file.to_owned()), dry_run: false, is_strict: false };
    site.state.run(&request).map(|imported| imported.count())
}

/// Returns the names of the policies `checkPolicy` finds.
fn check(site: &mut Site, [user, realm, scope, action, client]: [&str; 5]) -> Vec<String> {
    let request = CheckPolicy {
        user: some_string(user),
        realm: some_string(realm),
        scope: some_string(scope),
        action: some_string(action),
        client: some_string(client),
    };
    match site.state.run(&request).unwrap() {
        PolicyCheckResult::Policies(policies) => {
            policies.iter().map(|policy| policy.name.to_string()).collect()
        }
        PolicyCheckResult::Unrestricted(scope) => panic!("scope {scope} is not restricted"),
    }
}

fn assert_rejected<T: Debug>(outcome: Result<T, Refusal>, contains: &str) {
    let text = outcome.unwrap_err().to_string();
    assert!(text.contains(contains), "{text}");
}

cases! {
    removing_all_write_access_requires_the_enforce_flag(site) {
        let reader = READER.user("admin");
        assert_rejected(site.set(reader), "lock");
        assert_eq!(site.state.run(&SetPolicy { enforce: true, ..reader.request() }), Ok("R".to_owned()));
    }

    deleting_the_last_write_policy_requires_the_enforce_flag(site) {
        site.policy(WRITER).policy(READER);
        assert!(delete(&mut site, "W", false).is_err());
        assert_eq!(delete(&mut site, "W", true), Ok(vec!["W".to_owned()]));
        site.as_admin("adminR1");
        assert_eq!(names(&get(&mut site, &all())), ["R"]);
    }

    the_only_system_policy_can_be_deleted(site) {
        site.policy(WRITER);
        assert_eq!(delete(&mut site, "W", false), Ok(vec!["W".to_owned()]));
        assert!(get(&mut site, &all()).is_empty());
    }

    last_write_policy_cannot_be_disabled_or_moved(site) {
        site.policy(WRITER).policy(READER);
        assert_rejected(site.set(WRITER.inactive()), "lock");
        assert_rejected(site.set(policy_with_action("*").name("W").scope("admin")), "lock");
    }

    a_system_policy_needs_a_user(site) {
        assert_rejected(site.set(WRITER.user("")), "no user");
        let absent = SetPolicy { user: None, ..WRITER.request() };
        assert_rejected(site.state.run(&absent), "no user");
    }

    names_with_dots_spaces_or_umlauts_are_rejected(site) {
        for name in ["a.b", "a b", "", "ä"] {
            assert!(site.set(policy_with_action("autosms").name(name)).is_err(), "{name}");
        }
        site.policy(policy_with_action("autosms").name("A_9"));
    }

    a_policy_needs_an_action(site) {
        for (scope, action) in [("authentication", ""), ("system", " "), ("admin", "")] {
            assert!(site.set(policy_with_action(action).scope(scope)).is_err(), "{scope}");
        }
    }

    /// Covers new policies only. Stored ones are covered by the policy set's unit tests.
    active_accepts_boolean_words(site) {
        let request = |active: &str| SetPolicy { active: Some(active.to_owned()), ..policy_with_action("otppin=2").request() };
        let spellings = [("1", "755224", true), ("off", "287082", false), ("Yes", "287082", true), ("0", "359152", false)];
        for (active, otp, accepts) in spellings {
            site.state.run(&request(active)).unwrap();
            site.check("hans", otp, accepts);
            assert_eq!(get(&mut site, &GetPolicy::default()).len(), usize::from(accepts), "{active}");
            assert_eq!(names(&get(&mut site, &all())), ["P"]);
        }
        assert_rejected(site.state.run(&request("nein")), "is not a boolean");
    }

    /// The site's clock shows 20:30 on a Saturday.
    time_windows_span_midnight_and_invalid_ones_are_rejected(site) {
        site.policy(policy_with_action("otppin=2").time("* 20-6 * * 6-7 *"));
        site.check("hans", "755224", true);
        assert_eq!(&*get(&mut site, &all())[0].fields.time, "* 20-23,0-6 * * 6,0 *");
        site.policy(policy_with_action("otppin=2").time("* 21-6 * * * *"));
        site.check("hans", "287082", false);
        assert_rejected(site.set(policy_with_action("otppin=2").time("* 25 * * * *")), "time: invalid hour 25");
        let file = "[a]\naction = otppin=2\nscope = authentication\ntime = * * 32 * * *\n";
        assert_rejected(import(&mut site, file), "invalid day of the month 32");
    }

    stored_window_that_never_matches_is_explained(site) {
        site.policy(policy_with_action("otppin=2"));
        let key = Key::Policy(PolicyName::from("P"));
        let Some(Record::Policy(policy)) = site.state.record(&key).map(|slot| slot.record) else { panic!() };
        let old = PolicyV1 { time: "* 20-6 * * * *".into(), ..PolicyV1::clone(&policy) };
        site.state.put(key, Record::Policy(Arc::new(old)));
        site.check("hans", "755224", false);
        let (scope, action) = (some_string("authentication"), some_string("otppin"));
        let (explained, _) = site.state.run(&ExplainPolicy { scope, action, ..ExplainPolicy::default() }).unwrap();
        let Applicability::NeverMatches(reason) = &explained[0].applicability else { panic!("{explained:?}") };
        assert!(reason.contains("convert it to '* 20-23,0-6 * * * *'"), "{reason}");
    }

    policies_are_imported_from_a_file(site) {
        let file = "[a]\naction = otppin=1\nscope = authentication\nclient = None\nrealm = r1\n\
                    [b]\naction = max_count_dpw=3\nscope = gettoken\nuser = \"local:, koelbel\"\n\
                    [c]\naction = enrollHMAC\nscope = selfservice\n[d]\naction = '*'\nscope = admin\n\
                    [e]\naction = *\nscope = system\nuser = superadmin\n[f]\naction = view\nscope = audit\n";
        assert_eq!(import(&mut site, file), Ok(6));
        let policies = get(&mut site, &all());
        assert_eq!(names(&policies), ["a", "b", "c", "d", "e", "f"]);
        assert_eq!((&*policies[0].fields.client, &*policies[1].fields.user), ("*", "local:, koelbel"));
    }

    imported_policy_without_a_realm_applies_to_all(site) {
        let file = "[a]\naction = autosms\nscope = authentication\n\
                    [b]\naction = autosms\nscope = authentication\nrealm = \"\"\n";
        import(&mut site, file).unwrap();
        for policy in get(&mut site, &all()) {
            assert_eq!(&*policy.fields.realm, "*");
        }
    }

    invalid_file_imports_nothing(site) {
        let file = "[a]\naction = autosms\nscope = authentication\n[b]\nscope = authentication\n";
        assert!(import(&mut site, file).is_err());
        let file = "[a]\naction = autosms\nscope = authentication\n[b]\naction = nosuch\nscope = authentication\n";
        assert!(import(&mut site, file).is_err());
        assert!(get(&mut site, &all()).is_empty());
        assert_eq!(site.state.run(&ImportPolicy::default()), Err(Refusal::MissingParameter("file")));
        assert!(import(&mut site, "").is_err());
    }

    exported_policies_can_be_imported_again(site) {
        site.policy(policy_with_action("otppin=1, smstext='say \"x\", y'").name("A").user("hans, *@r2").client("10.0.0.0/8, -10.1.1.1"));
        site.policy(policy_with_action("forward_server=radius://h/?secret=x").name("B").time("* 8-17 * * * *").inactive());
        site.policy(WRITER);
        let before = get(&mut site, &all());
        let file = export(before.iter().map(AsRef::as_ref));
        delete(&mut site, "A, B, W, NOPE", true).unwrap();
        assert!(get(&mut site, &all()).is_empty());
        assert_eq!(import(&mut site, &file), Ok(3));
        for (before, after) in before.iter().zip(get(&mut site, &all())) {
            assert_eq!((&before.name, &before.fields), (&after.name, &after.fields));
        }
    }

    check_policy_respects_user_and_realm(site) {
        site.policy(policy_with_action("*").name("cp1").scope("admin").user("cp1_admin").realm("realm1"));
        assert_eq!(check(&mut site, ["cp1_admin", "realm1", "admin", "initHMAC", ""]), ["cp1"]);
        assert!(check(&mut site, ["cp1_admin", "realm2", "admin", "initHMAC", ""]).is_empty());
        assert!(check(&mut site, ["other", "realm1", "admin", "initHMAC", ""]).is_empty());
    }

    check_policy_finds_the_most_specific_policy(site) {
        site.policy(policy_with_action("maxtoken=3").name("A").scope("enrollment").user("user1").realm("r1"));
        site.policy(policy_with_action("maxtoken=1").name("B").scope("enrollment").user("").realm("r1"));
        assert_eq!(check(&mut site, ["user1", "r1", "enrollment", "maxtoken", ""]), ["A"]);
        assert_eq!(check(&mut site, ["user2", "r1", "enrollment", "maxtoken", ""]), ["B"]);
    }

    check_policy_respects_the_client(site) {
        site.policy(policy_with_action("enrollHMAC, setOTPPIN").name("A").scope("selfservice").user("user1"));
        let b = policy_with_action("enrollHMAC, setOTPPIN, enrollTOTP").name("B").scope("selfservice").user("user1");
        site.policy(b.client("172.16.200.10"));
        site.policy(policy_with_action("enrollHMAC").name("C").scope("selfservice").user(""));
        assert!(check(&mut site, ["user1", "", "selfservice", "enrollTOTP", "192.168.20.1"]).is_empty());
        assert_eq!(check(&mut site, ["user1", "", "selfservice", "enrollTOTP", "172.16.200.10"]), ["B"]);
        assert_eq!(check(&mut site, ["user1", "", "selfservice", "enrollHMAC", "192.168.20.1"]), ["A"]);
    }

    inactive_policies_are_shown_only_on_request(site) {
        site.policy(policy_with_action("autosms").inactive());
        assert!(get(&mut site, &GetPolicy::default()).is_empty());
        assert_eq!(names(&get(&mut site, &all())), ["P"]);
    }

    policies_are_found_by_every_filter(site) {
        site.policy(policy_with_action("otppin=1, autosms").name("A").realm("r1").user("hans, eva"));
        site.policy(policy_with_action("otppin=2").name("B").realm("*"));
        site.policy(policy_with_action("*").name("C").scope("audit").user("root"));
        let none = GetPolicy::default();
        for (request, expected) in [
            (GetPolicy { name: some_string("A,C,NOPE"), ..none.clone() }, vec!["A", "C"]),
            (GetPolicy { scope: some_string("authentication"), ..none.clone() }, vec!["A", "B"]),
            (GetPolicy { scope: some_string("Authentication"), ..none.clone() }, vec![]),
            (GetPolicy { action: some_string("otppin"), ..none.clone() }, vec!["A", "B", "C"]),
            (GetPolicy { action: some_string("otppin=1"), ..none.clone() }, vec!["A", "B", "C"]),
            (GetPolicy { action: some_string("autosms"), ..none.clone() }, vec!["A", "C"]),
            (GetPolicy { realm: some_string("R1"), ..none.clone() }, vec!["A"]),
            (GetPolicy { realm: some_string("r2"), ..none.clone() }, vec!["B", "C"]),
            (GetPolicy { user: some_string(" hans "), ..none.clone() }, vec!["A", "B"]),
            (GetPolicy { user: some_string("eva"), ..none.clone() }, vec!["B"]),
            (GetPolicy { user: some_string("root"), ..none }, vec!["B", "C"]),
        ] {
            assert_eq!(names(&get(&mut site, &request)), expected, "{request:?}");
        }
        for (sort_by, descending, expected) in [
            (SortBy::Name, false, ["A", "B", "C"]),
            (SortBy::Scope, false, ["C", "A", "B"]),
            (SortBy::Realm, true, ["A", "C", "B"]),
        ] {
            let table = ListPolicies { sort_by, descending, ..ListPolicies::default() };
            assert_eq!(names(&site.state.run(&table).unwrap()), expected, "{sort_by:?}");
        }
    }

    missing_parameters_are_reported_in_order(site) {
        let full = policy_with_action("autosms").request();
        for (request, missing) in [
            (SetPolicy { name: None, action: None, ..full.clone() }, "name"),
            (SetPolicy { action: None, scope: None, ..full.clone() }, "action"),
            (SetPolicy { scope: None, realm: None, ..full.clone() }, "scope"),
            (SetPolicy { realm: None, ..full }, "realm"),
        ] {
            assert_eq!(site.state.run(&request), Err(Refusal::MissingParameter(missing)));
        }
        assert_rejected(site.set(policy_with_action("autosms").realm("")), "realm");
        assert_rejected(site.set(policy_with_action("autosms").scope("")), "scope");
        assert_eq!(delete(&mut site, "a b", false), Err(Refusal::InvalidPolicyName("a b".to_owned())));
        assert_eq!(delete(&mut site, "NOPE", false), Ok(vec![]));
        assert!(delete(&mut site, "", false).is_err());
    }

    unparsable_columns_are_refused(site) {
        for policy in [
            policy_with_action("smstext=It's <otp>"),
            policy_with_action("otppin=1, otppin=2"),
            policy_with_action("autosms").client("10.1"),
            policy_with_action("autosms").client("vpn.example.org"),
            policy_with_action("autosms").time("* * * * *"),
            policy_with_action("autosms").user("han[s"),
        ] {
            assert!(site.set(policy).is_err(), "{policy:?}");
        }
        assert!(get(&mut site, &all()).is_empty());
    }

    invalid_actions_are_rejected_unless_they_are_already_stored(site) {
        for action in ["challenge_response=HMAC,TOTP", "support_offline=totp", "smstext=Hello, your otp is <otp>"] {
            assert!(site.set(policy_with_action(action)).is_err(), "{action}");
            site.invalid_policy(policy_with_action(action)).policy(policy_with_action(action).inactive());
        }
    }

    /// Two concurrent deletions must not both commit if together they would lock out all administrators.
    concurrent_deletions_cannot_cause_a_lockout(site) {
        site.policy(WRITER).policy(WRITER.name("W2")).policy(READER);
        let one = site.state.decide(&DelPolicy { name: Some("W".to_owned()), enforce: false });
        let other = site.state.decide(&DelPolicy { name: Some("W2".to_owned()), enforce: false });
        assert!(one.reply.is_ok() && other.reply.is_ok());
        assert!(matches!(site.state.apply(one.txn), Outcome::Committed(_)));
        assert!(matches!(site.state.apply(other.txn), Outcome::Conflict(..)));
        assert!(delete(&mut site, "W2", false).is_err());
    }

    definitions_are_listed_by_scope(site) {
        let definitions = site.state.run(&GetPolicyDef::default()).unwrap();
        assert_eq!(definitions.len(), 14, "all but ocra and ocra2");
        let one = site.state.run(&GetPolicyDef { scope: Some("system".to_owned()) }).unwrap();
        assert_eq!(one[0].0, Scope::System);
        assert_eq!(one[0].1.iter().map(|found| found.name).collect::<Vec<_>>(), ["read", "write"]);
        assert!(site.state.run(&GetPolicyDef { scope: Some("nosuch".to_owned()) }).is_err());
    }

    unrestricted_scope_is_distinguished_from_a_denial(site) {
        let request = CheckPolicy {
            user: some_string("admin"), realm: some_string(""), scope: some_string("system"), action: some_string("write"), client: some_string(""),
        };
        assert!(matches!(site.state.run(&request), Ok(PolicyCheckResult::Unrestricted(Scope::System))));
        site.policy(WRITER);
        assert!(check(&mut site, ["admin", "", "system", "write", ""]).is_empty());
        assert_eq!(check(&mut site, ["superadmin", "", "system", "write", ""]), ["W"]);
        assert!(matches!(site.state.run(&CheckPolicy { client: None, ..request }), Err(Refusal::MissingParameter("client"))));
    }

    /// `ü` is U+00FC, or U+0075 and U+0308 (Unicode Standard Annex 15).
    users_match_in_any_unicode_normalization(site) {
        let (one, two) = ("m\u{fc}ller", "mu\u{308}ller");
        site.policy(WRITER);
        for (stored, asked) in [(one, one), (one, two), (two, one), (two, two)] {
            site.policy(WRITER.name("M").user(stored)).policy(policy_with_action("otppin=1").name("P").user(stored));
            assert_eq!(check(&mut site, [asked, "", "system", "write", ""]), ["M"]);
            assert_eq!(check(&mut site, [asked, "", "authentication", "otppin", ""]), ["P"]);
            let found = get(&mut site, &GetPolicy { user: Some(asked.to_owned()), ..all() });
            assert_eq!(names(&found), ["M", "P"]);
        }
    }

    /// As at login, a local administrator's name is never split at the `@`.
    check_policy_handles_an_admin_login_containing_an_at_sign(site) {
        site.policy(WRITER).policy(WRITER.name("M").user("root")).policy(WRITER.name("N").user("root@adomain"));
        let both = check(&mut site, ["root@adomain", "", "system", "write", ""]);
        assert_eq!(both, ["M", "N"], "no local administrator has this name, so it is split");
        site.as_admin("root@adomain").as_admin("superadmin").policy(WRITER.name("N").user("eva"));
        assert!(check(&mut site, ["root@adomain", "", "system", "write", ""]).is_empty());
        assert_eq!(check(&mut site, ["root", "", "system", "write", ""]), ["M"]);
    }

    every_policy_is_explained(site) {
        site.policy(policy_with_action("otppin=1").name("A").realm("r1"));
        site.policy(policy_with_action("otppin=1").name("B"));
        site.policy(policy_with_action("otppin=1").name("C").client("10.0.0.0/8"));
        site.policy(policy_with_action("otppin=1").name("D").user("eva"));
        site.policy(policy_with_action("otppin=1").name("E").time("* 3 * * * *"));
        site.policy(policy_with_action("otppin=1").name("F").inactive());
        site.policy(policy_with_action("autosms").name("G"));
        let request = ExplainPolicy {
            scope: some_string("authentication"), action: some_string("otppin"), user: some_string("hans"), realm: some_string("R1"),
            client: some_string("192.0.2.1"), draft: None,
        };
        let (explained, _) = site.state.run(&request).unwrap();
        let verdicts: Vec<_> =
            explained.iter().map(|found| (found.policy.name.as_str(), found.applicability.clone())).collect();
        assert_eq!(
            verdicts,
            [
                ("A", Applicability::Applies),
                ("B", Applicability::Overridden(Column::Realm)),
                ("C", Applicability::Mismatch(Column::Client)),
                ("D", Applicability::Mismatch(Column::User)),
                ("E", Applicability::Mismatch(Column::Time)),
                ("F", Applicability::Inactive),
            ]
        );
    }

    /// `webprovisionGOOGLE` is LinOTP's former name for `enrollHMAC`.
    former_selfservice_actions_are_renamed_on_import(site) {
        import(&mut site, "[a]\naction = webprovisionGOOGLE, reset\nscope = selfservice\n").unwrap();
        assert_eq!(&*get(&mut site, &all())[0].fields.action, "enrollHMAC, reset");
    }
}
