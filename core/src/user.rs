//! Users: their names, resolver entries, account states and groups, and the owners of tokens.
//!
//! The rules for looking up a user are in [`crate::decide::directory`].

pub mod account;
pub mod group;
pub mod id_class;
pub mod user_input;

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use self::account::AccountRestriction;
use self::group::KnownGroups;
use self::user_input::to_nfc;
use crate::time::UnixMillis;

/// The realm whose members are administrators; it cannot be deleted.
pub const ADMIN_REALM: &str = "linotp_admins";

/// Defines string newtypes that are cheap to clone. Names of up to 23 bytes need no allocation, which matters because
/// each login reads about thirty names in a three-node cluster.
macro_rules! names {
    ($($(#[$doc:meta])* $name:ident;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub struct $name(SmolStr);

        impl $name {
            #[must_use]
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl AsRef<str> for $name {
            fn as_ref(&self) -> &str {
                &self.0
            }
        }

        impl From<&str> for $name {
            fn from(text: &str) -> Self {
                Self(text.into())
            }
        }

        impl From<String> for $name {
            fn from(text: String) -> Self {
                Self(text.into())
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }
    )*};
}

names! {
    /// Serial number of a token; compared case-sensitively.
    Serial;
    /// A lowercase realm name. Use [`RealmName::parse`] for untrusted input.
    RealmName;
    /// Name of a resolver, case-sensitive.
    ResolverName;
    /// A resolver's specification, `<class>.<name>`, as realms and owners store it.
    ResolverSpec;
    /// A user's opaque ID within a resolver.
    UserId;
    /// A client-visible challenge ID: either plain digits or `<root>.<nn>`.
    TransactionId;
    /// A system setting's key, without the `linotp.` prefix.
    SettingKey;
    AdminLogin;
    /// Name of a policy: letters, digits and `_`.
    PolicyName;
    /// Name of a message provider: letters, digits, `_` and `-`.
    ProviderName;
    /// Name of a RADIUS client: letters, digits, `_`, `-` and `.`.
    RadiusClientName;
    /// Name of an event sink: letters, digits, `_`, `-` and `.`.
    SinkName;
    /// Name of an application: letters, digits, `_`, `-` and `.`.
    ApplicationName;
}

impl Borrow<str> for SettingKey {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl RealmName {
    /// Trims and lowercases a realm name and replaces spaces with `-`. The result must match `[a-z0-9_.-]+`.
    pub fn parse(text: &str) -> Result<Self, InvalidRealmName> {
        let name = text.trim().to_lowercase().replace(' ', "-");
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.');
        if name.is_empty() || !name.chars().all(is_allowed) {
            return Err(InvalidRealmName);
        }
        Ok(Self(name.into()))
    }

    /// Trims and lowercases a realm name for comparison. Unlike [`Self::parse`], this does not validate it.
    #[must_use]
    pub fn normalized(text: &str) -> Self {
        let text = text.trim();
        let is_lowercase = text.bytes().all(|byte| byte.is_ascii() && !byte.is_ascii_uppercase());
        Self(if is_lowercase { text.into() } else { text.to_lowercase().into() })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid realm name: only letters, digits, '_', '-' and '.' are allowed")]
pub struct InvalidRealmName;

impl ResolverSpec {
    /// Returns the resolver name, which follows the last dot.
    #[must_use]
    pub fn resolver(&self) -> ResolverName {
        ResolverName::from(self.0.rsplit_once('.').map_or(&*self.0, |(_, name)| name))
    }
}

/// The status of an account in its directory. If the resolver reports none, it is [`Self::ENABLED`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AccountStatus {
    pub is_disabled: bool,
    /// When the account expires, if ever.
    pub expires_at: Option<UnixMillis>,
    /// The reason why the directory would reject even the correct password. Logins that do not use the password are
    /// unaffected.
    pub restriction: Option<AccountRestriction>,
    /// Whether this is a computer, managed service, trust or built-in account.
    pub is_system: bool,
    /// Whether this is a guest whom the resolver leaves out. Lookups still find the account, so that the rules for
    /// unknown users cannot admit it.
    pub is_excluded_guest: bool,
    /// The `objectGUID`, which identifies the account across resolvers.
    pub guid: Option<[u8; 16]>,
}

impl AccountStatus {
    pub const ENABLED: Self = Self {
        is_disabled: false,
        expires_at: None,
        restriction: None,
        is_system: false,
        is_excluded_guest: false,
        guid: None,
    };

    /// Returns true if the account belongs in user lists.
    #[must_use]
    pub const fn is_listed(&self) -> bool {
        !self.is_system && !self.is_excluded_guest
    }
}

/// A user as returned by a resolver. Never contains a password or its hash.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserEntry {
    pub user_id: UserId,
    /// The login name as stored in the resolver.
    pub login: String,
    /// Attributes by LinOTP's field names (`username`, `userid`, `description`, `email`, `givenname`, `surname`,
    /// `phone`, `mobile`, …); absent ones are empty strings.
    pub attributes: BTreeMap<String, String>,
    /// All values of each multi-valued attribute, in a stable order (`attributes` holds only one value per attribute).
    /// Also includes unmapped attributes that policies need.
    pub multi_valued: BTreeMap<String, Vec<String>>,
    /// Whether the resolver ignores the case of logins.
    pub ignores_case: bool,
    /// Whether the directory allows the user to log in.
    pub account: AccountStatus,
    pub groups: KnownGroups,
    /// The lossy text of an SQL user's ID, if that differs. Records are stored under it until `exact-ids` has moved
    /// them, and other users may have the same one.
    pub former_id: Option<UserId>,
}

/// The search field that selects all users with a [`UserEntry::former_id`].
pub const HAS_FORMER_ID: &str = "hasFormerId";

impl UserEntry {
    /// Returns an attribute's values, which may be empty strings, or `None` if the user lacks the attribute.
    #[must_use]
    pub fn values(&self, attribute: &str) -> Option<&[String]> {
        let one = || self.attributes.get(attribute).map(std::slice::from_ref);
        self.multi_valued.get(attribute).map(Vec::as_slice).or_else(one)
    }

    /// Returns an attribute's trimmed value, unless it is missing or blank.
    pub(crate) fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes.get(name).map(|text| text.trim()).filter(|text| !text.is_empty())
    }

    /// Returns true if this is one of the entry's logins, in any case and Unicode form.
    pub(crate) fn has_login(&self, login: &str) -> bool {
        let fold = |text: &str| to_nfc(&text.to_lowercase()).into_owned();
        let mut logins =
            [&self.login].into_iter().chain(self.multi_valued.get("username").into_iter().flatten());
        self.login.eq_ignore_ascii_case(login) || logins.any(|own| fold(own) == fold(login))
    }

    /// Creates an entry with a case-sensitive login and single-valued attributes.
    #[must_use]
    pub const fn new(user_id: UserId, login: String, attributes: BTreeMap<String, String>) -> Self {
        Self {
            user_id,
            login,
            attributes,
            multi_valued: BTreeMap::new(),
            ignores_case: false,
            account: AccountStatus::ENABLED,
            groups: KnownGroups { list: Vec::new(), is_complete: false, gaps: BTreeMap::new() },
            former_id: None,
        }
    }

    pub(crate) fn former_account_in(&self, resolver: &ResolverSpec) -> Option<Owner> {
        Some(Owner { resolver: resolver.clone(), user_id: self.former_id.clone()? })
    }

    pub(crate) fn account_in(&self, resolver: &ResolverSpec) -> Owner {
        Owner { resolver: resolver.clone(), user_id: self.user_id.clone() }
    }
}

/// A token's owner, identified by resolver and user ID.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Owner {
    pub resolver: ResolverSpec,
    pub user_id: UserId,
}

impl Owner {
    /// Returns the account with the same ID in another resolver.
    pub(crate) fn in_resolver(&self, resolver: &ResolverSpec) -> Self {
        Self { resolver: resolver.clone(), user_id: self.user_id.clone() }
    }
}
