//! Explains the commands that a build without the feature `server` lacks, instead of calling them unknown.

use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, Command};

use crate::exit::{self, UsageError};

const COMMANDS: &[&str] = &[
    "setup",
    "server",
    "dev",
    "cert",
    "backup",
    "migrate",
    "admin recover",
    "cluster init",
    "cluster join",
    "cluster provision",
    "cluster recover",
    "key new",
    "key add",
    "key remove",
    "key show",
    "key wrap",
    "key unwrap",
];

pub(super) fn unavailable(command: &str) -> UsageError {
    UsageError(format!("this client-only build does not include `tessera {command}`; run it on a node"))
}

/// Parses the command line. Exits the process with a usage error if it names one of [`COMMANDS`].
pub(super) fn get_matches(root: Command) -> ArgMatches {
    let root =
        root.after_help(format!("Not in this client-only build: {}.\n\n{}", COMMANDS.join(", "), exit::HELP));
    let matches = COMMANDS.iter().copied().fold(root, add_placeholder).get_matches();
    let is_selected =
        |path: &&str| path.split(' ').try_fold(&matches, ArgMatches::subcommand_matches).is_some();
    if let Some(path) = COMMANDS.iter().copied().find(is_selected) {
        clap::Error::raw(ErrorKind::InvalidSubcommand, format!("{}\n", unavailable(path))).exit();
    }
    matches
}

/// Adds a hidden command that accepts any arguments.
fn add_placeholder(root: Command, path: &'static str) -> Command {
    let placeholder = |name| {
        let arguments = Arg::new("arguments").num_args(0..).allow_hyphen_values(true).hide(true);
        Command::new(name).about(unavailable(path).0).hide(true).disable_help_flag(true).arg(arguments)
    };
    match path.split_once(' ') {
        Some((parent, name)) => root.mut_subcommand(parent, |parent| parent.subcommand(placeholder(name))),
        None => root.subcommand(placeholder(path)),
    }
}
