//! The application that admits the old server's clients, which have no key, and the portal's policy, which must not give
//! migrated users more self-service than the old server did.

use std::collections::BTreeSet;

use tessera_client::{Application, GetPolicy, ListApplications, Policy, SetApplication};
use tessera_core::decide::system::self_enrollment::PORTAL_POLICY;
use tessera_core::record::ApplicationKind;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_migrate::report::{Direction, Kind, Logins};
use tessera_migrate::{IpNet, Location, Plan, parse_network, recent_clients};

use crate::command::prelude::*;

pub(super) const APPLICATION: &str = "migrated";
/// More addresses than this are those of users, behind a gateway or proxy.
const FOUND_MAX: usize = 100;

#[derive(Args, Debug)]
pub(crate) struct Clients {
    /// Addresses and networks of the clients to admit, in the application `migrated`; may be repeated
    ///
    /// Without this option, the first run takes the addresses with an accepted login in the last 90 days of the old
    /// audit log, and the gateways in `mayOverwriteClient`. Later runs only report such addresses.
    #[arg(long, value_name = "NETWORK", value_delimiter = ',')]
    #[arg(value_parser = |text: &str| parse_network(text).ok_or("expected an address or a network"))]
    clients: Vec<IpNet>,
}

impl Clients {
    /// Returns the networks to add to the application, and reports them.
    pub(super) async fn plan(
        &self,
        location: &Location,
        plan: &mut Plan,
        applications: &[Application],
        is_repeat: bool,
    ) -> Vec<String> {
        let found = match self.clients.as_slice() {
            [] => from_audit_log(location, plan).await,
            named => Ok(named.iter().copied().collect()),
        };
        let is_linotp = |application: &Application| application.kind == ApplicationKind::Linotp.name();
        let entry = plan.report.entry(Kind::Feature, "clients");
        let mut networks = match found {
            Ok(networks) => networks,
            Err(cause) if is_repeat || applications.iter().any(is_linotp) => {
                entry.note(format!("{cause}; check that your applications list the old server's clients"));
                return Vec::new();
            }
            Err(cause) => {
                entry
                    .mark_left_out(format!("{cause}, so no client is admitted; name them with --clients"))
                    .affect(Direction::MayReject, Logins::all());
                return Vec::new();
            }
        };
        let listed = applications.iter().flat_map(|application| &application.addresses);
        let listed: Vec<IpNet> = listed.filter_map(|text| parse_network(text)).collect();
        networks.retain(|network| !listed.iter().any(|known| known.contains(network)));
        let added: Vec<String> = networks.iter().map(ToString::to_string).collect();
        if added.is_empty() {
            entry.note("the applications already list the old server's clients");
        } else if is_repeat && self.clients.is_empty() {
            entry.note(format!(
                "no application lists these clients; add them with --clients: {}",
                added.join(", ")
            ));
            return Vec::new();
        } else {
            entry.translate_to(APPLICATION);
            entry.note(format!(
                "the application {APPLICATION} admits these without a key: {}",
                added.join(", ")
            ));
        }
        if networks.iter().any(|network| network.addr().is_loopback()) {
            entry.note("clients on the old server itself will come from its address; add it with --clients");
        }
        added
    }
}

/// Fails with the reason why the log does not tell.
async fn from_audit_log(location: &Location, plan: &Plan) -> Result<BTreeSet<IpNet>, String> {
    match Box::pin(recent_clients(location, plan)).await {
        Err(error) => Err(format!("the old audit log cannot be read ({error})")),
        Ok(found) if found.is_empty() => Err("the old audit log has no accepted login".to_owned()),
        Ok(found) if found.len() > FOUND_MAX => {
            Err(format!("the old audit log has logins from {} addresses", found.len()))
        }
        Ok(found) => Ok(found),
    }
}

pub(super) async fn admit(client: &Client, added: Vec<String>) -> anyhow::Result<()> {
    if added.is_empty() {
        return Ok(());
    }
    let existing =
        applications(client).await?.into_iter().filter(|application| application.name == APPLICATION);
    let address = Some(existing.flat_map(|application| application.addresses).chain(added).collect());
    let (name, kind) = (APPLICATION.to_owned(), Some(ApplicationKind::Linotp));
    let written = client.run(&SetApplication { name, kind, address, ..SetApplication::default() }).await;
    written.map(drop).with_context(|| format!("failed to write the application {APPLICATION}"))
}

/// Returns the applications that are reached over HTTP, as the old server was.
pub(super) async fn applications(client: &Client) -> anyhow::Result<Vec<Application>> {
    let all = client
        .run(&ListApplications::default())
        .await?
        .applications
        .into_iter()
        .map(|status| status.application);
    Ok(all.filter(|application| application.radius_clients.is_empty()).collect())
}

/// Returns the policy as the first run leaves it: without the migrated realms, or inactive if there are no others.
pub(super) async fn plan_portal(client: &Client, plan: &mut Plan) -> Result<Option<Policy>, ClientError> {
    let mut policies = client.list_policies(&GetPolicy::default()).await?.into_iter();
    let Some(mut policy) = policies.find(|policy| policy.active && policy.name == PORTAL_POLICY) else {
        return Ok(None);
    };
    let entry = plan.report.entry(Kind::Feature, "portal");
    if client.list_realms().await?.iter().all(|realm| realm.is_admin || plan.realms.contains_key(&realm.name))
    {
        policy.active = false;
        entry.note(format!(
            "{PORTAL_POLICY} is turned off, so that only the old server's policies allow self-service; \
             `tessera self-enrollment invite-only` turns it on"
        ));
    } else {
        let mut realms: Vec<String> = policy.realm.split(',').map(|realm| realm.trim().to_owned()).collect();
        let excluded = plan.realms.keys().filter(|name| *name != ADMIN_REALM).map(|name| format!("!{name}"));
        let excluded: Vec<String> = excluded.filter(|entry| !realms.contains(entry)).collect();
        realms.extend(excluded);
        policy.realm = realms.join(", ");
        entry.note(format!(
            "{PORTAL_POLICY} excludes the migrated realms, which keep the old server's self-service"
        ));
    }
    Ok(Some(policy))
}
