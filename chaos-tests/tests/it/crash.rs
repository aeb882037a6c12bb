//! Node crashes and shutdowns.

use tessera_chaos_tests::scenario::slow_election::ElectionLength;
use tessera_chaos_tests::scenario::{
    all_killed, failover_time, idempotent_retries, killed_while_writing, quorum_loss, replication_panic,
    rolling_restart, slow_election, sms_delivery, unwritten_entry,
};

scenarios! {
    #[ignore = "chaos: kills or stops real nodes"]
    nothing_acknowledged_is_lost_when_all_nodes_die_at_once: all_killed::run();
    #[ignore = "chaos: kills or stops real nodes"]
    leader_crash_with_unwritten_entry_causes_no_divergence: unwritten_entry::run();
    #[ignore = "chaos: kills or stops real nodes"]
    node_exits_when_replication_panics: replication_panic::run();
    #[ignore = "chaos: kills or stops real nodes"]
    without_a_majority_the_answer_is_503_and_never_false: quorum_loss::run();
    #[ignore = "chaos: kills or stops real nodes"]
    rolling_upgrade_causes_no_failed_logins: rolling_restart::run_rolling_upgrade();
}

mod long {
    use super::*;

    scenarios! {
        #[ignore = "long: kills or stops real nodes"]
        logins_continue_after_the_leader_is_killed: failover_time::run();
        #[ignore = "long: kills or stops real nodes"]
        node_killed_while_writing_recovers: killed_while_writing::run();
        #[ignore = "long: kills or stops real nodes"]
        nodes_stay_ready_during_a_short_election: slow_election::run(ElectionLength::WithinCommitTimeout);
        #[ignore = "long: kills or stops real nodes"]
        nodes_are_not_ready_during_a_long_election: slow_election::run(ElectionLength::BeyondCommitTimeout);
        #[ignore = "long: kills or stops real nodes"]
        idempotent_retries_succeed_across_leader_kills: idempotent_retries::run();
        #[ignore = "long: kills or stops real nodes"]
        a_message_outlives_the_node_that_was_about_to_send_it: sms_delivery::run();
        #[ignore = "long: kills or stops real nodes"]
        rolling_restart_causes_no_failed_logins: rolling_restart::run();
    }
}
