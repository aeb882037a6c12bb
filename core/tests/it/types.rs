//! One file per token type, covering enrollment, valid and invalid OTPs, replay and lockout.

mod dpw;
mod fido2;
mod fido2_origins;
mod forward;
mod motp;
mod ocra2;
mod phones;
mod pw;
mod spass;
mod tan;
mod u2f;
mod upstream;
mod yubico;
mod yubikey;

use tessera_core::decision::Refusal;
use tessera_core::token::init::Init;

use crate::state::TestState;
use crate::tokens::{check, init};

/// Builds an enrollment request for alice's token `A`, with the PIN `pin`.
fn init_for(token_type: &str, seed: &str) -> Init {
    Init { token_type: Some(token_type.to_owned()), ..init("A", seed, "pin", "alice") }
}

/// Runs an enrollment that must fail and returns the error.
#[track_caller]
fn enroll_err(request: &Init) -> Refusal {
    TestState::with_users().run(request).unwrap_err()
}

/// Logs in as alice and asserts the result.
#[track_caller]
fn login(state: &mut TestState, submitted: &str, accepted: bool) {
    let verdict = check(state, "alice", submitted);
    assert_eq!(verdict, accepted, "{submitted}: {}", state.last_audit().action_detail);
}

/// Asserts that ten wrong values lock the token, and that a correct one is then rejected until the counter is reset.
#[track_caller]
fn assert_locks_after_failures(state: &mut TestState, wrong: &str, right: &str) {
    for _ in 0..10 {
        login(state, wrong, false);
    }
    login(state, right, false);
    assert_eq!(&*state.last_audit().action_detail, "Failcounter exceeded");
    state.change_usage("A", |usage| usage.fail_count = 0);
    login(state, right, true);
}
