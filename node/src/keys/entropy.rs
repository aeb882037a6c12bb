//! Random bytes, which come only from the operating system.

use std::cell::RefCell;

use zeroize::Zeroize as _;

/// Number of 32-byte random values fetched per system call.
const POOL_SIZE: usize = 16;

thread_local! {
    static POOL: RefCell<Vec<[u8; 32]>> = const { RefCell::new(Vec::new()) };
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("failed to get random bytes from the operating system")]
pub struct NoEntropy;

/// Returns random bytes straight from the operating system, bypassing the pool. Used for cluster and backup keys.
pub fn bytes<const N: usize>() -> Result<[u8; N], NoEntropy> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|_| NoEntropy)?;
    Ok(bytes)
}

/// Returns the random bytes for one decision. Every login needs random bytes, so they are fetched in batches and wiped
/// on use.
///
/// New token seeds also come from this pool, so a memory dump reveals the seeds of the next few decisions. Such a dump
/// also contains the cluster key, which decrypts all seeds anyway.
pub(crate) fn decision_seed() -> Result<[u8; 32], NoEntropy> {
    POOL.with_borrow_mut(|pool| {
        if pool.is_empty() {
            let mut fresh = vec![[0; 32]; POOL_SIZE];
            getrandom::fill(fresh.as_flattened_mut()).map_err(|_| NoEntropy)?;
            *pool = fresh;
        }
        let last = pool.last_mut().ok_or(NoEntropy)?;
        let bytes = *last;
        last.zeroize();
        pool.pop();
        Ok(bytes)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_calls_return_different_bytes() {
        assert_ne!(bytes::<32>().unwrap(), bytes::<32>().unwrap());
    }

    #[test]
    fn random_bytes_for_decisions_are_unique_and_nonzero() {
        let mut seen = std::collections::BTreeSet::from([[0; 32]]);
        assert!((0..=3 * POOL_SIZE).all(|_| seen.insert(decision_seed().unwrap())));
    }
}
