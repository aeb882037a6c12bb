//! A compact, searchable copy of a resolver's user list. Lists and counts use it; logins never do.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher as _};
use std::sync::Arc;

use crate::text_search::searchable_text;
use crate::user::{AccountStatus, UserEntry, UserId};

/// The resolver field that lists a user's groups, separated by commas.
const GROUPS_FIELD: &str = "groups";

/// How current a roster must be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// The roster must be fetched from the resolver again.
    Current,
    /// A cached roster is acceptable.
    Cached,
    /// Like `Cached`, but the caller can do without the roster and does not wait for a slow listing.
    BestEffort,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RosterUser {
    pub user_id: UserId,
    pub login: Box<str>,
    pub given_name: Box<str>,
    pub surname: Box<str>,
    pub email: Box<str>,
    pub account: AccountStatus,
    /// The names of the groups that the user belongs to. [`Roster::new`] moves them into its index.
    pub groups: Vec<Arc<str>>,
    /// The folded fields. The name comes first, so this text is also the sort key.
    pub(crate) search_text: Box<str>,
}

impl RosterUser {
    #[must_use]
    pub fn new(entry: &UserEntry) -> Self {
        let field = |name: &str| entry.attributes.get(name).map_or("", |text| text.trim());
        let (given_name, surname, email) = (field("givenname"), field("surname"), field("email"));
        let searched = [given_name, surname, &entry.login, email, field("mobile"), field("phone")];
        let groups = field(GROUPS_FIELD).split(',').map(str::trim).filter(|name| !name.is_empty());
        Self {
            user_id: entry.user_id.clone(),
            login: crate::user_input::to_nfc(&entry.login).into(),
            given_name: given_name.into(),
            surname: surname.into(),
            email: email.into(),
            account: entry.account,
            groups: groups.map(Arc::from).collect(),
            search_text: searchable_text(&searched).into(),
        }
    }

    /// Returns the given name and surname. The result is empty if the resolver has neither.
    #[must_use]
    pub fn full_name(&self) -> String {
        format!("{} {}", self.given_name, self.surname).trim().to_owned()
    }

    pub(crate) fn matches(&self, folded_words: &[String]) -> bool {
        folded_words.iter().all(|word| self.search_text.contains(word.as_str()))
    }

    /// Returns an entry for display. It lacks the attributes that policies need.
    pub(crate) fn to_entry(&self) -> UserEntry {
        let fields = [("givenname", &self.given_name), ("surname", &self.surname), ("email", &self.email)];
        let attributes = fields.map(|(name, value)| (name.to_owned(), value.to_string())).into();
        UserEntry {
            account: self.account,
            ..UserEntry::new(self.user_id.clone(), self.login.to_string(), attributes)
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roster {
    /// The users, sorted by name.
    users: Vec<RosterUser>,
    /// Sorted pairs of a user ID's hash and the user's position. Listing tokens looks up every token's owner, and
    /// comparing integers avoids a cache miss at each step of the binary search.
    id_index: Vec<(u64, usize)>,
    /// The positions of each group's members.
    pub(crate) groups: BTreeMap<Arc<str>, Vec<usize>>,
    /// Whether the directory stopped the listing at its own size limit.
    pub is_truncated: bool,
}

impl Roster {
    /// Builds a roster without computer and built-in accounts.
    #[must_use]
    pub fn new(mut users: Vec<RosterUser>, is_truncated: bool) -> Self {
        users.retain(|user| !user.account.is_system && !user.login.is_empty());
        users.sort_by(|a, b| a.search_text.cmp(&b.search_text));
        let mut id_index = Vec::with_capacity(users.len());
        let mut groups: BTreeMap<Arc<str>, Vec<usize>> = BTreeMap::new();
        for (position, user) in users.iter_mut().enumerate() {
            id_index.push((hash(user.user_id.as_str()), position));
            for group in std::mem::take(&mut user.groups) {
                groups.entry(group).or_default().push(position);
            }
        }
        id_index.sort_unstable();
        Self { users, id_index, groups, is_truncated }
    }

    #[must_use]
    pub fn from_entries(entries: &[Arc<UserEntry>]) -> Self {
        Self::new(entries.iter().map(|entry| RosterUser::new(entry)).collect(), false)
    }

    #[must_use]
    pub fn users(&self) -> &[RosterUser] {
        &self.users
    }

    /// Returns the sorted positions of a group's members. The name is not case-sensitive.
    #[must_use]
    pub fn members(&self, group: &str) -> &[usize] {
        let lowercase = group.to_lowercase();
        let ignoring_case = || self.groups.iter().find(|(name, _)| name.to_lowercase() == lowercase);
        self.groups.get_key_value(group).or_else(ignoring_case).map_or(&[], |(_, members)| members)
    }

    /// Returns the user with this ID and the user's position.
    pub(crate) fn find(&self, user_id: &str) -> Option<(usize, &RosterUser)> {
        let id_hash = hash(user_id);
        let start = self.id_index.partition_point(|(other, _)| *other < id_hash);
        let candidates = self.id_index.get(start..)?.iter().take_while(|(other, _)| *other == id_hash);
        candidates
            .filter_map(|(_, position)| Some((*position, self.users.get(*position)?)))
            .find(|(_, user)| user.user_id.as_str() == user_id)
    }
}

fn hash(user_id: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(user_id.as_bytes());
    hasher.finish()
}
