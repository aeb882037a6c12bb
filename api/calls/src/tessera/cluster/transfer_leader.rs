//! `POST /cluster/transfer`: leadership transfer.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::cluster::{node_param, transfer_leadership};

use super::NODE;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "LeaderTransfer")]
struct Leader {
    leader: u64,
    /// Duration of the transfer, excluding the preliminary checks.
    milliseconds: u64,
}

pub(crate) const TRANSFER: Doc = Doc::new("Transfers leadership to a member.", &[value::<Leader>()])
    .with_params(&[&[NODE]])
    .notes("Returns once the member is the leader. The call is safe to repeat.");

pub(crate) async fn transfer(call: Call) -> Result<Reply, Failure> {
    let node = node_param(&call)?;
    let elapsed = transfer_leadership(&call, node).await?;
    let milliseconds = u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX);
    Ok(reply::value(Leader { leader: node, milliseconds }))
}
