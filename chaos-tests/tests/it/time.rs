//! Tests the cluster's behavior under clock skew.

use tessera_chaos_tests::scenario::clock_skew;

mod long {
    use super::*;

    scenarios! {
        #[ignore = "long: wrong clocks, for over a minute"]
        one_wrong_clock_has_no_effect: clock_skew::run();
        #[ignore = "long: restarts real nodes with wrong clocks"]
        one_wrong_clock_at_cold_start_rejects_no_logins: clock_skew::cold_start();
    }
}
