//! Management and testing of RADIUS clients.

use std::net::IpAddr;

use ipnet::IpNet;
pub use tessera_proto::{ListRadiusClients, RadiusDevice, RemoveRadiusClient, SetRadiusClient};
use tessera_texts::Text;

use crate::algo::radius::nas_identifier::{NasKey, is_valid_nas_identifier};
use crate::configuration::radius_client::RadiusClientEntry;
use crate::decide::login::radius::{RadiusLogin, find_radius_client};
use crate::decide::login::validate::Verdict;
use crate::decide::prelude::*;
use crate::decision::ErrorKind;
use crate::record::{RadiusClientV1, RadiusCredential, RadiusOptionsV1};
use crate::secret::random;
use crate::user::RadiusClientName;

/// Maximum number of RADIUS clients. This bounds the cost of matching each packet against every client's networks.
const CLIENTS_MAX: usize = 1000;
pub(super) const NETWORKS_MAX: usize = 32;
pub(super) const NAME_MAX: usize = 64;
const HOST_NAME_MAX: usize = 253;
/// Allowed secret length. Short secrets can be cracked from one packet, so RFC 2865 section 3 recommends 16 bytes.
const SECRET_BYTES: std::ops::RangeInclusive<usize> = 16..=128;
/// Length of a generated secret. Some devices accept at most 31 characters.
const GENERATED_SECRET_LENGTH: u32 = 28;

pub(super) fn is_valid_name(text: &str, max_len: usize) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    (1..=max_len).contains(&text.len()) && text.bytes().all(is_plain)
}

/// A form sends an empty secret for none.
pub(super) fn given_secret(secret: Option<&SecretText>) -> Option<&SecretText> {
    secret.filter(|secret| !secret.is_empty())
}

pub(super) fn conflict(parameter: &str, problem: Text) -> Refusal {
    Refusal::unusable(ErrorKind::Conflict, parameter, problem)
}

pub(super) fn known_realm(configuration: &Configuration, realm: RealmName) -> Result<RealmName, Refusal> {
    if !configuration.realms.contains_key(&realm) {
        return Err(Refusal::unusable(ErrorKind::NotFound, "realm", text!(error_unknown_realm_realm, realm)));
    }
    Ok(realm)
}

impl Request for SetRadiusClient {
    /// The generated secret, if any. It cannot be retrieved later.
    type Reply = Option<SecretText>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let name = RadiusClientName::from(self.name.trim());
        let configuration = cx.view.configuration();
        let stored = existing_client(self, &configuration, &name)?;
        let existing = stored.map(|client| &*client.record);
        let networks = match (&self.address, existing) {
            (None, Some(existing)) => existing.networks.clone(),
            (list, _) => parse_networks(&list.as_deref().unwrap_or_default().join(","), NETWORKS_MAX)?,
        };
        let realm = match self.realm.as_deref().map(|name| configuration.canonical_realm(name)) {
            None => existing.and_then(|existing| existing.realm.clone()),
            Some(realm) if realm.as_str().is_empty() => None,
            Some(realm) => Some(known_realm(&configuration, realm)?),
        };
        let (credential, generated) = credential(self, cx, &name, existing)?;
        let allows_unsigned =
            self.device.allow_unsigned.unwrap_or(existing.is_some_and(|existing| existing.allows_unsigned));
        let options = options(self, stored.map(|client| client.options.clone()).unwrap_or_default())?;
        let new = RadiusClientEntry::new(
            name,
            Arc::new(RadiusClientV1 { networks, credential, realm, allows_unsigned }),
            options,
        );
        let is_duplicate = |other: &&RadiusClientEntry| {
            other.name != new.name
                && other.certificate() == new.certificate()
                && other.nas == new.nas
                && other.networks.iter().any(|network| new.networks.contains(network))
        };
        if let Some(duplicate) = configuration.radius_clients.iter().find(is_duplicate) {
            let problem = text!(error_already_used_by_radius, name = duplicate.name);
            return Err(Refusal::invalid("address", problem).into());
        }
        cx.audit.success = true;
        let suffix = if allows_unsigned { ", without Message-Authenticator" } else { "" };
        cx.note(&format!("{} at {}{suffix}", new.name, new.addresses().join(" ")));
        if let Some(identifier) = &new.options.nas_identifier {
            cx.note(&format!("NAS-Identifier {identifier}"));
        }
        if new.options.records_accounting {
            cx.note("accounting is recorded");
        }
        cx.view.put(Key::RadiusClient(new.name), Record::radius_client(new.record, new.options));
        Ok(generated)
    }
}

/// Checks that a client with this name may be created or updated, and returns the existing client, if any.
fn existing_client<'c>(
    change: &SetRadiusClient,
    configuration: &'c Configuration,
    name: &RadiusClientName,
) -> Result<Option<&'c RadiusClientEntry>, Refusal> {
    if !is_valid_name(name.as_str(), NAME_MAX) {
        let problem = text!(error_must_1_name_max_letters, name_max = NAME_MAX);
        return Err(Refusal::invalid("name", problem));
    }
    match (find_radius_client(configuration, name.as_str()), change.new) {
        (Ok(_), Some(true)) => Err(conflict("name", text!(error_radius_client_name_already, name))),
        (Ok(existing), _) => Ok(Some(existing)),
        (Err(unknown), Some(false)) => Err(unknown),
        (Err(_), _) if configuration.radius_clients.len() < CLIENTS_MAX => Ok(None),
        (Err(_), _) => Err(Refusal::Conflict(text!(error_at_most_clients_max, clients_max = CLIENTS_MAX))),
    }
}

/// Returns the stored options with the requested changes.
fn options(change: &SetRadiusClient, stored: RadiusOptionsV1) -> Result<RadiusOptionsV1, Refusal> {
    let nas_identifier = match change.device.nas_identifier.as_deref().map(str::trim) {
        None => stored.nas_identifier,
        Some("") => None,
        Some(identifier) if is_valid_nas_identifier(identifier) => Some(identifier.into()),
        Some(_) => {
            return Err(Refusal::invalid("nas_identifier", text!(error_must_one_line_at_most_253)));
        }
    };
    let records_accounting = change.device.record_accounting.unwrap_or(stored.records_accounting);
    Ok(RadiusOptionsV1 { nas_identifier, records_accounting })
}

/// Returns the credential to store, and the secret if it was generated.
fn credential(
    change: &SetRadiusClient,
    cx: &mut Context<'_>,
    name: &RadiusClientName,
    existing: Option<&RadiusClientV1>,
) -> Result<(RadiusCredential, Option<SecretText>), Stop> {
    let existing = existing.map(|existing| &existing.credential);
    let given = given_secret(change.secret.as_ref());
    let secret = match (given, change.device.certificate.as_deref().map(str::trim), existing) {
        (None, None, Some(kept)) | (None, Some(""), Some(kept @ RadiusCredential::Secret(_))) => {
            return Ok((kept.clone(), None));
        }
        (None, None | Some(""), _) => {
            random::generate(&mut cx.random, GENERATED_SECRET_LENGTH, &random::alphabet(""))
        }
        (Some(given), None | Some(""), _) => given.clone(),
        (Some(_), Some(_), _) => {
            return Err(Refusal::invalid("secret", text!(error_cannot_combined_with_certificate)).into());
        }
        (None, Some(host), _) if is_valid_name(host, HOST_NAME_MAX) => {
            return Ok((RadiusCredential::Certificate(host.to_lowercase().into()), None));
        }
        (None, Some(_), _) => {
            return Err(Refusal::invalid("certificate", text!(error_must_host_name)).into());
        }
    };
    let bytes = secret.expose().as_bytes();
    if !SECRET_BYTES.contains(&bytes.len()) {
        let (min, max) = SECRET_BYTES.into_inner();
        return Err(Refusal::invalid("secret", text!(error_must_min_max_characters, min, max)).into());
    }
    let sealed = cx.facts.keyring.seal(Purpose::RadiusClient, name.as_str(), bytes, cx.random.bytes())?;
    Ok((RadiusCredential::Secret(sealed), given.is_none().then_some(secret)))
}

pub(super) fn parse_networks(text: &str, max: usize) -> Result<Vec<Box<str>>, Refusal> {
    let words: Vec<&str> = text.split([',', ';']).flat_map(str::split_whitespace).collect();
    if !(1..=max).contains(&words.len()) {
        let problem = text!(error_expected_1_max_addresses, max);
        return Err(Refusal::invalid("address", problem));
    }
    let read = |word: &str| {
        let single = word.parse::<IpAddr>().map(|address| IpNet::from(address.to_canonical()));
        match single.or_else(|_| word.parse::<IpNet>()) {
            Ok(network) => Ok(network.trunc().to_string().into()),
            Err(_) => Err(Refusal::invalid("address", text!(error_word_neither_ip_address, word))),
        }
    };
    words.into_iter().map(read).collect()
}

impl Request for ListRadiusClients {
    type Reply = Vec<RadiusClientEntry>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        cx.audit.success = true;
        Ok(cx.view.configuration().radius_clients.clone())
    }
}

impl Request for RemoveRadiusClient {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let name = find_radius_client(&cx.view.configuration(), &self.name)?.name.clone();
        cx.audit.success = true;
        cx.note(name.as_str());
        for key in cx.view.configuration().applications.keys().cloned().map(Key::Application) {
            if let Some(mut record) = cx.view.get(&key).and_then(|record| record.to_application())
                && record.connection.radius_clients.contains(&name)
            {
                Arc::make_mut(&mut record).connection.radius_clients.retain(|client| *client != name);
                cx.view.put(key, Record::application(Arc::unwrap_or_clone(record)));
            }
        }
        cx.view.delete(Key::RadiusClient(name));
        Ok(())
    }
}

/// Tests a RADIUS client by running a real login as if it came from the client's first configured address. The
/// NAS-Identifier defaults to the one configured for the client.
#[derive(Clone, Debug)]
pub struct TestRadiusClient(pub RadiusLogin);

impl Request for TestRadiusClient {
    /// The login result and the reason recorded in the audit log.
    type Reply = (Verdict, String);
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn on_delivery_failure((verdict, reason): Self::Reply, challenge: &TransactionId) -> Self::Reply {
        (verdict.without_challenge(challenge), reason)
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let configuration = cx.view.configuration();
        let client = find_radius_client(&configuration, &self.0.radius_client)?;
        let configured = client.options.nas_identifier.as_deref();
        let identifier = self.0.nas_identifier.as_deref().or(configured);
        if !client.accepts_nas(identifier.map(NasKey::new)) {
            return Err(Refusal::invalid("nas_identifier", text!(error_does_not_match_clients)).into());
        }
        cx.simulated_client = client.networks.first().map(|network| network.addr().to_string());
        let application = configuration.application_of_radius_client(&self.0.radius_client);
        let is_push_only = application.is_some_and(|found| found.is_push_only())
            && self.0.state.as_deref().is_none_or(str::is_empty)
            && self.0.password.as_ref().is_none_or(|password| password.expose().is_empty());
        let login =
            RadiusLogin { nas_identifier: identifier.map(str::to_owned), is_push_only, ..self.0.clone() };
        let verdict = Verdict { wait: None, ..login.decide(cx)? };
        Ok((verdict, cx.audit.action_detail.to_string()))
    }
}
