//! Network partitions and slow links.

use tessera_chaos_tests::cluster::Options;
use tessera_chaos_tests::scenario::{leader_partition, readiness, slow_links};

mod long {
    use super::*;

    scenarios! {
        #[ignore = "long: partitions real nodes"]
        a_majority_without_its_leader_serves_again:
            leader_partition::run(&Options { wan_timing: true, ..Options::default() });
        /// Prints the measurements described in `docs/reference/performance.md`.
        #[ignore = "long: partitions with the default timing"]
        a_majority_serves_again_with_the_default_timing:
            leader_partition::run(&Options::default());
        #[ignore = "long: partitions five nodes"]
        nodes_in_a_minority_become_unready: readiness::minority_scenario();
        #[ignore = "long: throttles and delays real nodes"]
        replication_works_over_slow_links: slow_links::run();
    }
}
