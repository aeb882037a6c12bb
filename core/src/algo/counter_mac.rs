//! Batched HMAC (RFC 2104) of consecutive counters under one key, for searching HOTP and TOTP windows.
//!
//! A padded counter and a padded digest each fit into one block. Once the key is absorbed, each MAC therefore takes two
//! calls of the compression function on pre-padded blocks. Those two calls depend on each other, so several counters
//! are processed together to let the CPU overlap independent compressions.

use std::ops::Range;

use sha1::Sha1;
use sha2::{Digest, Sha256, Sha512};
use zeroize::{Zeroize, Zeroizing, optimization_barrier};

/// Number of counters per batch. The default window fits into one batch.
const LANES: usize = 10;

/// A hash function with a block size of `BLOCK` bytes (FIPS 180-4).
pub(super) trait BlockHash<const BLOCK: usize>: Digest {
    type State: Copy + Zeroize;
    const INITIAL_STATE: Self::State;

    fn compress(state: &mut Self::State, block: &[u8; BLOCK]);

    /// Overwrites the start of a block with the digest.
    fn write(state: &Self::State, block: &mut [u8; BLOCK]);
}

macro_rules! blocks {
    ($($hash:ty, $block:literal, $state:ty, $compress:path, $start:expr;)*) => {$(
        impl BlockHash<$block> for $hash {
            type State = $state;
            const INITIAL_STATE: $state = $start;

            #[inline]
            fn compress(state: &mut $state, block: &[u8; $block]) {
                $compress(state, std::slice::from_ref(block));
            }

            #[inline]
            fn write(state: &$state, block: &mut [u8; $block]) {
                for (bytes, word) in block.as_chunks_mut().0.iter_mut().zip(state) {
                    *bytes = word.to_be_bytes();
                }
            }
        }
    )*};
}

blocks! {
    Sha1, 64, [u32; 5], sha1::block_api::compress, [0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476, 0xc3d2_e1f0];
    Sha256, 64, [u32; 8], sha2::block_api::compress256, [
        0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a, 0x510e_527f, 0x9b05_688c, 0x1f83_d9ab, 0x5be0_cd19,
    ];
    Sha512, 128, [u64; 8], sha2::block_api::compress512, [
        0x6a09_e667_f3bc_c908, 0xbb67_ae85_84ca_a73b, 0x3c6e_f372_fe94_f82b, 0xa54f_f53a_5f1d_36f1,
        0x510e_527f_ade6_82d1, 0x9b05_688c_2b3e_6c1f, 0x1f83_d9ab_fb41_bd6b, 0x5be0_cd19_137e_2179,
    ];
}

/// The inner and outer hash states after absorbing the key. They are as sensitive as the key, so they are zeroized.
#[derive(Clone)]
pub(super) struct CounterMac<H: BlockHash<BLOCK>, const BLOCK: usize> {
    inner: Zeroizing<H::State>,
    outer: Zeroizing<H::State>,
}

impl<H: BlockHash<BLOCK>, const BLOCK: usize> CounterMac<H, BLOCK> {
    pub(super) fn new(key: &[u8]) -> Self {
        let hashed_key = (key.len() > BLOCK).then(|| Zeroizing::new(H::digest(key).to_vec()));
        let key = hashed_key.as_ref().map_or(key, |hashed_key| hashed_key);
        let mut mac = Self { inner: H::INITIAL_STATE.into(), outer: H::INITIAL_STATE.into() };
        let mut pads = [[0x36; BLOCK], [0x5c; BLOCK]];
        for pad in &mut pads {
            pad.iter_mut().zip(key).for_each(|(byte, key_byte)| *byte ^= key_byte);
        }
        H::compress(&mut mac.inner, &pads[0]);
        H::compress(&mut mac.outer, &pads[1]);
        // Use `fill`, because `Zeroize` writes byte by byte and would take longer than the hash itself.
        pads.as_flattened_mut().fill(0);
        optimization_barrier(&pads);
        mac
    }

    /// Calls `visit(counter, mac)` for `count` consecutive counters, starting at `first`.
    pub(super) fn for_each(&self, first: u64, count: u64, mut visit: impl FnMut(u64, &[u8])) {
        let length = <H as Digest>::output_size();
        let mut counters = [last_block::<BLOCK>(size_of::<u64>()); LANES];
        let mut digests = [last_block::<BLOCK>(length); LANES];
        let mut left: Range<u64> = 0..count;
        while !left.is_empty() {
            let offsets = left.clone();
            let mut lanes = 0;
            for (block, offset) in counters.iter_mut().zip(&mut left) {
                block
                    .iter_mut()
                    .zip(first.wrapping_add(offset).to_be_bytes())
                    .for_each(|(to, byte)| *to = byte);
                lanes += 1;
            }
            let inner = Self::compress(&self.inner, &counters, lanes);
            inner.iter().zip(&mut digests).take(lanes).for_each(|(state, block)| H::write(state, block));
            let outer = Self::compress(&self.outer, &digests, lanes);
            outer.iter().zip(&mut digests).take(lanes).for_each(|(state, block)| H::write(state, block));
            for (block, offset) in digests.iter().zip(offsets) {
                visit(first.wrapping_add(offset), block.get(..length).unwrap_or_default());
            }
        }
    }

    fn compress(from: &H::State, blocks: &[[u8; BLOCK]; LANES], lanes: usize) -> [H::State; LANES] {
        let mut states = [*from; LANES];
        states.iter_mut().zip(blocks).take(lanes).for_each(|(state, block)| H::compress(state, block));
        states
    }
}

/// Builds the padded final block (FIPS 180-4 section 5.1) for a message of `length` bytes that follows the key block.
/// The message bytes are left as zeros for the caller to fill in.
fn last_block<const BLOCK: usize>(length: usize) -> [u8; BLOCK] {
    let mut block = [0; BLOCK];
    if let Some(terminator) = block.get_mut(length) {
        *terminator = 0x80;
    }
    let bits = (BLOCK + length) * 8;
    block.iter_mut().rev().zip(bits.to_le_bytes()).for_each(|(to, byte)| *to = byte);
    block
}

#[cfg(test)]
mod tests {
    use hmac::{Hmac, KeyInit, Mac};
    use proptest::prelude::*;

    use super::*;

    fn assert_matches_hmac<H: BlockHash<BLOCK>, const BLOCK: usize, M: Mac + KeyInit>(
        key: &[u8],
        first: u64,
        count: u64,
    ) {
        let mut found = Vec::new();
        CounterMac::<H, BLOCK>::new(key)
            .for_each(first, count, |counter, mac| found.push((counter, mac.to_vec())));
        let hmac =
            |counter: u64| M::new_from_slice(key).unwrap().chain_update(counter.to_be_bytes()).finalize();
        let counters = (0..count).map(|offset| first.wrapping_add(offset));
        let expected: Vec<_> =
            counters.map(|counter| (counter, hmac(counter).into_bytes().to_vec())).collect();
        assert_eq!(found, expected);
    }

    proptest! {
        /// Covers key lengths around both block sizes, and windows that end at every position within a batch.
        #[test]
        fn matches_reference_hmac(
            length in prop_oneof![0..140_usize, 63..66_usize, 127..130_usize],
            bytes in proptest::collection::vec(any::<u8>(), 140),
            first in prop_oneof![any::<u64>(), 240..260_u64, Just(u64::MAX)],
            count in 0..25_u64,
        ) {
            let key = &bytes[..length];
            assert_matches_hmac::<Sha1, 64, Hmac<Sha1>>(key, first, count);
            assert_matches_hmac::<Sha256, 64, Hmac<Sha256>>(key, first, count);
            assert_matches_hmac::<Sha512, 128, Hmac<Sha512>>(key, first, count);
        }
    }
}
