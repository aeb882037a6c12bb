//! `tessera setup` on the first machine.

use anyhow::Context as _;
use clap::Args;
use tessera_core::decide::system::applications_only::UseApplicationsOnly;
use tessera_core::decide::system::settings::SetConfig;
use tessera_core::settings::security::STRICT_ADMIN_ACCOUNTS;
use tessera_node::NodeConfig;
use tessera_node::certificates::{self, IssuedCertificate};
use tessera_node::keys::{ClusterKeys, StoredKeys};

use super::finish::NewNode;
use super::first_admin::{AdminOptions, FirstAdmin};
use super::first_node::{self, ClusterOptions, INVITE_ACTION};
use super::installation::Installation;
use super::interruption::InterruptSignals;
use super::machine::MachineOptions;
use super::token::Invitation;
use crate::command::connection::{self, Connection};
use crate::command::prompt;

#[derive(Args, Debug)]
pub(super) struct Create {
    #[command(flatten)]
    machine: MachineOptions,
    #[command(flatten)]
    admin: AdminOptions,
    #[command(flatten)]
    cluster: ClusterOptions,
    /// Accept logins only at applications; recommended unless you move from LinOTP or privacyIDEA
    ///
    /// Users then need no PINs, enrolled users get the portal, and administrators who have a token must sign in with
    /// it. The option turns on `applications.reject_other_clients`, and creates the policies `self_enrollment_portal`
    /// and `admin_mfa`. Without --admin-password-file, setup asks.
    #[arg(long)]
    applications_only: bool,
}

const APPLICATIONS_ONLY_QUESTION: &str =
    "Accept logins only at applications (recommended unless you move from LinOTP or privacyIDEA)?";

impl Create {
    pub(super) fn run(mut self, connection: &Connection) -> anyhow::Result<()> {
        let mut installation = Installation::new(&self.machine)?;
        let machine = first_node::resolve_machine(&self.machine)?;
        let admin = self.admin.resolve()?;
        if !self.applications_only && self.admin.is_attended() {
            self.applications_only = prompt::ask_with_default(APPLICATIONS_ONLY_QUESTION, true)?;
        }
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
            needs_admin_token: self.applications_only,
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
    ) -> anyhow::Result<Vec<Invitation>> {
        config.cluster.bootstrap = true;
        config.admin.first = Some((admin.login.clone(), admin.password.clone()));
        first_node::with_node(config, signals, async |node| {
            if admin.is_strict {
                let request = SetConfig::Bulk([(STRICT_ADMIN_ACCOUNTS.to_owned(), "True".to_owned())].into());
                node.run(request, admin.caller(node, "system/setConfig")).await??;
            }
            if self.applications_only {
                node.run(UseApplicationsOnly, admin.caller(node, "system/setConfig")).await??;
            }
            self.cluster.invite(node, admin.caller(node, INVITE_ACTION), ca).await
        })
        .await
    }
}
