//! Changes to an application's connection: its RADIUS clients, addresses and first key.

use tessera_texts::{Label, msg, text};

use super::oidc::NOT_FOR_OIDC;
use super::{LINOTP_NETWORKS_MAX, SetApplication, conflict, keys, put};
use crate::context::{Context, Request as _};
use crate::decide::login::radius::find_radius_client;
use crate::decide::system::radius_clients::{NETWORKS_MAX, SetRadiusClient, parse_networks};
use crate::decision::{Refusal, Stop};
use crate::record::{ApplicationKind, ApplicationV1, FirstFactor, Key};
use crate::secret::SecretText;
use crate::user::{ApplicationName, RadiusClientName};

pub(super) const RADIUS_ONLY: Label = msg::error_applies_only_applications_type;

impl SetApplication {
    /// Updates the connection, and returns the secret or key if one was generated.
    pub(super) fn connect(
        &self,
        cx: &mut Context<'_>,
        name: &ApplicationName,
        record: &mut ApplicationV1,
        is_new: bool,
    ) -> Result<Option<SecretText>, Stop> {
        let mut dropped = record.connection.radius_clients.clone();
        let is_radius =
            record.kind == ApplicationKind::Radius || (record.is_radius() && self.radius_clients.is_none());
        self.set_radius_clients(record)?;
        dropped.retain(|client| !record.connection.radius_clients.contains(client));
        delete_radius_clients(cx, &dropped);
        if is_radius {
            return self.write_radius_client(cx, name, &mut record.connection.radius_clients, is_new);
        }
        if let Some(option) = self.radius_option() {
            return Err(Refusal::invalid(option, RADIUS_ONLY).into());
        }
        self.set_networks(record)?;
        match (&self.secret, is_new) {
            (Some(key), false) if !keys::contains(&record.connection, key) => {
                Err(Refusal::invalid("secret", text!(error_cannot_replace_key_add)).into())
            }
            (_, false)
                if self.first_factor == Some(FirstFactor::Application)
                    && record.connection.keys.is_empty() =>
            {
                let problem = text!(error_application_checks_first_factor);
                Err(conflict("first_factor", problem).into())
            }
            (_, false) => Ok(None),
            (None, true) if record.is_reachable() => Ok(None),
            (key, true) => Ok(keys::add(cx, &mut record.connection, key.as_ref())?.key),
        }
    }

    pub(super) fn set_networks(&self, record: &mut ApplicationV1) -> Result<(), Refusal> {
        match self.addresses.as_deref().map(str::trim) {
            None => {}
            Some("") => record.connection.networks.clear(),
            Some(_) if record.kind == ApplicationKind::Radius => {
                return Err(Refusal::invalid("addresses", text!(error_belong_applications_radius_clients)));
            }
            Some(_) if record.kind == ApplicationKind::Oidc => {
                return Err(Refusal::invalid("address", NOT_FOR_OIDC));
            }
            Some(text) if record.is_linotp() => {
                record.connection.networks = parse_networks(text, LINOTP_NETWORKS_MAX)?;
            }
            Some(text) => record.connection.networks = parse_networks(text, NETWORKS_MAX)?,
        }
        Ok(())
    }

    pub(super) fn set_radius_clients(&self, record: &mut ApplicationV1) -> Result<(), Refusal> {
        let Some(mut clients) = self.radius_clients.clone() else { return Ok(()) };
        if !matches!(record.kind, ApplicationKind::Radius | ApplicationKind::Linotp) && !clients.is_empty() {
            return Err(Refusal::invalid("radius_clients", RADIUS_ONLY));
        }
        clients.sort();
        clients.dedup();
        record.connection.radius_clients = clients;
        Ok(())
    }

    /// Returns the name of a RADIUS option that the request turns on.
    fn radius_option(&self) -> Option<&'static str> {
        let options = [
            ("certificate", has_text(self.certificate.as_deref())),
            ("nas_identifier", has_text(self.nas_identifier.as_deref())),
            ("allow_unsigned", self.allows_unsigned == Some(true)),
            ("record_accounting", self.records_accounting == Some(true)),
        ];
        options.into_iter().find(|(_, is_set)| *is_set).map(|(name, _)| name)
    }

    /// Changes the only RADIUS client, or creates one under the application's name.
    fn write_radius_client(
        &self,
        cx: &mut Context<'_>,
        name: &ApplicationName,
        clients: &mut Vec<RadiusClientName>,
        is_new: bool,
    ) -> Result<Option<SecretText>, Stop> {
        // Clearing the addresses of the only client must fail, instead of seeming to succeed.
        let has_one_client = !is_new && clients.len() == 1;
        let addresses = self.addresses.clone().filter(|text| has_one_client || has_text(Some(text)));
        let changes_client = addresses.is_some()
            || self.secret.is_some()
            || self.certificate.is_some()
            || self.nas_identifier.is_some()
            || self.allows_unsigned.or(self.records_accounting).is_some();
        let client = match clients.as_slice() {
            [] if is_new || changes_client => RadiusClientName::from(name.as_str()),
            _ if !changes_client => return Ok(None),
            [only] => only.clone(),
            _ => {
                let problem = text!(error_application_name_several_radius, name);
                return Err(conflict("address", problem).into());
            }
        };
        if clients.is_empty() && find_radius_client(&cx.view.configuration(), name.as_str()).is_ok() {
            let problem = text!(error_radius_client_name_already_exists, name);
            return Err(conflict("name", problem).into());
        }
        let request = SetRadiusClient {
            name: client.to_string(),
            is_new: Some(clients.is_empty()),
            addresses,
            secret: self.secret.clone(),
            certificate: self.certificate.clone(),
            realm: None,
            allows_unsigned: self.allows_unsigned,
            nas_identifier: self.nas_identifier.clone(),
            records_accounting: self.records_accounting,
        };
        *clients = vec![client];
        request.decide(cx)
    }
}

fn has_text(text: Option<&str>) -> bool {
    text.is_some_and(|text| !text.trim().is_empty())
}

/// Takes the clients of a `radius` application from those with LinOTP's rules. One that loses its last connection goes.
pub(super) fn take_radius_clients(cx: &mut Context<'_>, name: &ApplicationName, record: &ApplicationV1) {
    let configuration = cx.view.configuration();
    let others =
        configuration.applications.values().filter(|other| other.record.is_linotp() && other.name != *name);
    for other in others.filter(|_| !record.is_linotp()) {
        let mut rest = ApplicationV1::clone(&other.record);
        rest.connection.radius_clients.retain(|client| !record.connection.radius_clients.contains(client));
        match (rest == *other.record, rest.is_reachable()) {
            (true, _) => {}
            (false, true) => put(cx, &other.name, rest),
            (false, false) => cx.view.delete(Key::Application(other.name.clone())),
        }
    }
}

pub(super) fn delete_radius_clients(cx: &mut Context<'_>, clients: &[RadiusClientName]) {
    for client in clients {
        cx.note(&format!("RADIUS client {client} removed"));
        cx.view.delete(Key::RadiusClient(client.clone()));
    }
}
