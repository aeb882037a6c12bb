//! Generates the manual's reference of policy actions from the catalogue.

use std::fmt::Write as _;

use tessera_core::policy::Scope;
use tessera_core::policy::catalogue::{AllowedValues, Definition, definitions};
use tessera_core::policy::value::ValueType;

const INTRODUCTION: &str = "\
<!-- Generated from core/src/policy/catalogue. Do not edit; see CONTRIBUTING.md. -->
# Policy actions

These are the actions that a [policy](../linotp/policies.md) can contain, by scope. Allowed values are in parentheses.
An action without values is either on or off. [Policy matching](policy-matching.md) describes the syntax.
";

/// Describes the allowed values. Returns `None` for an action that is either on or off.
fn values(definition: &Definition) -> Option<String> {
    let list = |texts: &[&str]| texts.iter().map(|text| format!("`{text}`")).collect::<Vec<_>>().join(", ");
    Some(match (definition.values, definition.kind) {
        (AllowedValues::OneOf(texts), _) => format!("one of {}", list(texts)),
        (AllowedValues::ListOf(texts), _) => format!("any of {}", list(texts)),
        (AllowedValues::Range(least, most), _) => format!("{least} to {most}"),
        (AllowedValues::Any, ValueType::Bool) => return None,
        (AllowedValues::Any, ValueType::Int) => "number".to_owned(),
        (AllowedValues::Any, ValueType::IntOrDuration) => "number or duration".to_owned(),
        (AllowedValues::Any, ValueType::Text | ValueType::Set) => "text".to_owned(),
    })
}

fn write_action(page: &mut String, definition: &Definition) {
    let values = values(definition).map(|values| format!(" ({values})")).unwrap_or_default();
    let indented = definition.markdown().replace('\n', "\n  ").replace("\n  \n", "\n\n");
    writeln!(page, "\n* **`{}`**{values}: {indented}", definition.name).unwrap();
}

#[test]
fn the_policy_action_reference_is_current() {
    let mut page = INTRODUCTION.to_owned();
    for scope in Scope::ALL.into_iter().filter(|scope| definitions(*scope).next().is_some()) {
        writeln!(page, "\n## {scope}").unwrap();
        for definition in definitions(scope) {
            write_action(&mut page, definition);
        }
    }
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/policy-actions.md")]
        .assert_eq(&page);
}
