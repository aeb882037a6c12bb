//! The state digest, which nodes compare to detect divergence.

use std::ops::ControlFlow;

use sha2::{Digest as _, Sha256};

use super::State;
use crate::format::codec::{self, CodecError};

/// A SHA-256 digest of the entire replicated state.
pub type StateDigest = [u8; 32];

/// Version of the digest algorithm. Increment it on every change, so that a rolling upgrade is not mistaken for
/// divergence.
pub(crate) const DIGEST_VERSION: u32 = 1;

/// Number of items hashed between calls to the `step` callback.
const ITEMS_PER_STEP: u32 = 512;

/// Hashes length-prefixed items, so that distinct states never produce the same input.
struct DigestBuilder<'a> {
    hasher: Sha256,
    buffer: Vec<u8>,
    items_since_step: u32,
    step: &'a mut dyn FnMut() -> ControlFlow<()>,
}

impl DigestBuilder<'_> {
    fn add(&mut self, encode: impl FnOnce(&mut Vec<u8>) -> Result<(), CodecError>) -> ControlFlow<()> {
        self.buffer.clear();
        // Everything in the state comes from a decoded command or snapshot, so it can be encoded.
        if encode(&mut self.buffer).is_err() {
            self.buffer.clear();
        }
        self.hasher.update((self.buffer.len() as u64).to_be_bytes());
        self.hasher.update(&self.buffer);
        self.items_since_step += 1;
        if self.items_since_step < ITEMS_PER_STEP {
            return ControlFlow::Continue(());
        }
        self.items_since_step = 0;
        (self.step)()
    }
}

impl State {
    /// Returns a digest of the whole state. It is equal on all nodes at the same log index.
    #[must_use]
    pub fn digest(&self) -> StateDigest {
        self.digest_in_steps(&mut || ControlFlow::Continue(())).unwrap_or_default()
    }

    /// Like [`Self::digest`], but periodically calls `step`, which may pause or cancel. Returns `None` if cancelled.
    pub(crate) fn digest_in_steps(&self, step: &mut dyn FnMut() -> ControlFlow<()>) -> Option<StateDigest> {
        let mut parts =
            DigestBuilder { hasher: Sha256::new(), buffer: Vec::new(), items_since_step: 0, step };
        self.add_parts(&mut parts).is_continue().then(|| parts.hasher.finalize().into())
    }

    fn add_parts(&self, builder: &mut DigestBuilder<'_>) -> ControlFlow<()> {
        builder.add(|to| codec::write_plain(&self.records.sizes(), to))?;
        self.records.feed_digest(&mut |part| builder.add(part))?;
        for (id, session) in &self.sessions {
            let head = (id, session.node, session.incarnation, session.floor, session.last_used);
            builder.add(|to| codec::write_plain(&(head, session.outcomes.len()), to))?;
            for outcome in &*session.outcomes {
                builder.add(|to| codec::write_plain(outcome, to))?;
            }
        }
        builder.add(|to| codec::write_plain(&(self.counters, self.audit_head), to))
    }
}
