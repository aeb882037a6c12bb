//! The `PassOnUserNotFound` setting, which accepts logins by users who do not exist.

use std::collections::BTreeSet;

use crate::context::Context;
use crate::decide::directory::user::{RequestUser, UserLookup, UserParams, split_login};
use crate::decide::directory::{LoginMatch, NAME_BYTES_MAX, match_login, prefetch_login};
use crate::decision::Stop;
use crate::resolver::resolver_name::{ADMIN_REALM, is_local_admin_resolver};
use crate::user::ResolverSpec;

const SEPARATORS: [char; 2] = ['@', '\\'];
/// Maximum number of domain separators in a login name. Names with more are never accepted, which bounds the number of
/// lookups.
const SEPARATORS_MAX: usize = 2;

/// Returns true if `PassOnUserNotFound` accepts this user.
///
/// A client such as a VPN gateway may treat `CORP\anna` as `anna`, whether or not the domain names a realm. A name with
/// a domain or in an unknown realm is therefore accepted only if no realm has that user, with or without the domain.
pub(super) fn is_accepted(
    cx: &mut Context<'_>,
    params: &UserParams,
    user: &RequestUser,
) -> Result<bool, Stop> {
    let configuration = cx.view.configuration();
    let separators = params.user.matches(SEPARATORS).count();
    if !configuration.settings.accepts_unknown_users()
        || cx.resolver_unavailable
        || user.realm.as_ref().is_some_and(|realm| realm.as_str() == ADMIN_REALM)
        || separators > SEPARATORS_MAX
        // No resolver was asked, and one may ignore the padding of a name.
        || params.user.len() > NAME_BYTES_MAX
    {
        return Ok(false);
    }
    if separators == 0 && user.realm.as_ref().is_some_and(|realm| configuration.realms.contains_key(realm)) {
        return Ok(true);
    }
    let resolvers: BTreeSet<&ResolverSpec> =
        configuration.realms.values().flat_map(|realm| &realm.resolvers).collect();
    let resolvers: Vec<&ResolverSpec> =
        resolvers.into_iter().filter(|spec| !is_local_admin_resolver(spec)).collect();
    for spelling in name_variants(&params.user) {
        prefetch_login(cx, &resolvers, spelling)?;
        for spec in &resolvers {
            if match_login(cx, spec, spelling)? != LoginMatch::One(UserLookup::Absent) {
                cx.note(&format!(
                    "PassOnUserNotFound does not apply, because the name may refer to '{spelling}'"
                ));
                return Ok(false);
            }
        }
    }
    Ok(true)
}

/// Returns the variants of a login name: unchanged, with one domain part removed, and with both domain parts removed.
fn name_variants(name: &str) -> BTreeSet<&str> {
    let without_prefix = name.split_once('\\').map_or(name, |(_, login)| login);
    [name, without_prefix, split_login(name).0]
        .into_iter()
        .flat_map(|name| [name.trim(), split_login(name).0.trim()])
        .filter(|name| !name.is_empty())
        .collect()
}
