//! Runs each scenario on its own cluster and prints its measurements.
//!
//! `./test chaos` runs ten of them, and `./test long` those in the modules `long`.

/// Defines a test for each `name: scenario;` row.
macro_rules! scenarios {
    ($($(#[$attribute:meta])* $name:ident: $scenario:expr;)*) => {$(
        #[test]
        $(#[$attribute])*
        fn $name() -> Result<(), $crate::Failure> {
            $crate::check($scenario)
        }
    )*};
}

mod corruption;
mod crash;
mod disk;
mod freeze;
mod injected_defects;
mod membership;
mod mixed;
mod partition;
mod replay;
mod soak;
mod time;

use std::fmt;

use tessera_chaos_tests::scenario::{ScenarioReport, block_on};

/// Runs a scenario and prints its report.
#[expect(clippy::print_stdout, reason = "the report is meant to be read")]
fn check(scenario: impl Future<Output = anyhow::Result<ScenarioReport>>) -> Result<(), Failure> {
    println!("{}", block_on(scenario).map_err(Failure)?);
    Ok(())
}

/// Formats a scenario's error without the backtrace, which would show only the harness.
struct Failure(anyhow::Error);

impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let causes: Vec<String> = self.0.chain().rev().map(ToString::to_string).collect();
        f.write_str(&causes.join("\nin "))
    }
}
