//! Decides whether an upgrade step concerns a cluster.

use std::fmt;

use serde::Deserialize;
use tessera_client::Policy;
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::policy::Scope;
use tessera_core::policy::action_syntax::{RawValue, parse_items};
use tessera_core::policy::catalogue::definitions;
use tessera_core::record::Channel;
use tessera_core::settings::stored_key;

use super::inventory::{Inventory, Known};

/// Inactive policies count too, because they can be activated at any time.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Condition {
    Action(String),
    Scope(String),
    /// The scope has no active policy, so every administrator has its permissions.
    OpenScope(String),
    Role,
    FalseAction,
    /// The setting has any stored value.
    Setting(String),
    /// The setting has a stored value other than `False`.
    SettingOn(String),
    /// The setting is anything but `True`.
    SettingOff(String),
    Resolver(String),
    AnyResolver,
    Provider(String),
    SmsProvider,
    VoiceProvider,
    AnyProvider,
    Token(String),
    RadiusClient,
    Sink,
    /// Something that the cluster cannot know. The text completes "if you use".
    Outside(String),
}

impl Condition {
    /// Returns the objects that make the condition true. It names them, but never quotes their values.
    pub(super) fn matches(&self, cluster: &Inventory) -> Known<Vec<String>> {
        match self {
            Self::Action(name) => policies(cluster, |policy| {
                let is_in_scope = Scope::find(&policy.scope).is_some_and(|scope| defines(scope, name));
                has_item(policy, |key, _| key.eq_ignore_ascii_case(name) || (key == "*" && is_in_scope))
            }),
            Self::Scope(name) => policies(cluster, |policy| policy.scope.eq_ignore_ascii_case(name)),
            Self::OpenScope(name) => {
                let is_open =
                    !cluster.policies.as_ref()?.iter().any(|policy| policy.active && policy.scope == *name);
                Ok(is_open.then(|| format!("no active {name} policy")).into_iter().collect())
            }
            Self::Role => policies(cluster, |policy| policy.name.starts_with("role_")),
            Self::FalseAction => policies(cluster, |policy| has_item(policy, |_, value| value.is_false())),
            Self::Setting(key) => setting(cluster, key, |value| value.is_some()),
            Self::SettingOn(key) => setting(cluster, key, |value| value.is_some_and(|text| text != "False")),
            Self::SettingOff(key) => setting(cluster, key, |value| value != Some("True")),
            Self::Resolver(kind) => {
                select("resolver", &cluster.resolvers, |one| (one.kind == *kind).then_some(&one.name))
            }
            Self::AnyResolver => select("resolver", &cluster.resolvers, |one| Some(&one.name)),
            Self::Provider(class) => select("provider", &cluster.providers, |(channel, one)| {
                let stored = ProviderClass::find(*channel, &one.class);
                (stored.is_none() || stored == ProviderClass::find(*channel, class)).then_some(&one.name)
            }),
            Self::SmsProvider => select("provider", &cluster.providers, |(channel, one)| {
                (*channel == Channel::Sms).then_some(&one.name)
            }),
            Self::VoiceProvider => select("provider", &cluster.providers, |(channel, one)| {
                (*channel == Channel::Voice).then_some(&one.name)
            }),
            Self::AnyProvider => select("provider", &cluster.providers, |(_, one)| Some(&one.name)),
            Self::Token(name) => {
                let exists = cluster.token_types.get(name).ok_or("the tokens were not read")?.clone()?;
                Ok(exists.then(|| format!("{name} tokens")).into_iter().collect())
            }
            Self::RadiusClient => select("RADIUS client", &cluster.radius_clients, |name| Some(name)),
            Self::Sink => select("sink", &cluster.sinks, |name| Some(name)),
            Self::Outside(_) => Err(format!("if {self}")),
        }
    }

    pub(super) fn token_type(&self) -> Option<&str> {
        if let Self::Token(name) = self { Some(name) } else { None }
    }

    #[cfg(test)]
    pub(super) fn is_valid(&self) -> bool {
        match self {
            Self::Action(name) => Scope::ALL.into_iter().any(|scope| defines(scope, name)),
            Self::Scope(name) | Self::OpenScope(name) => Scope::find(name).is_some(),
            Self::Setting(key) | Self::SettingOn(key) | Self::SettingOff(key) => {
                tessera_core::settings::find(key).is_some()
            }
            Self::Resolver(kind) => {
                tessera_core::resolver::resolver_name::parse_spec(&format!("{kind}.name")).is_some()
            }
            Self::Provider(class) => [Channel::Sms, Channel::Email]
                .into_iter()
                .any(|channel| ProviderClass::find(channel, class).is_some()),
            Self::Token(name) => tessera_core::record::TokenType::find(name).is_some(),
            Self::FalseAction
            | Self::Role
            | Self::AnyResolver
            | Self::VoiceProvider
            | Self::SmsProvider
            | Self::AnyProvider
            | Self::RadiusClient
            | Self::Sink
            | Self::Outside(_) => true,
        }
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Action(name) => write!(f, "a policy has `{name}`"),
            Self::Scope(name) => write!(f, "a policy has the scope `{name}`"),
            Self::OpenScope(name) => write!(f, "no active policy has the scope `{name}`"),
            Self::Role => f.write_str("you have assigned a role"),
            Self::FalseAction => f.write_str("a policy has a false value"),
            Self::Setting(key) => write!(f, "`{key}` is set"),
            Self::SettingOn(key) => write!(f, "`{key}` is on"),
            Self::SettingOff(key) => write!(f, "`{key}` is not `True`"),
            Self::Resolver(kind) => write!(f, "a resolver has the type `{kind}`"),
            Self::AnyResolver => f.write_str("you have a resolver"),
            Self::Provider(class) => write!(f, "a provider has the class `{class}`"),
            Self::SmsProvider => f.write_str("you have an SMS provider"),
            Self::VoiceProvider => f.write_str("you have a voice provider"),
            Self::AnyProvider => f.write_str("you have a provider"),
            Self::Token(name) => write!(f, "you have `{name}` tokens"),
            Self::RadiusClient => f.write_str("you have a RADIUS client"),
            Self::Sink => f.write_str("you have an event sink"),
            Self::Outside(subject) => write!(f, "you use {subject}"),
        }
    }
}

fn defines(scope: Scope, action: &str) -> bool {
    definitions(scope).any(|definition| definition.name == action)
}

/// A policy that cannot be parsed might contain anything.
fn has_item(policy: &Policy, is_match: impl Fn(&str, &RawValue) -> bool) -> bool {
    parse_items(&policy.action).ok().is_none_or(|items| items.iter().any(|(key, value)| is_match(key, value)))
}

fn select<T>(
    label: &str,
    objects: &Known<Vec<T>>,
    name_if_match: impl Fn(&T) -> Option<&String>,
) -> Known<Vec<String>> {
    Ok(objects.as_ref()?.iter().filter_map(name_if_match).map(|name| format!("{label} {name}")).collect())
}

fn policies(cluster: &Inventory, is_match: impl Fn(&Policy) -> bool) -> Known<Vec<String>> {
    select("policy", &cluster.policies, |policy| is_match(policy).then_some(&policy.name))
}

fn setting(cluster: &Inventory, key: &str, is_match: impl Fn(Option<&str>) -> bool) -> Known<Vec<String>> {
    let entry = cluster.settings.as_ref()?.iter().find(|(stored, _)| stored_key(stored) == key);
    let value = entry.map(|(_, value)| value.as_str());
    Ok(is_match(value).then(|| format!("setting {key}")).into_iter().collect())
}
