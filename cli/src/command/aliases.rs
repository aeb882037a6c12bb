//! Other names for commands, which users are likely to guess. The help and shell completion omit them.

use clap::Command;

use super::help::map_subcommands;

/// A command with one of these names also has the others, unless a sibling has one too.
const SYNONYMS: [&[&str]; 5] = [
    &["remove", "delete", "rm", "del"],
    &["list", "ls"],
    &["show", "get", "info"],
    &["add", "create", "new"],
    &["set", "update", "edit"],
];

/// Aliases of single commands. Each also brings its synonyms.
const ALIASES: &[(&str, &[&str])] = &[
    ("admin", &["admins"]),
    ("admin api-key revoke", &["remove"]),
    ("admin role set", &["add", "assign"]),
    ("admin set-password", &["passwd"]),
    ("app", &["apps", "application", "applications"]),
    ("app key add", &["rotate"]),
    ("app key revoke", &["remove"]),
    ("audit search", &["list"]),
    ("cluster status", &["list", "show"]),
    ("config", &["settings"]),
    ("config delete", &["unset"]),
    ("config get", &["list"]),
    ("policy", &["policies"]),
    ("policy check", &["test"]),
    ("policy set", &["add"]),
    ("provider", &["providers"]),
    ("provider add", &["set"]),
    ("realm", &["realms"]),
    ("realm set", &["add"]),
    ("resolver", &["resolvers"]),
    ("resolver add", &["set"]),
    ("sink", &["sinks"]),
    ("token", &["tokens"]),
    ("token check", &["test"]),
    ("token init", &["enroll", "add"]),
    ("token reset", &["unlock"]),
    ("user", &["users"]),
];

pub(super) fn apply(root: Command) -> Command {
    add_below(root, "")
}

fn add_below(parent: Command, prefix: &str) -> Command {
    let names = parent.get_subcommands().map(|command| command.get_name().to_owned());
    let siblings: Vec<String> = names.collect();
    map_subcommands(parent, &|name, command| {
        let path = format!("{prefix}{name}");
        let own = ALIASES.iter().find(|(known, _)| *known == path).map_or(&[][..], |(_, aliases)| aliases);
        let is_taken = |word: &&str| *word != name && siblings.iter().any(|sibling| sibling == word);
        let synonyms = SYNONYMS.into_iter().filter(|words| {
            words.iter().any(|word| *word == name || own.contains(word)) && !words.iter().any(is_taken)
        });
        let command = own.iter().chain(synonyms.flatten()).fold(command, |command, word| {
            let is_known = *word == name || command.get_all_aliases().any(|alias| alias == *word);
            if is_known || is_taken(word) { command } else { command.alias(word) }
        });
        add_below(command, &format!("{path} "))
    })
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::command::Cli;

    #[test]
    fn guessed_names_find_their_commands() {
        let root = apply(Cli::command());
        root.clone().debug_assert();
        let find =
            |path: &str| path.split(' ').try_fold(&root, Command::find_subcommand).map(Command::get_name);
        for (guess, name) in [
            ("token delete", "remove"),
            ("token unlock", "reset"),
            ("tokens enroll", "init"),
            ("policy remove", "delete"),
            ("resolver update", "add"),
            ("radius client rm", "remove"),
            ("admin api-key delete", "revoke"),
        ] {
            assert_eq!(find(guess), Some(name), "{guess}");
        }
        assert_eq!(find("key create"), None, "it could mean `key new` or `key add`");
        for (path, _) in ALIASES {
            assert!(find(path).is_some(), "{path}");
        }
    }
}
