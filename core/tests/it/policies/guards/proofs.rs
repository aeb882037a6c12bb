//! No credential is stronger than the proof that issued it, and a session ends when its proof does.

use std::sync::Arc;

use tessera_core::audit::reason::FailureReason as Reason;
use tessera_core::decide::login::privacyidea::TriggerChallenge;
use tessera_core::decide::oidc::sign_in::{InSignIn, OidcSignIn};
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::selfservice::change_token::Change;
use tessera_core::decide::system::settings::DelConfig;
use tessera_core::decide::tokens::lifecycle::{Assign, SetActive};
use tessera_core::decide::tokens::losttoken::LostToken;
use tessera_core::decision::facts::{Answer, Question, RemoteReply};
use tessera_core::record::{TokenType, UserSession};

use super::applications::assert_reason;
use super::browser_user::{Device, Held, PORTAL_POLICY, two_realms};
use super::forwarding::FORWARD;
use super::single_sign_on::{add_client, authorize, browser_request, has_code};
use super::trust::{by_admin, issue, remove};
use super::*;
use crate::policies::site::{HOTP_CODES, request};

fn share(site: &mut Site, serial: &str) {
    site.state.change_token(serial, |token| token.realms = vec!["r1".into(), "lab".into()]);
}

#[track_caller]
fn assert_too_weak<T>(result: Result<T, Refusal>) {
    let refusal = result.err();
    assert!(matches!(refusal, Some(Refusal::OtherFactorRequired(_))), "{refusal:?}");
}

fn is_open(site: &mut Site, session: &SessionCredential) -> bool {
    site.run_action(session, ShowAccount).is_ok()
}

#[test]
fn an_issued_passkey_replaces_the_password_only_after_both_were_shown() {
    for (is_invited, at_portal) in [(true, false), (false, true)] {
        let mut site = two_realms();
        let mut key = match is_invited {
            true => site.accept_invitation("r1", TokenType::Fido2).unwrap(),
            false => site.issue_device("r1", TokenType::Fido2, "hans").unwrap(),
        };
        for _ in 0..2 {
            assert!(!site.opens_by_passkey("r1", &mut key) && site.portal_by_passkey(&mut key).is_none());
            assert_reason(&site, Reason::PasskeyNeedsPassword);
        }
        assert!(match at_portal {
            true => site.portal_by_password("r1", &mut key).is_some(),
            false => site.opens_by_password("r1", &mut key),
        });
        assert!(site.opens_by_passkey("r1", &mut key) && site.portal_by_passkey(&mut key).is_some());
    }
}

#[test]
fn a_challenge_gives_a_passkey_its_standing_only_if_it_took_the_password() {
    for (mode, pass, has_standing) in
        [("password", Some(PASSWORD), true), ("token_pin", Some(""), false), ("password", None, false)]
    {
        let mut site = two_realms();
        remove(&mut site, "H1");
        site.policy(policy_with_action(&format!("otppin={mode}")));
        let mut key = site.issue_device("r1", TokenType::Fido2, "hans").unwrap();
        let (entry, asked) = match pass {
            Some(pass) => (EntryPoint::Validate, site.verdict("hans", pass)),
            None => (EntryPoint::Plugin, site.by_desk("r1", &TriggerChallenge(request("hans", ""))).unwrap()),
        };
        assert!(site.answer_at(entry, asked, &mut key), "{mode} {pass:?}");
        assert_eq!(site.opens_by_passkey("r1", &mut key), has_standing, "{mode} {pass:?}");
    }
}

#[test]
fn a_passkey_from_a_session_with_the_password_works_alone_until_it_changes_hands() {
    let mut site = two_realms();
    let mut app = site.issue_device("r1", TokenType::Totp, "hans").unwrap();
    let session = site.portal_by_password("r1", &mut app).unwrap();
    let mut key = site.enroll_in(&session, TokenType::Fido2, None).unwrap();
    assert!(site.opens_by_passkey("r1", &mut key));
    by_admin(
        &mut site,
        &Assign { serials: vec![key.serial.clone()], user: UserParams::login("eva"), pin: None },
    );
    assert!(!site.opens_by_passkey("r1", &mut key));
    assert_reason(&site, Reason::PasskeyNeedsPassword);
}

#[test]
fn after_the_upgrade_a_passkey_from_a_link_needs_the_password_once() {
    let mut site = two_realms();
    let mut key = site.accept_invitation("r1", TokenType::Fido2).unwrap();
    assert!(site.opens_by_password("r1", &mut key));
    site.state.change_token(&key.serial, |token| assert!(token.info.remove("password_shown").is_some()));
    assert_eq!([(); 2].map(|()| site.convert("passkey-standing")), [1, 0]);
    assert!(!site.opens_by_passkey("r1", &mut key));
    assert!(site.opens_by_password("r1", &mut key) && site.opens_by_passkey("r1", &mut key));
}

/// Without passwords, a realm's help desk can sign in to that realm, but to no other.
#[test]
fn a_session_reaches_only_the_realms_of_its_token_even_after_revoking_it() {
    let mut site = two_realms();
    share(&mut site, "H1");
    site.policy(policy_with_action("fido2_without_password").realm("lab"));
    let mut key = site.issue_device("lab", TokenType::Fido2, "hans").unwrap();
    assert!(site.opens_by_passkey("lab", &mut key));
    let session = site.portal_by_passkey(&mut key).unwrap();
    assert_eq!(site.change_in(&session, &key.serial, Change::Disable), Ok(true));
    assert_too_weak(site.enroll_in(&session, TokenType::Fido2, Some("H1")));
    assert_too_weak(site.change_in(&session, "H1", Change::Delete));
    assert_too_weak(site.change_in(&session, "H1", Change::Unassign(None)));
    assert_too_weak(site.change_in(&session, "H1", Change::Reset));
    assert!(site.begin(&session, "fido2", Some(&key.serial)).is_ok());
    remove(&mut site, &key.serial);
    assert!(!is_open(&mut site, &session));
}

#[test]
fn a_user_who_blocks_a_shared_token_can_replace_it() {
    let mut site = two_realms();
    let mut old = site.issue_device("r1", TokenType::Totp, "hans").unwrap();
    share(&mut site, &old.serial);
    let session = site.portal_by_password("lab", &mut old).unwrap();
    site.enroll_in(&session, TokenType::Fido2, None).unwrap();
    assert_eq!(site.change_in(&session, &old.serial, Change::Block), Ok(true));
    let mut new = site.enroll_in(&session, TokenType::Totp, Some(&old.serial)).unwrap();
    assert!(site.opens_by_password("r1", &mut new) && site.opens_by_password("lab", &mut new));
}

#[test]
fn a_block_in_one_realm_cannot_be_undone_in_another() {
    let mut site = two_realms();
    share(&mut site, "H1");
    let mut app = site.issue_device("lab", TokenType::Totp, "hans").unwrap();
    let forward =
        Init { forward_serial: Some(app.serial.clone()), ..device_init_request("forward", "F1", "r1") };
    by_admin(&mut site, &forward);
    let selection = Selection { user: UserParams::login("hans@r1"), ..Selection::default() };
    by_admin(&mut site, &SetActive { selection, active: false });
    let session = site.portal_by_password("lab", &mut app).unwrap();
    assert_too_weak(site.enroll_in(&session, TokenType::Totp, Some("H1")));
    assert_too_weak(site.change_in(&session, "H1", Change::Enable));
    assert_too_weak(site.change_in(&session, "H1", Change::Delete));
}

#[test]
fn a_replacement_counts_for_an_administrator_only_if_the_session_token_does() {
    for uses_issued_token in [false, true] {
        let mut site = two_realms();
        site.state.add_realm(ADMIN_REALM, &["res1"]);
        let mut issued = site.issue_device("r1", TokenType::Totp, "hans").unwrap();
        let session = site.portal_by_password("r1", &mut issued).unwrap();
        let mut own = site.enroll_in(&session, TokenType::Totp, None).unwrap();
        for held in [&issued, &own] {
            site.state.change_token(&held.serial, |token| token.realms.push(ADMIN_REALM.into()));
        }
        assert!(site.opens_admin_ui(&issued) && !site.opens_admin_ui(&own));
        let serial = issued.serial.clone();
        let shown = if uses_issued_token { &mut issued } else { &mut own };
        let session = site.portal_by_password("r1", shown).unwrap();
        let mut new = site.enroll_in(&session, TokenType::Totp, Some(&serial)).unwrap();
        assert!(site.opens_by_password("r1", &mut new));
        assert_eq!(site.opens_admin_ui(&new), uses_issued_token);
    }
}

#[test]
fn where_passkeys_are_demanded_only_the_first_comes_from_another_method() {
    let mut site = two_realms();
    add_client(&mut site, "vault", "r1", Some(vec![TokenType::Fido2]));
    site.state.set("selfservice.url", "https://portal.example.org");
    let mut app = site.issue_device("r1", TokenType::Totp, "hans").unwrap();
    let session = site.portal_by_password("r1", &mut app).unwrap();
    let mut first = site.enroll_in(&session, TokenType::Fido2, None).unwrap();
    let session = site.portal_by_password("r1", &mut app).unwrap();
    assert_too_weak(site.enroll_in(&session, TokenType::Fido2, None));
    assert_too_weak(site.enroll_in(&session, TokenType::Totp, Some(&first.serial)));
    assert_too_weak(site.change_in(&session, &first.serial, Change::Delete));
    assert!(site.enroll_in(&session, TokenType::Totp, None).is_ok());

    let session = site.portal_by_passkey(&mut first).unwrap();
    let second = site.enroll_in(&session, TokenType::Fido2, Some(&first.serial)).unwrap();
    let session = site.portal_by_password("r1", &mut app).unwrap();
    assert_eq!(site.change_in(&session, &second.serial, Change::Disable), Ok(true));
    assert_too_weak(site.enroll_in(&session, TokenType::Fido2, None));
    let mut invited = site.accept_invitation("r1", TokenType::Fido2).unwrap();
    assert!(site.opens_by_password("vault", &mut invited));
}

#[test]
fn a_static_password_enrolls_a_second_factor_only_if_it_was_issued_for_that() {
    let mut site = two_realms();
    issue(&mut site, "STATIC", "r1");
    let mut fixed = Held { serial: "STATIC".to_owned(), device: Device::Password("STATIC") };
    let session = site.portal_by_password("r1", &mut fixed).unwrap();
    assert_too_weak(site.change_in(&session, "H1", Change::Delete));
    assert_too_weak(site.change_in(&session, "STATIC", Change::Delete));
    // An app that no application accepts could add one that they do.
    for methods in [None, Some(vec![TokenType::Sms])] {
        add_client(&mut site, "r1", "r1", methods);
        assert_too_weak(site.enroll_in(&session, TokenType::Totp, None));
    }

    let temporary = by_admin(&mut site, &LostToken { serial: Some("H1".to_owned()), ..LostToken::default() });
    let (session, _) =
        site.start_sign_in(SessionKind::Portal, "hans", temporary.password.expose(), false).unwrap();
    assert!(site.enroll_in(&session, TokenType::Totp, None).is_ok());
}

#[test]
fn another_server_cannot_open_the_portal_with_the_password_twice() {
    for (kind, is_one_form) in [(SessionKind::Portal, false), (SessionKind::Userservice, true)] {
        for (code, is_accepted) in [(PASSWORD, false), ("1234755224", true)] {
            let mut site = two_realms();
            // Removing the token would stop the forwarding.
            site.state.delete(Key::Token("H1".into()));
            site.policy(policy_with_action(FORWARD));
            let attempt = |site: &mut Site| {
                if is_one_form {
                    return site.start_sign_in(kind, "hans", code, true).is_some();
                }
                let (mut session, _) = site.start_sign_in(kind, "hans", "", false).unwrap();
                site.step(&mut session, VerifyStep::Answer(code.into()), None, None).accepted
            };
            assert!(!attempt(&mut site), "the server has not answered yet");
            let asked =
                site.state.questions.iter().rfind(|asked| matches!(asked, Question::ForwardLogin { .. }));
            site.state.answers = vec![(asked.unwrap().clone(), Answer::Remote(RemoteReply::Accepted))];
            assert_eq!(attempt(&mut site), is_accepted, "{kind:?} {code}");
        }
    }
}

#[test]
fn a_password_manages_all_tokens_where_the_operator_asks_for_no_factor() {
    let mut site = two_realms();
    share(&mut site, "H1");
    site.allow(&PORTAL_POLICY.replace("mfa_login", "fresh_factor=0"));
    let session = site.sign_in(SessionKind::Userservice, "hans");
    assert_eq!(site.change_in(&session, "H1", Change::Delete), Ok(true));
}

#[test]
fn a_session_without_a_proof_asks_again_before_a_change() {
    let mut site = two_realms();
    let mut app = site.issue_device("r1", TokenType::Totp, "hans").unwrap();
    share(&mut site, "H1");
    let mut session = site.portal_by_password("r1", &mut app).unwrap();
    assert!(site.begin(&session, "totp", None).is_ok());
    assert_too_weak(site.change_in(&session, "H1", Change::Delete));
    let owner = site.state.token("H1").owner.clone().unwrap();
    let (_, keys) = site.state.index(&tessera_core::record::IndexKey::SessionsOfOwner(owner));
    let stored = site.state.record(&keys[0]).unwrap().record.into_session();
    let Some((UserSession::SelfService(record), Some(_))) = stored else { panic!("{stored:?}") };
    site.state.put(keys[0].clone(), Record::Session(record));

    assert!(is_open(&mut site, &session));
    assert_eq!(site.begin(&session, "totp", None).err(), Some(Refusal::StepUpRequired));
    assert!(site.step(&mut session, VerifyStep::Answer(HOTP_CODES[0].into()), Some("H1"), None).accepted);
    assert_eq!(site.change_in(&session, "H1", Change::Delete), Ok(true));
}

#[test]
fn what_the_directory_ends_stays_ended() {
    type Event = fn(&mut TestState, bool);
    let events: [(Event, bool); 4] = [
        (|state, is_on| state.directory[0].password = if is_on { "new" } else { PASSWORD }.to_owned(), true),
        (|state, is_on| Arc::make_mut(&mut state.directory[0].entry).account.is_disabled = is_on, true),
        (
            |state, is_on| {
                Arc::make_mut(&mut state.directory[0].entry).login = if is_on { "x" } else { "hans" }.into();
            },
            true,
        ),
        (
            |state, is_on| {
                state.unavailable_resolvers = is_on.then(|| TestState::spec("res1")).into_iter().collect();
            },
            false,
        ),
    ];
    for (number, (event, is_final)) in events.into_iter().enumerate() {
        let mut site = two_realms();
        let (portal, _) = site.start_sign_in(SessionKind::Portal, "hans", HOTP_CODES[0], false).unwrap();
        let fields =
            SignInFields { login: "hans".to_owned(), password: PASSWORD.into(), ..SignInFields::default() };
        let first = site.state.run(&OidcSignIn(browser_request("r1", None), Credentials::Password(fields)));
        let pending = browser_request("r1", first.unwrap().unwrap().session.map(|issued| issued.secret));
        let code = VerifyFactor::new(VerifyPurpose::SignIn, VerifyStep::Answer(HOTP_CODES[1].into()), None);
        let cookie = site.state.run(&InSignIn(pending, code)).unwrap().1.session.map(|issued| issued.secret);
        let are_open = |site: &mut Site| {
            let reply = site.state.run(&authorize(browser_request("r1", cookie.clone()))).unwrap();
            [has_code(reply.as_ref().err()), is_open(site, &portal)]
        };
        assert_eq!(are_open(&mut site), [true; 2]);
        event(&mut site.state, true);
        assert_eq!(are_open(&mut site), [false; 2], "event {number}");
        event(&mut site.state, false);
        assert_eq!(are_open(&mut site), [!is_final; 2], "event {number}");
    }
}

#[test]
fn a_disabled_account_loses_its_idle_sessions_too() {
    let mut site = two_realms();
    let [used, idle] = [0, 1].map(|counter| {
        site.start_sign_in(SessionKind::Portal, "hans", HOTP_CODES[counter], false).unwrap().0
    });
    for (is_disabled, session) in [(true, used), (false, idle)] {
        Arc::make_mut(&mut site.state.directory[0].entry).account.is_disabled = is_disabled;
        assert!(!is_open(&mut site, &session));
    }
}

#[test]
fn a_refused_login_ends_the_sessions_of_a_disabled_account() {
    let mut site = two_realms();
    let idle = site.start_sign_in(SessionKind::Portal, "hans", HOTP_CODES[0], false).unwrap().0;
    Arc::make_mut(&mut site.state.directory[0].entry).account.is_disabled = true;
    site.check("hans", "anything", false);
    Arc::make_mut(&mut site.state.directory[0].entry).account.is_disabled = false;
    assert!(!is_open(&mut site, &idle));
}

#[test]
fn a_new_public_url_names_what_depends_on_the_old_one() {
    let mut site = two_realms();
    site.add_phone("r1");
    site.issue_device("r1", TokenType::Fido2, "hans").unwrap();
    site.as_admin("superadmin").create_enrollment_link("eva");
    let (_, warning) = site.state.run(&DelConfig { key: Some("selfservice.url".to_owned()) }).unwrap();
    let expected = "keep serving https://portal.example.org, because these may depend on it: phones: 1, passkeys: 1, open invitations: 1";
    assert!(warning.as_ref().unwrap().contains(expected), "{warning:?}");
}
