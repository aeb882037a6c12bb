//! Warns before a policy change takes permissions from the administrator who makes it.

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
    // LinOTP has no preview, and the change itself reports any other error.
    let lost = client.preview_lost_rights(change).await.unwrap_or_default();
    if lost.is_empty() {
        return Ok(());
    }
    let describe = |(scope, actions): (&String, &Vec<String>)| match actions.len() {
        ..=LISTED_ACTIONS_MAX => format!("{scope} ({})", actions.join(", ")),
        count => format!("{scope} ({count} actions)"),
    };
    let scopes: Vec<String> = lost.iter().map(describe).collect();
    output::note(&format!("warning: this change takes permissions from you: {}", scopes.join(", ")));
    let proceeds = is_confirmed || !prompt::is_interactive() || prompt::ask_yes_no("Continue?")?;
    anyhow::ensure!(proceeds, "cancelled; nothing was changed");
    Ok(())
}
