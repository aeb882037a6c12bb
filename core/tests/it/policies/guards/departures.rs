//! A leaver's tokens never pass to the next holder of the ID.

use std::sync::Arc;

use tessera_core::audit::reason::FailureReason as Reason;
use tessera_core::decide::person::PersonState;
use tessera_core::decide::tokens::lifecycle::{Assign, Remove};
use tessera_core::decide::tokens::show::ShowTokens;
use tessera_core::decide::users::block_user::SetBlocked;
use tessera_core::decide::users::resolver::{ImportUsers, MigrateResolver};
use tessera_core::import::managed_users::ManagedUser;
use tessera_core::record::{RealmV1, ResolverKind, TokenTrustV1, TokenType};
use tessera_core::resolver::resolver_name::spec;

use super::applications::assert_reason;
use super::blocks::set_blocked;
use super::browser_user::two_realms;
use super::person_states::state_of;
use super::trust::by_admin;
use super::*;
use crate::policies::site::{pin_and_otp, request};

pub(super) fn record_departures(site: &mut Site) {
    for batch in site.leavers_plan().departures {
        site.as_job(&batch);
    }
}

pub(super) fn same_as(user: &str, former: &str) -> SetBlocked {
    SetBlocked { user: UserParams::login(user), is_blocked: false, same_as: Some(former.to_owned()) }
}

/// Ida had token `I1`, and the job has seen that she is gone.
fn after_departure(id: &str) -> Site {
    let mut site = site();
    site.state.add_user("res1", "ida", id);
    site.enroll("I1", PIN, "ida", "");
    site.leave_directory("ida");
    record_departures(&mut site);
    site
}

#[test]
fn the_next_holder_of_the_id_gets_no_token() {
    let mut site = after_departure("7");
    assert_eq!(state_of(&mut site, "ida"), PersonState::Departed);
    site.state.add_user("res1", "joe", "7");
    assert_reason(site.check("joe", &pin_and_otp(0), false), Reason::TokenSuspended);
    assert_eq!(site.check_s("I1", &pin_and_otp(0)), Ok(false));
    assert_eq!(by_admin(&mut site, &same_as("joe", "ida")).suspended_tokens, ["I1"]);
    site.enroll("J1", "5678", "joe", "");
    site.check("joe", &pin_and_otp(0), false).check("joe", "5678755224", true);
}

#[test]
fn a_user_who_returns_is_recognized_unless_the_id_is_a_name() {
    let uuid = "0f8fad5b-d9cb-469f-a165-70867728950e";
    for (id, login, is_back) in [
        ("7", "ida", true),
        (uuid, "ida.new", true),
        ("uid=ida,dc=example", "ida", false),
        ("ida", "ida", false),
    ] {
        let mut site = after_departure(id);
        site.state.add_user("res1", login, id);
        site.check(login, &pin_and_otp(0), is_back);
        assert_eq!(by_admin(&mut site, &same_as(login, "ida")).resumed_tokens.is_empty(), is_back, "{id}");
        site.check(login, &pin_and_otp(1), true);
    }
}

#[test]
fn a_suspended_token_can_be_given_to_someone_else() {
    let mut site = after_departure("7");
    let (serials, pin) = (vec!["I1".to_owned()], Some(PIN.into()));
    by_admin(&mut site, &Assign { serials, user: UserParams::login("eva"), pin });
    site.check("eva", &pin_and_otp(0), true);
}

#[test]
fn an_outage_or_an_empty_listing_suspends_nothing() {
    for is_down in [true, false] {
        let mut site = site();
        site.state.add_user("res1", "ida", "ida");
        site.enroll("I1", PIN, "ida", "");
        let users = std::mem::take(&mut site.state.directory);
        site.state.unavailable_resolvers.extend(is_down.then(|| TestState::spec("res1")));
        record_departures(&mut site);
        site.state.directory = users;
        site.state.unavailable_resolvers.clear();
        site.check("ida", &pin_and_otp(0), true);
    }
}

/// Imports a user with the ID 7, or none, and makes the resolver answer accordingly.
fn import(site: &mut Site, user: Option<[&str; 3]>) {
    let resolver = spec(ResolverKind::Sql, "people");
    site.state.directory.retain(|user| user.resolver != resolver);
    let users = user.into_iter().map(|[login, givenname, surname]| {
        site.add_user("people", login, &[("givenname", givenname), ("surname", surname)]);
        let added = site.state.directory.last_mut().unwrap();
        (added.resolver, Arc::make_mut(&mut added.entry).user_id) = (resolver.clone(), "7".into());
        let [userid, username, givenname, surname] = ["7", login, givenname, surname].map(str::to_owned);
        ManagedUser { userid, username, givenname, surname, ..ManagedUser::default() }
    });
    let other = ManagedUser { userid: "8".to_owned(), username: "kim".to_owned(), ..ManagedUser::default() };
    let users = users.chain([other]).collect();
    by_admin(site, &ImportUsers { resolver: "people".into(), users, ignores_case: None, dry_run: false });
    site.state.put(Key::Realm("r1".into()), Record::Realm(RealmV1 { resolvers: vec![resolver] }.into()));
}

#[test]
fn an_import_recognizes_a_user_by_login_and_name() {
    let ida = ["ida", "Ida", "Lund"];
    for (has_gap, next, is_same) in [
        (true, ida, true),
        (true, ["ida", "Ida", "Berg"], false),
        (true, ["joe", "Ida", "Lund"], false),
        (false, ["ida", "Ida", "Berg"], true),
        (false, ["iberg", "Ida", "Berg"], false),
        (false, ["joe", "Joe", "Berg"], false),
    ] {
        let mut site = site();
        import(&mut site, Some(ida));
        site.enroll("I1", PIN, "ida", "");
        import(&mut site, (!has_gap).then_some(ida));
        import(&mut site, Some(next));
        site.check(next[0], &pin_and_otp(0), is_same);
    }
}

#[test]
fn a_passkey_does_not_sign_in_under_a_new_login() {
    let mut site = two_realms();
    let mut key = site.issue_device("r1", TokenType::Fido2, "hans").unwrap();
    assert!(site.opens_by_password("r1", &mut key) && site.opens_by_passkey("r1", &mut key));
    Arc::make_mut(&mut site.state.directory[0].entry).login = "successor".to_owned();
    assert!(!site.opens_by_passkey("r1", &mut key) && site.portal_by_passkey(&mut key).is_none());
    assert_reason(&site, Reason::TokenSuspended);
}

/// Ida had token `I1`, and nobody has seen that her ID now has this login.
fn after_new_login(id: &str, login: &str) -> Site {
    let mut site = site();
    site.state.add_user("res1", "idä", id);
    site.enroll("I1", PIN, "idä", "");
    site.leave_directory("idä");
    site.state.add_user("res1", login, id);
    site
}

fn suspended(site: &mut Site) -> Vec<String> {
    let page =
        by_admin(site, &ShowTokens { filter: Some("/:suspended:/".to_owned()), ..ShowTokens::default() });
    page.rows.iter().map(|row| row.serial.to_string()).collect()
}

#[test]
fn a_new_login_suspends_the_tokens_until_the_rename_is_confirmed() {
    let mut site = after_new_login("900", "hire");
    site.policy(policy_with_action("passthru"));
    for entry in LOGIN_ENTRY_POINTS {
        assert!(!site.log_in_at(entry, request("hire", &pin_and_otp(0))).accepted());
        assert_reason(&site, Reason::TokenSuspended);
    }
    assert_eq!(site.check_s("I1", &pin_and_otp(0)), Ok(false));
    site.check("hire", "hire-password", false);
    assert_eq!(state_of(&mut site, "hire"), PersonState::Departed);
    assert_eq!(suspended(&mut site), ["I1"]);
    assert_eq!(by_admin(&mut site, &same_as("hire", "Idä")).resumed_tokens, ["I1"]);
    site.check("hire", &pin_and_otp(0), true);
    assert_eq!(suspended(&mut site), [""; 0]);
}

#[test]
fn another_spelling_a_second_login_or_a_permanent_id_suspends_nothing() {
    for (id, login, others) in [
        ("900", "IDÄ", vec![]),
        ("900", "ida\u{308}", vec![]),
        ("900", "first", vec!["first".to_owned(), "Idä".to_owned()]),
        ("0f8fad5b-d9cb-469f-a165-70867728950e", "renamed", vec![]),
    ] {
        let mut site = after_new_login(id, login);
        let entry = Arc::make_mut(&mut site.state.directory.last_mut().unwrap().entry);
        entry.multi_valued.insert("username".to_owned(), others);
        assert_eq!(site.check_s("I1", &pin_and_otp(0)), Ok(true), "{login}");
        site.check(login, &pin_and_otp(1), true);
    }
}

#[test]
fn a_token_whose_login_is_not_recorded_belongs_to_the_first_that_uses_it() {
    for login in [None, Some("".into())] {
        let mut site = after_new_login("900", "joe");
        let record = TokenTrustV1 { login, ..TokenTrustV1::default() };
        site.state.put(Key::TokenTrust("I1".into()), Record::TokenTrust(record.into()));
        site.check("joe", &pin_and_otp(0), true).leave_directory("joe");
        site.state.add_user("res1", "kim", "900");
        site.check("kim", &pin_and_otp(1), false);
    }
}

#[test]
fn a_move_neither_ends_nor_starts_a_suspension() {
    let uuid = "0f8fad5b-d9cb-469f-a165-70867728950e";
    for (old, new, works) in [("900", "7", false), ("900", uuid, false), (uuid, "7", true)] {
        let mut site = after_new_login(old, "hire");
        site.state.add_user("res2", "hire", new);
        by_admin(&mut site, &MigrateResolver { from: Some("res1".to_owned()), to: Some("res2".to_owned()) });
        site.state.add_realm("r1", &["res2"]);
        site.check("hire", &pin_and_otp(0), works);
        by_admin(&mut site, &same_as("hire", "idä"));
        site.check("hire", &pin_and_otp(1), true);
    }
}

#[test]
fn a_recreated_account_stays_enrolled_although_its_old_id_is_reused() {
    let mut site = after_new_login("900", "hire");
    site.policy(policy_with_action("passthru")).state.add_user("res1", "idä", "901");
    site.check("idä", "idä-password", false);
}

#[test]
fn only_naming_the_former_login_confirms_a_rename() {
    let mut site = after_new_login("900", "hire");
    for is_blocked in [false, true, false, false] {
        assert_eq!(set_blocked(&mut site, "hire", is_blocked).resumed_tokens, [""; 0]);
    }
    set_blocked(&mut site, "hire@r12", true);
    assert_eq!(set_blocked(&mut site, "hire", false).suspended_tokens, ["I1"]);
    assert_eq!(by_admin(&mut site, &same_as("hire", "hire")).suspended_tokens, ["I1"]);
    site.check("hire", &pin_and_otp(0), false);

    let mut site = after_departure("ida");
    site.state.add_user("res1", "ida", "ida");
    assert_eq!(set_blocked(&mut site, "ida", false).suspended_tokens, ["I1"]);
}

#[test]
fn resuming_a_token_needs_all_of_its_realms() {
    let mut site = after_new_login("900", "hire");
    site.state.change_token("I1", |token| token.realms = vec!["r1".into(), "r12".into()]);
    let unblock = same_as("hire@r1", "idä");
    assert_eq!(site.by_desk("r1", &unblock).unwrap().suspended_tokens, ["I1"]);
    assert_eq!(site.by_desk("r1, r12", &unblock).unwrap().resumed_tokens, ["I1"]);
}

#[test]
fn nobody_was_renamed_from_a_login_that_still_exists() {
    let mut site = after_new_login("900", "hire");
    site.state.add_user("res1", "idä", "901");
    assert_eq!(by_admin(&mut site, &same_as("hire", "idä")).suspended_tokens, ["I1"]);
    site.check("hire", &pin_and_otp(0), false);
}

#[test]
fn a_forward_tokens_target_does_not_pass_to_someone_else() {
    let mut site = site();
    site.state.add_user("res1", "joe", "7");
    let forward = Init { forward_serial: Some("H1".to_owned()), ..init_request("F1", PIN, "eva", "") };
    by_admin(&mut site, &Init { token_type: Some("forward".to_owned()), ..forward });
    let assign = Assign { serials: vec!["H1".to_owned()], user: UserParams::login("joe"), pin: None };
    assert!(site.state.run(&assign).unwrap_err().to_string().contains("forward token F1"));
    by_admin(&mut site, &Remove { serials: vec!["H1".into()], ..Remove::default() });
    for user in ["joe", ""] {
        let refusal = site.state.run(&init_request("H1", PIN, user, "")).unwrap_err();
        assert!(refusal.to_string().contains("forward token F1"), "{refusal}");
    }
    site.state.change_token("F1", |token| (token.active, token.owner) = (false, None));
    assert!(["joe", ""].iter().all(|user| site.state.run(&init_request("H1", PIN, user, "")).is_err()));
    by_admin(&mut site, &Remove { serials: vec!["F1".into()], ..Remove::default() });
    site.enroll("H1", PIN, "joe", "");
}

#[test]
fn a_forward_token_stops_with_its_target() {
    type Stop = fn(&mut Site);
    fn limit(site: &mut Site, key: &str, value: &str) {
        let value = tessera_core::record::InfoValue::Text(value.into());
        site.state.change_token("I1", |token| _ = token.info.insert(key.into(), value));
    }
    let stops: [(Stop, Reason); 8] = [
        (|site| limit(site, "validity_period_end", "01/01/20 00:00"), Reason::ForwardTargetStopped),
        (|site| limit(site, "validity_period_start", "01/01/60 00:00"), Reason::ForwardTargetStopped),
        (
            |site| {
                limit(site, "count_auth_success_max", "1");
                site.check("eva", &pin_and_otp(1), true);
            },
            Reason::ForwardTargetStopped,
        ),
        (|site| site.state.change_token("I1", |token| token.active = false), Reason::ForwardTargetStopped),
        (|site| _ = set_blocked(site, "ida@r2", true), Reason::ForwardTargetStopped),
        (|site| site.leave_directory("ida"), Reason::ForwardTargetStopped),
        (
            |site| {
                Arc::make_mut(&mut site.state.directory.last_mut().unwrap().entry).login = "hire".to_owned();
            },
            Reason::ForwardTargetStopped,
        ),
        (
            |site| _ = site.state.unavailable_resolvers.insert(TestState::spec("res2")),
            Reason::ResolverUnavailable,
        ),
    ];
    for (stop, reason) in stops {
        let mut site = site();
        site.state.add_user("res2", "ida", "7");
        site.enroll("I1", "5678", "ida", "r2");
        let forward = Init { forward_serial: Some("I1".to_owned()), ..init_request("F1", PIN, "eva", "") };
        by_admin(&mut site, &Init { token_type: Some("forward".to_owned()), ..forward });
        site.check("eva", &pin_and_otp(0), true);
        stop(&mut site);
        assert_reason(site.check("eva", &pin_and_otp(2), false), reason);
        assert_ne!(site.check_s("F1", &pin_and_otp(2)), Ok(true));
        if !site.state.token("I1").active {
            assert_eq!(suspended(&mut site), ["F1"]);
        }
    }
}
