//! `tessera setup` on the first machine, which asks for the first administrator.

use tessera_client::IssuedSetupToken;
use tessera_core::decide::admins::local_accounts::{validate_admin_login, validate_password};
use tessera_core::decision::facts::{Administrator, Caller};
use tessera_core::record::ResolverKind;
use tessera_core::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER, spec};
use tessera_core::secret::SecretText;
use tessera_node::certificates::{self, IssuedCertificate};
use tessera_node::keys::{ClusterKeys, StoredKeys};
use tessera_node::{Node, NodeConfig};

use super::finish::{ADMIN, NewNode};
use super::first_node::{self, ClusterOptions, INVITE_ACTION};
use super::installation::Installation;
use super::interruption::InterruptSignals;
use super::machine::MachineOptions;
use crate::command::connection::{self, Connection};
use crate::command::prelude::*;
use crate::command::prompt;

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

#[derive(Args, Debug)]
struct AdminOptions {
    /// Login of the first administrator [default with --admin-password-file: admin]
    #[arg(long, value_name = "LOGIN", value_parser = parse_login)]
    admin: Option<String>,
    /// File with the first administrator's password; `-` reads it from standard input
    #[arg(long, value_name = "FILE")]
    admin_password_file: Option<String>,
}

struct FirstAdmin {
    login: String,
    password: SecretText,
}

fn parse_login(text: &str) -> Result<String, String> {
    validate_admin_login(Some(text)).map(str::to_owned).map_err(|refusal| refusal.to_string())
}

fn ask_for_login() -> anyhow::Result<String> {
    loop {
        match parse_login(&prompt::ask("Login of the first administrator", "")?) {
            Ok(login) => return Ok(login),
            Err(problem) => output::note(&problem),
        }
    }
}

impl AdminOptions {
    fn resolve(&self) -> anyhow::Result<FirstAdmin> {
        let login = match (&self.admin, &self.admin_password_file) {
            (_, None) if !prompt::is_interactive() => {
                return Err(usage("--admin-password-file is missing"));
            }
            (Some(login), _) => login.clone(),
            (None, None) => ask_for_login()?,
            (None, Some(_)) => ADMIN.to_owned(),
        };
        loop {
            let input = match &self.admin_password_file {
                Some(path) => prompt::read_secret(path)?,
                None => prompt::prompt_for_new_secret(&format!("New password for {login}"))?,
            };
            let password = SecretText::from(input.expose());
            let problem = match validate_password("password", Some(&password)) {
                Ok(_) => return Ok(FirstAdmin { login, password }),
                Err(refusal) => refusal.to_string(),
            };
            if self.admin_password_file.is_some() {
                return Err(usage(problem));
            }
            output::note(&problem);
        }
    }
}

impl FirstAdmin {
    /// Setup acts in this administrator's name, so that its setup tokens end with the account.
    fn caller(&self, node: &Node, action: &str) -> Caller {
        let administrator = Some(Administrator {
            login: self.login.clone(),
            lowercase_login: None,
            realm: ADMIN_REALM.to_owned(),
            resolver: spec(ResolverKind::Sql, LOCAL_ADMIN_RESOLVER),
        });
        Caller {
            administrator,
            action: action.to_owned(),
            server: node.name().to_owned(),
            ..Caller::default()
        }
    }
}
