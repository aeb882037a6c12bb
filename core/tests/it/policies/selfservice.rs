//! The `selfservice` scope: step-up authentication, owner notifications and PIN rules.

use data_encoding::BASE32_NOPAD;
use ring::hmac;
use tessera_core::decide::enrollment::draft::EnrolledToken;
use tessera_core::decide::login::phone_app::Pair;
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decide::selfservice::enroll::EnrollmentStep;
use tessera_core::decide::selfservice::session::{InSession, SelfServiceAction, SessionCredential};
use tessera_core::decide::selfservice::sign_in::{Credentials, SignIn, SignInFields};
use tessera_core::decide::selfservice::verify_factor::{
    VerifyFactor, VerifyOutcome, VerifyPurpose, VerifyStep,
};
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::decision::Refusal;
use tessera_core::record::{Key, SessionStage};
use tessera_core::state::StateRead as _;
use tessera_core::token::init::{EnrollmentDetail, Init};

use super::cases;
use super::site::{
    HOTP_CODES, Site, answer, init_request, init_request_with_type, policy_with_action, request,
};
use crate::phone::QrPhone;
use crate::state::TestState;
use crate::tokens::some_string;

const ALL: &str =
    "enrollTOTP, enrollTAN, setOTPPIN, verify, resync, reset, disable, enable, delete, unassign";

impl Site {
    /// Unless the actions set `mfa_login`, the password alone signs in.
    pub(super) fn allow(&mut self, action: &str) {
        let action =
            &format!("{action}{}", if action.contains("mfa_login") { "" } else { ", mfa_login=false" });
        self.policy(policy_with_action(action).name("self").scope("selfservice"));
    }

    /// Runs a request without an administrator identity.
    fn as_user<T>(&mut self, run: impl FnOnce(&mut TestState) -> T) -> T {
        let caller = self.state.caller.clone();
        self.state.caller.administrator = None;
        let reply = run(&mut self.state);
        self.state.caller = caller;
        reply
    }

    pub(super) fn sign_in(&mut self, kind: SessionKind, login: &str) -> SessionCredential {
        let typed = SignInFields {
            login: login.to_owned(),
            password: format!("pw-{login}").as_str().into(),
            ..SignInFields::default()
        };
        let result =
            self.as_user(|state| state.run(&SignIn { kind, credentials: Credentials::Password(typed) }));
        SessionCredential { kind, secret: result.unwrap().unwrap().0.secret }
    }

    pub(super) fn run_action<E: SelfServiceAction>(
        &mut self,
        session: &SessionCredential,
        action: E,
    ) -> Result<E::Reply, Refusal> {
        self.as_user(|state| state.run(&InSession(session.clone(), action)))
    }

    fn change(&mut self, session: &SessionCredential, change: Change) -> Result<bool, Refusal> {
        self.run_action(session, ChangeToken { serial: Some("H1".to_owned()), change })
    }

    fn verify(&mut self, session: &SessionCredential, step: VerifyStep, serial: &str) -> VerifyOutcome {
        self.run_action(session, VerifyFactor::new(VerifyPurpose::SignIn, step, Some(serial.to_owned())))
            .unwrap()
    }

    /// Signs in as user `hans` with a password and a second factor.
    pub(super) fn verified_session(&mut self) -> SessionCredential {
        let session = self.sign_in(SessionKind::Portal, "hans");
        assert!(self.verify(&session, VerifyStep::Answer(HOTP_CODES[0].into()), "H1").accepted);
        session
    }

    pub(super) fn begin(
        &mut self,
        session: &SessionCredential,
        token_type: &str,
        replaces: Option<&str>,
    ) -> Result<EnrolledToken, Refusal> {
        let params = Box::new(Init { token_type: Some(token_type.to_owned()), ..Init::default() });
        self.run_action(
            session,
            EnrollmentStep::Begin { params, replaces: Vec::from_iter(replaces.map(str::to_owned)) },
        )
    }

    /// Completes an authenticator app enrollment by submitting its first code.
    pub(super) fn finish(
        &mut self,
        session: &SessionCredential,
        new: &EnrolledToken,
        pin: Option<&str>,
    ) -> Result<bool, Refusal> {
        let code = self.code(new.otpauth_url.as_ref().unwrap().expose());
        let step = VerifyStep::Answer(code.as_str().into());
        let action = VerifyFactor::new(VerifyPurpose::Test, step, some_string(new.serial.as_str()));
        Ok(self.run_action(session, VerifyFactor { pin: pin.map(Into::into), ..action })?.accepted)
    }

    /// Advances the clock by 30 seconds and returns the TOTP code (RFC 6238).
    pub(super) fn code(&mut self, url: &str) -> String {
        self.wait(30);
        let secret = url.split(['?', '&']).find_map(|pair| pair.strip_prefix("secret=")).unwrap();
        let key = hmac::Key::new(
            hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
            &BASE32_NOPAD.decode(secret.as_bytes()).unwrap(),
        );
        let mac = hmac::sign(&key, &(self.state.now.seconds() / 30).to_be_bytes());
        let number =
            u32::from_be_bytes(*mac.as_ref()[usize::from(mac.as_ref()[19] & 15)..].first_chunk().unwrap());
        format!("{:06}", (number & 0x7fff_ffff) % 1_000_000)
    }

    pub(super) fn wait(&mut self, seconds: u64) {
        self.state.now = self.state.now.plus_seconds(seconds);
    }

    pub(super) fn token_exists(&self, serial: &str) -> bool {
        self.state.record(&Key::Token(serial.into())).is_some()
    }
}

cases! {
    password_alone_cannot_change_or_enroll_tokens(site) {
        site.allow(ALL);
        let session = site.sign_in(SessionKind::Portal, "hans");
        let refuses = |site: &mut Site| {
            for change in [Change::Delete, Change::Unassign(None), Change::Reset, Change::Enable, Change::AllPins("9".into())] {
                assert_eq!(site.change(&session, change), Err(Refusal::StepUpRequired));
            }
            assert_eq!(site.begin(&session, "totp", None), Err(Refusal::StepUpRequired));
        };
        refuses(&mut site);
        assert!(site.verify(&session, VerifyStep::Answer(HOTP_CODES[0].into()), "H1").accepted);
        site.wait(300);
        assert_eq!(site.change(&session, Change::Reset), Ok(true));
        site.wait(1);
        refuses(&mut site);
        assert_eq!(site.change(&session, Change::Block), Ok(true), "a lost phone can always be blocked");
        refuses(&mut site);
    }

    fresh_factor_policy_enables_or_disables_step_up(site) {
        for (more, door, is_refused) in [
            ("", SessionKind::Userservice, true),
            (", fresh_factor=0", SessionKind::Userservice, false),
            (", fresh_factor", SessionKind::Userservice, true),
            (", fresh_factor=10m", SessionKind::Userservice, true),
            (", fresh_factor=0", SessionKind::Portal, false),
        ] {
            site.allow(&format!("reset{more}"));
            let session = site.sign_in(door, "hans");
            assert_eq!(site.change(&session, Change::Reset).is_err(), is_refused, "{more}");
        }
    }

    wildcard_grants_nothing_and_specific_policies_only_narrow_the_list(site) {
        site.invalid_policy(policy_with_action("*, mfa_login=false").name("self").scope("selfservice"));
        let session = site.sign_in(SessionKind::Userservice, "hans");
        assert!(matches!(site.change(&session, Change::Reset), Err(Refusal::NotAllowed(_))));
        site.allow("reset, fresh_factor=0");
        site.policy(policy_with_action("history").scope("selfservice").user("hans"));
        assert_eq!(site.run_action(&session, ShowAccount).unwrap().advertised_actions, ["history"]);
        assert_eq!(site.change(&session, Change::Reset), Ok(true));
    }

    session_ends_on_expiry_user_change_or_lost_phone(site) {
        site.allow(ALL);
        site.state.set("selfservice.auth_expiry", "10m");
        let is_over = |site: &mut Site, session: &SessionCredential| site.run_action(session, ShowAccount).err() == Some(Refusal::NoSession);
        let (on_phone, session) = (site.sign_in(SessionKind::Userservice, "hans"), site.sign_in(SessionKind::Portal, "hans"));
        site.change(&session, Change::Block).unwrap();
        site.with_client("10.9.9.9").wait(599);
        assert!(!is_over(&mut site, &session) && is_over(site.with_client("127.0.0.1"), &on_phone));
        site.wait(1);
        assert!(is_over(&mut site, &session));
        let session = site.sign_in(SessionKind::Portal, "hans");
        site.state.unavailable_resolvers.insert(TestState::spec("res1"));
        assert!(!is_over(&mut site, &session), "a resolver outage does not end the session");
        site.state.unavailable_resolvers.clear();
        site.state.directory.clear();
        site.state.add_user("res1", "hans", "a-namesake");
        assert!(is_over(&mut site, &session));
    }

    a_token_is_needed_unless_a_policy_waives_it_by_name(site) {
        for (action, user, is_open) in [
            ("", "", false),
            ("history, verify", "*", false),
            ("mfa_passOnNoToken", "*", false),
            ("mfa_login=false", "eva", false),
            ("mfa_login, fresh_factor=0", "*", false),
            ("mfa_login=false", "hans", true),
            ("fresh_factor=0", "*", true),
        ] {
            if !action.is_empty() {
                site.policy(policy_with_action(action).scope("selfservice").user(user));
            }
            for kind in [SessionKind::Portal, SessionKind::Userservice] {
                let session = site.sign_in(kind, "hans");
                assert_eq!(site.run_action(&session, ShowAccount).unwrap().stage == SessionStage::Complete, is_open, "{action}");
            }
        }
    }

    a_password_session_ends_with_the_policy_that_opened_it(site) {
        for (login, before, after) in [("eva", "mfa_login, mfa_passOnNoToken", "mfa_login"), ("hans", "mfa_login=false", "verify")] {
            site.policy(policy_with_action(&format!("enrollTOTP, {before}")).scope("selfservice"));
            let session = site.sign_in(SessionKind::Portal, login);
            assert_eq!(site.run_action(&session, ShowAccount).unwrap().stage, SessionStage::Complete);
            site.policy(policy_with_action(&format!("enrollTOTP, {after}")).scope("selfservice"));
            assert_eq!(site.begin(&session, "totp", None), Err(Refusal::NoSession), "{login}");
        }
    }

    the_upgrade_keeps_the_password_for_the_users_of_a_policy_without_mfa_login(site) {
        site.enroll("E1", "", "eva", "");
        site.policy(policy_with_action("helpdesk_text=Call").name("text").scope("selfservice"));
        site.policy(policy_with_action("resync").name("old").scope("selfservice").user("hans"));
        site.policy(policy_with_action("history").name("same").scope("selfservice").user("hans"));
        assert_eq!([site.convert("password-sign-in"), site.convert("password-sign-in")], [1, 0]);
        for (login, stage) in [("hans", SessionStage::Complete), ("eva", SessionStage::Password)] {
            let session = site.sign_in(SessionKind::Userservice, login);
            assert_eq!(site.run_action(&session, ShowAccount).unwrap().stage, stage);
        }
        site.state.delete(Key::Policy("old_password".into()));
        site.allow("mfa_login");
        assert_eq!(site.convert("password-sign-in"), 0);
    }

    the_password_does_not_reveal_the_phone_number(site) {
        site.allow("mfa_login");
        let sms = Init { token_type: Some("sms".into()), phone: Some("+49170123456".into()), ..init_request("S1", "5678", "hans", "") };
        site.init(&sms).unwrap();
        let session = site.sign_in(SessionKind::Userservice, "hans");
        let listed = format!("{:?}", site.run_action(&session, ShowAccount).unwrap().tokens);
        assert!(listed.contains("•••56") && !listed.contains("170123456"), "{listed}");
    }

    session_limit_evicts_the_oldest_session(site) {
        site.allow(ALL);
        let sessions = [(); 17].map(|()| {
            site.wait(1);
            site.sign_in(SessionKind::Portal, "hans")
        });
        assert!(site.run_action(&sessions[0], ShowAccount).is_err() && site.run_action(&sessions[1], ShowAccount).is_ok());
    }

    replacement_inherits_the_pin_and_takes_over_on_its_first_code(site) {
        site.allow(ALL);
        site.add_provider("email", "mail");
        site.policy(policy_with_action("maxtoken=1, tokencount=1, otp_pin_encrypt=1").scope("enrollment"));
        site.enroll("H1", "4711", "hans", "");
        assert_eq!(site.notices(), ["Your PIN was changed"]);
        let session = site.verified_session();
        assert!(matches!(site.begin(&session, "totp", None), Err(Refusal::TooManyTokens(_))));
        let abandoned = site.begin(&session, "totp", Some("H1")).unwrap();
        let new = site.begin(&session, "totp", Some("H1")).unwrap();
        assert_eq!(site.finish(&session, &EnrolledToken { serial: new.serial.clone(), ..abandoned }, None), Ok(false));
        let other = site.sign_in(SessionKind::Portal, "hans");
        assert!(matches!(site.finish(&other, &new, None), Err(Refusal::UnknownSerial(_))));
        site.check("hans", &format!("4711{}", HOTP_CODES[1]), true);
        assert!(site.notices().is_empty() && !site.state.token(new.serial.as_str()).active);
        assert_eq!(site.finish(&session, &new, None), Ok(true));
        assert_eq!(site.run_action(&session, ShowAccount).unwrap().tokens.len(), 1);
        let code = site.code(new.otpauth_url.unwrap().expose());
        site.check("hans", &format!("4711{code}"), true);
        assert_eq!(site.notices(), ["A login method was added", "A login method was removed"]);
    }

    first_token_needs_a_pin_if_logins_use_one(site) {
        site.allow(ALL);
        site.policy(policy_with_action("otppin=1").user("max"));
        let session = site.sign_in(SessionKind::Portal, "eva");
        let new = site.begin(&session, "totp", None).unwrap();
        assert!(matches!(site.finish(&session, &new, None), Err(Refusal::InvalidPin(_))));
        assert_eq!(site.finish(&session, &new, Some("4711")), Ok(true));
        site.state.set("DefaultRealm", "r2");
        let session = site.sign_in(SessionKind::Portal, "max");
        let new = site.begin(&session, "totp", None).unwrap();
        assert_eq!(site.finish(&session, &new, None), Ok(true));
    }

    new_recovery_codes_replace_the_old_ones(site) {
        site.allow(ALL);
        let session = site.verified_session();
        let codes = [(); 2].map(|()| match &site.begin(&session, "tan", None).unwrap().detail[0] {
            ("codes", EnrollmentDetail::Json(list)) => serde_json::from_str::<Vec<String>>(list).unwrap().remove(0),
            other => panic!("{other:?}"),
        });
        site.check("hans", &format!("1234{}", codes[0]), false).check("hans", &codes[1], false);
        site.check("hans", &format!("1234{}", codes[1]), true);
    }

    owner_is_notified_once_per_change(site) {
        site.allow(ALL);
        site.add_provider("email", "mail");
        let session = site.verified_session();
        for (change, subjects) in [
            (Change::Block, &["A login method was blocked"][..]),
            (Change::Block, &[]),
            (Change::Enable, &["A login method was re-enabled"]),
            (Change::AllPins("9".into()), &["Your PIN was changed"]),
        ] {
            site.change(&session, change).unwrap();
            assert_eq!(site.notices(), subjects);
        }
        site.state.set("selfservice.language", "de");
        site.change(&session, Change::Delete).unwrap();
        assert_eq!(site.notices(), ["Eine Anmeldemethode wurde entfernt"]);
    }

    resync_unlocks_a_token_during_sign_in(site) {
        site.allow(&format!("{ALL}, mfa_login"));
        let session = site.sign_in(SessionKind::Portal, "hans");
        for code in ["000000"; 10].into_iter().chain([HOTP_CODES[0]]) {
            assert!(!site.verify(&session, VerifyStep::Answer(code.into()), "H1").accepted);
        }
        assert_eq!(site.change(&session, Change::Reset), Err(Refusal::NoSession));
        assert_eq!(site.change(&session, Change::ResyncAnyToken(HOTP_CODES[1].into(), HOTP_CODES[3].into())), Ok(false));
        assert_eq!(site.change(&session, Change::ResyncAnyToken(HOTP_CODES[1].into(), HOTP_CODES[2].into())), Ok(true));
        assert_eq!(site.change(&session, Change::Block), Err(Refusal::NoSession));
        assert!(site.verify(&session, VerifyStep::Answer(HOTP_CODES[3].into()), "H1").new_session.is_some());
    }

    /// The second request reuses the SMS code that was sent for the first request.
    answer_to_another_login_does_not_complete_the_sign_in(site) {
        site.allow("mfa_login");
        site.add_provider("sms", "gateway");
        let sms = Init { token_type: Some("sms".into()), phone: Some("+49".into()), ..init_request("S1", "5678", "hans", "") };
        site.init(&sms).unwrap();
        let transaction = site.challenge(&request("hans", "5678"));
        let session = site.sign_in(SessionKind::Portal, "hans");
        let asked = site.verify(&session, VerifyStep::Challenge, "S1").prompt.unwrap().challenge.unwrap();
        assert_ne!(asked.transaction_id().as_str(), transaction);
        let code = site.state.messages[0].content.otp.expose().to_owned();
        assert!(site.state.run(&answer("hans", &code, &transaction)).unwrap().accepted());
        assert!(!site.verify(&session, VerifyStep::CollectPhoneResponse, "S1").accepted);
    }

    paired_but_inactive_phone_is_not_a_second_factor(site) {
        site.allow(&format!("{ALL}, activate_QRToken"));
        site.policy(policy_with_action("qrtoken_pairing_callback_sms=+491, qrtoken_challenge_callback_sms=+491"));
        let enrolled = site.state.run(&init_request_with_type("qr", "Q1", "1", "hans")).unwrap();
        let (_, EnrollmentDetail::Text(url)) = &enrolled.detail[0] else { panic!() };
        site.state.run(&Pair { response: Some(QrPhone([1; 32]).pair(url.expose())) }).unwrap();
        let session = site.sign_in(SessionKind::Portal, "hans");
        let sign_in = VerifyFactor::new(VerifyPurpose::SignIn, VerifyStep::Challenge, Some("Q1".into()));
        assert_eq!(site.run_action(&session, sign_in).err(), Some(Refusal::UnknownSerial("Q1".into())));
        let activate = VerifyFactor::new(VerifyPurpose::Test, VerifyStep::Challenge, Some("Q1".into()));
        assert_eq!(site.run_action(&session, activate).err(), Some(Refusal::StepUpRequired));
    }

    pins_follow_the_rules_of_linotps_manual(site) {
        site.allow("setOTPPIN");
        let session = site.sign_in(SessionKind::Userservice, "hans");
        let accepts = |site: &mut Site, pin: &str| site.change(&session, Change::Pin(Some(pin.into()))).is_ok();
        for (rule, right, wrong) in [
            ("minlength=4, otp_pin_maxlength=8", &["1234567", "äöüßäöüß"][..], &["bla", "12345678test"][..]),
            ("contents=c", &["ab3456"], &["123456"]),
            ("contents=cns", &["ab3456!!", "a1@", "a1§", "a1\\"], &["ab3456", "a1-"]),
            ("contents=+cn", &["abc1", "abcd"], &["abc!", ""]),
            ("contents=-cn", &["abc1"], &["abcd", "abc1!"]),
            ("contents=o", &["ä", "-"], &["a1!"]),
        ] {
            site.allow(&format!("setOTPPIN, fresh_factor=0, otp_pin_{rule}"));
            assert!(right.iter().all(|pin| accepts(&mut site, pin)) && !wrong.iter().any(|pin| accepts(&mut site, pin)), "{rule}");
        }
        site.state.set("linotpPolicy.pin_c", "[a-zä]");
        assert!(accepts(&mut site, "ö") && !accepts(&mut site, "ä"));
    }
}
