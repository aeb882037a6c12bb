//! `tessera admin recover`: gets an Owner back in, with a node's own files instead of a session.

use tessera_core::decide::admins::recovery::{RecoverAdmin, RecoveredAdmin};
use tessera_node::NodeConfig;
use tessera_node::recovery::admin_recovery;

use super::{NewPassword, format_date};
use crate::command::prelude::*;

#[derive(Args, Debug)]
#[command(
    after_help = "Example:\n  sudo tessera admin recover olga --config /etc/tessera/node.toml \\\n    --new-password -\n\n\
    Run this on a running node of a cluster that has a quorum. It needs no session, but the node's cluster key and \
    write access to its data directory.\n\n\
    The local administrator gets the new password and becomes an Owner, and is created if necessary. Their sessions \
    end, and their tokens are disabled and unassigned. For one hour, `authorize` policies and blocked addresses do not \
    apply to their sign-in, and they need no token until they have a new one. Use that time to enroll a token and to \
    correct what locked you out. The recovery is audited and raises the event `admin.recover`."
)]
pub(crate) struct Recover {
    /// Login name
    login: String,
    #[command(flatten)]
    password: NewPassword,
    /// Configuration file of the node on this machine
    #[arg(long, value_name = "FILE", default_value = "/etc/tessera/node.toml")]
    config: PathBuf,
}

impl Recover {
    pub(crate) fn run(&self, format: Format) -> anyhow::Result<()> {
        let config = NodeConfig::load(&self.config, std::env::vars())?;
        let login = self.login.trim();
        let request = RecoverAdmin { login: login.to_owned(), password: self.password.secret(login)? };
        let RecoveredAdmin { is_new, disabled_tokens, grace_ends_at } =
            admin_recovery::send(&config, &request)?;
        let grace_ends = grace_ends_at.seconds();

        let change = if is_new { "did not exist and was created as" } else { "has a new password and is" };
        let mut lines = vec![format!("administrator {login} {change} an Owner")];
        lines.extend(disabled_tokens.iter().map(|serial| format!("token {serial} disabled and unassigned")));
        lines.push(format!(
            "before {} UTC, log in, correct what locked you out, and enroll a token:",
            format_date(grace_ends)
        ));
        lines.push(format!("  tessera token init --type totp --owner {login} --realm linotp_admins"));
        let value = json!({ "login": login, "created": is_new, "disabled_tokens": disabled_tokens, "grace_ends": grace_ends });
        output::print_results(format, lines, &value)
    }
}
