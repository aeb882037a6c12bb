//! Verifies an exported audit log offline, using only the file and the public key.

use std::collections::BTreeMap;

use tessera_core::audit::AuditLogRow;
use tessera_core::audit::signature::SealV1;
use tessera_core::record::AuditGapV1;
use tessera_raft::audit_log::chain_row;
use tessera_raft::cluster::{AuditLogHead, ChainHash};

use super::signing::PublicKey;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ExportVerifyError {
    #[error("row {0} is missing or out of order")]
    Missing(u64),
    /// The hash does not match the row's content and its predecessors.
    #[error("row {0} was changed")]
    Changed(u64),
    #[error("the signature in row {0} was made with a different key or does not match the preceding rows")]
    Seal(u64),
    #[error("the export must end with row {0}; rows were removed or added")]
    End(u64),
    #[error("the signature of the export was made with a different key or does not match its rows")]
    EndSignature,
    #[error(
        "the record of the gap at row {0} was made with a different key or does not match the preceding rows"
    )]
    Gap(u64),
}

/// Verifies the rows of an export one by one.
#[derive(Clone, Debug)]
pub struct ExportVerifier {
    key: PublicKey,
    last: AuditLogHead,
    /// Hashes of the rows that the next signature may cover.
    recent_hashes: BTreeMap<u64, ChainHash>,
    seals: u64,
    last_signed_row: u64,
    stated_gaps: Vec<AuditGapV1>,
    verified_gaps: Vec<AuditGapV1>,
}

impl ExportVerifier {
    /// Creates a verifier at the chain position given in the export. The first signature authenticates that position.
    #[must_use]
    pub fn new(start: AuditLogHead, key: PublicKey) -> Self {
        let recent = BTreeMap::from([(start.number, start.hash)]);
        Self {
            key,
            last: start,
            recent_hashes: recent,
            seals: 0,
            last_signed_row: 0,
            stated_gaps: Vec::new(),
            verified_gaps: Vec::new(),
        }
    }

    /// Continues after the gaps that the export states, if their signatures are valid.
    #[must_use]
    pub fn with_gaps(self, stated_gaps: Vec<AuditGapV1>) -> Self {
        Self { stated_gaps, ..self }
    }

    /// Returns the gaps that were passed. The caller must report them.
    #[must_use]
    pub fn gaps(&self) -> &[AuditGapV1] {
        &self.verified_gaps
    }

    /// Verifies the next row against its stated hash.
    pub fn add(&mut self, number: u64, row: &AuditLogRow, hash: &ChainHash) -> Result<(), ExportVerifyError> {
        let (mut next, mut previous, mut expected) =
            (self.last.number.saturating_add(1), self.last.hash, *hash);
        if let Some(gap) = self.stated_gaps.iter().find(|gap| gap.first == next) {
            if !self.key.verify_gap(gap) || gap.previous_hash != previous {
                return Err(ExportVerifyError::Gap(next));
            }
            (next, previous, expected) = (gap.last.saturating_add(1), *hash, gap.next_digest);
            self.verified_gaps.push(gap.clone());
        }
        if number != next {
            return Err(ExportVerifyError::Missing(next));
        }
        if !chain_row(&previous, number, row).is_ok_and(|computed| computed == expected) {
            return Err(ExportVerifyError::Changed(number));
        }
        if let AuditLogRow::Seal(seal) = row {
            let hash_matches = self.recent_hashes.get(&seal.number).is_none_or(|hash| *hash == seal.hash);
            // A signature that covers only rows older than the export says nothing about the exported rows.
            let is_in_export = self.recent_hashes.contains_key(&seal.number);
            if !hash_matches || !self.key.verify(seal) {
                return Err(ExportVerifyError::Seal(number));
            }
            if is_in_export {
                self.seals += 1;
                self.last_signed_row = seal.number;
                self.recent_hashes = self.recent_hashes.split_off(&seal.number);
            }
        }
        self.last = AuditLogHead { number, hash: *hash };
        self.recent_hashes.insert(number, *hash);
        Ok(())
    }

    /// Verifies the signature in the export's header, which covers exactly the rows that were exported.
    pub fn finish(&mut self, end: &SealV1) -> Result<(), ExportVerifyError> {
        if end.number != self.last.number {
            return Err(ExportVerifyError::End(end.number));
        }
        if end.hash != self.last.hash || !self.key.verify(end) {
            return Err(ExportVerifyError::EndSignature);
        }
        self.seals += 1;
        self.last_signed_row = end.number;
        Ok(())
    }

    /// Returns the number of the last valid row.
    #[must_use]
    pub const fn last(&self) -> u64 {
        self.last.number
    }

    /// Returns the number of valid signatures and the last row that they cover.
    #[must_use]
    pub const fn signature_coverage(&self) -> (u64, u64) {
        (self.seals, self.last_signed_row)
    }
}
