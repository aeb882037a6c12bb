//! `tessera setup` on the first machine.

use anyhow::Context as _;
use clap::Args;
use tessera_client::IssuedSetupToken;
use tessera_node::NodeConfig;
use tessera_node::certificates::{self, IssuedCertificate};
use tessera_node::keys::{ClusterKeys, StoredKeys};

use super::finish::NewNode;
use super::first_admin::{AdminOptions, FirstAdmin};
use super::first_node::{self, ClusterOptions, INVITE_ACTION};
use super::installation::Installation;
use super::interruption::InterruptSignals;
use super::machine::MachineOptions;
use crate::command::connection::{self, Connection};

#[derive(Args, Debug)]
pub(super) struct Create {
    #[command(flatten)]
    machine: MachineOptions,
    #[command(flatten)]
    admin: AdminOptions,
    #[command(flatten)]
    cluster: ClusterOptions,
}

impl Create {
    pub(super) fn run(self, connection: &Connection) -> anyhow::Result<()> {
        let mut installation = Installation::new(&self.machine)?;
        let machine = first_node::resolve_machine(&self.machine)?;
        let admin = self.admin.resolve()?;
        let id = uuid::Uuid::new_v4().to_string();
        let ca = certificates::new_ca(&id)?;
        let key = StoredKeys::new(ClusterKeys::generate()?, machine.key_wrap.as_ref())?;
        let cluster = self.cluster.settings(&id, &key, &ca);
        let install = async {
            let mut signals = InterruptSignals::install()?;
            installation.prepare(&machine)?;
            let config = installation.configure(&machine, &cluster)?;
            let invitations = self.bootstrap(config.clone(), &admin, &ca, &mut signals).await;
            anyhow::Ok((config, invitations.context("failed to create the cluster")?))
        };
        let (config, invitations) = tokio::runtime::Runtime::new()?.block_on(install)?;
        let node = NewNode {
            config_file: installation.commit()?,
            config,
            invitations,
            is_new_cluster: true,
            login: Some((admin.login, admin.password)),
        };
        connection::block_on(async {
            InterruptSignals::install()?.run(node.finish(&self.machine, connection)).await
        })
    }

    /// Creates the cluster in this process, so that neither the password nor `bootstrap = true` is written to a file.
    async fn bootstrap(
        &self,
        mut config: NodeConfig,
        admin: &FirstAdmin,
        ca: &IssuedCertificate,
        signals: &mut InterruptSignals,
    ) -> anyhow::Result<Vec<IssuedSetupToken>> {
        config.cluster.bootstrap = true;
        config.admin.first = Some((admin.login.clone(), admin.password.clone()));
        first_node::with_node(config, signals, async |node| {
            self.cluster.invite(node, admin.caller(node, INVITE_ACTION), ca).await
        })
        .await
    }
}
