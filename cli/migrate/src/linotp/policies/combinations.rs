//! What a policy meant in LinOTP together with other policies.

use regex::Regex;
use tessera_core::policy::step_up::{Addition, password_policy, verify_policy};
use tessera_core::policy::{Policy, Scope};
use tessera_core::record::PolicyV1;

use crate::plan::Plan;
use crate::policies::{active_text, turns_on};
use crate::report::{Direction, Entry, Kind, Logins};

/// The plan must already have its policies and settings.
pub(crate) fn translate(plan: &mut Plan) {
    prohibit_tokenless_logins(plan);
    add_policies(plan, password_policy, "users who have a token still sign in to self-service without it");
    // Unlike LinOTP, Tessera lets no password alone change a user's tokens.
    add_policies(
        plan,
        verify_policy,
        "users who have a token must verify it before they make changes in self-service",
    );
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
        let name = format!("{}_needs_token", policy.name);
        let prohibition = PolicyV1 {
            scope: Scope::Authentication.name().into(),
            action: "passthru=false, passOnNoToken=false".into(),
            ..PolicyV1::clone(&policy.record)
        };
        let entry = add_derived(plan, policy.name.as_str(), name, prohibition);
        entry.note("serial no longer rejects logins that a more specific policy, a setting or another server accepts without a token");
        entry.affect(
            Direction::Either,
            Logins { only_without_token: !forwards, ..Logins::under_policy(&policy.fields) },
        );
    }
}

fn add_policies(plan: &mut Plan, addition: Addition, note: &str) {
    let all: Vec<&Policy> = plan.policies.iter().collect();
    let added = all.iter().filter_map(|policy| Some((policy.name.clone(), addition(policy, &all)?)));
    for (source, (name, record)) in added.collect::<Vec<_>>() {
        add_derived(plan, source.as_str(), name, record).note(note);
    }
}

/// Adds a policy that follows from the policy `source`, and returns the report entry of both.
fn add_derived<'a>(plan: &'a mut Plan, source: &str, name: String, record: PolicyV1) -> &'a mut Entry {
    let origin = plan.policies.origin(source).to_owned();
    let entry = plan.report.entry(Kind::Policy, &origin);
    match plan.policies.add(&origin, &name, record) {
        Ok(()) => entry.translate_to(name),
        Err(reason) => entry.note(reason),
    }
}
