//! What a login presents to the tokens.

use std::collections::BTreeMap;

use crate::context::Context;
use crate::decide::authentication::AuthContext;
use crate::decide::challenge::StoredChallenge;
use crate::decide::challenge::origin::{self, Responder};
use crate::decide::pin::otp_pin_mode;
use crate::decision::Stop;
use crate::policy::value::OtpPinMode;
use crate::record::{EntryPoint, TokenV1};
use crate::secret::SecretText;
use crate::token::Answered;
use crate::user::Serial;

static NO_OPTIONS: BTreeMap<String, String> = BTreeMap::new();

/// What to check.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Login<'a> {
    /// Entry point, user and caller.
    pub(crate) auth: AuthContext<'a>,
    /// The submitted text.
    pub(crate) submitted: &'a SecretText,
    /// Whether to tell the lengths of PIN and OTP.
    pub(crate) auth_info: bool,
    /// The transaction being answered.
    pub(crate) transaction: Option<&'a str>,
    /// The parameters for the token types.
    pub(crate) options: &'a BTreeMap<String, String>,
    /// The challenge being answered, if it is not stored.
    pub(crate) posed: Option<Answered<'a>>,
    /// Who sends the answer.
    pub(crate) responder: Responder,
    /// Whether the user's password was checked before. The caller has then chosen the tokens, in whatever realm they are.
    pub(crate) is_second_step: bool,
}

impl<'a> Login<'a> {
    /// A login with nothing but the submitted text.
    pub(crate) fn new(auth: AuthContext<'a>, submitted: &'a SecretText) -> Self {
        Self {
            auth,
            submitted,
            auth_info: false,
            transaction: None,
            options: &NO_OPTIONS,
            posed: None,
            responder: Responder::Client,
            is_second_step: false,
        }
    }

    pub(super) fn by_phone(&self) -> bool {
        self.responder == Responder::Phone
    }

    /// After the password, users need no PIN. Administrators do.
    pub(crate) fn pin_mode(&self, cx: &mut Context<'_>, serials: &[Serial]) -> Result<OtpPinMode, Stop> {
        if self.is_second_step && self.auth.entry != EntryPoint::Admin {
            return Ok(OtpPinMode::OnlyOtp);
        }
        otp_pin_mode(cx, self.auth, serials)
    }

    /// The challenges of a token that this login may answer, newest first.
    pub(super) fn challenges(
        &self,
        cx: &mut Context<'_>,
        serial: &Serial,
        token: &TokenV1,
    ) -> Vec<StoredChallenge> {
        origin::answerable(cx, (self.auth, self.responder), (serial, token), self.transaction)
    }
}
