//! `GET /cluster/keys` and `POST /cluster/keys/rotate`: the cluster keys, for administrators.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Number, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Members, Reply};
use tessera_api_ops::cluster::{known_keys, rotate_key};
use tessera_core::secret::KeyId;
use tessera_node::KeyStatus;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ClusterKeyStatus")]
struct Status {
    /// The key used to encrypt secrets.
    current: Option<u32>,
    /// The number of secrets still encrypted with another key.
    stale: u64,
    keys: Vec<Key>,
    nodes: Vec<NodeKeys>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ClusterKey")]
struct Key {
    id: u32,
    /// The key check value. Empty if no reachable node holds the key.
    check: String,
    sealed: u64,
    pins: u64,
    /// Whether the derived PIN hashing key is stored separately, so that PINs can be verified without this key.
    pin_key_stored: bool,
    /// Whether the key must stay in the key files.
    needed: bool,
}

#[derive(Serialize, JsonSchema)]
struct NodeKeys {
    id: u64,
    reachable: bool,
    keys: Vec<u32>,
}

pub(crate) const STATUS: Doc = Doc::new("Lists the cluster keys and their usage.", &[value::<Status>()]);

pub(crate) async fn status(call: Call) -> Result<Reply, Failure> {
    Ok(reply::value(render(&call.shared.node.key_status().await?)))
}

pub(crate) const ROTATE: Doc = Doc::new("Rotates to a new cluster key.", &[value::<Members<u32>>()])
    .with_params(&[&[optional("key", Number, "key ID; defaults to this node's newest key")]])
    .notes(
        "All members must be reachable and have the key. Poll `/cluster/keys` until `stale`, the number \
         of secrets under other keys, is 0. The call is safe to repeat.",
    );

/// Switches to a key that all nodes hold. The leader then re-encrypts existing secrets; [`status`] shows the progress.
/// Idempotent.
pub(crate) async fn rotate(call: Call) -> Result<Reply, Failure> {
    let (from, to) = rotate_key(&call).await?;
    let members = [("from".to_owned(), from.0), ("to".to_owned(), to.0)];
    Ok(reply::value(Members(members.into())))
}

fn render(status: &KeyStatus) -> Status {
    let check_values: BTreeMap<KeyId, &str> =
        status.nodes.values().flatten().flatten().map(|(id, check)| (*id, check.as_str())).collect();
    let key_usage = &status.usage;
    let required: BTreeSet<KeyId> = key_usage.required_keys().chain(status.current).collect();
    let key = |id: &KeyId| Key {
        id: id.0,
        check: check_values.get(id).copied().unwrap_or_default().to_owned(),
        sealed: key_usage.sealed.get(id).copied().unwrap_or_default(),
        pins: key_usage.pin_counts_by_key.get(id).copied().unwrap_or_default(),
        pin_key_stored: key_usage.pin_keys.contains(id),
        needed: required.contains(id),
    };
    let node_keys = |(id, keys): (&u64, &Option<Vec<(KeyId, String)>>)| NodeKeys {
        id: *id,
        reachable: keys.is_some(),
        keys: keys.iter().flatten().map(|(id, _)| id.0).collect(),
    };
    Status {
        current: status.current.map(|id| id.0),
        stale: status.stale_count(),
        keys: known_keys(status).iter().map(key).collect(),
        nodes: status.nodes.iter().map(node_keys).collect(),
    }
}
