//! Finds a change after which a resolver still connects, but nobody can log in.

use crate::context::Context;
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::decision::facts::{Answer, LongList, Question};
use crate::resolver::resolver_name::ResolverRef;
use crate::user::UserEntry;

/// A login filter may admit only a small group of the listed users. Two samples must fit into a request's questions.
const SAMPLE_SIZE: usize = 240;
const CONCURRENT_LOOKUPS: usize = 8;

/// Returns true if the stored definition finds users by their logins, and the draft is known not to.
pub(super) fn loses_all_users(
    cx: &mut Context<'_>,
    stored: &ResolverRef,
    draft: &ResolverRef,
) -> Result<bool, Stop> {
    // Listing a cloud directory can take longer than the request may.
    if draft.definition.kind.is_http() {
        return Ok(false);
    }
    cx.acquire_permit(LongList::Users, None)?;
    Ok(finds_a_listed_user(cx, draft)? == Some(false) && finds_a_listed_user(cx, stored)? == Some(true))
}

/// Returns `None` if the users cannot be listed.
fn finds_a_listed_user(cx: &mut Context<'_>, resolver: &ResolverRef) -> Result<Option<bool>, Stop> {
    let list = Question::SearchUsers { resolver: resolver.clone(), terms: Vec::new() };
    let Availability::Available(users) = cx.ask(list)?.users()? else { return Ok(None) };
    let spread = users.iter().step_by(users.len().div_ceil(SAMPLE_SIZE).max(1));
    let sample: Vec<_> = spread.filter(|user| !user.login.is_empty()).cloned().collect();
    let lookup =
        |user: &UserEntry| Question::UserByLogin { resolver: resolver.clone(), login: user.login.clone() };
    for batch in sample.chunks(CONCURRENT_LOOKUPS) {
        cx.ask_all(batch.iter().map(|user| lookup(user)).collect())?;
        for user in batch {
            if matches!(cx.ask(lookup(user))?, Answer::User(Some(found)) if found.user_id == user.user_id) {
                return Ok(Some(true));
            }
        }
    }
    Ok(Some(false))
}
