//! Takes the steps that [`tessera_core::upgrade`] describes. It runs on every node, because the leader may still be of the
//! previous release.

mod callers;
mod conversions;

use std::time::Duration;

use tessera_core::record::{FORMAT_LEVEL, PREVIOUS_LEVEL};
use tessera_core::state::level_of;
use tessera_core::upgrade::admin_tokens::{self, find_deferred};
use tessera_core::upgrade::progress::RaiseLevel;
use tessera_core::upgrade::{AFTER_RISE, BEFORE_SERVING, connections, has_been_converted, is_pending};
use tessera_raft::cluster::Topic;
use tessera_raft::concurrency::ticks::{TICK, next_tick};
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::jobs::leader_loop::JobError;
use crate::node::Node;

/// Requests wait for the conversions, so they start without a noticeable delay.
const PENDING_INTERVAL: Duration = Duration::from_millis(100);
/// Spares a database that is down for long, once nothing waits.
const RETRY_DELAY: Duration = Duration::from_secs(30);

/// Ends when the cluster is at this node's level and all conversions are done.
pub(crate) async fn run(node: Node) {
    conversions::repeat_if_asked(&node).await;
    let mut last_error = None;
    loop {
        let (state, status) = (node.store().view(), node.store().status());
        let (level, is_pending) = (level_of(&*state), is_pending(&*state));
        let (result, retry_delay) = if is_pending {
            (convert_before_serving(&node, level).await, TICK)
        } else if level < status.supported_level.max(FORMAT_LEVEL) {
            (rise(&node, level).await, TICK)
        } else if AFTER_RISE.iter().all(|conversion| conversion.is_done(&*state)) {
            return;
        } else if node.is_leader() {
            (conversions::run(&node, &AFTER_RISE).await, RETRY_DELAY)
        } else {
            (Ok(()), TICK)
        };
        drop(state);
        let error = result.err().map(|error| error.to_string());
        if let Some(error) = error.as_ref().filter(|_| error != last_error) {
            tracing::error!(%error, "failed to upgrade the stored data, will retry");
        }
        if error.is_some() {
            sleep(retry_delay).await;
        } else if is_pending {
            sleep(PENDING_INTERVAL).await;
        } else {
            // The level may rise once the peers are upgraded, which no record shows.
            next_tick(TICK).await;
        }
        last_error = error;
    }
}

/// Converts the administrators' tokens that had to wait for their directory. Ends when none is left.
pub(crate) async fn run_deferred(node: Node) {
    let mut changes = node.store().subscribe(Topic::Upgrades);
    while !has_been_converted(&*node.store().view()) {
        changes.changed().await;
    }
    loop {
        let state = node.store().view();
        if spawn_blocking(move || find_deferred(&*state).is_empty()).await.unwrap_or(false) {
            return;
        }
        match conversions::convert_records(&node, "deferred", find_deferred, admin_tokens::convert).await {
            Ok(0) => tracing::warn!("cannot tell yet which token owners are administrators, will retry"),
            Ok(_) => continue,
            Err(error) => tracing::warn!(%error, "failed to convert the administrators' tokens, will retry"),
        }
        sleep(RETRY_DELAY).await;
    }
}

async fn convert_before_serving(node: &Node, level: u32) -> Result<(), JobError> {
    let status = node.store().status();
    if level >= PREVIOUS_LEVEL && node.is_leader() {
        return conversions::run(node, &BEFORE_SERVING).await;
    }
    let mut members = node.store().cluster_status().await;
    members.retain(|member| member.reachable);
    if let Some(old) = members.iter().find(|member| member.supported_level < PREVIOUS_LEVEL) {
        return Err(format!(
            "node {} runs version {}, from which there is no rolling upgrade: stop all nodes, install this version \
             on each, and start them",
            old.id, old.version
        )
        .into());
    }
    // Waiting for all members would let a dead one keep the cluster closed.
    let has_majority = members.iter().filter(|member| member.voter).count() > status.voters.len() / 2;
    let Some(leader) = members.iter().find(|member| has_majority && Some(member.id) == status.leader) else {
        return Ok(());
    };
    if leader.id != status.node_id && leader.supported_level >= status.supported_level {
        return Ok(());
    }
    raise_level(node, level, PREVIOUS_LEVEL).await?;
    conversions::run(node, &BEFORE_SERVING).await
}

/// A cluster that is below the previous level here has yet to be bootstrapped, which sets its level.
async fn rise(node: &Node, level: u32) -> Result<(), JobError> {
    if level < PREVIOUS_LEVEL || !has_been_converted(&*node.store().view()) {
        return Ok(());
    }
    // In this order, the conversion sees the last write of the previous release.
    let supported = if node.is_leader() { node.store().available_format_upgrade().await } else { None };
    conversions::convert_records(node, "connections", connections::find, connections::convert_again).await?;
    raise_level(node, level, supported.unwrap_or(level)).await
}

async fn raise_level(node: &Node, from: u32, to: u32) -> Result<(), JobError> {
    if from < to {
        node.run_internal("format-level", RaiseLevel(to)).await??;
        tracing::info!(level = to, "raised the format level");
    }
    Ok(())
}
