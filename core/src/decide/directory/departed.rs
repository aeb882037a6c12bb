//! Evidence that a user has left: the user is missing from a complete, current roster, and a lookup by ID agrees.
//!
//! Neither is enough alone. A roster omits system accounts and has its own search filter, and a lookup cannot tell a
//! deleted user from an emptied directory.

use super::{outage, query_users, resolver_ref};
use crate::decide::prelude::*;
use crate::record::DirectoryProblem;
use crate::resolver::roster::{Freshness, Roster};

pub(crate) fn complete_roster(
    cx: &mut Context<'_>,
    spec: &ResolverSpec,
) -> Result<Result<Arc<Roster>, DirectoryProblem>, Stop> {
    let Some(resolver) = resolver_ref(cx, spec) else { return Ok(Err(DirectoryProblem::Undefined)) };
    Ok(match cx.ask(Question::Roster { resolver, freshness: Freshness::Current })?.roster()? {
        Availability::Unavailable(_) => Err(DirectoryProblem::Unavailable),
        Availability::Available(roster) if roster.is_truncated => Err(DirectoryProblem::Truncated),
        Availability::Available(roster) if roster.users().is_empty() => Err(DirectoryProblem::Empty),
        Availability::Available(roster) => Ok(roster.clone()),
    })
}

/// The login names of the users that a lookup found. A resolver may return an ID in another case than it was given.
pub(crate) struct Logins(BTreeMap<String, String>);

impl Logins {
    /// Looks up users without the cache.
    pub(crate) fn look_up(
        cx: &mut Context<'_>,
        spec: &ResolverSpec,
        ids: &BTreeSet<UserId>,
    ) -> Result<Availability<Self>, Stop> {
        let Some(mut resolver) = resolver_ref(cx, spec) else {
            return Ok(Availability::Unavailable(outage::record(cx, spec, None)));
        };
        resolver.max_age = resolver.max_age.map(|_| 0);
        let question = Question::UsersById {
            resolver: resolver.clone(),
            user_ids: ids.iter().cloned().collect(),
            page: None,
        };
        Ok(query_users(cx, &resolver, question)?.map(|users| {
            Self(
                users.iter().map(|user| (user.user_id.as_str().to_lowercase(), user.login.clone())).collect(),
            )
        }))
    }

    pub(crate) fn get(&self, id: &UserId) -> Option<&str> {
        self.0.get(&id.as_str().to_lowercase()).map(String::as_str)
    }
}
