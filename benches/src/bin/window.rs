//! Measures a failed OTP search over a counter window against two baselines: OpenSSL's HMAC, and the bare
//! hash compressions that the window requires.
//!
//! Run `cargo run --release -p tessera-benches --bin window`. Requires `openssl` on the `PATH`.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::float_arithmetic,
    reason = "a benchmark prints ratios and panics on any failure"
)]

use std::hint::black_box;
use std::process::Command;
use std::time::Instant;

use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;

const ROUNDS: usize = 151;
const COUNTERS_PER_ROUND: u32 = 10_000;

/// Times one round, and returns microseconds per window.
fn time(window: u32, work: impl Fn()) -> f64 {
    let iterations = COUNTERS_PER_ROUND / window;
    let start = Instant::now();
    (0..iterations).for_each(|_| work());
    start.elapsed().as_secs_f64() * 1e6 / f64::from(iterations)
}

/// Times both functions alternately, so that host load affects them equally. Returns both timings, in microseconds,
/// from the round in which their ratio was the median.
fn time_interleaved(window: u32, first: impl Fn(), second: impl Fn()) -> (f64, f64) {
    let mut rounds: Vec<_> = (0..ROUNDS).map(|_| (time(window, &first), time(window, &second))).collect();
    rounds.sort_by(|a, b| (a.0 / a.1).total_cmp(&(b.0 / b.1)));
    *rounds.get(ROUNDS / 2).unwrap()
}

/// Returns the microseconds that OpenSSL needs for an HMAC of eight bytes, excluding key setup.
fn openssl_hmac_us(hash: &str) -> f64 {
    let arguments = ["speed", "-mr", "-seconds", "1", "-bytes", "8", "-hmac", hash];
    let output = String::from_utf8(Command::new("openssl").args(arguments).output().unwrap().stdout).unwrap();
    let result = output.lines().find(|line| line.starts_with("+F:")).unwrap();
    let bytes_per_second: f64 = result.rsplit(':').next().unwrap().parse().unwrap();
    8e6 / bytes_per_second
}

/// Runs only the hash compressions of an OTP search (two for the key, two per counter), as a lower bound on its cost.
fn run_compressions(hash: HashAlgorithm, window: u32) {
    for _ in 0..2 + 2 * window {
        match hash {
            HashAlgorithm::Sha1 => sha1::block_api::compress(black_box(&mut [1; 5]), black_box(&[[2; 64]])),
            HashAlgorithm::Sha256 => {
                sha2::block_api::compress256(black_box(&mut [1; 8]), black_box(&[[2; 64]]));
            }
            HashAlgorithm::Sha512 => {
                sha2::block_api::compress512(black_box(&mut [1; 8]), black_box(&[[2; 128]]));
            }
        }
    }
}

fn main() {
    println!("| hash | counters | Tessera | OpenSSL | compressions only | Tessera / best baseline |");
    for (name, hash) in
        [("sha1", HashAlgorithm::Sha1), ("sha256", HashAlgorithm::Sha256), ("sha512", HashAlgorithm::Sha512)]
    {
        let openssl_per_hmac = openssl_hmac_us(name);
        for window in [10, 100, 1000] {
            let search = || {
                let hotp = Hotp::new(black_box(b"12345678901234567890"), hash, 6).unwrap();
                assert_eq!(hotp.find(black_box("000000"), 0..window.into()), None);
            };
            let (ours, lower_bound) = time_interleaved(window, search, || run_compressions(hash, window));
            let theirs = openssl_per_hmac * f64::from(window);
            let ratio = ours / theirs.min(lower_bound);
            println!(
                "| {name} | {window} | {ours:.2} µs | {theirs:.2} µs | {lower_bound:.2} µs | {ratio:.2} |"
            );
        }
    }
}
