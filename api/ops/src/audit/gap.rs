//! A recorded gap in API replies.

use tessera_core::record::AuditGapV1;
use tessera_proto as proto;

#[must_use]
pub fn reply(gap: &AuditGapV1) -> proto::AuditGap {
    proto::AuditGap {
        first: gap.first,
        last: gap.last,
        unsigned_from: gap.unsigned_from,
        text: gap.to_string(),
    }
}
