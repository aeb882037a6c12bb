//! The users whose logins are tried, with what matters about their tokens.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tessera_core::decide::migration::source::SourceToken;
use tessera_core::decision::Stop;
use tessera_core::decision::facts::{Answer, Question};
use tessera_core::policy::{Directory, Identity};
use tessera_core::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, name_of};
use tessera_core::user::UserEntry;

use crate::plan::Plan;

pub(super) struct Account {
    pub(super) resolver: Arc<str>,
    /// The realms that have the resolver.
    pub(super) realms: Arc<[String]>,
    pub(super) entry: Arc<UserEntry>,
    lowercase_login: String,
    /// False for a stand-in with a made-up login: the owner of a token, or anyone without one.
    pub(super) is_listed: bool,
    pub(super) tokens: BTreeSet<TokenShape>,
}

/// A token's type and seed play no part in the rules for users without one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TokenShape {
    pub(super) realms: Vec<String>,
    pub(super) is_active: bool,
    /// Whether the token can be used up.
    pub(super) is_limited: bool,
}

impl TokenShape {
    fn of(token: &SourceToken) -> Self {
        let limits = ["count_auth_max", "count_auth_success_max", "validity_period_end"];
        let is_limited = limits.iter().any(|key| token.info.contains_key(*key));
        Self { realms: token.realms.clone(), is_active: token.active, is_limited }
    }
}

impl Account {
    pub(super) fn identity<'a>(&'a self, realm: &'a str) -> Identity<'a> {
        Identity {
            login: &self.entry.login,
            lowercase_login: self.entry.ignores_case.then_some(&self.lowercase_login),
            realm: Some(realm),
            resolver: Some(&self.resolver),
            entry: Some(&self.entry),
        }
    }

    pub(super) fn tokens_in(&self, realm: &str) -> impl Iterator<Item = &TokenShape> {
        let is_in_realm = move |token: &&TokenShape| token.realms.iter().any(|own| own == realm);
        self.tokens.iter().filter(move |token| token.realms.is_empty() || is_in_realm(token))
    }
}

/// How an account looks from a related one, or from itself.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Relation<'a> {
    resolver: &'a str,
    /// Whether the two have the same ID and the same login, and whether this one is listed and has a unique ID.
    likeness: [bool; 4],
    tokens: &'a BTreeSet<TokenShape>,
}

#[derive(Default)]
pub(super) struct Accounts {
    list: Vec<Account>,
    by_id: BTreeMap<String, Vec<usize>>,
    by_lowercase_login: BTreeMap<String, Vec<usize>>,
}

impl Accounts {
    pub(super) fn new(plan: &Plan) -> Self {
        let mut tokens = BTreeMap::<&str, BTreeMap<&str, BTreeSet<TokenShape>>>::new();
        for token in &plan.tokens {
            if let Some(owner) = &token.owner {
                let owned = tokens.entry(&owner.resolver).or_default().entry(&owner.user_id);
                owned.or_default().insert(TokenShape::of(token));
            }
        }
        let mut accounts = Self::default();
        let resolvers: BTreeSet<&String> = plan.realms.values().flatten().collect();
        for name in resolvers.into_iter().filter(|name| *name != LOCAL_ADMIN_RESOLVER) {
            accounts.add_resolver(plan, name, tokens.remove(name.as_str()).unwrap_or_default());
        }
        accounts
    }

    fn add_resolver(&mut self, plan: &Plan, name: &String, mut owners: BTreeMap<&str, BTreeSet<TokenShape>>) {
        let realms = plan.realms.iter().filter(|(_, members)| members.contains(name));
        let realms: Arc<[String]> = realms.map(|(realm, _)| realm.clone()).collect();
        let resolver = Arc::<str>::from(name.as_str());
        let mut add = |entry: UserEntry, is_listed, tokens| {
            let (position, lowercase_login) = (self.list.len(), entry.login.to_lowercase());
            self.by_id.entry(entry.user_id.to_string()).or_default().push(position);
            self.by_lowercase_login.entry(lowercase_login.clone()).or_default().push(position);
            let (resolver, realms, entry) = (resolver.clone(), realms.clone(), Arc::new(entry));
            self.list.push(Account { resolver, realms, entry, lowercase_login, is_listed, tokens });
        };
        let entry = |id: &str, login: String| UserEntry::new(id.into(), login, BTreeMap::new());
        let listing = plan.users.get(name);
        for user in listing.iter().flat_map(|listing| &listing.users) {
            let entry = UserEntry { ignores_case: user.ignores_case, ..entry(&user.id, user.login.clone()) };
            add(entry, true, owners.remove(user.id.as_str()).unwrap_or_default());
        }
        if listing.is_some_and(|listing| listing.complete) {
            return;
        }
        let anyone = format!("unlisted-{name}");
        add(entry(&anyone, anyone.clone()), false, BTreeSet::new());
        for (number, (id, tokens)) in owners.into_iter().enumerate() {
            add(entry(id, format!("{anyone}-{number}")), false, tokens);
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Account> {
        self.list.iter()
    }

    pub(super) fn get(&self, position: usize) -> Option<&Account> {
        self.list.get(position)
    }

    /// Returns the accounts with the same ID or login, including this one.
    pub(super) fn related(&self, account: &Account) -> impl Iterator<Item = &Account> {
        let lists = [
            self.by_id.get(account.entry.user_id.as_str()),
            self.by_lowercase_login.get(&account.lowercase_login),
        ];
        let positions: BTreeSet<usize> = lists.into_iter().flatten().flatten().copied().collect();
        positions.into_iter().filter_map(|position| self.get(position))
    }

    /// Returns everything about an account and its relatives that a login looks at, apart from policies.
    pub(super) fn shape<'a>(&'a self, account: &'a Account) -> (&'a str, Vec<Relation<'a>>) {
        let relation = |other: &'a Account| Relation {
            resolver: &other.resolver,
            likeness: [
                other.entry.user_id == account.entry.user_id,
                other.entry.login == account.entry.login,
                other.is_listed,
                other.entry.user_id.class().is_unique,
            ],
            tokens: &other.tokens,
        };
        (&account.resolver, self.related(account).map(relation).collect())
    }

    fn with_login(&self, resolver: &str, login: &str) -> Vec<Arc<UserEntry>> {
        let candidates = self.in_resolver(self.by_lowercase_login.get(&login.to_lowercase()), resolver);
        candidates.filter(|entry| entry.ignores_case || entry.login == login).cloned().collect()
    }

    fn in_resolver(
        &self,
        positions: Option<&Vec<usize>>,
        resolver: &str,
    ) -> impl Iterator<Item = &Arc<UserEntry>> {
        let accounts = positions.into_iter().flatten().filter_map(|position| self.get(*position));
        accounts.filter(move |account| *account.resolver == *resolver).map(|account| &account.entry)
    }

    /// Answers a login's lookups as the resolvers would.
    #[expect(clippy::wildcard_enum_match_arm, reason = "a dry run asks for nothing else")]
    pub(super) fn answer(&self, question: &Question) -> Answer {
        let resolver = question.reads_from().map_or("", |resolver| name_of(&resolver.spec));
        let with_id = |id: &str| self.in_resolver(self.by_id.get(id), resolver).next().cloned();
        match question {
            Question::UserByLogin { login, .. } => match self.with_login(resolver, login) {
                several if several.len() > 1 => Answer::Users(several),
                mut found => Answer::User(found.pop()),
            },
            Question::UserById { user_id, .. } => Answer::User(with_id(user_id.as_str())),
            Question::UsersById { user_ids, .. } => {
                Answer::Users(user_ids.iter().filter_map(|id| with_id(id.as_str())).collect())
            }
            _ => Answer::Unavailable("not available before the migration".to_owned()),
        }
    }
}

impl Directory for &Accounts {
    fn find(&mut self, resolver: &str, login: &str) -> Result<Option<Arc<UserEntry>>, Stop> {
        Ok(self.with_login(resolver, login).pop())
    }
}
