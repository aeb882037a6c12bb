//! Finds the logins that end in an error, and the rules for users without a token that Tessera withholds.

use tessera_core::context::assumption::TokenlessRule;
use tessera_core::decide::directory::user::UserResolution;
use tessera_core::decide::login::dry_run::{Outcome, Rejection, Report};
use tessera_core::policy::Scope;
use tessera_core::policy::catalogue::authentication::DELETE_ON_AUTHENTICATION_EXCEED;
use tessera_core::policy::query::Lookup;

use super::findings::Finding;
use super::policy_matches::value;
use super::rehearsal::{Login, TrialError};
use super::state::MemoryState;
use crate::plan::Plan;
use crate::report::{Direction, Kind};

const WITHHELD: &str = "does not apply to users who have, or may have, a token in another realm or account, or on a \
                        forward_server";

pub(super) fn compare(
    plan: &Plan,
    login: &Login<'_>,
    state: &MemoryState,
) -> Result<Vec<Finding>, TrialError> {
    let new = login.run(state, &login.variant.logins)?;
    let is_this_account = match &new.user {
        UserResolution::Known(user) => user.owner.user_id == login.account.entry.user_id,
        UserResolution::NoUser => true,
        UserResolution::Unknown(_) | UserResolution::Ambiguous(_) | UserResolution::Unavailable(..) => false,
    };
    if !is_this_account {
        return Ok(Vec::new());
    }
    if let Outcome::Rejected(Rejection::Error(refusal)) = &new.outcome {
        let note = format!("logins end in an error: {refusal}");
        return Ok(vec![
            Finding::new(Kind::Realm, login.realm, note, Direction::MayReject).in_realm(login.realm),
        ]);
    }
    let tokenless = login.run(&login.rehearsal.tokenless_state, &login.variant.logins)?;
    if tokenless.outcome == Outcome::Forwarded && !tokenless.rules.contains(&TokenlessRule::Forwarding) {
        let note = "does not apply to users whose tokens are all disabled";
        let is_withheld = new.outcome != Outcome::Forwarded;
        return Ok(Vec::from_iter(
            is_withheld
                .then(|| about_rule(plan, login, TokenlessRule::Forwarding, note, Direction::MayReject)),
        ));
    }
    let old = old_rules(login, &tokenless)?;
    let tokens = || login.account.tokens_in(login.realm);
    let mut found = Vec::new();
    let direction = if new.rules.iter().all(|rule| old.contains(rule)) {
        Direction::MayReject
    } else {
        Direction::Either
    };
    for rule in old.iter().copied().filter(|rule| !new.rules.contains(rule)) {
        if tokens().next().is_none() {
            found.push(about_rule(plan, login, rule, WITHHELD, direction));
        } else if rule == TokenlessRule::AssignmentByCode && tokens().all(|token| !token.is_active) {
            found.push(about_rule(
                plan,
                login,
                rule,
                "does not apply to users who have a disabled token",
                direction,
            ));
        } else if tokens().all(|token| token.is_limited) && deletes_used_up_tokens(login) {
            let note = "does not apply once a used-up token has been deleted";
            found.push(about_rule(plan, login, rule, note, Direction::MayReject));
        }
    }
    Ok(found)
}

/// Returns the rules that the old server tries for this user if they have no token in the realm. It forwards last, and
/// a policy that forwards other logins does not count.
fn old_rules(login: &Login<'_>, tokenless: &Report) -> Result<Vec<TokenlessRule>, TrialError> {
    let local = login.run(&login.rehearsal.tokenless_state, &login.variant.local_logins)?;
    let is_exempt = local.rules.iter().any(|rule| {
        matches!(rule, TokenlessRule::NoTokenSetting | TokenlessRule::Passthru | TokenlessRule::NoTokenPolicy)
    });
    let is_forwarded = !is_exempt && tokenless.rules.contains(&TokenlessRule::Forwarding);
    Ok(local.rules.into_iter().chain(is_forwarded.then_some(TokenlessRule::Forwarding)).collect())
}

fn deletes_used_up_tokens(login: &Login<'_>) -> bool {
    value(login, &DELETE_ON_AUTHENTICATION_EXCEED, &login.subject()).is_some_and(|found| found.value)
}

/// Blames the policy that turns the rule on, or else the setting.
fn about_rule(
    plan: &Plan,
    login: &Login<'_>,
    rule: TokenlessRule,
    note: &str,
    direction: Direction,
) -> Finding {
    let mut accounts = login.rehearsal.accounts;
    let policy = [Scope::Authentication, Scope::Enrollment].into_iter().find_map(|scope| {
        let found = login.variant.policies.select(
            &Lookup::strict(scope, rule.name()),
            &login.subject(),
            &mut accounts,
        );
        Some(found.ok()?.first()?.policy)
    });
    let note = format!("{} {note}", rule.name());
    let finding = match policy.filter(|_| rule != TokenlessRule::NoTokenSetting) {
        Some(policy) => Finding::about_policy(plan, &policy.name, note, direction),
        None => Finding::new(Kind::Setting, rule.name(), note, direction),
    };
    finding.in_realm(login.realm)
}
