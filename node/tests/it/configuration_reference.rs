//! Generates `docs/reference/configuration.md` from the example configuration.
//!
//! The unit test `example_config_documents_exactly_the_supported_keys` checks that the example is complete.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::mem::take;

const EXAMPLE: &str = include_str!("../../../deploy/node.example.toml");

const INTRODUCTION: &str = "\
<!-- Generated from deploy/node.example.toml. Do not edit; see CONTRIBUTING.md. -->
# Node configuration

Each node reads one TOML file at startup. To validate the file, the cluster key and the certificates without starting the
node, run `tessera server --config FILE --check-config`, which exits with 1 if it finds a problem. A key without a default is
unset unless you set it. Cluster-wide [settings](settings.md) are not in this file.
";

/// Turns the collected comment lines into a Markdown block.
fn block(comment: &str) -> String {
    let has_markup = comment.split('`').step_by(2).any(|text| text.contains(['<', '*']));
    assert!(!has_markup, "put `<` and `*` in backticks: {comment}");
    if comment.is_empty() { String::new() } else { format!("\n{comment}") }
}

#[test]
fn configuration_reference_is_current() {
    let mut page = INTRODUCTION.to_owned();
    let mut comment = String::new();
    let mut section = "";
    // `[[members]]` appears several times, but is described once.
    let mut described = BTreeSet::new();
    // The first block is only about the example file itself.
    for line in EXAMPLE.lines().skip_while(|line| !line.is_empty()) {
        let content = line.trim_start_matches('#');
        if line == "#" || line.starts_with("# ") {
            writeln!(comment, "{}", content.trim_start()).unwrap();
            continue;
        }
        let description = block(&take(&mut comment));
        if let Some((key, value)) = content.split_once(" = ") {
            if described.insert((section, key)) {
                assert!(!description.is_empty(), "{section}.{key} has no comment");
                let (label, value) = match value.strip_suffix("  # default") {
                    Some(default) => ("Default", default),
                    None => ("Example", value),
                };
                writeln!(page, "\n### `{section}.{key}`\n{description}\n{label}: `{value}`").unwrap();
            }
        } else if content.starts_with('[') {
            section = content.trim_matches(['[', ']']);
            if described.insert((section, "")) {
                write!(page, "\n## `{content}`\n{description}").unwrap();
            }
        } else {
            assert!(line.is_empty(), "unexpected line: {line}");
            page.push_str(&description);
        }
    }
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/configuration.md")]
        .assert_eq(&page);
}
