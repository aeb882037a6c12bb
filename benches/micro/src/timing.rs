//! Times functions in alternating batches, so that changing load on the machine affects them equally.
//!
//! Criterion finishes one function before it starts the next, which distorts ratios on a shared machine.

use std::time::Instant;

const BATCH_MICROSECONDS: f64 = 2000.0;

/// Returns true under `cargo bench`. `cargo test` only checks that the benchmarks work.
pub(crate) fn is_full_run() -> bool {
    std::env::args().any(|word| word == "--bench")
}

pub(crate) fn rounds() -> u32 {
    if is_full_run() { 101 } else { 1 }
}

pub(crate) fn microseconds(work: impl FnOnce()) -> f64 {
    let start = Instant::now();
    work();
    start.elapsed().as_secs_f64() * 1e6
}

pub(crate) fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

fn time_batch(work: impl Fn(), calls: u32) -> f64 {
    microseconds(|| (0..calls).for_each(|_| work()))
}

/// Returns the median time of one call of each function, in microseconds.
pub(crate) fn measure<const N: usize>(functions: [impl Fn(); N]) -> [f64; N] {
    let mut batches = functions.map(|work| {
        let mut calls = 1;
        // The faster of two batches counts, because an interrupted batch would end the calibration early.
        while time_batch(&work, calls).min(time_batch(&work, calls)) < BATCH_MICROSECONDS {
            calls *= 2;
        }
        (work, calls, Vec::new())
    });
    for _ in 0..rounds() {
        for (work, calls, times) in &mut batches {
            times.push(time_batch(&*work, *calls) / f64::from(*calls));
        }
    }
    batches.map(|(_, _, times)| median(times))
}

pub(crate) fn print_header(columns: &[&str]) {
    println!("| {} |\n{}|", columns.join(" | "), "|---".repeat(columns.len()));
}

pub(crate) fn print_row(name: &str, microseconds: &[f64]) {
    let cell = |&time: &f64| {
        let decimals = usize::from(time < 100.0) + usize::from(time < 10.0);
        format!("{time:.decimals$} µs")
    };
    println!("| {name} | {} |", microseconds.iter().map(cell).collect::<Vec<_>>().join(" | "));
}
