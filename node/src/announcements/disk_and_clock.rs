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
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HealthWarning {
    /// Contains the free bytes.
    #[error("the disk is almost full: {} MiB free", .0 / (1024 * 1024))]
    Disk(u64),
    /// How far this node's clock is behind cluster time, in milliseconds. Negative if the clock is ahead.
    #[error("the clock is {} s {}", .0.unsigned_abs() / 1000, if .0.is_positive() { "behind" } else { "ahead" })]
    ClockOffset(i64),
    #[error("the audit log {}", describe(*.0))]
    AuditLog(AuditProblem),
}

const fn describe(problem: AuditProblem) -> &'static str {
    match problem {
        AuditProblem::Unwritable => "cannot be written; the node keeps the rows and retries",
        AuditProblem::Unreadable => "is corrupt: some rows cannot be read",
        AuditProblem::Incomplete => "lacks rows that no reachable node provides",
    }
}

/// Like [`warnings`], but returns structured values for callers that format their own messages.
#[must_use]
pub fn health_warnings(member: &NodeStatus) -> Vec<HealthWarning> {
    NodeHealth::from_announcement(&member.announcement).problems().collect()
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
            self.audit.map_or("ok", AuditProblem::name)
        )
    }

    /// Parses the disk space and clock offset that a peer reports. Values that it has not measured yet count as healthy.
    pub(crate) fn from_announcement(text: &str) -> Self {
        let word = |name| super::value(text, name);
        let disk = word("disk").and_then(|disk| {
            let (free, total) = disk.split_once('/')?;
            Some(DiskSpace { free_bytes: free.parse().ok()?, total: total.parse().ok()? })
        });
        let clock_offset_ms = word("clock").and_then(|clock| clock.parse().ok()).unwrap_or_default();
        let audit = word("audit").and_then(AuditProblem::named);
        Self { disk, clock_offset_ms, audit }
    }

    /// Returns whether the disk and the clock, respectively, need a warning.
    pub(crate) fn disk_and_clock_alarms(&self) -> (bool, bool) {
        (self.disk.is_some_and(|disk| disk.is_low()), self.clock_offset_ms.unsigned_abs() > CLOCK_ALARM_MS)
    }

    fn problems(self) -> impl Iterator<Item = HealthWarning> {
        let (is_disk_low, is_clock_off) = self.disk_and_clock_alarms();
        let disk = self.disk.filter(|_| is_disk_low).map(|disk| HealthWarning::Disk(disk.free_bytes));
        let clock = is_clock_off.then_some(HealthWarning::ClockOffset(self.clock_offset_ms));
        [disk, clock, self.audit.map(HealthWarning::AuditLog)].into_iter().flatten()
    }

    /// Returns one message per problem.
    pub(crate) fn warnings(&self) -> Vec<String> {
        self.problems().map(|problem| problem.to_string()).collect()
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
