//! Self-service permissions. Every action is denied unless a policy names it; `*` grants nothing.

use crate::decide::policy_lookup::{PolicyTarget, all_values, subject, value};
use crate::decide::prelude::*;
use crate::policy::catalogue::selfservice::{
    ACTIVATE_PUSH_TOKEN, ACTIVATE_QR_TOKEN, FRESH_FACTOR, MFA_LOGIN,
};
use crate::policy::query::{Lookup, Precedence};
use crate::policy::value::IntOrDuration;

/// Returns true if a matching policy enables the action.
pub(super) fn allows(cx: &mut Context<'_>, target: PolicyTarget<'_>, action: &str) -> Result<bool, Stop> {
    let lookup = Lookup {
        skip_false_actions: true,
        precedence: Precedence::Lazy,
        ..Lookup::strict(Scope::Selfservice, action)
    };
    let (configuration, subject) = (cx.view.configuration(), subject(cx, target)?);
    let found = configuration.policies.select(&lookup, &subject, cx)?;
    Ok(found.iter().any(|found| found.policy.parsed_actions().is_ok_and(|items| items.get(action).is_some())))
}

/// Returns true if `mfa_login` is on. The login page must know that before the user is known, so it cannot vary by user.
pub(super) fn requires_factor(cx: &mut Context<'_>) -> Result<bool, Stop> {
    allows(cx, PolicyTarget::default(), MFA_LOGIN.name)
}

/// Returns true if a policy lets even users who have a token sign in with their password alone.
pub(super) fn waives_factor(cx: &mut Context<'_>, target: PolicyTarget<'_>) -> Result<bool, Stop> {
    Ok(!requires_factor(cx)?
        && (all_values(cx, &MFA_LOGIN, target)?.contains(&false)
            || matches!(
                value(cx, &FRESH_FACTOR, target)?,
                Some(IntOrDuration::Int(0) | IntOrDuration::Seconds(0))
            )))
}

/// Returns the actions of the user's most specific policies. LinOTP's frontends offer only these actions, although
/// actions from more general policies are also allowed.
pub(super) fn most_specific_actions(
    cx: &mut Context<'_>,
    target: PolicyTarget<'_>,
) -> Result<BTreeSet<String>, Stop> {
    let lookup = Lookup::whole_scope(Scope::Selfservice);
    let (configuration, subject) = (cx.view.configuration(), subject(cx, target)?);
    let found = configuration.policies.select(&lookup, &subject, cx)?;
    let items = found.iter().filter_map(|found| found.policy.parsed_actions().ok());
    Ok(items.flat_map(|items| items.iter().map(|(name, _)| name.to_owned())).collect())
}

pub(super) fn enroll_action(token_type: TokenType) -> String {
    format!("enroll{}", token_type.name().to_uppercase())
}

/// Returns the action that permits activating a paired phone, if the token type has one.
pub(super) fn activate_action(token_type: TokenType) -> Option<&'static str> {
    let rights = [(TokenType::Push, ACTIVATE_PUSH_TOKEN.name), (TokenType::Qr, ACTIVATE_QR_TOKEN.name)];
    rights.into_iter().find_map(|(known, right)| (known == token_type).then_some(right))
}
