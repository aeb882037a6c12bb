//! Measures the computation in a login, on one thread and without I/O, and prints Markdown tables.
//!
//! `cargo bench` runs all groups, and `cargo bench GROUP` runs one.
#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::indexing_slicing,
    clippy::float_arithmetic,
    reason = "benchmarks print their results and panic on failure"
)]

mod apply;
mod decide;
mod fixture;
mod policies;
mod reference;
mod search;
mod timing;

/// The server's allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const GROUPS: [(&str, fn()); 4] =
    [("search", search::run), ("decide", decide::run), ("apply", apply::run), ("policies", policies::run)];

fn main() {
    let selected: Vec<String> = std::env::args().skip(1).filter(|word| !word.starts_with('-')).collect();
    let names = GROUPS.map(|(name, _)| name);
    for name in &selected {
        assert!(names.contains(&name.as_str()), "unknown group {name}; expected one of {names:?}");
    }
    for (name, run) in GROUPS {
        if selected.is_empty() || selected.iter().any(|word| word == name) {
            run();
            println!();
        }
    }
}
