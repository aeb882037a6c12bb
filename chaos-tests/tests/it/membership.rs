//! Membership changes.

use tessera_chaos_tests::scenario::{membership, zones};

scenarios! {
    #[ignore = "chaos: adds and removes real nodes"]
    a_cluster_grows_and_shrinks_under_load: membership::run();
}

mod long {
    use super::*;

    scenarios! {
        #[ignore = "long: restarts real nodes"]
        leadership_moves_to_the_preferred_zone: zones::run();
    }
}
