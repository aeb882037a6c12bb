//! Verifies audit log rows against the next signature, or against the chain head in the replicated state.

use tessera_core::audit::AuditLogRow;
use tessera_core::audit::signature::SealV1;
use tessera_core::record::AuditGapV1;
use tessera_raft::audit_log::{ChainedRow, RowReader, next_chain_hash};
use tessera_raft::cluster::{AuditLogError, AuditLogHead, ChainCheck};

use super::signing::PublicKey;
use crate::node::Node;

/// Number of rows to read per batch.
const READ_BATCH_ROWS: usize = 256;
/// Maximum number of rows to scan for the next signature, which is normally found much sooner. If none is found, only
/// the hash chain is checked.
const SEGMENT_ROWS_MAX: usize = 20_000;

/// Reads and verifies rows. It caches rows up to the next signature, so callers should read in ascending order.
pub(super) struct RowVerifier<'a> {
    audit_log: &'a RowReader,
    head: AuditLogHead,
    key: Option<&'a PublicKey>,
    segment: Vec<(ChainedRow, bool)>,
}

/// Returns the signature that a row contains, if any.
pub(super) fn parse_seal(row: &ChainedRow) -> Option<SealV1> {
    match row.decode() {
        Ok(AuditLogRow::Seal(seal)) => Some(seal),
        _ => None,
    }
}

impl<'a> RowVerifier<'a> {
    pub(super) const fn new(
        audit_log: &'a RowReader,
        head: AuditLogHead,
        key: Option<&'a PublicKey>,
    ) -> Self {
        Self { audit_log, head, key, segment: Vec::new() }
    }

    /// Returns a row and whether it is verified, or `None` if it has been pruned.
    pub(super) fn row(&mut self, number: u64) -> Result<Option<(ChainedRow, bool)>, AuditLogError> {
        let known = |segment: &[(ChainedRow, bool)]| {
            let at = segment.binary_search_by_key(&number, |(row, _)| row.number).ok()?;
            segment.get(at).cloned()
        };
        if let Some(row) = known(&self.segment) {
            return Ok(Some(row));
        }
        self.segment = self.read(number)?;
        Ok(known(&self.segment))
    }

    /// Reads the rows from `first` up to the next signed row, or up to the head.
    fn read(&self, first: u64) -> Result<Vec<(ChainedRow, bool)>, AuditLogError> {
        let mut previous = self.audit_log.hash(first.saturating_sub(1))?.unwrap_or_default();
        let mut rows: Vec<(ChainedRow, bool)> = Vec::new();
        let mut next = first;
        let mut end = None;
        while end.is_none() && next <= self.head.number && rows.len() < SEGMENT_ROWS_MAX {
            let more = self.audit_log.range(next, self.head.number, READ_BATCH_ROWS)?;
            if more.is_empty() {
                break;
            }
            for row in more {
                let is_linked =
                    row.number == next && next_chain_hash(&previous, row.number, &row.bytes) == row.hash;
                previous = row.hash;
                next = row.number.saturating_add(1);
                let seal = parse_seal(&row).filter(|seal| seal.number >= first);
                rows.push((row, is_linked));
                if let Some(seal) = seal {
                    end = Some((seal.number, self.is_valid_seal(&seal, &rows)));
                    break;
                }
            }
        }
        let (last, mut verified) = end.unwrap_or_else(|| match rows.last() {
            Some((row, _)) if row.number == self.head.number => (row.number, row.hash == self.head.hash),
            Some((row, _)) => {
                let is_before_gap =
                    self.audit_log.gaps().after(row.number).iter().any(|gap| gap.unsigned_from <= row.number);
                (row.number, rows.len() >= SEGMENT_ROWS_MAX && !is_before_gap)
            }
            None => (0, false),
        });
        rows.retain(|(row, _)| row.number <= last);
        for (_, proven) in rows.iter_mut().rev() {
            verified &= *proven;
            *proven = verified;
        }
        Ok(rows)
    }

    /// Returns true if the signature is valid and matches the row that it refers to.
    fn is_valid_seal(&self, seal: &SealV1, rows: &[(ChainedRow, bool)]) -> bool {
        let stored = rows.iter().rev().find(|(row, _)| row.number == seal.number);
        stored.is_some_and(|(row, _)| row.hash == seal.hash) && self.key.is_some_and(|key| key.verify(seal))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AuditSignatureError {
    /// The signature was altered or made with another key.
    #[error("the signature in row {0} was not made with this cluster's key")]
    Forged(u64),
    /// The signature is genuine, but the preceding rows are not the ones that were signed.
    #[error("the signature in row {0} does not match the preceding rows")]
    RowMismatch(u64),
    #[error("the record of the gap at row {0} was not signed with this cluster's key")]
    ForgedGap(u64),
}

impl AuditSignatureError {
    /// Returns the row number of the invalid signature.
    #[must_use]
    pub const fn row(self) -> u64 {
        match self {
            Self::Forged(row) | Self::RowMismatch(row) | Self::ForgedGap(row) => row,
        }
    }
}

/// The result of verifying a node's audit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditCheck {
    /// The result of verifying the hash chain.
    pub chain: ChainCheck,
    /// Number of valid signatures in the verified rows.
    pub seals: u64,
    /// The last row covered by a signature, or 0.
    pub signed: u64,
    /// The first invalid signature.
    pub error: Option<AuditSignatureError>,
    /// The recorded gaps in the whole retained log. A log with gaps is not intact, even if there is no error.
    pub gaps: Vec<AuditGapV1>,
}

impl Node {
    /// Verifies the hash chain and signatures of up to `limit` local rows, starting at `from`.
    pub async fn verify_audit(&self, from: u64, limit: usize) -> Result<AuditCheck, AuditLogError> {
        let chain = self.store().verify_chain(from, limit).await?;
        let (audit_log, key) = (self.store().audit_log(), self.audit_key());
        let check = move || check_seals(&audit_log, key.as_ref(), from, chain);
        tokio::task::spawn_blocking(check).await.unwrap_or(Err(AuditLogError::Closed))
    }
}

fn check_seals(
    audit_log: &RowReader,
    key: Option<&PublicKey>,
    from: u64,
    chain: ChainCheck,
) -> Result<AuditCheck, AuditLogError> {
    let gaps = audit_log.gaps().after(chain.anchor.number).to_vec();
    let forged = gaps.iter().find(|gap| !key.is_some_and(|key| key.verify_gap(gap)));
    let error = forged.map(|gap| AuditSignatureError::ForgedGap(gap.first));
    let mut check = AuditCheck { chain, seals: 0, signed: 0, error, gaps };
    let mut next = from.max(chain.anchor.number.saturating_add(1));
    while next <= chain.verified.number {
        let rows = audit_log.range(next, chain.verified.number, READ_BATCH_ROWS)?;
        let Some(last) = rows.last() else { break };
        next = last.number.saturating_add(1);
        for row in &rows {
            let Some(seal) = parse_seal(row) else { continue };
            if !key.is_some_and(|key| key.verify(&seal)) {
                check.error = Some(AuditSignatureError::Forged(row.number));
                return Ok(check);
            }
            if check.gaps.iter().any(|gap| gap.contains(seal.number)) {
                continue;
            }
            // The signed row may have been pruned in the meantime.
            let removed = seal.number < chain.anchor.number;
            if !removed && audit_log.hash(seal.number)? != Some(seal.hash) {
                check.error = Some(AuditSignatureError::RowMismatch(row.number));
                return Ok(check);
            }
            check.seals += 1;
            check.signed = seal.number;
        }
    }
    Ok(check)
}
