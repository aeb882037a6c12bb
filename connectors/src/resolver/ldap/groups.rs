//! Looks up one user's groups, including those that `memberOf` omits: primary, nested and POSIX groups.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use data_encoding::HEXLOWER;
use futures::future::try_join_all;
use ldap3::Scope;
use tessera_core::user::UserId;
use tessera_core::user::group::{Group, VisibleGroups, normalize_dn};

use super::config::{GID_ATTR, MEMBER_OF, PRIMARY_GROUP_ATTR, SID_ATTR, UID_ATTR};
use super::entry::Entry;
use super::error::DirectoryError;
use super::filter::{binary_equality_filter, equality_filter};
use super::{ANY_ENTRY, CONCURRENT_READS, LOOKUP_TIMEOUT, LdapResolver, domain_of};

/// Maximum number of groups per user, including nested groups.
const GROUPS_MAX: usize = 5000;
pub(super) const GROUP_FILTER: &str = "(|(objectClass=group)(objectClass=groupOfNames)(objectClass=groupOfUniqueNames)\
    (objectClass=posixGroup)(objectClass=groupOfURLs))";
/// Without permission to search an attribute, neither a test nor its negation is true (RFC 4511, 4.5.1.7).
pub(super) const SEARCHABLE_FILTER: &str = "(|(&(|(objectClass=group)(objectClass=groupOfNames)(objectClass=groupOfURLs))\
    (|(member=*)(!(member=*))))\
    (&(objectClass=groupOfUniqueNames)(|(uniqueMember=*)(!(uniqueMember=*))))\
    (&(objectClass=posixGroup)(|(memberUid=*)(!(memberUid=*)))))";
/// A group's name, followed by its stable ID in Active Directory, 389 Directory Server and RFC 4530.
pub(super) const GROUP_ATTRS: [&str; 4] = ["cn", "objectGUID", "nsUniqueId", "entryUUID"];

pub(super) fn describe(entry: &Entry) -> Group {
    let [name, ids @ ..] = GROUP_ATTRS;
    let id = ids.iter().find_map(|id| entry.first_value(id)).unwrap_or_else(|| normalize_dn(&entry.dn));
    let names = entry.sorted_values(name);
    Group { full_name: entry.dn.as_str().into(), ..Group::new(&id, names.first().unwrap_or(&entry.dn)) }
}

/// Describes a value of `memberOf` whose entry cannot be read.
pub(super) fn hidden(dn: &str) -> Group {
    Group { is_hidden: true, ..Group::new(&normalize_dn(dn), dn) }
}

impl LdapResolver {
    /// Returns the widest naming context that contains the base DN (RFC 4512, 5.1), or else its domain. A global
    /// catalog does not list all of its domains, so it is not asked.
    pub(super) async fn group_base(&self, deadline: Instant) -> Result<&str, DirectoryError> {
        const CONTEXTS: &str = "namingContexts";
        let base = &self.config().base_dn;
        let is_domain = self.config().is_active_directory() && domain_of(base).is_some();
        if !is_domain
            && self.naming_context.get().is_none()
            && let Some(root) = Box::pin(self.read_optional("", &[CONTEXTS], deadline)).await?
        {
            let contexts =
                root.texts(CONTEXTS).filter(|context| !context.is_empty() && is_under(base, context));
            if let Some(context) = contexts.min_by_key(|context| context.len()) {
                self.naming_context.get_or_init(|| context.to_owned());
            }
        }
        Ok(self.naming_context.get().map_or_else(|| self.domain(), String::as_str))
    }

    /// Returns the names by which `memberUid` lists a user (RFC 2307, 2.3).
    pub(super) fn posix_names(&self, user: &Entry) -> Vec<String> {
        let has_uid = !user.values(UID_ATTR).is_empty();
        user.sorted_values(if has_uid { UID_ATTR } else { &self.config().login_attribute })
    }

    pub(super) fn resolves_nested_groups(&self, user: &Entry) -> bool {
        self.config().is_active_directory() || primary_group_sid(user).is_some()
    }

    pub(super) async fn all_groups(&self, uid: &UserId) -> Result<Option<VisibleGroups>, DirectoryError> {
        let started_at = Instant::now();
        let deadline = started_at + LOOKUP_TIMEOUT;
        self.group_cache.enable();
        let Some(user) = self.find_entry_by_uid(uid.as_str(), deadline).await? else { return Ok(None) };
        let (found, gap) = if self.resolves_nested_groups(&user) {
            let groups = self.ad_groups(&user, deadline).await?;
            (
                groups.found.iter().map(|group| (normalize_dn(&group.dn), describe(group))).collect(),
                groups.gap,
            )
        } else {
            (self.walk_groups(&user, deadline).await?, None)
        };
        let others: Vec<&str> =
            user.texts(MEMBER_OF).filter(|dn| !found.contains_key(&normalize_dn(dn))).collect();
        let mut groups: Vec<Arc<Group>> = found.into_values().map(Arc::new).collect();
        for batch in others.chunks(CONCURRENT_READS) {
            let reads: Vec<_> = batch.iter().map(|dn| self.read_group(dn, GROUP_FILTER, deadline)).collect();
            groups.extend(try_join_all(reads).await?.into_iter().map(Arc::new));
        }
        self.group_cache.insert(&groups, started_at);
        Ok(Some(VisibleGroups { list: groups, gap }))
    }

    /// Searches the groups' member lists, once for each level of nesting. The keys are normalized DNs.
    async fn walk_groups(
        &self,
        user: &Entry,
        deadline: Instant,
    ) -> Result<BTreeMap<String, Group>, DirectoryError> {
        let containing =
            |dn: &str| [equality_filter("member", dn), equality_filter("uniqueMember", dn)].concat();
        let mut conditions = containing(&user.dn);
        conditions.extend(user.texts(MEMBER_OF).map(containing));
        conditions.extend(self.posix_names(user).iter().map(|name| equality_filter("memberUid", name)));
        let primary = user.first_value(GID_ATTR).map(|number| equality_filter(GID_ATTR, &number));
        conditions.extend(primary.map(|number| format!("(&(objectClass=posixGroup){number})")));
        let (base, mut found) = (self.group_base(deadline).await?, BTreeMap::new());
        while !conditions.is_empty() {
            let filter = format!("(&{GROUP_FILTER}(|{}))", std::mem::take(&mut conditions));
            for group in self.find_groups(base, filter, &GROUP_ATTRS, deadline).await? {
                let is_new = found.insert(normalize_dn(&group.dn), describe(&group)).is_none();
                if is_new && user.texts(MEMBER_OF).all(|dn| dn != group.dn) {
                    conditions.push_str(&containing(&group.dn));
                }
            }
            check_count(found.len())?;
        }
        Ok(found)
    }

    pub(super) async fn is_group_searchable(&self, id: &str) -> Result<bool, DirectoryError> {
        let deadline = Instant::now() + LOOKUP_TIMEOUT;
        if id.contains('=') {
            let group = self.read_group(id, SEARCHABLE_FILTER, deadline).await?;
            return Ok(!group.is_hidden && *group.id == *id);
        }
        let filter = format!("(&{}{SEARCHABLE_FILTER})", id_filter(id));
        let found =
            self.find_groups(self.group_base(deadline).await?, filter, &GROUP_ATTRS, deadline).await?;
        Ok(found.iter().any(|group| *describe(group).id == *id))
    }

    async fn read_group(&self, dn: &str, filter: &str, deadline: Instant) -> Result<Group, DirectoryError> {
        // A roster cannot know the ID of a group outside the base, so a login must not use it either.
        if !is_under(dn, self.group_base(deadline).await?) {
            return Ok(hidden(dn));
        }
        let entry = self.read_entry(dn, filter, &GROUP_ATTRS, deadline).await?;
        Ok(entry.as_ref().map_or_else(|| hidden(dn), describe))
    }

    pub(super) async fn read_entry(
        &self,
        dn: &str,
        filter: &str,
        attributes: &[&str],
        deadline: Instant,
    ) -> Result<Option<Entry>, DirectoryError> {
        self.find_entry(&self.query(dn, Scope::Base, filter.to_owned()).select(attributes), deadline).await
    }

    /// Reads attributes that a server may refuse to provide, such as `tokenGroups` without a global catalog.
    pub(super) async fn read_optional(
        &self,
        dn: &str,
        attributes: &[&str],
        deadline: Instant,
    ) -> Result<Option<Entry>, DirectoryError> {
        match self.read_entry(dn, ANY_ENTRY, attributes, deadline).await {
            Err(DirectoryError::ErrorResult { .. }) => Ok(None),
            answer => answer,
        }
    }

    /// Returns all matches or fails, because a partial list could lift a restriction.
    pub(super) async fn find_groups(
        &self,
        base: &str,
        filter: String,
        attributes: &[&str],
        deadline: Instant,
    ) -> Result<Vec<Entry>, DirectoryError> {
        let query = self.query(base, Scope::Subtree, filter).select(attributes);
        self.lookup(&query, deadline, true).await?.into_all()
    }
}

pub(super) fn id_filter(id: &str) -> String {
    let [_, guid, text_ids @ ..] = GROUP_ATTRS;
    let conditions = match HEXLOWER.decode(id.as_bytes()) {
        Ok(bytes) => binary_equality_filter(guid, &bytes),
        Err(_) => text_ids.map(|name| equality_filter(name, id)).concat(),
    };
    format!("(|{conditions})")
}

pub(super) const fn check_count(groups: usize) -> Result<(), DirectoryError> {
    if groups > GROUPS_MAX {
        Err(DirectoryError::InvalidResponse("a user with too many groups"))
    } else {
        Ok(())
    }
}

pub(super) fn is_under(dn: &str, base: &str) -> bool {
    let (dn, base) = (normalize_dn(dn), normalize_dn(base.trim()));
    let Some(prefix) = dn.strip_suffix(&base).map(str::trim_end) else { return false };
    let is_unescaped = |before: &str| before.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 0;
    base.is_empty() || prefix.is_empty() || prefix.strip_suffix([',', ';']).is_some_and(is_unescaped)
}

/// Builds the SID of the user's primary group: takes the user's SID and replaces its last component, a little-endian
/// relative ID, with the group's relative ID.
pub(super) fn primary_group_sid(user: &Entry) -> Option<Vec<u8>> {
    let relative_id: u32 = user.first_value(PRIMARY_GROUP_ATTR)?.parse().ok()?;
    let (domain, _) = user.first_raw_value(SID_ATTR)?.split_last_chunk::<4>()?;
    Some([domain, relative_id.to_le_bytes().as_slice()].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only an unescaped comma separates RDNs (RFC 4514, section 2).
    #[test]
    fn a_base_matches_only_whole_rdns() {
        for (dn, base, expected) in [
            ("CN=a, OU=Groups,DC=de", "ou=groups, dc=de", true),
            ("dc=de", "dc=de", true),
            ("dc=de", "", true),
            (r"cn=a\\,ou=groups,dc=de", "ou=groups,dc=de", true),
            (r"cn=a\,ou=groups,dc=de", "ou=groups,dc=de", false),
            ("cn=a+ou=groups,dc=de", "ou=groups,dc=de", false),
            ("cn=a,dc=de", "c=de", false),
        ] {
            assert_eq!(is_under(dn, base), expected, "{dn}");
        }
    }
}
