//! Budgets for the costs of a login that are the same in every run. `benches/cost.py` measures the others.
#![expect(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "tests panic on failure")]

mod budgets;
#[expect(dead_code, reason = "shared with the benchmarks")]
#[path = "../../src/fixture.rs"]
mod fixture;
#[expect(dead_code, reason = "shared with the benchmarks")]
#[path = "../../src/reference.rs"]
mod reference;
mod vpn;
