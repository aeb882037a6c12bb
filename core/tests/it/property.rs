//! Invariants of any request sequence: no OTP is accepted twice, no counter decreases, no stale decision commits.

use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::sample::select;
use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;
use tessera_core::state::txn::Outcome;
use tessera_core::token::init::Init;

use crate::state::TestState;
use crate::tokens::{
    RFC_SEED, check, check_request, check_serial, enroll, init, resync_request, state_with_token,
};

#[derive(Clone, Copy, Debug)]
enum Event {
    /// A login with the OTP at this offset from the expected counter.
    Login(i64),
    /// Like `Login`, but with a wrong PIN.
    WrongPin(i64),
    /// Like `Login`, but by serial.
    LoginBySerial(i64),
    /// A previously accepted OTP, by index.
    Replay(usize),
    /// A resync with two consecutive OTPs, starting at this offset.
    Resync(i64),
    /// A resync with a previously accepted OTP and the one after it.
    ResyncWithUsedOtps(usize),
    ResetFailures,
    Enable,
    Disable,
    AutoResync(bool),
    /// Advances the clock by this many seconds.
    Wait(u64),
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        4 => (-30_i64..40).prop_map(Event::Login),
        1 => (-5_i64..20).prop_map(Event::WrongPin),
        1 => (-5_i64..20).prop_map(Event::LoginBySerial),
        4 => (0_usize..8).prop_map(Event::Replay),
        2 => (-20_i64..60).prop_map(Event::Resync),
        2 => (0_usize..8).prop_map(Event::ResyncWithUsedOtps),
        1 => Just(Event::ResetFailures),
        1 => Just(Event::Enable),
        1 => Just(Event::Disable),
        1 => any::<bool>().prop_map(Event::AutoResync),
        2 => select(vec![1_u64, 29, 30, 31, 90, 300, 3600]).prop_map(Event::Wait),
    ]
}

/// A device and the server it logs in to.
struct Harness {
    state: TestState,
    device: Hotp,
    time_based: bool,
    /// Counters of accepted OTPs, including those used to resynchronize.
    accepted: Vec<u64>,
}

impl Harness {
    fn new(token_type: &str) -> Self {
        let request = Init {
            token_type: Some(token_type.to_owned()),
            // With eight digits, OTP collisions within a window are very unlikely.
            otplen: Some(8),
            ..init("A", RFC_SEED, "pin", "alice")
        };
        let state = state_with_token(&request);
        let device = Hotp::new(b"12345678901234567890", HashAlgorithm::Sha1, 8).unwrap();
        Self { state, device, time_based: token_type == "totp", accepted: Vec::new() }
    }

    /// Returns the counter at this offset from the expected one.
    fn counter(&self, distance: i64) -> u64 {
        let usage = self.state.usage("A");
        let expected = if self.time_based {
            self.state.now.seconds().saturating_add_signed(usage.time_shift) / 30
        } else {
            usage.next_counter
        };
        expected.saturating_add_signed(distance)
    }

    fn otp(&self, counter: u64) -> String {
        self.device.code(counter).as_str().to_owned()
    }

    fn login(&mut self, prefix: &str, counter: u64) -> bool {
        let submitted = format!("{prefix}{}", self.otp(counter));
        check(&mut self.state, "alice", &submitted)
    }

    fn resync(&mut self, counter: u64) -> bool {
        self.state.run(&resync_request("A", &self.otp(counter), &self.otp(counter + 1))).unwrap()
    }

    /// Applies an event and returns the counters that were accepted.
    fn apply(&mut self, event: Event) -> Vec<u64> {
        let mut counter = None;
        match event {
            Event::Login(distance)
            | Event::WrongPin(distance)
            | Event::LoginBySerial(distance)
            | Event::Resync(distance) => counter = Some(self.counter(distance)),
            Event::Replay(index) | Event::ResyncWithUsedOtps(index) => {
                counter = self.accepted.get(index).copied();
            }
            Event::ResetFailures => self.state.change_usage("A", |usage| usage.fail_count = 0),
            Event::Enable => self.state.change_token("A", |token| token.active = true),
            Event::Disable => self.state.change_token("A", |token| token.active = false),
            Event::AutoResync(on) => self.state.set("AutoResync", if on { "True" } else { "False" }),
            Event::Wait(seconds) => self.state.now = self.state.now.plus_seconds(seconds),
        }
        let Some(counter) = counter else { return Vec::new() };
        if matches!(event, Event::Resync(_) | Event::ResyncWithUsedOtps(_)) {
            return if self.resync(counter) { vec![counter, counter + 1] } else { Vec::new() };
        }
        let accepted = if matches!(event, Event::LoginBySerial(_)) {
            let submitted = format!("pin{}", self.otp(counter));
            check_serial(&mut self.state, "A", &submitted).unwrap()
        } else {
            self.login(if matches!(event, Event::WrongPin(_)) { "pim" } else { "pin" }, counter)
        };
        if accepted { vec![counter] } else { Vec::new() }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn no_otp_is_accepted_twice_and_no_counter_goes_back(
        token_type in select(vec!["hmac", "totp"]),
        events in proptest::collection::vec(event(), 1..40),
    ) {
        let mut run = Harness::new(token_type);
        let mut used = BTreeSet::new();
        for event in events {
            let before = run.state.usage("A").next_counter;
            let accepted = run.apply(event);
            let after = run.state.usage("A").next_counter;
            prop_assert!(after >= before, "{event:?} moved the counter from {before} back to {after}");
            if accepted.is_empty() {
                prop_assert_eq!(after, before, "{:?} was refused but moved the counter", event);
            }
            for counter in accepted {
                prop_assert!(counter >= before, "{event:?} accepted {counter} below {before}");
                prop_assert!(counter < after, "{event:?} accepted {counter} but left it usable at {after}");
                prop_assert!(used.insert(counter), "{event:?} accepted {counter} again");
                run.accepted.push(counter);
            }
        }
    }

    #[test]
    fn otp_is_accepted_exactly_inside_the_window(
        token_type in select(vec!["hmac", "totp"]),
        distance in -40_i64..40,
        window in 0_u32..20,
    ) {
        let mut run = Harness::new(token_type);
        run.state.change_token("A", |token| token.count_window = window);
        run.state.change_usage("A", |usage| usage.next_counter = 100);
        let counter = run.counter(distance);
        let ahead = distance < i64::from(window);
        let within_lower_bound = distance >= if run.time_based { -i64::from(window) } else { 0 };
        prop_assert_eq!(run.login("pin", counter), ahead && within_lower_bound);
    }

    /// With `S` as the sync window and `cur` as the current time step: for event-based tokens, the first OTP must be in
    /// `[Count, Count + S)`. For time-based tokens, the first must be in `[cur - 1 - S, cur - 1 + S)` and not below
    /// `Count`, and the second in `[cur - S, cur + S)`.
    #[test]
    fn resync_accepts_exactly_the_otps_in_its_window(
        token_type in select(vec!["hmac", "totp"]),
        distance in -40_i64..40,
        window in 0_u32..30,
        counter_offset in -50_i64..50,
    ) {
        let mut run = Harness::new(token_type);
        run.state.change_token("A", |token| token.sync_window = window);
        let max_distance = i64::from(window);
        let expected = if run.time_based {
            let next_counter = run.counter(counter_offset);
            run.state.change_usage("A", |usage| usage.next_counter = next_counter);
            distance >= counter_offset && (-1 - max_distance..max_distance - 1).contains(&distance) && (-max_distance..max_distance).contains(&(distance + 1))
        } else {
            run.state.change_usage("A", |usage| usage.next_counter = 100);
            (0..max_distance).contains(&distance)
        };
        let counter = run.counter(distance);
        prop_assert_eq!(run.resync(counter), expected);
        if expected {
            prop_assert_eq!(run.state.usage("A").next_counter, counter + 2);
        }
    }

    /// Two nodes process logins against the same state. The second transaction conflicts, and its retry rejects an OTP
    /// that has since been used or skipped.
    #[test]
    fn concurrent_logins_conflict(
        token_type in select(vec!["hmac", "totp"]),
        first in 0_i64..9,
        second in 0_i64..9,
    ) {
        let mut run = Harness::new(token_type);
        let request = |run: &Harness, distance| {
            check_request("alice", &format!("pin{}", run.otp(run.counter(distance))))
        };
        let (early, late) = (request(&run, first), request(&run, second));
        let decisions = [run.state.decide(&early), run.state.decide(&late)];
        let [winner, loser] = decisions;
        prop_assert!(winner.reply.unwrap().accepted() && loser.reply.unwrap().accepted());
        prop_assert!(matches!(run.state.apply(winner.txn), Outcome::Committed(_)));
        prop_assert!(matches!(run.state.apply(loser.txn), Outcome::Conflict(..)));
        // After a login, a TOTP may be only one step ahead.
        let is_in_window = token_type == "hmac" || second <= first + 1;
        prop_assert_eq!(run.state.run(&late).unwrap().accepted(), second > first && is_in_window);
    }

    /// Any concurrent change to the token or the configuration forces the login to be retried.
    #[test]
    fn login_conflicts_with_a_concurrent_change(change in 0_u8..6) {
        let mut run = Harness::new("hmac");
        let request = check_request("alice", &format!("pin{}", run.otp(0)));
        let decision = run.state.decide(&request);
        match change {
            0 => run.state.change_token("A", |token| token.active = false),
            1 => run.state.change_usage("A", |usage| usage.fail_count = 10),
            2 => run.state.set("PrependPin", "False"),
            3 => run.state.add_realm("corp", &["guests"]),
            4 => { enroll(&mut run.state, &init("B", RFC_SEED, "pin", "alice")); }
            _ => run.state.delete(tessera_core::record::Key::Token("A".into())),
        }
        prop_assert!(matches!(run.state.apply(decision.txn), Outcome::Conflict(..)));
    }
}
