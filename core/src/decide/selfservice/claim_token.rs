//! Lets users claim an unassigned token, such as a hardware token that was handed out for self-registration.

use crate::decide::enrollment::pending::{EnrollmentOrigin, discard};
use crate::decide::enrollment::policies::EnrollmentScope;
use crate::decide::login::validate::UsedToken;
use crate::decide::prelude::*;
use crate::decide::selfservice::pin_rule::set_pin;
use crate::decide::selfservice::session::{SelfServiceAction, Session};
use crate::decide::stored::tokens::{change_token, clear_failures};
use crate::decide::tokens::enroll::truncate_description;
use crate::decide::tokens::find_by_otp::SerialByOtp;
use crate::decide::tokens::lifecycle::check_assignment_limits;
use crate::policy::catalogue::selfservice::{ASSIGN, GET_SERIAL};

/// `userservice/assign`: assigns an unassigned token to the signed-in user.
#[derive(Clone, Debug, Default)]
pub struct ClaimToken {
    pub serial: Option<String>,
    pub description: Option<String>,
    pub pin: Option<SecretText>,
}

impl SelfServiceAction for ClaimToken {
    type Reply = ();

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<(), Stop> {
        session.require_permission(cx, ASSIGN.name)?;
        let (serial, user) =
            (Serial::from(required(self.serial.as_deref(), "serial")?.trim()), &session.user);
        cx.audit.serial = serial.as_str().into();
        session.require_recent_mfa(cx)?;
        let token = cx.existing_token(&serial)?;
        if !token.realms.is_empty() && !token.realms.contains(&user.realm) {
            return Err(Refusal::TokenInOtherRealm.into());
        }
        if token.owner.is_some() {
            return Err(Refusal::TokenAlreadyAssigned.into());
        }
        cx.audit.token_type = token.token_type.stored_name().into();
        discard(cx, user, &[EnrollmentOrigin::Portal, EnrollmentOrigin::Login]);
        let (scope, realms) = (EnrollmentScope::for_user(user), vec![user.realm.clone()]);
        check_assignment_limits(cx, &scope, std::slice::from_ref(&serial), &realms)?;
        change_token(cx, &serial, |token| {
            (token.owner, token.realms) = (Some(user.owner.clone()), realms);
            if let Some(description) = &self.description {
                token.description = truncate_description(description);
            }
        });
        if let Some(pin) = self.pin.as_ref().filter(|pin| !pin.expose().is_empty()) {
            set_pin(cx, session, &serial, pin)?;
        }
        clear_failures(cx, &serial);
        session.record.enrolling_token = Some(serial);
        cx.audit.success = true;
        Ok(())
    }
}

/// `userservice/getSerialByOtp`: finds the unassigned token in the user's realm that matches an OTP, without consuming
/// the OTP.
#[derive(Clone, Debug, Default)]
pub struct FindUnassignedToken {
    pub otp: Option<SecretText>,
    pub token_type: Option<String>,
}

impl SelfServiceAction for FindUnassignedToken {
    type Reply = Option<Serial>;

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<Option<Serial>, Stop> {
        session.require_permission(cx, GET_SERIAL.name)?;
        let otp = required(self.otp.as_ref().map(SecretText::expose), "otp")?;
        let search = SerialByOtp {
            token_type: self.token_type.clone(),
            assigned: Some(false),
            ..SerialByOtp::default()
        };
        let mut hits = search.matching_tokens(cx, otp, search.requested_type()?, Some(&session.user.realm));
        if hits.len() > 1 {
            return Err(Refusal::SeveralTokens.into());
        }
        cx.audit.success = true;
        Ok(hits.pop().map(|(serial, token)| UsedToken::record(cx, &serial, token.token_type).serial))
    }
}
