//! Finds users by their IDs, singly or in batches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use data_encoding::HEXLOWER_PERMISSIVE;
use futures::future::try_join_all;
use ldap3::Scope;
use tessera_core::user::{UserEntry, UserId};

use super::config::UidType;
use super::entry::Entry;
use super::error::{DirectoryError, INVALID_DN, NO_SUCH_OBJECT, REFERRAL};
use super::search::Query;
use super::{ANY_ENTRY, CONCURRENT_READS, CONDITIONS_MAX, LOOKUP_TIMEOUT, LdapResolver, filter};

/// The server assigns these IDs, so no two entries share one.
const UNIQUE_ATTRS: [&str; 4] = ["entryUUID", "nsUniqueId", "ipaUniqueID", "GUID"];

impl LdapResolver {
    pub(super) async fn find_entry_by_uid(
        &self,
        uid: &str,
        deadline: Instant,
    ) -> Result<Option<Entry>, DirectoryError> {
        let mut entries = self.find_entries_by_uid(uid, deadline).await?;
        if entries.len() > 1 {
            return Err(DirectoryError::InvalidResponse("several users with one ID (UIDTYPE)"));
        }
        Ok(entries.pop())
    }

    /// Returns the other users who have this user's ID, and so would have this user's tokens.
    pub(super) async fn others_with_same_id(
        &self,
        user: &Entry,
        deadline: Instant,
    ) -> Result<Vec<Entry>, DirectoryError> {
        let UidType::Attribute(name) = &self.config().uid else { return Ok(Vec::new()) };
        let is_unique = UNIQUE_ATTRS.iter().any(|unique| unique.eq_ignore_ascii_case(name));
        let Some(uid) = user.first_value(name).filter(|_| !is_unique) else { return Ok(Vec::new()) };
        let mut entries = self.find_entries_by_uid(&uid, deadline).await?;
        entries.retain(|entry| entry.dn != user.dn);
        Ok(entries)
    }

    async fn find_entries_by_uid(&self, uid: &str, deadline: Instant) -> Result<Vec<Entry>, DirectoryError> {
        let config = self.config();
        // An empty DN would return the root DSE.
        let Some(condition) = self.id_condition(uid).filter(|_| !uid.is_empty()) else {
            return Ok(Vec::new());
        };
        let direct = match config.uid {
            UidType::Dn => self.read(uid, deadline).await?,
            UidType::ObjectGuid if !config.proxy => self.read(&format!("<guid={uid}>"), deadline).await?,
            UidType::ObjectGuid | UidType::Attribute(_) => Vec::new(),
        };
        if !direct.is_empty() {
            return Ok(direct);
        }
        if config.uid == UidType::Dn {
            // An empty replica lacks every entry. A search of the base DN fails there, or moves to the next server.
            self.search_by_login(uid, deadline).await?;
            return self.read(uid, deadline).await;
        }
        let entries = self.find_under_base(condition.clone(), deadline).await?;
        if entries.len() < 2 {
            return Ok(entries);
        }
        // The other entry may be no user, such as a group with the same `cn`.
        let users = self.find_under_base(config.filters.list_filter(&condition), deadline).await?;
        Ok(if users.is_empty() { entries } else { users })
    }

    async fn read(&self, dn: &str, deadline: Instant) -> Result<Vec<Entry>, DirectoryError> {
        let query = self.query(dn, Scope::Base, ANY_ENTRY.to_owned());
        Ok(Vec::from_iter(self.find_entry(&query, deadline).await?))
    }

    /// Returns `None` if this server does not have the query's base.
    pub(super) async fn find_entry(
        &self,
        query: &Query<'_>,
        deadline: Instant,
    ) -> Result<Option<Entry>, DirectoryError> {
        match self.find(query, deadline).await {
            Ok(found) => Ok(found.entries.into_iter().next()),
            Err(DirectoryError::ErrorResult { code: NO_SUCH_OBJECT | INVALID_DN | REFERRAL, .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub(super) async fn find_under_base(
        &self,
        filter: String,
        deadline: Instant,
    ) -> Result<Vec<Entry>, DirectoryError> {
        Ok(self.find(&self.query(&self.config().base_dn, Scope::Subtree, filter), deadline).await?.entries)
    }

    pub(super) async fn find_users(&self, uids: &[UserId]) -> Result<Vec<Arc<UserEntry>>, DirectoryError> {
        let mut users = BTreeMap::new();
        for batch in uids.chunks(CONDITIONS_MAX) {
            let deadline = Instant::now() + LOOKUP_TIMEOUT;
            let (mut entries, unanswered) = self.search_batch(batch, deadline).await?;
            for rest in unanswered.chunks(CONCURRENT_READS) {
                let reads: Vec<_> = rest.iter().map(|uid| self.find_entry_by_uid(uid, deadline)).collect();
                entries.extend(try_join_all(reads).await?.into_iter().flatten());
            }
            for entry in &entries {
                let user = self.to_user(entry)?;
                users.entry(user.user_id.clone()).or_insert_with(|| Arc::new(user));
            }
        }
        Ok(users.into_values().collect())
    }

    /// Returns the entries that one search finds, and the IDs that need a lookup of their own.
    async fn search_batch<'a>(
        &self,
        uids: &'a [UserId],
        deadline: Instant,
    ) -> Result<(Vec<Entry>, Vec<&'a str>), DirectoryError> {
        let config = self.config();
        let mut uids: Vec<&str> = uids.iter().map(UserId::as_str).collect();
        let conditions: Vec<String> = uids.iter().filter_map(|uid| self.id_condition(uid)).collect();
        if conditions.len() < 2 {
            return Ok((Vec::new(), uids));
        }
        let query = self.query(&config.base_dn, Scope::Subtree, format!("(|{})", conditions.concat()));
        let mut entries = match self.lookup(&query, deadline, true).await {
            Ok(found) if !found.truncated => found.entries,
            // The server may limit the size of results or filters.
            Ok(_) | Err(DirectoryError::ErrorResult { .. }) => return Ok((Vec::new(), uids)),
            Err(error) => return Err(error),
        };
        if matches!(config.uid, UidType::Attribute(_)) {
            // The single lookups decide about a shared ID.
            let ids: BTreeSet<_> = entries.iter().map(|entry| config.uid.read(entry)).collect();
            return Ok(if ids.len() == entries.len() { (entries, Vec::new()) } else { (Vec::new(), uids) });
        }
        // A DN or GUID also finds a user outside the base, so the search does not prove that the others are gone.
        entries.retain(|entry| {
            let position = config.uid.read(entry).and_then(|id| uids.iter().position(|uid| *uid == id));
            position.map(|position| uids.swap_remove(position)).is_some()
        });
        Ok((entries, uids))
    }

    fn id_condition(&self, uid: &str) -> Option<String> {
        let config = self.config();
        Some(match &config.uid {
            UidType::Attribute(name) => filter::id_filter(name, uid),
            UidType::ObjectGuid => filter::binary_equality_filter("objectGUID", &parse_guid(uid)?),
            UidType::Dn if config.has_ad_attributes => filter::equality_filter("distinguishedName", uid),
            // RFC 5020.
            UidType::Dn => filter::equality_filter("entryDN", uid),
        })
    }
}

fn parse_guid(uid: &str) -> Option<Vec<u8>> {
    HEXLOWER_PERMISSIVE.decode(uid.as_bytes()).ok().filter(|bytes| bytes.len() == 16)
}
