//! Lists all users of a directory with their groups.
//!
//! Directories record membership on the user entry (`memberOf`), on the group entry (`member`, `uniqueMember`,
//! `memberUid`) or on both, so both sides are read. Logins look up a user's groups separately.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use tessera_core::resolver::roster::{Roster, RosterUser};
use tessera_core::user::group::{Group, normalize_dn};

use super::config::{GID_ATTR, MEMBER_OF, PRIMARY_GROUP_ATTR, SID_ATTR, UID_ATTR};
use super::entry::Entry;
use super::error::DirectoryError;
use super::groups::{GROUP_ATTRS, GROUP_FILTER, describe, hidden, primary_group_sid};
use super::search::{self, Query};
use super::{LOOKUP_TIMEOUT, LdapResolver};
use crate::resolver::RosterBuilder;

impl LdapResolver {
    pub(super) async fn list_with_groups(&self) -> Result<RosterBuilder, DirectoryError> {
        let config = self.config();
        let mut attributes = config.base_attributes();
        attributes.extend([MEMBER_OF, PRIMARY_GROUP_ATTR, SID_ATTR, GID_ATTR, UID_ATTR].map(str::to_owned));
        attributes.sort_unstable();
        attributes.dedup();
        let query = self.listing_query("", attributes);
        let (mut ldap, found) = self.list(&query).await?;

        // Active Directory always maintains `memberOf`, so its long member lists are not needed.
        let has_member_of = config.is_active_directory()
            || found.entries.iter().any(|user| self.resolves_nested_groups(user));
        let attributes: &[&str] = if has_member_of {
            &[MEMBER_OF, SID_ATTR]
        } else {
            &["member", "uniqueMember", "memberUid", "memberURL", GID_ATTR]
        };
        let base = self.group_base(Instant::now() + LOOKUP_TIMEOUT).await?;
        let query = Query { base, filter: GROUP_FILTER.to_owned(), ..query }
            .select(&[attributes, &GROUP_ATTRS].concat());
        let mut groups =
            search::find_all(&mut ldap, &query, self.page_size()).await.unwrap_or_else(|error| {
                tracing::warn!(resolver.name = %config.name, %error, "failed to list the directory's groups");
                search::FoundEntries { truncated: true, ..search::FoundEntries::default() }
            });

        let is_partial = |entry: &Entry| entry.is_truncated(MEMBER_OF) || entry.is_truncated("member");
        let has_all_groups =
            !groups.truncated && !found.entries.iter().chain(&groups.entries).any(is_partial);
        let mut users = Vec::with_capacity(found.entries.len());
        for entry in found.entries {
            if let Ok(user) = self.to_user(&entry) {
                users.push((
                    RosterUser::new(&user),
                    self.resolves_nested_groups(&entry),
                    self.posix_names(&entry),
                    entry,
                ));
            }
            // Yield periodically, because logins run on this thread too.
            tokio::task::consume_budget().await;
        }
        Ok(Box::new(move || {
            // A login finds a dynamic group only through `memberOf`, so no policy may rely on any other.
            let named: BTreeSet<_> = users.iter().flat_map(|(.., entry)| member_of(entry)).collect();
            groups.entries.retain(|group| {
                let is_dynamic =
                    !group.values("memberURL").is_empty() && group.values("uniqueMember").is_empty();
                !is_dynamic || named.contains(&normalize(&group.dn))
            });
            let mut graph = GroupGraph::new(&groups.entries);
            let add_groups = |(mut user, is_nested, names, entry): (RosterUser, bool, Vec<String>, Entry)| {
                user.groups = graph.groups_of(&entry, &names);
                user.member_of = if is_nested {
                    user.groups.clone()
                } else {
                    member_of(&entry).iter().map(|dn| graph.group(dn)).collect()
                };
                user
            };
            Roster::new(users.into_iter().map(add_groups).collect(), found.truncated)
                .with_groups(graph.groups.into_values().collect(), has_all_groups)
        }))
    }
}

/// The groups of a directory. All DNs are normalized.
#[derive(Default)]
struct GroupGraph {
    /// A group's name is its `cn`, or its DN if several groups have that `cn`.
    groups: BTreeMap<Arc<str>, Arc<Group>>,
    /// Maps the DN of a user or group to the groups that directly contain it.
    parents: BTreeMap<Arc<str>, Vec<Arc<str>>>,
    by_member_uid: BTreeMap<String, Vec<Arc<str>>>,
    by_gid: BTreeMap<String, Vec<Arc<str>>>,
    by_sid: BTreeMap<Vec<u8>, Arc<str>>,
}

impl GroupGraph {
    fn new(groups: &[Entry]) -> Self {
        let mut name_counts: BTreeMap<String, usize> = BTreeMap::new();
        for name in groups.iter().map(|group| describe(group).name) {
            *name_counts.entry(name.to_lowercase()).or_default() += 1;
        }
        let mut graph = Self::default();
        for group in groups {
            let dn = normalize(&group.dn);
            let mut described = describe(group);
            if name_counts.get(&described.name.to_lowercase()) != Some(&1) {
                described.name = group.dn.as_str().into();
            }
            graph.groups.insert(dn.clone(), Arc::new(described));
            for member in ["member", "uniqueMember"].into_iter().flat_map(|name| group.sorted_values(name)) {
                graph.parents.entry(normalize(&member)).or_default().push(dn.clone());
            }
            for name in group.sorted_values("memberUid") {
                graph.by_member_uid.entry(name).or_default().push(dn.clone());
            }
            if let Some(number) = group.first_value(GID_ATTR) {
                graph.by_gid.entry(number).or_default().push(dn.clone());
            }
            graph.by_sid.extend(group.first_raw_value(SID_ATTR).map(|sid| (sid.to_vec(), dn.clone())));
            graph.parents.entry(dn).or_default().extend(member_of(group));
        }
        graph
    }

    fn group(&mut self, dn: &Arc<str>) -> Arc<Group> {
        Arc::clone(self.groups.entry(Arc::clone(dn)).or_insert_with(|| Arc::new(hidden(dn))))
    }

    /// Returns a user's groups, including nested groups.
    fn groups_of(&mut self, user: &Entry, posix_names: &[String]) -> Vec<Arc<Group>> {
        let mut queue = member_of(user);
        let primary = user.first_value(GID_ATTR).and_then(|number| self.by_gid.get(&number));
        let by_name = posix_names.iter().map(|name| self.by_member_uid.get(name));
        queue.extend(
            by_name.chain([self.parents.get(&normalize(&user.dn)), primary]).flatten().flatten().cloned(),
        );
        queue.extend(primary_group_sid(user).and_then(|sid| self.by_sid.get(&sid)).cloned());
        let mut visited = BTreeSet::new();
        while let Some(dn) = queue.pop() {
            if visited.insert(dn.clone()) {
                queue.extend(self.parents.get(&dn).into_iter().flatten().cloned());
            }
        }
        visited.iter().map(|dn| self.group(dn)).collect()
    }
}

fn member_of(entry: &Entry) -> Vec<Arc<str>> {
    entry.sorted_values(MEMBER_OF).iter().map(|dn| normalize(dn)).collect()
}

fn normalize(dn: &str) -> Arc<str> {
    normalize_dn(dn).into()
}
