//! The demo company's applications, one of each type.

use anyhow::Context as _;
use tessera_client::{Client, ListApplications, OidcChange, RemoveApplication, Secret, SetApplication};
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
    for status in client.run(&ListApplications::default()).await?.applications {
        if [VPN, SSH, WIKI, INTRANET].contains(&status.application.name.as_str()) {
            client.run(&RemoveApplication { name: status.application.name, dry_run: false }).await?;
        }
    }
    let add =
        async |name: &str, kind: ApplicationKind, first_factor: FirstFactor| -> anyhow::Result<Secret> {
            let change = SetApplication {
                name: name.to_owned(),
                kind: Some(kind),
                realm: Some(realm.to_owned()),
                first_factor: Some(first_factor),
                address: (kind == ApplicationKind::Radius).then(|| vec![VPN_ADDRESS.to_owned()]),
                ..SetApplication::default()
            };
            client.run(&change).await?.secret.context("the server generated no secret")
        };
    let caller = |key| Client::builder().urls(directory.urls()).application_key(key).build();
    add(VPN, ApplicationKind::Radius, FirstFactor::Password).await?;
    client.run(&intranet(realm)).await?;
    Ok(Callers {
        ssh: caller(add(SSH, ApplicationKind::Pam, FirstFactor::Application).await?)?,
        wiki: caller(add(WIKI, ApplicationKind::Api, FirstFactor::Pin).await?)?,
    })
}

fn intranet(realm: &str) -> SetApplication {
    let staff = Some(vec!["staff".into()]);
    let oidc = OidcChange {
        redirect_uris: Some(vec![REDIRECT_URI.to_owned()]),
        public: Some(true),
        claim_groups: staff.clone(),
        claim_email: Some(true),
        ..OidcChange::default()
    };
    SetApplication {
        name: INTRANET.to_owned(),
        kind: Some(ApplicationKind::Oidc),
        realm: Some(realm.to_owned()),
        groups: staff,
        oidc,
        ..SetApplication::default()
    }
}
