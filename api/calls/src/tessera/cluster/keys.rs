//! `GET /cluster/keys` and `POST /cluster/keys/rotate`: the cluster keys, for administrators.

use std::collections::{BTreeMap, BTreeSet};

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_ops::cluster::{known_keys, rotate_key};
use tessera_core::secret::KeyId;
use tessera_node::KeyStatus;
use tessera_proto as proto;

pub(crate) async fn status(call: Call, _: proto::GetKeyStatus) -> Result<proto::KeyStatus, Failure> {
    Ok(render(&call.shared.node.key_status().await?))
}

/// Switches to a key that all nodes hold. The leader then re-encrypts existing secrets; [`status`] shows the progress.
/// Idempotent.
pub(crate) async fn rotate(call: Call, request: proto::RotateKey) -> Result<proto::KeySwitch, Failure> {
    let (from, to) = rotate_key(&call, request.key).await?;
    Ok(proto::KeySwitch { from: from.0, to: to.0 })
}

fn render(status: &KeyStatus) -> proto::KeyStatus {
    let check_values: BTreeMap<KeyId, &str> =
        status.nodes.values().flatten().flatten().map(|(id, check)| (*id, check.as_str())).collect();
    let key_usage = &status.usage;
    let required: BTreeSet<KeyId> = key_usage.required_keys().chain(status.current).collect();
    let key = |id: &KeyId| proto::KeyState {
        id: id.0,
        check: check_values.get(id).copied().unwrap_or_default().to_owned(),
        sealed: key_usage.sealed.get(id).copied().unwrap_or_default(),
        pins: key_usage.pin_counts_by_key.get(id).copied().unwrap_or_default(),
        pin_key_stored: key_usage.pin_keys.contains(id),
        needed: required.contains(id),
    };
    let node_keys = |(id, keys): (&u64, &Option<Vec<(KeyId, String)>>)| proto::KeyHolder {
        id: *id,
        reachable: keys.is_some(),
        keys: keys.iter().flatten().map(|(id, _)| id.0).collect(),
    };
    proto::KeyStatus {
        current: status.current.map(|id| id.0),
        stale: status.stale_count(),
        keys: known_keys(status).iter().map(key).collect(),
        nodes: status.nodes.iter().map(node_keys).collect(),
    }
}
