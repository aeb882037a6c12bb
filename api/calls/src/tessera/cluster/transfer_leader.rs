//! `POST /cluster/transfer`: leadership transfer.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_ops::cluster::transfer_leadership;
use tessera_proto as proto;

pub(crate) async fn transfer(
    call: Call,
    request: proto::TransferLeadership,
) -> Result<proto::LeaderTransfer, Failure> {
    let elapsed = transfer_leadership(&call, request.node).await?;
    let milliseconds = u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX);
    Ok(proto::LeaderTransfer { leader: request.node, milliseconds })
}
