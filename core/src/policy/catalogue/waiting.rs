//! The actions that have no effect yet, and what they wait for. They are checked when a policy is written, and stored
//! and listed like all others.

use super::super::scope::Scope;

/// A feature that is still to come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Feature {
    /// E-mails about new tokens and PINs, which LinOTP does not send either.
    Notifications,
}

impl Feature {
    /// The feature in words.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Notifications => "notifications",
        }
    }
}

/// Single actions that wait.
const ACTIONS: [(Scope, Feature, &[&str]); 1] =
    [(Scope::Notification, Feature::Notifications, &["enrollment", "setPin"])];

/// What an action waits for.
pub(super) fn feature(scope: Scope, name: &str) -> Option<Feature> {
    let single = ACTIONS.iter().find(|(waiting, _, names)| *waiting == scope && names.contains(&name));
    single.map(|(_, feature, _)| *feature)
}

/// Every single action that is listed.
#[cfg(test)]
pub(super) fn names() -> impl Iterator<Item = (Scope, &'static str)> {
    ACTIONS.iter().flat_map(|(scope, _, names)| names.iter().map(|name| (*scope, *name)))
}
