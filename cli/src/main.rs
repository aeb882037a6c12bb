//! The `tessera` binary: server, development cluster, and command-line tool for operators and administrators.
//!
//! `server` and `dev` start nodes; every other command is a client of the HTTP API. Only
//! `output.rs` prints. Start reading at `command.rs`, which has one line per command.
//!
//! Without the feature `server`, the program has only the client commands and also builds for Windows.

mod command;
mod exit;
mod output;
mod private_file;
mod terminal;

use std::process::ExitCode;

/// A login makes several hundred small allocations. With the system allocator they take about 14% of the CPU time.
#[cfg(feature = "server")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let cli = command::parse_args();
    match command::run(cli) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // Do not print an error message after Ctrl-C.
            if !error.is::<exit::Interrupted>() {
                output::error(&exit::explain_error(&error));
            }
            ExitCode::from(exit::code(&error))
        }
    }
}
