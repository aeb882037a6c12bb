//! Nodes or their disks are frozen.

use tessera_chaos_tests::scenario::{frozen_follower, leader_killed, readiness};

#[test]
#[ignore = "chaos: freezes real nodes"]
fn frozen_follower_does_not_disrupt_the_cluster() -> Result<(), crate::Failure> {
    crate::check(frozen_follower::run())
}

#[test]
#[ignore = "chaos: freezes real nodes"]
fn resumed_leader_accepts_no_replays() -> Result<(), crate::Failure> {
    crate::check(leader_killed::run_freezing())
}

#[test]
#[ignore = "chaos: stalls the disks of real nodes"]
fn node_with_hung_disk_is_reported_as_not_ready() -> Result<(), crate::Failure> {
    crate::check(readiness::hung_disk())
}
