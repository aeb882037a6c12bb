//! Frozen nodes and hung disks.

use tessera_chaos_tests::scenario::hiccups::{self, Hiccup};
use tessera_chaos_tests::scenario::{frozen_follower, leader_killed, readiness};

mod long {
    use super::*;

    scenarios! {
        #[ignore = "long: freezes real nodes"]
        frozen_follower_does_not_disrupt_the_cluster: frozen_follower::run();
        #[ignore = "long: freezes real nodes"]
        resumed_leader_accepts_no_replays: leader_killed::run_with_frozen_leaders();
        #[ignore = "long: stalls the disks of real nodes"]
        node_with_hung_disk_is_reported_as_not_ready: readiness::hung_disk();
        #[ignore = "long: stalls the disks of real nodes"]
        stalling_disks_cause_no_elections: hiccups::run(Hiccup::StallingDisks);
        #[ignore = "long: freezes real nodes"]
        a_paused_host_causes_no_elections: hiccups::run(Hiccup::PausedHost);
    }
}
