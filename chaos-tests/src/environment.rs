//! Environment variables that set the binary under test, the seed and the duration of open-ended scenarios.

use std::env;
use std::path::PathBuf;

use anyhow::{Context as _, Result, bail};

const DEFAULT_SEED: u64 = 1;

/// Returns the binary under test: `TESSERA_BIN` if set, otherwise `tessera` in this test's build directory.
pub fn binary_under_test() -> Result<PathBuf> {
    if let Some(value) = env::var_os("TESSERA_BIN") {
        let path = PathBuf::from(value);
        if !path.is_file() {
            bail!("TESSERA_BIN is set to {}, which is not a file", path.display());
        }
        return path.canonicalize().context("cannot resolve TESSERA_BIN");
    }
    let test = env::current_exe().context("failed to locate the test executable")?;
    // The test binary is <target>/<profile>/deps/it-<hash>, and the server is <target>/<profile>/tessera.
    let candidates = test.ancestors().skip(1).take(3).map(|directory| directory.join("tessera"));
    candidates.into_iter().find(|path| path.is_file()).with_context(|| {
        format!(
            "these tests need the `tessera` binary; build it with `cargo build -p tessera` in the same build \
             directory ({}), or set TESSERA_BIN",
            test.display()
        )
    })
}

/// Returns the binary of the latest release.
pub fn released_binary() -> Result<PathBuf> {
    let path = env::var_os("TESSERA_RELEASED_BIN")
        .context("set TESSERA_RELEASED_BIN to the binary of the latest release, or run `./test soak`")?;
    PathBuf::from(path).canonicalize().context("cannot resolve TESSERA_RELEASED_BIN")
}

/// Reads a number from an environment variable, falling back to the default used in CI.
pub fn number(name: &str, default: u64) -> u64 {
    optional_number(name).unwrap_or(default)
}

pub fn optional_number(name: &str) -> Option<u64> {
    env::var(name).ok()?.trim().parse().ok()
}

/// Returns `TESSERA_CHAOS_SEED` or the default seed. Every report includes it.
pub fn seed() -> u64 {
    number("TESSERA_CHAOS_SEED", DEFAULT_SEED)
}

/// A small random number generator (splitmix64). The same seed gives the same run, apart from timing differences.
#[derive(Debug, Clone)]
pub struct SeededRng(u64);

impl SeededRng {
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ (mixed >> 31)
    }

    /// Returns a number in `low..=high`.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        let span = high.saturating_sub(low).saturating_add(1);
        low.saturating_add(self.next_u64() % span.max(1))
    }

    /// Shuffles the items (Fisher-Yates).
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            let other = usize::try_from(self.between(0, u64::try_from(last).unwrap_or_default()));
            items.swap(last, other.unwrap_or_default());
        }
    }

    /// Returns a random item, or `None` if the slice is empty.
    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        let last = u64::try_from(items.len()).ok()?.checked_sub(1)?;
        items.get(usize::try_from(self.between(0, last)).ok()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks the first outputs against the published splitmix64 test vectors for seed 1234567.
    #[test]
    fn rng_matches_splitmix64() {
        let mut rng = SeededRng::new(1_234_567);
        assert_eq!(rng.next_u64(), 6_457_827_717_110_365_317);
        assert_eq!(rng.next_u64(), 3_203_168_211_198_807_973);
    }

    #[test]
    fn random_values_stay_in_range() {
        let mut rng = SeededRng::new(1);
        let seen: Vec<u64> = (0..200).map(|_| rng.between(3, 5)).collect();
        assert!(seen.iter().all(|n| (3..=5).contains(n)) && [3, 4, 5].iter().all(|n| seen.contains(n)));
        assert_eq!(rng.pick::<u8>(&[]), None);
        assert_eq!(rng.pick(&[7]), Some(&7));
        let mut items: Vec<u8> = (0..50).collect();
        rng.shuffle(&mut items);
        assert!(!items.is_sorted());
        items.sort_unstable();
        assert_eq!(items, (0..50).collect::<Vec<u8>>());
    }
}
