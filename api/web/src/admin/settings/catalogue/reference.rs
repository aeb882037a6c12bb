//! Generates the manual's reference page for settings.

use tessera_api_http::language::Language;
use tessera_core::branding::{ACCENT_KEY, BANNER_KEY, HIDE_CHECKLIST_KEY, LOGO_KEY};
use tessera_core::decide::cluster::bootstrap::initial_setting;

use super::table::GROUPS;
use super::{SettingSpec, SettingType};
use crate::admin::settings::value::field_value;

const HEADER: &str = "\
<!-- Generated from api/web/src/admin/settings/catalogue. Do not edit; see CONTRIBUTING.md. -->
# Cluster settings

All nodes share these settings, and changes apply immediately. Use the admin UI or `tessera config set KEY VALUE`.
`tessera config delete KEY` restores the default, which can differ from a new cluster's initial value.
Write durations in seconds, or as `15m` or `1d 3h`. Each node also has a [configuration file](configuration.md).
";

/// Settings that are not in the catalogue, because the admin UI edits them on other pages.
const OTHER_SETTINGS: &[(&str, &str)] = &[
    ("DefaultRealm", "The realm for logins that specify none. Set it with `tessera realm default`."),
    (
        LOGO_KEY,
        "A PNG, JPEG, GIF, WebP or SVG image of up to 128 KiB, as `data:image/png;base64,…`. It is shown \
         32 pixels high on white. Set it with `tessera config logo`.",
    ),
    (
        ACCENT_KEY,
        "The colour of buttons and links, as `#rrggbb`. It is adjusted until text has a contrast of 4.5:1 \
         (WCAG AA) in both the light and the dark scheme.",
    ),
    (BANNER_KEY, "Up to 200 characters, shown at the top of every page, including the sign-in pages."),
    (
        "branding.EMAIL.subject",
        "A subject template of up to 200 characters. `EMAIL` is `invitation`, `reminder` or `notice`.",
    ),
    ("branding.EMAIL.body", "A body template of up to 5,000 characters. Set it with `tessera config mail`."),
    (HIDE_CHECKLIST_KEY, "`True` hides the dashboard's setup checklist."),
    (
        "<TYPE>_CHALLENGE_PROMPT",
        "Replaces the challenge prompt of one token type, as in `PUSH_CHALLENGE_PROMPT`.",
    ),
    ("OcraDefaultSuite", "The suite of new `ocra2` tokens. Default: `OCRA-1:HOTP-SHA256-8:C-QN08`."),
    (
        "QrOcraDefaultSuite",
        "The suite of `ocra2` tokens that are enrolled by QR code. Default: `OCRA-1:HOTP-SHA256-6:C-QA64`.",
    ),
];

fn type_description(kind: SettingType) -> String {
    match kind {
        SettingType::Switch => "`True` or `False`".to_owned(),
        SettingType::Number(min, i64::MAX) => format!("integer, at least {min}"),
        SettingType::Number(min, max) => format!("integer from {min} to {max}"),
        SettingType::Duration => "duration".to_owned(),
        SettingType::Text | SettingType::Lines => "text".to_owned(),
        SettingType::Networks => "IP addresses and networks".to_owned(),
        SettingType::Zone => "time zone".to_owned(),
        SettingType::Secret => "secret".to_owned(),
        SettingType::Choice(options) => {
            let choices = options.iter().map(|(value, [label, _])| {
                if value == label { format!("`{value}`") } else { format!("`{value}` ({label})") }
            });
            choices.collect::<Vec<_>>().join(" or ")
        }
    }
}

/// Converts a form's plain text to a Markdown sentence.
fn sentence(text: &str) -> String {
    let end = if text.is_empty() || text.ends_with('.') { "" } else { "." };
    text.replace('<', "\\<").replace('*', "\\*") + end
}

fn section(spec: &SettingSpec) -> String {
    let display = |value: &str| {
        if value.is_empty() { "none".to_owned() } else { format!("`{}`", field_value(spec, value)) }
    };
    let default = display(spec.fallback);
    let initial = initial_setting(spec.key)
        .map(display)
        .filter(|value| *value != default)
        .map_or_else(String::new, |value| format!(" A new cluster starts with {value}."));
    let description = format!("{} {}", sentence(spec.help(Language::English)), spec.details);
    let text = format!("**{}** {}", sentence(spec.name(Language::English)), description.trim());
    let kind = type_description(spec.kind);
    format!("### `{}`\n\n{}\n\nType: {kind}. Default: {default}.{initial}\n", spec.key, text.trim_end())
}

#[test]
fn settings_reference_is_current() {
    let mut blocks = vec![HEADER.to_owned()];
    for group in GROUPS {
        blocks.push(format!("## {}\n", group.name(Language::English)));
        let description = sentence(group.description(Language::English));
        if !description.is_empty() {
            blocks.push(format!("{description}\n"));
        }
        blocks.extend(group.settings.iter().map(section));
    }
    blocks.push("## Branding and other settings\n".to_owned());
    blocks.extend(OTHER_SETTINGS.iter().map(|(key, text)| format!("### `{key}`\n\n{text}\n")));
    let page = blocks.join("\n");
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/settings.md")]
        .assert_eq(&page);
}
