//! The input to a token check.

use std::collections::BTreeMap;

use crate::context::Context;
use crate::decide::auth_context::AuthContext;
use crate::decide::challenge::StoredChallenge;
use crate::decide::challenge::origin::{self, Responder};
use crate::decide::login::check_request::CredentialForm;
use crate::decide::pin::otp_pin_mode;
use crate::decision::Stop;
use crate::policy::value::OtpPinMode;
use crate::record::TokenV1;
use crate::secret::SecretText;
use crate::token::AnsweredChallenge;
use crate::user::Serial;

static NO_OPTIONS: BTreeMap<String, String> = BTreeMap::new();

#[derive(Clone, Copy, Debug)]
pub(crate) struct LoginInput<'a> {
    pub(crate) auth: AuthContext<'a>,
    pub(crate) submitted: &'a SecretText,
    pub(crate) form: &'a CredentialForm,
    /// Whether to report the PIN and OTP lengths.
    pub(crate) auth_info: bool,
    pub(crate) transaction: Option<&'a str>,
    /// Parameters specific to the token type.
    pub(crate) options: &'a BTreeMap<String, String>,
    /// The challenge being answered, if it is stateless (not stored on the server).
    pub(crate) stateless_challenge: Option<AnsweredChallenge<'a>>,
    pub(crate) responder: Responder,
    /// Whether the user's password has already been verified. If so, the caller selects the tokens, which may come from
    /// any realm.
    pub(crate) is_second_step: bool,
}

impl<'a> LoginInput<'a> {
    pub(crate) fn new(auth: AuthContext<'a>, submitted: &'a SecretText) -> Self {
        Self {
            auth,
            submitted,
            form: &CredentialForm::Plain,
            auth_info: false,
            transaction: None,
            options: &NO_OPTIONS,
            stateless_challenge: None,
            responder: Responder::Client,
            is_second_step: false,
        }
    }

    pub(super) fn is_from_phone(&self) -> bool {
        self.responder == Responder::Phone
    }

    /// Returns the PIN mode. Once the password is verified, only administrators still need a PIN, and nobody the password.
    pub(crate) fn pin_mode(&self, cx: &mut Context<'_>, serials: &[Serial]) -> Result<OtpPinMode, Stop> {
        if self.is_second_step && !self.auth.entry.rules().needs_pin_after_password {
            return Ok(OtpPinMode::OnlyOtp);
        }
        let mode = otp_pin_mode(cx, self.auth, serials)?;
        Ok(if mode == OtpPinMode::Password && self.is_second_step { OtpPinMode::IgnorePin } else { mode })
    }

    /// Returns the challenges of a token that this login may answer, newest first.
    pub(super) fn challenges(
        &self,
        cx: &mut Context<'_>,
        serial: &Serial,
        token: &TokenV1,
    ) -> Vec<StoredChallenge> {
        origin::eligible_challenges(cx, (self.auth, self.responder), (serial, token), self.transaction)
    }
}
