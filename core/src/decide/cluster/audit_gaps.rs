//! Records that audit log rows are lost.

use crate::decide::prelude::*;
use crate::record::AuditGapV1;

/// Number of gaps that stay on record after retention has passed them.
const EXPIRED_GAPS_MAX: usize = 100;

/// Stores a gap that the leader has confirmed with every member and signed. It replaces the gaps that it includes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordGap(pub AuditGapV1);

impl Request for RecordGap {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let new = &self.0;
        let mut gaps = cx.view.get(&key::AuditGaps).unwrap_or_default().to_vec();
        let anchor = cx.view.get(&key::AuditAnchor).map_or(0, |anchor| anchor.number);
        gaps.retain(|old| !(new.contains(old.first) && new.contains(old.last) && old.rows() < new.rows()));
        let touches = |old: &AuditGapV1| {
            old.first <= new.last.saturating_add(1) && new.first <= old.last.saturating_add(1)
        };
        if new.last <= anchor || gaps.iter().any(touches) {
            return Err(Refusal::Conflict("the gap has already been recorded or has expired".into()).into());
        }
        gaps.insert(gaps.partition_point(|old| old.first < new.first), new.clone());
        gaps.drain(..gaps.partition_point(|old| old.last <= anchor).saturating_sub(EXPIRED_GAPS_MAX));
        cx.view.put(key::AuditGaps, gaps);
        cx.audit.success = true;
        cx.note(&new.to_string());
        Ok(())
    }
}
