//! Invariants of token types without a counter.
//!
//! A login succeeds if and only if the value and PIN are currently correct and the token is neither locked nor
//! exhausted. Passwords are reusable, except for single-use ones and OTPs checked by a validation server.

use data_encoding::BASE64;
use hmac::{Hmac, KeyInit, Mac};
use proptest::prelude::*;
use proptest::sample::select;
use sha1::Sha1;
use tessera_core::algo::dpw;
use tessera_core::decision::facts::{Answer, Question};
use tessera_core::secret::SecretText;
use tessera_core::time::UnixMillis;
use tessera_core::token::init::{Init, SeedSource};

use crate::state::TestState;
use crate::tokens::{check, init, state_with_token};

const FAILURES_MAX: u32 = 3;
const DAY: u64 = 86_400;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TokenKind {
    Pw,
    PwOnce,
    Spass,
    SpassOnce,
    Dpw,
    Yubico,
}

#[derive(Clone, Copy, Debug)]
enum Event {
    /// The correct value; for a Yubikey, the OTP with this number.
    Correct(usize),
    /// The password from this many days ago, or some other incorrect value.
    Wrong(u64),
    WrongPin,
    ResetFailures,
    /// Advances the clock by the given number of days.
    Wait(u64),
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        5 => (0_usize..4).prop_map(Event::Correct),
        2 => (1_u64..3).prop_map(Event::Wrong),
        1 => Just(Event::WrongPin),
        2 => Just(Event::ResetFailures),
        1 => (1_u64..3).prop_map(Event::Wait),
    ]
}

/// The state under test, and the model's view of it.
struct Harness {
    state: TestState,
    kind: TokenKind,
    failures: u32,
    successes: usize,
    /// Yubikey OTPs that the validation server has seen.
    seen: Vec<usize>,
}

fn yubikey_otp_at(number: usize) -> String {
    // A 12-character public id followed by 32 characters.
    format!("vvincredible{}", "cbdefghijklnrtuv".chars().cycle().skip(number).take(32).collect::<String>())
}

impl Harness {
    fn new(kind: TokenKind) -> Self {
        let (name, seed) = match kind {
            TokenKind::Pw | TokenKind::PwOnce => ("pw", "geheim"),
            TokenKind::Spass | TokenKind::SpassOnce => ("spass", ""),
            TokenKind::Dpw => ("dpw", "12341234123412341234123412341234"),
            TokenKind::Yubico => ("yubico", ""),
        };
        let provided = (!seed.is_empty()).then(|| SecretText::from(seed));
        let mut state = state_with_token(&Init {
            token_type: Some(name.to_owned()),
            seed: SeedSource { provided, generate: false },
            single_use: matches!(kind, TokenKind::PwOnce | TokenKind::SpassOnce),
            yubico_id: Some("vvincredible".to_owned()),
            ..init("A", "", "pin", "alice")
        });
        state.change_token("A", |token| token.fail_count_max = FAILURES_MAX);
        crate::tokens::add_policy(&mut state, "locks", "authentication", "lock_ends=0", "*");
        state.set("yubico.url", "https://one.example/verify");
        state.set("yubico.id", "87");
        // The value is the Base64 encoding of `secret`.
        state.set("yubico.secret", "c2VjcmV0");
        Self { state, kind, failures: 0, successes: 0, seen: Vec::new() }
    }

    fn day_password(&self, days_ago: u64) -> String {
        let date = UnixMillis::from_seconds(self.state.now.seconds() - days_ago * DAY);
        dpw::code(b"12341234123412341234123412341234", date, 6).unwrap()
    }

    fn valid_pass(&self, number: usize) -> String {
        match self.kind {
            TokenKind::Pw | TokenKind::PwOnce => "geheim".to_owned(),
            TokenKind::Spass | TokenKind::SpassOnce => String::new(),
            TokenKind::Dpw => self.day_password(0),
            TokenKind::Yubico => yubikey_otp_at(number),
        }
    }

    fn wrong_pass(&self, days_ago: u64) -> String {
        match self.kind {
            TokenKind::Pw | TokenKind::PwOnce => "geheiM".to_owned(),
            TokenKind::Spass | TokenKind::SpassOnce => "x".to_owned(),
            TokenKind::Dpw => self.day_password(days_ago),
            TokenKind::Yubico => yubikey_otp_at(0).replace("vvin", "vvni"),
        }
    }

    /// Mocks the validation server, which accepts each OTP once.
    fn prepare(&mut self, number: usize) {
        let otp = yubikey_otp_at(number);
        let status = if self.seen.contains(&number) { "REPLAYED_OTP" } else { "OK" };
        let signed = format!("nonce=n0&otp={otp}&status={status}");
        let mac = Hmac::<Sha1>::new_from_slice(b"secret").unwrap().chain_update(&signed).finalize();
        let body = format!("h={}\r\n{}\r\n", BASE64.encode(&mac.into_bytes()), signed.replace('&', "\r\n"));
        let question = Question::ValidateYubico {
            urls: vec!["https://one.example/verify".to_owned()],
            client_id: "87".to_owned(),
            secret: SecretText::from("c2VjcmV0"),
            otp: SecretText::from(otp.as_str()),
        };
        self.state.answers = vec![(question, Answer::Yubico { nonce: "n0".to_owned(), body })];
    }

    /// Attempts a login and returns the actual and expected results.
    fn login(&mut self, pass: &str, is_correct: bool) -> (bool, bool) {
        let used_up = matches!(self.kind, TokenKind::PwOnce | TokenKind::SpassOnce) && self.successes > 0;
        let expected = is_correct && self.failures < FAILURES_MAX && !used_up;
        let accepted = check(&mut self.state, "alice", pass);
        self.failures = if expected { 0 } else { self.failures + 1 };
        self.successes += usize::from(expected);
        (accepted, expected)
    }

    fn apply(&mut self, event: Event) -> (bool, bool) {
        match event {
            Event::Correct(number) => {
                self.prepare(number);
                let pass = format!("pin{}", self.valid_pass(number));
                let is_checked = self.failures < FAILURES_MAX;
                let is_correct = self.kind != TokenKind::Yubico || !self.seen.contains(&number);
                if is_checked {
                    self.seen.push(number);
                }
                self.login(&pass, is_correct)
            }
            Event::Wrong(days_ago) => {
                let value = self.wrong_pass(days_ago);
                // There is a one-in-a-million chance that two days have the same password.
                let is_correct = self.kind == TokenKind::Dpw && value == self.valid_pass(0);
                self.login(&format!("pin{value}"), is_correct)
            }
            Event::WrongPin => {
                self.prepare(0);
                let pass = format!("nip{}", self.valid_pass(0));
                self.login(&pass, false)
            }
            Event::ResetFailures => {
                self.state.change_usage("A", |usage| usage.fail_count = 0);
                self.failures = 0;
                (false, false)
            }
            Event::Wait(days) => {
                self.state.now = self.state.now.plus_seconds(days * DAY);
                (false, false)
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn accepts_exactly_the_currently_valid_values(
        kind in select(vec![TokenKind::Pw, TokenKind::PwOnce, TokenKind::Spass, TokenKind::SpassOnce, TokenKind::Dpw, TokenKind::Yubico]),
        events in proptest::collection::vec(event(), 1..30),
    ) {
        let mut run = Harness::new(kind);
        for event in events {
            let before = run.state.usage("A").next_counter;
            let (accepted, expected) = run.apply(event);
            prop_assert_eq!(accepted, expected, "{:?}: {}", event, run.state.last_audit().action_detail);
            let usage = run.state.usage("A");
            prop_assert_eq!(usage.fail_count, run.failures, "{:?}", event);
            prop_assert!(usage.next_counter >= before, "{event:?} moved the counter back");
        }
        // Only Yubikey OTPs may go to the validation server.
        let questions = run.state.questions.iter().filter(|question| matches!(question, Question::ValidateYubico { .. }));
        prop_assert!(kind == TokenKind::Yubico || questions.count() == 0);
    }
}
