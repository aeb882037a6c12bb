//! Generates the manual's reference page for upgrade steps.

use clap::ValueEnum as _;

use super::catalogue::{Phase, Release, Step};

const INTRODUCTION: &str = "\
<!-- Generated from cli/src/command/doctor. Do not edit; see CONTRIBUTING.md. -->
# Upgrade steps

This page has every step of an [upgrade](../operations/upgrading.md). You need the section for your version and all
sections above it. `tessera doctor --upgrade` selects the steps for your cluster, and gives each a status:

| Status | Meaning | Printed |
|---|---|---|
| `applies` | The step concerns every cluster, or yours uses the feature. Inactive policies count. | In full, even after you have done it |
| `check_yourself` | The step depends on something outside the cluster, or on data that could not be read. | As one line, unless you pass `--full` |
| `not_applicable` | The cluster does not use the feature. | Only with `--json` |

The command reads the cluster's status, configuration and token list with your permissions. If any `admin` policy is
limited to some realms, it cannot rule out a token type.

With `--json`, the report has `from` (null if no upgrade awaits review), `to`, `format_level` and `steps`. Each step has
`id`, `phase` (`before` or `after`), `summary`, `text`, `see`, `status`, `found` (the objects concerned) and `unknown`
(what could not be decided).

## The starting version

Until the last node is upgraded, the active format level identifies the starting version. The cluster then records that
level, and backups keep the record. Restoring an older version's backup counts as an upgrade. The doctor starts from the
recorded level, or from `upgrade.reviewed_level` if that is higher. This setting cannot exceed the active level, and is
not part of configuration files or rollbacks.

Versions before 0.3.0 kept no such record. For example, if you went from 0.1.0 to 0.2.0 without following the steps,
pass `--from 0.1.0`.
";

fn render(Step { id, when, summary, text, see, .. }: &Step) -> String {
    let conditions: Vec<String> = when.iter().map(ToString::to_string).collect();
    let audience = if when.is_empty() {
        "to every cluster".to_owned()
    } else {
        format!("if {}", conditions.join(", or "))
    };
    let link = see.as_ref().map(|page| format!(" [More](../{page}).")).unwrap_or_default();
    format!("\n#### `{id}`\n\n**{summary}** {text}{link}\n\nApplies {audience}.\n")
}

#[test]
fn upgrade_reference_is_current() {
    let mut page = INTRODUCTION.to_owned();
    for release in Release::value_variants().iter().rev() {
        let steps = release.steps_to_next().unwrap();
        page.extend(["\n## From ", release.name().as_str(), "\n"]);
        for phase in Phase::ALL {
            page.extend(["\n### ", phase.title(), "\n"]);
            page.extend(steps.iter().filter(|step| step.phase == phase).map(render));
        }
    }
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/upgrade-steps.md")]
        .assert_eq(&page);
}
