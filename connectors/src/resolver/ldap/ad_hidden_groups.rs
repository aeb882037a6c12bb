//! Rules out a membership for a user who is in a group that the bind account cannot read.
//!
//! The in-chain matching rule is no proof, because a server may apply access rights along the chain. Neither is
//! `tokenGroups`: it omits all groups above a distribution group, and any hidden group may be in one.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use tessera_core::user::group::{GroupGap, GroupKey};

use super::config::{MEMBER_OF, PRIMARY_GROUP_ATTR};
use super::entry::Entry;
use super::error::DirectoryError;
use super::filter::equality_filter;
use super::groups::{GROUP_ATTRS, SEARCHABLE_FILTER, id_filter, is_under};
use super::{CONDITIONS_MAX, LOOKUP_TIMEOUT, LdapResolver, domain_of};

const MEMBER: &str = "member";
/// Limits the work for one condition. Active Directory returns no more values of `member` at once.
const MEMBERS_MAX: usize = 1500;
/// A connection test starts no further group lookup after this time.
const SAMPLE_TIME: Duration = Duration::from_secs(1);

impl LdapResolver {
    /// Returns true if a user with this gap may be in the group although the walk did not find it.
    pub(super) async fn is_group_hidden(
        &self,
        group: &GroupKey,
        gap: GroupGap,
    ) -> Result<bool, DirectoryError> {
        let condition = match group {
            GroupKey::Id(id) if !id.contains('=') => id_filter(id),
            GroupKey::Id(dn) | GroupKey::Dn(dn) if self.is_local(dn) => {
                equality_filter("distinguishedName", dn)
            }
            // In another domain, only direct members ever count.
            GroupKey::Id(_) | GroupKey::Dn(_) => return Ok(false),
        };
        if gap == GroupGap::PrimaryGroup {
            return Ok(true);
        }
        let (base, deadline) = (self.domain(), Instant::now() + LOOKUP_TIMEOUT);
        let filter = format!("(&{condition}(objectClass=group))");
        let found = self.find_groups(base, filter, &GROUP_ATTRS, deadline).await?;
        let [group] = found.as_slice() else { return Ok(true) };
        self.has_hidden_members(&group.dn, deadline).await
    }

    fn is_local(&self, dn: &str) -> bool {
        let base = self.domain();
        // A child domain is under the base too.
        is_under(dn, base) && domain_of(dn).is_none_or(|domain| is_under(base, domain))
    }

    /// Returns false if all nested members are readable, so that no hidden group is among them.
    async fn has_hidden_members(&self, dn: &str, deadline: Instant) -> Result<bool, DirectoryError> {
        let (mut seen, mut unread) = (BTreeSet::from([dn.to_owned()]), vec![dn.to_owned()]);
        while !unread.is_empty() {
            let batch = unread.split_off(unread.len().saturating_sub(CONDITIONS_MAX));
            let conditions: String =
                batch.iter().map(|dn| equality_filter("distinguishedName", dn)).collect();
            let filter = format!(
                "(&(|{conditions})(|(objectClass=person)(objectClass=foreignSecurityPrincipal){SEARCHABLE_FILTER}))"
            );
            let found = self.find_groups(self.domain(), filter, &[MEMBER], deadline).await?;
            let members = found.iter().flat_map(|entry| entry.texts(MEMBER)).filter(|dn| self.is_local(dn));
            unread.extend(members.map(str::to_owned).filter(|dn| seen.insert(dn.clone())));
            let is_read =
                |dn: &String| found.iter().any(|entry| entry.dn == *dn && !entry.is_truncated(MEMBER));
            if seen.len() > MEMBERS_MAX || !batch.iter().all(is_read) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns a warning about the first user with hidden groups. Skips users whose direct groups were all checked.
    pub(super) async fn describe_hidden_groups(&self, users: &[Entry]) -> Option<String> {
        let (started_at, mut checked) = (tokio::time::Instant::now(), BTreeSet::new());
        for user in users {
            if !self.resolves_nested_groups(user) || self.status_of(user).is_system {
                continue;
            }
            let count = checked.len();
            checked.extend(user.texts(MEMBER_OF).map(Some));
            checked.insert(user.texts(PRIMARY_GROUP_ATTR).next());
            if checked.len() == count {
                continue;
            }
            if started_at.elapsed() >= SAMPLE_TIME {
                return Some("only a sample of the users was checked for hidden groups".to_owned());
            }
            let dn = &user.dn;
            return Some(match Box::pin(self.ad_groups(user, Instant::now() + LOOKUP_TIMEOUT)).await {
                Ok(groups) if groups.gap.is_some() => format!(
                    "the service account cannot read all groups of {dn}, so policies with a group condition can fail"
                ),
                Ok(groups) if groups.hides_token => format!(
                    "the service account cannot read tokenGroups of {dn}, so policies can miss a hidden group"
                ),
                Ok(_) => continue,
                Err(error) => format!("failed to read the groups of {dn}: {error}"),
            });
        }
        None
    }
}
