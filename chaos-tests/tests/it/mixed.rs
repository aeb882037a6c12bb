//! All faults combined, for a configurable duration.

use tessera_chaos_tests::scenario::mixed;

#[test]
#[ignore = "chaos: every kind of fault, for over a minute"]
fn nothing_is_lost_or_accepted_twice_whatever_breaks() -> Result<(), crate::Failure> {
    crate::check(mixed::run())
}
