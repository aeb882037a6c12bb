//! The dependency graph of the workspace, which Cargo cannot forbid by itself.

#![allow(clippy::unwrap_used, reason = "clippy knows test functions, but not their helpers, as tests")]

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

use regex::Regex;
use serde_json::Value;

/// Everything `tessera-core` may be linked with. Nothing here performs I/O, reads a clock or starts a thread.
/// `getrandom` with `libc` and `cfg-if` comes with a default feature of `aead` and is not called.
const CORE_MAY_USE: [&str; 60] = [
    "aead",
    "aes",
    "aes-gcm",
    "block-buffer",
    "block-padding",
    "cbc",
    "cfg-if",
    "cipher",
    "cmac",
    "cmov",
    "const-oid",
    "core_detect",
    "cpubits",
    "cpufeatures",
    "crypto-common",
    "ctr",
    "ctutils",
    "curve25519-dalek",
    "curve25519-dalek-derive",
    "data-encoding",
    "dbl",
    "digest",
    "eax",
    "encoding_rs",
    "getrandom",
    "ghash",
    "hmac",
    "hybrid-array",
    "inout",
    "ipnet",
    "itoa",
    "jiff",
    "jiff-core",
    "libc",
    "md-5",
    "memchr",
    "multiversion_no_op",
    "pbkdf2",
    "percent-encoding",
    "polyval",
    "proc-macro2",
    "quick-xml",
    "quote",
    "rand_core",
    "scopeguard",
    "serde",
    "serde_core",
    "serde_derive",
    "serde_json",
    "sha1",
    "sha2",
    "simdutf8",
    "smol_str",
    "subtle",
    "syn",
    "thiserror",
    "thiserror-impl",
    "typenum",
    "universal-hash",
    "zeroize",
];

/// The same, for names too long for the table above.
const CORE_MAY_USE_TOO: [&str; 11] = [
    "regex",
    "regex-automata",
    "regex-syntax",
    "ring",
    "tessera-core",
    "tinyvec",
    "unicode-ident",
    "unicode-normalization",
    "untrusted",
    "zeroize_derive",
    "zmij",
];

fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}

fn cargo(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO"))
        .current_dir(workspace())
        .args(arguments)
        .args(["--offline", "--locked"])
        .output()
        .unwrap();
    assert!(output.status.success(), "cargo {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Packages in the normal dependency tree of a package, down to a depth.
fn tree(package: &str, depth: &str) -> BTreeSet<String> {
    let text = cargo(&["tree", "-p", package, "-e", "normal", "--prefix", "none", "--depth", depth]);
    text.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect()
}

#[test]
fn core_is_linked_with_nothing_outside_its_list() {
    let allowed: BTreeSet<String> =
        CORE_MAY_USE.iter().chain(&CORE_MAY_USE_TOO).map(|name| (*name).to_owned()).collect();
    let used = tree("tessera-core", "99");
    assert!(used.contains("tessera-core"), "the tree is empty");
    let foreign: Vec<&String> = used.difference(&allowed).collect();
    assert!(foreign.is_empty(), "tessera-core now depends on {foreign:?}");
}

#[test]
fn api_does_not_depend_on_consensus_or_storage() {
    let used = tree("tessera-api", "1");
    assert!(used.contains("tessera-node"), "{used:?}");
    for forbidden in ["openraft", "sled", "tonic", "tessera-raft", "tessera-connectors"] {
        assert!(!used.contains(forbidden), "tessera-api depends on {forbidden}");
    }
}

#[test]
fn client_depends_on_no_other_crate_of_ours() {
    let used = tree("tessera-client", "99");
    let ours: Vec<&String> = used.iter().filter(|name| name.starts_with("tessera-")).collect();
    assert_eq!(ours, ["tessera-client"]);
}

/// Each file directly under `tests/` becomes a binary of its own.
#[test]
fn every_crate_has_at_most_one_integration_test_binary() {
    let metadata: Value =
        serde_json::from_str(&cargo(&["metadata", "--format-version", "1", "--no-deps"])).unwrap();
    let packages = metadata["packages"].as_array().unwrap();
    assert!(packages.len() >= 9, "the workspace has {} packages", packages.len());
    for package in packages {
        let tests: Vec<&str> = package["targets"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|target| target["kind"][0] == "test")
            .map(|target| target["name"].as_str().unwrap())
            .collect();
        assert!(tests.is_empty() || tests == ["it"], "{} has the test binaries {tests:?}", package["name"]);
    }
}

/// Parts of the core: its modules, and the rooms of `decide`.
fn part_of(first: &str, second: &str) -> String {
    let is_room = first == "decide"
        && second.starts_with(|letter: char| letter.is_ascii_lowercase())
        && second != "decide";
    if is_room { format!("{first}::{second}") } else { first.to_owned() }
}

/// What each part imports from others, tests left out.
fn imports() -> BTreeMap<String, BTreeSet<String>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let path = Regex::new(r"crate::(\w+)(?:::(\{[^}]*\}|\w+))?").unwrap();
    let (mut folders, mut all) = (vec![root.clone()], BTreeMap::new());
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let file = entry.unwrap().path();
            if file.is_dir() {
                folders.push(file);
                continue;
            }
            let name = file.strip_prefix(&root).unwrap().with_extension("");
            let names: Vec<&str> = name.iter().map(|name| name.to_str().unwrap()).collect();
            if matches!(names.as_slice(), ["lib" | "test_state"] | [.., "tests" | "sample"]) {
                continue;
            }
            let part =
                part_of(names[0], names.get(1).copied().filter(|name| *name != "mod").unwrap_or_default());
            let text = std::fs::read_to_string(&file).unwrap();
            let code = text.split("\n#[cfg(test)]\nmod tests").next().unwrap();
            let code: String = code.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
            let found: &mut BTreeSet<String> = all.entry(part).or_default();
            for names in path.captures_iter(&code) {
                let second = names.get(2).map_or("", |name| name.as_str());
                let seconds = second
                    .trim_matches(['{', '}'])
                    .split(',')
                    .map(|name| name.split("::").next().unwrap().trim());
                found.extend(seconds.map(|second| part_of(&names[1], second)));
            }
        }
    }
    all
}

/// To understand a part, a reader needs only the parts below it, never those above.
#[test]
fn no_parts_of_the_core_import_each_other_in_a_circle() {
    let mut left = imports();
    assert!(left.len() > 40 && left["decide::login"].contains("token"), "{left:?}");
    loop {
        let (known, count): (BTreeSet<String>, usize) = (left.keys().cloned().collect(), left.len());
        left.retain(|part, uses| uses.iter().any(|other| other != part && known.contains(other)));
        if left.len() == count {
            break;
        }
    }
    assert!(left.is_empty(), "these are in circles, or above one: {left:#?}");
}

/// Look for a way to split a file at 500 lines; none may pass 1000.
#[test]
fn no_source_file_of_core_is_too_long() {
    let mut folders = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("src")];
    let mut seen = 0;
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
                continue;
            }
            let lines = std::fs::read_to_string(&path).unwrap().lines().count();
            assert!(lines <= 1000, "{} has {lines} lines", path.display());
            seen += 1;
        }
    }
    assert!(seen > 20, "only {seen} files were found");
}
