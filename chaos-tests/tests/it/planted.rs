//! Checks that the harness detects planted defects.

use tessera_chaos_tests::scenario::planted::{self, Planted};

#[test]
#[ignore = "chaos: tests the harness on real nodes"]
fn detects_skipped_revision_check() -> Result<(), crate::Failure> {
    crate::check(planted::skipped_revision_check(Planted::Yes))
}

#[test]
#[ignore = "chaos: tests the harness on real nodes"]
fn no_violations_with_the_revision_check() -> Result<(), crate::Failure> {
    crate::check(planted::skipped_revision_check(Planted::No))
}

#[test]
#[ignore = "chaos: tests the harness on real nodes"]
fn detects_acknowledgement_before_flush() -> Result<(), crate::Failure> {
    crate::check(planted::reported_before_flush(Planted::Yes))
}

#[test]
#[ignore = "chaos: tests the harness on real nodes"]
fn no_violations_when_acknowledging_after_flush() -> Result<(), crate::Failure> {
    crate::check(planted::reported_before_flush(Planted::No))
}

#[test]
#[ignore = "chaos: tests the harness on real nodes"]
fn detects_dropped_reply_table() -> Result<(), crate::Failure> {
    crate::check(planted::dropped_reply_table(Planted::Yes))
}

#[test]
#[ignore = "chaos: tests the harness on real nodes"]
fn no_violations_with_the_reply_table() -> Result<(), crate::Failure> {
    crate::check(planted::dropped_reply_table(Planted::No))
}
