//! The sources that are blocked for password spraying. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::audit::search::timestamp;
use tessera_core::decide::protection::spraying::UNBLOCK_ACTION;
use tessera_core::decide::system::blocked_sources::ListBlockedSources;
use tessera_proto as proto;

pub(crate) async fn list(call: Call, _: proto::ListBlockedSources) -> Result<proto::BlockedSources, Failure> {
    let list = call.run(ListBlockedSources).await?;
    let sources = list.iter().map(|(source, block)| proto::BlockedSource {
        source: source.to_string(),
        users: block.users,
        blocked_at: timestamp(block.blocked_at),
        blocked_until: timestamp(block.expires_at),
    });
    Ok(proto::BlockedSources { enabled: true, sources: sources.collect() })
}

pub(crate) async fn unblock(call: Call, request: proto::UnblockSource) -> Result<bool, Failure> {
    call.run_as_action(UNBLOCK_ACTION, request).await
}
