//! Per-user revocation: `admin/endsessions` and blocking.

use tessera_proto::EndedSessions;

use super::sessions::{LinkScope, end_sessions_of_users};
use super::{clear_cached_logins, user_aliases};
use crate::decide::directory::known_logins::all_accounts_named;
use crate::decide::directory::user::{
    KnownUser, RequestUser, UserParams, UserResolution, identify_user, queue_key, realms_of,
};
use crate::decide::enrollment::pending::{EnrollmentOrigin, discard};
use crate::decide::person::factor::confirmed_tokens;
use crate::decide::prelude::*;
use crate::decide::rights::require_user;
use crate::decide::stored::sessions;
use crate::decide::tokens::undo_journal;
use crate::policy::catalogue::admin;
use crate::state::serials;

/// `admin/endsessions`: ends all of a user's sessions, including admin sessions. Tokens and helpdesk links keep
/// working.
///
/// Requires the `disable` permission in the user's realm, since disabling the user's tokens also ends the sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EndSessions {
    pub user: UserParams,
}

impl Request for EndSessions {
    type Reply = EndedSessions;
    /// Cached logins are found by scanning the state, which must therefore be up to date.
    const NEEDS_READ_BARRIER: bool = true;

    fn queue_key(&self) -> Option<String> {
        Some(queue_key(&self.user, None))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<EndedSessions, Stop> {
        let identified = identify_user(cx, &self.user)?;
        let identified = or_last_known(cx, identified);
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

/// Replaces a user whom an outage hides by the realm's accounts that had the login when they were last seen. The result
/// may only be used to take access away.
pub(crate) fn or_last_known(cx: &mut Context<'_>, identified: UserResolution) -> UserResolution {
    let UserResolution::Unavailable(RequestUser { login, realm: Some(realm) }, _) = &identified else {
        return identified;
    };
    let mut accounts: BTreeSet<_> =
        all_accounts_named(cx, login).into_iter().map(|known| known.owner).collect();
    for session in sessions::all(cx.view.untracked_state()) {
        if session.base().login.to_lowercase() == login.to_lowercase() {
            accounts.insert(session.base().owner.clone());
        }
    }
    accounts.retain(|account| realms_of(cx, account).contains(realm));
    let Some(owner) = accounts.pop_first() else { return identified };
    cx.note("the user was identified by their last known login");
    let user =
        KnownUser { aliases: Vec::from_iter(accounts), ..KnownUser::recorded(&owner, login, realm.clone()) };
    user.record_in(&mut cx.audit);
    UserResolution::Known(user)
}

/// Ends the sessions, links, challenges and pending enrollments of a user who is blocked, or whose tokens were all disabled or removed.
pub(crate) fn revoke_access(cx: &mut Context<'_>, user: &KnownUser) -> Result<(), Stop> {
    let EndedSessions { sessions, links, administrator } = end_all_user_sessions(cx, user, LinkScope::All)?;
    cx.audit.success |= sessions > 0 || links > 0 || administrator;
    for owner in user.owners() {
        undo_journal::block_former_tokens(cx, owner);
        // `setrealm` may have opened them in another realm.
        for (serial, _) in confirmed_tokens(cx, owner) {
            cx.view.delete_members(&IndexKey::ChallengesOfToken(serial));
        }
    }
    discard(cx, user, &EnrollmentOrigin::ALL);
    Ok(())
}

fn end_all_user_sessions(
    cx: &mut Context<'_>,
    user: &KnownUser,
    links: LinkScope,
) -> Result<EndedSessions, Stop> {
    let owners: BTreeSet<Owner> = user.owners().cloned().collect();
    let owners = user_aliases::add_aliases(cx, owners)?;
    let owned = |owner: &Owner| serials(cx.view.index(&IndexKey::TokensOfOwner(owner.clone())));
    let tokens = owners.iter().flat_map(owned).collect();
    clear_cached_logins(cx, &tokens);
    Ok(end_sessions_of_users(cx, &owners, links))
}
