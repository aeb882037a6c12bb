//! Checks whether an account with the user's ID in another resolver is theirs.

use super::confirmed_tokens;
use crate::context::Context;
use crate::decide::directory::user::{KnownUser, UserLookup, user_by_id};
use crate::decision::Stop;
use crate::resolver::resolver_name::is_local_admin_resolver;
use crate::user::{Owner, UNIQUE_ID_LENGTH, UserEntry};

/// Returns true if an account in another resolver has tokens and may belong to the same person. That resolver is
/// queried only if such tokens exist, so that an unrelated outage does not block the login.
pub(crate) fn alias_has_tokens(cx: &mut Context<'_>, user: &KnownUser, other: &Owner) -> Result<bool, Stop> {
    if is_local_admin_resolver(&other.resolver)
        || is_local_admin_resolver(&user.owner.resolver)
        || confirmed_tokens(cx, other).is_empty()
    {
        return Ok(false);
    }
    if other.user_id.as_str().len() >= UNIQUE_ID_LENGTH {
        return Ok(true);
    }
    Ok(match look_up_elsewhere(cx, other)? {
        UserLookup::Entry(entry) => entry.login.to_lowercase() == user.login.to_lowercase(),
        UserLookup::Absent => false,
        UserLookup::Unavailable(_) => true,
    })
}

/// Compares two entries that have the same ID.
pub(super) fn is_same_person(one: &UserEntry, other: &UserEntry) -> bool {
    one.user_id.as_str().len() >= UNIQUE_ID_LENGTH || one.login.to_lowercase() == other.login.to_lowercase()
}

/// Looks up an account in a resolver whose outage is not an outage of the request's realm.
pub(crate) fn look_up_elsewhere(cx: &mut Context<'_>, account: &Owner) -> Result<UserLookup, Stop> {
    Ok(cx.isolating_outages(|cx| user_by_id(cx, account))?.0)
}
