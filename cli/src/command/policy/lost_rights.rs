//! Warns before a policy change removes permissions from the administrator who is making the change.

use tessera_client::{Client, PolicyChange};
use tessera_core::decide::system::policy::SIGN_IN_WARNING;
use tessera_core::policy::Scope;

use crate::command::prompt;
use crate::output;

const LISTED_ACTIONS_MAX: usize = 5;

/// Prints the warning. On a terminal, also asks whether to continue, unless `is_confirmed` is set.
pub(super) async fn confirm(
    client: &Client,
    change: PolicyChange<'_>,
    is_confirmed: bool,
) -> anyhow::Result<()> {
    // Ignore errors: LinOTP does not support previews, and any other error is reported when the change is applied.
    let mut lost = client.preview_lost_rights(change).await.unwrap_or_default();
    if lost.is_empty() {
        return Ok(());
    }
    if lost.remove(Scope::Authorization.name()).is_some() {
        output::note(&format!("warning: {SIGN_IN_WARNING}"));
    }
    let describe = |(scope, actions): (&String, &Vec<String>)| match actions.len() {
        ..=LISTED_ACTIONS_MAX => format!("{scope} ({})", actions.join(", ")),
        count => format!("{scope} ({count} actions)"),
    };
    let scopes: Vec<String> = lost.iter().map(describe).collect();
    if !scopes.is_empty() {
        output::note(&format!("warning: you would lose these permissions: {}", scopes.join(", ")));
    }
    let proceeds = is_confirmed || !prompt::is_interactive() || prompt::ask_yes_no("Continue?")?;
    anyhow::ensure!(proceeds, "cancelled; nothing was changed");
    Ok(())
}
