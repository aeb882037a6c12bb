//! The `tessera` binary: server, development cluster, and command-line tool for operators and administrators.
//!
//! `server` and `dev` start nodes; every other command is a client of the HTTP API. Only
//! `output.rs` prints. Start reading at `command.rs`, which has one line per command.
//!
//! Without the feature `server`, the program has only the client commands and also builds for Windows.

mod command;
mod exit;
mod impact;
mod input;
mod output;
mod private_file;
mod terminal;

use std::process::ExitCode;

/// A login makes several hundred small allocations. With the system allocator they take about 14% of the CPU time.
#[cfg(feature = "server")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    // Not a subcommand, because shell completion also offers hidden ones.
    #[cfg(feature = "server")]
    if std::env::args_os()
        .nth(1)
        .is_some_and(|argument| argument == tessera_node::keys::key_wrap::HELPER_FLAG)
    {
        let result = tessera_node::keys::key_wrap::run_helper(&mut std::io::stdin(), &mut std::io::stdout());
        return result.map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS);
    }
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
