//! The input to a token check: the credential, the eligible tokens, and the types that issue challenges.

use std::borrow::Cow;

use crate::decide::auth_context::AuthContext;
use crate::decide::challenge::StoredChallenge;
use crate::decide::challenge::origin::{self, Responder};
use crate::decide::directory::user::KnownUser;
use crate::decide::login::application;
use crate::decide::login::check_request::CredentialForm;
use crate::decide::person::account_status::{self, allows_token};
use crate::decide::person::factor::is_lost;
use crate::decide::pin::{otp_pin_mode, policy_realms};
use crate::decide::policy_lookup::{PolicyTarget, value, value_for_entry_point};
use crate::decide::prelude::*;
use crate::decide::token_holder::TokenHolder;
use crate::policy::catalogue::authentication::CHALLENGE_RESPONSE;
use crate::policy::value::{OtpPinMode, words};
use crate::token::AnsweredChallenge;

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

/// Selects the tokens that a login may use, before any of them is examined. The pipeline has admitted its user already.
///
/// Returns `None` if there is an objection to all tokens. The audit row then says why.
///
/// Without a user, each token's owner is checked.
pub(crate) fn eligible_tokens<'s>(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    serials: &'s [Serial],
) -> Result<Option<Cow<'s, [Serial]>>, Stop> {
    let (mut eligible, mut block) = (Cow::Borrowed(serials), None);
    for serial in serials {
        let is_allowed = match user {
            Some(_) => {
                account_status::check_token(cx, user, serial)?.inspect(|found| block = Some(*found)).is_none()
            }
            None => allows_token(cx, serial)?,
        };
        if !is_allowed {
            eligible.to_mut().retain(|other| other != serial);
        }
    }
    if eligible.is_empty() && !serials.is_empty() {
        if let Some(block) = block {
            account_status::record_once(cx, block);
        }
        return Ok(None);
    }
    let Some(application) = cx.login.application().cloned() else { return Ok(Some(eligible)) };
    let (mut accepted, mut objection) = (Vec::new(), None);
    for serial in eligible.iter() {
        match application::token_objection(cx, &application, serial)? {
            None => accepted.push(serial.clone()),
            reason => objection = objection.max(reason),
        }
    }
    // A lost token must not hide why the others are rejected.
    let has_candidate =
        accepted.iter().any(|serial| cx.view.token(serial).is_some_and(|token| !is_lost(&token)));
    Ok((has_candidate || application::passes(cx, objection)).then_some(accepted.into()))
}

/// The token types that use challenge-response although they also accept PIN and OTP in one step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ChallengeTypes {
    all: bool,
    types: Vec<TokenType>,
}

impl ChallengeTypes {
    /// Reads the token types that issue challenges from the policies of the user's realm, or of the tokens' realms if
    /// there is no user. In self-service, and at an application with an OTP prompt, every token type issues one.
    pub(super) fn for_login(
        cx: &mut Context<'_>,
        login: &LoginInput<'_>,
        serials: &[Serial],
    ) -> Result<Self, Stop> {
        let entry = login.auth.entry;
        let all = (login.is_second_step && entry.is_self_service()) || cx.login_rules().prompts_for_otp;
        let mut preference = Self { all, types: Vec::new() };
        match login.auth.user {
            Some(user) => {
                preference.add(
                    value_for_entry_point(cx, entry, &CHALLENGE_RESPONSE, PolicyTarget::user(user))?
                        .as_deref(),
                );
            }
            None => {
                let holder = TokenHolder::of_first(cx, &CHALLENGE_RESPONSE, serials)?;
                for realm in policy_realms(cx, serials) {
                    preference.add(value(cx, &CHALLENGE_RESPONSE, holder.in_realm(&realm))?.as_deref());
                }
            }
        }
        Ok(preference)
    }

    /// Adds the listed types, ignoring unknown names.
    fn add(&mut self, list: Option<&str>) {
        for word in words(list.unwrap_or_default()) {
            self.all |= word == "*";
            self.types.extend(TokenType::find(word));
        }
    }

    pub(super) fn includes(&self, token_type: TokenType) -> bool {
        self.all || self.types.contains(&token_type)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn type_list_is_case_insensitive_and_accepts_wildcard() {
        let read = |list: &str| {
            let mut preference = ChallengeTypes::default();
            preference.add(Some(list));
            [TokenType::Hmac, TokenType::Totp, TokenType::Pw].map(|kind| preference.includes(kind))
        };
        assert_eq!(read("HMAC totp"), [true, true, false]);
        assert_eq!(read("  pW nosuch"), [false, false, true]);
        assert_eq!(read("*"), [true; 3]);
        assert_eq!(read(""), [false; 3]);
    }
}
