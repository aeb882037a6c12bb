//! Handles cluster key rotation.

use std::collections::BTreeSet;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::cluster::rotate_key;
use tessera_core::secret::KeyId;
use tessera_node::KeyStatus;
use tessera_texts::{msg, say};

use super::view::{ClusterKeysPage, RotationStep};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::form_problem;
use crate::layout::Section;

/// `GET /manage/cluster/keys`.
pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    render_page(&call, None).await
}

/// `POST /manage/cluster/keys/rotate`: activates a key that all nodes already have.
pub(crate) async fn rotate(call: Call) -> Result<Reply, Failure> {
    let call = call.audited_as("cluster/keys/rotate");
    match rotate_key(&call, call.params.number("key")?).await {
        Ok((_, KeyId(key))) => {
            let target = say!(call.page_request.language, cluster_key_key_label, key);
            Ok(Flash::new("switch", &target).redirect_to(&call, "/manage/cluster/keys"))
        }
        Err(failure) => render_page(&call, Some(&form_problem(&call, failure)?)).await,
    }
}

async fn render_page(call: &Call, problem: Option<&str>) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Cluster).await?;
    let status = call.shared.node.key_status().await?;
    let content = ClusterKeysPage { status: &status, next: next_step(&status), problem, csrf: &ctx.csrf };
    let title = ctx.language.say(msg::cluster_cluster_key);
    Ok(ctx.page_with_flash(call, title, &content.render(ctx.language)))
}

fn next_step(status: &KeyStatus) -> RotationStep {
    let stale = status.stale_count();
    if stale > 0 {
        return RotationStep::Wait(stale);
    }
    let node_keys = || status.nodes.values().flatten().flatten();
    let current = status.current.unwrap_or(KeyId(0));
    if let Some((newest, check)) = node_keys().filter(|(key, _)| *key > current).max() {
        let is_missing = |keys: &Vec<(KeyId, String)>| {
            !keys.iter().any(|node_keys| (node_keys.0, &node_keys.1) == (*newest, check))
        };
        let nodes = status.nodes.iter();
        let missing: Vec<u64> = nodes
            .clone()
            .filter(|(_, keys)| keys.as_ref().is_some_and(is_missing))
            .map(|(node, _)| *node)
            .collect();
        let unreachable: Vec<u64> = nodes.filter(|(_, keys)| keys.is_none()).map(|(node, _)| *node).collect();
        return match missing.is_empty() && unreachable.is_empty() {
            true => RotationStep::Switch(newest.0),
            false => RotationStep::Copy { key: newest.0, nodes_missing_key: missing, unreachable },
        };
    }
    let required: BTreeSet<KeyId> = status.usage.required_keys().collect();
    match node_keys().map(|(key, _)| *key).filter(|key| *key < current && !required.contains(key)).min() {
        Some(old_key) => RotationStep::Remove(old_key.0),
        None => RotationStep::Add,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use tessera_core::decide::cluster::key_rotation::ClusterKeyUsage;

    use super::*;

    /// Returns the next step, given the active key and each node's keys (`None` if unreachable).
    fn step(current: u32, sealed: &[(u32, u64)], nodes: &[Option<&[(u32, &str)]>]) -> RotationStep {
        let keys = |keys: &[(u32, &str)]| {
            keys.iter().map(|(key, check)| (KeyId(*key), (*check).to_owned())).collect()
        };
        let nodes = (1..).zip(nodes.iter().map(|node| node.map(keys)));
        let sealed: BTreeMap<KeyId, u64> = sealed.iter().map(|(key, count)| (KeyId(*key), *count)).collect();
        let usage = ClusterKeyUsage { sealed, ..ClusterKeyUsage::default() };
        next_step(&KeyStatus { current: Some(KeyId(current)), usage, nodes: nodes.collect() })
    }

    #[test]
    fn next_step_depends_on_key_distribution() {
        let (old, both): (&[_], &[_]) = (&[(1, "a")], &[(1, "a"), (2, "b")]);
        let copy = |missing: &[u64], unreachable: &[u64]| RotationStep::Copy {
            key: 2,
            nodes_missing_key: missing.to_vec(),
            unreachable: unreachable.to_vec(),
        };
        assert_eq!(step(1, &[(1, 5)], &[Some(old), Some(old)]), RotationStep::Add);
        assert_eq!(step(1, &[(1, 5)], &[Some(both), Some(old), None]), copy(&[2], &[3]));
        assert_eq!(step(1, &[(1, 5)], &[Some(both), Some(&[(1, "a"), (2, "c")])]), copy(&[1], &[]));
        assert_eq!(step(1, &[(1, 5)], &[Some(both), Some(both)]), RotationStep::Switch(2));
        assert_eq!(step(2, &[(1, 3), (2, 2)], &[Some(both), Some(both)]), RotationStep::Wait(3));
        assert_eq!(step(2, &[(2, 5)], &[Some(both), Some(both)]), RotationStep::Remove(1));
        assert_eq!(step(2, &[(2, 5)], &[Some(&[(2, "b")])]), RotationStep::Add);
    }
}
