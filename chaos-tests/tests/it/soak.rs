//! Clusters in which some nodes run the latest release.

use tessera_chaos_tests::environment::released_binary;
use tessera_chaos_tests::scenario::{mixed_versions, upgrade};

scenarios! {
    #[ignore = "soak: needs the binary of the latest release"]
    both_versions_send_snapshots_and_no_login_fails: async { upgrade::run(&released_binary()?).await };
    #[ignore = "soak: needs the binary of the latest release"]
    three_nodes_of_two_versions_survive_faults_and_a_rollback:
        async { mixed_versions::run(&released_binary()?, 3).await };
    #[ignore = "soak: needs the binary of the latest release"]
    five_nodes_of_two_versions_survive_faults_and_a_rollback:
        async { mixed_versions::run(&released_binary()?, 5).await };
}
