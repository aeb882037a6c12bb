//! `email`: an event-based OTP that the server sends by e-mail.
//!
//! Each OTP is valid only for the challenge that triggered it.

use serde_json::Value;

use super::Cooldown;
use super::hmac::{hotp_for_attempt, is_last_used_otp};
use super::sms::{HASH, code, non_blank, sent_challenge, set_seed};
use crate::decide::messages::compose::mail_text;
use crate::decide::messages::outbox::{DeliveryMode, OtpMessage, send};
use crate::message::template::MessageBody;
use crate::record::Channel;
use crate::token::prelude::*;

pub(super) struct Email;

const ADDRESS: &str = "email_address";
/// Challenge data key for the counter of the OTP that was sent.
const COUNTER: &str = "counter_value";

impl TokenRules for Email {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            pin_triggers_challenge: true,
            binds_transactions: true,
            response_mode: ResponseMode::WhileChallengeOpen,
            prompt: "e-mail with otp submitted",
            ..Profile::new("email", "email", "LSEM", LoginModes::Challenge)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        let address = non_blank(request.email_address.as_deref());
        // LinOTP does not use its missing-parameter error code here.
        let address = address.ok_or_else(|| {
            Refusal::Invalid(text!(error_missing_parameter_address, address = ADDRESS)).about(ADDRESS)
        })?;
        set_seed(cx, request, draft)?;
        draft.token.info.insert(ADDRESS.into(), InfoValue::Text(address.into()));
        Ok(())
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let hotp = hotp_for_attempt(attempt, HASH)?;
        let sent = attempt.challenge.and_then(|challenge| counter_of_sent_otp(challenge.data, COUNTER));
        let Some(counter) = sent else { return Ok(Verification::WRONG) };
        Ok(Verification::accept_if(hotp.verify(attempt.otp, counter), Proof::with_counter(counter)))
    }

    fn is_last_accepted_otp(&self, attempt: &Attempt<'_>) -> Result<bool, TokenError> {
        is_last_used_otp(attempt, HASH)
    }

    fn cooldown(&self, settings: &Settings) -> Option<Cooldown> {
        let seconds = settings.email_cooldown_seconds();
        Some(Cooldown { seconds, message: "e-mail with otp already submitted" })
    }

    fn issue_challenge(&self, cx: &mut Context<'_>, trigger: &Trigger<'_>) -> Result<NewChallenge, Stop> {
        let mut usage = (*cx.view.usage(trigger.serial)).clone();
        usage.next_counter = usage.next_counter.saturating_add(1);
        let counter = usage.next_counter;
        let otp = code(cx, trigger, counter)?;
        let outgoing = OtpMessage { channel: Channel::Email, trigger, otp, address_key: ADDRESS };
        send(cx, outgoing, DeliveryMode::BeforeReply, |cx, recipient| {
            mail_text(cx, recipient).map(MessageBody::Mail)
        })?;
        cx.view.put_usage(trigger.serial, usage);
        let data = serde_json::json!({ COUNTER: counter.to_string() }).to_string();
        let message = self.challenge_prompt(&cx.view.configuration().settings);
        Ok(sent_challenge(trigger, message, data))
    }
}

/// Extracts the counter from a challenge's data.
pub(super) fn counter_of_sent_otp(data: &str, name: &str) -> Option<u64> {
    let data: Value = serde_json::from_str(data).ok()?;
    data.get(name)?.as_str()?.parse().ok()
}
