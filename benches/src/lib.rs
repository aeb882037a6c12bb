//! The sizes of the benchmarks in `benches/`, which run nodes in-process.

use std::str::FromStr;

/// Returns `full` under `cargo bench`, and `brief` under `cargo test`, which only checks that a benchmark works.
pub fn full_or_brief<T>(full: T, brief: T) -> T {
    if std::env::args().any(|word| word == "--bench") { full } else { brief }
}

/// Like [`full_or_brief`], unless the environment variable gives a size.
pub fn size<T: FromStr>(variable: &str, full: T, brief: T) -> Result<T, T::Err> {
    std::env::var(variable).map_or_else(|_| Ok(full_or_brief(full, brief)), |text| text.parse())
}
