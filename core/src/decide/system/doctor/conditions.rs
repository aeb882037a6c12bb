//! Checks whom policies admit.

use super::finding::{AffectedObject, Finding};
use super::resolvers::unchecked;
use crate::decide::directory::roster_search::{prefetch_rosters, roster};
use crate::decide::prelude::*;
use crate::policy::catalogue::authorization::AUTHORIZE;
use crate::policy::condition::user_list::with_group_names;
use crate::resolver::resolver_name::spec;
use crate::resolver::roster::{Freshness, MEMBER_OF};
use crate::text::distinct;
use crate::text::shell::shell_quote;
use crate::user::PolicyName;

/// Returns the findings to show as warnings when policies are edited.
#[derive(Clone, Debug)]
pub enum CheckConditions {
    /// Policies that were just saved or deleted.
    Stored(Vec<PolicyName>),
    Draft(Arc<Policy>),
}

impl Request for CheckConditions {
    type Reply = Vec<Finding>;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
        let mut configuration = cx.view.configuration();
        let names = match self {
            Self::Stored(names) => names.as_slice(),
            Self::Draft(policy) => {
                let changes = [(policy.name.clone(), Some(Arc::clone(policy)))].into();
                configuration = Arc::new(configuration.with_policy_changes(&changes));
                std::slice::from_ref(&policy.name)
            }
        };
        let mut findings = Vec::new();
        for policy in names.iter().map(|name| configuration.policies.get(name)) {
            if let Some(policy) = policy {
                findings.extend(unmatched(cx, policy)?);
            }
            if policy.is_none_or(|policy| policy.scope == Some(Scope::Authorization)) {
                findings.extend(shut_out(&configuration));
            }
        }
        Ok(distinct(findings))
    }
}

pub(super) fn check_all(cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
    let configuration = cx.view.configuration();
    let mut findings = shut_out(&configuration);
    // A role repeats its condition in every scope.
    let policies = configuration.policies.active();
    for policy in policies.filter(|policy| policy.role.is_none() || policy.scope == Some(Scope::Admin)) {
        findings.extend(unmatched(cx, policy)?);
    }
    Ok(findings)
}

fn shut_out(configuration: &Configuration) -> Vec<Finding> {
    let findings = configuration.realms_shut_out().into_iter().map(|realm| {
        let stem = format!("{realm}_users").replace(['-', '.'], "_");
        realm_shut_out(realm.as_str(), &configuration.policies.unused_name(&stem))
    });
    findings.collect()
}

pub(super) fn realm_shut_out(realm: &str, new_policy: &PolicyName) -> Finding {
    let message = text!(doctor_no_user_realm_realm, realm);
    let fix = text!(doctor_add_policy_allows_realm);
    let command = format!(
        "tessera policy set {new_policy} --scope authorization --action authorize --realm={}",
        shell_quote(realm)
    );
    Finding::warning("realm_shut_out", message, fix)
        .about(AffectedObject::Realm, &[realm])
        .with_command(command)
}

/// Checks groups, and also logins where a typo decides who gets in.
fn unmatched(cx: &mut Context<'_>, policy: &Policy) -> Result<Vec<Finding>, Stop> {
    let with_logins = policy.parsed_actions().is_ok_and(|actions| actions.get(AUTHORIZE.name).is_some());
    let users = policy.user().ok().filter(|users| !users.unmatched_entries(&[], with_logins).is_empty());
    let Some(users) = users else { return Ok(Vec::new()) };
    let specs = cx.view.configuration().resolvers_for_policy(&policy.record);
    prefetch_rosters(cx, &specs, Freshness::BestEffort)?;
    let (mut rosters, mut incomplete) = (Vec::new(), None);
    for spec in &specs {
        let Availability::Available(roster) = roster(cx, spec, Freshness::BestEffort)? else {
            incomplete = Some(spec);
            continue;
        };
        if roster.is_truncated || roster.lacks_groups || lists_only_named_groups(spec, &policy.record.user) {
            incomplete = Some(spec);
        }
        rosters.push(roster);
    }
    let findings = users.unmatched_entries(&rosters, with_logins).into_iter().map(|entry| match incomplete {
        Some(spec) => unchecked(&spec.resolver()),
        None => matches_nobody(&policy.name, &with_group_names(entry)),
    });
    Ok(findings.collect())
}

pub(super) fn matches_nobody(policy: &PolicyName, condition: &str) -> Finding {
    let message = text!(doctor_in_policy_policy_condition, policy, condition);
    let fix = text!(doctor_check_name_and_groups);
    Finding::warning("policy_matches_nobody", message, fix).about(AffectedObject::Policy, &[policy])
}

/// An Entra ID roster has only the groups in `GROUP_NAMES`, but `memberOf` can be compared with any group's ID.
fn lists_only_named_groups(resolver: &ResolverSpec, column: &str) -> bool {
    *resolver == spec(ResolverKind::Entra, name_of(resolver)) && column.contains(MEMBER_OF)
}
