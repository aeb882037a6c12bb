//! HOTP with the `hmac` crate, which supplies the expected OTPs and serves as a baseline.

use std::ops::Range;

use hmac::{Hmac, KeyInit, Mac};
use sha1::Sha1;
use sha2::{Sha256, Sha512};
use tessera_core::algo::HashAlgorithm;

#[derive(Clone, Copy)]
pub(crate) struct Hash {
    pub(crate) algorithm: HashAlgorithm,
    pub(crate) label: &'static str,
    /// The name in Tessera's `hashlib` parameter and in OpenSSL.
    pub(crate) name: &'static str,
    pub(crate) key_len: usize,
}

pub(crate) const SHA1: Hash =
    Hash { algorithm: HashAlgorithm::Sha1, label: "SHA-1", name: "sha1", key_len: 20 };
pub(crate) const HASHES: [Hash; 3] = [
    SHA1,
    Hash { algorithm: HashAlgorithm::Sha256, label: "SHA-256", name: "sha256", key_len: 32 },
    Hash { algorithm: HashAlgorithm::Sha512, label: "SHA-512", name: "sha512", key_len: 64 },
];

impl Hash {
    pub(crate) fn otp(self, key: &[u8], counter: u64) -> String {
        let mut text = String::new();
        self.for_each_otp(key, counter..counter + 1, |_, otp| text = format!("{otp:06}"));
        text
    }

    /// Returns the first counter that produces `otp`. Like the server, it always searches the whole window.
    pub(crate) fn find(self, key: &[u8], otp: &str, window: Range<u64>) -> Option<u64> {
        let target: u32 = otp.parse().unwrap();
        let mut found = None;
        self.for_each_otp(key, window, |counter, otp| found = found.or((otp == target).then_some(counter)));
        found
    }

    fn for_each_otp(self, key: &[u8], counters: Range<u64>, visit: impl FnMut(u64, u32)) {
        match self.algorithm {
            HashAlgorithm::Sha1 => for_each_otp::<Hmac<Sha1>>(key, counters, visit),
            HashAlgorithm::Sha256 => for_each_otp::<Hmac<Sha256>>(key, counters, visit),
            HashAlgorithm::Sha512 => for_each_otp::<Hmac<Sha512>>(key, counters, visit),
        }
    }
}

/// Sets up the key only once, which is the fastest way to use the crate.
fn for_each_otp<M: Mac + KeyInit + Clone>(key: &[u8], counters: Range<u64>, mut visit: impl FnMut(u64, u32)) {
    let keyed = M::new_from_slice(key).unwrap();
    for counter in counters {
        let mac = keyed.clone().chain_update(counter.to_be_bytes()).finalize().into_bytes();
        let mac = mac.as_slice();
        let offset = usize::from(mac[mac.len() - 1] & 0x0f);
        let word = u32::from_be_bytes(*mac[offset..].first_chunk().unwrap());
        visit(counter, (word & 0x7fff_ffff) % 1_000_000);
    }
}
