//! `tessera cluster token` and `tessera cluster replace`.

use tessera_client::{IssueJoinToken, JoinToken};

use super::progress::{self, Poll, quorum_summary};
use crate::command::backup_reminder;
use crate::command::prelude::*;

/// Default join token lifetime for `replace`, in seconds. The command also waits this long for the new node.
const REPLACE_TOKEN_LIFETIME_SECONDS: u64 = 3600;

#[derive(Args, Debug)]
pub(crate) struct Replace {
    /// ID of the node to replace
    #[arg(value_name = "OLD")]
    old: u64,
    /// Lifetime of the join token in seconds; also how long to wait for the replacement node
    #[arg(long, value_name = "SECONDS", default_value_t = REPLACE_TOKEN_LIFETIME_SECONDS)]
    lifetime: u64,
    /// Print the join token without waiting for the new node
    #[arg(long)]
    no_wait: bool,
}

fn show(token: &JoinToken, format: Format) -> anyhow::Result<()> {
    if format == Format::Json {
        return output::json(&json!(token));
    }
    output::line(&format!("node id: {}", token.node));
    output::line(&format!("token:   {}", token.token.expose()));
    next_steps(token.node).lines().for_each(output::note);
    Ok(())
}

/// Returns instructions for using the token. The command is indented so that it is not wrapped and can be
/// copied.
fn next_steps(node: u64) -> String {
    format!(
        "This single-use token is for node {node}. Issue the node's certificate, using the cluster ID from \
            any node's configuration and the new machine's host name:\n  \
         tessera cert node --cluster-id CLUSTER_ID --node-id {node} --host HOST --ca cluster-ca.pem \
         --ca-key cluster-ca-key.pem --out node.pem --key-out node-key.pem\n\
         Then set `id = {node}` in its configuration, and run `tessera cluster join` there."
    )
}

pub(super) async fn issue(request: IssueJoinToken, client: &Client, format: Format) -> anyhow::Result<()> {
    show(&client.run(&request).await?, format)
}

impl Replace {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let token =
            client.run(&IssueJoinToken { replaces: Some(self.old), lifetime: Some(self.lifetime) }).await?;
        show(&token, format)?;
        backup_reminder::remind(client, self.old).await;
        if !self.no_wait && format == Format::Text {
            let limit = Duration::from_secs(self.lifetime);
            let done = wait_for_replacement(client, self.old, token.node, limit).await?;
            output::line(&done);
        }
        Ok(())
    }
}

/// Waits until the new node is a voter and the old one is removed.
async fn wait_for_replacement(
    client: &Client,
    old: u64,
    new: u64,
    limit: Duration,
) -> anyhow::Result<String> {
    progress::wait_for_status(client, &format!("the replacement of node {old}"), limit, |status| {
        let old_is_member = status.nodes.iter().any(|node| node.id == old);
        match status.nodes.iter().find(|node| node.id == new) {
            Some(node) if node.voter && !old_is_member => {
                Poll::Done(format!("node {new} replaced node {old}; {}", quorum_summary(&status)))
            }
            Some(node) if node.voter => Poll::Pending(format!("node {new} is a voter, removing node {old}")),
            Some(node) => Poll::Pending(format!("node {new} is catching up, {} entries behind", node.lag)),
            None if !old_is_member => Poll::Pending(format!("node {old} removed, adding node {new}")),
            None => Poll::Pending(format!("waiting for node {new} to join")),
        }
    })
    .await
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::command::Cli;

    #[test]
    fn the_printed_join_command_is_complete() {
        let text = next_steps(4).replace("CLUSTER_ID", "7c9e6679-7425-40de-944b-e07fc1f90ae7");
        let command = text.lines().find_map(|line| line.strip_prefix("  ")).unwrap();
        if let Err(error) = Cli::try_parse_from(command.split(' ')) {
            panic!("{command}: {error}");
        }
    }
}
