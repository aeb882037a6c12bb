//! Whose logins a change would affect, and how.

use crate::decide::prelude::*;
use crate::user::{ApplicationName, RadiusClientName};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Impact {
    /// The number of people with a login that could be evaluated.
    pub evaluated: usize,
    /// The most serious effects come first.
    pub affected: BTreeMap<(Effect, Service), BTreeSet<Person>>,
    pub omissions: BTreeSet<Omission>,
    /// True if the viewer may see only how many people are affected.
    pub hides_names: bool,
}

impl Impact {
    /// Returns true if someone is affected, or a failure or limit leaves that open.
    #[must_use]
    pub fn needs_review(&self) -> bool {
        // Otherwise, each deleted account would hold up every change for a week.
        self.affected.keys().any(|(effect, _)| *effect != Effect::Unknown(Uncertainty::UserNotFound))
            || self.omissions.contains(&Omission::AuditLogUnavailable)
            || self.omissions.contains(&Omission::TooManyLogins)
            || self.omissions.contains(&Omission::OtherTimes { is_window_changed: true })
    }

    /// Returns true if there were logins to go by, and all of them were evaluated.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.evaluated > 0
            && self.omissions.is_empty()
            && !self.affected.keys().any(|(effect, _)| matches!(effect, Effect::Unknown(_)))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
#[display("{login}@{realm}")]
pub struct Person {
    pub login: String,
    pub realm: RealmName,
}

/// What people logged in to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Service {
    Application(ApplicationName),
    RadiusClient(RadiusClientName),
    /// The HTTP clients that belong to no application.
    Http,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    Rejected(Option<FailureReason>),
    /// Would get in with this many factors, where more are needed today.
    FewerFactors(u8),
    /// Has no second factor, and the application would check the first.
    Unchecked,
    /// The application would check the password or PIN that Tessera checks today.
    FirstFactorDelegated,
    /// Is rejected today, and would get in with this many factors.
    Admitted(u8),
    /// Another server would check the factors.
    Forwarded,
    /// The method that was used would stop working, but another one works.
    OtherMethod,
    /// Would have to type something else, such as the password instead of the PIN.
    OtherInput,
    Unknown(Uncertainty),
}

impl Effect {
    /// Returns true if someone would get in with fewer factors than before, or newly with fewer than two.
    #[must_use]
    pub const fn waives_factor(self) -> bool {
        matches!(
            self,
            Self::FewerFactors(_) | Self::Unchecked | Self::FirstFactorDelegated | Self::Admitted(0 | 1)
        )
    }
}

/// Why a person's login could not be evaluated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Uncertainty {
    Outage(FailureReason),
    /// The cached user list is not enough, and there are too many users to look up.
    TooManyLookups,
    /// The change revokes one of several ways to connect, and the audit log does not say which was used.
    Connection,
    /// Querying a changed resolver would replace the connections that logins use.
    ResolverChanged,
    /// The account that logged in is no longer found in the realm.
    UserNotFound,
}

/// Logins and changes that were left out.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Omission {
    /// The names of configuration items and policy actions whose effect a dry run cannot see.
    Changes(BTreeSet<String>),
    AuditLogUnavailable,
    TooManyLogins,
    /// The viewer may not see the logins of every realm.
    OtherRealms,
    /// Logins by serial, which name no user.
    WithoutUser,
    /// The change removes a realm alias, and audit rows hold only the realm's own name.
    Aliases,
    /// Policies have time windows, and logins are evaluated only for the present.
    OtherTimes {
        is_window_changed: bool,
    },
}
