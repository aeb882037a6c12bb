//! Logging in: the challenge for the browser, and its answer.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::answer::Assertion;
use super::credential::{COUNTER, LAST_AT, LAST_VERIFIED, Stored, USER_HANDLE, counter, moment};
use super::options::Request;
use crate::algo::webauthn::{Expected, Report};
use crate::base64url;
use crate::context::Context;
use crate::decide::messages::outbox::Trigger;
use crate::decide::policies::{Who, known_owner, united, value};
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::authentication::FIDO2_USER_VERIFICATION;
use crate::policy::catalogue::authorization::FIDO2_ALLOWED_AUTHENTICATORS;
use crate::policy::catalogue::enrollment::FIDO2_ORIGINS;
use crate::policy::value::Words;
use crate::record::InfoValue;
use crate::record::transaction_root;
use crate::secret::hmac_sha256;
use crate::token::challenge::{Attribute, validity_seconds};
use crate::token::{Answered, Attempt, Learned, Posed, Proof, TokenFault, Verification};
use crate::token_info;

/// The user verification of a passkey that is the only factor.
pub(crate) const FIRST_FACTOR: &str = "required";

/// What was asked for, as it is stored: what the answer is compared with must not depend on a later policy.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Question {
    pub(crate) challenge: String,
    pub(crate) user_verification: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) allowed_algorithms: Vec<i64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) origins: Vec<String>,
}

impl Question {
    pub(super) fn read(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok()
    }

    pub(super) fn to_text(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    pub(super) fn needs_verification(&self) -> bool {
        self.user_verification == FIRST_FACTOR
    }

    /// As the data of a challenge; LinOTP nests one JSON text in another.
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
        question.ok_or(TokenFault::Unusable("the stored challenge is damaged"))
    }
}

/// Whether a model is in a list, which allows all if it is empty.
pub(super) fn is_allowed(models: &[Box<str>], model: &str) -> bool {
    models.is_empty() || models.iter().any(|allowed| allowed.eq_ignore_ascii_case(model))
}

/// Words a challenge.
pub(super) fn pose(cx: &mut Context<'_>, trigger: &Trigger<'_>, message: String) -> Result<Posed, Stop> {
    let stored = Stored::of(trigger.token).map_err(|fault| Refusal::Other(fault.to_string()))?;
    let owner = match trigger.auth.user {
        Some(user) => Some(user.clone()),
        None => known_owner(cx, trigger.token)?,
    };
    let who = owner.as_ref().map_or_else(Who::default, Who::user);
    if !is_allowed(&united(cx, &FIDO2_ALLOWED_AUTHENTICATORS, who)?, &stored.aaguid) {
        let text = format!("authenticators of model {} may not be used", stored.aaguid);
        return Err(Refusal::Other(text).into());
    }
    let wished = value(cx, &FIDO2_USER_VERIFICATION, who)?.and_then(|Words(words)| words.into_iter().next());
    // The same for all passkeys of a transaction, so that a browser can be asked for any of them at once.
    let root = transaction_root(trigger.transaction_id);
    let question = Question {
        challenge: base64url::encode(&hmac_sha256(
            cx.facts.entropy,
            &[b"passkeys ", root.as_str().as_bytes()],
        )),
        user_verification: wished.map_or_else(|| "preferred".to_owned(), String::from),
        allowed_algorithms: Vec::new(),
        origins: united(cx, &FIDO2_ORIGINS, who)?.into_iter().map(String::from).collect(),
    };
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
        return rejected("another passkey has answered");
    }
    let challenge = base64url::decode(&question.challenge).unwrap_or_default();
    let origins: Vec<&str> = question.origins.iter().map(String::as_str).collect();
    let expected = Expected {
        rp_id: &stored.rp_id,
        origins: &origins,
        challenge: &challenge,
        is_verification_needed: question.needs_verification(),
    };
    let (client_data, data) = (&answer.client_data, &answer.authenticator_data);
    match expected.login(&stored.key()?, client_data, data, &answer.signature) {
        Ok(report) => Ok(compare_counters(attempt, answered, report)),
        Err(fault) => rejected(&fault.to_string()),
    }
}

/// An authenticator that counts has to go on counting. A lower counter is that of a copy, unless the answer was only overtaken by
/// another one, or the authenticator has stopped counting, as password managers do.
fn compare_counters(attempt: &Attempt<'_>, answered: Answered<'_>, report: Report) -> Verification {
    let (known, counter) = (counter(attempt.usage), u64::from(report.counter));
    if known > 0 && counter <= known {
        let last = token_info::text(&attempt.usage.info, LAST_AT).unwrap_or_default();
        let is_copied = counter > 0 && *moment(answered.posed_at) > *last;
        let consequence = if is_copied { ": it was copied, and is disabled" } else { "" };
        let reason = format!("the counter of its passkey is {counter} after {known}{consequence}");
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
