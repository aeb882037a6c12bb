//! The ranges that the cluster has recorded as lost.
//!
//! Readers pass over them. Stored rows inside a gap are hidden, because nothing could show that they are genuine.

use std::sync::Arc;

use tessera_core::record::AuditGapV1;
use tessera_core::state::txn::Revision;

use super::{AuditLog, ChainHash, ChainedRow, RowReader, next_chain_hash};

#[derive(Clone, Debug, Default)]
pub struct Gaps {
    pub(crate) revision: Revision,
    #[expect(clippy::rc_buffer, reason = "shared with the record")]
    pub(crate) list: Arc<Vec<AuditGapV1>>,
}

impl Gaps {
    /// Returns the gaps that end after row `number`, in ascending order.
    #[must_use]
    pub fn after(&self, number: u64) -> &[AuditGapV1] {
        self.list.split_at(self.list.partition_point(|gap| gap.last <= number)).1
    }

    #[must_use]
    pub fn containing(&self, number: u64) -> Option<&AuditGapV1> {
        self.after(number.saturating_sub(1)).first().filter(|gap| gap.contains(number))
    }

    /// Returns the first row from `number` that is not lost.
    #[must_use]
    pub fn skip(&self, number: u64) -> u64 {
        self.containing(number).map_or(number, |gap| gap.last.saturating_add(1))
    }
}

impl ChainedRow {
    /// Returns the value for [`AuditGapV1::next_digest`].
    #[must_use]
    pub fn digest(&self) -> ChainHash {
        next_chain_hash(&self.hash, self.number, &self.bytes)
    }
}

impl RowReader {
    #[must_use]
    pub fn gaps(&self) -> Gaps {
        self.counters.gaps.lock().clone()
    }
}

impl AuditLog {
    /// Adopts the gaps of the replicated state, unless newer ones are known.
    pub fn set_gaps(&self, gaps: Gaps) {
        {
            let mut known = self.reader.counters.gaps.lock();
            if gaps.revision <= known.revision {
                return;
            }
            *known = gaps;
        }
        self.reader.index.clear();
        self.reader.rollups.clear();
        self.reader.find_contiguous(u64::MAX);
        // This fails only if the writer has exited, and the indexer with it.
        let _ = self.call(|writer| {
            writer.changed(Vec::new());
            Ok(())
        });
    }
}
