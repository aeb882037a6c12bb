//! Fuzzes all parsers of the connectors. The first byte of the input selects the parser.

#![no_main]

use std::path::Path;

use libfuzzer_sys::fuzz_target;
use tessera_connectors::fuzz::targets;

fn write_seeds() -> std::io::Result<()> {
    let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("corpus/parsers");
    std::fs::create_dir_all(&corpus)?;
    for (selector, target) in (0..=u8::MAX).zip(targets()) {
        for (number, seed) in target.seeds.iter().enumerate() {
            std::fs::write(corpus.join(format!("{}-{number}", target.name)), [&[selector], *seed].concat())?;
        }
    }
    Ok(())
}

fuzz_target!(init: write_seeds().unwrap(), |bytes: &[u8]| {
    let Some((selector, input)) = bytes.split_first() else { return };
    if let Some(target) = targets().nth(usize::from(*selector)) {
        (target.check)(input);
    }
});
