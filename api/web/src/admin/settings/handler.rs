//! `/manage/settings`: displays and saves cluster-wide settings.

use tessera_core::decide::system::settings::{ChangeSettings, ListSettings, SettingChange, StoredSetting};
use tessera_core::decide::system::submission::Submission;
use tessera_core::record::Key;
use tessera_core::settings::masking::{Syntax, secrets};
use tessera_core::settings::{Group, Input, Spec, check, find, form, stored_key, stored_value};

use super::undo::{SavedChange, UndoRecord};
use super::view::{LINOTP_GROUP, Problems, Row, SettingsPage, Tab};
use crate::admin::context::AdminContext;
use crate::admin::flash::session_csrf;
use crate::admin::forms::Editor;
use crate::layout::{Notice, Section};
use crate::prelude::*;

const PAGE: &str = Tab::Settings.url();

pub(crate) async fn settings(call: Call) -> Result<Reply, Failure> {
    let (ctx, mut editor) = (AdminContext::open(&call, Section::Settings).await?, Editor::open(&call));
    let mut problems = Problems::default();
    let changes = match editor.action() {
        "save" => edited_fields(&call, &mut problems),
        "undo" => undo(&call),
        _ => return render_page(&call, &ctx, &editor, &problems).await,
    };
    ctx.require_permission("system/write")?;
    if problems.is_empty() {
        match apply_changes(&call, &editor, changes).await {
            Ok(reply) => return Ok(reply),
            Err(failure @ Failure::Refused { refusal: Refusal::NotAllowed(_), .. }) => return Err(failure),
            Err(failure) => editor.refuse(failure)?,
        }
    }
    match &editor.refusal {
        Some(Refusal::InvalidParameter { name, problem }) if name != new_setting(&call).0 => {
            problems.by_key.insert(name.clone(), call.page_request.language.localize(problem));
        }
        Some(refusal) => problems.new_setting = Some(problem_text(call.page_request.language, refusal)),
        None => {}
    }
    render_page(&call, &ctx, &editor, &problems).await
}

fn edited_fields(call: &Call, problems: &mut Problems) -> Vec<SettingChange> {
    let mut changes = Vec::new();

    let configuration = call.shared.node.configuration();
    for (name, original) in call.params.iter() {
        let Some(key) = name.strip_prefix("was:").map(str::to_owned) else { continue };
        let original = normalize_newlines(original);
        if call.params.is_set(&format!("drop:{key}")) {
            changes.push(SettingChange { key, expected: original, value: None });
            continue;
        }
        let spec = form::field(&key);
        let Some(input) = call.params.text(&format!("set:{key}")).map(normalize_newlines) else { continue };
        let value = match spec {
            Some(spec) if original.is_empty() => {
                let stored = configuration.settings.entry(&key).map(|_| configuration.settings.text(&key));
                new_value(spec, &blank_value(spec, stored), &input)
            }
            Some(spec) => new_value(spec, &original, &input),
            None => (input != original).then(|| Some(input.clone())),
        };
        if let Some(spec) =
            spec.filter(|spec| value.is_some() && check(spec.key, &stored_value(spec.key, &input)).is_err())
        {
            let expected = spec.validation_message(call.page_request.language);
            problems.by_key.insert(key.clone(), expected);
        }
        changes.extend(value.map(|value| SettingChange { key, expected: original, value }));
    }
    match custom_setting_change(call) {
        Ok(change) => changes.extend(change),
        Err(problem) => problems.new_setting = Some(problem.to_owned()),
    }
    changes
}

/// Returns the effective value of a setting that has no stored text to show, because it is unset, encrypted
/// (`Some(None)`) or empty.
fn blank_value(spec: &Spec, stored: Option<Option<&str>>) -> String {
    let blank = stored.filter(|text| text.is_none_or(|text| text.trim().is_empty()));
    blank.and_then(|text| spec.effective(text)).unwrap_or_else(|| spec.default.to_owned())
}

/// Returns the new value if the field changed. An empty field restores the default, unless empty has a meaning of its
/// own. An empty secret field keeps the stored secret.
fn new_value(spec: &Spec, original: &str, input: &str) -> Option<Option<String>> {
    if input == spec.field_value(original) || (spec.input == Input::Secret && input.is_empty()) {
        return None;
    }
    // A listed setting never reads as unset, so undoing its removal would look like a concurrent change.
    let default = spec.is_listed.then_some(spec.default);
    Some(if input.is_empty() && !spec.stores_empty() { default } else { Some(input) }.map(str::to_owned))
}

fn new_setting(call: &Call) -> (&str, &str) {
    ["new-key", "new-value"].map(|name| call.params.text(name).unwrap_or_default().trim()).into()
}

fn custom_setting_change(call: &Call) -> Result<Option<SettingChange>, &'static str> {
    let ((key, value), language) = (new_setting(call), call.page_request.language);
    let settings = &call.shared.node.configuration().settings;
    // A repeated submission finds its own value.
    let is_taken = settings.entry(key).is_some() && settings.text(key) != Some(value);
    match (key, value) {
        ("", "") => Ok(None),
        ("", _) => Err(language.say(msg::settings_enter_name)),
        _ if is_taken || form::field(key).is_some() => {
            Err(language.say(msg::settings_setting_already_exists))
        }
        _ => Ok(Some(SettingChange {
            key: key.to_owned(),
            expected: String::new(),
            value: Some(value.to_owned()),
        })),
    }
}

/// Applies the changes and redirects to the page with a confirmation.
async fn apply_changes(call: &Call, editor: &Editor, changes: Vec<SettingChange>) -> Result<Reply, Failure> {
    if changes.is_empty() {
        return Ok(see_other(PAGE));
    }
    let steps = changes.iter().map(|change| record_change(call, change)).collect();
    let records = changes.iter().map(|change| Key::Setting(stored_key(&change.key).into())).collect();
    // Each change carries the value that it replaces, which lets a conflict name the new one.
    let submission =
        Submission { revision: None, ..editor.submission(ChangeSettings { changes }, records, false) };
    call.run_as_action("system/setConfig", submission).await?;
    let saved = UndoRecord { at: call.shared.node.store().now().seconds(), changes: steps };
    let signed = saved.to_signed_string(session_csrf(call));
    Ok(see_other(&format!("{PAGE}?saved={}", url_encode(&signed))))
}

/// Records a change for the confirmation and for undo. Secret values are omitted.
fn record_change(call: &Call, change: &SettingChange) -> SavedChange {
    let SettingChange { key, expected: old_value, value } = change;
    let configuration = call.shared.node.configuration();
    let is_sealed = configuration.settings.entry(key).is_some() && configuration.settings.text(key).is_none();
    let is_secret = is_sealed || form::field(key).is_some_and(|spec| spec.input == Input::Secret);
    // Where empty is a value of its own, an unset setting is recorded as its default.
    let unset = find(key).filter(|row| row.stores_empty()).map_or("", |row| row.default);
    let old_value =
        if configuration.settings.entry(key).is_none() && old_value.is_empty() { unset } else { old_value };
    let after = value.as_deref().map(|value| stored_value(key, value).into_owned()).unwrap_or_default();
    let is_secret = is_secret
        || [old_value, after.as_str()].iter().any(|text| secrets(text, Syntax::Text).next().is_some());
    SavedChange { key: key.clone(), values: (!is_secret).then(|| (old_value.to_owned(), after)) }
}

fn undo(call: &Call) -> Vec<SettingChange> {
    let revert = |entry: SavedChange| {
        let (before, after) = entry.values?;
        let was_set =
            !before.is_empty() || find(&entry.key).is_some_and(|row| row.is_listed || row.stores_empty());
        Some(SettingChange { key: entry.key, expected: after, value: was_set.then_some(before) })
    };
    last_saved(call).into_iter().flat_map(|saved| saved.changes).filter_map(revert).collect()
}

/// Reads the last saved changes from the URL, if their signature is valid.
fn last_saved(call: &Call) -> Option<UndoRecord> {
    let session = call.session.as_ref()?;
    UndoRecord::read(&session.claims.csrf, call.params.text("saved")?)
}

fn normalize_newlines(text: &str) -> String {
    text.trim().replace("\r\n", "\n")
}

async fn render_page(
    call: &Call,
    ctx: &AdminContext,
    editor: &Editor,
    problems: &Problems,
) -> Result<Reply, Failure> {
    let language = ctx.language;
    let stored = call.run_as_action("system/getConfig", ListSettings).await?;
    let mut groups: Vec<(&'static Group, Vec<Row>)> = form::groups()
        .map(|group| (group, group.settings.iter().map(|spec| row(spec, &stored)).collect()))
        .collect();
    if !ctx.has_linotp_callers {
        gather_linotps_settings(&mut groups);
    }
    let is_listed = |key: &str| groups.iter().flat_map(|(_, rows)| rows).any(|row| row.key == key);
    let others: Vec<_> = stored.iter().filter(|entry| !is_listed(&entry.key)).collect();
    let now = call.shared.node.configuration().time_zone.wall_time(ctx.now);
    let query = call.params.text("q").unwrap_or_default().trim();
    let page = SettingsPage {
        query,
        groups: &groups,
        custom_settings: &others,
        problems,
        local_time: &format!("{:02}:{:02}", now.hour, now.minute),
        may_write: ctx.may_write(),
        has_linotp_callers: ctx.has_linotp_callers,
        editor,
    };
    if let ([only], false) = (page.matching_keys().as_slice(), call.page_request.is_fragment) {
        return Ok(see_other(&format!("{PAGE}#{}", url_encode(only))));
    }
    let (title, content) = (Tab::Settings.name(language), page.render(language));
    let Some(saved) = last_saved(call).filter(|_| problems.is_empty()) else {
        return Ok(ctx.page(title, &content, None));
    };
    let configuration = call.shared.node.configuration();
    let mut sentences = vec![saved.describe_change(language)];
    sentences.extend(saved.changes.iter().filter_map(|change| change.warning(language, &configuration)));
    let tone = if sentences.len() > 1 { Tone::Warn } else { Tone::Success };
    let notice = Notice { tone, text: &sentences.join(" "), undo: saved.render_undo(ctx, call) };
    Ok(ctx.page(title, &content, Some(notice)))
}

/// Moves the settings that only LinOTP's callers need into LinOTP's group.
fn gather_linotps_settings(groups: &mut [(&'static Group, Vec<Row>)]) {
    let moved = groups.iter_mut().flat_map(|(_, rows)| rows.extract_if(.., |row| row.spec.is_for_linotp));
    let moved: Vec<Row> = moved.collect();
    if let Some((_, rows)) = groups.iter_mut().find(|(group, _)| group.id == LINOTP_GROUP) {
        rows.splice(..0, moved);
    }
}

fn row(spec: &'static Spec, listed: &[StoredSetting]) -> Row {
    // If stored keys differ only in case, the server prefers the lowercase key, followed by the uppercase key.
    let rank = |entry: &&StoredSetting| {
        let prefix = entry.key.split("Challenge").next().unwrap_or_default();
        (prefix == prefix.to_lowercase(), prefix == prefix.to_uppercase())
    };
    let stored = listed.iter().filter(|entry| spec.matches_key(&entry.key)).max_by_key(rank);
    let key = stored.map_or(spec.key, |entry| &entry.key).to_owned();
    let original = stored.and_then(|entry| entry.value.clone()).unwrap_or_default();
    let has_secret = stored.is_some_and(|entry| entry.value.is_none());
    let blank = blank_value(spec, stored.map(|entry| entry.value.as_deref()));
    let before = spec.field_value(if original.is_empty() { &blank } else { &original });
    let default = spec.field_value(spec.default);
    // A new cluster derives its issuer name from its host name.
    let has_default = spec.key != "site_name";
    Row {
        spec,
        has_default,
        is_changed: has_secret || (has_default && before != default),
        value: before,

        key,
        original_value: original,
        default,
        has_secret,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stored_settings(entries: &[(&str, &str)]) -> Vec<StoredSetting> {
        let entry = |(key, value): &(&str, &str)| StoredSetting {
            key: (*key).to_owned(),
            value: Some((*value).to_owned()),
        };
        entries.iter().map(entry).collect()
    }

    fn row_for(key: &str, entries: &[(&str, &str)]) -> Row {
        row(form::field(key).unwrap(), &stored_settings(entries))
    }

    #[test]
    fn row_shows_effective_value_and_changed_flag() {
        for (key, entries, value, is_changed) in [
            ("DefaultMaxFailCount", &[("DefaultMaxFailCount", "10")][..], "10", false),
            ("DefaultMaxFailCount", &[], "10", false),
            ("DefaultMaxFailCount", &[("DefaultMaxFailCount", "8")], "8", true),
            ("DefaultLockEnds", &[], "15m", false),
            ("DefaultLockEnds", &[("DefaultLockEnds", "3600")], "1h", true),
            ("EmailChallengeValidityTime", &[("EmailChallengeValidityTime", "")], "", true),
            ("DefaultLockEnds", &[("DefaultLockEnds", "900")], "15m", false),
            ("PrependPin", &[("PrependPin", "no")], "False", true),
            ("site_name", &[], "LinOTP", false),
            ("PrependPin", &[("PrependPin", "")], "False", true),
            ("PassOnUserNoToken", &[("PassOnUserNoToken", "yes")], "yes", true),
        ] {
            let row = row_for(key, entries);
            assert_eq!((row.value.as_str(), row.is_changed), (value, is_changed), "{key} {entries:?}");
        }
    }

    #[test]
    fn shows_the_effective_key_spelling() {
        let all = [
            ("SMSChallengeValidityTime", "1"),
            ("SmsChallengeValidityTime", "2"),
            ("smsChallengeValidityTime", "3"),
        ];
        for (entries, key) in
            [(&all[..], all[2].0), (&all[..2], all[0].0), (&all[1..2], all[1].0), (&[], all[1].0)]
        {
            assert_eq!(row_for("SmsChallengeValidityTime", entries).key, key);
        }
    }

    #[test]
    fn saves_only_edited_fields() {
        let change = |key: &str, seen: &str, sent: &str| new_value(form::field(key).unwrap(), seen, sent);
        let text = |text: &str| Some(Some(text.to_owned()));
        assert_eq!(change("DefaultOtpLen", "6", "6"), None);
        assert_eq!(change("DefaultOtpLen", "", "6"), None);
        assert_eq!(change("DefaultOtpLen", "6", "8"), text("8"));
        assert_eq!(change("DefaultLockEnds", "900", "15m"), None);
        assert_eq!(change("DefaultLockEnds", "1h", ""), text("15m"));
        assert_eq!(change("site_name", "Example", ""), Some(None));
        assert_eq!(change("PrependPin", "True", "False"), text("False"));
        assert_eq!(change("PassOnUserNoToken", "yes", "yes"), None);
        assert_eq!(change("yubico.secret", "", ""), None);
        assert_eq!(change("yubico.secret", "", "new"), text("new"));
    }
}
