//! Logins whose password has two readings, because the client may have URL-encoded it twice.
//!
//! Both readings are decided, but only one decision is committed, so a wrong password counts once. A server that counts
//! failures itself receives only one of them.

use super::application;
use super::authorize::LoginUser;
use super::privacyidea::{Credential, PrivacyideaCheck, PrivacyideaVerdict};
use crate::audit::AuditRowV1;
use crate::audit::reason::FailureReason::{
    UnreadableInput, UserHasNoToken, WrongOtp, WrongPassword, WrongPin,
};
use crate::context::login_origin::LoginObservations;
use crate::decide::directory::user::KnownUser;
use crate::decide::password;
use crate::decide::prelude::*;
use crate::secret::random::Random;

const OTP_DIGITS_MIN: usize = 4;

/// The failures which do not show that any part of the password was read correctly.
const NO_MATCH: [FailureReason; 4] = [WrongPin, WrongPassword, UserHasNoToken, UnreadableInput];

#[derive(Clone, Debug)]
pub struct EitherReading<R> {
    /// The request, with the likelier reading of its password.
    pub request: R,
    pub alternative: Option<SecretText>,
}

impl Request for EitherReading<PrivacyideaCheck> {
    type Reply = PrivacyideaVerdict;

    fn on_delivery_failure(reply: Self::Reply, challenge: &TransactionId) -> Self::Reply {
        PrivacyideaCheck::on_delivery_failure(reply, challenge)
    }

    fn queue_key(&self) -> Option<String> {
        self.request.queue_key()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let (Credential::UserOrSerial(check), Some(other)) = (&self.request.credential, &self.alternative)
        else {
            return self.request.decide(cx);
        };
        let Some(pass) = check.pass.as_ref().filter(|pass| !has_two_otps(pass.expose(), other.expose()))
        else {
            return self.request.decide(cx);
        };
        application::identify(cx, None);
        let transaction = check.transaction_id.as_deref();
        let login_user = LoginUser::find_for_transaction(cx, &check.user, &check.source, transaction)?;
        let user = login_user.as_known_user();
        let readings = order_by_hints(cx, user, [pass, other])?;
        let is_match = |reply: &Self::Reply| reply.verdict.accepted() || reply.verdict.challenge.is_some();
        let reply = decide_either(cx, readings, is_match, |cx, pass| {
            let mut check = check.clone();
            check.pass = Some(pass.clone());
            PrivacyideaCheck { credential: Credential::UserOrSerial(check), ..self.request }.decide(cx)
        })?;
        if let Some(user) = user {
            password::remember_rejections(cx, user)?;
        }
        Ok(reply)
    }
}

/// A directory sees only the first reading, so its earlier answers choose that one.
fn order_by_hints<'t>(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    [first, second]: [&'t SecretText; 2],
) -> Result<[&'t SecretText; 2], Stop> {
    let Some(user) = user else { return Ok([first, second]) };
    let swaps = password::recall(cx, user, second.expose())? > password::recall(cx, user, first.expose())?;
    Ok(if swaps { [second, first] } else { [first, second] })
}

/// Keeps the decision for the reading that gets further, and the first if neither does.
pub(crate) fn decide_either<T>(
    cx: &mut Context<'_>,
    [first, second]: [&SecretText; 2],
    is_match: fn(&T) -> bool,
    decide: impl Fn(&mut Context<'_>, &SecretText) -> Result<T, Stop>,
) -> Result<T, Stop> {
    let attempt = |cx: &mut Context<'_>, reading: &SecretText| {
        start_over(cx);
        decide(cx, reading)
    };
    let matched_nothing =
        |cx: &Context<'_>| cx.login.failure.is_some_and(|reason| NO_MATCH.contains(&reason));
    let reply = match attempt(cx, first) {
        // The reply may have been stored for the other reading.
        Err(Stop::Refuse(Refusal::IdempotencyKeyReused(_))) => return attempt(cx, second),
        result => result?,
    };
    let (has_right_pin, is_counted) = (cx.login.failure == Some(WrongOtp), cx.changes_state());
    if is_match(&reply) || !(has_right_pin || matched_nothing(cx)) {
        return Ok(reply);
    }
    let was_sent = cx.facts.answers.iter().any(|(asked, _)| counts_failures(asked));
    let result = attempt(cx, second);
    let gets_further = match &result {
        Ok(reply) if is_match(reply) => true,
        Ok(_) => (!has_right_pin && !matched_nothing(cx)) || (!is_counted && cx.changes_state()),
        Err(Stop::Ask(question)) => !(was_sent && counts_failures(question)),
        Err(Stop::Refuse(_) | Stop::Defect(_)) => true,
    };
    if gets_further { result } else { attempt(cx, first) }
}

/// Forgets an attempt. Its reads remain preconditions of the transaction.
fn start_over(cx: &mut Context<'_>) {
    cx.discard_changes();
    cx.random = Random::new(cx.facts.entropy);
    cx.audit = AuditRowV1::default();
    cx.login = LoginObservations::default();
    cx.verified_subject = None;
}

/// Returns true if the server that answers the question may lock an account.
fn counts_failures(question: &Question) -> bool {
    matches!(question, Question::ForwardLogin { .. })
        || matches!(question, Question::CheckPassword { resolver, .. } if resolver.definition.kind.may_lock_accounts())
}

/// Returns true if the readings would be two guesses at an OTP, as `12%203456` and `12 3456` are.
fn has_two_otps(first: &str, second: &str) -> bool {
    fn last_digits(text: &str) -> impl Iterator<Item = char> {
        text.chars()
            .rev()
            .filter(|c| c.is_ascii_graphic() || c.is_alphanumeric())
            .take_while(|c| c.is_numeric())
    }
    let pairs = || last_digits(first).zip(last_digits(second));
    pairs().count() >= OTP_DIGITS_MIN && pairs().any(|(one, other)| one != other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn readings_may_differ_in_the_pin_but_not_in_the_otp() {
        assert!(has_two_otps("12 3456", "12%203456"));
        assert!(!has_two_otps("1!755224", "1%21755224"));
        assert!(!has_two_otps("x!", "x%21"));
    }
}
