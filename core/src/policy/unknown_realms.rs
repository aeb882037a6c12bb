//! Finds realms that a policy names but that do not exist.
//!
//! Such a policy is still saved, because scripts written for LinOTP may create the realm later. More often the name is a
//! typo or an alias, and a rule that was meant to restrict logins never applies.

use std::collections::BTreeSet;

use super::condition::realm::RealmCondition;
use super::{NO_REALM, Scope};
use crate::resolver::resolver_name::ADMIN_REALM;

/// The names that a policy's realm column can match.
#[derive(Clone, Debug)]
pub struct KnownRealms(BTreeSet<String>);

impl KnownRealms {
    pub fn new(realms: impl IntoIterator<Item: AsRef<str>>) -> Self {
        let names = realms.into_iter().map(|name| name.as_ref().to_lowercase());
        Self(names.chain(["*", ADMIN_REALM, NO_REALM].map(str::to_owned)).collect())
    }

    /// Returns the other names in a realm column, including excluded ones. Scopes that ignore the column have none.
    #[must_use]
    pub fn unknown(&self, scope: &str, column: &str) -> Vec<String> {
        if Scope::find(scope.trim()).is_some_and(|scope| scope.ignored_conditions().realm) {
            return Vec::new();
        }
        let condition = RealmCondition::parse(column);
        let names: BTreeSet<&str> = condition.names().filter(|name| !self.0.contains(*name)).collect();
        names.into_iter().map(str::to_owned).collect()
    }

    #[must_use]
    pub fn warning(&self, policy: &str, scope: &str, column: &str) -> Option<String> {
        match self.unknown(scope, column).as_slice() {
            [] => None,
            [name] => Some(format!("policy {policy} names a realm that does not exist: {name}")),
            names => Some(format!("policy {policy} names realms that do not exist: {}", names.join(", "))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_that_can_never_match_are_unknown() {
        let realms = KnownRealms::new(["office", "lab"]);
        for (scope, column, expected) in [
            ("authentication", "*", ""),
            ("authentication", "Office, LAB,", ""),
            ("authentication", ADMIN_REALM, ""),
            ("authentication", "ofice, Ofice", "ofice"),
            ("authorization", "office, -labs, demo", "demo labs"),
            // Realm names are not patterns.
            ("admin", "off*", "off*"),
            ("system", "ofice", ""),
        ] {
            assert_eq!(realms.unknown(scope, column).join(" "), expected, "{scope}: {column}");
        }
    }
}
