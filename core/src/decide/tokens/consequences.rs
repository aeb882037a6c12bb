//! Whom a change to many tokens affects.

use crate::decide::person::factor::is_unverified;

use crate::decide::directory::known_logins::last_known_login;
use crate::decide::enrollment::pending::open_invitation;
use crate::decide::person::factor::is_lost;
use crate::decide::prelude::*;
use crate::decide::rights::granted_realms;
use crate::state::serials;

/// Ignores tokens outside the caller's realms. Asks no resolver, so that it works for thousands of owners.
#[derive(Clone, Debug)]
pub struct FindConsequences(pub BTreeSet<Serial>);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Consequences {
    /// The users who have no other enabled token in one of the realms, with their last known logins.
    pub dependent_users: BTreeMap<Owner, Option<String>>,
    pub open_invitations: usize,
    /// Lost tokens and unfinished enrollments, which must not be enabled in bulk.
    pub kept_disabled: BTreeSet<Serial>,
}

impl Request for FindConsequences {
    type Reply = Consequences;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Consequences, Stop> {
        let (granted, state) = (granted_realms(cx, &[])?, cx.view.untracked_state());
        let read = |serial: &Serial| state.stored_token(serial).filter(|token| granted.covers_token(token));
        let (mut found, mut remaining) = (Consequences::default(), BTreeMap::new());
        for serial in &self.0 {
            let Some(token) = read(serial) else { continue };
            found.open_invitations += usize::from(open_invitation(cx, serial).is_some());
            if is_lost(&token) || is_unverified(&token.info) {
                found.kept_disabled.insert(serial.clone());
            }
            let Some(owner) = token.owner.as_ref().filter(|_| token.active) else { continue };
            let others: &Vec<_> = remaining.entry(owner.clone()).or_insert_with(|| {
                let owned = serials(state.index(&IndexKey::TokensOfOwner(owner.clone())).1);
                owned
                    .filter(|other| !self.0.contains(other))
                    .filter_map(|other| read(&other))
                    .collect::<Vec<_>>()
            });
            if !others.iter().any(|other| can_replace(other, &token)) {
                found.dependent_users.insert(owner.clone(), last_known_login(cx, serial));
            }
        }
        Ok(found)
    }
}

fn can_replace(other: &TokenV1, token: &TokenV1) -> bool {
    other.active && (other.realms.is_empty() || token.realms.iter().all(|realm| other.realms.contains(realm)))
}
