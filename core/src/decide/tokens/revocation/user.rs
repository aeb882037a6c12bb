//! Per-user revocation: `admin/endsessions` and blocking.

use std::collections::BTreeSet;

pub use super::sessions::SignOutSummary;
use super::sessions::{LinkScope, end_sessions_of_users};
use super::{clear_cached_logins, user_aliases};
use crate::context::{Context, Request};
use crate::decide::directory::user::{KnownUser, UserParams, UserResolution, identify_user, queue_key};
use crate::decide::rights::require_user;
use crate::decide::tokens::pending::{EnrollmentOrigin, discard};
use crate::decide::tokens::undo_journal;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::admin;
use crate::record::{IndexKey, Key};
use crate::user::Owner;

/// `admin/endsessions`: ends all of a user's sessions, including admin sessions. Tokens and helpdesk links keep
/// working.
///
/// Requires the `disable` permission in the user's realm, since disabling the user's tokens also ends the sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EndSessions {
    pub user: UserParams,
}

impl Request for EndSessions {
    type Reply = SignOutSummary;
    /// Cached logins are found by scanning the state, which must therefore be up to date.
    const NEEDS_READ_BARRIER: bool = true;

    fn queue_key(&self) -> Option<String> {
        Some(queue_key(&self.user, None))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<SignOutSummary, Stop> {
        let identified = identify_user(cx, &self.user)?;
        require_user(cx, &admin::DISABLE, &self.user, &identified)?;
        let user = match identified {
            UserResolution::Known(user) => user,
            UserResolution::NoUser => return Err(Refusal::MissingParameter("user").into()),
            UserResolution::Unavailable(user, outage) => return Err(user.lookup_failure(&outage).into()),
            UserResolution::Unknown(user) => return Err(Refusal::UnknownUser(user.login).into()),
            UserResolution::Ambiguous(user) => return Err(Refusal::AmbiguousUser(user.login).into()),
        };
        let ended = end_all_user_sessions(cx, &user, LinkScope::UserCreated)?;
        cx.audit.success = true;
        Ok(ended)
    }
}

/// Ends the sessions, links and pending enrollments of a user who is blocked, or whose tokens were all disabled or removed.
pub(crate) fn revoke_access(cx: &mut Context<'_>, user: &KnownUser) -> Result<(), Stop> {
    let SignOutSummary { sessions, links, administrator } = end_all_user_sessions(cx, user, LinkScope::All)?;
    cx.audit.success |= sessions > 0 || links > 0 || administrator;
    for owner in user.owners() {
        undo_journal::block_former_tokens(cx, owner);
    }
    discard(cx, user, &[EnrollmentOrigin::Administrator, EnrollmentOrigin::Portal, EnrollmentOrigin::Login])
}

fn end_all_user_sessions(
    cx: &mut Context<'_>,
    user: &KnownUser,
    links: LinkScope,
) -> Result<SignOutSummary, Stop> {
    let owners: BTreeSet<Owner> = user.owners().cloned().collect();
    let owners = user_aliases::add_aliases(cx, owners)?;
    let keys = owners.iter().flat_map(|owner| cx.view.index(&IndexKey::TokensOfOwner(owner.clone())));
    let serials =
        keys.filter_map(|key| if let Key::Token(serial) = key { Some(serial) } else { None }).collect();
    clear_cached_logins(cx, &serials);
    Ok(end_sessions_of_users(cx, &owners, links))
}
