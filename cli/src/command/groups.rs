//! Groups long lists of commands by task, in the help and in the reference.

use clap::Command;

use crate::output;

/// Headings, each with the names of its commands.
type Groups = &'static [(&'static str, &'static [&'static str])];

const TOP_LEVEL: Groups = &[
    ("Get started", &["dev", "setup", "login", "logout", "migrate"]),
    ("Help users", &["user", "token", "why", "undo", "self-enrollment", "leavers"]),
    ("Configure", &["app", "resolver", "realm", "policy", "provider", "radius", "admin", "config"]),
    ("Monitor", &["doctor", "audit", "monitor", "report", "sink", "protection"]),
    ("Run the cluster", &["server", "cluster", "backup", "key", "cert"]),
    ("Other", &["support", "completion", "manual"]),
];

const TOKEN: Groups = &[
    ("Enroll", &["init", "verify", "invite", "import", "assign", "program-yubikeys", "program-etokens"]),
    ("Look up", &["list", "show", "owner", "find", "export"]),
    ("Troubleshoot", &["check", "reset", "resync", "lost", "challenges", "when", "otp"]),
    ("Change", &["set", "set-pin", "set-device-pin", "set-realms", "limit", "copy-pin", "copy-owner"]),
    ("Suspend and retire", &["disable", "enable", "unassign", "remove", "purge"]),
];

pub(super) const HELP_WIDTH_MAX: usize = 110;
const DESCRIPTION_WIDTH_MIN: usize = 20;

/// Returns the subcommands that this build has, by heading. Returns nothing if they are not grouped.
pub(super) fn of(parent: &Command) -> Vec<(&'static str, Vec<&Command>)> {
    let groups = match parent.get_name() {
        "tessera" => TOP_LEVEL,
        "token" if parent.has_subcommands() => TOKEN,
        _ => &[],
    };
    let find = |names: &[&str]| names.iter().filter_map(|name| parent.find_subcommand(*name)).collect();
    groups.iter().map(|(heading, names)| (*heading, find(names))).collect()
}

pub(super) fn apply(root: Command) -> Command {
    with_grouped_help(root.mut_subcommand("token", with_grouped_help))
}

/// clap has only one heading for subcommands, so the list becomes part of the help's template.
fn with_grouped_help(parent: Command) -> Command {
    let (header, literal) = (*parent.get_styles().get_header(), *parent.get_styles().get_literal());
    let name_width = parent.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let indent = " ".repeat(name_width + 4);
    let width = output::terminal_width().unwrap_or(HELP_WIDTH_MAX).min(HELP_WIDTH_MAX);
    let width = width.saturating_sub(indent.len()).max(DESCRIPTION_WIDTH_MIN);
    let mut lines = vec!["{about-with-newline}\n{usage-heading} {usage}".to_owned()];
    for (heading, commands) in of(&parent) {
        lines.push(format!("\n{header}{heading}:{header:#}"));
        for command in commands {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            let about = output::wrap(&about, width).join(&format!("\n{indent}"));
            lines.push(format!("  {literal}{:name_width$}{literal:#}  {about}", command.get_name()));
        }
    }
    lines.push(format!("\n{header}Options:{header:#}\n{{options}}{{after-help}}"));
    parent.help_template(lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::command::Cli;

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let root = apply(Cli::command());
        for parent in [&root, root.find_subcommand("token").unwrap()] {
            let help = parent.clone().render_help().to_string();
            let (list, _) = help.split_once("Options:").unwrap();
            for name in parent.get_subcommands().map(Command::get_name) {
                assert_eq!(list.matches(&format!("\n  {name}  ")).count(), 1, "{name} in {list}");
            }
            assert!(of(parent).iter().all(|(_, commands)| !commands.is_empty()));
        }
    }
}
