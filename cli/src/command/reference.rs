//! Generates `docs/reference/cli.md` from the clap definition.
//!
//! The page does not use clap's rendered help, which depends on the terminal width and on environment variables.

use std::collections::BTreeMap;

use clap::builder::PossibleValue;
use clap::{Arg, Command, CommandFactory as _};

use super::{Cli, groups};

const HEADER: &str = "\
<!-- Generated from cli/src/command.rs. Do not edit; see CONTRIBUTING.md. -->
# Command line

This page lists every `tessera` command with the text of its `--help`. To connect to a cluster or write scripts, start with
[Administration](../guides/administration.md#command-line). All client commands take the [global options](#global-options).
Options that several commands share are described at the first of them, and the others link there.";

/// Shared options that take fewer characters than this are repeated, because a link would be no shorter.
const SHARED_CHARS_MIN: usize = 100;

/// The command at which each option's description first appears.
type Described = BTreeMap<String, String>;

#[test]
fn cli_reference_is_current() {
    let mut root = Cli::command().disable_help_flag(true).disable_help_subcommand(true);
    root.build();
    let mut blocks = vec![
        HEADER.to_owned(),
        index(&root, "tessera"),
        "## Global options".to_owned(),
        argument_list(&root, Arg::is_global_set, "tessera", &mut Described::new()),
        footer(&root),
    ];
    add_sections(&mut blocks, &root, "tessera", &mut Described::new());
    blocks.retain(|block| !block.is_empty());
    let page = blocks.join("\n\n") + "\n";
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/cli.md")]
        .assert_eq(&page);
}

#[test]
fn help_text_becomes_markdown() {
    assert_eq!(
        markdown("Pass <x> or * to --dry-run, not `<y>`.\n\nExample:\n  tessera why \\\n    alice"),
        "Pass \\<x> or \\* to `--dry-run`, not `<y>`.\n\nExample:\n\n```text\ntessera why \\\n  alice\n```"
    );
}

/// Returns the visible subcommands in alphabetical order.
fn subcommands(parent: &Command) -> Vec<&Command> {
    let mut commands: Vec<&Command> =
        parent.get_subcommands().filter(|command| !command.is_hide_set()).collect();
    commands.sort_by_key(|command| command.get_name().to_owned());
    commands
}

/// Returns a list of links to the subcommands. `path` is the parent command as typed.
fn index(parent: &Command, path: &str) -> String {
    let groups = groups::of(parent);
    if groups.is_empty() {
        return links(&subcommands(parent), path);
    }
    let lists =
        groups.iter().map(|(heading, commands)| format!("**{heading}**\n\n{}", links(commands, path)));
    lists.collect::<Vec<_>>().join("\n\n")
}

fn links(commands: &[&Command], path: &str) -> String {
    let anchor = path.replace(' ', "-");
    let entries = commands.iter().map(|command| {
        let name = command.get_name();
        let about = command.get_about().unwrap().to_string();
        format!("* [`{name}`](#{anchor}-{name}): {}", escape(&about))
    });
    entries.collect::<Vec<_>>().join("\n")
}

/// Adds a section for every command below `parent`.
fn add_sections(blocks: &mut Vec<String>, parent: &Command, parent_path: &str, described: &mut Described) {
    for command in subcommands(parent) {
        let path = format!("{parent_path} {}", command.get_name());
        let about = command.get_long_about().or_else(|| command.get_about()).unwrap();
        blocks.extend([
            format!("{} {path}", "#".repeat(path.split(' ').count())),
            markdown(&with_full_stop(&about.to_string())),
            format!("```text\n{}\n```", command.clone().render_usage()),
            index(command, &path),
            argument_list(command, |argument| !argument.is_global_set(), &path, described),
            footer(command),
        ]);
        add_sections(blocks, command, &path, described);
    }
}

fn footer(command: &Command) -> String {
    let text = command.get_after_long_help().or_else(|| command.get_after_help());
    text.map(|text| markdown(&text.to_string())).unwrap_or_default()
}

fn argument_list(
    command: &Command,
    include: fn(&Arg) -> bool,
    path: &str,
    described: &mut Described,
) -> String {
    let mut arguments: Vec<&Arg> =
        command.get_arguments().filter(|argument| include(argument) && !argument.is_hide_set()).collect();
    arguments.sort_by_key(|argument| !argument.is_positional());
    let mut by_source = BTreeMap::<String, Vec<&Arg>>::new();
    for argument in arguments.iter().filter(|argument| !argument.is_positional()) {
        let source = described.entry(argument_item(argument)).or_insert_with(|| path.to_owned());
        by_source.entry(source.clone()).or_default().push(argument);
    }
    let length = |shared: &[&Arg]| shared.iter().map(|argument| argument_item(argument).len()).sum::<usize>();
    by_source.retain(|source, shared| source != path && length(shared) >= SHARED_CHARS_MIN);
    arguments.retain(|argument| !by_source.values().flatten().any(|shared| shared == argument));
    let links = by_source.iter().map(|(source, shared)| {
        let names: Vec<String> = shared.iter().map(|argument| format!("`{argument}`")).collect();
        format!("* {}: See [`{source}`](#{}).", names.join(", "), source.replace(' ', "-"))
    });
    arguments.into_iter().map(argument_item).chain(links).collect::<Vec<_>>().join("\n")
}

fn argument_item(argument: &Arg) -> String {
    let mut names = vec![format!("`{argument}`")];
    names.extend(argument.get_short().map(|short| format!("`-{short}`")));
    names.extend(argument.get_visible_aliases().into_iter().flatten().map(|alias| format!("`--{alias}`")));

    let help = argument.get_long_help().or_else(|| argument.get_help()).unwrap().to_string();
    let mut sentences: Vec<String> = help.split("\n\n").map(|text| escape(&with_full_stop(text))).collect();
    let values: Vec<String> = argument.get_possible_values().iter().filter_map(possible_value).collect();
    if !values.is_empty() {
        sentences.push(format!("Values: {}.", values.join(", ")));
    }
    let defaults: Vec<&str> =
        argument.get_default_values().iter().filter_map(|value| value.to_str()).collect();
    let default = defaults.join(",");
    if argument.get_action().takes_values() && !default.is_empty() {
        sentences.push(format!("Default: `{default}`."));
    }
    sentences.extend(argument.get_env().map(|name| format!("Environment: `{}`.", name.to_string_lossy())));
    format!("* {}: {}", names.join(", "), sentences.join(" "))
}

fn possible_value(value: &PossibleValue) -> Option<String> {
    let help = value.get_help().map(|help| format!(" ({})", escape(&help.to_string()))).unwrap_or_default();
    (!value.is_hide_set()).then(|| format!("`{}`{help}", value.get_name()))
}

/// Restores the full stop that clap removes from a one-paragraph description.
fn with_full_stop(text: &str) -> String {
    if text.ends_with(['.', '…', ':']) { text.to_owned() } else { format!("{text}.") }
}

/// Converts help text to Markdown. Indented lines become code blocks, and every other line becomes a paragraph.
fn markdown(text: &str) -> String {
    let lines: Vec<&str> = text.lines().filter(|line| !line.is_empty()).collect();
    let blocks = lines.chunk_by(|a, b| a.starts_with("  ") && b.starts_with("  ")).map(|block| {
        let code: Vec<&str> = block.iter().filter_map(|line| line.strip_prefix("  ")).collect();
        if code.is_empty() { escape(block[0]) } else { format!("```text\n{}\n```", code.join("\n")) }
    });
    blocks.collect::<Vec<_>>().join("\n\n")
}

/// Escapes Markdown syntax outside code spans.
fn escape(text: &str) -> String {
    let mut parts: Vec<String> = text.split('`').map(str::to_owned).collect();
    for prose in parts.iter_mut().step_by(2) {
        let escaped =
            prose.replace('\\', "\\\\").replace('<', "\\<").replace('*', "\\*").replace("'_'", "`_`");
        *prose = escaped.split(' ').map(quote_flag).collect::<Vec<_>>().join(" ");
    }
    parts.join("`")
}

/// Puts a flag in a code span, so that its hyphens are not typeset as a dash.
fn quote_flag(word: &str) -> String {
    if !word.starts_with("--") {
        return word.to_owned();
    }
    let (flag, punctuation) = word.split_at(word.trim_end_matches(['.', ',', ';', ':', ')', ']']).len());
    format!("`{flag}`{punctuation}")
}
