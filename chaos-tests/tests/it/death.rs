//! Node crashes and shutdowns.

use tessera_chaos_tests::scenario::slow_election::Election;
use tessera_chaos_tests::scenario::{
    all_killed, insistent, killed_while_writing, leader_gap, messages, no_majority, panicked,
    rolling_restart, sent_ahead, slow_election,
};

#[test]
fn nothing_acknowledged_is_lost_when_all_nodes_die_at_once() -> Result<(), crate::Failure> {
    crate::check(all_killed::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn logins_continue_after_the_leader_is_killed() -> Result<(), crate::Failure> {
    crate::check(leader_gap::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn node_killed_while_writing_recovers() -> Result<(), crate::Failure> {
    crate::check(killed_while_writing::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn leader_crash_with_unwritten_entry_causes_no_divergence() -> Result<(), crate::Failure> {
    crate::check(sent_ahead::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn node_exits_when_replication_panics() -> Result<(), crate::Failure> {
    crate::check(panicked::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn without_a_majority_the_answer_is_503_and_never_false() -> Result<(), crate::Failure> {
    crate::check(no_majority::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn nodes_stay_ready_during_a_short_election() -> Result<(), crate::Failure> {
    crate::check(slow_election::run(Election::WithinCommitTimeout))
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn nodes_are_not_ready_during_a_long_election() -> Result<(), crate::Failure> {
    crate::check(slow_election::run(Election::BeyondCommitTimeout))
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn idempotent_retries_succeed_across_leader_kills() -> Result<(), crate::Failure> {
    crate::check(insistent::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn a_message_outlives_the_node_that_was_about_to_send_it() -> Result<(), crate::Failure> {
    crate::check(messages::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn rolling_restart_causes_no_failed_logins() -> Result<(), crate::Failure> {
    crate::check(rolling_restart::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn rolling_upgrade_causes_no_failed_logins() -> Result<(), crate::Failure> {
    crate::check(rolling_restart::run_upgrading())
}
