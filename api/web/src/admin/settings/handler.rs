//! `/manage/settings`: the settings of the cluster.

use std::collections::BTreeMap;

use tessera_api_http::call::Call;
use tessera_api_http::error::{Failure, message};
use tessera_api_http::reply::{Reply, see_other};
use tessera_core::decide::cluster::bootstrap::initial;
use tessera_core::decide::system::settings::{Change, ChangeSettings, ListSettings, Listed};
use tessera_core::decision::Refusal;
use tessera_core::settings::stored_value;

use super::catalogue::{self, Group, SettingSpec, SettingType, table};
use super::undo::{Saved, Step};
use super::value;
use super::view::{Free, Row, Settings, Tab};
use crate::admin::context::AdminContext;
use crate::components::Tone;
use crate::components::form::encoded;
use crate::layout::{Notice, Section};

const PAGE: &str = Tab::Settings.address();

/// Submitted values and their validation errors, by key.
#[derive(Default)]
struct Typed {
    values: BTreeMap<String, String>,
    problems: BTreeMap<String, String>,
    /// Key and value of the setting being added.
    new: (String, String),
    new_problem: Option<String>,
}

/// `ANY /manage/settings`.
pub(crate) async fn settings(call: Call) -> Result<Reply, Failure> {
    if call.params.has("action") {
        AdminContext::open(&call, Section::Settings).await?.need("system/write")?;
    }
    let typed = match call.params.text("action") {
        Some("save") => match save(&call).await? {
            Ok(reply) => return Ok(reply),
            Err(typed) => typed,
        },
        Some("undo") => match undo(&call).await? {
            Ok(reply) => return Ok(reply),
            Err(typed) => typed,
        },
        Some(_) | None => Typed::default(),
    };
    shown(&call, typed).await
}

/// Saves the fields that changed. Returns the submitted values if validation fails.
async fn save(call: &Call) -> Result<Result<Reply, Typed>, Failure> {
    let mut typed = Typed::default();
    let mut changes = Vec::new();
    let fields: Vec<(String, String)> = call
        .params
        .iter()
        .filter_map(|(name, seen)| Some((name.strip_prefix("was:")?.to_owned(), lines(seen))))
        .collect();
    for (key, seen) in fields {
        if call.params.has(&format!("drop:{key}")) {
            changes.push(Change { key, seen, value: None });
            continue;
        }
        let known = catalogue::find(&key);
        let sent = call.params.text(&format!("set:{key}")).map(lines);
        let is_switch = known.is_some_and(|known| known.kind == SettingType::Switch);
        // Browsers do not submit unchecked boxes.
        let Some(sent) = sent.or_else(|| is_switch.then(|| "False".to_owned())) else { continue };
        let value = match known {
            Some(known) => changed(known, &seen, &sent),
            None => (sent != seen).then(|| Some(sent.clone())),
        };
        if let Some(known) =
            known.filter(|known| !sent.is_empty() && value.is_some() && !value::fits(known, &sent))
        {
            let expected = known.expected(call.page_request.language).unwrap_or_default();
            typed.problems.insert(key.clone(), expected);
        }
        if known.is_none_or(|known| known.kind != SettingType::Secret) {
            typed.values.insert(key.clone(), sent);
        }
        changes.extend(value.map(|value| Change { key, seen, value }));
    }
    add_new(call, &mut typed, &mut changes);
    if !typed.problems.is_empty() || typed.new_problem.is_some() {
        return Ok(Err(typed));
    }
    change(call, changes, typed).await
}

/// Returns the new value if the field changed. An empty field restores the default, except that an empty secret field
/// keeps the stored secret.
fn changed(known: &SettingSpec, seen: &str, sent: &str) -> Option<Option<String>> {
    let before = if seen.is_empty() { known.without } else { seen };
    if sent == value::shown(known, before) || (known.kind == SettingType::Secret && sent.is_empty()) {
        return None;
    }
    Some(if sent.is_empty() { initial(known.key).map(str::to_owned) } else { Some(sent.to_owned()) })
}

fn add_new(call: &Call, typed: &mut Typed, changes: &mut Vec<Change>) {
    let text = |name: &str| call.params.text(name).unwrap_or_default().trim().to_owned();
    typed.new = (text("new-key"), text("new-value"));
    let (key, value) = typed.new.clone();
    if key.is_empty() && value.is_empty() {
        return;
    }
    let language = call.page_request.language;
    if key.is_empty() {
        typed.new_problem = Some(language.say("Enter a name.", "Geben Sie einen Namen ein.").to_owned());
    } else if call.shared.node.configuration().settings.entry(&key).is_some()
        || catalogue::find(&key).is_some()
    {
        let text = language
            .say("This setting already exists.", "Diese Einstellung gibt es bereits.");
        typed.new_problem = Some(text.to_owned());
    } else {
        changes.push(Change { key, seen: String::new(), value: Some(value) });
    }
}

/// Applies the changes and redirects to the page with a confirmation.
async fn change(
    call: &Call,
    changes: Vec<Change>,
    mut typed: Typed,
) -> Result<Result<Reply, Typed>, Failure> {
    if changes.is_empty() {
        return Ok(Ok(see_other(PAGE)));
    }
    let steps = changes.iter().map(|change| step(call, change)).collect();
    match call.run_as("system/setConfig", ChangeSettings { changes }).await {
        Ok(()) => {
            let saved = Saved { at: call.shared.node.store().now().seconds(), steps };
            let signed = saved.signed(call.session.as_ref().map_or("", |session| &session.claims.csrf));
            Ok(Ok(see_other(&format!("{PAGE}?saved={}", encoded(&signed)))))
        }
        Err(Failure::Refused { refusal: Refusal::InvalidParameter { name, problem }, .. })
            if name != typed.new.0 =>
        {
            typed.problems.insert(name, problem);
            Ok(Err(typed))
        }
        Err(Failure::Refused { refusal, .. }) if !matches!(refusal, Refusal::NotAllowed(_)) => {
            typed.new_problem = Some(message(&refusal));
            Ok(Err(typed))
        }
        Err(other) => Err(other),
    }
}

/// Records a change for the confirmation and for undo. Secret values are omitted.
fn step(call: &Call, change: &Change) -> Step {
    let Change { key, seen, value } = change;
    let configuration = call.shared.node.configuration();
    let is_sealed = configuration.settings.entry(key).is_some() && configuration.settings.text(key).is_none();
    let is_secret = is_sealed || catalogue::find(key).is_some_and(|known| known.kind == SettingType::Secret);
    let after = value.as_deref().map(|value| stored_value(key, value).into_owned()).unwrap_or_default();
    Step { key: key.clone(), values: (!is_secret).then(|| (seen.clone(), after)) }
}

async fn undo(call: &Call) -> Result<Result<Reply, Typed>, Failure> {
    let Some(saved) = told(call) else { return Ok(Ok(see_other(PAGE))) };
    let back = |step: Step| {
        let (before, after) = step.values?;
        Some(Change { key: step.key, seen: after, value: Some(before).filter(|before| !before.is_empty()) })
    };
    change(call, saved.steps.into_iter().filter_map(back).collect(), Typed::default()).await
}

/// Reads the last saved changes from the URL, if their signature is valid.
fn told(call: &Call) -> Option<Saved> {
    let session = call.session.as_ref()?;
    Saved::read(&session.claims.csrf, call.params.text("saved")?)
}

fn lines(text: &str) -> String {
    text.trim().replace("\r\n", "\n")
}

async fn shown(call: &Call, typed: Typed) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Settings).await?;
    let language = ctx.language;
    let listed = call.run_as("system/getConfig", ListSettings).await?;
    let groups: Vec<(&'static Group, Vec<Row>)> = table::GROUPS
        .iter()
        .map(|group| (group, group.settings.iter().map(|known| row(known, &listed, &typed)).collect()))
        .collect();
    let is_shown = |key: &str| groups.iter().flat_map(|(_, rows)| rows).any(|row| row.key == key);
    let others: Vec<Free> =
        listed.iter().filter(|entry| !is_shown(&entry.key)).map(|entry| free(entry, &typed)).collect();
    let now = call.shared.node.configuration().zone.moment(ctx.now);
    let query = call.params.text("q").unwrap_or_default().trim();
    let page = Settings {
        query,
        groups: &groups,
        others: &others,
        new: (&typed.new.0, &typed.new.1, typed.new_problem.as_deref()),
        clock: &format!("{:02}:{:02}", now.hour, now.minute),
        may_write: ctx.may("system/write"),
        csrf: &ctx.csrf,
    };
    if let ([only], false) = (page.hits().as_slice(), call.page_request.is_part) {
        return Ok(see_other(&format!("{PAGE}#{}", encoded(only))));
    }
    let saved = told(call).filter(|_| typed.problems.is_empty() && typed.new_problem.is_none());
    let line = saved.as_ref().map(|saved| (saved.sentence(language), saved.undo(&ctx, call)));
    let notice = line.as_ref().map(|(text, undo)| Notice { tone: Tone::Good, text, undo: undo.clone() });
    Ok(ctx.page(Tab::Settings.name(language), &page.show(language), notice))
}

fn row(known: &'static SettingSpec, listed: &[Listed], typed: &Typed) -> Row {
    // If a key is stored in several spellings, the server prefers lower case, then upper case.
    let rank = |entry: &&Listed| {
        let begin = entry.key.split("Challenge").next().unwrap_or_default();
        (begin == begin.to_lowercase(), begin == begin.to_uppercase())
    };
    let stored = listed.iter().filter(|entry| known.has(&entry.key)).max_by_key(rank);
    let key = stored.map_or(known.key, |entry| &entry.key).to_owned();
    let seen = stored.and_then(|entry| entry.value.clone()).unwrap_or_default();
    let has_secret = stored.is_some_and(|entry| entry.value.is_none());
    let before = value::shown(known, if seen.is_empty() { known.without } else { &seen });
    let default = value::shown(known, initial(known.key).unwrap_or(known.without));
    Row {
        known,
        is_changed: has_secret || before != default,
        value: typed.values.get(&key).cloned().unwrap_or(before),
        problem: typed.problems.get(&key).cloned(),
        key,
        seen,
        default,
        has_secret,
    }
}

fn free(entry: &Listed, typed: &Typed) -> Free {
    let seen = entry.value.clone().unwrap_or_default();
    Free {
        key: entry.key.clone(),
        value: typed.values.get(&entry.key).filter(|_| entry.value.is_some()).unwrap_or(&seen).clone(),
        is_secret: entry.value.is_none(),
        problem: typed.problems.get(&entry.key).cloned(),
        seen,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(entries: &[(&str, &str)]) -> Vec<Listed> {
        let entry =
            |(key, value): &(&str, &str)| Listed { key: (*key).to_owned(), value: Some((*value).to_owned()) };
        entries.iter().map(entry).collect()
    }

    fn shown_row(key: &str, entries: &[(&str, &str)]) -> Row {
        row(catalogue::find(key).unwrap(), &listed(entries), &Typed::default())
    }

    #[test]
    fn a_row_tells_what_counts_and_whether_it_was_changed() {
        for (key, entries, value, is_changed) in [
            ("DefaultMaxFailCount", &[("DefaultMaxFailCount", "10")][..], "10", false),
            ("DefaultMaxFailCount", &[], "10", false),
            ("DefaultMaxFailCount", &[("DefaultMaxFailCount", "8")], "8", true),
            // A new cluster starts with 15 minutes. Without an entry, lockouts never expire.
            ("DefaultLockEnds", &[], "0", true),
            ("DefaultLockEnds", &[("DefaultLockEnds", "900")], "15m", false),
            ("PrependPin", &[("PrependPin", "no")], "False", true),
            ("site_name", &[], "LinOTP", false),
        ] {
            let row = shown_row(key, entries);
            assert_eq!((row.value.as_str(), row.is_changed), (value, is_changed), "{key} {entries:?}");
        }
    }

    #[test]
    fn the_spelling_that_counts_is_shown() {
        let all = [
            ("SMSChallengeValidityTime", "1"),
            ("SmsChallengeValidityTime", "2"),
            ("smsChallengeValidityTime", "3"),
        ];
        for (entries, key) in
            [(&all[..], all[2].0), (&all[..2], all[0].0), (&all[1..2], all[1].0), (&[], all[1].0)]
        {
            assert_eq!(shown_row("SmsChallengeValidityTime", entries).key, key);
        }
    }

    #[test]
    fn only_what_differs_from_the_form_is_changed() {
        let change = |key: &str, seen: &str, sent: &str| changed(catalogue::find(key).unwrap(), seen, sent);
        let text = |text: &str| Some(Some(text.to_owned()));
        assert_eq!(change("DefaultOtpLen", "6", "6"), None);
        assert_eq!(change("DefaultOtpLen", "", "6"), None);
        assert_eq!(change("DefaultOtpLen", "6", "8"), text("8"));
        assert_eq!(change("DefaultLockEnds", "900", "15m"), None);
        assert_eq!(change("DefaultLockEnds", "1h", ""), text("15m"));
        assert_eq!(change("site_name", "Example", ""), Some(None));
        assert_eq!(change("PrependPin", "True", "False"), text("False"));
        assert_eq!(change("yubico.secret", "", ""), None);
        assert_eq!(change("yubico.secret", "", "new"), text("new"));
    }
}
