//! `tessera manual`, which makes manual pages from the text of `--help`, and the shared options that a command's help hides.

use clap::Command;

use crate::command::prelude::*;

/// Commands that do not connect to a server, including their subcommands.
const OFFLINE_COMMANDS: [&str; 4] = ["server", "dev", "completion", "manual"];
/// Offline commands that support `--json`.
const OFFLINE_JSON_COMMANDS: &[&str] = &[
    "cert ca",
    "cert node",
    "key new",
    "key add",
    "key remove",
    "key show",
    "key wrap",
    "key unwrap",
    "backup new-key",
    "backup verify",
    "backup restore",
];
/// The help footer of commands that connect to a server.
const CONNECTION_FOOTER: &str = "See `tessera --help` for global options such as --url, --user and --json.";
const JSON_FOOTER: &str = "Use --json for machine-readable output.";

/// Lists the connection options only in the top-level help. Every command accepts them, but they would crowd out the
/// command's own options.
pub(super) fn hide_global_options(root: Command) -> Command {
    let shared = root.get_arguments().filter(|option| option.is_global_set());
    let hidden: Vec<clap::Arg> = shared.map(|option| option.clone().hide(true)).collect();
    root.mut_subcommands(|command| decorate(command, &hidden, ""))
}

/// Adds the hidden options and the footer to a command and its subcommands. `parents` is what is typed
/// between `tessera` and the command.
fn decorate(command: Command, hidden: &[clap::Arg], parents: &str) -> Command {
    let path = format!("{parents}{}", command.get_name());
    let command = command.args(hidden);
    if command.has_subcommands() {
        return command.mut_subcommands(|inner| decorate(inner, hidden, &format!("{path} ")));
    }
    let Some(shared) = footer(&path) else { return command };
    match command.get_after_help().map(ToString::to_string) {
        None => command.after_help(shared),
        Some(text) => command.after_help(format!("{text}\n\n{shared}")),
    }
}

/// Returns the help footer that points to the global options a command supports.
fn footer(path: &str) -> Option<&'static str> {
    let matches_path =
        |local: &&str| path == *local || path.strip_prefix(*local).is_some_and(|rest| rest.starts_with(' '));
    match path {
        path if OFFLINE_JSON_COMMANDS.contains(&path) => Some(JSON_FOOTER),
        _ if OFFLINE_COMMANDS.iter().any(matches_path) => None,
        _ => Some(CONNECTION_FOOTER),
    }
}

#[derive(Args, Debug)]
#[command(after_help = "Example:\n  tessera manual /usr/local/share/man/man1")]
pub(crate) struct ManPagesArgs {
    /// Output directory; created if missing
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

impl ManPagesArgs {
    pub(super) fn run(&self, cli: Command) -> anyhow::Result<()> {
        std::fs::create_dir_all(&self.directory)
            .and_then(|()| clap_mangen::generate_to(cli, &self.directory))
            .with_context(|| format!("cannot write to {}", self.directory.display()))
    }
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory as _, FromArgMatches as _};

    use super::*;
    use crate::command::Cli;

    #[test]
    fn global_options_are_accepted_but_hidden_in_subcommand_help() {
        let mut command = hide_global_options(Cli::command());
        command.clone().debug_assert();
        for line in ["tessera token list --url http://a --json", "tessera --url http://a --json token list"] {
            let matches = command.clone().try_get_matches_from(line.split(' ')).unwrap();
            let cli = Cli::from_arg_matches(&matches).unwrap();
            assert_eq!(
                (cli.connection.url.as_slice(), cli.connection.json),
                (["http://a".to_owned()].as_slice(), true)
            );
        }
        assert!(command.render_help().to_string().contains("--timeout"));
        for (line, expected) in [
            ("token list", Some(CONNECTION_FOOTER)),
            ("key rotate", Some(CONNECTION_FOOTER)),
            ("backup create", Some(CONNECTION_FOOTER)),
            ("key new", Some(JSON_FOOTER)),
            ("cert node", Some(JSON_FOOTER)),
            ("backup new-key", Some(JSON_FOOTER)),
            ("backup verify", Some(JSON_FOOTER)),
            ("server", None),
        ] {
            let line = format!("tessera {line} --help");
            let text = command.try_get_matches_from_mut(line.split(' ')).unwrap_err().to_string();
            assert!(!text.contains("--timeout"), "{text}");
            assert_eq!(
                text.lines().rfind(|line| line.contains("--json") && !line.starts_with(' ')),
                expected,
                "{line}"
            );
        }
    }
}
