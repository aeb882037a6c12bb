//! The random source of a node: the operating system, and nowhere else.

use std::cell::RefCell;

use zeroize::Zeroize as _;

/// Decisions that one system call provides for.
const DECISIONS: usize = 16;

thread_local! {
    static DRAWN: RefCell<Vec<[u8; 32]>> = const { RefCell::new(Vec::new()) };
}

/// The operating system gave no random bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the operating system gave no random bytes")]
pub struct NoEntropy;

/// Fresh random bytes, by a system call of their own: for the keys of the cluster and of backups.
///
/// # Errors
/// [`NoEntropy`] when the operating system refuses.
pub fn bytes<const N: usize>() -> Result<[u8; N], NoEntropy> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|_| NoEntropy)?;
    Ok(bytes)
}

/// The random bytes of one decision. Every login needs some, so they are drawn for several at once; what is handed out is wiped here.
///
/// Seeds of new tokens come from these too. So a dump of a node's memory tells those of its next few decisions, as well as the
/// cluster key, which opens all seeds.
pub(crate) fn of_decision() -> Result<[u8; 32], NoEntropy> {
    DRAWN.with_borrow_mut(|drawn| {
        if drawn.is_empty() {
            let mut fresh = vec![[0; 32]; DECISIONS];
            getrandom::fill(fresh.as_flattened_mut()).map_err(|_| NoEntropy)?;
            *drawn = fresh;
        }
        let last = drawn.last_mut().ok_or(NoEntropy)?;
        let bytes = *last;
        last.zeroize();
        drawn.pop();
        Ok(bytes)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_draws_differ() {
        assert_ne!(bytes::<32>().unwrap(), bytes::<32>().unwrap());
    }

    #[test]
    fn no_two_decisions_get_the_same_bytes_and_none_gets_wiped_ones() {
        let mut seen = std::collections::BTreeSet::from([[0; 32]]);
        assert!((0..=3 * DECISIONS).all(|_| seen.insert(of_decision().unwrap())));
    }
}
