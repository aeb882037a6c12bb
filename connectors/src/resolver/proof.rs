//! `resolver test`, which checks the contract on a resolver's real data, with the calls that logins make.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tessera_core::decision::facts::ResolverTest;
use tessera_core::resolver::hash_problem::UnverifiablePasswords;
use tessera_core::user::UserEntry;
use tokio::time::{Instant, timeout};

use super::{ResolverError, UserIdResolver, only_user};
use crate::error::error_chain;

/// How many users are looked up again, spread over the list.
const SAMPLE_SIZE: usize = 10;
/// No further user is looked up after this time. Together with the listing, it fits into a request.
const SAMPLE_TIME: Duration = Duration::from_secs(4);
const LISTING_TIME: Duration = Duration::from_secs(5);

/// What only the resolver itself can find out.
#[derive(Debug, Default)]
pub struct Inspection {
    pub(crate) users: Vec<Arc<UserEntry>>,
    /// Whether `users` are only the first ones.
    pub(crate) has_more: bool,
    /// A user whom the login filter admits. It may admit too few of the listed users for a sample to have one.
    pub(crate) admitted: Option<Arc<UserEntry>>,
    /// How the reply names the users. Without this, it only counts them.
    pub(crate) names: Option<Vec<String>>,
    pub(crate) unverifiable: UnverifiablePasswords,
    pub(crate) warnings: Vec<String>,
}

/// Fails if the resolver breaks the contract. Whatever could not be checked is named in the result.
pub(crate) async fn prove(name: &str, resolver: &dyn UserIdResolver) -> Result<ResolverTest, ResolverError> {
    let mut found = resolver.inspect().await?;
    if found.has_more {
        list_the_rest(resolver, &mut found).await;
    }
    check_duplicates(name, &mut found).await?;
    found.users.retain(|user| user.account.is_listed());
    look_up_again(name, resolver, &mut found).await?;
    let Inspection { users, has_more, names, unverifiable, warnings, .. } = found;
    let (rows, problem) = (u64::try_from(users.len()).unwrap_or(u64::MAX), warnings.join("; "));
    Ok(match names {
        Some(uids) => ResolverTest::Users { uids, size_limit_exceeded: has_more, problem },
        None if problem.is_empty() => ResolverTest::RowCount(rows),
        None => ResolverTest::RowsWithWarning { rows, problem, unverifiable },
    })
}

async fn list_the_rest(resolver: &dyn UserIdResolver, found: &mut Inspection) {
    let cause = match timeout(LISTING_TIME, resolver.search(&[])).await {
        Ok(Ok((all, false))) => return found.users = all,
        Ok(Ok((some, true))) => {
            format!(
                "the directory lists only {} users; raise its size limit for the service account",
                some.len()
            )
        }
        Ok(Err(error)) => format!("the full list failed: {}", error_chain(&error)),
        Err(_) => "the full list takes longer than this test".to_owned(),
    };
    found
        .warnings
        .push(format!("only {} users were checked for shared IDs, because {cause}", found.users.len()));
}

/// Fails if two logins share an ID, and warns of logins with several IDs, which are rejected anyway.
async fn check_duplicates(name: &str, found: &mut Inspection) -> Result<(), ResolverError> {
    let (mut by_id, mut by_login) = (BTreeMap::new(), BTreeMap::<_, usize>::new());
    for user in &found.users {
        if let Some(other) = by_id.insert(&user.user_id, user) {
            only_user(name, vec![Arc::clone(other), Arc::clone(user)])?;
        } else if !user.login.is_empty() {
            let login = if user.ignores_case { user.login.to_lowercase() } else { user.login.clone() };
            *by_login.entry(login).or_default() += 1;
        }
        // Yield periodically, because logins run on this thread too.
        tokio::task::consume_budget().await;
    }
    by_login.retain(|_, ids| *ids > 1);
    if let Some((first, _)) = by_login.first_key_value() {
        let count = by_login.len();
        found.warnings.push(format!("logins with several IDs cannot log in: {count}, starting with {first}"));
    }
    Ok(())
}

async fn look_up_again(
    name: &str,
    resolver: &dyn UserIdResolver,
    found: &mut Inspection,
) -> Result<(), ResolverError> {
    let spread = found.users.iter().step_by(found.users.len().div_ceil(SAMPLE_SIZE).max(1));
    let (started, mut finds_logins, mut lost) = (Instant::now(), false, None);
    for user in found.admitted.iter().chain(spread) {
        let (id, login) = (&user.user_id, &user.login);
        let is_missing =
            || ResolverError::invalid_data(name, format!("{login} is listed, but not found by the ID {id}"));
        let again =
            resolver.find_by_uid(id).await?.filter(|again| again.user_id == *id).ok_or_else(is_missing)?;
        only_user(name, vec![again, Arc::clone(user)])?;
        let groups = resolver.user_groups(id).await.map_err(|error| {
            let problem = format!("failed to read the groups of {login}: {}", error_chain(&error));
            ResolverError::invalid_data(name, problem)
        })?;
        groups.ok_or_else(is_missing)?;
        if resolver.find_by_login(login).await?.iter().any(|again| again.user_id == *id) {
            finds_logins = true;
        } else if lost.is_none() {
            lost = Some(format!("the user with the ID {id} is not found by the login '{login}'"));
        }
        if started.elapsed() > SAMPLE_TIME {
            break;
        }
    }
    match lost {
        Some(lost) if !finds_logins => {
            let problem = "no sampled user is found by login, so check the filters and the username mapping";
            found.warnings.insert(0, format!("{problem}: {lost}"));
            return Err(ResolverError::invalid_data(name, found.warnings.join("; ")));
        }
        None if !finds_logins => found.warnings.push("lookups were not tested, for lack of users".to_owned()),
        Some(_) | None => found.warnings.extend(lost),
    }
    Ok(())
}
