//! Hash chain verification.

use super::{AuditLogError, AuditLogHead, BATCH_ROWS, RowReader, consecutive, next_chain_hash};

/// A verification failure and the row at which it occurred.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChainError {
    /// The row is missing, although later rows or the replicated state imply that it exists.
    #[error("row {0} is missing")]
    Missing(u64),
    /// The row's hash does not match its contents and the previous hash.
    #[error("row {0} breaks the hash chain: its contents, hash or position were modified")]
    Modified(u64),
    /// The stored block with this row cannot be read.
    #[error("the block starting at row {0} is corrupt")]
    Unreadable(u64),
    /// The chain is self-consistent, but the latest row's hash differs from the replicated state.
    #[error(
        "the hash of row {0} does not match the replicated state: this or an earlier row was modified and \
         all later hashes were recomputed"
    )]
    HeadMismatch(u64),
    /// The local hash of the anchor row differs from the replicated anchor.
    #[error(
        "the hash of row {0} does not match the cluster's retention anchor: this or an earlier row was \
         modified"
    )]
    AnchorMismatch(u64),
    #[error(
        "the hash of row {0} does not match the record of the gap after it: this or an earlier row was modified"
    )]
    GapMismatch(u64),
}

impl ChainError {
    #[must_use]
    pub const fn row(self) -> u64 {
        match self {
            Self::Missing(row)
            | Self::Modified(row)
            | Self::Unreadable(row)
            | Self::HeadMismatch(row)
            | Self::GapMismatch(row)
            | Self::AnchorMismatch(row) => row,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VerifyResult {
    /// The last valid row, or the starting position if the first row is invalid.
    pub last: AuditLogHead,
    /// The error that stopped verification, if any.
    pub error: Option<ChainError>,
}

impl RowReader {
    /// Verifies up to `limit` rows of `from..=to`. The hash of the preceding row, or of the anchor, is trusted.
    /// Passes over recorded gaps, which the caller must report.
    pub fn verify(&self, from: u64, to: u64, limit: usize) -> Result<VerifyResult, AuditLogError> {
        let (anchor, gaps) = (self.anchor(), self.gaps());
        let mut last = if from <= anchor.number.saturating_add(1) {
            anchor
        } else if let Some(gap) = gaps.containing(from - 1) {
            AuditLogHead { number: gap.first - 1, hash: gap.previous_hash }
        } else {
            match self.hash(from - 1) {
                Ok(Some(hash)) => AuditLogHead { number: from - 1, hash },
                Ok(None) => return failed_at(AuditLogHead::default(), ChainError::Missing(from - 1)),
                Err(AuditLogError::CorruptRow(row)) => {
                    return failed_at(AuditLogHead::default(), ChainError::Unreadable(row));
                }
                Err(error) => return Err(error),
            }
        };
        let mut remaining = limit;
        while last.number < to && remaining > 0 {
            let (mut gap, next) = (gaps.containing(last.number + 1), gaps.skip(last.number + 1));
            if gap.is_some_and(|gap| gap.first > last.number && gap.previous_hash != last.hash) {
                return failed_at(last, ChainError::GapMismatch(last.number));
            }
            if next > to {
                break;
            }
            let rows = match self.range(next, to, remaining.min(BATCH_ROWS)) {
                Ok(rows) => rows,
                Err(AuditLogError::CorruptRow(row)) => return failed_at(last, ChainError::Unreadable(row)),
                Err(error) => return Err(error),
            };
            let rows = consecutive(&rows, next);
            if rows.is_empty() {
                return failed_at(last, ChainError::Missing(next));
            }
            remaining = remaining.saturating_sub(rows.len());
            for row in rows {
                let is_linked = match gap.take() {
                    Some(gap) => gap.next_digest == row.digest(),
                    None => next_chain_hash(&last.hash, row.number, &row.bytes) == row.hash,
                };
                if !is_linked {
                    return failed_at(last, ChainError::Modified(row.number));
                }
                last = AuditLogHead { number: row.number, hash: row.hash };
            }
        }
        Ok(VerifyResult { last, error: None })
    }
}

#[expect(clippy::unnecessary_wraps, reason = "matches the caller's return type")]
const fn failed_at(last: AuditLogHead, error: ChainError) -> Result<VerifyResult, AuditLogError> {
    Ok(VerifyResult { last, error: Some(error) })
}
