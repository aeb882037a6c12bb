//! The `selfservice` scope: step-up authentication, owner notifications and PIN rules.

use data_encoding::BASE32_NOPAD;
use ring::hmac;
use tessera_core::context::GUARDS_LEVEL;
use tessera_core::decide::login::phone::Pair;
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::selfservice::change::{Change, ChangeToken};
use tessera_core::decide::selfservice::enroll::SetUp;
use tessera_core::decide::selfservice::prove::{Aim, Move, Prove, Proven};
use tessera_core::decide::selfservice::session::{Errand, InSession, Presented};
use tessera_core::decide::selfservice::sign_in::{Credentials, SignIn, Typed};
use tessera_core::decide::stored::sessions::Door;
use tessera_core::decide::tokens::enroll::Enrolled;
use tessera_core::decision::Refusal;
use tessera_core::message::text::Wording;
use tessera_core::record::{Key, Record};
use tessera_core::state::StateRead as _;
use tessera_core::token::init::{Init, Shown};

use super::cases;
use super::site::{O, Site, answer, init_request, p, request};
use crate::phone::QrPhone;
use crate::state::TestState;

const ALL: &str =
    "enrollTOTP, enrollTAN, setOTPPIN, verify, resync, reset, disable, enable, delete, unassign";

impl Site {
    pub(super) fn allow(&mut self, action: &str) {
        self.state.set_level(GUARDS_LEVEL);
        self.policy(p(action).named("self").scope("selfservice"));
    }

    /// Runs a request without an administrator identity.
    fn as_user<T>(&mut self, run: impl FnOnce(&mut TestState) -> T) -> T {
        let caller = self.state.caller.clone();
        self.state.caller.administrator = None;
        let reply = run(&mut self.state);
        self.state.caller = caller;
        reply
    }

    pub(super) fn sign_in(&mut self, door: Door, login: &str) -> Presented {
        let typed = Typed {
            login: login.to_owned(),
            password: format!("pw-{login}").as_str().into(),
            ..Typed::default()
        };
        let begun =
            self.as_user(|state| state.run(&SignIn { door, credentials: Credentials::Password(typed) }));
        Presented { door, secret: begun.unwrap().unwrap().0.secret }
    }

    pub(super) fn errand<E: Errand>(&mut self, session: &Presented, errand: E) -> Result<E::Reply, Refusal> {
        self.as_user(|state| state.run(&InSession(session.clone(), errand)))
    }

    fn change(&mut self, session: &Presented, change: Change) -> Result<bool, Refusal> {
        self.errand(session, ChangeToken { serial: Some("H1".to_owned()), change })
    }

    fn prove(&mut self, session: &Presented, step: Move, serial: &str) -> Proven {
        self.errand(session, Prove::new(Aim::SignIn, step, Some(serial.to_owned()))).unwrap()
    }

    /// Signs hans in with password and second factor.
    fn confirmed(&mut self) -> Presented {
        let session = self.sign_in(Door::Portal, "hans");
        assert!(self.prove(&session, Move::Answer(O[0].into()), "H1").accepted);
        session
    }

    pub(super) fn begin(
        &mut self,
        session: &Presented,
        token_type: &str,
        replaces: Option<&str>,
    ) -> Result<Enrolled, Refusal> {
        let wish = Box::new(Init { token_type: Some(token_type.to_owned()), ..Init::default() });
        self.errand(session, SetUp::Begin { wish, replaces: replaces.map(str::to_owned) })
    }

    /// Sends the first code of a new app.
    pub(super) fn finish(
        &mut self,
        session: &Presented,
        new: &Enrolled,
        pin: Option<&str>,
    ) -> Result<bool, Refusal> {
        let code = self.code(new.otpauth_url.as_ref().unwrap().expose());
        let errand = Prove::new(Aim::Try, Move::Answer(code.as_str().into()), Some(new.serial.to_string()));
        Ok(self.errand(session, Prove { pin: pin.map(Into::into), ..errand })?.accepted)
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

    pub(super) fn has(&self, serial: &str) -> bool {
        self.state.record(&Key::Token(serial.into())).is_some()
    }

    /// Returns the subjects of the notices sent since the last call.
    fn notices(&mut self) -> Vec<String> {
        self.state.deliver_later();
        let subject = |message: tessera_core::message::Outgoing| {
            assert_eq!(message.content.to, "hans@example.org");
            let Wording::Notice(text) = message.content.wording else { panic!("not a notice") };
            text.subject.unwrap().into()
        };
        let mut all: Vec<String> = self.state.messages.drain(..).map(subject).collect();
        all.sort();
        all
    }
}

cases! {
    the_password_alone_takes_nothing_away_and_shows_no_seed(site) {
        site.allow(ALL);
        let session = site.sign_in(Door::Portal, "hans");
        let refuses = |site: &mut Site| {
            for change in [Change::Delete, Change::Unassign(None), Change::Reset, Change::Enable, Change::PinOfAll("9".into())] {
                assert_eq!(site.change(&session, change), Err(Refusal::StaleFactor));
            }
            assert_eq!(site.begin(&session, "totp", None), Err(Refusal::StaleFactor));
        };
        refuses(&mut site);
        assert!(site.prove(&session, Move::Answer(O[0].into()), "H1").accepted);
        site.wait(300);
        assert_eq!(site.change(&session, Change::Reset), Ok(true));
        site.wait(1);
        refuses(&mut site);
        assert_eq!(site.change(&session, Change::Block), Ok(true), "a lost phone can always be blocked");
        refuses(&mut site);
    }

    a_policy_brings_the_rule_to_linotps_calls_or_lifts_it(site) {
        for (more, door, is_refused) in [
            ("", Door::Userservice, false),
            (", fresh_factor", Door::Userservice, true),
            (", fresh_factor=10m", Door::Userservice, true),
            (", fresh_factor=0", Door::Portal, false),
        ] {
            site.allow(&format!("reset{more}"));
            let session = site.sign_in(door, "hans");
            assert_eq!(site.change(&session, Change::Reset).is_err(), is_refused, "{more}");
        }
    }

    a_star_grants_nothing_and_closer_policies_hide_only_from_the_list(site) {
        site.state.set("policy_action_validation", "False");
        site.allow("*");
        let session = site.sign_in(Door::Userservice, "hans");
        assert!(matches!(site.change(&session, Change::Reset), Err(Refusal::NotAllowed(_))));
        site.allow("reset");
        site.policy(p("history").scope("selfservice").user("hans"));
        assert_eq!(site.errand(&session, ShowAccount).unwrap().listed, ["history"]);
        assert_eq!(site.change(&session, Change::Reset), Ok(true));
    }

    a_session_ends_with_its_time_its_user_and_a_lost_phone(site) {
        site.allow(ALL);
        site.state.set("selfservice.auth_expiry", "10m");
        let is_over = |site: &mut Site, session: &Presented| site.errand(session, ShowAccount).err() == Some(Refusal::NoSession);
        let (on_phone, session) = (site.sign_in(Door::Userservice, "hans"), site.sign_in(Door::Portal, "hans"));
        site.change(&session, Change::Block).unwrap();
        site.from("10.9.9.9").wait(599);
        assert!(!is_over(&mut site, &session) && is_over(site.from("127.0.0.1"), &on_phone));
        site.wait(1);
        assert!(is_over(&mut site, &session));
        let session = site.sign_in(Door::Portal, "hans");
        site.state.unavailable.insert(TestState::spec("res1"));
        assert!(!is_over(&mut site, &session), "a resolver outage does not end the session");
        site.state.unavailable.clear();
        site.state.directory.clear();
        site.state.add_user("res1", "hans", "a-namesake");
        assert!(is_over(&mut site, &session));
    }

    the_oldest_of_seventeen_sessions_ends(site) {
        site.allow(ALL);
        let sessions = [(); 17].map(|()| {
            site.wait(1);
            site.sign_in(Door::Portal, "hans")
        });
        assert!(site.errand(&sessions[0], ShowAccount).is_err() && site.errand(&sessions[1], ShowAccount).is_ok());
    }

    no_session_is_stored_while_older_nodes_run(site) {
        site.state.put(Key::FormatLevel, Record::FormatLevel(3));
        let request = SignIn { door: Door::Portal, credentials: Credentials::Password(Typed::default()) };
        assert!(site.state.run(&request).unwrap_err().to_string().contains("all nodes"));
    }

    a_new_phone_takes_the_place_and_the_pin_of_the_old_one_with_its_first_code(site) {
        site.allow(ALL);
        site.provider("email", "mail");
        site.policy(p("maxtoken=1, tokencount=1, otp_pin_encrypt=1").scope("enrollment"));
        site.enroll("H1", "4711", "hans", "");
        let session = site.confirmed();
        assert!(matches!(site.begin(&session, "totp", None), Err(Refusal::TooManyTokens(_))));
        let abandoned = site.begin(&session, "totp", Some("H1")).unwrap();
        let new = site.begin(&session, "totp", Some("H1")).unwrap();
        assert_eq!(site.finish(&session, &Enrolled { serial: new.serial.clone(), ..abandoned }, None), Ok(false));
        let other = site.sign_in(Door::Portal, "hans");
        assert!(matches!(site.finish(&other, &new, None), Err(Refusal::UnknownSerial(_))));
        site.check("hans", &format!("4711{}", O[1]), true);
        assert!(site.notices().is_empty() && !site.state.token(new.serial.as_str()).active);
        assert_eq!(site.finish(&session, &new, None), Ok(true));
        assert_eq!(site.errand(&session, ShowAccount).unwrap().tokens.len(), 1);
        let code = site.code(new.otpauth_url.unwrap().expose());
        site.check("hans", &format!("4711{code}"), true);
        assert_eq!(site.notices(), ["A login method was added", "A login method was removed"]);
    }

    the_first_phone_needs_a_pin_where_logins_ask_for_one(site) {
        site.allow(ALL);
        site.policy(p("otppin=1").user("max"));
        let session = site.sign_in(Door::Portal, "eva");
        let new = site.begin(&session, "totp", None).unwrap();
        assert!(matches!(site.finish(&session, &new, None), Err(Refusal::UnfitPin(_))));
        assert_eq!(site.finish(&session, &new, Some("4711")), Ok(true));
        site.state.set("DefaultRealm", "r2");
        let session = site.sign_in(Door::Portal, "max");
        let new = site.begin(&session, "totp", None).unwrap();
        assert_eq!(site.finish(&session, &new, None), Ok(true));
    }

    new_recovery_codes_replace_the_old_ones(site) {
        site.allow(ALL);
        let session = site.confirmed();
        let codes = [(); 2].map(|()| match &site.begin(&session, "tan", None).unwrap().detail[0] {
            ("codes", Shown::Json(list)) => serde_json::from_str::<Vec<String>>(list).unwrap().remove(0),
            other => panic!("{other:?}"),
        });
        site.check("hans", &format!("1234{}", codes[0]), false).check("hans", &codes[1], false);
        site.check("hans", &format!("1234{}", codes[1]), true);
    }

    the_owner_hears_of_each_change_once(site) {
        site.allow(ALL);
        site.provider("email", "mail");
        let session = site.confirmed();
        for (change, subjects) in [
            (Change::Block, &["A login method was blocked"][..]),
            (Change::Block, &[]),
            (Change::Enable, &["A login method was re-enabled"]),
            (Change::PinOfAll("9".into()), &["Your PIN was changed"]),
        ] {
            site.change(&session, change).unwrap();
            assert_eq!(site.notices(), subjects);
        }
        site.state.set("selfservice.language", "de");
        site.change(&session, Change::Delete).unwrap();
        assert_eq!(site.notices(), ["Ein Anmeldeweg wurde entfernt"]);
    }

    wrong_codes_lock_and_two_right_ones_unlock_before_the_sign_in(site) {
        site.allow(&format!("{ALL}, mfa_login"));
        let session = site.sign_in(Door::Portal, "hans");
        for code in ["000000"; 10].into_iter().chain([O[0]]) {
            assert!(!site.prove(&session, Move::Answer(code.into()), "H1").accepted);
        }
        assert_eq!(site.change(&session, Change::Reset), Err(Refusal::NoSession));
        assert_eq!(site.change(&session, Change::Mend(O[1].into(), O[3].into())), Ok(false));
        assert_eq!(site.change(&session, Change::Mend(O[1].into(), O[2].into())), Ok(true));
        assert_eq!(site.change(&session, Change::Block), Err(Refusal::NoSession));
        assert!(site.prove(&session, Move::Answer(O[3].into()), "H1").issued.is_some());
    }

    /// The second request shares the SMS code of the first.
    the_answer_to_somebody_elses_login_signs_nobody_in(site) {
        site.allow("mfa_login");
        site.provider("sms", "gateway");
        let sms = Init { token_type: Some("sms".into()), phone: Some("+49".into()), ..init_request("S1", "5678", "hans", "") };
        site.init(&sms).unwrap();
        let transaction = site.challenge(&request("hans", "5678"));
        let session = site.sign_in(Door::Portal, "hans");
        let asked = site.prove(&session, Move::Ask, "S1").asked.unwrap().challenge.unwrap();
        assert_ne!(asked.transaction_id().as_str(), transaction);
        let code = site.state.messages[0].content.otp.expose().to_owned();
        assert!(site.state.run(&answer("hans", &code, &transaction)).unwrap().accepted);
        assert!(!site.prove(&session, Move::Collect, "S1").accepted);
    }

    a_phone_that_is_only_paired_is_no_second_factor(site) {
        site.allow(&format!("{ALL}, activate_QRToken"));
        site.policy(p("qrtoken_pairing_callback_sms=+491, qrtoken_challenge_callback_sms=+491"));
        let made = site.state.run(&Init { token_type: Some("qr".into()), ..init_request("Q1", "1", "hans", "") }).unwrap();
        let (_, Shown::Text(url)) = &made.detail[0] else { panic!() };
        site.state.run(&Pair { response: Some(QrPhone([1; 32]).pair(url.expose())) }).unwrap();
        let session = site.sign_in(Door::Portal, "hans");
        let sign_in = Prove::new(Aim::SignIn, Move::Ask, Some("Q1".into()));
        assert_eq!(site.errand(&session, sign_in).err(), Some(Refusal::UnknownSerial("Q1".into())));
        let activate = Prove::new(Aim::Try, Move::Ask, Some("Q1".into()));
        assert_eq!(site.errand(&session, activate).err(), Some(Refusal::StaleFactor));
    }

    pins_follow_the_rules_of_linotps_manual(site) {
        site.allow("setOTPPIN");
        let session = site.sign_in(Door::Userservice, "hans");
        let fits = |site: &mut Site, pin: &str| site.change(&session, Change::Pin(Some(pin.into()))).is_ok();
        for (rule, right, wrong) in [
            ("minlength=4, otp_pin_maxlength=8", &["1234567", "äöüßäöüß"][..], &["bla", "12345678test"][..]),
            ("contents=c", &["ab3456"], &["123456"]),
            ("contents=cns", &["ab3456!!", "a1@", "a1§", "a1\\"], &["ab3456", "a1-"]),
            ("contents=+cn", &["abc1", "abcd"], &["abc!", ""]),
            ("contents=-cn", &["abc1"], &["abcd", "abc1!"]),
            ("contents=o", &["ä", "-"], &["a1!"]),
        ] {
            site.allow(&format!("setOTPPIN, otp_pin_{rule}"));
            assert!(right.iter().all(|pin| fits(&mut site, pin)) && !wrong.iter().any(|pin| fits(&mut site, pin)), "{rule}");
        }
        site.state.set("linotpPolicy.pin_c", "[a-zä]");
        assert!(fits(&mut site, "ö") && !fits(&mut site, "ä"));
    }
}
