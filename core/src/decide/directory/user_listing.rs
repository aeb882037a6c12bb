//! Lists the people in a resolver, without excluded guests or Active Directory's computer, trust and built-in accounts.
//!
//! Token lists, migrations and security checks use [`search_users`] instead, because the excluded accounts can own
//! tokens.

use super::{is_narrow_search, outage, search_users};
use crate::decide::prelude::*;
use crate::decision::facts::SearchTerm;

/// Like [`search_users`], but returns such an account only if the search names it exactly.
pub(crate) fn list_users(
    cx: &mut Context<'_>,
    spec: &ResolverSpec,
    terms: &[SearchTerm],
) -> Result<Availability<Vec<Arc<UserEntry>>>, Stop> {
    let found = search_users(cx, spec, terms)?;
    if let Some(truncation) = outage::truncation(cx, spec).filter(|new| !cx.outages.contains(new)) {
        cx.note_once(&truncation.0);
        cx.outages.push(truncation);
    }
    Ok(found.map(|mut users| {
        if !is_narrow_search(terms) {
            users.retain(|user| user.account.is_listed());
        }
        users
    }))
}
