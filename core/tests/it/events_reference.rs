//! Generates `docs/reference/events.md`, and guards the names that it has published.

use std::fmt::Write as _;

use serde_json::Value;
use tessera_core::audit::action::AuditAction;
use tessera_core::audit::detail::Detail;
use tessera_core::audit::event::webhook::Payload;
use tessera_core::audit::event_type;
use tessera_core::audit::login_outcome::LoginResult;
use tessera_core::audit::reason::FailureReason;
use tessera_core::record::SinkFormat;

use crate::events::{event, row, syslog_line};

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/events.md");

const INTRODUCTION: &str = "\
<!-- Generated from core/src/audit/event and core/src/audit. Do not edit; see CONTRIBUTING.md. -->
# Events

[Event sinks](../guides/siem.md) receive this schema. Within a version, fields, types and reasons may be added, but are never
renamed or removed. An action of the type `other` may get its own type later. Text is UTF-8. A text field that does not apply
is empty in JSON and absent in CEF.
";

fn examples() -> String {
    let json: Value = serde_json::from_slice(&Payload::single(&event(row())).body).unwrap();
    let cef = syslog_line(row(), SinkFormat::Cef);
    format!(
        "\n```json\n{json:#}\n```\n\n\
         This is the same event as CEF in a syslog message. The facility is `authpriv`, and the MSGID is the type.\n\n\
         ```text\n{cef}```\n"
    )
}

/// Lists the fields of the serialized structs, each with its one-line doc comment.
fn fields() -> String {
    let mut table = "\n## Fields\n\n| JSON | CEF | Description |\n|---|---|---|\n".to_owned();
    for definition in include_str!("../../src/audit/event/json.rs").split("\nstruct ").skip(1) {
        let (mut comment, mut renamed) = (None, None);
        for line in definition.lines().take_while(|line| *line != "}").map(str::trim) {
            if let Some(text) = line.strip_prefix("/// ") {
                assert!(comment.replace(text).is_none(), "keep the comment on one line: {text}");
            } else if line.starts_with("#[serde(rename") {
                renamed = line.split('"').nth(1);
            } else if let Some((field, _)) = line.split_once(": ") {
                let name = renamed.take().unwrap_or(field);
                let text = comment.take().unwrap_or_else(|| panic!("the field {name} has no comment"));
                let (description, cef) = text.split_once(" CEF: ").unwrap_or((text, ""));
                writeln!(table, "| `{name}` | {} | {description} |", cef.trim_end_matches('.')).unwrap();
            }
        }
    }
    table
}

fn types() -> String {
    let mut table =
        "\n## Types\n\n| Type | Severity | Description | Audit actions |\n|---|---|---|---|\n".to_owned();
    for &kind in event_type::ALL {
        assert!(kind.code.len() <= 32 && !kind.title.contains(['|', '\\']), "{kind:?}");
        let has_type = |action: &&AuditAction| {
            let results =
                |detail| [true, false].map(|success| LoginResult::new(action.class, success, detail));
            kind.code != "other"
                && Detail::all().flat_map(results).any(|result| action.event_type(result) == kind)
        };
        let actions: Vec<_> =
            AuditAction::all().filter(has_type).map(|action| format!("`{}`", action.name)).collect();
        let severity = kind.severity.name();
        writeln!(table, "| `{}` | {severity} | {} | {} |", kind.code, kind.title, actions.join(", "))
            .unwrap();
    }
    table
}

fn reasons() -> String {
    let mut table = "\n## Reasons\n\n| Reason | Text in the audit log |\n|---|---|\n".to_owned();
    for reason in FailureReason::ALL {
        writeln!(table, "| `{}` | {} |", reason.code(), reason.sentence().replace("{}", "…")).unwrap();
    }
    table
}

#[test]
fn events_reference_is_current() {
    let page = [INTRODUCTION.to_owned(), examples(), fields(), types(), reasons()].concat();
    // This check comes first, so that regenerating the page cannot drop a published name.
    let published = std::fs::read_to_string(PATH).unwrap();
    for (code, _) in published.lines().filter_map(|line| line.strip_prefix("| `")?.split_once('`')) {
        assert!(page.contains(&format!("\n| `{code}` |")), "the code {code} must not be renamed or removed");
    }
    expect_test::expect_file![PATH].assert_eq(&page);
}
