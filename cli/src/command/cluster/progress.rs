//! Polling for the completion of a cluster change, with progress messages.

use tessera_client::ClusterStatus;
use tokio::time::{Instant, sleep};

use crate::command::prelude::*;
use crate::exit::is_transient;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(super) enum Poll<T> {
    /// The change is complete.
    Done(T),
    /// The change is still in progress, as described by the message.
    Pending(String),
}

/// Polls until the change is complete, printing each new progress message to standard error.
///
/// # Errors
/// Fails on timeout, with the last progress message in the error.
pub(super) async fn wait<T>(
    change: &str,
    limit: Duration,
    mut poll: impl AsyncFnMut() -> anyhow::Result<Poll<T>>,
) -> anyhow::Result<T> {
    let deadline = Instant::now() + limit;
    let mut last_message = String::new();
    loop {
        match poll().await? {
            Poll::Done(result) => return Ok(result),
            Poll::Pending(text) if text != last_message => {
                output::note(&text);
                last_message = text;
            }
            Poll::Pending(_) => {}
        }
        anyhow::ensure!(
            Instant::now() < deadline,
            "timed out waiting for {change} after {} s ({last_message}); it was not cancelled, see \
             `tessera cluster status`",
            limit.as_secs()
        );
        sleep(POLL_INTERVAL).await;
    }
}

/// Like [`wait`], for a change that shows in the cluster status. Keeps waiting while no node can answer, for example
/// during an election.
pub(super) async fn wait_for_status<T>(
    client: &Client,
    change: &str,
    limit: Duration,
    check: impl Fn(ClusterStatus) -> Poll<T>,
) -> anyhow::Result<T> {
    let poll = async || match client.cluster_status().await {
        Ok(status) => anyhow::Ok(check(status)),
        Err(error) if is_transient(&error) => Ok(Poll::Pending("waiting for a leader".to_owned())),
        Err(error) => Err(error.into()),
    };
    wait(change, limit, poll).await
}

/// Describes how many voters are reachable and how many more failures the cluster tolerates.
pub(super) fn quorum_summary(status: &ClusterStatus) -> String {
    let voters = status.nodes.iter().filter(|node| node.voter).count();
    let reachable = status.nodes.iter().filter(|node| node.voter && node.reachable).count();
    let noun = if voters == 1 { "voter" } else { "voters" };
    let tolerance = match status.tolerates {
        None => "no quorum, the cluster is unavailable".to_owned(),
        Some(0) if reachable > voters / 2 + 1 => "not all are healthy, so no other may fail".to_owned(),
        Some(0) => "one more failure loses quorum".to_owned(),
        Some(number) => format!("{number} more can fail without losing quorum"),
    };
    let even_count_note = if voters % 2 == 0 && voters > 0 {
        format!(" (an even number of voters is no more fault-tolerant than {})", voters - 1)
    } else {
        String::new()
    };
    format!("{reachable} of {voters} {noun} reachable; {tolerance}{even_count_note}")
}

#[cfg(test)]
mod tests {
    use tessera_client::NodeStatus;

    use super::*;

    #[test]
    fn the_summary_states_the_failure_tolerance() {
        let node = |reachable| NodeStatus { voter: true, reachable, ..NodeStatus::default() };
        let learner = NodeStatus { reachable: true, ..NodeStatus::default() };
        let sentence = |tolerates, nodes: &[NodeStatus]| {
            quorum_summary(&ClusterStatus { tolerates, nodes: nodes.to_vec(), ..ClusterStatus::default() })
        };
        for (tolerates, nodes, expected) in [
            (Some(0), &[node(true)][..], "1 of 1 voter reachable; one more failure loses quorum"),
            (
                Some(1),
                &[node(true), node(true), node(true), learner],
                "3 of 3 voters reachable; 1 more can fail without losing quorum",
            ),
            (
                Some(0),
                &[node(true), node(true), node(true)],
                "3 of 3 voters reachable; not all are healthy, so no other may fail",
            ),
            (
                None,
                &[node(true), node(false), node(false)],
                "1 of 3 voters reachable; no quorum, the cluster is unavailable",
            ),
            (
                Some(0),
                &[node(true), node(true)],
                "2 of 2 voters reachable; one more failure loses quorum (an even number of voters is no more \
                 fault-tolerant than 1)",
            ),
        ] {
            assert_eq!(sentence(tolerates, nodes), expected);
        }
    }
}
