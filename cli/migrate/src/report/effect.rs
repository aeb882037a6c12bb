//! Which logins may get a different verdict after the migration.

use std::fmt;

use serde_json::{Value, json};
use tessera_core::decide::migration::source::SourceOwner;
use tessera_core::policy::PolicyFields;

/// How Tessera's verdict may differ from that of the old server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Direction {
    MayReject,
    MayAccept,
    Either,
}

/// The logins that match every list. An empty list matches all. Names and patterns are the old server's.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the limits are independent")]
pub struct Logins {
    pub realms: Vec<String>,
    pub resolvers: Vec<String>,
    /// Login names.
    pub users: Vec<String>,
    /// The old database knows the owners of tokens only by ID.
    pub user_ids: Vec<String>,
    /// Stands for every login of the tokens' owners too.
    pub serials: Vec<String>,
    pub token_types: Vec<String>,
    /// Addresses and networks.
    pub clients: Vec<String>,
    /// Whether only logins that Tessera forwards to the old server are affected.
    pub only_side_by_side: bool,
    /// Whether a login is affected only while one of the two servers would have locked its token.
    pub only_locked_tokens: bool,
    /// Whether only OTPs beyond the token's window are affected.
    pub only_resync: bool,
    /// Whether only logins that name a token and no user are affected.
    pub only_by_serial: bool,
    /// Whether a login is affected only if the typed, stored and listed names differ in case.
    pub only_other_case: bool,
    /// Whether only users without a token in the realm are affected.
    pub only_without_token: bool,
    /// Whether only logins that name an unknown realm or domain are affected.
    pub only_unknown_realm: bool,
    /// Whether only logins that have passed several proxies are affected.
    pub only_proxy_chains: bool,
}

impl Logins {
    pub fn all() -> Self {
        Self::default()
    }

    pub fn with_locked_tokens() -> Self {
        Self { only_locked_tokens: true, ..Self::all() }
    }

    pub fn in_realm(realm: &str) -> Self {
        Self { realms: vec![realm.to_owned()], ..Self::all() }
    }

    pub fn in_resolver(resolver: &str) -> Self {
        Self { resolvers: vec![resolver.to_owned()], ..Self::all() }
    }

    pub fn with_token(serial: &str, owner: Option<&SourceOwner>) -> Self {
        let user_ids = owner.iter().map(|owner| owner.user_id.clone()).collect();
        Self { serials: vec![serial.to_owned()], user_ids, ..Self::all() }
    }

    pub fn with_token_types(types: &[&str]) -> Self {
        Self { token_types: types.iter().map(|name| (*name).to_owned()).collect(), ..Self::all() }
    }

    /// Returns the logins that a policy in LinOTP's syntax can match.
    pub(crate) fn under_policy(policy: &PolicyFields) -> Self {
        let mut users = Self::list(&policy.user);
        let resolver = |user: &String| user.strip_suffix(':')?.rsplit('.').next().map(str::to_owned);
        let resolvers = users.iter().map(resolver).collect::<Option<_>>().unwrap_or_default();
        if policy.user.contains('#') || users.iter().any(|user| user.contains(':')) {
            users.clear();
        }
        Self {
            realms: Self::list(&policy.realm),
            clients: Self::list(&policy.client),
            users,
            resolvers,
            ..Self::all()
        }
    }

    /// Reads a policy's comma-separated condition. Exclusions are dropped, so the list may cover too much, but never
    /// too little.
    pub fn list(condition: &str) -> Vec<String> {
        let items = condition.split(',').map(str::trim);
        if items.clone().any(|item| item == "*") {
            return Vec::new();
        }
        items.filter(|item| !item.is_empty() && !item.starts_with(['!', '-'])).map(str::to_owned).collect()
    }

    /// Returns true if a policy's condition names or excludes any client.
    pub(crate) fn is_client_condition(condition: &str) -> bool {
        condition.split(',').any(|item| !matches!(item.trim(), "" | "*" | "None"))
    }

    /// Returns each flag with its JSON key, and the words that follow "logins" if it is set.
    const fn flags(&self) -> [(&'static str, &'static str, bool); 8] {
        [
            ("only_side_by_side", "", self.only_side_by_side),
            ("only_other_case", "", self.only_other_case),
            ("only_by_serial", " by serial alone", self.only_by_serial),
            ("only_without_token", " of users without a token", self.only_without_token),
            ("only_unknown_realm", " that name an unknown realm or domain", self.only_unknown_realm),
            ("only_proxy_chains", " through several proxies", self.only_proxy_chains),
            ("only_resync", " that resynchronize a token", self.only_resync),
            ("only_locked_tokens", " after repeated failures", self.only_locked_tokens),
        ]
    }

    /// Returns each list with its JSON key and its label.
    fn lists(&self) -> [(&'static str, &'static str, &[String]); 7] {
        [
            ("users", "user", &self.users),
            ("user_ids", "user ID", &self.user_ids),
            ("realms", "realm", &self.realms),
            ("resolvers", "resolver", &self.resolvers),
            ("serials", "token", &self.serials),
            ("token_types", "token type", &self.token_types),
            ("clients", "client", &self.clients),
        ]
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Effect {
    pub direction: Direction,
    pub logins: Logins,
}

impl Effect {
    pub fn to_json(&self) -> Value {
        let direction = match self.direction {
            Direction::MayReject => "may_reject",
            Direction::MayAccept => "may_accept",
            Direction::Either => "either",
        };
        let lists = self.logins.lists().map(|(key, _, items)| (key, json!(items)));
        let flags = self.logins.flags().map(|(key, _, is_set)| (key, json!(is_set)));
        [("direction", json!(direction))].into_iter().chain(flags).chain(lists).collect()
    }
}

impl fmt::Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verdict = match self.direction {
            Direction::MayReject => "rejected",
            Direction::MayAccept => "accepted",
            Direction::Either => "accepted or rejected",
        };
        let logins = if self.logins.only_side_by_side { "forwarded logins" } else { "logins" };
        let lists = self.logins.lists().into_iter().filter(|(_, _, items)| !items.is_empty());
        let parts: Vec<_> =
            lists.map(|(_, label, items)| format!("{label} {}", items.join(" or "))).collect();
        let scope = if parts.is_empty() { "all users".to_owned() } else { parts.join(", ") };
        let flags = self.logins.flags().into_iter().filter(|(_, _, is_set)| *is_set);
        let limits: String = flags.map(|(_, words, _)| words).collect();
        let scope = if self.logins.only_other_case {
            format!("{scope}, if typed or stored in another case")
        } else {
            scope
        };
        write!(f, "{logins}{limits} may now be {verdict}: {scope}")
    }
}
