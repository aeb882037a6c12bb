//! The sources that are blocked for password spraying. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Text, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::audit::search::timestamp;
use tessera_core::decide::protection::spraying::UNBLOCK_ACTION;
use tessera_core::decide::system::blocked_sources::{ListBlockedSources, UnblockSource};
use tessera_proto as proto;

pub(crate) const LIST: Doc = Doc::new(
    "Lists the sources that are blocked for password spraying.",
    &[value::<proto::BlockedSources>()],
);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let list = call.run(ListBlockedSources).await?;
    let sources = list.iter().map(|(source, block)| proto::BlockedSource {
        source: source.to_string(),
        users: block.users,
        blocked_at: timestamp(block.blocked_at),
        blocked_until: timestamp(block.expires_at),
    });
    Ok(reply::value(proto::BlockedSources { enabled: true, sources: sources.collect() }))
}

pub(crate) const UNBLOCK: Doc = Doc::new("Lifts the block on a source.", &[value::<bool>()])
    .notes("Returns `false` if the source is not blocked. The audit action is `protection/unblock`.")
    .with_params(&[&[required("source", Text, "a source as listed, or any address in it")]]);

pub(crate) async fn unblock(call: Call) -> Result<Reply, Failure> {
    let request = UnblockSource { source: call.params.get_owned("source") };
    Ok(reply::value(call.run_as_action(UNBLOCK_ACTION, request).await?))
}
