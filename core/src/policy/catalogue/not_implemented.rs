//! Actions that are not implemented yet. They are still validated, stored and listed.

use super::super::scope::Scope;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Feature {
    /// E-mails about new tokens and PINs, which LinOTP does not send either.
    Notifications,
}

impl Feature {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Notifications => "notifications",
        }
    }
}

const ACTIONS: [(Scope, Feature, &[&str]); 1] =
    [(Scope::Notification, Feature::Notifications, &["enrollment", "setPin"])];

/// Returns the unimplemented feature that an action depends on.
pub(super) fn unimplemented_feature(scope: Scope, name: &str) -> Option<Feature> {
    let single = ACTIONS.iter().find(|(waiting, _, names)| *waiting == scope && names.contains(&name));
    single.map(|(_, feature, _)| *feature)
}

#[cfg(test)]
pub(super) fn names() -> impl Iterator<Item = (Scope, &'static str)> {
    ACTIONS.iter().flat_map(|(scope, _, names)| names.iter().map(|name| (*scope, *name)))
}
