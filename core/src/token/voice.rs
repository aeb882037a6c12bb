//! `voice`: an OTP delivered by voice call.
//!
//! Each call uses a random counter, which is stored in the challenge.

use super::Cooldown;
use super::email::counter_of_sent_otp;
use super::hmac::{hotp_for_attempt, hotp_for_token};
use super::sms::{PHONE, non_blank, sent_challenge};
use crate::algo::seed;
use crate::decide::messages::compose::voice_call_text;
use crate::decide::messages::outbox::{DeliveryMode, OtpMessage, send};
use crate::message::template::MessageBody;
use crate::record::Channel;
use crate::token::prelude::*;

pub(super) struct Voice;

const HASH: &str = "sha256";
const SEED_BYTES: usize = 32;
/// Challenge data key for the OTP's counter.
const COUNTER: &str = "counter";

impl TokenRules for Voice {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            pin_triggers_challenge: true,
            binds_transactions: true,
            response_mode: ResponseMode::WhileChallengeOpen,
            prompt: "voice call triggered",
            ..Profile::new("voice", "voice", "KIVO", LoginModes::Challenge)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        let phone = non_blank(request.phone.as_deref()).ok_or(Refusal::MissingParameter(PHONE))?;
        if request.seed.provided.is_some() {
            return Err(Refusal::invalid("otpkey", "a voice token's seed cannot be set manually").into());
        }
        draft.seed = Some(seed::generate(&mut cx.random, SEED_BYTES));
        draft.token.digits =
            request.otplen.unwrap_or_else(|| cx.view.configuration().settings.default_digits());
        draft.token.info.insert(PHONE.into(), InfoValue::Text(phone.into()));
        draft.token.info.insert("hashlib".into(), InfoValue::Text(HASH.into()));
        Ok(())
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let hotp = hotp_for_attempt(attempt, HASH)?;
        let sent = attempt.challenge.and_then(|challenge| counter_of_sent_otp(challenge.data, COUNTER));
        let is_correct = sent.is_some_and(|counter| hotp.verify(attempt.otp, counter));
        Ok(Verification::accept_if(is_correct, Proof::NO_COUNTER))
    }

    fn cooldown(&self, settings: &Settings) -> Option<Cooldown> {
        let seconds = settings.voice_cooldown_seconds();
        Some(Cooldown { seconds, message: "voice call with otp already submitted" })
    }

    fn issue_challenge(&self, cx: &mut Context<'_>, trigger: &Trigger<'_>) -> Result<NewChallenge, Stop> {
        let counter = u64::from_be_bytes(cx.random.bytes());
        let hotp = hotp_for_token(cx.facts.keyring, trigger.serial, trigger.token, HASH)?;
        let otp = SecretText::from(hotp.code(counter).as_str());
        let outgoing = OtpMessage { channel: Channel::Voice, trigger, otp, address_key: PHONE };
        send(cx, outgoing, DeliveryMode::BeforeReply, |cx, recipient| {
            voice_call_text(cx, recipient).map(MessageBody::Call)
        })?;
        let data = serde_json::json!({ COUNTER: counter.to_string() }).to_string();
        Ok(sent_challenge(trigger, self.profile().prompt.to_owned(), data))
    }
}
