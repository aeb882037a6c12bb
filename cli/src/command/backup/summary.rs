//! The summary printed by `tessera backup create` and `verify`.

use tessera_node::backup::{BackupContents, KeyReport};
use tessera_node::keys::key_wrap::WrapMethod;

use super::{display_time, format_rfc3339};
use crate::command::prelude::*;

pub(super) fn show(format: Format, path: &Path, content: &BackupContents) -> anyhow::Result<()> {
    output::print_results(format, as_text(path, content), &as_json(path, content))
}

fn as_json(path: &Path, content: &BackupContents) -> Value {
    let header = &content.header;
    let keys: Vec<Value> = content
        .keys
        .iter()
        .map(|key| {
            json!({
                "id": key.id.0, "check": key.check, "sealed": key.sealed, "pins": key.pin_count,
                "opened": content.secrets_checked && key.is_available && key.unreadable_count == 0,
            })
        })
        .collect();
    json!({
        "file": path,
        "cluster": header.cluster,
        "node": header.node,
        "version": header.version,
        "level": header.level,
        "taken_at": format_rfc3339(header.taken_at),
        "revision": header.revision,
        "records": header.records,
        "counts": content.counts,
        "audit_rows_not_included": header.last_audit_row,
        "keys": keys,
        "key_wrap": content.wrap_method.map(WrapMethod::name),
        "included_keys": content.included_keys.as_ref().map(|ids| ids.iter().map(|id| id.0).collect::<Vec<_>>()),
    })
}

fn as_text(path: &Path, content: &BackupContents) -> Vec<String> {
    let header = &content.header;
    let mut lines = vec![
        format!("{}: complete and correct", path.display()),
        format!("cluster   {}, node {}", header.cluster, header.node),
        format!("taken     {} at revision {}", display_time(header.taken_at), header.revision),
        format!("format    level {}, version {}", header.level, header.version),
    ];
    let counts: Vec<String> = content.counts.iter().map(|(kind, count)| format!("{count} {kind}")).collect();
    lines.push(format!("content   {} records: {}", header.records, counts.join(", ")));
    lines.push(format!("excludes  {} audit log rows", header.last_audit_row));
    lines.extend(required_key_lines(&content.keys, content.secrets_checked));
    lines.push(match &content.included_keys {
        None => "includes  no cluster key".to_owned(),
        Some(ids) => {
            let ids: Vec<String> = ids.iter().map(|id| id.0.to_string()).collect();
            let wrapped = content.wrap_method.map(|method| format!(", wrapped ({})", method.name()));
            format!("includes  cluster key {}{}", ids.join(", "), wrapped.unwrap_or_default())
        }
    });
    lines
}

/// Returns one line for each cluster key needed to read the backup.
///
/// The old cluster key is not needed after a rotation. Older PIN hashes can still be verified, because their hashing
/// key is stored encrypted with the newest cluster key.
fn required_key_lines(keys: &[KeyReport], checked: bool) -> Vec<String> {
    let mut needed: Vec<KeyReport> = keys.iter().filter(|key| key.sealed > 0).cloned().collect();
    if let Some(newest) = needed.iter_mut().max_by_key(|key| key.id) {
        newest.pin_count += keys.iter().filter(|key| key.sealed == 0).map(|key| key.pin_count).sum::<u64>();
    }
    let line = |key: KeyReport| {
        let state = match (checked, key.is_available, key.unreadable_count) {
            (false, ..) => "not checked",
            (true, false, _) => "key not provided",
            (true, true, 0) => "all opened",
            (true, true, _) => "some failed to decrypt",
        };
        let KeyReport { id, check, sealed, pin_count: pins, .. } = key;
        format!(
            "needs     cluster key {} (check value {check}): {sealed} secrets ({state}), {pins} PINs",
            id.0
        )
    };
    needed.into_iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use tessera_core::secret::KeyId;

    use super::*;

    #[test]
    fn a_former_cluster_key_is_not_needed_when_nothing_is_sealed_under_it() {
        let key = |id, sealed, pins| KeyReport {
            id: KeyId(id),
            sealed,
            pin_count: pins,
            check: format!("c{id}"),
            is_available: true,
            unreadable_count: 0,
        };
        let current = "needs     cluster key 2 (check value c2): 512 secrets (all opened), 505 PINs";
        assert_eq!(required_key_lines(&[key(1, 0, 500), key(2, 512, 5)], true), [current]);
        let previous = "needs     cluster key 1 (check value c1): 3 secrets (all opened), 500 PINs";
        let both = required_key_lines(&[key(1, 3, 500), key(2, 512, 505)], true);
        assert_eq!(both, [previous, current]);
    }
}
