//! `push`: the user approves a login on their phone.
//!
//! Two apps are supported. LinOTP's app is reached through its vendor's push service. The free privacyIDEA
//! Authenticator polls the server and needs no push service.

mod free;
mod linotp;

pub use self::free::push_wish;
pub(crate) use self::free::{Enrolling, Phone, listed, may_poll};

use serde::{Deserialize, Serialize};

use super::phone::{ASKED, KEY_RECEIVED, set_state, state, unpaired, wanted_text};
use super::{
    Answering, Attempt, Decline, Draft, Heard, Memory, Modes, Posed, Profile, Proof, TokenFault, TokenRules,
    Verification,
};
use crate::algo::phone::{MESSAGE_MAX, Paired};
use crate::context::{Context, PHONES_LEVEL};
use crate::decide::messages::outbox::Trigger;
use crate::decide::policies::{Who, known_owner, value};
use crate::decide::stored::quota::{Quota, Sent};
use crate::decision::{Refusal, Stop};
use crate::policy::NO_REALM;
use crate::policy::catalogue::enrollment::PUSH_APP;
use crate::policy::value::Words;
use crate::record::{ChallengeV1, TokenInfo, TokenV1};
use crate::secret::Keyring;
use crate::settings::Settings;
use crate::token::init::Init;
use crate::token_info;

/// Appends the request's origin to the text displayed on the phone.
fn with_caller(text: &str, trigger: &Trigger<'_>) -> String {
    match trigger.auth.caller().as_str() {
        "" => text.to_owned(),
        caller => format!("{text}\n({caller})"),
    }
}

pub(super) struct Push;

/// The initial and final pairing states.
const UNPAIRED: &str = "unpaired";
const ACTIVE: &str = "active";
/// Tessera's token info key for the app. Absent for LinOTP's app.
const APP: &str = "push_app";
const FREE: &str = "privacyidea";

/// The data stored with a push challenge.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Asked {
    /// 1 until the login has collected the phone's confirmation.
    logins: u32,
    /// The data that LinOTP's app signs.
    #[serde(skip_serializing_if = "Option::is_none")]
    sig_base: Option<String>,
    /// The prompt for the privacyIDEA Authenticator.
    #[serde(skip_serializing_if = "Option::is_none")]
    question: Option<free::Question>,
}

impl Asked {
    pub(crate) fn read(data: &str) -> Result<Self, TokenFault> {
        serde_json::from_str(data).map_err(|_| TokenFault::Unusable("the stored challenge is corrupt"))
    }

    fn to_text(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }
}

/// The user's signed decision.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Word {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) accept: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reject: Option<String>,
    /// The button that was pressed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) answer: Option<String>,
    /// The reason for declining.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reason: Option<String>,
}

/// The decline reason that means the user did not start this login.
const ALARM: &str = "unknown_trigger";

pub(crate) fn is_free(info: &TokenInfo) -> bool {
    token_info::text(info, APP) == Some(FREE)
}

impl TokenRules for Push {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            skips_blanks: false,
            is_challenged_by_pin: true,
            binds_transactions: true,
            answering: Answering::OnPhone,
            prompt: "Please confirm on your phone",
            format_level: PHONES_LEVEL,
            ..Profile::new("push", "push", "KIPT", Modes::Challenge)
        };
        &PROFILE
    }

    fn unfinished<'t>(&self, info: &'t TokenInfo) -> Option<&'t str> {
        Some(state(info)).filter(|state| *state != ACTIVE)
    }

    fn is_connected(&self, info: &TokenInfo) -> bool {
        state(info) != UNPAIRED
    }

    fn enroll(&self, cx: &mut Context<'_>, _: &Init, draft: &mut Draft) -> Result<(), Stop> {
        let wanted = match known_owner(cx, &draft.token)? {
            Some(owner) => value(cx, &PUSH_APP, Who::user(&owner))?,
            None => {
                let realm = draft.token.realms.first().cloned().unwrap_or_else(|| NO_REALM.into());
                value(cx, &PUSH_APP, Who::realm(&realm))?
            }
        };
        let wants_free = matches!(wanted, Some(Words(words)) if words.iter().any(|word| &**word == FREE));
        // A token that is being paired again keeps its app.
        if is_free(&draft.token.info) || (wants_free && state(&draft.token.info).is_empty()) {
            free::begin(cx, draft)
        } else {
            linotp::begin(cx, draft)
        }
    }

    fn pair(&self, _: &mut Context<'_>, token: &TokenV1, paired: &Paired) -> Result<TokenV1, Stop> {
        linotp::pair(token, paired)
    }

    fn unpair(&self, token: &TokenV1) -> Option<TokenV1> {
        let mut token = unpaired(token);
        linotp::forget(&mut token.info);
        free::forget(&mut token.info);
        set_state(&mut token.info, UNPAIRED);
        Some(token)
    }

    fn may_answer(&self, settings: &Settings, wrong_answers: u32) -> bool {
        wrong_answers <= settings.number("PushMaxChallenges", 3)
    }

    fn pose(&self, cx: &mut Context<'_>, trigger: &Trigger<'_>) -> Result<Posed, Stop> {
        let text = wanted_text(cx, trigger)?;
        if text.len() > MESSAGE_MAX {
            let problem = format!("the phone app accepts at most {MESSAGE_MAX} bytes");
            return Err(Refusal::InvalidParameter { name: "data".to_owned(), problem }.into());
        }
        Quota::of_token(trigger.serial, trigger.token).spend(cx, Sent::Prompt)?;
        let prompt = self.prompt_in(&cx.view.configuration().settings);
        let mut asked = Asked { logins: 1, ..Asked::default() };
        let message = if is_free(&trigger.token.info) {
            let (message, question) = free::ask(cx, trigger, &text, prompt)?;
            asked.question = Some(question);
            message
        } else {
            asked.sig_base = Some(linotp::ask(cx, trigger, &text)?);
            prompt
        };
        if state(&trigger.token.info) == KEY_RECEIVED {
            let mut token = trigger.token.clone();
            set_state(&mut token.info, ASKED);
            cx.view.put_token(trigger.serial, token);
        }
        Ok(Posed { message, data: asked.to_text(), attributes: Vec::new() })
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenFault> {
        let refused = Ok(Verification::Refused(Memory::Keep));
        let Some(answered) = attempt.challenge else { return refused };
        let asked = Asked::read(answered.data)?;
        let Ok(word) = serde_json::from_str::<Word>(attempt.otp) else { return refused };
        let is_signed = match &asked.question {
            Some(question) => free::has_signed(attempt, question, &word),
            None => linotp::has_signed(attempt.token, &asked, &word),
        };
        let is_wrong_button = asked.question.as_ref().is_some_and(|question| question.right != word.answer);
        Ok(match (is_signed, &word.accept) {
            (false, _) => Verification::Refused(Memory::Keep),
            (true, Some(_)) if is_wrong_button => Verification::Declined { reason: Decline::WrongButton },
            (true, Some(_)) => Verification::Accepted(Proof::at(1)),
            (true, None) if word.reason.as_deref() == Some(ALARM) => {
                Verification::Declined { reason: Decline::Alarm }
            }
            (true, None) => Verification::Declined { reason: Decline::Plain },
        })
    }

    fn hear(&self, keyring: &Keyring, earlier: &ChallengeV1, submitted: &str) -> Result<Heard, TokenFault> {
        let mut asked = Asked::read(&earlier.data)?;
        if earlier.open {
            return match &asked.question {
                Some(question) if question.shows_code() => question.hear(keyring, submitted),
                Some(_) | None => Ok(Heard::Nothing),
            };
        }
        if earlier.confirmed != Some(true) || asked.logins == 0 {
            return Ok(Heard::Refused);
        }
        asked.logins = 0;
        Ok(Heard::Accepted(asked.to_text()))
    }

    /// The first approval completes the pairing.
    fn accepted(&self, token: &TokenV1) -> Option<TokenV1> {
        (state(&token.info) == ASKED).then(|| {
            let mut token = token.clone();
            set_state(&mut token.info, ACTIVE);
            token.active = true;
            token
        })
    }
}
