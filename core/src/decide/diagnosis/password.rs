//! Finds out why even the correct password of a user would be rejected.

use super::Diagnosis;
use super::reason::DiagnosisReason;
use crate::audit::reason::FailureReason;
use crate::context::Context;
use crate::decide::directory::user::{KnownUser, resolver_ref};
use crate::decide::login::dry_run::{Outcome, Rejection, Report};
use crate::decision::Stop;
use crate::decision::facts::{Answer, Question};
use crate::record::{FirstFactor, ResolverKind};
use crate::resolver::hash_problem::HashProblem;
use crate::user::account::AccountRestriction;

/// Notes the password's problems in `found`. Returns a reason that replaces the dry run's result, which assumes that the
/// hash can be verified.
pub(super) fn inspect(
    cx: &mut Context<'_>,
    user: &KnownUser,
    report: &Report,
    found: &mut Diagnosis,
) -> Result<Option<DiagnosisReason>, Stop> {
    found.password_problem = find_restriction(user);
    let resolver = resolver_ref(cx, &user.owner.resolver).filter(|resolver| {
        matches!(resolver.definition.kind, ResolverKind::Passwd | ResolverKind::Sql)
            && resolver.spec.resolver().as_str() != crate::resolver::resolver_name::LOCAL_ADMIN_RESOLVER
    });
    let Some(resolver) = resolver else { return Ok(None) };
    let answer = cx.ask(Question::InspectPasswordHash { resolver, user_id: user.owner.user_id.clone() })?;
    let reason = if let Answer::HashInspected(problem) = answer {
        let reason = problem.map(|_| DiagnosisReason::UnverifiablePassword);
        (found.password_problem, found.hash_problem) = (found.password_problem.or(reason), *problem);
        reason
    } else {
        Some(DiagnosisReason::ResolverUnavailable)
    };
    let has_other_method = report
        .tokens
        .iter()
        .any(|(_, outcome)| matches!(outcome, Outcome::Accepted(_)) && !needs_password(outcome));
    Ok(reason.filter(|_| needs_password(&report.outcome) && !has_other_method))
}

/// Corrects an outcome for a user whose hash cannot be verified.
pub(super) fn reject_password_login(outcome: &mut Outcome) {
    if needs_password(outcome) {
        *outcome = Outcome::Rejected(Rejection::Reason(FailureReason::PasswordCheckRefused));
    }
}

fn needs_password(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Accepted(accepted) if accepted.first_factor == Some(FirstFactor::Password))
}

fn find_restriction(user: &KnownUser) -> Option<DiagnosisReason> {
    match user.entry.account.restriction? {
        AccountRestriction::Locked => Some(DiagnosisReason::AccountLocked),
        AccountRestriction::PasswordExpired => Some(DiagnosisReason::PasswordExpired),
        AccountRestriction::PasswordMustChange => Some(DiagnosisReason::PasswordMustChange),
        AccountRestriction::Disabled
        | AccountRestriction::Expired
        | AccountRestriction::LogonHours
        | AccountRestriction::Workstation => None,
    }
}
