//! Finds a user's groups in Active Directory, at a cost that does not depend on the size of the domain.
//!
//! The walk follows `memberOf` upwards, with one indexed search per level. The alternatives are worse: the in-chain
//! matching rule visits every group of the domain, Samba has no index on `member`, and `tokenGroups` omits distribution
//! groups.
//!
//! A hidden `memberOf` looks empty. So the walk ends at an entry only if its access rights show that the attribute is
//! readable, and otherwise searches `member` for that entry.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use data_encoding::HEXLOWER;
use futures::future::try_join_all;
use tessera_core::user::group::GroupGap;

use super::ad_access::{DOMAIN_SID_PREFIX, SECURITY_DESCRIPTOR, shows_member_of};
use super::config::{MEMBER_OF, SID_ATTR};
use super::entry::Entry;
use super::error::DirectoryError;
use super::filter::{binary_equality_filter, equality_filter};
use super::groups::{GROUP_ATTRS, check_count, is_under, primary_group_sid};
use super::{ANY_ENTRY, CONCURRENT_READS, CONDITIONS_MAX, LdapResolver, domain_of};

/// The SIDs of all security groups of a user. The server computes it only in a search for the entry itself.
/// The root DSE has those of the bind account.
const TOKEN_GROUPS: &str = "tokenGroups";

/// A user's groups in the user's domain.
pub(super) struct AdGroups {
    pub(super) found: Vec<Entry>,
    /// The DNs of groups that are known only from `memberOf`.
    pub(super) unlisted: Vec<String>,
    pub(super) gap: Option<GroupGap>,
    /// Whether the domain withholds the user's `tokenGroups`, so that a gap can go unnoticed.
    pub(super) hides_token: bool,
}

impl LdapResolver {
    pub(super) async fn ad_groups(
        &self,
        user: &Entry,
        deadline: Instant,
    ) -> Result<AdGroups, DirectoryError> {
        let account = self.read_optional("", &[TOKEN_GROUPS], deadline).await?;
        let token = self.read_optional(&user.dn, &[TOKEN_GROUPS, SECURITY_DESCRIPTOR], deadline).await?;
        let token = token.as_ref().unwrap_or(user);
        let mut walk = Walk {
            resolver: self,
            base: domain_of(&user.dn).unwrap_or(&self.config().base_dn),
            attributes: [&GROUP_ATTRS[..], &[MEMBER_OF, SID_ATTR, SECURITY_DESCRIPTOR]].concat(),
            deadline,
            account: account.as_ref().map(|root| root.values(TOKEN_GROUPS)).unwrap_or_default(),
            has_trusted_rights: false,
            found: BTreeMap::new(),
            seen: BTreeSet::new(),
            unread: BTreeSet::new(),
            unknown_parents: BTreeSet::new(),
            unlisted: Vec::new(),
        };
        walk.queue_parents(user, token.first_raw_value(SECURITY_DESCRIPTOR));
        let primary = primary_group_sid(user);
        let sids: Vec<&[u8]> = token.values(TOKEN_GROUPS).iter().chain(&primary).map(Vec::as_slice).collect();
        // Only a real domain reports the bind account's SIDs, and there every user has a primary group.
        let is_domain = !walk.account.is_empty() && self.config().filters.active_directory;
        let hides_primary = is_domain && sids.is_empty();
        let has_token = !token.values(TOKEN_GROUPS).is_empty() && !token.is_truncated(TOKEN_GROUPS);
        walk.climb(primary.clone()).await?;
        let missed = walk.find_missed(token.values(TOKEN_GROUPS)).await?;
        // The schema or a proxy can hide `memberOf` whatever the access rights say. By default, even Domain Users has it.
        let lacks_member_of = |entry: &Entry| entry.values(MEMBER_OF).is_empty();
        if !missed.is_empty()
            || (lacks_member_of(user) && walk.found.values().all(lacks_member_of) && walk.has_trusted_rights)
        {
            walk.account = &[];
            walk.unknown_parents.extend(walk.found.keys().chain([&user.dn]).cloned());
            walk.add(missed)?;
            walk.climb(None).await?;
        }
        let hides_sids = walk.climb_from_hidden_sids(user, sids).await?;
        let is_blank = |group: &Entry| group.values(SID_ATTR).is_empty() && lacks_member_of(group);
        let gap = if hides_primary {
            Some(GroupGap::PrimaryGroup)
        } else if hides_sids || !walk.unlisted.is_empty() || walk.found.values().any(is_blank) {
            Some(GroupGap::AnyGroups)
        } else {
            None
        };
        let hides_token = is_domain && !has_token;
        Ok(AdGroups { found: walk.found.into_values().collect(), unlisted: walk.unlisted, gap, hides_token })
    }
}

struct Walk<'a> {
    resolver: &'a LdapResolver,
    base: &'a str,
    attributes: Vec<&'static str>,
    deadline: Instant,
    /// The SIDs of the bind account. Without them, no empty `memberOf` is trusted.
    account: &'a [Vec<u8>],
    has_trusted_rights: bool,
    /// The groups by DN.
    found: BTreeMap<String, Entry>,
    /// The DNs of all groups so far, readable or not.
    seen: BTreeSet<String>,
    /// The DNs of the next level.
    unread: BTreeSet<String>,
    /// The DNs whose `memberOf` may be hidden or incomplete.
    unknown_parents: BTreeSet<String>,
    unlisted: Vec<String>,
}

impl Walk<'_> {
    /// Searches `member` only when nothing else is left, so that one slow search covers as many entries as possible.
    async fn climb(&mut self, mut primary: Option<Vec<u8>>) -> Result<(), DirectoryError> {
        loop {
            let groups = if primary.is_some() || !self.unread.is_empty() {
                let level = std::mem::take(&mut self.unread);
                self.read_level(level, primary.take()).await?
            } else if self.unknown_parents.is_empty() {
                return Ok(());
            } else {
                let members = std::mem::take(&mut self.unknown_parents);
                let conditions: Vec<String> =
                    members.iter().map(|dn| equality_filter("member", dn)).collect();
                self.search_any(&conditions).await?
            };
            self.add(groups)?;
        }
    }

    /// Finds the parents of groups that are known only by SID, and returns true if there are such groups. Built-in,
    /// well-known and foreign SIDs need not have an entry, so they do not count.
    async fn climb_from_hidden_sids(
        &mut self,
        user: &Entry,
        sids: Vec<&[u8]>,
    ) -> Result<bool, DirectoryError> {
        let own = user.first_raw_value(SID_ATTR).and_then(<[u8]>::split_last_chunk::<4>);
        let domain = own.map_or(DOMAIN_SID_PREFIX, |(domain, _)| domain);
        let known = self.known_sids();
        let hidden: BTreeSet<Vec<u8>> = sids
            .into_iter()
            .filter(|sid| sid.starts_with(domain) && !known.contains(*sid))
            .map(<[u8]>::to_vec)
            .collect();
        // An alternative form of a DN (MS-ADTS 3.1.1.3.1.2.4).
        self.unknown_parents.extend(hidden.iter().map(|sid| format!("<SID={}>", HEXLOWER.encode(sid))));
        self.climb(None).await?;
        Ok(!hidden.is_empty())
    }

    fn add(&mut self, groups: Vec<Entry>) -> Result<(), DirectoryError> {
        self.seen.extend(groups.iter().map(|group| group.dn.clone()));
        for group in groups {
            if self.found.contains_key(&group.dn) {
                continue;
            }
            self.queue_parents(&group, group.first_raw_value(SECURITY_DESCRIPTOR));
            self.found.insert(group.dn.clone(), group);
        }
        check_count(self.seen.len())
    }

    fn queue_parents(&mut self, entry: &Entry, descriptor: Option<&[u8]>) {
        let is_granted = descriptor.is_some_and(|descriptor| shows_member_of(descriptor, self.account));
        self.has_trusted_rights |= is_granted;
        let is_readable = is_granted || !entry.values(MEMBER_OF).is_empty();
        if !is_readable || entry.is_truncated(MEMBER_OF) {
            self.unknown_parents.insert(entry.dn.clone());
        }
        for dn in entry.texts(MEMBER_OF) {
            if self.seen.insert(dn.to_owned()) {
                self.unread.insert(dn.to_owned());
            }
        }
    }

    async fn read_level(
        &mut self,
        mut dns: BTreeSet<String>,
        sid: Option<Vec<u8>>,
    ) -> Result<Vec<Entry>, DirectoryError> {
        let mut conditions: Vec<String> =
            dns.iter().map(|dn| equality_filter("distinguishedName", dn)).collect();
        conditions.extend(sid.as_ref().map(|sid| binary_equality_filter(SID_ATTR, sid)));
        let mut groups = self.search_any(&conditions).await?;
        // To an OpenLDAP proxy, `distinguishedName` is the supertype of attributes such as `owner`. It returns
        // unrelated entries, and the groups must be read one by one.
        groups.retain(|group| {
            dns.remove(&group.dn) || (sid.is_some() && group.first_raw_value(SID_ATTR) == sid.as_deref())
        });
        let (local, foreign): (Vec<_>, Vec<_>) = dns.into_iter().partition(|dn| is_under(dn, self.base));
        self.unknown_parents.extend(foreign);
        for batch in local.chunks(CONCURRENT_READS) {
            let reads: Vec<_> = batch
                .iter()
                .map(|dn| self.resolver.read_entry(dn, ANY_ENTRY, &self.attributes, self.deadline))
                .collect();
            let entries = try_join_all(reads).await?;
            for (dn, entry) in batch.iter().zip(entries) {
                if entry.is_none() {
                    self.unknown_parents.insert(dn.clone());
                    // A child domain is under the base too.
                    if domain_of(dn).is_none_or(|domain| domain.eq_ignore_ascii_case(self.base)) {
                        self.unlisted.push(dn.clone());
                    }
                }
                groups.extend(entry);
            }
        }
        Ok(groups)
    }

    fn known_sids(&self) -> BTreeSet<&[u8]> {
        self.found.values().filter_map(|group| group.first_raw_value(SID_ATTR)).collect()
    }

    /// Returns the groups with these SIDs that the walk has not found.
    async fn find_missed(&self, sids: &[Vec<u8>]) -> Result<Vec<Entry>, DirectoryError> {
        let known = self.known_sids();
        let conditions: Vec<String> = sids
            .iter()
            .filter(|sid| !known.contains(sid.as_slice()))
            .map(|sid| format!("(&{}(objectClass=group))", binary_equality_filter(SID_ATTR, sid)))
            .collect();
        self.search_any(&conditions).await
    }

    async fn search_any(&self, conditions: &[String]) -> Result<Vec<Entry>, DirectoryError> {
        let mut groups = Vec::new();
        for batch in conditions.chunks(CONDITIONS_MAX) {
            let filter = format!("(|{})", batch.concat());
            groups
                .extend(self.resolver.find_groups(self.base, filter, &self.attributes, self.deadline).await?);
        }
        Ok(groups)
    }
}
