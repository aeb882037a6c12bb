//! Tests that the replicated time is rewound if it is in the future.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tessera_core::state::StateRead;
use tessera_core::state::txn::Txn;
use tessera_core::time::UnixMillis;
use tessera_raft::format::format_level::{FIRST_LEVEL, FORMAT_LEVEL};
use tessera_raft::recovery::backup_archive::{self, ArchiveReader};

use crate::{
    format_levels::raise_format_level,
    support::{TestCluster, assert_committed, set, wait_until},
};

const DAY: u64 = 86_400_000;

fn now() -> u64 {
    u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis()).unwrap()
}

/// A backup from a cluster with fast clocks leaves the state's time in the future. The leader rewinds it only once the
/// format level allows that command.
#[tokio::test(flavor = "multi_thread")]
async fn future_state_time_is_rewound() {
    let first = TestCluster::bootstrap_at_level(1, FIRST_LEVEL, |_| {}).await;
    let state = first.get(1).barrier().await.unwrap();
    let header =
        backup_archive::header(&state, "9a0d7f3c-1111-4222-8333-444455556666", 1, UnixMillis(5), Vec::new());
    let mut bytes = Vec::new();
    backup_archive::write(&state, &header, &mut bytes).unwrap();
    drop(first);

    let mut nodes = TestCluster::new(|config| {
        config.format_level = 2;
        config.clock_grace_period = Duration::ZERO;
    });
    let target = nodes.restore_target().await;
    let ahead = Txn { now: UnixMillis(now() + DAY), ..set("a", 1) };
    target.restore(ArchiveReader::open(bytes.as_slice()).unwrap(), |_| Ok(ahead)).unwrap();

    let store = nodes.start(1).await;
    nodes.leader().await;
    assert_committed(store.commit(set("a", 2)).await);
    assert!(store.now().0 > now() + DAY / 2, "the time must stay ahead below that level");
    assert!(store.time_ahead_ms() > DAY / 2);
    drop(store);
    nodes.kill(1).await;

    let restarted_at = now();
    let mut config = nodes.config(1);
    config.format_level = FORMAT_LEVEL;
    let store = nodes.start_with(1, config).await;
    nodes.leader().await;
    assert_committed(store.commit(raise_format_level(&store.view(), FORMAT_LEVEL)).await);
    wait_until("the state's time is rewound", || store.time_ahead_ms() == 0).await;
    let time = StateRead::time(&*store.view()).0;
    assert!((restarted_at - 60_000..now() + 60_000).contains(&time), "{time}");
    wait_until("time has passed", || store.now().0 > time).await;
    assert_committed(store.commit(set("a", 3)).await);
    assert!(StateRead::time(&*store.view()).0 > time, "time must advance after the rewind");
}
