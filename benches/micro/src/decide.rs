//! Measures whole decisions, from the request to the transaction with its audit row.
//!
//! Every call checks the reply. Afterwards the decision is committed once, to check what it did to the tokens.

use std::hint::black_box;

use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::resync::Resync;

use crate::fixture::{Fixture, NOW};
use crate::reference::HASHES;
use crate::timing::{measure, print_header, print_row};

/// The default numbers of counters that a login and a resync search ahead. TOTP also searches as many behind.
const WINDOW: u64 = 10;
const SYNC_WINDOW: u64 = 1000;

#[derive(Clone, Copy)]
struct Login {
    name: &'static str,
    pin: &'static str,
    tokens: usize,
    is_hit: bool,
}

const HIT: Login = Login { name: "hit", pin: "", tokens: 1, is_hit: true };
const LOGINS: [Login; 5] = [
    HIT,
    Login { name: "miss", is_hit: false, ..HIT },
    Login { name: "hit with a PIN", pin: "4711-pin", ..HIT },
    Login { name: "hit on the last of five tokens", tokens: 5, ..HIT },
    Login { name: "miss on five tokens", tokens: 5, is_hit: false, ..HIT },
];

pub(crate) fn run() {
    print_header(&[["Decision"].as_slice(), &HASHES.map(|hash| hash.label)].concat());
    for (label, token_type, current) in [("HOTP", "hmac", 0), ("TOTP", "totp", NOW.seconds() / 30)] {
        for login in LOGINS {
            print_row(&format!("{label} {}", login.name), &measure_login(token_type, current, login));
        }
        print_row(&format!("{label} resync"), &measure_resync(token_type, current));
    }
}

/// A hit is the last OTP in the window, and a miss is the next one. Together they prove the window's size.
fn measure_login(token_type: &str, current: u64, login: Login) -> [f64; 3] {
    let Login { name, pin, is_hit, .. } = login;
    let counter = current + WINDOW - u64::from(is_hit);
    let cases = HASHES.map(|hash| {
        let mut fixture = Fixture::new();
        let tokens: Vec<_> =
            (0..login.tokens).map(|_| fixture.enroll("alice", token_type, hash, pin)).collect();
        let [request, wrong_pin] = [pin, "4712-pin"].map(|pin| tokens.last().unwrap().login(pin, counter));
        assert!(!fixture.decide(&wrong_pin).reply.unwrap().accepted(), "{name}");
        (fixture, request, tokens)
    });
    let times = measure(cases.each_ref().map(|(fixture, request, _)| {
        move || assert_eq!(black_box(fixture.decide(request)).reply.unwrap().accepted(), is_hit, "{name}")
    }));
    for (mut fixture, request, tokens) in cases {
        fixture.run(&request);
        if is_hit {
            assert_eq!(fixture.usage(tokens.last().unwrap()).next_counter, counter + 1, "{name}");
        } else {
            assert!(tokens.iter().all(|token| fixture.usage(token).fail_count == 1), "{name}");
        }
    }
    times
}

/// Resynchronizes with the last two OTPs in the window.
fn measure_resync(token_type: &str, current: u64) -> [f64; 3] {
    let end = current + SYNC_WINDOW;
    let cases = HASHES.map(|hash| {
        let mut fixture = Fixture::new();
        let token = fixture.enroll("alice", token_type, hash, "");
        let request = Resync {
            selection: Selection { serial: Some(token.serial.clone()), ..Selection::default() },
            otp1: token.otp(end - 2).as_str().into(),
            otp2: token.otp(end - 1).as_str().into(),
            challenges: None,
        };
        (fixture, request, token)
    });
    let times = measure(
        cases
            .each_ref()
            .map(|(fixture, request, _)| move || assert!(black_box(fixture.decide(request)).reply.unwrap())),
    );
    for (mut fixture, request, token) in cases {
        fixture.run(&request);
        assert_eq!(fixture.usage(&token).next_counter, end);
    }
    times
}
