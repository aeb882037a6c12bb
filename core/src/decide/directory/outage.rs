//! Records and reports resolver outages.

use crate::audit::detail::resolver_note;
use crate::decide::prelude::*;
use crate::decision::availability::Outage;
use crate::decision::facts::Answer;
use crate::resolver::failure::{FailureCause, ResolverFailure};

/// Names only the kind of failure. The connector's message may name servers and accounts, and users see audit rows.
fn describe(spec: &ResolverSpec, failure: &ResolverFailure) -> Outage {
    let cause =
        if failure.cause == FailureCause::Other { "test it for details" } else { failure.cause.code() };
    Outage(format!("resolver {} is unavailable ({})", name_of(spec), cause.replace('_', " ")))
}

/// Records a failed query in the audit row. `failure` is `None` if the resolver is not defined.
pub(super) fn record(cx: &mut Context<'_>, spec: &ResolverSpec, failure: Option<ResolverFailure>) -> Outage {
    cx.resolver_unavailable = true;
    let sentence = resolver_note(spec.as_str());
    if !cx.audit.action_detail.contains(&sentence) {
        cx.audit.action_detail = format!("{}{sentence}", cx.audit.action_detail).into();
    }
    let Some(failure) = failure else { return Outage(format!("resolver {} does not exist", name_of(spec))) };

    let outage = describe(spec, &failure);
    cx.note_once(&outage.0);
    if !cx.outages.contains(&outage) {
        cx.outages.push(outage.clone());
    }
    outage
}

/// Says so if one of this request's searches in the resolver was truncated.
pub(crate) fn truncation(cx: &Context<'_>, spec: &ResolverSpec) -> Option<Outage> {
    let is_truncated = cx.facts.answers.iter().any(|(question, answer)| {
        matches!(answer, Answer::TruncatedUsers(_))
            && matches!(question, Question::SearchUsers { resolver, .. } if resolver.spec == *spec)
    });
    is_truncated.then(|| Outage(format!("the user list of resolver {} is truncated", name_of(spec))))
}

/// If a resolver left a password unchecked, records that as the reason for the failed login and returns true.
pub(crate) fn record_unchecked_password(cx: &mut Context<'_>) -> bool {
    let answers = cx.facts.answers.iter();
    for (_, answer) in answers.filter(|(question, _)| matches!(question, Question::CheckPassword { .. })) {
        if let Answer::PasswordCheckRefused(code) = answer {
            cx.record_failure_with(FailureReason::PasswordCheckRefused, code);
            return true;
        }
        if answer.resolver_failure().is_some() {
            cx.record_failure_reason(FailureReason::ResolverUnavailable);
            return true;
        }
    }
    false
}

/// Returns true if a failed sign-in is to be reported as an outage.
///
/// While one of the resolvers cannot check passwords, that applies to wrong passwords and unknown names too. Otherwise
/// the reply would reveal which names exist.
pub(crate) fn affects_sign_in(cx: &Context<'_>) -> Result<bool, Stop> {
    if cx.resolver_unavailable || cx.login.is_outage() {
        return Ok(true);
    }
    for (question, answer) in cx.facts.answers {
        if matches!(question, Question::CheckPassword { .. }) && answer.resolver_failure().is_some() {
            return Ok(true);
        }
        if let Question::UserByLogin { resolver, .. } = question
            && *cx.ask(Question::PasswordCheckHealth { resolver: resolver.clone() })? != Answer::Loaded
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Reports a denial as an outage if the administrator's own entry, on which roles depend, could not be read.
pub(crate) fn explain_denial(cx: &Context<'_>, refusal: Refusal) -> Refusal {
    let (Refusal::NotAllowed(_), Some(caller)) = (&refusal, &cx.facts.caller.administrator) else {
        return refusal;
    };
    let is_own_lookup = |question: &Question| {
        matches!(question, Question::UserByLogin { resolver, login }
            if resolver.spec == caller.resolver && *login == caller.login)
    };
    let mut lookups = cx.facts.answers.iter().filter(|(question, _)| is_own_lookup(question));
    let failure = lookups.find_map(|(_, answer)| answer.resolver_failure());
    failure.map_or(refusal, |failure| describe(&caller.resolver, &failure).refusal("check your permissions"))
}
