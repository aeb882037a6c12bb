//! The extent and integrity of the audit log.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Route, operation};

/// Shows how far back the audit log reaches, its size and its gaps.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct GetAuditStatus;

operation!(GetAuditStatus, Route::get("/audit/status"), AuditStatus);

/// Returns the public key that verifies audit log signatures.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct GetAuditKey;

operation!(GetAuditKey, Route::get("/audit/key"), AuditKey);

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AuditKey {
    /// The signature algorithm, always `Ed25519`.
    pub algorithm: String,
    /// The public key in PEM format.
    pub public_key: Option<String>,
}

/// Audit log rows that are lost on all nodes.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct AuditGap {
    /// The first lost row.
    pub first: u64,
    /// The last lost row.
    pub last: u64,
    /// The rows from here to the gap, and the row after it, cannot be verified.
    pub unsigned_from: u64,
    /// A description, with the times.
    pub text: String,
}

/// How far back the audit log reaches.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct AuditStatus {
    /// The oldest row; `null` if there is none.
    pub first: Option<u64>,
    /// The time of that row.
    pub oldest: Option<String>,
    /// The newest row.
    pub last: u64,
    /// The number of stored rows.
    pub rows: u64,
    /// The size on this node, without the search index.
    pub bytes: u64,
    /// `null` means no limit.
    pub retention_days: Option<u64>,
    /// `null` means no limit.
    pub retention_rows: Option<u64>,
    /// The gaps that retention has not passed.
    pub gaps: Vec<AuditGap>,
}

/// A position in the audit log's hash chain.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "ChainPosition")]
pub struct ChainPlace {
    /// The row number.
    pub row: u64,
    /// The hash over all rows up to and including this one.
    pub hash: String,
}

/// An audit log row that failed verification.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "ChainError")]
pub struct ChainFault {
    /// The row number.
    pub row: u64,
    /// A description of the problem.
    pub text: String,
}

/// How far one node has verified its audit log.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct HistoryCheck {
    /// Node id.
    pub node: u64,
    /// The last row deleted by the retention policy.
    pub anchor: ChainPlace,
    /// The newest row according to the replicated state.
    pub head: ChainPlace,
    /// The last row that passed verification.
    pub verified: ChainPlace,
    /// Number of valid signatures among the rows just verified.
    pub signatures: u64,
    /// The last row covered by a signature verified in this call, or 0 if none was verified.
    pub signed: u64,
    /// The problem found after the last verified row, if any.
    pub fault: Option<ChainFault>,
    /// Whether verification has reached the end of the log.
    pub complete: bool,
}

/// The reply to `/cluster/history`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct AuditVerification {
    #[serde(flatten)]
    pub check: HistoryCheck,
    /// The recorded gaps in the whole log. Verification continues after them.
    pub gaps: Vec<AuditGap>,
    /// Whether `fault` merely names the first of `gaps`. The last batch does that if nothing else is wrong.
    pub fault_is_gap: bool,
}
