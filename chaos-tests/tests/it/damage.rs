//! Data directory corruption.

use tessera_chaos_tests::scenario::damaged_directory::{self, LogPart};
use tessera_chaos_tests::scenario::rolled_back;

#[test]
#[ignore = "chaos: corrupts the files of real nodes"]
fn node_with_corrupt_log_refuses_to_start_and_is_replaced() -> Result<(), crate::Failure> {
    crate::check(damaged_directory::run(LogPart::Middle))
}

#[test]
#[ignore = "chaos: corrupts the files of real nodes"]
fn node_with_corrupt_log_tail_refuses_to_start_and_is_replaced() -> Result<(), crate::Failure> {
    crate::check(damaged_directory::run(LogPart::Tail))
}

#[test]
#[ignore = "chaos: corrupts the files of real nodes"]
fn invariants_detect_a_rolled_back_data_directory() -> Result<(), crate::Failure> {
    crate::check(rolled_back::run())
}
