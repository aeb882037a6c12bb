//! A block keeps a user out of a realm at every entry point, with or without tokens.

use tessera_core::audit::reason::FailureReason as Reason;
use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decide::tokens::revocation::user::EndSessions;
use tessera_core::decide::users::block_user::{SetBlocked, UserBlock};
use tessera_core::record::TokenType;
use tessera_core::time::UnixMillis;

use super::applications::{application, assert_reason};
use super::browser_user::two_realms;
use super::forwarding::FORWARD;
use super::replaced_resolvers::{move_tokens, old_site, switch};
use super::trust::by_admin;
use super::*;
use crate::policies::site::{HOTP_CODES, answer, enrollment_policy, pin_and_otp, request};

fn block_request(user: &str, is_blocked: bool) -> SetBlocked {
    SetBlocked { user: UserParams::login(user), is_blocked, same_as: None }
}

pub(super) fn set_blocked(site: &mut Site, user: &str, is_blocked: bool) -> UserBlock {
    by_admin(site, &block_request(user, is_blocked))
}

#[test]
fn a_blocked_user_uses_up_no_otp_and_keeps_the_token() {
    for entry in LOGIN_ENTRY_POINTS {
        let mut site = site();
        assert_eq!([true, false], [(); 2].map(|()| set_blocked(&mut site, "hans", true).changed));
        assert!(!site.log_in_at(entry, request("hans", &pin_and_otp(0))).accepted());
        assert_reason(&site, Reason::UserBlocked);
        assert_eq!(site.check_s("H1", &pin_and_otp(0)), Ok(false));
        assert_eq!([true, false], [(); 2].map(|()| set_blocked(&mut site, "hans", false).changed));
        assert!(site.log_in_at(entry, request("hans", &pin_and_otp(0))).accepted());
    }
}

#[test]
fn no_rule_for_users_without_a_token_overrides_a_block() {
    let rules: [fn(&mut Site); 6] = [
        |site| _ = site.policy(policy_with_action("passthru").realm("r1")),
        |site| _ = site.policy(policy_with_action("passOnNoToken")),
        |site| _ = site.policy(enrollment_policy("autoenrollment=totp")),
        |site| _ = site.policy(policy_with_action(FORWARD)),
        |site| site.state.set("PassOnUserNoToken", "True"),
        |site| application(site, "vpn", |vpn| vpn.grace_until = Some(UnixMillis(u64::MAX))),
    ];
    for rule in rules {
        let mut site = site();
        set_blocked(&mut site, "eva", true);
        rule(&mut site);
        assert_reason(site.assert_no_challenge(&request("eva", "pw-eva")), Reason::UserBlocked);
    }
}

#[test]
fn a_block_stops_open_challenges_and_cached_logins() {
    let mut site = site();
    site.policy(policy_with_action("challenge_response=hmac, auth_cache=1h"));
    let id = site.check("hans", &pin_and_otp(0), true).challenge(&request("hans", PIN));
    set_blocked(&mut site, "hans", true);
    assert!(!site.state.run(&answer("hans", &id, HOTP_CODES[1])).unwrap().accepted());
    site.check("hans", &pin_and_otp(0), false);
}

#[test]
fn a_block_closes_every_way_through_the_browser() {
    let mut site = two_realms();
    let mut key = site.issue_device("r1", TokenType::Fido2, "hans").unwrap();
    let session = site.portal_by_password("r1", &mut key).unwrap();
    let (link, _) = site.as_admin("superadmin").create_enrollment_link("hans");
    for is_blocked in [true, false] {
        set_blocked(&mut site, "hans", is_blocked);
        let opens = [
            site.opens_by_passkey("r1", &mut key),
            site.opens_by_password("r1", &mut key),
            site.portal_by_passkey(&mut key).is_some(),
            site.portal_by_password("r1", &mut key).is_some(),
        ];
        assert_eq!(opens, [!is_blocked; 4]);
        assert!(!site.is_valid_session(&session) && !site.is_valid_session(&link));
    }
}

#[test]
fn a_block_covers_one_realm_and_the_admin_sign_in() {
    let mut site = site();
    site.state.add_realm(ADMIN_REALM, &["res1"]);
    site.policy(policy_with_action("passthru"));
    let sign_in = AdminLogin { login: "eva".to_owned(), password: "pw-eva".into() };
    assert!(site.state.run(&sign_in).unwrap().is_some());
    assert_eq!(set_blocked(&mut site, "eva@r1", true).other_realms, ["r12"]);
    site.check("eva", "pw-eva", false).check("eva@r12", "pw-eva", true);
    assert_eq!(site.state.run(&sign_in), Ok(None));
}

#[test]
fn without_a_realm_a_block_covers_all_realms_of_the_user() {
    let mut site = site();
    site.policy(policy_with_action("passthru"));
    for is_blocked in [true, false] {
        let summary = set_blocked(&mut site, "eva", is_blocked);
        assert_eq!((summary.also_realms, summary.other_realms), (vec!["r12".into()], vec![]));
        site.check("eva", "pw-eva", !is_blocked).check("eva@r12", "pw-eva", !is_blocked);
    }
}

#[test]
fn setrealm_leads_around_no_block() {
    for realm in ["r1", "r12"] {
        let mut site = site();
        site.policy(policy_with_action("passthru"));
        site.policy(policy_with_action("setrealm=r12").name("S").scope("authorization").realm("r1"));
        site.check("eva", "pw-eva", true);
        set_blocked(&mut site, &format!("eva@{realm}"), true);
        assert_reason(site.check("eva", "pw-eva", false), Reason::UserBlocked);
    }
}

#[test]
fn setrealm_leads_around_no_block_during_an_outage() {
    let mut site = site();
    site.state.add_user("res2", "eva", "other");
    site.policy(policy_with_action("passOnNoToken").realm("r2"));
    site.policy(policy_with_action("setrealm=r2").name("S").scope("authorization").realm("r1"));
    set_blocked(site.check("eva", "x", true), "eva@r1", true);
    site.state.unavailable_resolvers.insert(TestState::spec("res1"));
    site.check("eva", "x", false);
}

#[test]
fn setrealm_completes_no_challenge_from_before_a_block() {
    let mut site = site();
    site.enroll("H2", PIN, "hans", "r12");
    site.policy(policy_with_action("challenge_response=hmac"));
    site.policy(policy_with_action("setrealm=r12").name("S").scope("authorization").realm("r1"));
    let id = site.challenge(&request("hans", PIN));
    assert!(site.state.run(&answer("hans", HOTP_CODES[0], &id)).unwrap().accepted());
    let id = site.challenge(&request("hans", PIN));
    for is_blocked in [true, false] {
        set_blocked(&mut site, "hans@r1", is_blocked);
        assert!(!site.state.run(&answer("hans", HOTP_CODES[1], &id)).unwrap().accepted());
    }
}

#[test]
fn a_blocked_user_cannot_be_invited() {
    let mut site = two_realms();
    for is_blocked in [true, false] {
        set_blocked(&mut site, "hans@r1", is_blocked);
        assert_eq!(site.accept_invitation("r1", TokenType::Totp).is_err(), is_blocked);
    }
}

#[test]
fn access_can_be_taken_away_during_an_outage() {
    let mut site = site();
    site.allow("history");
    let sessions = ["hans", "eva"].map(|login| site.sign_in(SessionKind::Portal, login));
    site.state.unavailable_resolvers.insert(TestState::spec("res1"));
    assert!(set_blocked(&mut site, "hans@r1", true).changed);
    assert_eq!(by_admin(&mut site, &EndSessions { user: UserParams::login("eva") }).sessions, 1);
    for request in [block_request("nobody@r1", true), block_request("hans@r1", false)] {
        assert!(matches!(site.by_desk("r1", &request), Err(Refusal::Unavailable(_))), "{request:?}");
    }
    site.state.unavailable_resolvers.clear();
    assert!(sessions.iter().all(|session| !site.is_valid_session(session)));
    assert_reason(site.check("hans", &pin_and_otp(0), false), Reason::UserBlocked);
}

#[test]
fn a_block_follows_the_person_and_spares_others() {
    for (keeps_ids, moves_tokens) in [(false, false), (false, true), (true, false), (true, true)] {
        let mut site = old_site(keeps_ids);
        set_blocked(&mut site, "ben@office", true);
        if moves_tokens {
            move_tokens(&mut site, "old", "new");
        }
        switch(&mut site, "office", "new");
        assert_reason(site.check("ben@office", "x", false), Reason::UserBlocked);
        site.check("ben@tenant", "x", true);
        assert!(set_blocked(&mut site, "ben@office", false).changed);
        site.check("ben@office", "x", true);
    }
}

const UUID: &str = "0f8fad5b-d9cb-469f-a165-70867728950e";

/// Ida is blocked in both her realms, and then deleted. Users without a token have a grace period.
fn after_blocking_ida(id: &str) -> Site {
    let mut site = site();
    site.state.add_user("res1", "ida", id);
    for login in ["ida", "ida@r12"] {
        set_blocked(&mut site, login, true);
    }
    site.leave_directory("ida");
    site.policy(policy_with_action("passthru"));
    site
}

#[test]
fn a_block_belongs_to_a_reusable_id_only_with_its_login() {
    for (id, applies) in [("900", false), (UUID, true)] {
        let mut site = after_blocking_ida(id);
        site.state.add_user("res1", "joe", id);
        site.check("joe", "joe-password", false);
        site.enroll("J1", PIN, "joe", "");
        site.check("joe", &pin_and_otp(0), !applies);
        set_blocked(&mut site, "joe", true);
        assert_reason(site.check("joe", &pin_and_otp(1), false), Reason::UserBlocked);
    }
}

#[test]
fn unblocking_a_new_login_changes_neither_other_realms_nor_the_old_login() {
    let mut site = after_blocking_ida("900");
    site.state.add_user("res1", "ida.new", "900");
    assert!(set_blocked(&mut site, "ida.new@r1", false).changed);
    site.check("ida.new", "ida.new-password", true);
    site.check("ida.new@r12", "ida.new-password", false).state.add_user("res1", "ida", "901");
    assert_reason(site.check("ida", "ida-password", false), Reason::UserBlocked);
}

#[test]
fn a_recreated_account_keeps_its_block() {
    for (old, new) in [("900", "901"), (UUID, "1f8fad5b-d9cb-469f-a165-70867728950e")] {
        let mut site = after_blocking_ida(old);
        site.state.add_user("res1", "ida", new);
        assert_reason(site.check("ida", "ida-password", false), Reason::UserBlocked);
        assert!(set_blocked(&mut site, "ida", false).changed);
        site.check("ida", "ida-password", true);
    }
}

#[test]
fn blocking_a_recreated_account_again_covers_its_new_id() {
    let mut site = after_blocking_ida("900");
    site.state.add_user("res1", "ida", "901");
    assert!(set_blocked(&mut site, "ida", true).changed);
    site.leave_directory("ida");
    site.state.add_user("res1", "ida2", "901");
    site.check("ida2", "ida2-password", false);
}

#[test]
fn a_block_stays_with_its_login_whatever_happens_to_the_next_holder_of_the_id() {
    for changes in [&[true][..], &[false], &[true, false]] {
        let mut site = after_blocking_ida("900");
        site.state.add_user("res1", "ida", "901");
        site.state.add_user("res1", "joe", "900");
        for &is_blocked in changes {
            set_blocked(&mut site, "joe@r1", is_blocked);
        }
        site.check("joe", "joe-password", changes.last() == Some(&false));
        assert!(set_blocked(&mut site, "joe@r12", true).changed, "joe was blocked in another realm");
        assert_reason(site.check("ida", "ida-password", false), Reason::UserBlocked);
        assert!(set_blocked(&mut site, "ida", false).changed);
        site.check("ida", "ida-password", true);
    }
}

#[test]
fn a_deleted_user_can_be_unblocked() {
    let mut site = after_blocking_ida("900");
    assert!(set_blocked(&mut site, "ida@r1", false).changed);
    site.state.add_user("res1", "ida", "900");
    site.check("ida", "ida-password", true).check("ida@r12", "ida-password", false);
}

#[test]
fn blocking_needs_the_realm() {
    let mut site = site();
    for is_blocked in [true, false] {
        assert!(site.by_desk("r2", &block_request("eva", is_blocked)).is_err());
        assert!(site.by_desk("r1", &block_request("eva", is_blocked)).unwrap().changed);
    }
    assert!(site.by_desk("r1", &block_request("nobody", true)).is_err());
}
