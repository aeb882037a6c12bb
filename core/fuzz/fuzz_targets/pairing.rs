//! Fuzzes the parser for decrypted pairing responses. Parsed strings must stay within their length limits.

#![no_main]

use std::sync::LazyLock;

use libfuzzer_sys::fuzz_target;
use ring::signature::{Ed25519KeyPair, KeyPair};
use tessera_core::algo::phone::PairingResponse;

static PHONE: LazyLock<Ed25519KeyPair> =
    LazyLock::new(|| Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap());

fn read(inner: &[u8]) {
    if let Ok(paired) = PairingResponse::parse(inner) {
        assert!(!paired.serial.is_empty() && paired.serial.len() < 300 && paired.login.len() < 300);
    }
}

fuzz_target!(|data: &[u8]| {
    read(data);
    // Add a valid signature so that the fuzzer reaches the code after the signature check.
    let mut signed = [&[4, 1, 0, 0, 0], PHONE.public_key().as_ref(), data].concat();
    signed.extend(PHONE.sign(&signed).as_ref());
    read(&signed);
});
