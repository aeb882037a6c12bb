//! Fuzzes the PSKC and Feitian parsers, with and without encryption.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_core::import::pskc::{KeyProtection, parse, parse_feitian};
use tessera_core::secret::SecretText;

fuzz_target!(|text: &str| {
    let key = KeyProtection::Key(SecretText::from("12345678901234567890123456789012"));
    for protection in [KeyProtection::Plain, key] {
        let _ = parse(text, &protection, true);
    }
    let _ = parse_feitian(text);
});
