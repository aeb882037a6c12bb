//! Examples of the records for familiar networks and blocked sources.

use std::sync::Arc;

use tessera_core::record::{
    FamiliarNetworksV1, LoginNetwork, Record, SourceBlockV1, SourceFailuresV1, UnfamiliarFailuresV1,
    WatchedSourceV1,
};
use tessera_core::time::UnixMillis;

pub(super) fn familiar_networks() -> Record {
    let networks = [LoginNetwork::V4([192, 0, 2]), LoginNetwork::V6([6; 7]), LoginNetwork::Name("pc".into())];
    Record::FamiliarNetworks(Arc::new(FamiliarNetworksV1 {
        networks: networks.map(|network| (network, UnixMillis(300))).into(),
    }))
}

pub(super) fn unfamiliar_failures() -> Record {
    Record::UnfamiliarFailures(Arc::new(UnfamiliarFailuresV1 {
        total: 13,
        fail_count: 10,
        lock_count: 2,
        locked_until: Some(UnixMillis(200)),
        recent: vec![LoginNetwork::V4([192, 0, 2])],
        expires_at: Some(UnixMillis(300)),
    }))
}

pub(super) fn source_failures() -> Record {
    let source = |address| WatchedSourceV1 { address, users: vec![([7; 4], UnixMillis(200))] };
    let sources = vec![source([192, 0, 2, 1].into()), source([6_u8; 16].into())];
    Record::SourceFailures(Arc::new(SourceFailuresV1 { sources, expires_at: UnixMillis(300) }))
}

pub(super) const fn source_block() -> Record {
    Record::SourceBlock(SourceBlockV1 { users: 20, blocked_at: UnixMillis(200), expires_at: UnixMillis(300) })
}
