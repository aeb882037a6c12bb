//! Generates the manual's reference page for settings.

use tessera_core::settings::branding::{ACCENT_KEY, BANNER_KEY, LOGO_KEY};
use tessera_core::settings::{Input, form};
use tessera_core::settings::{OnWords, Spec, ValueType, all, stored_value};
use tessera_texts::Language;

const HEADER: &str = "\
<!-- Generated from core/src/settings/table.rs. Do not edit; see CONTRIBUTING.md. -->
# Cluster settings

All nodes share these settings, and changes apply immediately. Use the admin UI or `tessera config set KEY VALUE`.
`tessera config delete KEY` restores the default.
Each node also has a [configuration file](configuration.md).

## Values

* Write durations in seconds, or as `15m` or `1d 3h`. Settings of type number take no unit.
* A switch also accepts `1`, `yes`, `on`, `0`, `no` and `off`, ignoring case, unless noted below.
* An empty value means the default, unless noted below.
* An invalid value is rejected, as is encrypting a setting that Tessera reads in plaintext.
* An unknown key is rejected. Only LinOTP's `/system/setConfig` stores it, with a warning.

An invalid value that is already stored counts as the default, unless noted below. However, a list keeps its valid
items, and some limits use the nearest valid number. `tessera doctor` names the value in use. The invalid value can be saved again
unchanged and restored by a rollback, but another cluster rejects it.
";

/// Settings that have no row in the table.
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
];

fn type_and_values(row: &Spec) -> String {
    let display = |value: &str| match row.value_type.parse(value).filter(|value| !value.is_empty()) {
        Some(value) => format!("`{}`", row.format_value(&value)),
        None => "none".to_owned(),
    };
    let default = display(row.default);
    let other = |value: Option<&str>| value.map(display).filter(|value| *value != default);
    let is_strict = matches!(row.value_type, ValueType::Switch(words) if words != OnWords::Any)
        && stored_value(row.key, "yes") == "yes";
    let sentences = [
        Some(format!("Type: {}. Default: {default}.", row.value_type.expected())),
        is_strict.then(|| "Only `True` turns it on.".to_owned()),
        row.alias.map(|(value, meaning)| match value {
            "" => format!("An empty value means {}.", display(meaning)),
            _ => format!("`{value}` means {}.", display(meaning)),
        }),
        other(row.safe).map(|value| format!("An invalid value counts as {value}.")),
        row.safe.is_none().then(|| "An invalid value makes requests fail.".to_owned()),
    ];
    sentences.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

/// Converts a form's plain text to a Markdown sentence.
fn sentence(text: &str) -> String {
    let end = if text.is_empty() || text.ends_with('.') { "" } else { "." };
    text.replace('<', "\\<").replace('*', "\\*") + end
}

fn section(spec: &Spec) -> String {
    let description = format!("{} {}", sentence(Language::En.say(spec.help)), spec.details.trim());
    let text = format!("**{}** {}", sentence(Language::En.say(spec.name)), description.trim());
    let options = spec
        .options(Language::En)
        .into_iter()
        .filter(|(value, label)| spec.input != Input::Switch && value != label);
    let options: Vec<String> = options
        .map(|(value, label)| {
            format!(
                "
* `{value}`: {label}"
            )
        })
        .collect();
    let section = format!(
        "### `{}`\n\n{}\n\n{}\n{}",
        spec.key,
        text.trim_end(),
        type_and_values(spec),
        options.concat()
    );
    format!("{}\n", section.trim_end())
}

#[test]
fn every_setting_is_described() {
    for spec in all() {
        assert!(form::field(spec.key).is_some() || !spec.details.is_empty(), "{}", spec.key);
    }
}

#[test]
fn settings_reference_is_current() {
    let mut blocks = vec![HEADER.to_owned()];
    for group in form::groups() {
        blocks.push(format!("## {}\n", Language::En.say(group.name)));
        let description = sentence(Language::En.say(group.description));
        if !description.is_empty() {
            blocks.push(format!("{description}\n"));
        }
        blocks.extend(group.settings.iter().map(section));
    }
    blocks.push("## Branding and other settings\n".to_owned());
    for (key, text) in OTHER_SETTINGS {
        blocks.push(format!("### `{key}`\n\n{text}\n"));
    }
    for spec in all().filter(|spec| form::field(spec.key).is_none()) {
        blocks.push(format!("### `{}`\n\n{}\n\n{}\n", spec.key, spec.details.trim(), type_and_values(spec)));
    }
    let page = blocks.join("\n");
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/settings.md")]
        .assert_eq(&page);
}
