//! Prints how a command changed existing objects.
//!
//! The lines go to standard error, because scripts read standard output. They are made of what the server reports, so
//! secrets are already masked.

use std::collections::{BTreeMap, BTreeSet};

use tessera_client::{ConfigItemDiff, DiffConfig, GetConfigHistory};
use tessera_core::secret::url_password::SECRET_MASK;

use super::side_request::or_warn;
use crate::command::prelude::*;

const PURPOSE: &str = "read what this command changes";

/// Maximum number of names in a summary.
const NAMES_MAX: usize = 10;

/// The fields of objects, by the objects' labels.
pub(super) type Snapshot = BTreeMap<String, BTreeMap<String, String>>;

/// Runs a change to the configuration, and prints its effect according to the configuration history.
///
/// `items` are the paths that the change can affect, such as `policies.vpn` or `policies.*`. They keep concurrent
/// changes to other items out of the report.
pub(super) async fn in_config<T>(
    client: &Client,
    items: &[&str],
    change: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, ClientError> {
    let before =
        or_warn(PURPOSE, client.run(&GetConfigHistory { item: None, before: None, limit: Some(1) }).await);
    let outcome = change.await?;
    if let Some(before) = before
        && let Some(mut diff) =
            or_warn(PURPOSE, client.run(&DiffConfig { from: Some(before.current), to: None }).await)
    {
        diff.items.retain(|diff| items.iter().any(|pattern| is_match(pattern, &diff.item)));
        if diff.items.is_empty() {
            output::note("nothing changed");
        }
        diff.items.retain(|diff| diff.operation != "added");
        diff_lines(&diff.items).iter().for_each(|line| output::note(line));
    }
    Ok(outcome)
}

fn is_match(pattern: &str, item: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == item, |prefix| item.starts_with(prefix))
}

/// Runs a change to objects that have no history, and compares what `read` returns before and after it. `secrets` names
/// the unreadable fields that the change sets.
pub(super) async fn between_reads<T, E>(
    read: impl AsyncFn() -> Result<Snapshot, ClientError>,
    secrets: &[&str],
    change: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let before = or_warn(PURPOSE, read().await).filter(|before| !before.is_empty());
    let outcome = change.await?;
    if let Some(before) = before
        && let Some(after) = or_warn(PURPOSE, read().await)
    {
        compare(&before, &after, secrets).iter().for_each(|line| output::note(line));
    }
    Ok(outcome)
}

fn compare(before: &Snapshot, after: &Snapshot, secrets: &[&str]) -> Vec<String> {
    let mut lines = Vec::new();
    for (label, old) in before {
        let Some(new) = after.get(label) else { continue };
        let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
        let changed = names.into_iter().filter(|name| old.get(*name) != new.get(*name));
        let fields: Vec<String> = changed
            .flat_map(|name| field_lines(name, [old, new].map(|fields| fields.get(name).map(String::as_str))))
            .chain(secrets.iter().flat_map(|name| field_lines(name, [None, Some(SECRET_MASK)])))
            .collect();
        lines.extend((!fields.is_empty()).then(|| format!("{label} changed")));
        lines.extend(fields);
    }
    lines
}

/// Names the first few objects of a bulk change, if there are any.
pub(super) fn summarize(label: &str, names: impl IntoIterator<Item = impl AsRef<str>>) {
    let mut names = names.into_iter();
    let first: Vec<String> = names.by_ref().take(NAMES_MAX).map(|name| name.as_ref().to_owned()).collect();
    match names.count() {
        _ if first.is_empty() => {}
        0 => output::note(&format!("{label}: {}", first.join(", "))),
        more => output::note(&format!("{label}: {} and {more} more", first.join(", "))),
    }
}

pub(super) fn diff_lines(items: &[ConfigItemDiff]) -> Vec<String> {
    let mut lines = Vec::new();
    for item in items {
        lines.push(format!("{} {}", item.item, item.operation));
        for field in &item.fields {
            lines.extend(field_lines(&field.name, [field.before.as_deref(), field.after.as_deref()]));
        }
    }
    lines
}

fn field_lines(name: &str, [before, after]: [Option<&str>; 2]) -> Vec<String> {
    let mut lines = Vec::new();
    for (sign, value) in [('-', before), ('+', after)] {
        let Some(value) = value else { continue };
        let mut parts = value.lines();
        lines.push(format!("  {sign} {name} = {}", parts.next().unwrap_or_default()));
        lines.extend(parts.map(|part| format!("  {sign}     {part}")));
    }
    lines
}
