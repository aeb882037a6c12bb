//! Fuzzes format detection together with every token file parser. None of them may panic.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_core::import::detect::read_or_suggest_format;
use tessera_core::import::format::{Format, Options};
use tessera_core::secret::random::Random;

fuzz_target!(|text: &str| {
    for format in Format::ALL {
        if let Err(error) =
            read_or_suggest_format(format, text, &Options::default(), &mut Random::new(&[1; 32]))
        {
            assert!(error.line_number > 0);
        }
    }
});
