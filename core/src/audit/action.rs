//! What the `action` of an audit row means. Metrics, statistics, events, filters and labels all use this table.

mod table;

use tessera_texts::Label;

use super::event_type::EventType;
use super::search::{Column, Filter, Pattern};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ActionClass {
    /// An application or a RADIUS client has a user's credential checked.
    Login,
    /// An application asks whether a challenge has been answered.
    Poll,
    AdminSignIn,
    PortalSignIn,
    SignOut,
    /// Prepares or accompanies a login without deciding it, such as a phone's answer.
    LoginSupport,
    /// A RADIUS client reports a session.
    Accounting,
    /// Changes nothing and reveals no secrets.
    Read,
    /// The cluster's own work.
    Automatic,
    /// Changes, tests or exports something.
    Change,
}

impl ActionClass {
    /// The classes whose rows can be logins. Sign-ins to Tessera's own pages do not count as logins.
    pub const LOGINS: [Self; 2] = [Self::Login, Self::Poll];

    #[must_use]
    pub fn of(action: &str) -> Option<Self> {
        AuditAction::find(action).map(|action| action.class)
    }

    pub fn actions(self) -> impl Iterator<Item = &'static AuditAction> {
        AuditAction::all().filter(move |action| action.class == self)
    }

    /// Matches the rows of these classes.
    #[must_use]
    pub fn filter(classes: &[Self]) -> Filter {
        AuditAction::filter(|action| classes.contains(&action.class))
    }
}

#[derive(Debug, PartialEq, Eq)]
pub struct AuditAction {
    /// The stored string, usually an API path. A trailing `*` matches any suffix.
    pub name: &'static str,
    pub class: ActionClass,
    /// For logins and sign-ins, the type of a success.
    pub event: &'static EventType,
    pub label: Label,
    /// Replaces `label`, which would claim success, if the action failed.
    pub failure_label: Option<Label>,
}

impl AuditAction {
    pub fn all() -> impl Iterator<Item = &'static Self> {
        table::ACTIONS.iter()
    }

    /// Returns `None` for an action that this version does not know.
    #[must_use]
    pub fn find(stored: &str) -> Option<&'static Self> {
        Self::all().find(|action| matches_pattern(action.name, stored))
    }

    /// Matches the rows of the selected actions.
    pub fn filter(is_selected: impl Fn(&Self) -> bool) -> Filter {
        let selected = Self::all().filter(|action| is_selected(action));
        Filter::matching(Column::Action, selected.map(|action| Pattern::glob(action.name)).collect())
    }
}

/// Compares case-insensitively. A trailing `*` in `pattern` matches any suffix.
pub(crate) fn matches_pattern(pattern: &str, text: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some(prefix) => text.get(..prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(prefix)),
        None => text.eq_ignore_ascii_case(pattern),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_entry_is_hidden_or_in_two_classes() {
        for action in AuditAction::all() {
            assert!(std::ptr::eq(AuditAction::find(action.name).unwrap(), action), "{action:?}");
            let mut overlapping = AuditAction::all().filter(|other| matches_pattern(other.name, action.name));
            assert!(overlapping.all(|other| other.class == action.class), "{action:?}");
        }
        for unknown in ["validate/new", "userservice/new", "cluster/new", "admin/new"] {
            assert_eq!(AuditAction::find(unknown), None);
        }
    }
}
