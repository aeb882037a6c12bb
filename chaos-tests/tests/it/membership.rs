//! Membership changes.

use tessera_chaos_tests::scenario::{membership, zones};

#[test]
#[ignore = "chaos: adds and removes real nodes"]
fn a_cluster_grows_and_shrinks_under_load() -> Result<(), crate::Failure> {
    crate::check(membership::run())
}

#[test]
#[ignore = "chaos: restarts real nodes"]
fn leadership_moves_to_the_preferred_zone() -> Result<(), crate::Failure> {
    crate::check(zones::run())
}
