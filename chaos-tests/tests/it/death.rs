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
fn logins_go_on_after_the_leader_was_killed() -> Result<(), crate::Failure> {
    crate::check(leader_gap::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn a_node_killed_while_it_writes_opens_again() -> Result<(), crate::Failure> {
    crate::check(killed_while_writing::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn a_leader_that_has_sent_more_than_it_wrote_does_not_lead_on() -> Result<(), crate::Failure> {
    crate::check(sent_ahead::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn a_node_ends_when_its_replication_has_panicked() -> Result<(), crate::Failure> {
    crate::check(panicked::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn without_a_majority_the_answer_is_503_and_never_false() -> Result<(), crate::Failure> {
    crate::check(no_majority::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn nodes_stay_ready_while_a_login_can_wait_for_their_election() -> Result<(), crate::Failure> {
    crate::check(slow_election::run(Election::WithinCommitTimeout))
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn nodes_are_not_ready_when_their_election_takes_longer() -> Result<(), crate::Failure> {
    crate::check(slow_election::run(Election::BeyondCommitTimeout))
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn who_repeats_a_login_under_its_key_gets_in_whatever_dies() -> Result<(), crate::Failure> {
    crate::check(insistent::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn a_message_outlives_the_node_that_was_about_to_send_it() -> Result<(), crate::Failure> {
    crate::check(messages::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn nobody_notices_a_rolling_restart() -> Result<(), crate::Failure> {
    crate::check(rolling_restart::run())
}

#[test]
#[ignore = "chaos: kills or stops real nodes"]
fn nobody_notices_a_rolling_upgrade() -> Result<(), crate::Failure> {
    crate::check(rolling_restart::run_upgrading())
}
