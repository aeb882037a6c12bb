//! Finds clients outside applications that accept a token alone, by dry runs for a sample of the enrolled users.
//!
//! Rules for users without a token have their own findings.

use std::sync::Arc;

use super::finding::LoginProblem;
use crate::availability::Availability;
use crate::context::Context;
use crate::decide::directory::roster_search::{prefetch_rosters, roster};
use crate::decide::directory::user::UserParams;
use crate::decide::login::dry_run::{Client, DryRun, Outcome, Report};
use crate::decision::Stop;
use crate::facts::{Answer, Question};
use crate::record::IndexKey;
use crate::resolver_name::ADMIN_REALM;
use crate::roster::{Freshness, Roster};
use crate::user::{Owner, RealmName, ResolverSpec, UserEntry};

/// Dry runs per resolver of a realm, which the clients share.
const RUNS_MAX: usize = 1000;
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
    let radius = configuration.radius_clients.iter();
    let mut clients: Vec<_> = radius
        .filter(|client| configuration.application_of_radius_client(client.name.as_str()).is_none())
        .map(Some)
        .collect();
    // HTTP clients are not registered. They are reported once applications are in use, whose rules they do not follow.
    if !configuration.applications.is_empty() {
        clients.push(None);
    }
    let (mut problems, mut users) = (Vec::new(), Vec::new());
    if clients.is_empty() || configuration.settings.rejects_other_clients() {
        return Ok(problems);
    }
    let realms = configuration.realms.iter().filter(|(name, _)| name.as_str() != ADMIN_REALM);
    prefetch_rosters(cx, realms.clone().flat_map(|(_, realm)| &realm.resolvers), Freshness::BestEffort)?;
    for (realm, resolver) in
        realms.flat_map(|(name, realm)| realm.resolvers.iter().map(move |spec| (name, spec)))
    {
        let Availability::Available(roster) = roster(cx, resolver, Freshness::BestEffort)? else {
            problems.push(LoginProblem::Unchecked(resolver.resolver()));
            continue;
        };
        let state = cx.view.untracked_state();
        let enrolled = roster.users().iter().enumerate().filter(|(_, user)| {
            let owner = Owner { resolver: resolver.clone(), user_id: user.user_id.clone() };
            !state.index(&IndexKey::TokensOfOwner(owner)).1.is_empty()
        });
        users.extend(enrolled.take(RUNS_MAX.div_ceil(clients.len())).map(|(position, user)| EnrolledUser {
            realm,
            resolver,
            roster: Arc::clone(&roster),
            position,
            login: user.login.to_string(),
        }));
    }
    for entry in clients {
        let client = Client { radius_client: entry.map(|entry| entry.name.clone()), ..Client::default() };
        if accepts_token_alone(cx, &client, &users)? {
            problems.push(LoginProblem::OneFactor(client.radius_client));
        }
    }
    Ok(problems)
}

fn accepts_token_alone(
    cx: &mut Context<'_>,
    client: &Client,
    users: &[EnrolledUser<'_>],
) -> Result<bool, Stop> {
    let mut lookups = 0;
    for user in users {
        let params = UserParams {
            user: user.login.clone(),
            realm: Some(user.realm.to_string()),
            ..UserParams::default()
        };
        let login = DryRun { user: params, client: client.clone(), method: None };
        let report = match user.run_from_roster(cx, &login) {
            Some(report) => report,
            None if lookups == LOOKUPS_MAX => continue,
            None => {
                lookups += 1;
                login.run(cx)?
            }
        };
        if matches!(report.outcome, Outcome::Accepted(how) if how.factors < 2 && how.first_factor.is_none() && how.rule.is_none())
        {
            return Ok(true);
        }
    }
    Ok(false)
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
