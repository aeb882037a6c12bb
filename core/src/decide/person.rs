//! Who a person is, and what state they are in. Every rule that waives a second factor, issues a token or explains a
//! login asks this module.
//!
//! [`accounts`] finds the person's accounts, and [`enrollment`] their second factors. [`block`] and [`departure`] keep
//! people out. This file turns all that into one state.

pub(crate) mod account_status;
pub mod accounts;
pub(crate) mod administrator;
pub(crate) mod block;
pub(crate) mod coverage;
pub mod departure;
pub mod enrollment;
pub(crate) mod factor;
pub(crate) mod required;

use self::accounts::{Match, Person, has_records};
use self::departure::Suspension;
use self::enrollment::{Enrollment, Reason};
use crate::decide::directory::user::{KnownUser, tokens_of};
use crate::decide::prelude::*;
use crate::named_enum;
use crate::record::BlockV1;
use crate::user::ResolverName;

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum PersonState {
        New = "new",
        Reset = "reset",
        Enrolled = "enrolled",
        Blocked = "blocked",
        Departed = "departed",
        Unknown = "unknown",
    }
}

/// A person's state in one realm.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PersonStatus {
    pub reason: Reason,
    /// The resolver that the reason is about, unless it is the user's own.
    pub resolver: Option<ResolverName>,
    /// Whether the reason lies only in other realms, so that a policy which names this realm can still waive the factor.
    pub is_elsewhere: bool,
    pub block: Option<BlockV1>,
    /// The other login under which the user's ID was blocked here.
    pub blocked_as: Option<Box<str>>,
    /// The tokens that may be those of a former holder of the user's ID.
    pub suspended: Vec<(Serial, Suspension)>,
    /// The other accounts that have, had or need a token.
    pub accounts: Vec<(Owner, Match)>,
}

impl PersonStatus {
    pub(crate) fn load(cx: &mut Context<'_>, user: &KnownUser) -> Result<Self, Stop> {
        let (enrollment, block) = (Enrollment::load(cx, user)?, block::find(cx, user)?);
        let serials = tokens_of(cx, user);
        let suspension =
            |serial: &Serial| Some((serial.clone(), departure::find(cx, serial, Some(&user.entry))?));
        let suspended: Vec<_> = serials.iter().filter_map(suspension).collect();
        let reason = if block.is_some() {
            Reason::Blocked
        } else if serials.is_empty() && required::is_forwarding_blocked(cx, user)? {
            Reason::ForwardingBlocked
        } else if !serials.is_empty() && suspended.len() == serials.len() {
            Reason::Departed
        } else {
            enrollment.reason
        };
        let mut accounts = Vec::from_iter(cx.isolating_outages(|cx| Person::find(cx, user))?.0.accounts);
        accounts.retain(|(account, _)| *account != user.owner && has_records(cx, account));
        let is_enrollments = reason == enrollment.reason;
        let is_elsewhere = is_enrollments && enrollment.is_elsewhere();
        let resolver = enrollment.resolver.filter(|_| is_enrollments).map(|spec| spec.resolver());
        let inherited = block::stored(cx, &user.owner).filter(|own| own.realms.contains_key(&user.realm));
        let blocked_as = inherited.filter(|_| block.is_none()).map(|own| own.login.clone());
        Ok(Self { reason, resolver, is_elsewhere, block, blocked_as, suspended, accounts })
    }

    /// Returns the status of a login that no resolver of the realm has, if its tokens were suspended.
    pub(crate) fn of_absent(cx: &mut Context<'_>, login: &str, realm: &RealmName) -> Option<Self> {
        let suspended = departure::by_login(cx, login, realm);
        (!suspended.is_empty()).then(|| Self { suspended, ..Self::because(Reason::Departed) })
    }

    pub(crate) fn because(reason: Reason) -> Self {
        Self { reason, ..Self::default() }
    }

    #[must_use]
    pub const fn state(&self) -> PersonState {
        match self.reason {
            Reason::NeverEnrolled | Reason::SetupUnfinished => PersonState::New,
            Reason::TokensRemoved => PersonState::Reset,
            Reason::Outage => PersonState::Unknown,
            Reason::Forwarded
            | Reason::Namesake
            | Reason::TokenLost
            | Reason::LinkedToken
            | Reason::TokenElsewhere
            | Reason::Token => PersonState::Enrolled,
            Reason::Departed => PersonState::Departed,
            Reason::ForwardingBlocked | Reason::Blocked => PersonState::Blocked,
        }
    }
}
