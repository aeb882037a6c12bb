//! Warns before a policy change removes permissions from the administrator who is making the change.

use tessera_client::{Client, ErrorKind, PolicyChange};
use tessera_core::decide::system::policy::SIGN_IN_WARNING;
use tessera_core::policy::Scope;

use crate::command::{prompt, side_request};
use crate::output;

const LISTED_ACTIONS_MAX: usize = 5;

/// Prints the warning. On a terminal, also asks whether to continue, unless `is_confirmed` is set.
pub(super) async fn confirm(
    client: &Client,
    change: PolicyChange<'_>,
    is_confirmed: bool,
) -> anyhow::Result<()> {
    let mut lost = match side_request::if_offered(client.preview_lost_rights(change).await) {
        Ok(Some(lost)) if !lost.is_empty() => lost,
        Ok(_) => return Ok(()),
        // The change itself fails with the same error.
        Err(error) if error.kind() == Some(ErrorKind::Invalid) => return Ok(()),
        Err(error) => {
            output::note(&format!("warning: failed to check whether you would lose permissions: {error}"));
            return ask_to_continue(is_confirmed);
        }
    };
    if lost.remove(Scope::Authorization.name()).is_some() {
        output::server_warning(SIGN_IN_WARNING);
    }
    let describe = |(scope, actions): (&String, &Vec<String>)| match actions.len() {
        ..=LISTED_ACTIONS_MAX => format!("{scope} ({})", actions.join(", ")),
        count => format!("{scope} ({count} actions)"),
    };
    let scopes: Vec<String> = lost.iter().map(describe).collect();
    if !scopes.is_empty() {
        output::note(&format!("warning: you would lose these permissions: {}", scopes.join(", ")));
    }
    ask_to_continue(is_confirmed)
}

fn ask_to_continue(is_confirmed: bool) -> anyhow::Result<()> {
    if is_confirmed || !prompt::is_interactive() { Ok(()) } else { prompt::confirm("Continue?") }
}
