//! The demo company's applications, one of each type.

use anyhow::Context as _;
use tessera_client::{ApplicationChange, Client, Secret};
use tessera_core::record::{ApplicationKind, FirstFactor};

use super::data_dir::DevDir;
use super::demo_intranet::{CLIENT_ID as INTRANET, REDIRECT_URI};

const VPN: &str = "demo-vpn";
const SSH: &str = "demo-ssh";
const WIKI: &str = "demo-wiki";
/// An address reserved for documentation, which leaves 127.0.0.1 free for the user's own RADIUS client.
const VPN_ADDRESS: &str = "198.51.100.213";

/// Clients that log in with the applications' keys.
#[derive(Clone)]
pub(super) struct Callers {
    /// Takes the OTP alone.
    pub(super) ssh: Client,
    /// Takes the PIN and the OTP.
    pub(super) wiki: Client,
}

pub(super) async fn create(client: &Client, directory: &DevDir, realm: &str) -> anyhow::Result<Callers> {
    // An interrupted start may have left applications whose keys are lost.
    for status in client.applications(None).await?.applications {
        if [VPN, SSH, WIKI, INTRANET].contains(&status.application.name.as_str()) {
            client.remove_application(&status.application.name, false).await?;
        }
    }
    let add =
        async |name: &str, kind: ApplicationKind, first_factor: FirstFactor| -> anyhow::Result<Secret> {
            let mut change = ApplicationChange::default();
            change.kind = Some(kind.name().to_owned());
            change.realm = Some(realm.to_owned());
            change.first_factor = Some(first_factor.name().to_owned());
            change.addresses = (kind == ApplicationKind::Radius).then(|| vec![VPN_ADDRESS.to_owned()]);
            client.set_application(name, &change).await?.secret.context("the server generated no secret")
        };
    let caller = |key| Client::builder().urls(directory.urls()).application_key(key).build();
    add(VPN, ApplicationKind::Radius, FirstFactor::Password).await?;
    client.set_application(INTRANET, &intranet(realm)).await?;
    Ok(Callers {
        ssh: caller(add(SSH, ApplicationKind::Pam, FirstFactor::Application).await?)?,
        wiki: caller(add(WIKI, ApplicationKind::Api, FirstFactor::Pin).await?)?,
    })
}

fn intranet(realm: &str) -> ApplicationChange {
    let mut change = ApplicationChange::default();
    change.kind = Some(ApplicationKind::Oidc.name().to_owned());
    change.realm = Some(realm.to_owned());
    change.groups = Some(vec!["staff".to_owned()]);
    change.redirect_uris = Some(vec![REDIRECT_URI.to_owned()]);
    change.public = Some(true);
    (change.claim_groups, change.claim_email) = (change.groups.clone(), Some(true));
    change
}
