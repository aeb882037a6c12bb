//! Early warnings about low disk space, clock skew and the audit log. Every node reports these to its peers.

use tessera_core::audit::AuditProblem;
use tessera_raft::cluster::{DiskSpace, NodeStatus, Store};

/// Warning threshold for the offset between a node's clock and cluster time.
const CLOCK_ALARM_MS: u64 = 1000;

/// Returns a member's disk and clock warnings, each prefixed with its node ID.
#[must_use]
pub fn warnings(member: &NodeStatus) -> Vec<String> {
    let mut warnings = NodeHealth::from_announcement(&member.announcement).warnings();
    warnings.extend(member.stalled.then(|| "a write to its disk has stalled".to_owned()));
    warnings.into_iter().map(|warning| format!("node {}: {warning}", member.id)).collect()
}

/// A non-fatal problem on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HealthWarning {
    /// The disk is almost full. Contains the free bytes.
    Disk(u64),
    /// How far this node's clock is behind cluster time, in milliseconds. Negative if the clock is ahead.
    ClockOffset(i64),
    AuditLog(AuditProblem),
}

/// Like [`warnings`], but returns structured values for callers that format their own messages.
#[must_use]
pub fn health_warnings(member: &NodeStatus) -> Vec<HealthWarning> {
    let health = NodeHealth::from_announcement(&member.announcement);
    let (disk, clock) = health.disk_and_clock_alarms();
    let disk = health.disk.filter(|_| disk).map(|disk| HealthWarning::Disk(disk.free_bytes));
    disk.into_iter()
        .chain(clock.then_some(HealthWarning::ClockOffset(health.clock_offset_ms)))
        .chain(health.audit.map(HealthWarning::AuditLog))
        .collect()
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeHealth {
    /// Disk space information, or `None` if the operating system does not report it.
    pub(crate) disk: Option<DiskSpace>,
    /// The cluster's time minus the node's clock.
    pub(crate) clock_offset_ms: i64,
    pub(crate) audit: Option<AuditProblem>,
}

impl NodeHealth {
    pub(crate) fn measure(store: &Store) -> Self {
        Self {
            disk: store.disk_space(),
            clock_offset_ms: store.clock_offset_ms(),
            audit: store.audit_log().problem(),
        }
    }

    /// Formats the disk space and clock offset for reporting to peers.
    pub(crate) fn announcement(&self) -> String {
        let DiskSpace { free_bytes: free, total } = self.disk.unwrap_or_default();
        format!(
            "disk={free}/{total} clock={} audit={}",
            self.clock_offset_ms,
            self.audit.map_or("ok", AuditProblem::code)
        )
    }

    /// Parses the disk space and clock offset that a peer reports. Values that it has not measured yet count as healthy.
    pub(crate) fn from_announcement(text: &str) -> Self {
        let word = |name| text.split_whitespace().find_map(|word: &str| word.strip_prefix(name));
        let disk = word("disk=").and_then(|disk| {
            let (free, total) = disk.split_once('/')?;
            Some(DiskSpace { free_bytes: free.parse().ok()?, total: total.parse().ok()? })
        });
        let clock_offset_ms = word("clock=").and_then(|clock| clock.parse().ok()).unwrap_or_default();
        let audit = AuditProblem::ALL.into_iter().find(|problem| word("audit=") == Some(problem.code()));
        Self { disk, clock_offset_ms, audit }
    }

    /// Returns whether the disk and the clock, respectively, need a warning.
    pub(crate) fn disk_and_clock_alarms(&self) -> (bool, bool) {
        (self.disk.is_some_and(|disk| disk.is_low()), self.clock_offset_ms.unsigned_abs() > CLOCK_ALARM_MS)
    }

    /// Returns one message per problem.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let (disk, clock) = self.disk_and_clock_alarms();
        let mut warnings = Vec::new();
        if let Some(disk) = self.disk.filter(|_| disk) {
            let free = disk.free_bytes / (1024 * 1024);
            warnings.push(format!("the disk is almost full: {free} MiB free"));
        }
        if clock {
            let seconds = self.clock_offset_ms.unsigned_abs() / 1000;
            let direction = if self.clock_offset_ms > 0 { "behind" } else { "ahead" };
            warnings.push(format!("the clock is {seconds} s {direction}"));
        }
        let audit = self.audit.map(|problem| match problem {
            AuditProblem::Unwritable => {
                "the audit log cannot be written; the node keeps the rows and retries"
            }
            AuditProblem::Unreadable => "the audit log is corrupt: some rows cannot be read",
            AuditProblem::Incomplete => "the audit log lacks rows that no reachable node provides",
        });
        warnings.extend(audit.map(str::to_owned));
        warnings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEALTHY: NodeHealth = NodeHealth {
        disk: Some(DiskSpace { free_bytes: 50, total: 100 }),
        clock_offset_ms: -999,
        audit: None,
    };

    #[test]
    fn announcement_round_trips() {
        assert_eq!(NodeHealth::from_announcement(&format!("keys=1:ab {}", HEALTHY.announcement())), HEALTHY);
        assert_eq!(NodeHealth::from_announcement("keys=1:ab"), NodeHealth::default());
        assert_eq!(NodeHealth::from_announcement("disk=7 clock=x"), NodeHealth::default());
    }

    #[test]
    fn warns_only_about_problems() {
        assert!(HEALTHY.warnings().is_empty());
        assert!(NodeHealth::default().warnings().is_empty());
        let unhealthy = NodeHealth {
            disk: Some(DiskSpace { free_bytes: 7 << 20, total: 100 << 20 }),
            clock_offset_ms: -86_400_500,
            audit: None,
        };
        assert_eq!(
            unhealthy.warnings(),
            ["the disk is almost full: 7 MiB free", "the clock is 86400 s ahead"]
        );
    }
}
