//! Passkey login: issuing challenges and verifying assertions.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::answer::Assertion;
use super::credential::{COUNTER, LAST_AT, LAST_VERIFIED, Stored, USER_HANDLE, counter, moment};
use super::options::Request;
use super::origins::Origins;
use crate::algo::webauthn::{Expected, Report};
use crate::base64url;
use crate::context::Context;
use crate::decide::messages::outbox::Trigger;
use crate::decide::policies::{Who, known_owner, united, value};
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::authentication::FIDO2_USER_VERIFICATION;
use crate::policy::catalogue::authorization::FIDO2_ALLOWED_AUTHENTICATORS;
use crate::policy::value::Words;
use crate::record::{InfoValue, TokenV1, transaction_root};
use crate::secret::hmac_sha256;
use crate::token::challenge::{Attribute, validity_seconds};
use crate::token::{Answered, Attempt, Learned, Posed, Proof, TokenFault, Verification};
use crate::token_info;

/// The user verification requirement when a passkey is the only factor.
pub(crate) const FIRST_FACTOR: &str = "required";

/// The stored challenge and its requirements, so that later policy changes do not affect verification.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Question {
    pub(crate) challenge: String,
    pub(crate) user_verification: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) allowed_algorithms: Vec<i64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) origins: Vec<String>,
    /// Whether subdomains are rejected unless listed in `origins`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) refuses_subdomains: bool,
}

impl Question {
    /// Builds a login challenge. All login paths use this function, so that policies always apply.
    ///
    /// Fails if the token has no passkey or its authenticator model is not allowed.
    pub(crate) fn for_login(
        cx: &mut Context<'_>,
        (token, who): (&TokenV1, Who<'_>),
        challenge: String,
        user_verification: String,
    ) -> Result<Self, Stop> {
        let stored = stored_of(token)?;
        require_model(cx, &stored, who)?;
        let Origins { named, allows_subdomains } = Origins::for_login(cx, who, &stored)?;
        let refuses_subdomains = !allows_subdomains;
        Ok(Self {
            challenge,
            user_verification,
            allowed_algorithms: Vec::new(),
            origins: named,
            refuses_subdomains,
        })
    }

    pub(super) fn read(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok()
    }

    pub(super) fn to_text(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    pub(super) fn needs_verification(&self) -> bool {
        self.user_verification == FIRST_FACTOR
    }

    /// Serializes the challenge data. As in LinOTP, one JSON document is nested in another as a string.
    pub(crate) fn to_data(&self, request: &serde_json::Value) -> String {
        json!({ "challenge": self.to_text(), "signrequest": request }).to_string()
    }

    fn of_data(data: &str) -> Result<Self, TokenFault> {
        #[derive(Deserialize)]
        struct Data {
            challenge: String,
        }
        let data: Option<Data> = serde_json::from_str(data).ok();
        let question = data.and_then(|Data { challenge }| Self::read(&challenge));
        question.ok_or(TokenFault::Unusable("the stored challenge is corrupt"))
    }
}

/// Returns true if `model` is listed or the list is empty.
pub(super) fn is_allowed(models: &[Box<str>], model: &str) -> bool {
    models.is_empty() || models.iter().any(|allowed| allowed.eq_ignore_ascii_case(model))
}

fn stored_of(token: &TokenV1) -> Result<Stored, Refusal> {
    Stored::of(token).map_err(|fault| Refusal::Other(fault.to_string()))
}

/// Refuses a login with a passkey whose model the policies of scope `authorization` do not allow.
pub(crate) fn require_allowed_model(cx: &mut Context<'_>, token: &TokenV1, who: Who<'_>) -> Result<(), Stop> {
    require_model(cx, &stored_of(token)?, who)
}

fn require_model(cx: &mut Context<'_>, stored: &Stored, who: Who<'_>) -> Result<(), Stop> {
    if is_allowed(&united(cx, &FIDO2_ALLOWED_AUTHENTICATORS, who)?, &stored.aaguid) {
        return Ok(());
    }
    Err(Refusal::Other(format!("authenticators of model {} may not be used", stored.aaguid)).into())
}

pub(super) fn pose(cx: &mut Context<'_>, trigger: &Trigger<'_>, message: String) -> Result<Posed, Stop> {
    let stored = stored_of(trigger.token)?;
    let owner = match trigger.auth.user {
        Some(user) => Some(user.clone()),
        None => known_owner(cx, trigger.token)?,
    };
    let who = owner.as_ref().map_or_else(Who::default, Who::user);
    let wished = value(cx, &FIDO2_USER_VERIFICATION, who)?.and_then(|Words(words)| words.into_iter().next());
    // All passkeys in a transaction share one challenge, so that a single browser prompt can offer any of them.
    let root = transaction_root(trigger.transaction_id);
    let challenge =
        base64url::encode(&hmac_sha256(cx.facts.entropy, &[b"passkeys ", root.as_str().as_bytes()]));
    let verification = wished.map_or_else(|| "preferred".to_owned(), String::from);
    let question = Question::for_login(cx, (trigger.token, who), challenge, verification)?;
    let seconds = validity_seconds(&cx.view.configuration().settings, trigger.token);
    let rp_id = stored.rp_id.clone();
    let request = json!(Request {
        challenge: &question.challenge,
        timeout: seconds.saturating_mul(1000),
        rp_id: &rp_id,
        allow_credentials: [stored.into()],
        user_verification: &question.user_verification,
    });
    Ok(Posed {
        message,
        data: question.to_data(&request),
        attributes: vec![("signrequest", Attribute::Json(request.to_string()))],
    })
}

/// Checks the answer to a challenge.
pub(super) fn verify(attempt: &Attempt<'_>, answered: Answered<'_>) -> Result<Verification, TokenFault> {
    let rejected = |reason: &str| Ok(Verification::Rejected { reason: reason.to_owned(), is_copied: false });
    let stored = Stored::of(attempt.token)?;
    let question = Question::of_data(answered.data)?;
    let Some(answer) = Assertion::read(attempt.otp) else {
        return rejected("what was sent is not the answer of a passkey");
    };
    let own_handle = token_info::text(&attempt.token.info, USER_HANDLE).and_then(base64url::decode);
    let is_own_handle = match (&answer.user_handle, &own_handle) {
        (Some(sent), Some(own)) => sent == own,
        _ => true,
    };
    if Some(&answer.id) != base64url::decode(&stored.credential_id).as_ref() || !is_own_handle {
        return rejected("the response is from a different passkey");
    }
    let challenge = base64url::decode(&question.challenge).unwrap_or_default();
    let origins: Vec<&str> = question.origins.iter().map(String::as_str).collect();
    let expected = Expected {
        rp_id: &stored.rp_id,
        origins: &origins,
        allows_subdomains: !question.refuses_subdomains,
        challenge: &challenge,
        is_verification_needed: question.needs_verification(),
    };
    let (client_data, data) = (&answer.client_data, &answer.authenticator_data);
    match expected.login(&stored.key()?, client_data, data, &answer.signature) {
        Ok(report) => Ok(compare_counters(attempt, answered, report)),
        Err(fault) => rejected(&fault.to_string()),
    }
}

/// Checks that the signature counter increases.
///
/// A stale counter indicates a cloned authenticator, unless responses arrived out of order or the authenticator has
/// stopped counting, as password managers do.
fn compare_counters(attempt: &Attempt<'_>, answered: Answered<'_>, report: Report) -> Verification {
    let (known, counter) = (counter(attempt.usage), u64::from(report.counter));
    if known > 0 && counter <= known {
        let last = token_info::text(&attempt.usage.info, LAST_AT).unwrap_or_default();
        let is_copied = counter > 0 && *moment(answered.posed_at) > *last;
        let consequence = if is_copied { ": the passkey was cloned, so the token is disabled" } else { "" };
        let reason = format!("the passkey's counter went from {known} to {counter}{consequence}");
        return Verification::Rejected { reason, is_copied };
    }
    let flag = |is_set: bool| InfoValue::Json(is_set.to_string().into());
    let learned = [
        (COUNTER, InfoValue::Integer(report.counter.into())),
        (LAST_AT, InfoValue::Text(moment(attempt.now).into())),
        (LAST_VERIFIED, flag(report.is_verified)),
        ("backed_up", flag(report.is_backed_up)),
    ];
    let learned = learned.map(|(key, value)| Learned { key, value }).into();
    Verification::Accepted(Proof { learned, ..Proof::at(counter) })
}
