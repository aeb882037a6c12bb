//! Reads from a crate's source which files import which.
//!
//! Every path counts, in `use` or in an expression, and leads through re-exports to the file that defines the item.
//! Comments and test code are left out. Method calls and names that come from a glob are not seen.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// A path from the crate's root.
pub(super) type ItemPath = Vec<String>;

/// Returns pairs of an importing and an imported module. `files` is keyed by the path below `src`.
pub(super) fn read(files: &BTreeMap<PathBuf, String>) -> BTreeSet<(ItemPath, ItemPath)> {
    let modules = modules(files);
    let (mut references, mut aliases) = (Vec::new(), BTreeMap::new());
    for (module, code) in &modules {
        let mut consumed = 0;
        for (separator, _) in code.match_indices("::") {
            let before = code[..separator].trim_end_matches(is_name_char);
            let first = &code[before.len()..separator];
            let is_inward = first == "self" || modules.contains_key(&join(module, first));
            if separator < consumed
                || before.ends_with("::")
                || !(is_inward || matches!(first, "crate" | "super"))
            {
                continue;
            }
            let (mut rest, mut paths) = (&code[before.len()..], Vec::new());
            expand_use_tree(&mut rest, module.clone(), &mut paths);
            consumed = code.len() - rest.len();
            let is_public = before.ends_with("pub use ") || before.ends_with(") use ");
            for (name, path) in paths {
                if (is_public || before == "use " || before.ends_with("\nuse ")) && name != "*" {
                    aliases.insert(join(module, &name), path.clone());
                }
                // A parent that only passes on its child's item does not depend on it.
                let is_passed_on = is_public && path.starts_with(module);
                references.extend((!is_passed_on).then_some((module, path)));
            }
        }
    }
    let defining_module = |mut path: ItemPath| {
        // A macro can be re-exported under its own name, which leads back to the same path.
        let mut seen = BTreeSet::new();
        loop {
            let depth = (1..=path.len()).rfind(|end| modules.contains_key(&path[..*end])).unwrap_or(0);
            match path.get(..=depth).and_then(|item| aliases.get(item)).filter(|target| seen.insert(*target))
            {
                Some(target) => path = [target.as_slice(), &path[depth + 1..]].concat(),
                None => return path[..depth].to_vec(),
            }
        }
    };
    references.into_iter().map(|(module, path)| (module.clone(), defining_module(path))).collect()
}

/// Returns the code of each module, without comments and tests.
fn modules(files: &BTreeMap<PathBuf, String>) -> BTreeMap<ItemPath, String> {
    let (mut modules, mut test_modules) = (BTreeMap::<ItemPath, String>::new(), Vec::new());
    for (file, text) in files {
        let mut module: ItemPath =
            file.with_extension("").iter().map(|name| name.to_str().unwrap().to_owned()).collect();
        module.retain(|name| !matches!(name.as_str(), "lib" | "main" | "mod"));
        let code = modules.entry(module.clone()).or_default();
        let mut lines = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        while let Some(line) = lines.next() {
            if line != "#[cfg(test)]" && !line.starts_with("#[cfg(any(test,") {
                code.extend([line, "\n"]);
                continue;
            }
            let last = lines.find(|line| !line.starts_with(' ') && line.ends_with([';', '}'])).unwrap();
            test_modules
                .extend(last.split_once("mod ").map(|(_, name)| join(&module, name.trim_end_matches(';'))));
        }
    }
    modules.retain(|module, _| !test_modules.iter().any(|test| module.starts_with(test)));
    modules
}

/// Consumes a path from the start of `code` and adds it to `paths`, with the name that `use` would give it. Braces
/// expand to several paths.
fn expand_use_tree(code: &mut &str, mut path: ItemPath, paths: &mut Vec<(String, ItemPath)>) {
    loop {
        *code = code.trim_start();
        if code.starts_with('{') {
            while let Some(rest) = code.strip_prefix(['{', ',']) {
                *code = rest;
                expand_use_tree(code, path.clone(), paths);
                *code = code.trim_start_matches(|next| !matches!(next, ',' | '}'));
            }
            *code = code.strip_prefix('}').unwrap_or(code);
            return;
        }
        let rest = code.trim_start_matches(is_name_char);
        match code.strip_suffix(rest).unwrap() {
            "" if rest.starts_with('}') => return,
            "" if rest.starts_with('*') => path.push("*".to_owned()),
            "" | "self" => {}
            // Each folder in `bin` is a crate of its own.
            "crate" => path.truncate(if path.first().is_some_and(|name| name == "bin") { 2 } else { 0 }),
            "super" => drop(path.pop()),
            name => path.push(name.to_owned()),
        }
        *code = rest.strip_prefix("::").unwrap_or(rest);
        if !rest.starts_with("::") {
            let alias =
                rest.strip_prefix(" as ").and_then(|rest| rest.split(|next| !is_name_char(next)).next());
            let name = alias.or(path.last().map(String::as_str)).unwrap_or_default().to_owned();
            return paths.push((name, path));
        }
    }
}

fn is_name_char(next: char) -> bool {
    next.is_alphanumeric() || next == '_'
}

fn join(module: &[String], name: &str) -> ItemPath {
    [module, &[name.to_owned()]].concat()
}
