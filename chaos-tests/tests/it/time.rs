//! Clock skew.

use tessera_chaos_tests::scenario::wrong_clocks;

#[test]
#[ignore = "chaos: wrong clocks, for over a minute"]
fn a_wrong_clock_changes_nothing_wherever_it_is() -> Result<(), crate::Failure> {
    crate::check(wrong_clocks::run())
}

#[test]
#[ignore = "chaos: restarts real nodes with wrong clocks"]
fn one_wrong_clock_at_a_cold_start_rejects_nobody() -> Result<(), crate::Failure> {
    crate::check(wrong_clocks::cold_start())
}
