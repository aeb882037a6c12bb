//! Checks that the table of actions in the manual matches the catalogue.

use std::fmt::Write as _;
use std::path::Path;

use tessera_core::policy::Scope;
use tessera_core::policy::catalogue::{AllowedValues, Definition, definitions};
use tessera_core::policy::value::ValueType;

const BEGIN_MARKER: &str =
    "<!-- actions: generated from the catalogue by `UPDATE_DOCS=1 cargo test -p tessera-core manual` -->\n";
const END_MARKER: &str = "<!-- end of actions -->";

fn values(definition: &Definition) -> String {
    let list = |texts: &[&str]| texts.iter().map(|text| format!("`{text}`")).collect::<Vec<_>>().join(", ");
    match (definition.values, definition.kind) {
        (AllowedValues::OneOf(texts), _) => list(texts),
        (AllowedValues::ListOf(texts), _) => format!("some of {}", list(texts)),
        (AllowedValues::Range(least, most), _) => format!("{least} to {most}"),
        (AllowedValues::Any, ValueType::Bool) => "on or off".to_owned(),
        (AllowedValues::Any, ValueType::Int) => "number".to_owned(),
        (AllowedValues::Any, ValueType::IntOrDuration) => "number or duration".to_owned(),
        (AllowedValues::Any, ValueType::Text | ValueType::Set) => "text".to_owned(),
    }
}

fn table() -> String {
    let mut text = String::new();
    for scope in Scope::ALL {
        let mut rows = definitions(scope).peekable();
        if rows.peek().is_none() {
            continue;
        }
        writeln!(text, "\n### {scope}\n\n| action | values | meaning |\n|---|---|---|").unwrap();
        for row in rows {
            let description = row.description().replace('|', "\\|").replace('<', "&lt;").replace('*', "\\*");
            writeln!(text, "| `{}` | {} | {description} |", row.name, values(row)).unwrap();
        }
    }
    text.push('\n');
    text
}

#[test]
fn the_manual_lists_every_action_of_the_catalogue() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/policies.md");
    let manual = std::fs::read_to_string(&path).unwrap();
    let (before, rest) =
        manual.split_once(BEGIN_MARKER).expect("the manual lacks the start marker for the actions");
    let (listed, after) = rest.split_once(END_MARKER).expect("the list of actions has no end marker");
    let expected = table();
    #[expect(clippy::disallowed_methods, reason = "lets a developer regenerate the table")]
    if std::env::var("UPDATE_DOCS").is_ok() {
        std::fs::write(&path, format!("{before}{BEGIN_MARKER}{expected}{END_MARKER}{after}")).unwrap();
        return;
    }
    assert_eq!(listed, expected, "run the test once with UPDATE_DOCS=1");
}
