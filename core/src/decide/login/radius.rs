//! RADIUS logins and their responses.

use std::borrow::Cow;
use std::net::IpAddr;

use super::application;
use super::authorize::LoginUser;
use super::check_request::{Check, CredentialForm};
use super::credential;
use super::grant::Claim;
use super::idempotency::Retry;
use super::pipeline::{Extras, Login};
use super::verdict::{LoginDetail, Verdict};
use crate::algo::chap::{ChapResponse, MsChapSession};
use crate::algo::radius::nas_identifier::NasKey;
use crate::configuration::radius_client::RadiusClientEntry;
use crate::decide::auth_context::{CallingStation, LoginSource};
use crate::decide::challenge::ChallengedToken;
use crate::decide::directory::user::{UserParams, queue_key};
use crate::decide::prelude::*;
use crate::token::parse_push_prompt;

pub const ACTION: &str = "validate/radius";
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
    pub chap: Option<Box<ChapResponse>>,
    /// Whether the User-Password was ignored because it is longer than RADIUS allows.
    pub is_password_too_long: bool,
    /// Whether the request carries no credential, so that only a push can authenticate the user.
    pub is_push_only: bool,
    /// The State attribute, which identifies the challenge being answered.
    pub state: Option<String>,
    /// The Calling-Station-Id attribute.
    pub calling_station: Option<String>,
    pub nas_identifier: Option<String>,
    /// The NAS-IP-Address and NAS-IPv6-Address attributes.
    pub nas_addresses: [Option<IpAddr>; 2],
    /// Deduplication key, which is the same for all retransmissions of a request.
    pub idempotency_key: Option<String>,
    /// See [`Check::follows_wait`].
    pub follows_wait: bool,
}

pub(crate) fn find_radius_client<'c>(
    configuration: &'c Configuration,
    name: &str,
) -> Result<&'c RadiusClientEntry, Refusal> {
    let found = configuration.radius_clients.iter().find(|client| client.name.as_str() == name);
    found.ok_or_else(|| Refusal::NotFound(text!(error_radius_client_name_not, name)))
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
        cx.nas = self.nas_identifier.as_deref().map(NasKey::new).or(cx.nas);
        cx.login.nas_addresses = self.nas_addresses;
        application::identify(cx, Some(&self.radius_client));
        let (kind, pass, form) = if self.is_push_only && cx.login_rules().delegates_first_factor() {
            ("radius push", Some(SecretText::default()), CredentialForm::PushOnly)
        } else {
            let form = self.chap.clone().map_or(CredentialForm::Plain, CredentialForm::Chap);
            // The application may have changed during the wait for the phone.
            ("radius", self.password.clone().filter(|_| !self.is_push_only), form)
        };
        let check = Check {
            user: self.user_params(cx)?,
            pass,
            form,
            transaction_id: self.state.clone(),
            idempotency_key: self.idempotency_key.clone(),
            follows_wait: self.follows_wait,
            source: LoginSource {
                entry: EntryPoint::Radius,
                radius_client: Some(self.effective_client_name(cx)),
                calling_station: self.calling_station.as_deref().and_then(CallingStation::new),
                is_text_only: true,
            },
            ..Check::default()
        };
        let login = Login {
            retry: Retry::of(&check, kind),
            note: self.nas_identifier.as_ref().map(|identifier| format!("NAS-Identifier {identifier}")),
            transaction: check.transaction_id.as_deref(),
            ..Login::new(&check.source, Extras::RadiusAttributes)
        };
        let outcome = login.run(
            cx,
            |cx| self.find(cx, &check),
            |cx, _, user, (check, serials)| check.check_found(cx, user, &serials),
        )?;
        let verdict = credential::rederive_session_keys(cx, &check, outcome.verdict)?;
        check.with_push_wait(cx, verdict)
    }
}

impl RadiusLogin {
    pub(super) fn user_params(&self, cx: &mut Context<'_>) -> Result<UserParams, Refusal> {
        let realm = find_radius_client(&cx.view.configuration(), &self.radius_client)?
            .record
            .realm
            .as_ref()
            .filter(|_| cx.login_rules().realm.is_none())
            .map(ToString::to_string);
        Ok(UserParams { realm, ..UserParams::login(&self.user) })
    }

    /// Returns the name that challenges and cached logins are bound to. A NAS-Identifier with its own policies counts
    /// as a separate RADIUS client, so that a login cannot start under one set of rules and finish under another.
    fn effective_client_name(&self, cx: &mut Context<'_>) -> String {
        match self.nas_identifier.as_ref().zip(cx.nas) {
            Some((identifier, nas)) if cx.view.configuration().policies.mentions_nas(nas) => {
                format!("{}/{}", self.radius_client, identifier.to_lowercase())
            }
            _ => self.radius_client.clone(),
        }
    }

    /// Returns the follow-up request that collects the push result once the wait is over.
    #[must_use]
    pub fn into_push_follow_up(self, challenge: &TransactionId) -> Self {
        let idempotency_key = self.idempotency_key.map(|key| format!("{key} {challenge}"));
        Self {
            password: Some(SecretText::default()),
            state: Some(challenge.to_string()),
            idempotency_key,
            follows_wait: true,
            ..self
        }
    }

    fn find<'c>(&self, cx: &mut Context<'_>, check: &'c Check) -> Result<Option<(Claim, Found<'c>)>, Stop> {
        // Reject a request without a user or password early, because some settings would otherwise cause it to be
        // accepted.
        if self.user.is_empty() || (check.pass.is_none() && self.chap.is_none()) {
            LoginUser::find(cx, &check.user)?;
            cx.record_failure_reason(if self.is_password_too_long {
                FailureReason::RadiusPasswordTooLong
            } else {
                FailureReason::RadiusPapRequired
            });
            return Ok(None);
        }
        let check = check.restrict_to_push(cx);
        let (claim, serials) = check.find(cx)?;
        Ok(Some((claim, (check, serials))))
    }
}

/// The request to check, and the tokens that it names.
type Found<'c> = (Cow<'c, Check>, Vec<Serial>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RadiusAnswer {
    /// Access-Accept, with attribute names and values.
    Accept(Vec<(String, String)>),
    /// Access-Accept for an MS-CHAPv2 request.
    AcceptMsChap(Vec<(String, String)>, Box<MsChapSession>),
    Reject,
    Challenge {
        state: String,
        /// Sent as the Reply-Message attribute.
        prompt: String,
    },
}

impl From<Verdict> for RadiusAnswer {
    fn from(verdict: Verdict) -> Self {
        if verdict.accepted() {
            return match verdict.ms_chap {
                Some(session) => Self::AcceptMsChap(verdict.attributes, session),
                None => Self::Accept(verdict.attributes),
            };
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
