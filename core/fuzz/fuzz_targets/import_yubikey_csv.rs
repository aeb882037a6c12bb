//! Fuzzes the Yubikey CSV parser.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_core::import::table::TableOptions;
use tessera_core::import::yubikey_csv::parse;
use tessera_core::secret::random::Random;

fuzz_target!(|text: &str| {
    let _ = parse(text, &TableOptions::default(), &mut Random::new(&[1; 32]));
});
