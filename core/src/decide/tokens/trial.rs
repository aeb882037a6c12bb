//! Tests an OTP without logging in, so that the helpdesk can find out why a user is being rejected.

use crate::context::{Context, Request};
use crate::decide::rights::require_tokens;
use crate::decide::rights::selection::note_tokens;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::admin;
use crate::record::{TokenV1, UsageV1};
use crate::secret::SecretText;
use crate::token::{Attempt, TokenFault, Verification};
use crate::user::Serial;

/// Number of counters searched before the expected one.
const BACK: u64 = 100;
/// Minimum search window. For a time-based token, this is several hours in each direction.
const AHEAD: u32 = 1000;

/// Tests an OTP without consuming it or counting a failure.
///
/// Requires the same permission as finding a token by OTP, since both reveal the same information.
#[derive(Clone, Debug)]
pub struct TryCode {
    pub serial: Serial,
    /// The code that the device shows, without PIN.
    pub otp: SecretText,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tried {
    /// A login would accept the OTP.
    Right,
    /// The OTP was already used or skipped.
    Earlier,
    /// The OTP belongs to the token but is outside the accepted window.
    OutOfStep,
    /// The OTP does not belong to the token.
    Wrong,
}

impl Request for TryCode {
    type Reply = Tried;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Tried, Stop> {
        let serial = &self.serial;
        require_tokens(cx, &admin::GET_SERIAL, std::slice::from_ref(serial))?;
        let Some(token) = cx.view.token(serial) else {
            cx.audit.serial = serial.as_str().into();
            return Err(Refusal::UnknownSerial(serial.to_string()).into());
        };
        note_tokens(cx, std::slice::from_ref(serial))?;
        if !token.token_type.rules().profile().is_found_by_otp {
            return Err(Refusal::Other(format!("token {serial} does not generate codes that can be tested")).into());
        }
        // Ignore any auto-resync in progress, which would also accept its second OTP.
        let usage = UsageV1 { auto_resync: None, ..cx.view.usage(serial).as_ref().clone() };
        let next = usage.next_counter;
        let tried = match self.find(cx, &token, &usage)? {
            Some(_) => Tried::Right,
            None => {
                let wide = TokenV1 { count_window: token.sync_window.max(AHEAD), ..TokenV1::clone(&token) };
                let earlier = UsageV1 { next_counter: next.saturating_sub(BACK), ..usage };
                match self.find(cx, &wide, &earlier)? {
                    Some(counter) if counter < next => Tried::Earlier,
                    Some(_) => Tried::OutOfStep,
                    None => Tried::Wrong,
                }
            }
        };
        cx.audit.success = tried == Tried::Right;
        Ok(tried)
    }
}

impl TryCode {
    /// Returns the OTP's counter if a token in the given state accepts it.
    fn find(&self, cx: &mut Context<'_>, token: &TokenV1, usage: &UsageV1) -> Result<Option<u64>, Stop> {
        let (rules, configuration) = (token.token_type.rules(), cx.view.configuration());
        let otp = rules.read_otp(self.otp.expose().trim());
        let attempt =
            Attempt::alone((&self.serial, token, usage), otp.expose(), &cx.facts, &configuration.settings);
        match rules.verify(&attempt) {
            Ok(Verification::Accepted(proof)) => Ok(Some(proof.counter)),
            Ok(_) => Ok(None),
            Err(TokenFault::Seal(error)) => Err(error.into()),
            Err(fault) => Err(Refusal::Other(format!("token {}: {fault}", self.serial)).into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::sample::add_policy;
    use crate::test_state::TestState;
    use crate::time::UnixMillis;
    use crate::token::init::{Init, SeedSource};

    /// The key of RFC 4226 and RFC 6238 in hexadecimal.
    const SEED: &str = "3132333435363738393031323334353637383930";

    fn state(token_type: &str, digits: u32) -> TestState {
        let mut state = TestState::with_users();
        let request = Init {
            serial: Some("A1".to_owned()),
            token_type: Some(token_type.to_owned()),
            seed: SeedSource { given: Some(SEED.into()), generate: false },
            otplen: Some(digits),
            ..Init::default()
        };
        state.run(&request).unwrap();
        state
    }

    fn tried(state: &mut TestState, otp: &str) -> Tried {
        state.run(&TryCode { serial: "A1".into(), otp: otp.into() }).unwrap()
    }

    /// The codes are those of RFC 4226, appendix D, and of `oathtool --hotp --counter=500`.
    #[test]
    fn codes_of_a_counter_are_told_apart() {
        let mut state = state("hmac", 6);
        state.change_usage("A1", |usage| usage.next_counter = 3);
        for (otp, expected) in [
            ("969429", Tried::Right),
            (" 338314 ", Tried::Right),
            ("755224", Tried::Earlier),
            ("225706", Tried::OutOfStep),
            ("000000", Tried::Wrong),
        ] {
            assert_eq!(tried(&mut state, otp), expected, "{otp}");
        }
        assert_eq!(tried(&mut state, "969429"), Tried::Right, "the OTP is not consumed");
    }

    /// Uses RFC 6238 appendix B, where 1111111109 and 1111111111 are in consecutive time steps.
    #[test]
    fn a_clock_that_is_off_is_noticed() {
        let mut state = state("totp", 8);
        for (now, expected) in [(1_111_111_109, Tried::Right), (1_111_111_109 + 7200, Tried::OutOfStep)] {
            state.now = UnixMillis::from_seconds(now);
            assert_eq!(tried(&mut state, "07081804"), expected, "{now}");
        }
        state.change_usage("A1", |usage| usage.next_counter = 1_111_111_111 / 30 + 1);
        assert_eq!(tried(&mut state, "07081804"), Tried::Earlier);
    }

    #[test]
    fn it_takes_the_right_to_find_tokens_by_their_codes() {
        let mut state = state("hmac", 6);
        add_policy(&mut state, "p", "admin", "show", "*");
        let refused = state.run(&TryCode { serial: "A1".into(), otp: "755224".into() });
        assert!(matches!(refused, Err(Refusal::NotAllowed(_))), "{refused:?}");
    }
}
