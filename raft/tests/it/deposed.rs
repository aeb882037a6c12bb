//! A deposed leader with entries that it has not yet replicated to one follower.
//!
//! openraft's replication task outlives the leadership and retries once after its backoff, even if the log has changed.

use std::time::Duration;

use crate::support::{Nodes, committed, counter, holds, quick_elections, set, short_log, until};

/// Time until the first one-second backoff has just started.
const UNTIL_LONG_PAUSE: Duration = Duration::from_millis(1600);
/// Longer than the maximum backoff.
const PAST_THE_PAUSE: Duration = Duration::from_millis(1500);

/// Node roles after the leadership transfer.
struct Roles {
    former: u64,
    successor: u64,
    away: u64,
}

/// Kills a follower, commits more entries, and transfers leadership while replication to that follower is backing off.
async fn hand_over_with_entries_owed(nodes: &mut Nodes) -> Roles {
    let (former, away) = (nodes.leader().await, nodes.a_follower().await);
    committed(nodes.get(former).commit(set("t", 1)).await);
    nodes.agreed().await;
    nodes.kill(away).await;
    let pause = tokio::time::sleep(UNTIL_LONG_PAUSE);
    for value in 2..=10 {
        committed(nodes.get(former).commit(set("t", value)).await);
    }
    pause.await;
    let successor = nodes.a_follower().await;
    nodes.hand_over(successor).await;
    Roles { former, successor, away }
}

#[tokio::test]
async fn a_former_leader_lives_on_when_the_entries_that_it_owed_are_gone() {
    let mut nodes = Nodes::cluster(3, |config| config.snapshot = short_log()).await;
    let roles = hand_over_with_entries_owed(&mut nodes).await;
    let former = nodes.get(roles.former);
    former.snapshot().await.unwrap();
    until("there is a snapshot", || former.status().snapshot_index > 0).await;
    holds("the old leader keeps running", PAST_THE_PAUSE, || former.is_running()).await;
    committed(former.commit(set("t", 11)).await);
    nodes.start(roles.away).await;
    assert_eq!(counter(&*nodes.agreed().await, "t"), 11);
}

/// The old leader's log may now contain the new leader's entries, which the follower would append after the wrong
/// prefix.
#[tokio::test]
async fn a_former_leader_sends_nothing_to_a_member_that_still_believes_in_it() {
    let mut nodes = Nodes::cluster(3, quick_elections).await;
    let leader = nodes.get(nodes.leader().await);
    let term = leader.status().term;
    let roles = hand_over_with_entries_owed(&mut nodes).await;
    nodes.kill(roles.successor).await;
    let back = nodes.start(roles.away).await;
    until("the follower sees a higher term", || {
        let value = counter(&*back.view(), "t");
        let is_later = back.status().term > term;
        assert!(is_later || value <= 1, "the follower received entries in the old term");
        is_later
    })
    .await;
    assert_eq!(counter(&*nodes.agreed().await, "t"), 10);
}
