//! Applications and administrators share the portal's steps, and gain nothing by it that their own rules forbid.

use tessera_core::audit::reason::FailureReason as Reason;
use tessera_core::decide::oidc::setup::{FinishSetup, InSetup};
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::selfservice::enroll::EnrollmentStep;
use tessera_core::decide::tokens::enrollment_link::Invite;
use tessera_core::decide::tokens::lifecycle::Remove;
use tessera_core::record::TokenType;

use super::applications::assert_reason;
use super::browser_user::{Held, PORTAL_POLICY, two_realms};
use super::single_sign_on::{add_client, authorize, has_code};
use super::*;
use crate::policies::site::{HOTP_CODES, enrollment_policy};

/// Returns a site at which hans has no token, and whose portal has these actions besides the usual ones.
fn unenrolled(actions: &str) -> Site {
    let mut site = two_realms();
    site.by_desk("*", &Remove { serials: vec!["H1".to_owned()], ..Remove::default() }).unwrap();
    site.allow(&format!("{PORTAL_POLICY}{actions}"));
    site
}

#[test]
fn the_first_use_of_a_new_token_completes_the_sign_in() {
    for method in [TokenType::Totp, TokenType::Fido2] {
        let mut site = unenrolled(", mfa_passOnNoToken");
        let request = site.password_at("r1").unwrap();
        assert!(site.state.run(&FinishSetup(request.clone())).unwrap().exit.is_none());
        let mut held = site.set_up_on_the_way(&request, method).unwrap();
        // The setup has made the sign-in no session of single sign-on, nor of the portal.
        assert!(site.state.run(&authorize(request.clone())).unwrap().is_ok());
        let portal = SessionCredential { kind: SessionKind::Portal, secret: request.cookie.clone().unwrap() };
        assert_eq!(site.run_action(&portal, ShowAccount).err(), Some(Refusal::NoSession));

        assert!(has_code(site.state.run(&FinishSetup(request.clone())).unwrap().exit.as_ref()));
        assert_eq!(site.state.run(&FinishSetup(request)).err(), Some(Refusal::NoSession));
        assert!(site.opens_by_password("r1", &mut held));
        assert_eq!(site.opens_by_passkey("r1", &mut held), method == TokenType::Fido2);
    }
}

#[test]
fn a_password_enrolls_on_the_way_exactly_where_it_does_in_the_portal() {
    let policies =
        ["", "mfa_login, enrollTOTP", "mfa_login, mfa_passOnNoToken", "enrollTOTP", RECOMMENDED_POLICY];
    let mut allowed = Vec::new();
    for (actions, has_token) in policies.into_iter().flat_map(|actions| [(actions, false), (actions, true)]) {
        let new_site = || {
            let mut site = if has_token { two_realms() } else { unenrolled("") };
            site.allow(if actions.is_empty() { "history" } else { actions });
            site
        };
        let mut site = new_site();
        let (session, _) = site.start_sign_in(SessionKind::Portal, "hans", "", false).unwrap();
        let in_portal = site.enroll_in(&session, TokenType::Totp, None).is_ok();
        let mut site = new_site();
        let request = site.password_at("r1").unwrap();
        assert_eq!(
            site.set_up_on_the_way(&request, TokenType::Totp).is_ok(),
            in_portal,
            "{actions} {has_token}"
        );
        allowed.extend(in_portal.then_some((actions, has_token)));
    }
    assert_eq!(allowed, [("enrollTOTP", false), (RECOMMENDED_POLICY, false)]);
}

#[test]
fn a_factor_that_the_application_refuses_only_allows_the_setup() {
    let mut site = two_realms();
    add_client(&mut site, "vault", "r1", Some(vec![TokenType::Fido2]));
    let request = site.password_at("vault").unwrap();
    assert_eq!(site.state.run(&InSetup(request.clone(), ShowAccount)).unwrap().types, [TokenType::Fido2]);
    assert_eq!(site.set_up_on_the_way(&request, TokenType::Fido2).err(), Some(Refusal::StepUpRequired));
    let code = VerifyFactor::new(VerifyPurpose::SignIn, VerifyStep::Answer(HOTP_CODES[0].into()), None);
    assert!(site.state.run(&InSetup(request.clone(), code)).unwrap().accepted);
    assert!(site.state.run(&FinishSetup(request.clone())).unwrap().exit.is_none());
    // A forged form can set up what the portal would, but that opens nothing here.
    site.set_up_on_the_way(&request, TokenType::Totp).unwrap();
    assert!(site.state.run(&FinishSetup(request.clone())).unwrap().exit.is_none());
    assert_reason(&site, Reason::MethodNotAllowed);
    site.set_up_on_the_way(&request, TokenType::Fido2).unwrap();
    assert!(has_code(site.state.run(&FinishSetup(request)).unwrap().exit.as_ref()));
}

#[test]
fn a_setup_ends_when_the_user_gets_a_token_or_takes_too_long() {
    for is_late in [false, true] {
        let mut site = unenrolled(", mfa_passOnNoToken");
        let request = site.password_at("r1").unwrap();
        let params = Box::new(Init { token_type: Some("totp".to_owned()), ..Init::default() });
        let begin = EnrollmentStep::Begin { params, replaces: Vec::new() };
        let new = site.state.run(&InSetup(request.clone(), begin)).unwrap();
        site.wait(1200);
        assert!(site.state.run(&InSetup(request.clone(), ShowAccount)).is_ok());
        if is_late {
            site.wait(600);
        } else {
            site.issue_device("r1", TokenType::Totp, "hans").unwrap();
        }
        let code = site.code(new.otpauth_url.as_ref().unwrap().expose());
        let step = VerifyStep::Answer(code.as_str().into());
        let first_use = VerifyFactor::new(VerifyPurpose::Test, step, Some(new.serial.to_string()));
        assert!(site.state.run(&InSetup(request, first_use)).is_err(), "{is_late}");
    }
}

fn with_administrator() -> Site {
    let mut site = two_realms();
    site.state.add_realm(ADMIN_REALM, &["res1"]);
    site
}

fn add_to_admin_realm(site: &mut Site, serial: &str) {
    site.state.change_token(serial, |token| token.realms.push(ADMIN_REALM.into()));
}

#[test]
fn a_passkey_opens_the_admin_ui_alone_only_after_it_did_with_the_password() {
    let mut site = with_administrator();
    let mut key = site.issue_device("*", TokenType::Fido2, "hans@r1").unwrap();
    add_to_admin_realm(&mut site, &key.serial);
    assert!(site.opens_by_password("r1", &mut key) && site.opens_by_passkey("r1", &mut key));
    assert!(!site.opens_admin_ui_by_passkey(&mut key));
    assert_reason(&site, Reason::PasskeyNeedsPassword);
    assert!(site.opens_by_passkey("r1", &mut key), "the attempt took nothing away");
    assert!(site.opens_admin_page(&mut key));
    assert!(site.opens_by_password("r1", &mut key) && site.opens_admin_ui_by_passkey(&mut key));

    // An application on the same domain must not be able to replay its user's answer.
    site.policy(enrollment_policy("fido2_origins=https://portal.example.org").name("origins"));
    site.state.set("selfservice.url", "https://otp.example.org");
    assert!(site.opens_by_passkey("r1", &mut key) && !site.opens_admin_ui_by_passkey(&mut key));
}

#[test]
fn the_admin_page_asks_for_the_pin_only_of_tokens_that_need_it() {
    let mut site = with_administrator();
    let app = site.issue_device("*", TokenType::Totp, "hans@r1").unwrap();
    let sms = Init { phone: Some("+491701234567".to_owned()), ..device_init_request("sms", "S1", "r1") };
    site.by_desk("*", &Init { pin: Some(PIN.into()), ..sms }).unwrap();
    for serial in ["H1", "S1", &app.serial] {
        add_to_admin_realm(&mut site, serial);
    }
    let methods = |site: &mut Site| {
        let request = site.after_admin_password(None, ShowAccount).unwrap();
        let mut all = Vec::from_iter(
            site.state
                .run(&request)
                .unwrap()
                .0
                .second_factors
                .iter()
                .map(|token| (token.token_type, token.needs_pin)),
        );
        all.sort_unstable();
        all
    };
    assert_eq!(
        methods(&mut site),
        [(TokenType::Hmac, true), (TokenType::Totp, false), (TokenType::Sms, true)]
    );
    let answer = |text: &str| VerifyStep::Answer(text.into());
    assert!(!site.admin_step(answer(HOTP_CODES[0]), "H1", None).accepted);
    assert!(site.admin_step(answer(&format!("{PIN}{}", HOTP_CODES[0])), "H1", None).accepted);
    assert!(site.admin_step(VerifyStep::Challenge, "S1", None).prompt.is_none());
    assert!(site.admin_step(answer(PIN), "S1", None).prompt.unwrap().challenge.is_some());

    // The password is typed once, even if it is the PIN.
    site.policy(policy_with_action("otppin=password").name("pin").realm(ADMIN_REALM));
    assert!(methods(&mut site).iter().all(|(_, needs_pin)| !needs_pin));
    assert!(site.admin_step(answer(HOTP_CODES[1]), "H1", None).accepted);
}

#[test]
fn a_new_phone_replaces_everything_that_was_on_the_old_one() {
    let mut site = two_realms();
    let [mut app, mut key, mut spare]: [Held; 3] = [TokenType::Totp, TokenType::Fido2, TokenType::Fido2]
        .map(|method| site.issue_device("r1", method, "hans").unwrap());
    let session = site.portal_by_password("r1", &mut app).unwrap();
    let params = Box::new(Init { token_type: Some("totp".to_owned()), ..Init::default() });
    let begin = EnrollmentStep::Begin { params, replaces: vec![app.serial.clone(), key.serial.clone()] };

    // Where passkeys are demanded, an app cannot give one up. The user learns that before scanning anything.
    add_client(&mut site, "vault", "r1", Some(vec![TokenType::Fido2]));
    assert!(matches!(site.run_action(&session, begin.clone()), Err(Refusal::OtherFactorRequired(_))));

    let session = site.portal_by_password("r1", &mut key).unwrap();
    let new = site.run_action(&session, begin).unwrap();
    assert!(site.opens_by_password("r1", &mut key));
    assert!(site.finish(&session, &new, None).unwrap());
    let opens = [&mut app, &mut key, &mut spare].map(|held| site.opens_by_password("r1", held));
    assert_eq!(opens, [false, false, true]);
}

#[test]
fn the_sign_in_mentions_an_open_invitation() {
    let mut site = unenrolled("");
    let request = site.password_at("r1").unwrap();
    assert!(!site.state.run(&InSetup(request, ShowAccount)).unwrap().has_invitation);
    let token = Init { user: UserParams::login("hans@r1"), ..Init::default() };
    site.by_desk("r1", &Invite { token, send_email: false }).unwrap();
    let request = site.password_at("r1").unwrap();
    assert!(site.state.run(&InSetup(request, ShowAccount)).unwrap().has_invitation);
}
