//! No OTP is accepted twice.

use tessera_chaos_tests::scenario::{concurrent_replay, leader_killed, push_logins};

scenarios! {
    #[ignore = "chaos: sends simultaneous logins to real nodes"]
    the_same_otp_at_all_nodes_at_once_is_accepted_once: concurrent_replay::run(200);
}

mod long {
    use super::*;

    scenarios! {
        #[ignore = "long: sends thousands of logins to real nodes"]
        a_thousand_otps_at_all_nodes_at_once_are_accepted_once: concurrent_replay::run(1_000);
        #[ignore = "long: kills real nodes"]
        the_same_otp_is_accepted_once_while_leaders_are_killed: leader_killed::run();
        #[ignore = "long: kills real nodes"]
        concurrent_push_confirmations_allow_one_login: push_logins::run();
    }
}
