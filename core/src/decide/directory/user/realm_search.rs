//! Combines the answers of a realm's resolvers for one login name.

use super::{KnownUser, RequestUser, UserResolution};
use crate::decide::directory::absences::was_absent;
use crate::decide::directory::{LoginMatch, UserLookup, is_deleted, match_login, prefetch_login};
use crate::decide::prelude::*;
use crate::decision::availability::Outage;
use crate::user::user_input::{has_single_unicode_form, to_nfc};

/// The outages that the search for one user has met.
#[derive(Default)]
pub(super) struct Outages {
    /// These resolvers are not asked again, so that the next variant of the name does not wait for them.
    pub(super) silent: BTreeMap<ResolverSpec, Outage>,
    /// An outage that may hide another holder of the name.
    pub(super) doubt: Option<Outage>,
}

impl Outages {
    fn match_login(
        &mut self,
        cx: &mut Context<'_>,
        spec: &ResolverSpec,
        login: &str,
    ) -> Result<LoginMatch, Stop> {
        let found = match self.silent.get(spec) {
            Some(outage) => LoginMatch::One(UserLookup::Unavailable(outage.clone())),
            None => match_login(cx, spec, login)?,
        };
        if let LoginMatch::One(UserLookup::Unavailable(outage)) = &found {
            self.silent.insert(spec.clone(), outage.clone());
            if !is_deleted(cx, spec) && !was_absent(cx, spec, login) {
                self.doubt = Some(outage.clone());
            }
        }
        Ok(found)
    }
}

/// Looks up one variant of the login name, which must resolve to exactly one user ID. Returns `None` if no resolver
/// recognizes it. A realm that prefers its first resolver stops at the first one that has the login, or is unavailable.
pub(super) fn find_spelling(
    cx: &mut Context<'_>,
    realm: &RealmName,
    resolvers: &[&ResolverSpec],
    outages: &mut Outages,
    login: &str,
) -> Result<Option<UserResolution>, Stop> {
    let stops_at_first = cx.view.configuration().settings.prefers_first_resolver(realm.as_str());
    // Prefetching only helps if there is more than one query.
    if !stops_at_first && (resolvers.len() > 1 || !has_single_unicode_form(login)) {
        let answering: Vec<_> =
            resolvers.iter().copied().filter(|spec| !outages.silent.contains_key(spec)).collect();
        prefetch_login(cx, &answering, login)?;
    }
    let requested = || RequestUser { login: to_nfc(login).into_owned(), realm: Some(realm.clone()) };
    let mut found: Option<(Owner, Arc<UserEntry>)> = None;
    let mut aliases = Vec::new();
    for &spec in resolvers {
        let entry = match outages.match_login(cx, spec, login)? {
            LoginMatch::One(UserLookup::Entry(entry)) => entry,
            // A later resolver could have a namesake, or the same user under weaker policies.
            LoginMatch::One(UserLookup::Unavailable(outage)) if stops_at_first => {
                return Ok(Some(UserResolution::Unavailable(requested(), outage)));
            }
            LoginMatch::One(UserLookup::Absent | UserLookup::Unavailable(_)) => continue,
            // The login name is ambiguous, so there is no way to tell which of the matching users is meant.
            LoginMatch::Ambiguous => return Ok(Some(UserResolution::Ambiguous(requested()))),
        };
        let owner = entry.account_in(spec);
        if let Some((earlier, _)) = found.replace((owner, entry)) {
            if found.as_ref().is_some_and(|(now, _)| now.user_id != earlier.user_id) {
                return Ok(Some(UserResolution::Ambiguous(requested())));
            }
            aliases.push(earlier);
        }
        if stops_at_first {
            break;
        }
    }
    Ok(found.map(|(owner, entry)| {
        UserResolution::Known(KnownUser { aliases, ..KnownUser::new(entry, owner, realm.clone(), login) })
    }))
}
