//! The holder of a role, and the user condition that selects it.

use std::fmt;

use crate::policy::condition::user_list::{format_group, group_condition, parse_group};
use crate::record::{GroupV1, Key};
use crate::resolver::resolver_name::LOCAL_ADMIN_RESOLVER;
use crate::resolver::roster::MEMBER_OF;
use crate::user::{UserEntry, UserId};

/// The pseudo realm and resolver name that API keys have when policies are matched.
const API_KEYS: &str = "api-keys";

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Holder {
    /// A local administrator.
    Local(String),
    User {
        resolver: String,
        login: String,
    },
    Group {
        resolver: String,
        /// Only a label, if there is an `id`. Roles that were stored without one compare it with `memberOf`.
        group: String,
        id: Option<String>,
    },
    /// All users of a resolver.
    Resolver(String),
    ApiKey(String),
}

impl Holder {
    /// Returns `None` if a policy cannot hold the group's ID.
    pub(crate) fn of_group(group: &GroupV1) -> Option<Self> {
        Self::from_condition(&format_group(group)?)
    }

    /// Returns the resolver that authenticates the holder.
    #[must_use]
    pub fn resolver(&self) -> &str {
        match self {
            Self::Local(_) => LOCAL_ADMIN_RESOLVER,
            Self::User { resolver, .. } | Self::Group { resolver, .. } | Self::Resolver(resolver) => resolver,
            Self::ApiKey(_) => API_KEYS,
        }
    }

    /// Returns the holder's resolver, or `None` for local administrators and API keys.
    #[must_use]
    pub fn directory(&self) -> Option<&str> {
        (!matches!(self, Self::Local(_) | Self::ApiKey(_))).then(|| self.resolver())
    }

    /// Returns the key of a local administrator or an API key.
    pub(crate) fn account_key(&self) -> Option<Key> {
        match self {
            Self::Local(login) => Some(Key::Admin(login.as_str().into())),
            Self::ApiKey(name) => Some(Key::ApiKey(name.as_str().into())),
            Self::User { .. } | Self::Group { .. } | Self::Resolver(_) => None,
        }
    }

    #[must_use]
    pub fn name(&self) -> &str {
        let (Self::Local(name)
        | Self::User { login: name, .. }
        | Self::Group { group: name, .. }
        | Self::Resolver(name)
        | Self::ApiKey(name)) = self;
        name
    }

    /// Returns true if `entry` is the user who had this name and the ID `id`. Unix UIDs, DNs and email addresses are
    /// reused, so they identify a user only together with the login.
    pub(crate) fn is_user(&self, id: &UserId, entry: &UserEntry) -> bool {
        let is_unique = id.class().is_unique && !id.class().is_name;
        entry.user_id == *id && (is_unique || self.has_login_of(entry))
    }

    pub(crate) fn has_login_of(&self, entry: &UserEntry) -> bool {
        entry.login == self.name()
            || (entry.ignores_case && entry.login.to_lowercase() == self.name().to_lowercase())
    }

    /// Returns the user column of the holder's policies.
    pub(crate) fn condition(&self) -> String {
        match self {
            Self::Local(login) | Self::User { login, .. } => {
                format!("{}.{}:", escape(login), self.resolver())
            }
            Self::Group { resolver, group, id: Some(id) } => group_condition(resolver, group, id),
            Self::Group { resolver, group, id: None } => format!("*.{resolver}:#{MEMBER_OF} == {group}"),
            Self::Resolver(resolver) => format!("*.{resolver}:"),
            Self::ApiKey(name) => format!("{}@{API_KEYS}", escape(name)),
        }
    }

    /// The inverse of [`Self::condition`].
    pub(crate) fn from_condition(condition: &str) -> Option<Self> {
        let holder = if let Some(GroupV1 { resolver, id, name }) = parse_group(condition) {
            Self::Group { resolver: resolver.to_string(), group: name.into(), id: Some(id.into()) }
        } else if let Some((selector, test)) = condition.split_once(':') {
            let (login, resolver) = selector.rsplit_once('.')?;
            match (login, test.split_once(" == ")) {
                (_, Some((_, group))) => {
                    Self::Group { resolver: resolver.into(), group: group.into(), id: None }
                }
                ("*", None) => Self::Resolver(resolver.into()),
                _ if resolver == LOCAL_ADMIN_RESOLVER => Self::Local(unescape(login)?),
                _ => Self::User { resolver: resolver.into(), login: unescape(login)? },
            }
        } else {
            Self::ApiKey(unescape(condition.split_once('@')?.0)?)
        };
        (holder.condition() == condition).then_some(holder)
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Local(login) => write!(f, "local administrator {login}"),
            Self::User { resolver, login } => write!(f, "user {login} of resolver {resolver}"),
            Self::Group { resolver, group, .. } => write!(f, "group {group} of resolver {resolver}"),
            Self::Resolver(resolver) => write!(f, "all users of resolver {resolver}"),
            Self::ApiKey(name) => write!(f, "API key {name}"),
        }
    }
}

/// Escapes a name for use in a user condition. Conditions are regular expressions in which `,`, `@`, `:`, `#` and a
/// leading `-` are also special.
fn escape(name: &str) -> String {
    let escape =
        |(position, c): (usize, char)| match c.is_alphanumeric() || c == '_' || (c == '-' && position > 0) {
            true => c.to_string(),
            false => format!("\\x{{{:x}}}", u32::from(c)),
        };
    name.char_indices().map(escape).collect()
}

fn unescape(text: &str) -> Option<String> {
    let mut pieces = text.split("\\x{");
    let mut name = pieces.next()?.to_owned();
    for piece in pieces {
        let (code, rest) = piece.split_once('}')?;
        name.push(char::from_u32(u32::from_str_radix(code, 16).ok()?)?);
        name.push_str(rest);
    }
    Some(name)
}
