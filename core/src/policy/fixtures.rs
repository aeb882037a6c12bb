//! User fixtures for policy tests.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::query::{Directory, Identity};
use crate::decision::Stop;
use crate::user::{UserEntry, UserId};

/// Users keyed by resolver and login.
pub(super) struct FakeDirectory(BTreeMap<(&'static str, &'static str), Arc<UserEntry>>);

impl Directory for FakeDirectory {
    fn find(&mut self, resolver: &str, login: &str) -> Result<Option<Arc<UserEntry>>, Stop> {
        let found = self.0.iter().find(|((name, user), _)| *name == resolver && *user == login);
        Ok(found.map(|(_, entry)| entry.clone()))
    }
}

impl FakeDirectory {
    pub(super) fn empty() -> Self {
        Self(BTreeMap::new())
    }

    /// Creates a directory with two users: `hans` in resolver `res1` and `max` in resolver `res2`. User `hans` has some
    /// attributes.
    pub(super) fn with_sample_users() -> Self {
        let mut directory = Self::empty();
        directory.add("res1", "hans", &[("mobile", "+49 170 1234"), ("department", "sales "), ("email", "")]);
        directory.add("res2", "max", &[]);
        directory
    }

    pub(super) fn add(&mut self, resolver: &'static str, login: &'static str, attributes: &[(&str, &str)]) {
        let attributes =
            attributes.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let entry = UserEntry::new(UserId::from(login), login.to_owned(), attributes);
        self.0.insert((resolver, login), Arc::new(entry));
    }
}

/// Returns an identity whose resolver entry has not been loaded.
pub(super) const fn identity<'a>(login: &'a str, realm: &'a str, resolver: &'a str) -> Identity<'a> {
    Identity { login, lowercase_login: None, realm: Some(realm), resolver: Some(resolver), entry: None }
}
