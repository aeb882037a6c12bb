//! Enrollment verification: a token stays disabled until its first valid OTP is entered.
//!
//! Until then the owner is treated as not having the token, so a seed that never reached the phone cannot lock them
//! out.

use crate::decide::person::factor::awaits_first_code;

use crate::decide::enrollment::pending::activate;
use crate::decide::enrollment::policies::check_enable_limits;
use crate::decide::prelude::*;
use crate::decide::rights::token_selection::audit_tokens;
use crate::decide::rights::{permission_denied, require_unprotected_tokens, use_permission};
use crate::decide::stored::tokens::change_token;
use crate::policy::catalogue::admin;
use crate::token::{Attempt, Verification};

/// `admin/verify`: checks the first OTP of a new token and returns whether it is valid.
#[derive(Clone, Debug, Default)]
pub struct VerifyEnrollment {
    pub serial: Option<String>,
    /// The code displayed on the device, without the PIN.
    pub otp: SecretText,
}

impl Request for VerifyEnrollment {
    type Reply = bool;

    fn queue_key(&self) -> Option<String> {
        self.serial.as_ref().map(|serial| format!("token {serial}"))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let serial = Serial::from(required(self.serial.as_deref(), "serial")?);
        let token = cx.existing_token(&serial)?;
        // Permission to enroll this token type includes permission to verify it.
        let action = admin::init_action_name(token.token_type.name());
        if !use_permission(cx, &[&action])?.covers_token(&token) {
            return Err(permission_denied(&action, &format!("token {serial}")));
        }
        require_unprotected_tokens(cx, std::slice::from_ref(&serial))?;
        audit_tokens(cx, std::slice::from_ref(&serial))?;
        if !awaits_first_code(&token.info) {
            return Err(Refusal::Conflict(text!(error_token_serial_not_awaiting, serial)).into());
        }
        let configuration = cx.view.configuration();
        let (rules, mut usage) = (token.token_type.rules(), cx.view.usage(&serial));
        let otp = rules.normalize_otp(self.otp.expose().trim());
        let attempt =
            Attempt::standalone((&serial, &token, &usage), otp.expose(), &cx.facts, &configuration.settings);
        let proof = match rules.verify(&attempt) {
            Ok(Verification::Accepted(proof)) => proof,
            Ok(_) => {
                let reason = FailureReason::WrongOtp;
                (cx.audit.action_detail, cx.audit.reason) = (reason.sentence().into(), reason.code().into());
                return Ok(false);
            }
            Err(error) => {
                return Err(Refusal::Conflict(text!(error_token_serial_error, serial, error)).into());
            }
        };
        check_enable_limits(cx, std::slice::from_ref(&serial))?;
        rules.advance(Arc::make_mut(&mut usage), proof);
        cx.view.put_usage(&serial, Arc::unwrap_or_clone(usage));
        change_token(cx, &serial, activate);
        cx.audit.success = true;
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::directory::user::UserParams;
    use crate::decide::fixtures::add_policy;
    use crate::decide::login::validate::Check;
    use crate::decide::person::factor::is_unverified;
    use crate::decide::rights::token_selection::Selection;
    use crate::decide::test_state::TestState;
    use crate::decide::tokens::lifecycle::SetActive;
    use crate::token::init::{Init, SeedSource};

    /// The hex-encoded RFC 4226 test key and its first three codes.
    const SEED: &str = "3132333435363738393031323334353637383930";
    const CODES: [&str; 3] = ["755224", "287082", "359152"];

    fn enroll(state: &mut TestState, verify: Option<bool>) -> bool {
        let request = Init {
            serial: Some("A1".to_owned()),
            seed: SeedSource { provided: Some(SEED.into()), generate: false },
            otplen: Some(6),
            user: UserParams::login("alice"),
            verify,
            ..Init::default()
        };
        state.run(&request).unwrap();
        is_unverified(&state.token("A1").info)
    }

    fn log_in(state: &mut TestState, code: &str) -> bool {
        let check = Check { user: UserParams::login("alice"), pass: Some(code.into()), ..Check::default() };
        state.run(&check).unwrap().accepted()
    }

    fn submit_code(state: &mut TestState, code: &str) -> Result<bool, Refusal> {
        state.run(&VerifyEnrollment { serial: Some("A1".to_owned()), otp: code.into() })
    }

    #[test]
    fn token_is_activated_by_its_first_valid_otp() {
        let mut state = TestState::with_users();
        add_policy(&mut state, "p", "authentication", "passOnNoToken", "corp");
        assert!(enroll(&mut state, Some(true)));
        assert!(log_in(&mut state, "anything"), "until then alice has no token");
        assert_eq!(submit_code(&mut state, "000000"), Ok(false));
        assert_eq!(submit_code(&mut state, CODES[0]), Ok(true));
        assert!(!log_in(&mut state, "anything") && !log_in(&mut state, CODES[0]), "the code is spent");
        assert!(log_in(&mut state, CODES[1]));
        assert!(submit_code(&mut state, CODES[2]).is_err(), "the token is already verified");
    }

    #[test]
    fn only_its_serial_enables_an_unverified_token() {
        for is_disabled_first in [false, true] {
            let mut state = TestState::with_users();
            enroll(&mut state, Some(true));
            let alices = Selection { user: UserParams::login("alice"), ..Selection::default() };
            if is_disabled_first {
                state.run(&SetActive { selection: alices.clone(), active: false }).unwrap();
                assert!(submit_code(&mut state, CODES[0]).is_err(), "the setup is cancelled");
            }
            state.run(&SetActive { selection: alices, active: true }).unwrap();
            assert!(is_unverified(&state.token("A1").info) && !log_in(&mut state, CODES[0]));
            state.run(&SetActive { selection: Selection::serial("A1"), active: true }).unwrap();
            assert!(log_in(&mut state, CODES[0]));
        }
    }

    #[test]
    fn policy_enforces_verification() {
        let mut state = TestState::with_users();
        assert!(!enroll(&mut state, None));
        add_policy(&mut state, "p", "enrollment", "verify_enrollment", "corp");
        assert!(enroll(&mut state, None) && enroll(&mut state, Some(false)));
        let all = SetActive { selection: Selection::serial("A1"), active: true };
        state.run(&all).unwrap();
        assert!(log_in(&mut state, CODES[0]), "an administrator can vouch for the device");
    }
}
