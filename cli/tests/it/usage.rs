//! Tests for exit codes and help output, which need no server.

use std::process::Command;

use crate::support::{ClosedPort, stderr, stdout, tessera};

#[test]
fn version_names_the_commit_and_the_format_level() {
    let text = stdout(&tessera(&["--version"]).output().unwrap());
    let rest = text.strip_prefix(concat!("tessera ", env!("CARGO_PKG_VERSION"), " (commit ")).unwrap();
    let commit = rest.trim_end().strip_suffix(", format level 8)").unwrap();
    assert!(commit == "unknown" || commit.bytes().filter(u8::is_ascii_hexdigit).count() >= 8, "{text}");
}

#[test]
fn exit_codes_distinguish_failures() {
    let home = tempfile::tempdir().unwrap();
    let code = |arguments: &[&str]| {
        let mut command = tessera(arguments);
        let output = command.env("HOME", home.path()).env_remove("XDG_STATE_HOME").output().unwrap();
        (output.status.code(), stderr(&output))
    };
    let closed_port = ClosedPort::new();
    let unreachable_url = &closed_port.url();
    for (arguments, expected) in [
        (vec!["token", "frobnicate"], 2),
        (vec!["token", "list"], 2),
        (vec!["token", "list", "--url", "ftp://a", "--user", "a", "--password", "b"], 2),
        (vec!["token", "list", "--url", unreachable_url], 4),
        (vec!["logout"], 4),
        (vec!["token", "list", "--url", unreachable_url, "--user", "a", "--password", "b"], 3),
        (vec!["token", "check", "--owner", "a", "123456", "--url", unreachable_url], 3),
        (vec!["server", "--config", "/nonexistent/node.toml"], 1),
    ] {
        let (found, text) = code(&arguments);
        assert_eq!(found, Some(expected), "{arguments:?}: {text}");
        assert!(!text.is_empty());
    }
}

#[test]
fn the_https_ca_is_not_used_as_the_cluster_ca() {
    let arguments = "cert node --cluster-id 7c9e6679-7425-40de-944b-e07fc1f90ae7 --node-id 1 --ca-key a --out b --key-out c";
    let mut command = tessera(&arguments.split(' ').collect::<Vec<_>>());
    let output = command.env("TESSERA_CA", "/etc/hostname").output().unwrap();
    assert_eq!(
        (output.status.code(), stderr(&output).as_str()),
        (Some(2), "tessera: --ca FILE is missing\n")
    );
}

#[test]
fn completion_and_help_are_printed() {
    for (arguments, expected) in [
        (vec!["completion", "bash"], "_tessera"),
        (vec!["completion", "zsh"], "#compdef tessera"),
        (vec!["--help"], "Exit codes:"),
        (vec!["token", "init", "--help"], "Examples:"),
        (vec!["dev", "--help"], "cluster.json"),
    ] {
        let output = tessera(&arguments).output().unwrap();
        assert!(output.status.success());
        assert!(stdout(&output).contains(expected), "{arguments:?}");
    }
}

#[test]
fn shell_completion_offers_token_types() {
    let script = stdout(&tessera(&["completion", "fish"]).output().unwrap());
    let mut options = script.split("complete -c tessera ");
    let types = options.find(|option| option.contains("from init\" -l type ")).unwrap_or_default();
    for name in ["hmac", "totp", "ocra2"] {
        assert!(types.contains(name), "{script}");
    }
}

/// Runs in a real bash, with a shell function standing in for a logged-in `tessera`.
#[test]
fn bash_completes_names_from_the_server() {
    let temp = tempfile::tempdir().unwrap();
    let script = tessera(&["completion", "bash"]).output().unwrap().stdout;
    std::fs::write(temp.path().join("completion"), script).unwrap();
    let complete = |line: &str| {
        let words = format!(
            "tessera() {{ printf '%s\\n' \"$*\"; }}; source ./completion; COMP_WORDS=({line}); \
             COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1)); _tessera_with_names tessera \"${{COMP_WORDS[-1]}}\" x; \
             printf '%s\\n' \"${{COMPREPLY[@]}}\""
        );
        let output = Command::new("bash").args(["-c", &words]).current_dir(temp.path()).output().unwrap();
        stdout(&output)
    };
    for (line, names) in [
        ("tessera token show HOTP", "tokens --begin HOTP"),
        ("tessera token list --realm of", "realms --begin of"),
        ("tessera realm set demo --resolver ''", "resolvers --begin"),
    ] {
        assert!(
            complete(line).contains(&format!("completion --names {names}")),
            "{line}: {}",
            complete(line)
        );
    }
    assert!(complete("tessera token li").contains("list"));
}

#[test]
fn a_port_conflict_leaves_no_dev_directory() {
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path().join("tessera-dev");
    let closed_port = ClosedPort::new();
    let port = closed_port.address.rsplit(':').next().unwrap();
    let output =
        tessera(&["dev", "--data-dir", directory.to_str().unwrap(), "--http-port", port]).output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(
        stderr(&output).contains(&format!("cannot bind 127.0.0.1:{port} for node 1")),
        "{}",
        stderr(&output)
    );
    assert!(!directory.exists());
}
