//! A token proves identity only in its own realms, and the need for a second factor lasts while tokens, directories and policies change.

use std::sync::Arc;

use tessera_core::context::Request;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decide::tokens::lifecycle::{Assign, Remove, SetActive};
use tessera_core::decide::tokens::ownership::owner_logins::{RecordLogins, tokens_without_login};
use tessera_core::decide::users::resolver::MigrateResolver;
use tessera_core::decision::facts::RemoteReply;
use tessera_core::record::InfoValue;

use super::familiar_networks::{ATTACKER, HOME};
use super::forwarding::FORWARD;
use super::*;
use crate::policies::site::{HOTP_CODES, answer, enrollment_policy, pin_and_otp};

/// Hans is an administrator with a token in r1, and a password obtains a token in `lab`.
pub(super) fn site_with_lab() -> Site {
    let mut site = site();
    site.state.add_realm("lab", &["res1"]);
    site.state.add_realm(ADMIN_REALM, &["res1"]);
    site.policy(policy_with_action("mfa_login").name("admins").realm(ADMIN_REALM));
    site.policy(enrollment_policy("autoenrollment=totp").realm("lab"));
    site
}

pub(super) fn by_admin<R: Request>(site: &mut Site, request: &R) -> R::Reply {
    site.state.now = site.state.now.plus_seconds(1);
    let reply = site.as_admin("superadmin").state.run(request).unwrap();
    site.state.caller.administrator = None;
    reply
}

pub(super) fn remove(site: &mut Site, serial: &str) {
    by_admin(site, &Remove { serials: vec![serial.to_owned()], ..Remove::default() });
}

/// Issues a token whose static password is its serial.
pub(super) fn issue(site: &mut Site, serial: &str, realm: &str) {
    let seed = SeedSource { provided: Some(serial.into()), generate: false };
    by_admin(site, &Init { seed, ..device_init_request("pw", serial, realm) });
}

pub(super) fn signs_in(site: &mut Site, pin: &str, otp: &str) -> bool {
    matches!(site.admin_sign_in("res1", &[pin, otp].concat()), SecondFactorResult::Accepted(..))
}

pub(super) struct StolenToken {
    serial: String,
    url: String,
}

impl StolenToken {
    pub(super) fn enroll(site: &mut Site) -> Self {
        site.state.now = site.state.now.plus_seconds(1);
        let started = site.verdict("hans@lab", PASSWORD);
        let challenge = &started.challenges()[0];
        let token = Self {
            serial: challenge.serial.to_string(),
            url: challenge.enrollment_url().unwrap().to_owned(),
        };
        let code = token.code(site);
        assert!(site.state.run(&answer("hans@lab", &code, &transaction(&started))).unwrap().accepted());
        token
    }

    fn code(&self, site: &mut Site) -> String {
        site.state.now = site.state.now.plus_seconds(30);
        site.code(&self.url)
    }

    pub(super) fn signs_in(&self, site: &mut Site) -> bool {
        let code = self.code(site);
        signs_in(site, PASSWORD, &code)
    }
}

#[test]
fn only_a_token_that_names_the_admin_realm_opens_the_administration() {
    for (realms, opens) in [(&["r1"][..], false), (&[], false), (&["r1", ADMIN_REALM], true)] {
        let mut site = site_with_lab();
        site.state
            .change_token("H1", |token| token.realms = realms.iter().map(|&realm| realm.into()).collect());
        assert!(!matches!(site.admin_sign_in("res1", ""), SecondFactorResult::NotNeeded(_)), "{realms:?}");
        assert_eq!(signs_in(&mut site, PIN, HOTP_CODES[0]), opens, "{realms:?}");
        site.check("hans", &pin_and_otp(1), true);
    }
}

#[test]
fn a_first_token_from_a_password_does_not_open_the_administration() {
    let mut site = site_with_lab();
    remove(&mut site, "H1");
    assert!(!StolenToken::enroll(&mut site).signs_in(&mut site));
}

#[test]
fn a_token_without_realms_does_not_replace_an_administrators_token() {
    let mut site = site_with_lab();
    site.allow(RECOMMENDED_POLICY);
    issue(&mut site, "ADMIN1", "r1");
    site.state.change_token("ADMIN1", |token| token.realms.push(ADMIN_REALM.into()));
    site.state.change_token("H1", |token| token.realms.clear());
    let (session, _) = site.start_sign_in(SessionKind::Portal, "hans", HOTP_CODES[0], false).unwrap();
    assert!(matches!(site.begin(&session, "totp", Some("ADMIN1")), Err(Refusal::OtherFactorRequired(_))));
}

#[test]
fn upgrade_keeps_the_sign_in_with_the_tokens_in_the_realm_of_the_oldest() {
    let mut site = site_with_lab();
    let stolen = StolenToken::enroll(&mut site);
    issue(&mut site, "PHONE2", "r1");
    for serial in ["H1", &stolen.serial, "PHONE2"] {
        site.state.delete(Key::TokenTrust(serial.into()));
    }
    site.state.unavailable_resolvers.insert(TestState::spec("res1"));
    assert_eq!([(); 2].map(|()| site.convert("owner-logins")), [3, 0]);
    site.state.unavailable_resolvers.clear();
    assert_eq!([(); 2].map(|()| site.convert("admin-tokens")), [2, 0]);
    let serials = tokens_without_login(&site.state);
    assert_eq!(serials.len(), 3);
    site.state.run(&RecordLogins { serials, ..RecordLogins::default() }).unwrap();
    assert_eq!(tokens_without_login(&site.state), []);
    assert_eq!([stolen.signs_in(&mut site), signs_in(&mut site, PIN, "PHONE2")], [false, true]);
}

#[test]
fn stolen_token_cannot_replace_one_that_is_valid_elsewhere() {
    let mut site = site_with_lab();
    let stolen = StolenToken::enroll(&mut site);
    site.allow(RECOMMENDED_POLICY);
    site.state.change_token("H1", |token| token.realms = vec!["lab".into(), "r1".into()]);
    let code = stolen.code(&mut site);
    let (session, _) = site.start_sign_in(SessionKind::Portal, "hans@lab", &code, false).unwrap();
    assert!(matches!(site.begin(&session, "totp", Some("H1")), Err(Refusal::OtherFactorRequired(_))));
    site.run_action(&session, ChangeToken { serial: Some(stolen.serial), change: Change::Delete }).unwrap();
    assert!(matches!(site.begin(&session, "totp", Some("H1")), Err(Refusal::OtherFactorRequired(_))));
}

#[test]
fn stolen_token_cannot_remove_one_with_more_realms() {
    for (realms, is_allowed) in [(&["lab"][..], true), (&["lab", "r12"], false), (&[], false)] {
        let mut site = site_with_lab();
        let stolen = StolenToken::enroll(&mut site);
        site.as_admin("superadmin").policy(policy_with_action("*").name("desk").scope("admin").realm("lab"));
        issue(&mut site, "LAB123", "lab");
        site.state.delete(Key::Policy("desk".into()));
        site.allow(RECOMMENDED_POLICY);
        site.state.change_token("LAB123", |token| {
            token.realms = realms.iter().map(|&realm| realm.into()).collect();
        });
        let code = stolen.code(&mut site);
        let (session, _) = site.start_sign_in(SessionKind::Portal, "hans@lab", &code, false).unwrap();
        let result = site
            .run_action(&session, ChangeToken { serial: Some("LAB123".to_owned()), change: Change::Delete });
        assert!(
            matches!((&result, is_allowed), (Ok(true), true) | (Err(Refusal::OtherFactorRequired(_)), false)),
            "{realms:?}: {result:?}"
        );
    }
}

#[test]
fn password_does_not_replace_a_token_on_the_old_server() {
    let mut site = site_with_lab();
    remove(&mut site, "H1");
    let action = format!("{FORWARD}, forward_on_no_token");
    site.policy(policy_with_action(&action).name("old").realm("r1").client("192.0.2.1"));
    site.policy(policy_with_action("passthru")).allow(RECOMMENDED_POLICY);
    for login in ["hans", "hans@r12"] {
        site.check(login, PASSWORD, false);
        assert_eq!(
            site.start_sign_in(SessionKind::Portal, login, "", false).unwrap().1,
            SessionStage::Password
        );
    }
    site.check("max@r2", "pw-max", true);
    let stolen = StolenToken::enroll(&mut site);
    let (mut session, _) = site.start_sign_in(SessionKind::Userservice, "hans", "", false).unwrap();
    let code = VerifyStep::Answer(stolen.code(&mut site).as_str().into());
    assert!(!site.step(&mut session, code, Some(&stolen.serial), None).accepted);
    assert!(!stolen.signs_in(&mut site));
}

#[test]
fn user_of_a_token_on_the_old_server_still_needs_one_after_the_switch() {
    for (pass, is_exempt) in
        [("pin123456", false), ("pinfcniufvgvjturjgvinhebbbertjnihit", false), ("pw-eva", true)]
    {
        let mut site = site();
        site.policy(policy_with_action(FORWARD)).mock_old_server(("eva", "r1"), pass, RemoteReply::Accepted);
        site.check("eva", pass, true)
            .policy(policy_with_action("passthru"))
            .check("eva", "pw-eva", is_exempt);
    }
}

#[test]
fn block_applies_to_a_user_whose_only_token_is_on_the_old_server() {
    let mut site = site();
    site.policy(policy_with_action(FORWARD)).mock_old_server(("eva", "r1"), "x", RemoteReply::Accepted);
    for active in [false, true] {
        let selection = Selection { user: UserParams::login("eva"), ..Selection::default() };
        by_admin(&mut site, &SetActive { selection, active });
        site.check("eva", "x", active);
    }
}

#[test]
fn only_a_deliberate_removal_reopens_the_exemptions() {
    let losses: [fn(&mut Site); 2] = [
        |site| {
            site.state.change_token("H1", |token| {
                token.info.extend([("count_auth_max".into(), InfoValue::Integer(5))]);
            });
            for _ in 0..7 {
                site.check("hans", "wrong", false);
            }
            assert_eq!(site.state.record(&Key::Token("H1".into())), None);
        },
        |site| {
            by_admin(
                site,
                &Assign { serials: vec!["H1".to_owned()], user: UserParams::login("eva"), pin: None },
            );
        },
    ];
    let resets: [fn(&mut Site); 2] = [
        |site| {
            by_admin(site, &Remove { user: UserParams::login("hans"), ..Remove::default() });
        },
        |site| {
            issue(site, "PHONE2", "r1");
            remove(site, "PHONE2");
        },
    ];
    for (lose, reset) in losses.into_iter().zip(resets) {
        let mut site = site();
        site.policy(policy_with_action("delete_on_authentication_exceed, passthru"))
            .allow(RECOMMENDED_POLICY);
        lose(&mut site);
        by_admin(&mut site, &Remove { user: UserParams::login("hans@r12"), ..Remove::default() });
        site.check("hans", PASSWORD, false).check("hans@r12", PASSWORD, false);
        assert_eq!(
            site.start_sign_in(SessionKind::Portal, "hans", "", false).unwrap().1,
            SessionStage::Password
        );
        reset(&mut site);
        site.check("hans", PASSWORD, true);
    }
}

#[test]
fn a_user_with_a_new_id_still_needs_a_factor() {
    for (before, (resolver, after)) in [
        ("uid=anna,ou=sales", ("res1", "uid=anna,ou=it")),
        ("1001", ("res2", "77")),
        ("1001", ("res1", "1002")),
    ] {
        let mut site = site();
        site.policy(policy_with_action("passthru").realm("r12")).state.add_user("res1", "anna", before);
        site.enroll("A1", PIN, "anna", "r12");
        let anna = site.state.directory.last_mut().unwrap();
        (anna.resolver, Arc::make_mut(&mut anna.entry).user_id) = (TestState::spec(resolver), after.into());
        site.check("anna@r12", "anna-password", false);
        remove(&mut site, "A1");
        site.check("anna@r12", "anna-password", true);
    }
}

#[test]
fn name_stays_ambiguous_while_the_namesakes_resolver_is_down() {
    let mut site = site();
    site.state.add_user("res2", "hans", "another-id");
    for login in ["hans", "max"] {
        site.enroll(login, PIN, login, "r2");
        site.state.change_token(login, |token| token.realms = vec!["r12".into()]);
    }
    site.look_up_everywhere("hans").look_up_everywhere("max");
    site.state.unavailable_resolvers.insert(TestState::spec("res1"));
    site.check("hans@r12", &pin_and_otp(0), false).check("max@r12", &pin_and_otp(0), true);
}

/// The silent resolver may be the one that has disabled him.
#[test]
fn session_waits_while_another_resolver_of_the_person_is_down() {
    let mut site = site();
    site.add_user("res2", "hans", &[]);
    remove(&mut site, "H1");
    site.allow(RECOMMENDED_POLICY);
    site.policy(policy_with_action("passOnNoToken"));
    let (session, _) = site.start_sign_in(SessionKind::Portal, "hans@r12", "", false).unwrap();
    let act = |site: &mut Site| {
        site.run_action(&session, ChangeToken { serial: Some("X".to_owned()), change: Change::Disable })
    };
    let usual = act(&mut site);
    assert!(!matches!(usual, Err(Refusal::NoSession | Refusal::Unavailable(_))), "{usual:?}");
    site.state.unavailable_resolvers.insert(TestState::spec("res2"));
    assert!(matches!(act(&mut site), Err(Refusal::Unavailable(_))));
    site.state.unavailable_resolvers.clear();
    assert_eq!(act(&mut site), usual);
}

#[test]
fn password_session_ends_when_the_user_gets_a_factor() {
    let mut site = site();
    remove(&mut site, "H1");
    site.allow(RECOMMENDED_POLICY);
    let (session, stage) = site.start_sign_in(SessionKind::Portal, "hans", "", false).unwrap();
    issue(&mut site, "PHONE2", "r1");
    let disable = ChangeToken { serial: Some("PHONE2".to_owned()), change: Change::Disable };
    assert_eq!(
        (stage, site.run_action(&session, disable)),
        (SessionStage::Complete, Err(Refusal::NoSession))
    );
}

#[test]
fn assignment_in_another_realm_does_not_reopen_the_first() {
    let mut site = site();
    site.policy(policy_with_action("passthru").realm("r1"));
    by_admin(
        &mut site,
        &Assign { serials: vec!["H1".to_owned()], user: UserParams::login("hans@r12"), pin: None },
    );
    assert_eq!(site.state.token("H1").realms, ["r12".into()]);
    site.check("hans", PASSWORD, false);
    by_admin(&mut site, &Remove { user: UserParams::login("hans"), ..Remove::default() });
    site.check("hans", PASSWORD, true);
}

#[test]
fn need_for_a_factor_survives_renaming_the_resolver_and_the_user() {
    let mut site = site();
    site.policy(policy_with_action("passOnNoToken")).state.add_user("res1", "anna", "1001");
    site.enroll("A1", PIN, "anna", "r1");
    by_admin(
        &mut site,
        &Assign { serials: vec!["A1".to_owned()], user: UserParams::login("hans"), pin: None },
    );
    site.as_admin("superadmin").rename_resolver("res1", "staff").state.caller.administrator = None;
    site.state.directory.retain(|user| user.entry.login != "anna");
    site.state.add_user("staff", "anne", "1001");
    site.check("anne", "x", false).check("eva", "x", true);
}

/// Anna has a token in r1, whose users need none. She also has an account in the resolver `new`, which no realm uses.
fn site_before_a_move(new_id: &str) -> Site {
    let mut site = site();
    site.state.add_realm("unused", &["new"]);
    site.state.delete(Key::Realm("unused".into()));
    site.policy(policy_with_action("passOnNoToken").realm("r1"));
    site.state.add_user("res1", "anna", "1001");
    site.state.add_user("new", "anna", new_id);
    site.enroll("A1", PIN, "anna", "r1");
    site
}

fn rename_anna(site: &mut Site) {
    for user in site.state.directory.iter_mut().filter(|user| user.entry.login == "anna") {
        Arc::make_mut(&mut user.entry).login = "anne".to_owned();
    }
}

fn move_tokens(site: &mut Site) {
    by_admin(site, &MigrateResolver { from: Some("res1".to_owned()), to: Some("new".to_owned()) });
}

#[test]
fn moving_tokens_exempts_no_renamed_user() {
    for (new_id, has_lost_token) in [("1001", false), ("7", false), ("1001", true), ("7", true)] {
        let mut site = site_before_a_move(new_id);
        if has_lost_token {
            by_admin(
                &mut site,
                &Assign { serials: vec!["A1".to_owned()], user: UserParams::login("hans"), pin: None },
            );
        }
        rename_anna(&mut site);
        move_tokens(&mut site);
        site.check("anne", "x", false).check("eva", "x", true);
    }
    let mut site = site_before_a_move("1001");
    move_tokens(&mut site);
    rename_anna(&mut site);
    site.check("anne", "x", false);
}

#[test]
fn moving_tokens_exempts_no_one_in_realms_that_they_do_not_name() {
    for (new_id, has_realm) in [("1001", false), ("7", false), ("1001", true), ("7", true)] {
        let mut site = site_before_a_move(new_id);
        site.policy(policy_with_action("passOnNoToken").name("everywhere"));
        site.state.change_token("A1", |token| token.realms.retain(|_| has_realm));
        move_tokens(&mut site);
        site.check("anna", "x", false).check("anna@r12", "x", false).check("eva@r12", "x", true);
        site.state.add_realm("later", &["new"]);
        site.check("anna@later", &[PIN, HOTP_CODES[0]].concat(), !has_realm);
    }
}

/// The `anna` with ID 1001 in `res1` has lost her token and is gone. An `anna` in `resolver` has the token `A2`.
fn site_with_second_anna(resolver: &str) -> Site {
    let mut site = site();
    site.policy(policy_with_action("passOnNoToken")).state.add_user("res1", "anna", "1001");
    site.enroll("A1", PIN, "anna", "r12");
    by_admin(
        &mut site,
        &Assign { serials: vec!["A1".to_owned()], user: UserParams::login("hans"), pin: None },
    );
    site.state.directory.retain(|user| user.entry.login != "anna");
    site.state.add_user(resolver, "anna", "1002");
    site.enroll("A2", PIN, "anna", "r12");
    site
}

#[test]
fn removal_does_not_exempt_the_previous_holder_of_a_login() {
    for (resolver, is_down) in [("res1", false), ("res2", false), ("res2", true)] {
        let mut site = site_with_second_anna(resolver);
        site.state.add_user("res1", "anne", "1001");
        site.state.unavailable_resolvers.extend(is_down.then(|| TestState::spec("res1")));
        remove(&mut site, "A2");
        site.state.unavailable_resolvers.clear();
        site.check("anne@r12", "x", false).check("anna@r12", "x", true);
    }
}

#[test]
fn removal_exempts_a_user_who_has_moved() {
    let mut site = site_with_second_anna("res2");
    remove(&mut site, "A2");
    site.check("anna@r12", "x", true);
}

#[test]
fn stolen_token_does_not_make_a_network_familiar() {
    let mut site = site_with_lab();
    let code = StolenToken::enroll(&mut site).code(&mut site);
    site.list_gateway();
    assert!(site.log_in_from(ATTACKER, "hans@lab", &[PASSWORD, &code].concat()));
    assert!(site.log_in_from(HOME, "hans", &pin_and_otp(0)));
    assert_eq!(site.familiar_networks(), ["198.51.100.0/24"]);
}
