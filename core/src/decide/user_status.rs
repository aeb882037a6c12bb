//! A user's one status in a realm, which every list, filter, count, export, page and command shows.

use crate::decide::directory::user::{KnownUser, tokens_of};
use crate::decide::person::{block, departure};
use crate::decide::prelude::*;
use crate::decide::tokens::link_issuer::is_abandoned;
use crate::decide::tokens::state::{TokenState, TokenStates};
use crate::named_enum;
use crate::record::{SessionStage, SessionV1, TokenHead};

named_enum! {
    /// If a user's tokens, links and blocks imply several statuses, the one declared last applies.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
    pub enum UserStatus {
        #[default]
        NotEnrolled = "not_enrolled",
        /// The user has tokens, but none that works, or their directory account is disabled or expired.
        Disabled = "disabled",
        /// The user has a valid enrollment link, and no token that works.
        Invited = "invited",
        /// A token is locked after too many failures, and no other token is usable.
        Locked = "locked",
        Enrolled = "enrolled",
        Blocked = "blocked",
    }
}

impl UserStatus {
    pub const DISPLAY_ORDER: [Self; 6] =
        [Self::NotEnrolled, Self::Invited, Self::Enrolled, Self::Locked, Self::Disabled, Self::Blocked];

    /// Returns one user's status. Lists gather the same facts for all users at once.
    pub(crate) fn load(cx: &mut Context<'_>, user: &KnownUser) -> Result<Self, Stop> {
        let (state, now) = (cx.view.untracked_state(), cx.facts.now);
        let (states, mut standing) = (TokenStates::new(state, now), Standing::default());
        for serial in tokens_of(cx, user) {
            let Some(token) = state.stored_token(&serial) else { continue };
            let is_suspended = departure::find(cx, &serial, Some(&user.entry)).is_some();
            let head = TokenHead::from(&*token);
            standing.add_token(states.of((serial.as_str(), &head), &state.usage(&serial), is_suspended));
        }
        for key in user.owners().flat_map(|owner| state.index(&IndexKey::SessionsOfOwner(owner.clone())).1) {
            if let Some(Record::Session(session)) = state.stored(&key)
                && session.realm == user.realm
                && is_open_link(cx, &session)?
            {
                standing.raise(Self::Invited);
            }
        }
        if block::find(cx, user)?.is_some() {
            standing.raise(Self::Blocked);
        }
        let account = user.entry.account;
        Ok(standing.status(account.is_disabled || account.expires_at.is_some_and(|end| end <= now)))
    }
}

pub(crate) fn is_open_link(cx: &mut Context<'_>, session: &SessionV1) -> Result<bool, Stop> {
    let is_unused = session.stage == SessionStage::Invited && session.confirmed_at.is_none();
    Ok(is_unused && cx.facts.now < session.expires_at && !is_abandoned(cx, session)?)
}

/// What is known about a user so far.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Standing {
    highest: UserStatus,
    /// Whether the user has a token whose setup is complete, usable or not.
    pub(crate) has_token: bool,
}

impl Standing {
    #[expect(clippy::wildcard_enum_match_arm, reason = "every other state prevents logins")]
    pub(crate) fn add_token(&mut self, state: TokenState) {
        if state == TokenState::Pending {
            return;
        }
        self.has_token = true;
        self.raise(match state {
            TokenState::Locked => UserStatus::Locked,
            _ if state.is_usable() => UserStatus::Enrolled,
            _ => UserStatus::Disabled,
        });
    }

    pub(crate) fn raise(&mut self, status: UserStatus) {
        self.highest = self.highest.max(status);
    }

    pub(crate) fn status(self, is_account_disabled: bool) -> UserStatus {
        if is_account_disabled && self.highest != UserStatus::Blocked {
            UserStatus::Disabled
        } else {
            self.highest
        }
    }
}

/// The number of users with each status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StatusCounts {
    by_status: [u64; UserStatus::ALL.len()],
    /// The users who have a token, whatever their status.
    pub token_holders: u64,
}

impl StatusCounts {
    pub(crate) fn add(&mut self, status: UserStatus, has_token: bool) {
        if let Some(count) = self.by_status.get_mut(status as usize) {
            *count += 1;
        }
        self.token_holders += u64::from(has_token);
    }

    /// Returns the number of users with this status, or the total for `None`.
    #[must_use]
    pub fn get(&self, status: Option<UserStatus>) -> u64 {
        let of = |status| self.by_status.get(status as usize).copied().unwrap_or_default();
        status.map_or_else(|| self.total(), of)
    }

    #[must_use]
    pub fn total(&self) -> u64 {
        self.by_status.iter().sum()
    }
}
