//! Searching a window of counters for an OTP that is not there, beside two yardsticks of the same run: OpenSSL's HMAC, and
//! nothing but the compressions that the window needs.
//!
//! `cargo run --release -p tessera-benches --bin window`; needs the program `openssl`.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::float_arithmetic,
    reason = "a benchmark stops at the first surprise, and prints ratios"
)]

use std::hint::black_box;
use std::process::Command;
use std::time::Instant;

use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;

const ROUNDS: usize = 151;
const COUNTERS_IN_A_ROUND: u32 = 10_000;

/// Microseconds for a window, in one round.
fn time(window: u32, work: impl Fn()) -> f64 {
    let times = COUNTERS_IN_A_ROUND / window;
    let begin = Instant::now();
    (0..times).for_each(|_| work());
    begin.elapsed().as_secs_f64() * 1e6 / f64::from(times)
}

/// Microseconds of both in the round with the median ratio. They take turns, so that a busy host slows both alike.
fn in_turns(window: u32, one: impl Fn(), other: impl Fn()) -> (f64, f64) {
    let mut rounds: Vec<_> = (0..ROUNDS).map(|_| (time(window, &one), time(window, &other))).collect();
    rounds.sort_by(|a, b| (a.0 / a.1).total_cmp(&(b.0 / b.1)));
    *rounds.get(ROUNDS / 2).unwrap()
}

/// Microseconds for OpenSSL's HMAC of eight bytes, with the key absorbed before.
fn openssl(hash: &str) -> f64 {
    let arguments = ["speed", "-mr", "-seconds", "1", "-bytes", "8", "-hmac", hash];
    let said = String::from_utf8(Command::new("openssl").args(arguments).output().unwrap().stdout).unwrap();
    let result = said.lines().find(|line| line.starts_with("+F:")).unwrap();
    let bytes_per_second: f64 = result.rsplit(':').next().unwrap().parse().unwrap();
    8e6 / bytes_per_second
}

/// Two compressions for the key and two for each counter. None waits for another, so that nothing can be faster.
fn compressions(hash: HashAlgorithm, window: u32) {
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
    println!("| hash | counters | Tessera | OpenSSL | compressions alone | Tessera to the better one |");
    for (name, hash) in
        [("sha1", HashAlgorithm::Sha1), ("sha256", HashAlgorithm::Sha256), ("sha512", HashAlgorithm::Sha512)]
    {
        let one_of_theirs = openssl(name);
        for window in [10, 100, 1000] {
            let search = || {
                let hotp = Hotp::new(black_box(b"12345678901234567890"), hash, 6).unwrap();
                assert_eq!(hotp.find(black_box("000000"), 0..window.into()), None);
            };
            let (ours, bare) = in_turns(window, search, || compressions(hash, window));
            let theirs = one_of_theirs * f64::from(window);
            let ratio = ours / theirs.min(bare);
            println!("| {name} | {window} | {ours:.2} µs | {theirs:.2} µs | {bare:.2} µs | {ratio:.2} |");
        }
    }
}
