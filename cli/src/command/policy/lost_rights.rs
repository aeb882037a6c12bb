//! Warns before a policy change removes permissions from the administrator who is making the change.

use tessera_client::{Client, PolicyChange};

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
    let lost = client.preview_lost_rights(change).await.unwrap_or_default();
    if lost.is_empty() {
        return Ok(());
    }
    let describe = |(scope, actions): (&String, &Vec<String>)| match actions.len() {
        ..=LISTED_ACTIONS_MAX => format!("{scope} ({})", actions.join(", ")),
        count => format!("{scope} ({count} actions)"),
    };
    let scopes: Vec<String> = lost.iter().map(describe).collect();
    output::note(&format!("warning: you would lose these permissions: {}", scopes.join(", ")));
    let proceeds = is_confirmed || !prompt::is_interactive() || prompt::ask_yes_no("Continue?")?;
    anyhow::ensure!(proceeds, "cancelled; nothing was changed");
    Ok(())
}
