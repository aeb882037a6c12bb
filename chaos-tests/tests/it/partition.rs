//! Network partitions and slow links.

use tessera_chaos_tests::cluster::Options;
use tessera_chaos_tests::scenario::{cut_off, readiness, slow_links};

#[test]
fn a_majority_without_its_leader_serves_again() -> Result<(), crate::Failure> {
    crate::check(cut_off::run(&Options { wan_timing: true, ..Options::default() }))
}

/// Prints the figures of `docs/reliability.md`.
#[test]
#[ignore = "chaos: partitions with the default timing"]
fn a_majority_serves_again_with_the_default_timing() -> Result<(), crate::Failure> {
    crate::check(cut_off::run(&Options { default_commit_timeout: true, ..Options::default() }))
}

#[test]
#[ignore = "chaos: partitions five nodes"]
fn nodes_in_a_minority_become_unready() -> Result<(), crate::Failure> {
    crate::check(readiness::minority())
}

#[test]
#[ignore = "chaos: throttles and delays real nodes"]
fn replication_works_over_slow_links() -> Result<(), crate::Failure> {
    crate::check(slow_links::run())
}
