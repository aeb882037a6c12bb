//! Which imports form a cycle.
//!
//! 1. The modules of one folder must not import each other in a circle, at any depth. A module includes all files
//!    below it.
//! 2. A file directly in `src` must not be in a circle with its children either, unless it is one of the
//!    [`SPLIT_MODULES`]. Further down, a parent and its children are one module split for length, and may use each other.

use std::collections::{BTreeMap, BTreeSet};

use super::imports::{self, ItemPath};

/// Token types and rules build on each other in turn, so the children of this module count as top-level modules.
const FLATTENED: (&str, &str) = ("tessera-core", "decide");

/// Top-level modules that both call their children and declare what those share, as (package, module, the children
/// to which rule 2 still applies).
const SPLIT_MODULES: &[(&str, &str, &[&str])] = &[
    ("tessera", "command", &[]),
    ("tessera-api-http", "metrics", &[]),
    ("tessera-api-http", "rate_limit", &[]),
    ("tessera-chaos-tests", "invariant", &[]),
    ("tessera-connectors", "message", &[]),
    ("tessera-connectors", "password", &[]),
    ("tessera-connectors", "sink", &[]),
    ("tessera-core", "audit", &["event"]),
    ("tessera-core", "import", &["managed_users"]),
    ("tessera-core", "settings", &["branding", "masking"]),
    ("tessera-core", "token", &["serial"]),
    ("tessera-node", "config", &["testing"]),
    ("tessera-raft", "audit_log", &[]),
    ("tessera-raft", "cluster", &["status"]),
    ("tessera-raft", "snapshot", &["state_snapshot"]),
    ("tessera-raft", "state", &["btree"]),
];

type Graph<'a> = BTreeMap<&'a [String], BTreeSet<&'a [String]>>;

/// Returns the imports that are part of a cycle, as `a -> b`.
pub(super) fn find(package: &str, imports: &BTreeSet<(ItemPath, ItemPath)>) -> BTreeSet<String> {
    let (mut siblings, mut families) = (Graph::new(), Graph::new());
    for (from, to) in imports {
        let shared = from.iter().zip(to).take_while(|(left, right)| left == right).count();
        if shared < from.len().min(to.len()) {
            siblings.entry(sibling(package, from, shared)).or_default().insert(sibling(package, to, shared));
        }
        if shared > 0 {
            families.entry(family_member(package, from)).or_default().insert(family_member(package, to));
        }
    }
    let mut found = BTreeSet::new();
    for graph in [siblings, families] {
        for (from, used) in &graph {
            let circular = used.iter().filter(|to| *to != from && reaches(&graph, to, from));
            found.extend(circular.map(|to| format!("{} -> {}", from.join("::"), to.join("::"))));
        }
    }
    found
}

/// Returns the module at this depth that contains `path`.
fn sibling<'a>(package: &str, path: &'a [String], depth: usize) -> &'a [String] {
    let depth = if (package, path[0].as_str()) == FLATTENED { depth.max(1) } else { depth };
    path.get(..=depth).unwrap_or(path)
}

/// Returns the top-level module or child that `path` counts as under rule 2.
fn family_member<'a>(package: &str, path: &'a [String]) -> &'a [String] {
    let [parent, child, ..] = path else { return path };
    let is_part_of_parent = SPLIT_MODULES.iter().any(|(name, module, separate)| {
        *name == package && module == parent && !separate.contains(&child.as_str())
    });
    &path[..if is_part_of_parent { 1 } else { 2 }]
}

fn reaches<'a>(graph: &Graph<'a>, start: &'a [String], goal: &[String]) -> bool {
    let (mut pending, mut seen) = (vec![start], BTreeSet::new());
    while let Some(module) = pending.pop() {
        if seen.insert(module) {
            pending.extend(graph.get(module).into_iter().flatten());
        }
    }
    seen.contains(goal)
}

fn cycles_in(files: &[(&str, &str)]) -> String {
    let files = files.iter().map(|(name, code)| (name.into(), (*code).to_owned())).collect();
    Vec::from_iter(find("tessera-core", &imports::read(&files))).join(", ")
}

#[test]
fn cycles_are_found_through_grouped_and_super_imports() {
    let files = [
        ("a.rs", "use crate::{leaf::{self, X as Y}, b,};"),
        ("b.rs", ""),
        ("b/inner.rs", "fn f() { super::super::a::g(); }"),
        ("leaf.rs", ""),
        ("top.rs", "use crate::a;"),
    ];
    assert_eq!(cycles_in(&files), "a -> b, b -> a");
}

#[test]
fn a_re_export_does_not_hide_a_cycle_between_files() {
    let files =
        [("a/b.rs", "pub use x::X as Z;"), ("a/b/x.rs", "use super::y::*;"), ("a/b/y.rs", "use super::Z;")];
    assert_eq!(cycles_in(&files), "a::b::x -> a::b::y, a::b::y -> a::b::x");
}

#[test]
fn comments_and_tests_form_no_cycle() {
    let tests = "// crate::a\n#[cfg(test)]\nmod mock;\n#[cfg(test)]\nmod tests {\n    use crate::a;\n}\n";
    let with =
        |code: &str| cycles_in(&[("a.rs", "use crate::b;"), ("b.rs", code), ("b/mock.rs", "use crate::a;")]);
    assert_eq!(with(tests), "");
    assert_eq!(with(&format!("{tests}use crate::a;")), "a -> b, b -> a");
}

#[test]
fn only_split_modules_and_their_children_may_use_each_other() {
    let mutual = |parent: &str, child: &str| {
        let (parent_file, child_file) = (format!("{parent}.rs"), format!("{parent}/{child}.rs"));
        cycles_in(&[(&parent_file, &format!("fn f() {{ {child}::g() }}")), (&child_file, "use super::f;")])
    };
    assert_eq!(mutual("a", "b"), "a -> a::b, a::b -> a");
    assert_eq!(mutual("token", "serial"), "token -> token::serial, token::serial -> token");
    assert_eq!(mutual("token", "totp"), "");
    assert_eq!(mutual("a/b", "c"), "");
}
