//! A compact, searchable copy of a resolver's user list. Lists and counts use it; logins never do.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher as _};
use std::sync::Arc;

use crate::text::text_search::searchable_text;
use crate::user::group::{Group, KnownGroups};
use crate::user::{AccountStatus, UserEntry, UserId};

pub(crate) const MEMBER_OF: &str = "memberOf";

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
    mobile: Box<str>,
    phone: Box<str>,
    pub ignores_case: bool,
    pub account: AccountStatus,
    /// The groups that the user belongs to, including nested ones.
    pub groups: Vec<Arc<Group>>,
    /// The groups that a `memberOf` condition sees.
    pub member_of: Vec<Arc<Group>>,
    /// The folded fields. The name comes first, so this text is also the sort key.
    pub(crate) search_text: Box<str>,
}

impl RosterUser {
    #[must_use]
    pub fn new(entry: &UserEntry) -> Self {
        let field = |name: &str| entry.attributes.get(name).map_or("", |text| text.trim());
        let (given_name, surname, email) = (field("givenname"), field("surname"), field("email"));
        let searched = [given_name, surname, &entry.login, email, field("mobile"), field("phone")];
        Self {
            user_id: entry.user_id.clone(),
            login: crate::user::user_input::to_nfc(&entry.login).into(),
            given_name: given_name.into(),
            surname: surname.into(),
            email: email.into(),
            mobile: field("mobile").into(),
            phone: field("phone").into(),
            ignores_case: entry.ignores_case,
            account: entry.account,
            groups: entry.groups.list.clone(),
            member_of: entry
                .values(MEMBER_OF)
                .unwrap_or_default()
                .iter()
                .map(|name| Arc::new(Group::new(name, name)))
                .collect(),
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

    /// Completes an entry from a listing, which may lack the groups that conditions see.
    pub(crate) fn add_groups_to(&self, entry: &mut UserEntry) {
        entry.groups = KnownGroups { list: self.groups.clone(), is_complete: true, ..KnownGroups::default() };
        if !self.member_of.is_empty() {
            let names = self.member_of.iter().map(|group| group.full_name.to_string());
            entry.multi_valued.insert(MEMBER_OF.to_owned(), names.collect());
        }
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
    /// Every group, with its number of members.
    pub(crate) member_counts: BTreeMap<Arc<Group>, usize>,
    /// Whether the directory failed to list all of its groups.
    pub lacks_groups: bool,
}

impl Roster {
    /// Builds a roster without computers, built-in accounts and excluded guests.
    #[must_use]
    pub fn new(mut users: Vec<RosterUser>, is_truncated: bool) -> Self {
        users.retain(|user| user.account.is_listed() && !user.login.is_empty());
        users.sort_by(|a, b| a.search_text.cmp(&b.search_text));
        let mut id_index = Vec::with_capacity(users.len());
        let mut groups: BTreeMap<Arc<str>, Vec<usize>> = BTreeMap::new();
        let mut member_counts: BTreeMap<Arc<Group>, usize> = BTreeMap::new();
        for (position, user) in users.iter_mut().enumerate() {
            id_index.push((hash(user.user_id.as_str()), position));
            for group in &mut user.groups {
                let count = member_counts.entry(Arc::clone(group));
                // All members share one copy.
                *group = Arc::clone(count.key());
                *count.or_default() += 1;
                groups.entry(Arc::clone(&group.name)).or_default().push(position);
            }
        }
        id_index.sort_unstable();
        Self { users, id_index, groups, is_truncated, member_counts, lacks_groups: false }
    }

    /// Adds the groups that none of the listed users belongs to.
    #[must_use]
    pub fn with_groups(mut self, groups: Vec<Arc<Group>>, is_complete: bool) -> Self {
        for group in groups {
            self.member_counts.entry(group).or_default();
        }
        Self { lacks_groups: !is_complete, ..self }
    }

    /// Returns the entry that a login would get, or `None` if the roster lacks groups or one of the attributes.
    #[must_use]
    pub fn login_entry(&self, position: usize, attributes: &[Box<str>]) -> Option<UserEntry> {
        let user = self.users.get(position).filter(|_| !self.lacks_groups)?;
        let mut entry = user.to_entry();
        let fields = [
            ("username", &*user.login),
            ("userid", user.user_id.as_str()),
            ("mobile", &*user.mobile),
            ("phone", &*user.phone),
        ];
        entry.attributes.extend(fields.map(|(name, value)| (name.to_owned(), value.to_owned())));
        entry.ignores_case = user.ignores_case;
        user.add_groups_to(&mut entry);
        // Any other attribute may have more values than the roster keeps.
        attributes.iter().all(|name| **name == *MEMBER_OF).then_some(entry)
    }

    #[must_use]
    pub fn group(&self, id: &str) -> Option<&Arc<Group>> {
        self.member_counts.keys().find(|group| *group.id == *id)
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
