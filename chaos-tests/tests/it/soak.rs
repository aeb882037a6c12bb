//! Clusters in which some nodes run the latest release.

use tessera_chaos_tests::environment::released_binary;
use tessera_chaos_tests::scenario::upgrade;

scenarios! {
    #[ignore = "soak: needs the binary of the latest release"]
    both_versions_send_snapshots_and_no_login_fails: async { upgrade::run(&released_binary()?).await };
}
