//! Every policy action, by scope.
//!
//! Each action has a constant with its name, value type, allowed values, and the description shown by `getPolicyDef`
//! and the manual. Decisions pass these constants to [`crate::policy::query`] instead of spelling out names.
//! Unimplemented actions are defined too, so that they can be validated, stored and listed.
//!
//! The admin UI shows the description, so keep it to a sentence or two. Put anything more under a `# Details` heading
//! in the action's doc comment. Only the manual shows that part.
//!
//! # Adding an action
//!
//! 1. Define its constant in the module of its scope.
//! 2. Read it in the decision, through `decide/policy_lookup.rs`.
//! 3. Add a case that shows its effect to `api/tests/it/policy_editor/choices.txt`.

pub mod access;
pub mod admin;
pub mod authentication;
pub mod authorization;
pub mod cluster;
pub mod enrollment;
pub mod selfservice;

use std::marker::PhantomData;

use super::scope::Scope;
use super::value::ValueType;

/// Separates an action's description from its details.
const DETAILS_HEADING: &str = "# Details";

/// A policy action whose value is read as a `T`.
#[derive(Debug)]
pub struct Action<T> {
    pub scope: Scope,
    pub name: &'static str,
    value: PhantomData<fn() -> T>,
}

impl<T> Action<T> {
    const fn new(scope: Scope, name: &'static str) -> Self {
        Self { scope, name, value: PhantomData }
    }
}

/// The values that an action accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AllowedValues {
    Any,
    OneOf(&'static [&'static str]),
    /// A number in this inclusive range.
    Range(i64, i64),
    /// A space-separated list of these words.
    ListOf(&'static [&'static str]),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Definition {
    pub scope: Scope,
    pub name: &'static str,
    pub kind: ValueType,
    pub values: AllowedValues,
    doc: &'static str,
}

impl Definition {
    /// Returns the description as plain text.
    #[must_use]
    pub fn description(&self) -> String {
        let summary = self.doc.split_once(DETAILS_HEADING).map_or(self.doc, |(summary, _)| summary);
        let lines: Vec<&str> = summary.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
        lines.join(" ").replace('`', "")
    }

    /// Returns the description followed by its details, as Markdown.
    #[must_use]
    pub fn markdown(&self) -> String {
        let parts: Vec<&str> = self.doc.split(DETAILS_HEADING).map(str::trim).collect();
        parts.join("\n\n").lines().map(str::trim).collect::<Vec<_>>().join("\n")
    }
}

/// Declares a typed constant for each action and a list of their definitions.
macro_rules! actions {
    ($list:ident in $scope:expr; $($(#[doc = $doc:literal])+ $item:ident: $value:ty = $name:literal $(, $values:expr)?;)+) => {
        $($(#[doc = $doc])+ pub const $item: $crate::policy::catalogue::Action<$value> =
            $crate::policy::catalogue::Action::new($scope, $name);)+

        pub(super) const $list: &[$crate::policy::catalogue::Definition] = &[$(
            $crate::policy::catalogue::Definition {
                scope: $scope,
                name: $name,
                kind: <$value as $crate::policy::value::ActionValue>::KIND,
                values: $crate::policy::catalogue::values!($($values)?),
                doc: concat!($($doc, "\n"),+),
            }
        ),+];
    };
}

/// Declares one action per token type, named by a prefix and the uppercase type.
macro_rules! family {
    ($list:ident in $scope:expr, $prefix:literal: $value:ty, $before:literal, $after:literal; $($token_type:literal)+) => {
        pub(super) const $list: &[$crate::policy::catalogue::Definition] = &[$(
            $crate::policy::catalogue::Definition {
                scope: $scope,
                name: concat!($prefix, $token_type),
                kind: <$value as $crate::policy::value::ActionValue>::KIND,
                values: $crate::policy::catalogue::AllowedValues::Any,
                doc: concat!($before, $token_type, $after),
            }
        ),+];
    };
}

macro_rules! values {
    () => {
        $crate::policy::catalogue::AllowedValues::Any
    };
    ($values:expr) => {
        $values
    };
}

pub(crate) use {actions, family, values};

pub fn definitions(scope: Scope) -> impl Iterator<Item = &'static Definition> {
    let lists: &[&'static [Definition]] = match scope {
        Scope::Admin => &[admin::INIT, admin::DEFINITIONS],
        Scope::Audit => &[access::AUDIT],
        Scope::Authentication => {
            &[authentication::DEFINITIONS, authentication::MESSAGES, authentication::APPS]
        }
        Scope::Authorization => &[authorization::DEFINITIONS],
        Scope::Cluster => &[cluster::DEFINITIONS],
        Scope::Enrollment => {
            &[enrollment::DEFINITIONS, enrollment::MAX_TOKEN_OF_TYPE, enrollment::AUTHENTICATORS]
        }
        Scope::GetToken => &[access::GET_TOKEN],
        Scope::Monitoring => &[access::MONITORING],
        Scope::Notification => &[access::NOTIFICATION],
        Scope::Ocra | Scope::Ocra2 => &[],
        Scope::Reporting => &[access::REPORTING],
        Scope::ReportingAccess => &[access::REPORTING_ACCESS],
        Scope::Selfservice => &[selfservice::ENROLL, selfservice::DEFINITIONS, selfservice::SETTINGS],
        Scope::System => &[access::SYSTEM],
        Scope::Tools => &[access::TOOLS],
    };
    lists.iter().copied().flatten()
}

/// Looks up an action, ignoring any sub-key after the first dot.
#[must_use]
pub fn find(scope: Scope, key: &str) -> Option<&'static Definition> {
    let name = key.split_once('.').map_or(key, |(name, _)| name);
    definitions(scope).find(|definition| definition.name == name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn every_name_is_defined_once_and_described() {
        let mut count = 0;
        for scope in Scope::ALL {
            let mut names = BTreeSet::new();
            for definition in definitions(scope) {
                assert!(names.insert(definition.name), "{scope}/{} is defined twice", definition.name);
                assert_eq!(definition.scope, scope);
                let text = definition.description();
                assert!(text.len() > 15 && text.ends_with('.'), "{scope}/{}: {text}", definition.name);
                assert!(!definition.name.contains('.'), "{} must not contain a dot", definition.name);
                count += 1;
            }
        }
        assert!(count > 170, "only {count} actions are defined");
    }

    #[test]
    fn details_are_not_part_of_the_description() {
        let plain = Definition { doc: " Sets `a`.\n", ..*find(Scope::Audit, "view").unwrap() };
        assert_eq!(plain.markdown(), "Sets `a`.");
        let detailed = Definition { doc: " Sets `a`.\n\n # Details\n\n See `b`.\n\n More.\n", ..plain };
        assert_eq!(detailed.description(), "Sets a.");
        assert_eq!(detailed.markdown(), "Sets `a`.\n\nSee `b`.\n\nMore.");
    }

    #[test]
    fn sub_keys_resolve_to_their_action() {
        assert_eq!(find(Scope::Authentication, "qrtanurl.app2").map(|found| found.name), Some("qrtanurl"));
        assert_eq!(find(Scope::Authentication, "nosuch"), None);
        assert_eq!(find(Scope::Enrollment, "otppin"), None);
    }
}
