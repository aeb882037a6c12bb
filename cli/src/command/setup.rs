//! `tessera setup`: turns a machine into a node with one command.

mod create;
mod finish;
mod installation;
mod interruption;
mod join;
mod machine;
mod pinned_client;
mod token;

use clap::{Args, Subcommand};

use super::connection::{self, Connection};

#[derive(Args, Debug)]
#[command(
    args_conflicts_with_subcommands = true,
    after_help = "Examples:\n  sudo tessera setup\n  \
    sudo tessera setup --host otp1.example.com --radius --admin-password-file FILE\n\n\
    Creates a cluster on this machine, starts it, and prints a join command for each additional machine. On a \
    terminal, it prompts for any missing options."
)]
pub(crate) struct Setup {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    create: create::Create,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Set up this machine as a node of an existing cluster.
    #[command(after_help = "Example:\n  sudo tessera setup join otp1.example.com:7480 --token TOKEN\n\n\
        Without --token or --token-file, asks for the token, which keeps it out of the process list.")]
    Join(join::Join),
    /// Create a single-use setup token and print the join command.
    #[command(after_help = "Examples:\n  tessera setup token\n  tessera setup token --replace 2\n\n\
        The token's holder can obtain the cluster's keys and all its data. Revoke an unused token with \
        `tessera cluster remove ID`.")]
    Token(token::Token),
}

impl Setup {
    pub(super) fn run(self, connection: &Connection) -> anyhow::Result<()> {
        super::server::restrict_umask();
        match self.command {
            None => self.create.run(connection),
            Some(Command::Join(join)) => connection::block_on(join.run(connection)),
            Some(Command::Token(token)) => connection.run(token, token::Token::run),
        }
    }
}
