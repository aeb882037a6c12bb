//! Translates between an item's stored fields and the commands' words, which [`Field::word`] has.
//!
//! Only files have the words. The history keeps the API's names, so that every release can read it.

use serde_json::{Map, Value, json};

use super::item::{Item, ItemId, Kind, resolver_kind};
use crate::configuration::fields::provider::{self, Settings};
use crate::configuration::fields::resolver_type::{ResolverType, parse_mapping};
use crate::configuration::fields::transport::tls_switch;
use crate::configuration::fields::{Field, FieldType, resolver};
use crate::decide::prelude::*;
use crate::decide::system::sinks::DEFAULT_BATCH_SIZE;
use crate::message::provider_class::ProviderClass;
use crate::record::{FirstFactor, SigningAlgorithm};
use crate::resolver::resolver_name::type_name;
use crate::settings::parse_bool;

pub(super) const DEFAULT_PROVIDER_TIMEOUT: &str = "10";

/// Returns the stored form of a file's item. Unknown fields stay, for the check that writing makes.
pub(super) fn expand(id: &ItemId, item: Item) -> Result<Item, Refusal> {
    if let Kind::Provider(channel) = id.kind {
        expand_provider(channel, item)
    } else if id.kind == Kind::Resolver {
        expand_resolver(item)
    } else {
        Ok(item)
    }
}

/// Returns a stored item in the commands' words, without the fields that have their defaults.
pub(super) fn shorten(id: &ItemId, mut item: Item) -> Item {
    let matches_anyone = Scope::named(&item.text("scope")).is_some_and(Scope::empty_means_wildcard);
    item.0.retain(|field, value| match (id.kind, field.as_str()) {
        (Kind::Policy, "active") | (Kind::Application | Kind::Sink, "enabled") => *value != true,
        (Kind::Policy, "user" | "client") => !(matches_anyone && *value == "*"),
        (Kind::Application, "first_factor") => *value != FirstFactor::default().name(),
        (Kind::Application, "algorithm") => *value != SigningAlgorithm::default().name(),
        (Kind::Sink, "format") => *value != "json",
        (Kind::Sink, "batch_size") => *value != DEFAULT_BATCH_SIZE,
        // An application that omits these keeps them.
        (Kind::Application, "claim_email" | "claim_groups") => true,
        (Kind::Application | Kind::Sink | Kind::RadiusClient, _) => *value != false,
        (Kind::Provider(_), "timeout") => *value != DEFAULT_PROVIDER_TIMEOUT,
        _ => true,
    });
    if let Kind::Provider(channel) = id.kind {
        shorten_provider(channel, item)
    } else if id.kind == Kind::Resolver {
        shorten_resolver(item)
    } else {
        item
    }
}

/// Removes the value that the item has under `word`. Fails if it also has one under the API's name.
fn take(item: &mut Item, word: &str, key: &str, has_key: bool) -> Result<Option<Value>, Refusal> {
    match item.0.remove(word) {
        Some(_) if has_key => {
            Err(Refusal::Invalid(format!("'{word}' and '{key}' are the same field; remove one").into()))
        }
        value => Ok(value),
    }
}

fn with_words(fields: &'static [Field]) -> impl Iterator<Item = &'static Field> {
    fields.iter().filter(|field| !field.word.is_empty())
}

fn expand_resolver(mut item: Item) -> Result<Item, Refusal> {
    let chosen = ResolverType::named(&item.text("type"));
    let Some(kind) = chosen.map(ResolverType::kind).or_else(|| resolver_kind(&item)) else { return Ok(item) };
    // The API's types have no preset.
    let preset = chosen.map(ResolverType::preset).unwrap_or_default();
    for &Field { key, word, value_type, .. } in with_words(resolver::fields(kind)) {
        let has_key = item.has(key);
        let value = match (take(&mut item, word, key, has_key)?, value_type) {
            (None, _) => continue,
            (Some(Value::String(text)), FieldType::Secret) => resolver::encode_secret(key, &text).into(),
            (Some(value), FieldType::Mapping) => {
                let changes = parse_mapping(&value.as_str().map_or_else(|| value.to_string(), str::to_owned));
                let mut mapping = preset.get(key).and_then(|text| parse_mapping(text)).unwrap_or_default();
                mapping.extend(changes.ok_or_else(|| Refusal::invalid(word, "expected a table of strings"))?);
                json!(mapping)
            }
            (Some(value), _) => value,
        };
        item.0.insert(key.to_owned(), value);
    }
    for (key, value) in preset {
        item.0.entry(key).or_insert(value.into());
    }
    Ok(item.with("type", type_name(kind)))
}

fn shorten_resolver(mut item: Item) -> Item {
    let Some(kind) = resolver_kind(&item) else { return item };
    let chosen = ResolverType::of(kind, &item.text("UIDTYPE"));
    let preset = chosen.preset();
    for field in resolver::fields(kind) {
        let text = item.given(field.key).unwrap_or_else(|| field.default_value().to_owned());
        let usual = preset.get(field.key).map_or(field.default_value(), String::as_str);
        item.0.remove(field.key);
        let (name, value) = match (field.value_type, parse_mapping(&text), parse_mapping(usual)) {
            _ if text == usual => continue,
            (FieldType::Mapping, Some(own), Some(usual)) if own == usual => continue,
            (FieldType::Mapping, Some(mut own), Some(usual))
                if usual.keys().all(|key| own.contains_key(key)) =>
            {
                own.retain(|key, value| usual.get(key) != Some(value));
                (field.name(), json!(own))
            }
            // The word adds to the preset, so only the key can leave out one of its members.
            (FieldType::Mapping, ..) => (field.key, text.into()),
            (FieldType::Switch, ..) => (field.name(), parse_bool(&text).map_or(text.into(), Value::Bool)),
            _ => (field.name(), text.into()),
        };
        item.0.insert(name.to_owned(), value);
    }
    item.with("type", chosen.name())
}

fn expand_provider(channel: Channel, mut item: Item) -> Result<Item, Refusal> {
    item.0.entry("class").or_insert(ProviderClass::usual(channel).name().into());
    let config = item.0.get("config").map_or(Some(Map::new()), |config| config.as_object().cloned());
    // A managed provider's settings are one mask.
    if let Some((class, config)) = ProviderClass::find(channel, &item.text("class")).zip(config) {
        let mut settings = Settings(config);
        for &Field { key, word, .. } in with_words(provider::fields(class)) {
            // A table is a misspelled reference, which writing rejects where it is.
            if !item.0.get(word).is_some_and(Value::is_object)
                && let Some(value) = take(&mut item, word, key, settings.get(key).is_some())?
            {
                settings.set(key, value);
            }
        }
        let is_plain = item.flag("plain")?;
        if let Some(key) = tls_switch(class)
            && take(&mut item, "plain", key, settings.get(key).is_some())?.is_some()
        {
            settings.set(key, !is_plain);
        }
        item = item.with("config", settings.0);
    }
    let has_timeout = item.has("timeout");
    let seconds = take(&mut item, "seconds", "timeout", has_timeout)?;
    Ok(item.with("timeout", seconds))
}

fn shorten_provider(channel: Channel, mut item: Item) -> Item {
    let Some(class) = ProviderClass::find(channel, &item.text("class")) else { return item };
    let Some(Value::Object(config)) = item.0.get("config").cloned() else { return item };
    let (mut settings, fields) = (Settings(config), provider::fields(class));
    for &Field { key, word, .. } in with_words(fields) {
        if let Some(Value::String(text)) = settings.get(key) {
            item.0.insert(word.to_owned(), text.as_str().into());
            settings.remove(key);
        }
    }
    // `plain = false` stays, because a provider that says nothing about TLS keeps its exception.
    if let Some(key) = tls_switch(class)
        && let Some(&Value::Bool(uses_tls)) = settings.get(key)
    {
        item = item.with("plain", !uses_tls);
        settings.remove(key);
    }
    if fields.iter().all(|field| field.word != "seconds") {
        let timeout = item.0.remove("timeout");
        item = item.with("seconds", timeout);
    }
    if class == ProviderClass::usual(channel) {
        item.0.remove("class");
    }
    item.0.remove("config");
    item.with("config", Some(settings.0).filter(|rest| !rest.is_empty()))
}
