//! Looks up the Active Directory groups that `memberOf` omits: the primary group and nested groups.

use std::time::Instant;

use ldap3::Scope;

use super::config::{PRIMARY_GROUP_ATTR, SID_ATTR};
use super::entry::Entry;
use super::error::DirectoryError;
use super::{LdapResolver, domain_of, filter};

/// Maximum number of groups per user for policy evaluation, including nested groups.
const GROUPS_MAX: usize = 5000;
/// Requests no attributes (RFC 4511, 4.5.1.8).
const NO_ATTRIBUTE: &str = "1.1";

impl LdapResolver {
    /// Returns the DNs of a user's groups in the user's domain.
    pub(super) async fn groups_of(
        &self,
        user: &Entry,
        deadline: Instant,
    ) -> Result<Vec<String>, DirectoryError> {
        let base = domain_of(&user.dn).unwrap_or(&self.config().base_dn);
        let mut groups = match primary_group_sid(user) {
            Some(sid) => {
                self.find_groups(base, filter::binary_equality_filter(SID_ATTR, &sid), deadline).await?
            }
            None => Vec::new(),
        };
        let conditions: String = groups
            .iter()
            .chain([&user.dn])
            .map(|dn| filter::nested_membership_filter("member", dn))
            .collect();
        groups.extend(self.find_groups(base, format!("(|{conditions})"), deadline).await?);
        Ok(groups)
    }

    async fn find_groups(
        &self,
        base: &str,
        filter: String,
        deadline: Instant,
    ) -> Result<Vec<String>, DirectoryError> {
        let query = self.query(base, Scope::Subtree, filter).select(&[NO_ATTRIBUTE]);
        let found = self.lookup(&query, deadline, true).await?;
        if found.truncated || found.entries.len() > GROUPS_MAX {
            return Err(DirectoryError::InvalidResponse("a user with too many groups"));
        }
        Ok(found.entries.into_iter().map(|entry| entry.dn).collect())
    }
}

/// Builds the SID of the user's primary group: takes the user's SID and replaces its last component, a little-endian
/// relative ID, with the group's relative ID.
pub(super) fn primary_group_sid(user: &Entry) -> Option<Vec<u8>> {
    let relative_id: u32 = user.first_value(PRIMARY_GROUP_ATTR)?.parse().ok()?;
    let (domain, _) = user.first_raw_value(SID_ATTR)?.split_last_chunk::<4>()?;
    Some([domain, relative_id.to_le_bytes().as_slice()].concat())
}
