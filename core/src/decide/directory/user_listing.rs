//! Lists the people in a resolver, without Active Directory's computer, trust and built-in accounts.
//!
//! Token lists, migrations and security checks use [`search_users`] instead, because the excluded accounts can own
//! tokens.

use std::sync::Arc;

use super::{is_narrow_search, search_users};
use crate::context::Context;
use crate::decision::Stop;
use crate::facts::SearchTerm;
use crate::user::{ResolverSpec, UserEntry};

/// Like [`search_users`], but returns a system account only if the search names it exactly.
pub(crate) fn list_users(
    cx: &mut Context<'_>,
    spec: &ResolverSpec,
    terms: &[SearchTerm],
) -> Result<Option<Vec<Arc<UserEntry>>>, Stop> {
    let Some(mut users) = search_users(cx, spec, terms)? else { return Ok(None) };
    if !is_narrow_search(terms) {
        users.retain(|user| !user.account.is_system);
    }
    Ok(Some(users))
}
