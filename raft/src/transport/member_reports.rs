//! The members' status as heartbeats report it, which spares every node asking every other once a second.
//!
//! Reports are dated in cluster time, so one that was delayed on its way does not pass for a new one.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tessera_core::time::UnixMillis;
use tokio::time::Instant;

use crate::format::type_config::NodeId;
use crate::proto;

/// The leader asks for a new report when the last one is this old.
const REPORT_INTERVAL_MS: u64 = 1000;
/// Leaves time for the heartbeat that asks and the one that passes the report on.
const REPORT_AGE_MAX_MS: u64 = 1500;
/// A member is still asked this often. Only that finds a broken connection between two followers, and tells the member
/// this node's address.
const DIRECT_CONTACT_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct MemberReports {
    reports: Mutex<BTreeMap<NodeId, proto::MemberReport>>,
    /// When each member answered this node's latest status request.
    direct_contacts: Mutex<BTreeMap<NodeId, Instant>>,
}

/// Cluster time can also step back.
const fn age_ms(report: &proto::MemberReport, now: UnixMillis) -> u64 {
    now.0.abs_diff(report.time)
}

impl MemberReports {
    pub(crate) fn record(&self, report: proto::MemberReport) {
        self.reports.lock().insert(report.node, report);
    }

    pub(super) fn is_due(&self, node: NodeId, now: UnixMillis) -> bool {
        self.reports.lock().get(&node).is_none_or(|report| age_ms(report, now) >= REPORT_INTERVAL_MS)
    }

    /// Returns the recent reports that `is_wanted` selects.
    pub(super) fn to_relay(
        &self,
        now: UnixMillis,
        mut is_wanted: impl FnMut(&proto::MemberReport) -> bool,
    ) -> Vec<proto::MemberReport> {
        let reports = self.reports.lock();
        reports
            .values()
            .filter(|report| age_ms(report, now) <= REPORT_AGE_MAX_MS && is_wanted(report))
            .cloned()
            .collect()
    }

    pub(super) fn record_direct_contact(&self, node: NodeId) {
        self.direct_contacts.lock().insert(node, Instant::now());
    }

    pub(super) fn forget_direct_contact(&self, node: NodeId) {
        self.direct_contacts.lock().remove(&node);
    }

    /// Returns `None` if the member has to be asked.
    pub(crate) fn recent_status(&self, node: NodeId, now: UnixMillis) -> Option<proto::NodeStatusReply> {
        self.direct_contacts.lock().get(&node).filter(|at| at.elapsed() < DIRECT_CONTACT_INTERVAL)?;
        self.reports
            .lock()
            .get(&node)
            .filter(|report| age_ms(report, now) <= REPORT_AGE_MAX_MS)?
            .status
            .clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_report_counts_only_if_it_is_recent_and_the_member_has_answered_this_node() {
        let reports = MemberReports::default();
        reports.record(proto::MemberReport {
            node: 2,
            time: 9000,
            status: Some(proto::NodeStatusReply::default()),
        });
        let counts_at = |now| reports.recent_status(2, UnixMillis(now)).is_some();
        assert!(!counts_at(9000), "never asked");
        reports.record_direct_contact(2);
        assert_eq!([7000, 9000, 10_500, 10_501].map(counts_at), [false, true, true, false]);
        reports.forget_direct_contact(2);
        assert!(!counts_at(9000), "the last request failed");
        reports.record_direct_contact(2);
        tokio::time::advance(DIRECT_CONTACT_INTERVAL).await;
        assert!(!counts_at(9000), "it is time to ask again");
    }
}
