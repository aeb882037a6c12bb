//! Tells when a user's password has changed, which ends the user's sessions.

use std::time::Instant;

use ldap3::Scope;
use tessera_core::user::UserId;

use super::entry::Entry;
use super::error::DirectoryError;
use super::{ANY_ENTRY, LOOKUP_TIMEOUT, LdapResolver};

/// The last password change in `OpenLDAP` (ppolicy), Active Directory, `FreeIPA` and 389 Directory Server.
const CHANGED_ATTRS: &[&str] = &["pwdChangedTime", "pwdLastSet", "krbLastPwdChange", "pwdUpdateTime"];
/// The entry's last modification, in microseconds in `OpenLDAP` and in seconds elsewhere (RFC 4512, 3.4.4).
const MODIFIED_ATTRS: &[&str] = &["entryCSN", "modifyTimestamp"];
/// The last login, where a bind modifies the entry.
const LOGIN_ATTRS: &[&str] = &["authTimestamp", "pwdLastSuccess", "lastLoginTime"];
pub(super) const ATTRS: [&[&str]; 3] = [CHANGED_ATTRS, MODIFIED_ATTRS, LOGIN_ATTRS];

fn times(entry: &Entry, names: &[&str]) -> String {
    names.iter().filter_map(|name| entry.first_value(name)).collect::<Vec<_>>().join(" ")
}

/// Where a directory records no password changes, any change may be one, and must not leave a thief's session open.
/// But if it records logins, the modification time says nothing.
fn version(entry: &Entry) -> String {
    let changed = times(entry, CHANGED_ATTRS);
    if changed.is_empty() && times(entry, LOGIN_ATTRS).is_empty() {
        times(entry, MODIFIED_ATTRS)
    } else {
        changed
    }
}

pub(super) fn describe_unseen_changes(users: &[Entry]) -> Option<String> {
    let is_recorded = users.iter().any(|user| !times(user, CHANGED_ATTRS).is_empty());
    (!is_recorded && users.iter().any(|user| version(user).is_empty())).then(|| {
        format!("a new password ends no session, because no user has any of {}", CHANGED_ATTRS.join(", "))
    })
}

impl LdapResolver {
    pub(super) async fn read_password_version(&self, uid: &UserId) -> Result<String, DirectoryError> {
        let deadline = Instant::now() + LOOKUP_TIMEOUT;
        let Some(dn) = self.dn_of(uid, deadline).await? else { return Ok(String::new()) };
        let query = self.query(&dn, Scope::Base, ANY_ENTRY.to_owned()).select(&ATTRS.concat());
        Ok(self.find(&query, deadline).await?.entries.first().map(version).unwrap_or_default())
    }
}
