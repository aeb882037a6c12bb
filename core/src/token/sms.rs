//! `sms`: an event-based OTP that the server sends by SMS.
//!
//! The server sends the OTP for the token's current counter. The OTP is valid for a few minutes and can be submitted
//! without the challenge's transaction ID, because stateless RADIUS clients send the PIN and OTP together.

use std::collections::BTreeMap;

use super::Cooldown;
use super::hmac::{hotp_for_token, is_last_used_otp, requested_seed};
use crate::algo::seed;
use crate::decide::auth_context::AuthContext;
use crate::decide::messages::compose::{may_trigger_sms, should_send_next_sms, sms_text};
use crate::decide::messages::outbox::{DeliveryMode, OtpMessage, send};
use crate::decide::stored::transaction_id::fresh_id;
use crate::message::template::MessageBody;
use crate::record::Channel;
use crate::token::Attribute;
use crate::token::prelude::*;
use crate::user::TransactionId;

pub(super) struct Sms;

/// Token info key for the phone number.
pub(super) const PHONE: &str = "phone";
/// Usage info key for the OTP's expiry in Unix seconds.
const EXPIRY_KEY: &str = "until";
/// The hash algorithm for SMS OTPs. In LinOTP, tokens configured with any other algorithm fail to verify.
pub(super) const HASH: &str = "sha1";
const SEED_BYTES: usize = 20;

impl TokenRules for Sms {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            pin_triggers_challenge: true,
            response_mode: ResponseMode::Anytime,
            prompt: "sms submitted",
            ..Profile::new("sms", "sms", "LSSM", LoginModes::Challenge)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        let phone = non_blank(request.phone.as_deref()).ok_or(Refusal::MissingParameter(PHONE))?;
        set_seed(cx, request, draft)?;
        draft.token.info.insert(PHONE.into(), InfoValue::Text(phone.into()));
        Ok(())
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let until = token_info::integer(&attempt.usage.info, EXPIRY_KEY)?;
        let now = i64::try_from(attempt.now.seconds()).unwrap_or(i64::MAX);
        if until.is_some_and(|until| until < now) {
            return Ok(Verification::WRONG);
        }
        let hotp = hotp_for_token(attempt.keyring, attempt.serial, attempt.token, HASH)?;
        let next = attempt.usage.next_counter;
        let end = next.saturating_add(attempt.token.count_window.into());
        // The OTP at counter 0 is never sent.
        let found = hotp.find(attempt.otp, next.max(1)..end);
        Ok(found.map_or(Verification::WRONG, |counter| Verification::Accepted(Proof::with_counter(counter))))
    }

    fn is_last_accepted_otp(&self, attempt: &Attempt<'_>) -> Result<bool, TokenError> {
        is_last_used_otp(attempt, HASH)
    }

    fn is_challenged_without_pin(&self, cx: &mut Context<'_>, token: &TokenV1) -> Result<bool, Stop> {
        may_trigger_sms(cx, token)
    }

    fn cooldown(&self, settings: &Settings) -> Option<Cooldown> {
        let seconds = settings.sms_cooldown_seconds();
        Some(Cooldown { seconds, message: "sms with otp already submitted" })
    }

    fn issue_challenge(&self, cx: &mut Context<'_>, trigger: &Trigger<'_>) -> Result<NewChallenge, Stop> {
        let counter = cx.view.usage(trigger.serial).next_counter.saturating_add(1);
        let until = send_sms(cx, trigger, counter, DeliveryMode::BeforeReply)?;
        let data = serde_json::json!({ "valid_until": until }).to_string();
        let message = self.challenge_prompt(&cx.view.configuration().settings);
        Ok(sent_challenge(trigger, message, data))
    }

    /// Sends the next OTP if a policy requests it. A failure does not affect the login.
    fn after_login(
        &self,
        cx: &mut Context<'_>,
        (serial, token): (&Serial, &TokenV1),
        auth: AuthContext<'_>,
        options: &BTreeMap<String, String>,
    ) -> Result<(), Stop> {
        if !should_send_next_sms(cx, auth.user)? {
            return Ok(());
        }
        let id: TransactionId = fresh_id(cx, 0)?;
        let counter = cx.view.usage(serial).next_counter;
        let trigger = Trigger { serial, token, options, transaction_id: &id, auth };
        match send_sms(cx, &trigger, counter, DeliveryMode::Background) {
            Err(Stop::Refuse(refusal)) => cx.note(&format!("automatic SMS not sent: {refusal}")),
            outcome => {
                outcome?;
            }
        }
        Ok(())
    }
}

/// Sends the OTP for `counter`, sets the token's counter to that value, and returns the OTP's expiry.
fn send_sms(
    cx: &mut Context<'_>,
    trigger: &Trigger<'_>,
    counter: u64,
    mode: DeliveryMode,
) -> Result<u64, Stop> {
    let otp = code(cx, trigger, counter)?;
    let outgoing = OtpMessage { channel: Channel::Sms, trigger, otp, address_key: PHONE };
    send(cx, outgoing, mode, |cx, recipient| sms_text(cx, recipient, trigger.options).map(MessageBody::Sms))?;
    let valid = cx.view.configuration().settings.sms_validity_seconds();
    let until = cx.facts.now.plus_seconds(valid.into()).seconds();
    let mut usage = (*cx.view.usage(trigger.serial)).clone();
    usage.next_counter = counter;
    token_info::set_number(&mut usage.info, EXPIRY_KEY, until);
    cx.view.put_usage(trigger.serial, usage);
    Ok(until)
}

/// Builds the challenge for a sent OTP. Clients that do not support `transactionid` use `state`.
pub(super) fn sent_challenge(trigger: &Trigger<'_>, message: String, data: String) -> NewChallenge {
    let state = Attribute::Text(trigger.transaction_id.to_string());
    NewChallenge { message, data, attributes: vec![("state", state)] }
}

pub(super) fn code(cx: &Context<'_>, trigger: &Trigger<'_>, counter: u64) -> Result<SecretText, Stop> {
    let hotp = hotp_for_token(cx.facts.keyring, trigger.serial, trigger.token, HASH)?;
    Ok(SecretText::from(hotp.code(counter).as_str()))
}

/// Trims a parameter, treating blank values as absent.
pub(super) fn non_blank(parameter: Option<&str>) -> Option<&str> {
    parameter.map(str::trim).filter(|text| !text.is_empty())
}

/// Uses the given seed or generates one. The seed never leaves the server.
pub(super) fn set_seed(cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
    let requested = requested_seed(cx, request, SEED_BYTES)?;
    draft.seed = Some(requested.unwrap_or_else(|| seed::generate(&mut cx.random, SEED_BYTES)));
    draft.token.digits = request.otplen.unwrap_or_else(|| cx.view.configuration().settings.default_digits());
    Ok(())
}
