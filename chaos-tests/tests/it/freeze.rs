//! Nodes or their disks are frozen.

use tessera_chaos_tests::scenario::{frozen_follower, leader_killed, readiness};

#[test]
#[ignore = "chaos: freezes real nodes"]
fn a_frozen_follower_disturbs_nobody() -> Result<(), crate::Failure> {
    crate::check(frozen_follower::run())
}

#[test]
#[ignore = "chaos: freezes real nodes"]
fn a_leader_that_was_frozen_accepts_nothing_again() -> Result<(), crate::Failure> {
    crate::check(leader_killed::run_freezing())
}

#[test]
#[ignore = "chaos: stalls the disks of real nodes"]
fn a_node_whose_disk_hangs_is_not_ready_and_does_not_count() -> Result<(), crate::Failure> {
    crate::check(readiness::hung_disk())
}
