//! Finds clients outside applications that accept a token alone, by dry runs for the enrolled users.
//!
//! Rules for users without a token have their own findings.

use std::collections::BTreeSet;
use std::iter::once;
use std::net::Ipv4Addr;
use std::sync::Arc;

use super::finding::LoginProblem;
use crate::configuration::Configuration;
use crate::context::Context;
use crate::decide::directory::roster_search::{prefetch_rosters, roster};
use crate::decide::directory::user::UserParams;
use crate::decide::login::dry_run::{Client, DryRun, Outcome, Report, login_policies, policy_addresses};
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::decision::facts::{Answer, Question};
use crate::policy::Policy;
use crate::policy::catalogue::authentication::FORWARD_SERVER;
use crate::record::IndexKey;
use crate::resolver::resolver_name::ADMIN_REALM;
use crate::resolver::roster::{Freshness, Roster};
use crate::user::{Owner, RealmName, ResolverSpec, UserEntry};

/// Dry runs in all, which the clients share.
const RUNS_MAX: usize = 20_000;
/// The number of users per client that may be looked up in the directory, if a roster does not settle their login.
const LOOKUPS_MAX: usize = 5;

struct EnrolledUser<'a> {
    realm: &'a RealmName,
    resolver: &'a ResolverSpec,
    roster: Arc<Roster>,
    position: usize,
    login: String,
}

pub(super) fn check_clients(cx: &mut Context<'_>) -> Result<Vec<LoginProblem>, Stop> {
    let configuration = cx.view.configuration();
    let mut problems = Vec::new();
    if configuration.settings.rejects_other_clients() {
        return Ok(problems);
    }
    let users = enrolled_users(cx, &configuration, &mut problems)?;
    let clients = clients(&configuration);
    let limit = RUNS_MAX.div_ceil(clients.len());
    for addresses in clients.chunk_by(|a, b| a.radius_client == b.radius_client) {
        problems.extend(check_client(cx, addresses, &users, limit)?);
    }
    Ok(problems)
}

/// Lists each client once for every address and NAS-Identifier that policies can tell apart.
fn clients(configuration: &Configuration) -> Vec<Client> {
    let named = policy_addresses(configuration);
    let identifiers: BTreeSet<_> =
        configuration.policies.iter().flat_map(|policy| policy.nas_identifiers()).collect();
    let mut clients = Vec::new();
    for entry in configuration.radius_clients.iter() {
        if configuration.application_of_radius_client(entry.name.as_str()).is_some() {
            continue;
        }
        let own =
            named.iter().filter(|&address| entry.networks.iter().any(|network| network.contains(address)));
        let addresses = own.copied().chain(entry.networks.iter().skip(1).map(|network| network.addr()));
        for address in once(None).chain(addresses.map(Some)) {
            let accepted = identifiers.iter().copied().filter(|_| entry.nas.is_none());
            clients.extend(once(None).chain(accepted.map(Some)).map(|nas| Client {
                radius_client: Some(entry.name.clone()),
                address,
                nas,
                application: None,
            }));
        }
    }
    // HTTP clients are not registered, so they can be anywhere.
    let addresses = once(Ipv4Addr::BROADCAST.into()).chain(named);
    clients.extend(addresses.map(|address| Client { address: Some(address), ..Client::default() }));
    clients
}

fn enrolled_users<'a>(
    cx: &mut Context<'_>,
    configuration: &'a Configuration,
    problems: &mut Vec<LoginProblem>,
) -> Result<Vec<EnrolledUser<'a>>, Stop> {
    // Any user may be enrolled on the other server.
    let may_forward = configuration.policies.may_set(FORWARD_SERVER.scope, FORWARD_SERVER.name);
    let mut users = Vec::new();
    let realms = configuration.realms.iter().filter(|(name, _)| name.as_str() != ADMIN_REALM);
    prefetch_rosters(cx, realms.clone().flat_map(|(_, realm)| &realm.resolvers), Freshness::BestEffort)?;
    for (realm, resolver) in
        realms.flat_map(|(name, realm)| realm.resolvers.iter().map(move |spec| (name, spec)))
    {
        let Availability::Available(roster) = roster(cx, resolver, Freshness::BestEffort)? else {
            problems.push(LoginProblem::Unchecked(resolver.resolver()));
            continue;
        };
        problems.extend(roster.is_truncated.then(|| LoginProblem::Unchecked(resolver.resolver())));
        let state = cx.view.untracked_state();
        let enrolled = roster.users().iter().enumerate().filter(|(_, user)| {
            let owner = Owner { resolver: resolver.clone(), user_id: user.user_id.clone() };
            may_forward || !state.index(&IndexKey::TokensOfOwner(owner)).1.is_empty()
        });
        users.extend(enrolled.map(|(position, user)| EnrolledUser {
            realm,
            resolver,
            roster: Arc::clone(&roster),
            position,
            login: user.login.to_string(),
        }));
    }
    Ok(users)
}

/// Tries up to `limit` users from each address of one client.
fn check_client(
    cx: &mut Context<'_>,
    addresses: &[Client],
    users: &[EnrolledUser<'_>],
    limit: usize,
) -> Result<Option<LoginProblem>, Stop> {
    let name = addresses.first().and_then(|client| client.radius_client.clone());
    // A dry run says nothing about other times.
    let is_timeless = !login_policies(&cx.view.configuration()).any(Policy::depends_on_time);
    let (mut lookups, mut checked) = (0, 0);
    // Evenly spread, so that a sample reaches the later realms too.
    for user in users.iter().step_by(users.len().div_ceil(limit).max(1)) {
        let params = UserParams {
            user: user.login.clone(),
            realm: Some(user.realm.to_string()),
            ..UserParams::default()
        };
        let (mut is_known, mut was_looked_up) = (is_timeless, false);
        for client in addresses {
            let login = DryRun { user: params.clone(), client: client.clone(), method: None };
            let report = match user.run_from_roster(cx, &login) {
                Some(report) => report,
                None if lookups == LOOKUPS_MAX => {
                    is_known = false;
                    continue;
                }
                None => {
                    was_looked_up = true;
                    login.run(cx)?
                }
            };
            if accepts_token_alone(&report) {
                return Ok(Some(LoginProblem::OneFactor(name)));
            }
            is_known &= !matches!(report.outcome, Outcome::Unknown(_) | Outcome::Forwarded);
        }
        lookups += usize::from(was_looked_up);
        checked += usize::from(is_known);
    }
    Ok((checked < users.len())
        .then(|| LoginProblem::FactorsUnchecked { client: name, users: users.len() - checked }))
}

fn accepts_token_alone(report: &Report) -> bool {
    report.application.is_none()
        && matches!(&report.outcome, Outcome::Accepted(how) if how.factors < 2 && how.first_factor.is_none() && how.rule.is_none())
}

impl EnrolledUser<'_> {
    /// Returns `None` if the login needs more than the roster has.
    fn run_from_roster(&self, cx: &mut Context<'_>, login: &DryRun) -> Option<Report> {
        let configuration = cx.view.configuration();
        let attributes = &configuration.sources.get(self.resolver)?.attributes;
        let entry: Arc<UserEntry> = self.roster.login_entry(self.position, attributes)?.into();
        let mut answers = Vec::new();
        loop {
            let result = login.run_with(cx, &configuration, &answers);
            let Err(Stop::Ask(question)) = result else { return result.ok() };
            let (Question::UserByLogin { resolver, .. } | Question::UserById { resolver, .. }) = &question
            else {
                return None;
            };
            let answer = Answer::User((resolver.spec == *self.resolver).then(|| Arc::clone(&entry)));
            answers.push((question, answer));
        }
    }
}
