//! The user that policy conditions are matched against.

use std::sync::Arc;

use crate::decision::Stop;
use crate::record::GroupV1;
use crate::resolver::resolver_name::LOCAL_ADMIN_RESOLVER;
use crate::user::UserEntry;
use crate::user::group::{GroupGap, MatchEffect};

/// Looks up users during the evaluation of policy conditions.
pub trait Directory {
    /// Looks up a login, which may suspend evaluation to query the resolver. Returns `None` if the resolver is
    /// missing, does not respond or has no such user.
    fn find(&mut self, resolver: &str, login: &str) -> Result<Option<Arc<UserEntry>>, Stop>;

    /// Fails if the membership is unknown. If the condition excludes members, that includes a group that is missing,
    /// because a hidden group looks the same.
    fn is_in_group(
        &mut self,
        _user: &Identity<'_>,
        _group: &GroupV1,
        _effect: MatchEffect,
    ) -> Result<bool, Stop> {
        Ok(false)
    }

    /// Returns true if the gap may hide a membership in the group with this DN.
    fn hides_group(&mut self, _resolver: &str, _dn: &str, _gap: GroupGap) -> Result<bool, Stop> {
        Ok(true)
    }

    /// Returns true if the users of this realm belong to no resolver but the one that found them.
    fn prefers_first_resolver(&mut self, _realm: &str) -> bool {
        false
    }

    /// Returns true if conditions apply to each of a user's login names, not just to the canonical one.
    fn matches_all_logins(&mut self) -> bool {
        false
    }

    /// Returns true if [`Self::find`] returned `None` although the resolver may have such a user.
    fn is_inconclusive(&mut self, _resolver: &str, _login: &str) -> Result<bool, Stop> {
        Ok(false)
    }
}

/// Records whether any lookup in a directory was inconclusive.
pub(super) struct WatchedDirectory<'a> {
    pub(super) inner: &'a mut dyn Directory,
    pub(super) was_inconclusive: bool,
}

impl Directory for WatchedDirectory<'_> {
    fn prefers_first_resolver(&mut self, realm: &str) -> bool {
        self.inner.prefers_first_resolver(realm)
    }

    fn matches_all_logins(&mut self) -> bool {
        self.inner.matches_all_logins()
    }

    fn is_in_group(
        &mut self,
        user: &Identity<'_>,
        group: &GroupV1,
        effect: MatchEffect,
    ) -> Result<bool, Stop> {
        self.inner.is_in_group(user, group, effect)
    }

    fn hides_group(&mut self, resolver: &str, dn: &str, gap: GroupGap) -> Result<bool, Stop> {
        self.inner.hides_group(resolver, dn, gap)
    }

    fn find(&mut self, resolver: &str, login: &str) -> Result<Option<Arc<UserEntry>>, Stop> {
        let found = self.inner.find(resolver, login)?;
        self.was_inconclusive |= found.is_none() && self.inner.is_inconclusive(resolver, login)?;
        Ok(found)
    }
}

/// The user that conditions are matched against.
#[derive(Clone, Copy, Debug, Default)]
pub struct Identity<'a> {
    /// The login as spelled in the resolver.
    pub login: &'a str,
    /// The lowercase login, if the resolver is case-insensitive.
    pub lowercase_login: Option<&'a str>,
    /// The realm, in lower case.
    pub realm: Option<&'a str>,
    pub resolver: Option<&'a str>,
    pub entry: Option<&'a UserEntry>,
}

/// A condition's text, for exact comparison with a user's name.
#[derive(Clone, Debug)]
pub(super) struct LiteralName {
    pub(super) original: Box<str>,
    /// The text in lowercase, for comparison with logins from case-insensitive resolvers.
    pub(super) lowercase: Box<str>,
}

impl LiteralName {
    pub(super) fn new(text: &str) -> Self {
        Self { original: text.into(), lowercase: text.to_lowercase().into() }
    }
}

impl Identity<'_> {
    /// Returns the values of the login attribute if it has several, and otherwise nothing.
    pub(super) fn login_aliases(&self) -> &[String] {
        self.entry.and_then(|entry| entry.multi_valued.get("username")).map_or(&[], Vec::as_slice)
    }

    /// Returns true if `name` identifies this user exactly: `login`, `login@realm` or `login.resolver:`.
    pub(super) fn matches_literal(&self, name: &LiteralName) -> bool {
        !self.login.is_empty()
            && (self.has_name(self.login, &name.original)
                || self.lowercase_login.is_some_and(|login| self.has_name(login, &name.lowercase)))
    }

    fn has_name(&self, login: &str, text: &str) -> bool {
        let Some(rest) = text.strip_prefix(login) else { return false };
        let in_realm = |realm: &str| rest.strip_prefix('@') == Some(realm);
        let in_resolver =
            |name: &str| rest.strip_prefix('.').and_then(|rest| rest.strip_suffix(':')) == Some(name);
        rest.is_empty() || self.realm.is_some_and(in_realm) || self.resolver.is_some_and(in_resolver)
    }

    /// Returns true if the login exists in the resolver called `name`, even if the user was found through a different
    /// resolver, unless the realm prefers its first resolver.
    pub(super) fn in_resolver(&self, name: &str, directory: &mut dyn Directory) -> Result<bool, Stop> {
        // Skip the lookup for local administrators, who must still match during the request that deletes their account.
        if self.resolver == Some(name) && (self.entry.is_some() || name == LOCAL_ADMIN_RESOLVER) {
            return Ok(true);
        }
        if self.resolver.is_some_and(|own| own != name)
            && self.realm.is_some_and(|realm| directory.prefers_first_resolver(realm))
        {
            return Ok(false);
        }
        Ok(!self.login.is_empty() && directory.find(name, self.login)?.is_some())
    }

    /// Applies `test` to the user's entry in `resolver`. If no resolver is given, uses the user's own resolver,
    /// provided that a realm is set.
    pub(super) fn with_entry(
        &self,
        resolver: Option<&str>,
        directory: &mut dyn Directory,
        test: impl FnOnce(&UserEntry) -> bool,
    ) -> Result<bool, Stop> {
        let is_own_resolver = resolver.is_none_or(|name| self.resolver == Some(name));
        if is_own_resolver && let Some(entry) = self.entry {
            return Ok((resolver.is_some() || self.realm.is_some()) && test(entry));
        }
        let Some(name) = resolver.or(self.resolver.filter(|_| self.realm.is_some())) else {
            return Ok(false);
        };
        if self.login.is_empty() {
            return Ok(false);
        }
        Ok(directory.find(name, self.login)?.is_some_and(|entry| test(&entry)))
    }
}
