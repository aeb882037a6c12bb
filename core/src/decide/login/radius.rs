//! RADIUS logins and their responses.

use super::authorize::LoginUser;
use super::check_request::Check;
use super::idempotency::with_idempotency;
use super::verdict::{LoginDetail, Verdict};
use crate::algo::radius::PACKET_MAX;
use crate::algo::radius::dictionary::ReplyAttribute;
use crate::audit::reason::FailureReason;
use crate::configuration::Configuration;
use crate::context::{Context, Request};
use crate::decide::auth_context::{CallingStation, LoginSource};
use crate::decide::challenge::ChallengedToken;
use crate::decide::directory::user::{UserParams, queue_key};
use crate::decide::policy_lookup::all_values;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::authorization::RADIUS_REPLY;
use crate::radius_client::RadiusClientEntry;
use crate::record::{EntryPoint, TokenType};
use crate::secret::SecretText;
use crate::token::parse_push_prompt;
use crate::user::TransactionId;

pub const ACTION: &str = "validate/radius";
/// Maximum size in bytes of policy-defined attributes. The rest of the packet is reserved for proxies.
const ATTRIBUTE_BYTES_MAX: usize = PACKET_MAX - 512;
/// Maximum prompt length in bytes.
const PROMPT_MAX: usize = 1000;

/// An Access-Request from a known RADIUS client.
#[derive(Clone, Debug, Default)]
pub struct RadiusLogin {
    pub radius_client: String,
    /// The User-Name attribute.
    pub user: String,
    /// The User-Password attribute, which is absent with CHAP and EAP.
    pub password: Option<SecretText>,
    /// The State attribute, which identifies the challenge being answered.
    pub state: Option<String>,
    /// The Calling-Station-Id attribute.
    pub station: Option<String>,
    /// Deduplication key, which is the same for all retransmissions of a request.
    pub idempotency_key: Option<String>,
}

pub(crate) fn find_radius_client<'c>(
    configuration: &'c Configuration,
    name: &str,
) -> Result<&'c RadiusClientEntry, Refusal> {
    let found = configuration.radius_clients.iter().find(|client| client.name.as_str() == name);
    found.ok_or_else(|| Refusal::Other(format!("RADIUS client {name} not found")))
}

impl Request for RadiusLogin {
    type Reply = Verdict;

    fn on_delivery_failure(reply: Verdict, challenge: &TransactionId) -> Verdict {
        reply.without_challenge(challenge)
    }

    fn queue_key(&self) -> Option<String> {
        Some(queue_key(&UserParams::login(&self.user), None))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Verdict, Stop> {
        let realm = find_radius_client(&cx.view.configuration(), &self.radius_client)?
            .record
            .realm
            .as_ref()
            .map(ToString::to_string);
        let check = Check {
            user: UserParams { realm, ..UserParams::login(&self.user) },
            pass: self.password.clone(),
            transaction_id: self.state.clone(),
            idempotency_key: self.idempotency_key.clone(),
            source: LoginSource {
                entry: EntryPoint::Radius,
                radius_client: Some(self.radius_client.clone()),
                station: self.station.as_deref().and_then(CallingStation::new),
                is_text_only: true,
            },
            ..Check::default()
        };
        check.audit_source(cx);
        let verdict = with_idempotency(cx, &check, "radius", |cx| self.log_in(cx, &check))?;
        check.with_push_wait(cx, verdict)
    }
}

impl RadiusLogin {
    /// Returns the follow-up request that collects the push result once the wait is over.
    #[must_use]
    pub fn into_push_follow_up(self, challenge: &TransactionId) -> Self {
        let idempotency_key = self.idempotency_key.map(|key| format!("{key} {challenge}"));
        Self {
            password: Some(SecretText::default()),
            state: Some(challenge.to_string()),
            idempotency_key,
            ..self
        }
    }

    fn log_in(&self, cx: &mut Context<'_>, check: &Check) -> Result<Verdict, Stop> {
        // Reject these early, because some settings would accept a request without a user or password.
        if self.user.is_empty() || self.password.is_none() {
            LoginUser::find(cx, &check.user)?;
            cx.note_failure(FailureReason::RadiusPapRequired);
            return Ok(Verdict::default());
        }
        let (mut verdict, login_user) = check.restrict_to_push(cx).check_and_authorize(cx)?;
        if !verdict.accepted {
            return Ok(verdict);
        }
        match attributes(cx, &login_user)? {
            Ok(attributes) => verdict.attributes = attributes,
            // The attributes may restrict the user's access, so never accept without them.
            Err(problem) => {
                cx.audit.success = false;
                cx.audit.action_detail = FailureReason::RadiusReplyInvalid.sentence_with(&problem).into();
                verdict = Verdict::default();
            }
        }
        Ok(verdict)
    }
}

/// Returns the attributes that policies add to an Access-Accept, or the reason they cannot be sent.
fn attributes(
    cx: &mut Context<'_>,
    login_user: &LoginUser,
) -> Result<Result<Vec<(String, String)>, String>, Stop> {
    let mut all: Vec<(ReplyAttribute, String, String)> = Vec::new();
    let mut bytes = 0;
    for template in
        all_values(cx, &RADIUS_REPLY, login_user.policy_subject())?.into_iter().flat_map(|reply| reply.0)
    {
        let attribute = template.attribute;
        for value in template.values(login_user.known().map(|user| &*user.entry)) {
            if all
                .iter()
                .any(|(sent, _, text)| *sent == attribute && (!attribute.is_repeatable() || *text == value))
            {
                continue;
            }
            match attribute.encode(&value) {
                Ok((_, encoded)) => bytes += 2 + encoded.len(),
                Err(expected) => {
                    return Ok(Err(format!("invalid value for {}: expected {expected}", template.name)));
                }
            }
            if bytes > ATTRIBUTE_BYTES_MAX {
                return Ok(Err(
                    "too large for one packet; filter groups with a pattern such as {groups:vpn-*}"
                        .to_owned(),
                ));
            }
            all.push((attribute, template.name.clone(), value));
        }
    }
    Ok(Ok(all.into_iter().map(|(_, name, value)| (name, value)).collect()))
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RadiusAnswer {
    /// Access-Accept, with attribute names and values.
    Accept(Vec<(String, String)>),
    Reject,
    Challenge {
        state: String,
        /// Sent as the Reply-Message attribute.
        prompt: String,
    },
}

impl From<Verdict> for RadiusAnswer {
    fn from(verdict: Verdict) -> Self {
        if verdict.accepted {
            return Self::Accept(verdict.attributes);
        }
        let challenge = match (&verdict.challenge, &verdict.detail) {
            (Some(issued), _) => {
                prompt(issued.tokens()).map(|prompt| (issued.transaction_id().to_string(), prompt))
            }
            (None, detail) => detail.as_ref().and_then(LoginDetail::remote_challenge),
        };
        let Some((state, mut prompt)) = challenge else { return Self::Reject };
        prompt.truncate(prompt.floor_char_boundary(PROMPT_MAX));
        Self::Challenge { state, prompt }
    }
}

/// Builds a one-line prompt for all tokens. Returns `None` if they all need a browser or a QR code.
fn prompt(tokens: &[ChallengedToken]) -> Option<String> {
    let mut options: Vec<String> = Vec::new();
    for token in tokens {
        let message = token.message.trim_end_matches([' ', ':', '.']);
        let option = match token.effective_type() {
            Some(TokenType::Fido2 | TokenType::U2f | TokenType::Qr) => continue,
            Some(TokenType::Push) if !parse_push_prompt(&token.message).1 => {
                format!("{message}, then enter OK here")
            }
            Some(TokenType::Ocra2) => {
                format!("Enter the response to challenge {}", token.attribute("challenge").unwrap_or(message))
            }
            _ => message.to_owned(),
        };
        if !options.contains(&option) {
            options.push(option);
        }
    }
    (!options.is_empty()).then(|| format!("{}: ", options.join(". Or: ").replace(char::is_control, " ")))
}
