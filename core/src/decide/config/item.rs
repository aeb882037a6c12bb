//! Items: configuration records as tables of fields.

use crate::operation;
use tessera_proto::{Operation, ParamType};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::configuration::ALIAS_PREFIX;
use crate::configuration::fields::resolver::implied_values;
use crate::decide::prelude::*;
use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, kind_named};
use crate::settings::retired::is_retired;
use crate::settings::{DEFAULT_REALM, MODIFIED_KEY, find, parse_bool};

/// The history stores the names of the variants, so never rename one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Kind {
    Setting,
    Resolver,
    Realm,
    Alias,
    Provider(Channel),
    Policy,
    RadiusClient,
    Sink,
    Application,
}

impl Kind {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        let others = [
            Self::Setting,
            Self::Resolver,
            Self::Realm,
            Self::Alias,
            Self::Policy,
            Self::RadiusClient,
            Self::Sink,
            Self::Application,
        ];
        others.into_iter().chain(Channel::ALL.map(Self::Provider))
    }

    /// Returns the setting that names the default among these items.
    pub(super) fn default_setting(self) -> Option<&'static str> {
        if let Self::Provider(channel) = self {
            return Some(channel.default_provider_key());
        }
        (self == Self::Realm).then_some(DEFAULT_REALM)
    }

    /// Returns the table that holds these items in a file.
    pub(super) const fn section(self) -> &'static str {
        match self {
            Self::Setting => "settings",
            Self::Resolver => "resolvers",
            Self::Realm => "realms",
            Self::Alias => "realm_aliases",
            Self::Provider(Channel::Sms) => "sms_providers",
            Self::Provider(Channel::Email) => "email_providers",
            Self::Provider(Channel::Voice) => "voice_providers",
            Self::Provider(Channel::Push) => "push_providers",
            Self::Policy => "policies",
            Self::RadiusClient => "radius_clients",
            Self::Sink => "sinks",
            Self::Application => "applications",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, derive_more::Display)]
#[display("{}.{name}", kind.section())]
pub(super) struct ItemId {
    pub(super) kind: Kind,
    pub(super) name: String,
}

impl ItemId {
    pub(super) fn new(kind: Kind, name: &str) -> Self {
        Self { kind, name: name.to_owned() }
    }

    /// Returns `None` for a record that is not an item.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most records are not configuration")]
    pub(super) fn from_key(key: &Key) -> Option<Self> {
        Some(match key {
            Key::Setting(name) if name.as_str() == MODIFIED_KEY => return None,
            Key::Setting(name) => match name.as_str().strip_prefix(ALIAS_PREFIX) {
                Some(alias) => Self::new(Kind::Alias, alias),
                None => Self::new(Kind::Setting, name.as_str()),
            },
            Key::Resolver(name) => Self::new(Kind::Resolver, name.as_str()),
            Key::Realm(name) => Self::new(Kind::Realm, name.as_str()),
            Key::Provider(channel, name) => Self::new(Kind::Provider(*channel), name.as_str()),
            Key::Policy(name) => Self::new(Kind::Policy, name.as_str()),
            Key::RadiusClient(name) => Self::new(Kind::RadiusClient, name.as_str()),
            Key::Sink(name) => Self::new(Kind::Sink, name.as_str()),
            Key::Application(name) => Self::new(Kind::Application, name.as_str()),
            _ => return None,
        })
    }

    pub(super) fn key(&self) -> Key {
        let name = self.name.as_str();
        match self.kind {
            Kind::Setting => Key::Setting(name.into()),
            Kind::Resolver => Key::Resolver(name.into()),
            Kind::Realm => Key::Realm(name.into()),
            Kind::Alias => Key::Setting(format!("{ALIAS_PREFIX}{name}").into()),
            Kind::Provider(channel) => Key::Provider(channel, name.into()),
            Kind::Policy => Key::Policy(name.into()),
            Kind::RadiusClient => Key::RadiusClient(name.into()),
            Kind::Sink => Key::Sink(name.into()),
            Kind::Application => Key::Application(name.into()),
        }
    }

    /// Returns true for items that Tessera maintains itself, which files and rollbacks leave alone. Paired phones, for
    /// example, stop working without their partition's keys.
    pub(super) fn is_internal(&self) -> bool {
        let name = self.name.as_str();
        let is_internal_setting = [MODIFIED_KEY, "sql_data_model_version", "license", "license_duration"]
            .contains(&name)
            || is_retired(name)
            || name.starts_with("SecretKey.Partition.")
            || name.starts_with("PublicKey.Partition.");
        (self.kind == Kind::Setting && is_internal_setting)
            || (self.kind == Kind::Resolver && name == LOCAL_ADMIN_RESOLVER)
    }

    /// Returns the item that stands for a listed setting while it is unset.
    pub(super) fn default_item(&self) -> Option<Item> {
        let spec = find(&self.name).filter(|spec| spec.is_listed && spec.key == self.name)?;
        (self.kind == Kind::Setting).then(|| Item::default().with("value", spec.default))
    }

    /// Returns true for a listed setting whose value is its default.
    pub(super) fn has_default(&self, item: &Item) -> bool {
        self.default_item().is_some_and(|default| default.text("value") == item.text("value"))
    }

    /// Returns true for the settings that say how long data is kept.
    pub(super) fn is_retention(&self) -> bool {
        self.kind == Kind::Setting && find(&self.name).is_some_and(|spec| spec.is_retention)
    }

    /// Returns true for the settings that name the default realm and the default providers.
    pub(super) fn selects_default(&self) -> bool {
        self.kind == Kind::Setting && Kind::all().any(|kind| kind.default_setting() == Some(&self.name))
    }
}

/// An item's fields. It has no `Debug` because secrets are in plaintext.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Item(pub(super) Map<String, Value>);

/// The desired state of some items. `None` removes an item.
pub(super) type Targets = BTreeMap<ItemId, Option<Item>>;

pub(super) fn resolver_kind(item: &Item) -> Option<ResolverKind> {
    kind_named(&item.text("type"))
}

impl Item {
    /// Adds a field, unless it is null or empty.
    pub(super) fn with(mut self, field: &str, value: impl Into<Value>) -> Self {
        let value = value.into();
        if !(value.is_null() || value == "" || value.as_array().is_some_and(Vec::is_empty)) {
            self.0.insert(field.to_owned(), value);
        }
        self
    }

    /// Adds the parameters that a stored resolver or application may lack, so that writing it back restores them too.
    pub(super) fn with_implied_values(mut self) -> Self {
        for &(key, value) in resolver_kind(&self).map(implied_values).unwrap_or_default() {
            self.0.entry(key.to_owned()).or_insert_with(|| value.into());
        }
        if self.text("type") == "oidc" {
            for key in ["claim_groups", "claim_email"] {
                self.0.entry(key.to_owned()).or_insert(Value::Bool(true));
            }
        }
        self
    }

    pub(super) fn has(&self, field: &str) -> bool {
        self.0.contains_key(field)
    }

    /// Returns a field in the form of a request parameter. An absent field is empty.
    pub(super) fn text(&self, field: &str) -> String {
        self.given(field).unwrap_or_default()
    }

    pub(super) fn given(&self, field: &str) -> Option<String> {
        self.0.get(field).map(operation::as_text)
    }

    /// Returns a field that is true or false. An absent field is false.
    pub(super) fn flag(&self, field: &str) -> Result<bool, Refusal> {
        let value = self.given(field).map_or(Some(false), |text| parse_bool(&text));
        value.ok_or_else(|| Refusal::invalid(field, "expected true or false"))
    }

    /// Reads the item as the request that stores it. A field that the item lacks gets its value from `defaults`, where
    /// null keeps the stored one, and is otherwise empty or false. The parameters `not_in_file` are not sent.
    pub(super) fn to_request<O: Operation>(
        &self,
        id: &ItemId,
        not_in_file: &[&str],
        defaults: &Value,
    ) -> Result<O, Refusal> {
        let names = O::description().params.iter().map(|param| param.name);
        let fields: Vec<_> =
            names.filter(|name| !["name", "new"].contains(name) && !not_in_file.contains(name)).collect();
        // Exports and the history call the parameter `address` by its plural.
        let mut item = self.clone();
        if fields.contains(&"address")
            && !item.has("address")
            && let Some(addresses) = item.0.remove("addresses")
        {
            item.0.insert("address".to_owned(), addresses);
        }
        item.allow_only(&fields)?;
        operation::read(|param| {
            if !fields.contains(&param.name) {
                return (param.name == "name").then(|| id.name.as_str().into());
            }
            let empty = || match param.kind {
                ParamType::Text | ParamType::Secret => "".into(),
                ParamType::List => Value::Array(Vec::new()),
                ParamType::Flag => false.into(),
                ParamType::Number | ParamType::OneOf(_) | ParamType::File => Value::Null,
            };
            let value = item.0.remove(param.name).or_else(|| defaults.get(param.name).cloned());
            Some(value.unwrap_or_else(empty)).filter(|value| !value.is_null())
        })
    }

    /// Rejects unknown fields, because ignoring a misspelled condition would widen a policy.
    pub(super) fn allow_only(&self, known: &[&str]) -> Result<(), Refusal> {
        match self.0.keys().find(|field| !known.contains(&field.as_str())) {
            Some(field) => Err(Refusal::Invalid(
                format!("unknown field '{field}'; expected {}", known.join(", ")).into(),
            )),
            None => Ok(()),
        }
    }
}

/// An item before and after a change. `None` means that it does not exist.
#[derive(Serialize, Deserialize)]
pub(super) struct ItemChange {
    pub(super) id: ItemId,
    pub(super) before: Option<Item>,
    pub(super) after: Option<Item>,
}
