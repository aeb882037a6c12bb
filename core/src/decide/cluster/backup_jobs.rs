//! Scheduled backups. A job runs outside the node, so the cluster knows it only by the name of its API key.

use crate::decide::prelude::*;
use crate::record::{NodeEntry, TypedKey};

const HOST_LABEL_LENGTH_MAX: usize = 32;

/// A job that `tessera backup enable` has set up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BackupJob {
    /// The node on whose machine the job runs. `None` if that is another machine, or unknown.
    pub node: Option<u64>,
}

impl BackupJob {
    /// Returns the name for the job's API key. `random` makes it unique.
    #[must_use]
    pub fn key_name(self, host: &str, random: u32) -> String {
        let label = host.chars().take_while(|c| c.is_ascii_alphanumeric() || *c == '-');
        let label: String = label.take(HOST_LABEL_LENGTH_MAX).collect();
        let node = self.node.map(|id| format!("-node{id}")).unwrap_or_default();
        format!("backup-{label}-{random:08x}{node}")
    }

    /// Returns `None` unless the name comes from [`Self::key_name`].
    #[must_use]
    pub fn from_key_name(name: &str) -> Option<Self> {
        let mut parts = name.strip_prefix("backup-")?.rsplit('-');
        let last = parts.next()?;
        let node = last.strip_prefix("node").and_then(|id| id.parse().ok());
        let random = if node.is_some() { parts.next()? } else { last };
        (random.len() == 8 && random.bytes().all(|digit| digit.is_ascii_hexdigit())).then_some(Self { node })
    }
}

/// Returns the nodes that have a job with a valid API key.
///
/// If a backup succeeded after a job's node was removed, the job is left out: either another job has taken over, or the
/// node was replaced on the same machine and the job still works.
#[must_use]
pub fn backup_nodes(
    state: &dyn StateRead,
    now: UnixMillis,
    last_backup: Option<UnixMillis>,
) -> BTreeSet<u64> {
    let registry = super::node_registry::nodes(state);
    let was_outlived = |node: &u64| matches!(registry.nodes.get(node), Some(NodeEntry::Retired(at)) if Some(*at) < last_backup);
    let node_of = |key: &Key| {
        let key = key::ApiKey::from_key(key)?;
        let (record, name) = (state.stored(&key)?, key.0);
        let is_valid = !record.is_invalidated() && record.expires_at.is_none_or(|end| now < end);
        let job = BackupJob::from_key_name(name.as_str()).filter(|_| is_valid)?;
        job.node.filter(|node| !was_outlived(node))
    };
    state.index(&IndexKey::ApiKeys).1.iter().filter_map(node_of).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_name_identifies_a_job_and_its_node() {
        for (host, node, name) in [
            ("otp1.example.com\n", Some(12), "backup-otp1-0000002a-node12"),
            ("otp-node1", None, "backup-otp-node1-0000002a"),
        ] {
            assert_eq!(BackupJob { node }.key_name(host, 42), name);
            assert_eq!(BackupJob::from_key_name(name), Some(BackupJob { node }));
        }
        for name in ["backup", "backup-node1", "backup-cron-node1", "robot-otp1-0000002a"] {
            assert_eq!(BackupJob::from_key_name(name), None, "{name}");
        }
    }
}
