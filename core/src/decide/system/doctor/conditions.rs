//! Checks whom policies and applications admit.

use std::sync::Arc;

use super::finding::{Finding, LoginProblem};
use super::policies::{active_policies, unused_name, value};
use crate::configuration::Configuration;
use crate::configuration::application::Application;
use crate::context::{Context, Request};
use crate::decide::directory::groups;
use crate::decide::directory::roster_search::{prefetch_rosters, roster};
use crate::decide::login::autoenroll::parse_types;
use crate::decide::system::issuer;
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::policy::catalogue::access::SystemRight;
use crate::policy::catalogue::authentication::PUSH_CONFIRMATION;
use crate::policy::catalogue::authorization::AUTHORIZE;
use crate::policy::catalogue::enrollment::{AUTOENROLLMENT, PUSH_APP};
use crate::policy::condition::user_list::with_group_names;
use crate::policy::{Policy, Scope};
use crate::record::{Channel, ResolverKind};
use crate::resolver::resolver_name::{name_of, spec};
use crate::resolver::roster::{Freshness, MEMBER_OF};
use crate::user::{PolicyName, ResolverSpec};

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
        let mut problems = Vec::new();
        for policy in names.iter().map(|name| configuration.policies.get(name)) {
            if let Some(policy) = policy {
                problems.extend(unmatched(cx, policy)?);
            }
            if policy.is_none_or(|policy| policy.scope == Some(Scope::Authorization)) {
                problems.extend(shut_out(&configuration));
            }
        }
        Ok(into_findings(problems))
    }
}

/// Drops duplicates.
pub(super) fn into_findings(problems: Vec<LoginProblem>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for finding in problems.into_iter().map(Finding::Login) {
        if !findings.contains(&finding) {
            findings.push(finding);
        }
    }
    findings
}

pub(super) fn check_all(cx: &mut Context<'_>) -> Result<Vec<LoginProblem>, Stop> {
    let configuration = cx.view.configuration();
    let mut problems = shut_out(&configuration);
    // A role repeats its condition in every scope.
    let policies = active_policies(&configuration.policies);
    for policy in policies.filter(|policy| policy.role.is_none() || policy.scope == Some(Scope::Admin)) {
        problems.extend(unmatched(cx, policy)?);
    }
    for (name, application) in configuration.applications.iter().filter(|(_, found)| found.record.enabled) {
        let record = &application.record;
        problems.extend((!record.is_reachable()).then(|| LoginProblem::NoConnection(name.clone())));
        for problem in issuer::check(cx, application)? {
            problems.push(LoginProblem::Issuer(name.clone(), problem));
        }
        problems.extend(autoenrollment(&configuration, application));
        if application.is_push_only() && lacks_one_tap_push(&configuration, application) {
            problems.push(LoginProblem::NoOneTapPush(name.clone()));
        }
        if let Some(until) = record.grace_until.filter(|until| cx.facts.now < *until) {
            problems.push(LoginProblem::GracePeriod { application: name.clone(), until });
        }
        let Some(realm) =
            configuration.realms.get(&record.realm).filter(|_| record.all_groups().next().is_some())
        else {
            continue;
        };
        let list = groups::list(cx, &realm.resolvers, Freshness::BestEffort)?;
        let claimed = application.oidc().and_then(|client| client.options.claimed_groups.as_ref());
        let only_claimed = || claimed.into_iter().flatten().filter(|group| !record.groups.contains(group));
        for group in record.groups.iter().filter(|_| application.oidc().is_some()).chain(only_claimed()) {
            let renamed =
                list.get(group).filter(|listed| !listed.group.name.eq_ignore_ascii_case(&group.name));
            problems.extend(renamed.map(|listed| LoginProblem::RenamedGroup {
                application: name.clone(),
                old: group.name.clone(),
                new: listed.group.name.clone(),
            }));
        }
        let empty =
            record.groups.iter().filter(|group| list.get(group).is_none_or(|listed| listed.members == 0));
        for group in empty.chain(only_claimed().filter(|group| list.get(group).is_none())) {
            problems.push(if list.is_complete_for(&group.resolver) {
                LoginProblem::EmptyGroup { application: name.clone(), group: group.name.clone() }
            } else {
                LoginProblem::Unchecked(group.resolver.clone())
            });
        }
    }
    Ok(problems)
}

fn lacks_one_tap_push(configuration: &Configuration, Application { record, .. }: &Application) -> bool {
    // LinOTP's app always takes one tap.
    if !configuration.policies.may_set(PUSH_APP.scope, PUSH_APP.name)
        && !configuration.providers_of(Channel::Push).names.is_empty()
    {
        return false;
    }
    let gateways = configuration
        .radius_clients
        .iter()
        .filter(|client| record.connection.radius_clients.contains(&client.name));
    gateways.flat_map(|client| &client.networks).any(|network| {
        !active_policies(&configuration.policies).any(|policy| {
            value(policy, &PUSH_CONFIRMATION)
                .is_some_and(|words| words.0.first().is_some_and(|word| &**word == "plain"))
                && policy.realm().specificity(record.realm.as_str()).is_some()
                && policy.may_match_network(network)
        })
    })
}

fn autoenrollment(configuration: &Configuration, application: &Application) -> Vec<LoginProblem> {
    if application.record.is_linotp() || !configuration.has_linotp_callers() {
        return Vec::new();
    }
    let policies = active_policies(&configuration.policies).filter(|policy| {
        let methods = value(policy, &AUTOENROLLMENT).and_then(|list| parse_types(&list));
        policy.realm().specificity(application.record.realm.as_str()).is_some()
            && methods.into_iter().flatten().any(|method| application.allows_method(method))
    });
    policies
        .map(|policy| LoginProblem::Autoenrollment {
            application: application.name.clone(),
            policy: policy.name.clone(),
        })
        .collect()
}

fn shut_out(configuration: &Configuration) -> Vec<LoginProblem> {
    let problems = configuration.realms_shut_out().into_iter().map(|realm| {
        let stem = format!("{realm}_users").replace(['-', '.'], "_");
        LoginProblem::RealmShutOut { realm, new_policy: unused_name(&configuration.policies, &stem) }
    });
    problems.collect()
}

/// Checks groups, and also logins where a typo decides who gets in.
fn unmatched(cx: &mut Context<'_>, policy: &Policy) -> Result<Vec<LoginProblem>, Stop> {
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
    let problems = users.unmatched_entries(&rosters, with_logins).into_iter().map(|entry| match incomplete {
        Some(spec) => LoginProblem::Unchecked(spec.resolver()),
        None => {
            LoginProblem::MatchesNobody { policy: policy.name.clone(), condition: with_group_names(entry) }
        }
    });
    Ok(problems.collect())
}

/// An Entra ID roster has only the groups in `GROUP_NAMES`, but `memberOf` can be compared with any group's ID.
fn lists_only_named_groups(resolver: &ResolverSpec, column: &str) -> bool {
    *resolver == spec(ResolverKind::Entra, name_of(resolver)) && column.contains(MEMBER_OF)
}
