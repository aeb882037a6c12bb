//! The name and password of a new cluster's first administrator.

use clap::Args;
use tessera_core::decide::admins::local_accounts::{validate_admin_login, validate_password};
use tessera_core::decision::facts::{Administrator, Caller};
use tessera_core::record::ResolverKind;
use tessera_core::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER, spec};
use tessera_core::secret::SecretText;
use tessera_node::Node;

use super::finish::ADMIN;
use crate::command::prompt;
use crate::exit::usage;
use crate::output;

#[derive(Args, Debug)]
pub(super) struct AdminOptions {
    /// Login of the first administrator [default with --admin-password-file: admin]
    #[arg(long, value_name = "LOGIN", value_parser = parse_login)]
    admin: Option<String>,
    /// File with the first administrator's password; `-` reads it from standard input
    #[arg(long, value_name = "FILE")]
    admin_password_file: Option<String>,
}

pub(super) struct FirstAdmin {
    pub(super) login: String,
    pub(super) password: SecretText,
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
    pub(super) fn resolve(&self) -> anyhow::Result<FirstAdmin> {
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
    pub(super) fn caller(&self, node: &Node, action: &str) -> Caller {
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
