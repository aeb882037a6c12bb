//! Exports a stopped node's audit log: the stored rows, then those that derive from its Raft log.

use std::io;
use std::ops::RangeInclusive;

use tessera_core::audit::AuditLogRow;
use tessera_core::audit::signature::SealV1;
use tessera_core::record::AuditGapV1;
use tessera_core::time::UnixMillis;
use tessera_raft::audit_log::{AuditLogError, AuditLogHead, ChainedRow, RowReader};

use super::{StoppedNode, StoppedNodeError, as_owner};
use crate::audit::signing::{PublicKey, SigningKey};

const BATCH_ROWS: usize = 1000;

#[derive(Clone, Copy, Debug)]
pub enum ExportLine<'a> {
    /// The position before the first row, the signature of the last, and the recorded gaps between them.
    Header {
        before: AuditLogHead,
        end: Option<&'a SealV1>,
        gaps: &'a [AuditGapV1],
    },
    Row(AuditLogHead, &'a AuditLogRow),
}

impl StoppedNode<'_> {
    #[must_use]
    pub fn audit_key(&self) -> Option<PublicKey> {
        SigningKey::load(self.store.state(), &self.keyring)?.public_key()
    }

    /// Exports the rows from number `from`, and returns the ranges that this node lacks, except recorded gaps.
    pub fn export_audit_log(
        &self,
        from: u64,
        now: UnixMillis,
        mut write: impl FnMut(ExportLine<'_>) -> io::Result<()> + Send,
    ) -> Result<Vec<RangeInclusive<u64>>, StoppedNodeError> {
        let head = self.store.state().audit_head();
        let end = SigningKey::load(self.store.state(), &self.keyring).map(|key| key.seal(now, head));
        as_owner(&self.config.node.data_dir, || {
            let audit_log = self.store.open_audit_log()?;
            let gaps = self.store.state().audit_gaps();
            audit_log.set_gaps(gaps.clone());
            let reader = audit_log.reader();
            let before = self.position_before(&reader, from)?;
            write(ExportLine::Header { before, end: end.as_ref(), gaps: gaps.after(before.number) })
                .map_err(StoppedNodeError::Export)?;
            let (mut next, mut missing) = (before.number + 1, Vec::new());
            while let rows @ [_, ..] = self.rows_from(&reader, next)?.as_slice() {
                for row in rows {
                    next = gaps.skip(next);
                    missing.extend((next < row.number).then(|| next..=row.number - 1));
                    let position = AuditLogHead { number: row.number, hash: row.hash };
                    write(ExportLine::Row(position, &row.decode()?)).map_err(StoppedNodeError::Export)?;
                    next = row.number + 1;
                }
            }
            missing.extend((next <= head.number).then_some(next..=head.number));
            Ok::<_, StoppedNodeError>(missing)
        })
    }

    /// Returns the first range that this node lacks, except recorded gaps.
    pub fn first_missing_rows(&self) -> Result<Option<RangeInclusive<u64>>, StoppedNodeError> {
        as_owner(&self.config.node.data_dir, || {
            let audit_log = self.store.open_audit_log()?;
            audit_log.set_gaps(self.store.state().audit_gaps());
            let missing = audit_log.reader().first_gap(self.last_row_before_log())?;
            Ok::<_, StoppedNodeError>(
                missing.filter(|rows| *rows.end() > self.store.state().audit_anchor().number),
            )
        })
    }

    fn last_row_before_log(&self) -> u64 {
        self.store.rows_in_log().first().map_or(self.store.state().audit_head().number, |row| row.number - 1)
    }

    fn position_before(&self, reader: &RowReader, from: u64) -> Result<AuditLogHead, AuditLogError> {
        let state = self.store.state();
        let number = from.saturating_sub(1).min(state.audit_head().number);
        let number = state.audit_gaps().containing(number).map_or(number, |gap| gap.first - 1);
        if number <= state.audit_anchor().number {
            return Ok(state.audit_anchor());
        }
        let row = self.rows_from(reader, number)?.into_iter().find(|row| row.number == number);
        Ok(AuditLogHead { number, hash: row.ok_or(AuditLogError::Unverifiable(from))?.hash })
    }

    /// Returns the next batch of rows, which is empty at the end.
    fn rows_from(&self, reader: &RowReader, first: u64) -> Result<Vec<ChainedRow>, AuditLogError> {
        let in_log = self.store.rows_in_log();
        let stored = reader.range(first, self.last_row_before_log(), BATCH_ROWS)?;
        if !stored.is_empty() {
            return Ok(stored);
        }
        Ok(in_log
            .iter()
            .skip(in_log.partition_point(|row| row.number < first))
            .take(BATCH_ROWS)
            .cloned()
            .collect())
    }
}
