//! How far back the audit log reaches.

use tessera_core::record::AuditGapV1;
use tessera_core::time::UnixMillis;

use super::{AuditLogReader, SearchError};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditExtent {
    /// The number and time of the oldest row that this node has.
    pub oldest: Option<(u64, UnixMillis)>,
    pub last_row: u64,
    /// The last row that retention has removed.
    pub removed_up_to: u64,
    /// The size of this node's database, without the search index.
    pub bytes: u64,
    /// The recorded gaps that retention has not passed.
    pub gaps: Vec<AuditGapV1>,
}

impl AuditExtent {
    /// Returns the number of lost rows that retention would still keep.
    #[must_use]
    pub fn lost_rows(&self) -> u64 {
        self.gaps.iter().map(AuditGapV1::rows).sum()
    }
}

impl AuditLogReader {
    pub async fn extent(&self) -> Result<AuditExtent, SearchError> {
        self.read(|Self { reader, head, .. }| {
            let oldest = reader.range(1, head.number, 1)?.pop();
            Ok(AuditExtent {
                oldest: oldest
                    .map(|row| row.decode().map(|decoded| (row.number, decoded.at())))
                    .transpose()?,
                last_row: head.number,
                removed_up_to: reader.anchor().number,
                bytes: reader.size_on_disk()?,
                gaps: reader.gaps().after(reader.anchor().number).to_vec(),
            })
        })
        .await
    }

    /// Returns the recorded gaps that end after row `number`.
    #[must_use]
    pub fn gaps_after(&self, number: u64) -> Vec<AuditGapV1> {
        self.reader.gaps().after(number).to_vec()
    }
}
