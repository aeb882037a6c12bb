//! Tests an OTP without logging in, so that the helpdesk can find out why a user is being rejected.

use crate::decide::prelude::*;
use crate::decide::rights::permitted_token;
use crate::policy::catalogue::admin;
use crate::token::{Attempt, TokenError, Verification};

/// Number of counter values to search before the expected one.
const LOOK_BEHIND: u64 = 100;
/// Minimum search window. For a time-based token, this is several hours in each direction.
const LOOK_AHEAD: u32 = 1000;

/// Tests an OTP without consuming it or counting a failure.
///
/// Requires the same permission as finding a token by OTP, since both reveal the same information.
#[derive(Clone, Debug)]
pub struct TestOtp {
    pub serial: Serial,
    /// The code displayed on the device, without the PIN.
    pub otp: SecretText,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OtpTestResult {
    /// A login would accept the OTP.
    Valid,
    /// The OTP was already used or skipped.
    Stale,
    /// The OTP belongs to the token but is outside the accepted window.
    OutOfSync,
    /// The OTP does not belong to the token.
    Wrong,
}

impl Request for TestOtp {
    type Reply = OtpTestResult;

    fn decide(&self, cx: &mut Context<'_>) -> Result<OtpTestResult, Stop> {
        let serial = &self.serial;
        let token = permitted_token(cx, &admin::GET_SERIAL, serial)?;
        if !token.token_type.rules().profile().supports_otp_lookup {
            return Err(Refusal::Invalid(text!(error_token_serial_does_not, serial)).about("serial").into());
        }
        // Ignore any auto-resync in progress. Otherwise the OTP that completes it would be reported as valid.
        let usage = UsageV1 { auto_resync: None, ..cx.view.usage(serial).as_ref().clone() };
        let next = usage.next_counter;
        let result = match self.find(cx, &token, &usage, true)? {
            Some(_) => OtpTestResult::Valid,
            None => {
                let wide_token =
                    TokenV1 { count_window: token.sync_window.max(LOOK_AHEAD), ..TokenV1::clone(&token) };
                let earlier = UsageV1 { next_counter: next.saturating_sub(LOOK_BEHIND), ..usage };
                match self.find(cx, &wide_token, &earlier, false)? {
                    Some(counter) if counter < next => OtpTestResult::Stale,
                    Some(_) => OtpTestResult::OutOfSync,
                    None => OtpTestResult::Wrong,
                }
            }
        };
        cx.audit.success = result == OtpTestResult::Valid;
        Ok(result)
    }
}

impl TestOtp {
    /// Returns the OTP's counter if a token in the given state accepts it.
    fn find(
        &self,
        cx: &mut Context<'_>,
        token: &TokenV1,
        usage: &UsageV1,
        is_login: bool,
    ) -> Result<Option<u64>, Stop> {
        let (rules, configuration) = (token.token_type.rules(), cx.view.configuration());
        let otp = rules.normalize_otp(self.otp.expose().trim());
        let attempt = Attempt::standalone(
            (&self.serial, token, usage),
            otp.expose(),
            &cx.facts,
            &configuration.settings,
        );
        let verification = if is_login { rules.verify_login(&attempt) } else { rules.verify(&attempt) };
        match verification {
            Ok(Verification::Accepted(proof)) => Ok(Some(proof.counter)),
            Ok(_) => Ok(None),
            Err(TokenError::Seal(error)) => Err(error.into()),
            Err(cause) => {
                Err(Refusal::Conflict(text!(error_token_serial_cause, serial = self.serial, cause)).into())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::add_policy;
    use crate::decide::test_state::TestState;
    use crate::time::UnixMillis;
    use crate::token::init::{Init, SeedSource};

    /// The hex-encoded test key from RFC 4226 and RFC 6238.
    const SEED: &str = "3132333435363738393031323334353637383930";

    fn state(token_type: &str, digits: u32) -> TestState {
        let mut state = TestState::with_users();
        let request = Init {
            serial: Some("A1".to_owned()),
            token_type: Some(token_type.to_owned()),
            seed: SeedSource { provided: Some(SEED.into()), generate: false },
            otplen: Some(digits),
            ..Init::default()
        };
        state.run(&request).unwrap();
        state
    }

    fn test_otp(state: &mut TestState, otp: &str) -> OtpTestResult {
        state.run(&TestOtp { serial: "A1".into(), otp: otp.into() }).unwrap()
    }

    /// The codes come from RFC 4226 appendix D and `oathtool --hotp --counter=500`.
    #[test]
    fn classifies_hotp_codes() {
        let mut state = state("hmac", 6);
        state.change_usage("A1", |usage| usage.next_counter = 3);
        for (otp, expected) in [
            ("969429", OtpTestResult::Valid),
            (" 338314 ", OtpTestResult::Valid),
            ("755224", OtpTestResult::Stale),
            ("225706", OtpTestResult::OutOfSync),
            ("000000", OtpTestResult::Wrong),
        ] {
            assert_eq!(test_otp(&mut state, otp), expected, "{otp}");
        }
        assert_eq!(test_otp(&mut state, "969429"), OtpTestResult::Valid, "the OTP is not consumed");
    }

    /// Uses RFC 6238 appendix B, where 1111111109 and 1111111111 are in consecutive time steps.
    #[test]
    fn detects_clock_drift() {
        let mut state = state("totp", 8);
        for (now, expected) in
            [(1_111_111_109, OtpTestResult::Valid), (1_111_111_109 + 7200, OtpTestResult::OutOfSync)]
        {
            state.now = UnixMillis::from_seconds(now);
            assert_eq!(test_otp(&mut state, "07081804"), expected, "{now}");
        }
        state.change_usage("A1", |usage| usage.next_counter = 1_111_111_111 / 30 + 1);
        assert_eq!(test_otp(&mut state, "07081804"), OtpTestResult::Stale);
    }

    #[test]
    fn requires_the_getserial_permission() {
        let mut state = state("hmac", 6);
        add_policy(&mut state, "p", "admin", "show", "*");
        let refused = state.run(&TestOtp { serial: "A1".into(), otp: "755224".into() });
        assert!(matches!(refused, Err(Refusal::NotAllowed(_))), "{refused:?}");
    }
}
