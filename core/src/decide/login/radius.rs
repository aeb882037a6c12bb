//! Logins that come by RADIUS, and what their gateway is told.

use super::authorize::{LoginDetail, Visitor};
use super::once::repeatable;
use super::validate::{Check, Verdict};
use crate::algo::radius::PACKET_MAX;
use crate::algo::radius::dictionary::ReplyAttribute;
use crate::audit::reason::FailureReason;
use crate::configuration::Configuration;
use crate::context::{Context, Request};
use crate::decide::authentication::{Source, Station};
use crate::decide::challenge::ChallengedToken;
use crate::decide::directory::user::{UserParams, lane};
use crate::decide::policies::all_values;
use crate::decision::{Refusal, Stop};
use crate::gateway::Gateway;
use crate::policy::catalogue::authorization::RADIUS_REPLY;
use crate::record::{EntryPoint, TokenType};
use crate::secret::SecretText;
use crate::token::push_wish;
use crate::user::TransactionId;

/// The action of these logins in the audit trail.
pub const ACTION: &str = "validate/radius";
/// Bytes for the attributes of policies; the rest of a packet is left to proxies.
const ATTRIBUTES_MAX: usize = PACKET_MAX - 512;
/// Bytes of a prompt.
const PROMPT_MAX: usize = 1000;

/// An Access-Request of a known gateway.
#[derive(Clone, Debug, Default)]
pub struct RadiusLogin {
    /// The gateway's name.
    pub gateway: String,
    /// User-Name.
    pub user: String,
    /// User-Password; CHAP and EAP send none.
    pub password: Option<SecretText>,
    /// State: the challenge that is answered.
    pub state: Option<String>,
    /// Calling-Station-Id.
    pub station: Option<String>,
    /// The same for all transmissions of one request.
    pub repeat_key: Option<String>,
}

pub(crate) fn gateway<'c>(configuration: &'c Configuration, name: &str) -> Result<&'c Gateway, Refusal> {
    let found = configuration.gateways.iter().find(|gateway| gateway.name.as_str() == name);
    found.ok_or_else(|| Refusal::Other(format!("there is no RADIUS client {name}")))
}

impl Request for RadiusLogin {
    type Reply = Verdict;

    fn undelivered(reply: Verdict, challenge: &TransactionId) -> Verdict {
        reply.without(challenge)
    }

    fn lane(&self) -> Option<String> {
        Some(lane(&UserParams::login(&self.user), None))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Verdict, Stop> {
        let realm =
            gateway(&cx.view.configuration(), &self.gateway)?.record.realm.as_ref().map(ToString::to_string);
        let check = Check {
            user: UserParams { realm, ..UserParams::login(&self.user) },
            pass: self.password.clone(),
            transaction_id: self.state.clone(),
            repeat_key: self.repeat_key.clone(),
            source: Source {
                entry: EntryPoint::Radius,
                gateway: Some(self.gateway.clone()),
                station: self.station.as_deref().and_then(Station::new),
                is_text_only: true,
            },
            ..Check::default()
        };
        check.note_source(cx);
        let verdict = repeatable(cx, &check, "radius", |cx| self.log_in(cx, &check))?;
        check.waiting(cx, verdict)
    }
}

impl RadiusLogin {
    /// The request that takes the word of the phone, after this one has waited for it.
    #[must_use]
    pub fn after_phone(self, challenge: &TransactionId) -> Self {
        let repeat_key = self.repeat_key.map(|key| format!("{key} {challenge}"));
        Self { password: Some(SecretText::default()), state: Some(challenge.to_string()), repeat_key, ..self }
    }

    fn log_in(&self, cx: &mut Context<'_>, check: &Check) -> Result<Verdict, Stop> {
        // Settings can let requests without a user or a password pass.
        if self.user.is_empty() || self.password.is_none() {
            Visitor::find(cx, &check.user)?;
            cx.note_failure(FailureReason::RadiusPapRequired);
            return Ok(Verdict::default());
        }
        let (mut verdict, visitor) = check.narrowed_to_phone(cx).authorized(cx)?;
        if !verdict.accepted {
            return Ok(verdict);
        }
        match attributes(cx, &visitor)? {
            Ok(attributes) => verdict.attributes = attributes,
            // They may be what restricts the user, so nobody gets in without them.
            Err(problem) => {
                cx.audit.success = false;
                cx.audit.action_detail = FailureReason::RadiusReplyInvalid.sentence_with(&problem).into();
                verdict = Verdict::default();
            }
        }
        Ok(verdict)
    }
}

/// What policies add to an Access-Accept, or why it cannot be sent.
fn attributes(
    cx: &mut Context<'_>,
    visitor: &Visitor,
) -> Result<Result<Vec<(String, String)>, String>, Stop> {
    let mut all: Vec<(ReplyAttribute, String, String)> = Vec::new();
    let mut bytes = 0;
    for template in all_values(cx, &RADIUS_REPLY, visitor.who())?.into_iter().flat_map(|reply| reply.0) {
        let attribute = template.attribute;
        for value in template.values(visitor.known().map(|user| &*user.entry)) {
            if all
                .iter()
                .any(|(sent, _, text)| *sent == attribute && (!attribute.repeats() || *text == value))
            {
                continue;
            }
            match attribute.encode(&value) {
                Ok((_, encoded)) => bytes += 2 + encoded.len(),
                Err(expected) => return Ok(Err(format!("for {}, {expected} is expected", template.name))),
            }
            if bytes > ATTRIBUTES_MAX {
                return Ok(Err(
                    "too much for one packet; choose groups by a pattern, as in {groups:vpn-*}".to_owned()
                ));
            }
            all.push((attribute, template.name.clone(), value));
        }
    }
    Ok(Ok(all.into_iter().map(|(_, name, value)| (name, value)).collect()))
}

/// What a gateway is told.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RadiusAnswer {
    /// Access-Accept, with these attributes by name.
    Accept(Vec<(String, String)>),
    /// Access-Reject.
    Reject,
    /// Access-Challenge.
    Challenge {
        /// State.
        state: String,
        /// Reply-Message.
        prompt: String,
    },
}

impl From<Verdict> for RadiusAnswer {
    fn from(verdict: Verdict) -> Self {
        if verdict.accepted {
            return Self::Accept(verdict.attributes);
        }
        let asked = match (&verdict.challenge, &verdict.detail) {
            (Some(posed), _) => {
                prompt(posed.tokens()).map(|prompt| (posed.transaction_id().to_string(), prompt))
            }
            (None, detail) => detail.as_ref().and_then(LoginDetail::remote_challenge),
        };
        let Some((state, mut prompt)) = asked else { return Self::Reject };
        prompt.truncate(prompt.floor_char_boundary(PROMPT_MAX));
        Self::Challenge { state, prompt }
    }
}

/// One line for all tokens; `None` if each of them needs a browser or a picture.
fn prompt(tokens: &[ChallengedToken]) -> Option<String> {
    let mut ways: Vec<String> = Vec::new();
    for token in tokens {
        let message = token.message.trim_end_matches([' ', ':', '.']);
        let way = match token.answers_as() {
            Some(TokenType::Fido2 | TokenType::U2f | TokenType::Qr) => continue,
            Some(TokenType::Push) if !push_wish(&token.message).1 => format!("{message}, then enter OK here"),
            Some(TokenType::Ocra2) => {
                format!("Your answer to {}", token.text("challenge").unwrap_or(message))
            }
            _ => message.to_owned(),
        };
        if !ways.contains(&way) {
            ways.push(way);
        }
    }
    (!ways.is_empty()).then(|| format!("{}: ", ways.join(". Or: ").replace(char::is_control, " ")))
}
