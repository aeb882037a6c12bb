//! Writes or removes one item by running the request of its single call.

use serde_json::{Value, json};

use super::application;
use super::describe::{IMPORTED, USER_COUNT, USER_DIGEST, current, is_imported};
use super::item::{Item, ItemId, Kind, resolver_kind};
use super::masking::is_confidential;
use super::words::DEFAULT_PROVIDER_TIMEOUT;
use crate::configuration::fields::resolver_type::ResolverType;
use crate::configuration::fields::{Field, FieldType, by_key, provider, resolver};
use crate::decide::prelude::*;
use crate::decide::system::applications::{AddApplicationKey, keys};
use crate::decide::system::policy::{DelPolicy, SetPolicy};
use crate::decide::system::provider::{
    DelProvider, LegacyProviderKey, ProviderParams, SetDefaultProvider, SetProvider,
};
use crate::decide::system::radius_clients::{RemoveRadiusClient, SetRadiusClient};
use crate::decide::system::settings::{DelConfig, Origin, SetConfig};
use crate::decide::system::sinks::{DEFAULT_BATCH_SIZE, RemoveSink, SetSink};
use crate::decide::users::realm::{DelRealm, SetDefaultRealm, SetRealm};
use crate::decide::users::realm_aliases::ChangeRealmAliases;
use crate::decide::users::resolver::{DelResolver, ImportUsers, ResolverField, SetResolver};
use crate::message::provider_class::ProviderClass;
use crate::record::{SinkFormat, SinkFraming, SinkSecret};
use crate::resolver::resolver_name::type_name;
use crate::secret::url_password::SECRET_MASK;
use crate::settings::DEFAULT_REALM;
use crate::settings::masking::secret_required;

/// Creates or replaces an item. `previous_name` renames a resolver.
pub(super) fn set(
    cx: &mut Context<'_>,
    id: &ItemId,
    item: &Item,
    previous_name: Option<&str>,
    origin: Origin,
) -> Result<(), Stop> {
    // Anywhere else, a table is a misspelled reference, which would be stored as if it were the secret.
    let is_mapping = |field: &str| {
        let known = resolver_kind(item).and_then(|kind| by_key(resolver::fields(kind), field));
        field == "config"
            || known.is_some_and(|field| matches!(field.value_type, FieldType::Mapping | FieldType::Json))
    };
    if let Some((field, _)) = item.0.iter().find(|(field, value)| value.is_object() && !is_mapping(field)) {
        return Err(Refusal::Invalid(
            format!("'{field}' must be a value, or a table with from_file or from_env").into(),
        )
        .into());
    }
    match id.kind {
        Kind::Setting => set_setting(cx, id, item, origin),
        Kind::Resolver if is_imported(id, item) => set_imported_resolver(cx, id, item, previous_name),
        Kind::Resolver => set_resolver(cx, id, item, previous_name).map_err(|stop| with_word(item, stop)),
        Kind::Realm => set_realm(cx, id, item),
        Kind::Alias => set_alias(cx, id, item),
        Kind::Provider(channel) => set_provider(cx, channel, id, item),
        Kind::Policy => set_policy(cx, id, item),
        Kind::RadiusClient => set_radius_client(cx, id, item),
        Kind::Sink => set_sink(cx, id, item),
        Kind::Application => application::set(cx, id, item),
    }
}

pub(super) fn remove(cx: &mut Context<'_>, id: &ItemId) -> Result<(), Stop> {
    let Some(stored) = current(cx, id) else { return Ok(()) };
    let name = Some(id.name.clone());
    match id.kind {
        Kind::Setting => DelConfig { key: name }.decide(cx).map(drop),
        Kind::Resolver if is_imported(id, &stored) => Ok(()),
        Kind::Resolver => DelResolver { resolver: name }.decide(cx).map(drop),
        Kind::Realm => DelRealm { realm: name }.decide(cx).map(drop),
        Kind::Alias => {
            let request = ChangeRealmAliases {
                realm: Some(stored.text("value")),
                add: Vec::new(),
                remove: vec![id.name.clone()],
            };
            request.decide(cx).map(drop)
        }
        Kind::Provider(channel) => {
            DelProvider(ProviderParams::new(channel, &id.name)).decide(cx)?.map_err(Stop::from)
        }
        // The lockout check runs once, on the final policies.
        Kind::Policy => DelPolicy { name, enforce: true }.decide(cx).map(drop),
        Kind::RadiusClient => RemoveRadiusClient { name: id.name.clone() }.decide(cx),
        Kind::Sink => RemoveSink { name: id.name.clone() }.decide(cx),
        // Its RADIUS clients are items of their own. What happens to its callers is checked once, at the end.
        Kind::Application => {
            cx.view.delete(id.key());
            Ok(())
        }
    }
}

fn set_setting(cx: &mut Context<'_>, id: &ItemId, item: &Item, origin: Origin) -> Result<(), Stop> {
    item.allow_only(&["value", "type", "description"])?;
    let (key, mut value) = (id.name.clone(), item.text("value"));
    if ResolverField::parse(&key).is_some()
        || matches!(LegacyProviderKey::parse(&key), Some(LegacyProviderKey::Config(_)))
    {
        return Err(Refusal::Invalid("define resolvers and providers in their own sections".into()).into());
    }
    if key == DEFAULT_REALM {
        let is_set = SetDefaultRealm { realm: Some(value.clone()) }.decide(cx)?;
        return if is_set || value.is_empty() {
            Ok(())
        } else {
            Err(Refusal::NotFound(format!("realm {value} not found").into()).into())
        };
    }
    if let Some(channel) = Channel::ALL.into_iter().find(|channel| channel.default_provider_key() == key) {
        return SetDefaultProvider(ProviderParams::new(channel, &value)).decide(cx)?.map_err(Stop::from);
    }
    let mut kind = item.text("type");
    if value == SECRET_MASK {
        let stored = current(cx, id).filter(|stored| is_confidential(id, stored));
        (value, kind) =
            (stored.ok_or_else(|| secret_required("value"))?.text("value"), "password".to_owned());
    }
    let description = Some(item.text("description"));
    SetConfig::Single { key, value: Some(value), kind: Some(kind), description }.store(cx, origin).map(drop)
}

fn set_resolver(
    cx: &mut Context<'_>,
    id: &ItemId,
    item: &Item,
    previous_name: Option<&str>,
) -> Result<(), Stop> {
    let Some(kind) = resolver_kind(item) else {
        let known = ResolverType::ALL.map(ResolverType::name);
        return Err(Refusal::invalid("type", format!("expected {} or {IMPORTED}", known.join(", "))).into());
    };
    let fields = resolver::fields(kind);
    // The error lists the words, so the fields that have been translated are left out.
    let mut others = item.clone();
    others.0.retain(|name, _| by_key(fields, name).is_none());
    others.allow_only(&Vec::from_iter(fields.iter().map(Field::name).chain(["type", "readonly"])))?;
    // The single call keeps a secret that is omitted, unless its destination changes.
    let (kept, sent): (Vec<&Field>, Vec<&Field>) = fields
        .iter()
        .partition(|field| field.value_type == FieldType::Secret && item.text(field.key) == SECRET_MASK);
    let request = SetResolver {
        name: Some(id.name.clone()),
        kind: Some(item.text("type")),
        previous_name: previous_name
            .map(str::to_owned)
            .or_else(|| cx.view.get(&id.key()).map(|_| id.name.clone())),
        readonly: Some(item.text("readonly")),
        parameters: sent.iter().map(|field| (field.key.to_owned(), item.text(field.key))).collect(),
    };
    match request.decide(cx) {
        Err(Stop::Refuse(Refusal::MissingParameter(key))) if kept.iter().any(|field| field.key == key) => {
            return Err(secret_required(key).into());
        }
        result => result?,
    }
    require_kept(cx, id, kept.iter().map(|field| field.key))
}

/// Adds the word to an error that names a resolver's parameter.
fn with_word(item: &Item, stop: Stop) -> Stop {
    let Stop::Refuse(refusal) = &stop else { return stop };
    let field = resolver_kind(item).and_then(|kind| by_key(resolver::fields(kind), refusal.parameter()?));
    let Some(Field { key, word, .. }) = field.filter(|field| !field.word.is_empty()) else { return stop };
    refusal.reworded(format!("{refusal} ({key} is also called '{word}')").into()).into()
}

/// Gives a new application its key. An existing one only has it confirmed, or a stale file would revive a revoked key.
pub(super) fn set_first_key(
    cx: &mut Context<'_>,
    id: &ItemId,
    key: &SecretText,
    before: &Configuration,
) -> Result<(), Stop> {
    let Some(stored) = before.applications.get(&id.name.as_str().into()) else {
        let configuration = cx.view.pending_configuration(Some(before.policies.clone()));
        cx.view.override_configuration(Arc::new(configuration));
        return AddApplicationKey { name: id.name.clone(), secret: Some(key.clone()) }.decide(cx).map(drop);
    };
    if key.expose() == SECRET_MASK || keys::contains(&stored.record.connection, key) {
        return Ok(());
    }
    let problem = "'secret' is not one of its keys; change those with `tessera app key` first";
    Err(Refusal::Conflict(problem.into()).into())
}

/// Fails if a masked secret is missing from the written item, which the single calls allow for optional secrets.
fn require_kept(
    cx: &mut Context<'_>,
    id: &ItemId,
    mut fields: impl Iterator<Item = &'static str>,
) -> Result<(), Stop> {
    let written = current(cx, id).unwrap_or_default();
    fields.find(|field| !written.has(field)).map_or(Ok(()), |field| Err(secret_required(field).into()))
}

/// Makes sure that the resolver exists, so that realms can refer to it. Its users are left alone.
fn set_imported_resolver(
    cx: &mut Context<'_>,
    id: &ItemId,
    item: &Item,
    previous_name: Option<&str>,
) -> Result<(), Stop> {
    item.allow_only(&["type", USER_COUNT, USER_DIGEST])?;
    if previous_name.is_some() {
        let request = SetResolver {
            name: Some(id.name.clone()),
            kind: Some(type_name(ResolverKind::Sql).to_owned()),
            previous_name: previous_name.map(str::to_owned),
            ..SetResolver::default()
        };
        return request.decide(cx);
    }
    if current(cx, id).is_some_and(|stored| is_imported(id, &stored)) {
        return Ok(());
    }
    ImportUsers {
        resolver: id.name.as_str().into(),
        users: Arc::default(),
        ignores_case: None,
        dry_run: false,
    }
    .decide(cx)
    .map(drop)
}

fn set_realm(cx: &mut Context<'_>, id: &ItemId, item: &Item) -> Result<(), Stop> {
    item.allow_only(&["resolvers"])?;
    let configuration = cx.view.configuration();
    let find = |name: &str| {
        let spec = configuration.sources.keys().find(|spec| name_of(spec) == name);
        spec.map(ToString::to_string).ok_or_else(|| Refusal::UnknownResolver(name.to_owned()))
    };
    let names = item.text("resolvers");
    let specs: Vec<String> =
        required(Some(&names), "resolvers")?.split(',').map(str::trim).map(find).collect::<Result<_, _>>()?;
    SetRealm { realm: Some(id.name.clone()), resolvers: Some(specs.join(",")) }.decide(cx)
}

fn set_alias(cx: &mut Context<'_>, id: &ItemId, item: &Item) -> Result<(), Stop> {
    item.allow_only(&["value"])?;
    // The alias may be moving from another realm.
    cx.view.configuration_mut().realm_aliases.remove(&RealmName::normalized(&id.name));
    ChangeRealmAliases { realm: Some(item.text("value")), add: vec![id.name.clone()], remove: Vec::new() }
        .decide(cx)
        .map(drop)
}

fn set_provider(cx: &mut Context<'_>, channel: Channel, id: &ItemId, item: &Item) -> Result<(), Stop> {
    let class = ProviderClass::find(channel, &item.text("class"));
    let words = class.map_or(&[][..], provider::fields).iter().map(|field| field.word);
    // Words have become settings by now, unless the settings are masked or no table.
    if let Some(word) = words.clone().find(|word| item.has(word)) {
        return Err(Refusal::Invalid(format!("'{word}' needs 'config' to be a table").into()).into());
    }
    let words = words.filter(|word| !word.is_empty());
    item.allow_only(&Vec::from_iter(words.chain(["class", "timeout", "config", "managed"])))?;
    if let Some(field) = ["managed", "config"].into_iter().find(|field| item.text(field) == SECRET_MASK) {
        return Err(secret_required(field).into());
    }
    let request = SetProvider {
        params: ProviderParams {
            managed: Some(SecretText::new(item.text("managed"))),
            ..ProviderParams::new(channel, &id.name)
        },
        class: item.given("class"),
        timeout: item.given("timeout").or_else(|| Some(DEFAULT_PROVIDER_TIMEOUT.to_owned())),
        config: Some(SecretText::new(item.text("config"))),
        default: false,
    };
    request.decide(cx)
}

fn set_policy(cx: &mut Context<'_>, id: &ItemId, item: &Item) -> Result<(), Stop> {
    let item = super::account::bind(cx, id, item.clone())?;
    item.allow_only(&["active", "scope", "action", "realm", "user", "client", "time"])?;
    let request = SetPolicy {
        name: Some(id.name.clone()),
        active: item.given("active"),
        scope: item.given("scope"),
        action: item.given("action"),
        realm: item.given("realm"),
        user: item.given("user"),
        client: item.given("client"),
        time: item.given("time"),
        // The lockout check runs once, on the final policies.
        enforce: true,
        kept: Vec::new(),
    };
    request.decide(cx).map(drop)
}

fn set_radius_client(cx: &mut Context<'_>, id: &ItemId, item: &Item) -> Result<(), Stop> {
    let mut request: SetRadiusClient = item.to_request(id, &[], &Value::Null)?;
    request.secret.take_if(|secret| secret.expose() == SECRET_MASK);
    // Nobody would ever see a generated secret.
    if request.decide(cx)?.is_some() {
        return Err(secret_required("secret").into());
    }
    // The next client is checked against this one.
    if let Some(record) = cx.view.get(&id.key()) {
        let configuration = cx.view.configuration_mut();
        configuration.radius_clients.retain(|client| client.name.as_str() != id.name);
        configuration.add(&id.key(), record);
    }
    Ok(())
}

fn set_sink(cx: &mut Context<'_>, id: &ItemId, item: &Item) -> Result<(), Stop> {
    let kept = SinkSecret::ALL.into_iter().filter(|kind| item.text(kind.name()) == SECRET_MASK);
    let mut sent = item.clone();
    sent.0.extend(kept.clone().map(|kind| (kind.name().to_owned(), Value::Null)));
    // A file that omits the framing must not switch a sink with a fixed one to `auto`.
    let has_fixed_framing = matches!(cx.view.get(&id.key()), Some(Record::Sink(sink)) if sink.syslog.framing != SinkFraming::Auto);
    let framing = has_fixed_framing.then_some(SinkFraming::OctetCounting);
    let defaults = json!({ "enabled": true, "format": SinkFormat::Json, "framing": framing, "batch_size": DEFAULT_BATCH_SIZE });
    let request: SetSink = sent.to_request(id, &[], &defaults)?;
    if request.decide(cx)?.is_some() {
        return Err(Refusal::Invalid("a webhook needs its signing 'secret'".into()).into());
    }
    require_kept(cx, id, kept.map(SinkSecret::name))
}
