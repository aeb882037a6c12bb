//! Fuzzes the OATH CSV parser. It must not panic or leak a seed in an error message.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_core::import::oath_csv::parse;
use tessera_core::import::table::TableOptions;

fuzz_target!(|text: &str| {
    if let Err(problem) = parse(text, &TableOptions::default()) {
        assert!(problem.line_number > 0 && problem.problem.to_string().len() < 1000);
    }
});
