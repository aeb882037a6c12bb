//! Clock skew.

use tessera_chaos_tests::scenario::wrong_clocks;

#[test]
#[ignore = "chaos: wrong clocks, for over a minute"]
fn one_wrong_clock_has_no_effect() -> Result<(), crate::Failure> {
    crate::check(wrong_clocks::run())
}

#[test]
#[ignore = "chaos: restarts real nodes with wrong clocks"]
fn one_wrong_clock_at_cold_start_rejects_no_logins() -> Result<(), crate::Failure> {
    crate::check(wrong_clocks::cold_start())
}
