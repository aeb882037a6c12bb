//! What a policy meant in LinOTP together with other policies.

use regex::Regex;
use tessera_core::policy::{Policy, Scope};
use tessera_core::record::PolicyV1;

use crate::plan::Plan;
use crate::policies::{active_text, turns_on};
use crate::report::{Direction, Kind, Logins};

/// Self-service actions that need a recently verified second factor. Each name is a prefix.
const STEP_UP_ACTIONS: [&str; 9] =
    ["enroll", "activate", "assign", "unassign", "enable", "delete", "reset", "setOTPPIN", "setMOTPPIN"];

/// The plan must already have its policies and settings.
pub(crate) fn translate(plan: &mut Plan) {
    prohibit_tokenless_logins(plan);
    for policy in plan.policies.iter().filter(|policy| lacks_step_up(plan, policy)).collect::<Vec<_>>() {
        plan.report.entry(Kind::Policy, plan.policies.origin(policy.name.as_str())).note(
            "add mfa_login or verify, or users who have a token cannot make changes through /userservice \
             while security.userservice_factor is on",
        );
    }
}

/// LinOTP matches `serial` against an empty string if a login uses no token, whereas Tessera skips the action.
fn prohibit_tokenless_logins(plan: &mut Plan) {
    let admits_by_setting = plan.is_enabled("PassOnUserNoToken") || plan.is_enabled("PassOnUserNotFound");
    let blocked_logins = |policy: &&Policy| {
        let needs_no_token = |other: &Policy| {
            let is_shared =
                |realm: &String| [*policy, other].iter().all(|one| one.realm().specificity(realm).is_some());
            (turns_on(other, "passthru")
                || turns_on(other, "passOnNoToken")
                || active_text(other, "forward_server").is_some())
                && plan.realms.keys().any(is_shared)
        };
        active_text(policy, "serial")
            .is_some_and(|pattern| !Regex::new(pattern).is_ok_and(|regex| regex.is_match("")))
            && (admits_by_setting || plan.policies.iter().any(needs_no_token))
    };
    let policies: Vec<Policy> = plan.policies.iter().filter(blocked_logins).cloned().collect();
    let forwards = plan.policies.iter().any(|policy| active_text(policy, "forward_server").is_some());
    for policy in policies {
        let origin = plan.policies.origin(policy.name.as_str()).to_owned();
        let name = format!("{}_needs_token", policy.name);
        let prohibition = PolicyV1 {
            scope: Scope::Authentication.name().into(),
            action: "passthru=false, passOnNoToken=false".into(),
            ..PolicyV1::clone(&policy.record)
        };
        let entry = plan.report.entry(Kind::Policy, &origin);
        match plan.policies.add(&origin, &name, prohibition) {
            Ok(()) => entry.translate_to(name),
            Err(reason) => entry.note(reason),
        };
        entry.note("serial no longer rejects logins that a more specific policy, a setting or another server accepts without a token");
        entry.affect(
            Direction::Either,
            Logins { only_without_token: !forwards, ..Logins::under_policy(&policy.fields) },
        );
    }
}

/// Returns true if the policy's users cannot present the second factor that `/userservice` requires for changes.
fn lacks_step_up(plan: &Plan, policy: &Policy) -> bool {
    let (Some(Scope::Selfservice), Ok(actions)) = (policy.scope, policy.parsed_actions()) else {
        return false;
    };
    let allows_changes = actions.iter().any(|(name, _)| {
        STEP_UP_ACTIONS.iter().any(|prefix| name.starts_with(prefix)) && turns_on(policy, name)
    });
    let provides_factor = |other: &Policy| {
        let covers =
            |wide: &str, narrow: &str| wide == narrow || ["*", "* * * * * *;"].contains(&wide.trim());
        let (wide, narrow) = (&other.fields, &policy.fields);
        let covers_users = covers(&wide.realm, &narrow.realm) && covers(&wide.user, &narrow.user);
        // `mfa_login` applies before the user is known.
        other.scope == policy.scope
            && (turns_on(other, "mfa_login") || (turns_on(other, "verify") && covers_users))
            && covers(&wide.client, &narrow.client)
            && covers(&wide.time, &narrow.time)
    };
    allows_changes && !plan.policies.iter().any(provides_factor)
}
