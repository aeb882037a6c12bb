//! `voice`: an OTP read out in a call.
//!
//! Each call uses a random counter, which is stored in the challenge.

use super::email::sent_counter;
use super::hmac::hotp_of_token;
use super::sms::{PHONE, given, submitted};
use super::{
    Answering, Attempt, Draft, Memory, Modes, Posed, Profile, Proof, Rest, TokenFault, TokenRules,
    Verification,
};
use crate::context::Context;
use crate::decide::messages::outbox::Trigger;
use crate::decide::messages::outbox::{Sending, When, send};
use crate::decide::messages::wording::call_text;
use crate::decision::{Refusal, Stop};
use crate::message::text::Wording;
use crate::record::Channel;
use crate::record::InfoValue;
use crate::secret::SecretText;
use crate::seed;
use crate::settings::Settings;
use crate::token::init::Init;

pub(super) struct Voice;

const HASH: &str = "sha256";
const SEED_BYTES: usize = 32;
/// Challenge data key for the OTP's counter.
const COUNTER: &str = "counter";

impl TokenRules for Voice {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            is_challenged_by_pin: true,
            binds_transactions: true,
            answering: Answering::WheneverOpen,
            prompt: "voice call triggered",
            ..Profile::new("voice", "voice", "KIVO", Modes::Challenge)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut Draft) -> Result<(), Stop> {
        let phone = given(request.phone.as_deref()).ok_or(Refusal::MissingParameter(PHONE))?;
        if request.seed.given.is_some() {
            let problem = "the seed of a voice token is always generated".to_owned();
            return Err(Refusal::InvalidParameter { name: "otpkey".to_owned(), problem }.into());
        }
        draft.seed = Some(seed::generate(&mut cx.random, SEED_BYTES));
        draft.token.digits =
            request.otplen.unwrap_or_else(|| cx.view.configuration().settings.default_digits());
        draft.token.info.insert(PHONE.into(), InfoValue::Text(phone.into()));
        draft.token.info.insert("hashlib".into(), InfoValue::Text(HASH.into()));
        Ok(())
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenFault> {
        let hotp = hotp_of_token(attempt.keyring, attempt.serial, attempt.token, HASH)?;
        let called = attempt.challenge.and_then(|challenge| sent_counter(challenge.data, COUNTER));
        Ok(match called {
            Some(counter) if hotp.is_code(attempt.otp, counter) => Verification::Accepted(Proof::UNCOUNTED),
            Some(_) | None => Verification::Refused(Memory::Keep),
        })
    }

    fn rest(&self, settings: &Settings) -> Option<Rest> {
        let seconds = settings.number("VoiceBlockingTimeout", 60);
        Some(Rest { seconds, message: "voice call with otp already submitted" })
    }

    fn pose(&self, cx: &mut Context<'_>, trigger: &Trigger<'_>) -> Result<Posed, Stop> {
        let counter = u64::from_be_bytes(cx.random.bytes());
        let hotp = hotp_of_token(cx.facts.keyring, trigger.serial, trigger.token, HASH)?;
        let otp = SecretText::from(hotp.code(counter).as_str());
        let sending = Sending { channel: Channel::Voice, trigger, otp, address: PHONE };
        send(cx, sending, When::WithReply, |cx, recipient| call_text(cx, recipient).map(Wording::Call))?;
        let data = serde_json::json!({ COUNTER: counter.to_string() }).to_string();
        Ok(submitted(trigger, self.profile().prompt.to_owned(), data))
    }
}
