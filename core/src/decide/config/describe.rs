//! Converts records to items. Secrets are decrypted, so two encryptions of one value compare equal.

use data_encoding::HEXLOWER;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::item::{Item, ItemChange, ItemId, Kind};
use super::{account, application};
use crate::configuration::application::Application;
use crate::configuration::radius_client::RadiusClientEntry;
use crate::decide::prelude::*;
use crate::decide::sealed_fields::{provider_encryption_context, provider_password_context};
use crate::import::managed_users::{USERS, stored_list};
use crate::policy::PolicyFields;
use crate::policy::forward_server::{SEAL_CONTEXT, unseal_secrets};
use crate::record::{
    Parameter, PolicyV1, ProviderV1, RadiusClientV1, RadiusCredential, RadiusOptionsV1, ResolverV1,
    SettingV1, SettingValue, SinkV1,
};
use crate::resolver::resolver_name::type_name;
use crate::secret::url_password::SECRET_MASK;
use crate::secret::{Keyring, Sealed};

/// The type of a resolver whose users were imported from a file.
pub(super) const IMPORTED: &str = "imported";
/// A list of imported users can fill a whole transaction, so its item has only a count and a digest.
pub(super) const USER_COUNT: &str = "user_count";
pub(super) const USER_DIGEST: &str = "users";

/// Returns an item, taking pending writes into account.
pub(super) fn current(cx: &mut Context<'_>, id: &ItemId) -> Option<Item> {
    let item = describe(cx.facts.keyring, id, cx.view.get(&id.key()).as_ref())?;
    Some(account::complete(id, item, || cx.view.get(&key::RoleBindings)))
}

/// Returns every item that the decision has written, even if its content is the same.
pub(super) fn pending_writes(cx: &mut Context<'_>) -> Vec<ItemChange> {
    let mut ids: Vec<ItemId> = cx.view.written_keys().filter_map(ItemId::from_key).collect();
    ids.sort();
    let change = |id: ItemId| {
        let before = describe(cx.facts.keyring, &id, cx.view.committed(&id.key()).as_ref());
        let before =
            before.map(|item| account::complete(&id, item, || cx.view.committed(&key::RoleBindings)));
        ItemChange { before, after: current(cx, &id), id }
    };
    ids.into_iter().map(change).collect()
}

pub(super) fn is_imported(id: &ItemId, item: &Item) -> bool {
    id.kind == Kind::Resolver && item.text("type") == IMPORTED
}

fn describe(keyring: &Keyring, id: &ItemId, record: Option<&Record>) -> Option<Item> {
    let Some(record) = record else { return id.default_item() };
    let reader = Reader { keyring, name: &id.name };
    Some(match (id.kind, record) {
        (_, Record::Setting(setting)) => reader.setting(setting),
        (_, Record::Resolver(resolver)) => reader.resolver(resolver),
        (_, Record::Realm(realm)) => {
            Item::default().with("resolvers", Value::from_iter(realm.resolvers.iter().map(name_of)))
        }
        (Kind::Provider(channel), Record::Provider(provider)) => reader.provider(channel, provider),
        (_, Record::Policy(policy)) => reader.policy(policy),
        (Kind::RadiusClient, _) => {
            let (client, options) = record.to_radius_client()?;
            reader.radius_client(&client, &options)
        }
        (_, Record::Sink(sink)) => reader.sink(sink),
        (Kind::Application, _) => {
            application::describe(&Application::new(id.name.as_str().into(), record.to_application()?))
        }
        _ => return None,
    })
}

struct Reader<'a> {
    keyring: &'a Keyring,
    name: &'a str,
}

impl Reader<'_> {
    /// A secret that cannot be decrypted becomes the mask, so that its record can still be repaired or deleted.
    fn open(&self, purpose: Purpose, identity: &str, sealed: &Sealed) -> String {
        match self.keyring.open(purpose, identity, sealed) {
            Ok(secret) => String::from_utf8_lossy(&secret).into_owned(),
            Err(_) => SECRET_MASK.to_owned(),
        }
    }

    fn setting(&self, setting: &SettingV1) -> Item {
        let (value, kind) = match &setting.value {
            SettingValue::Plain(text) => (text.to_string(), &*setting.kind),
            SettingValue::Secret(sealed) => (self.open(Purpose::Setting, self.name, sealed), "password"),
        };
        let mut item = Item::default().with("type", kind).with("description", &*setting.description);
        item.0.insert("value".to_owned(), value.into());
        item
    }

    fn resolver(&self, resolver: &ResolverV1) -> Item {
        let text = |key: &str, parameter: &Parameter| match parameter {
            Parameter::Plain(text) => text.to_string(),
            Parameter::Secret(sealed) => {
                self.open(Purpose::Resolver, &format!("{}/{key}", self.name), sealed)
            }
        };
        if resolver.kind == ResolverKind::Sql && resolver.readonly {
            return self.imported_users(resolver);
        }
        let item = Item::default()
            .with("type", type_name(resolver.kind))
            .with("readonly", resolver.readonly.then_some(true))
            .with_implied_values();
        resolver.parameters.iter().fold(item, |item, (key, parameter)| item.with(key, text(key, parameter)))
    }

    fn imported_users(&self, resolver: &ResolverV1) -> Item {
        let list = match resolver.parameters.get(USERS) {
            Some(Parameter::Secret(sealed)) => {
                self.keyring.open(Purpose::Resolver, &format!("{}/{USERS}", self.name), sealed).ok()
            }
            Some(Parameter::Plain(_)) | None => None,
        };
        let list = list.unwrap_or_default();
        Item::default()
            .with("type", IMPORTED)
            .with(USER_COUNT, stored_list::count(&list))
            .with(USER_DIGEST, HEXLOWER.encode(&Sha256::digest(&*list)))
    }

    fn provider(&self, channel: Channel, provider: &ProviderV1) -> Item {
        let context = provider_encryption_context(channel, &self.name.into());
        let config = serde_json::from_str::<Value>(&self.open(Purpose::Provider, &context, &provider.config));
        let open_password =
            |sealed| self.open(Purpose::Provider, &provider_password_context(&context), sealed);
        Item::default()
            .with("class", &*provider.class)
            .with("timeout", &*provider.timeout)
            .with("config", config.unwrap_or_else(|_| SECRET_MASK.into()))
            .with("managed", provider.managed.as_ref().map(open_password))
    }

    fn policy(&self, policy: &PolicyV1) -> Item {
        let open = |sealed: &Sealed| self.keyring.open(Purpose::Policy, SEAL_CONTEXT, sealed).ok();
        Item::default()
            .with("active", PolicyFields::from_record(policy).active)
            .with("scope", &*policy.scope)
            .with("action", unseal_secrets(&policy.action, open))
            .with("realm", &*policy.realm)
            .with("user", &*policy.user)
            .with("client", &*policy.client)
            .with("time", &*policy.time)
    }

    fn sink(&self, sink: &SinkV1) -> Item {
        let item = Item::default()
            .with("url", &*sink.url)
            .with("enabled", sink.is_enabled)
            .with("format", sink.format.name())
            .with("framing", sink.syslog.framing.name())
            .with("strict_confirmation", sink.syslog.is_strict.then_some(true))
            .with("batch_size", sink.batch_size)
            .with("types", Value::from_iter(sink.filter.types.iter().map(ToString::to_string)))
            .with("realms", Value::from_iter(sink.filter.realms.iter().map(ToString::to_string)))
            .with("ca_certificate", sink.ca_certificate.as_deref());
        sink.secrets.iter().fold(item, |item, (kind, sealed)| {
            item.with(
                kind.name(),
                self.open(Purpose::Sink, &kind.encryption_context(&self.name.into()), sealed),
            )
        })
    }

    fn radius_client(&self, client: &Arc<RadiusClientV1>, options: &RadiusOptionsV1) -> Item {
        let item = match &client.credential {
            RadiusCredential::Secret(sealed) => {
                Item::default().with("secret", self.open(Purpose::RadiusClient, self.name, sealed))
            }
            RadiusCredential::Certificate(host) => Item::default().with("certificate", &**host),
        };
        item.with(
            "addresses",
            RadiusClientEntry::new(self.name.into(), client.clone(), options.clone()).addresses(),
        )
        .with("realm", client.realm.as_ref().map(ToString::to_string))
        .with("allow_unsigned", client.allows_unsigned.then_some(true))
        .with("nas_identifier", options.nas_identifier.as_deref())
        .with("record_accounting", options.records_accounting.then_some(true))
    }
}
