//! Measures downtime (see `chaos-tests/README.md`): `tessera-reliability failover|handover|rolling-restart|messages
//! [TIMES]`.
//!
//! The binary under test is `TESSERA_BIN` if set, otherwise the `tessera` next to this executable.

use std::process::ExitCode;

use anyhow::{Context as _, Result, bail};
use tessera_chaos_tests::scenario::{
    ScenarioReport, block_on, measure, slow_follower, sms_delivery, upgrade,
};

const USAGE: &str = "usage: tessera-reliability failover|handover|rolling-restart|messages [TIMES]
       tessera-reliability slow-follower [SECONDS]
       tessera-reliability upgrade-from OLD-PROGRAM";

fn main() -> ExitCode {
    match run() {
        Ok(summary) => {
            print_report(&summary.to_string());
            ExitCode::SUCCESS
        }
        Err(error) => {
            let causes: Vec<String> = error.chain().map(ToString::to_string).collect();
            print_error(&causes.join("\n"));
            ExitCode::FAILURE
        }
    }
}

fn run() -> Result<ScenarioReport> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (mode, times) = match arguments.as_slice() {
        [command, program] if command == "upgrade-from" => return block_on(upgrade::run(program.as_ref())),
        [mode] => (mode, None),
        [mode, times] => (mode, Some(times.parse::<usize>().context(USAGE)?)),
        _ => bail!(USAGE),
    };
    match mode.as_str() {
        "failover" => block_on(measure::measure_failover(times.unwrap_or(50))),
        "handover" => block_on(measure::measure_handover(times.unwrap_or(50))),
        "rolling-restart" => block_on(measure::rolling_restart(times.unwrap_or(5))),
        "slow-follower" => block_on(slow_follower::measure_latency(times.unwrap_or(30))),
        "messages" => {
            let rounds = u64::try_from(times.unwrap_or(20)).context(USAGE)?;
            block_on(sms_delivery::run_rounds(rounds))
        }
        _ => bail!(USAGE),
    }
}

#[expect(clippy::print_stdout, reason = "the report is this program's output")]
fn print_report(text: &str) {
    println!("{text}");
}

#[expect(clippy::print_stderr, reason = "errors go to stderr")]
fn print_error(text: &str) {
    eprintln!("{text}");
}
