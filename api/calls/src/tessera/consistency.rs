//! Verifies that all nodes hold the same state (`/cluster/states`, `/cluster/compare`) and that this node's audit log
//! is intact (`/cluster/history`).

use std::time::Duration;

use data_encoding::HEXLOWER;
use tessera_api_http::endpoint_doc::{Doc, Number, optional, value};
use tessera_api_ops::audit::{gap_reply, search_failure};
use tessera_node::RunError;
use tessera_node::audit::signing::SignAuditError;
use tessera_proto as proto;

use crate::prelude::*;

/// The allowed timeouts for a state comparison, in seconds. The maximum is below the request timeout.
const TIMEOUT_RANGE: std::ops::RangeInclusive<u64> = 1..=15;
/// Default timeout in seconds.
const DEFAULT_TIMEOUT_SECS: u64 = 8;
/// Audit log rows verified per request.
const BATCH_ROWS: usize = 20_000;

#[derive(Serialize, JsonSchema)]
struct Checkpoint {
    index: u64,
    digest: String,
}

#[derive(Serialize, JsonSchema)]
struct StateDigests {
    node: u64,
    /// Index of the last entry applied.
    applied: u64,
    /// The latest checkpoints, oldest first.
    checkpoints: Vec<Checkpoint>,
    diverged_from: Vec<u64>,
}

pub(crate) const STATES: Doc =
    Doc::new("Shows the digests of this node's state.", &[value::<StateDigests>()]).strict();

/// Returns the digests of this node's state at its latest checkpoints. Works without quorum.
pub(crate) async fn get_state_digests(call: Call) -> Result<Reply, Failure> {
    let store = call.shared.node.store();
    let status = store.status();
    let checkpoints = store.checkpoints().into_iter().map(|checkpoint| Checkpoint {
        index: checkpoint.index,
        digest: HEXLOWER.encode(&checkpoint.digest),
    });
    Ok(reply::value(StateDigests {
        node: status.node_id,
        applied: status.applied_index,
        checkpoints: checkpoints.collect(),
        diverged_from: status.diverged_from,
    }))
}

/// Creates a checkpoint and compares the state of all nodes at that point. Waits up to `limit` seconds.
pub(crate) async fn compare(
    call: Call,
    request: proto::CompareStates,
) -> Result<proto::StateComparison, Failure> {
    let store = call.shared.node.store();
    let limit = request.limit.unwrap_or(DEFAULT_TIMEOUT_SECS);
    let limit = Duration::from_secs(limit.clamp(*TIMEOUT_RANGE.start(), *TIMEOUT_RANGE.end()));
    let states = store.compare_states(limit).await.map_err(RunError::from)?;
    let nodes: Vec<proto::ComparedState> = states
        .into_iter()
        .map(|state| proto::ComparedState {
            id: state.node,
            index: state.checkpoint.map(|checkpoint| checkpoint.index),
            digest: state.checkpoint.map(|checkpoint| HEXLOWER.encode(&checkpoint.digest)),
            equal: state.equal,
        })
        .collect();
    Ok(proto::StateComparison {
        node: store.status().node_id,
        equal: nodes.iter().all(|node| node.equal || node.index.is_none()),
        complete: nodes.iter().all(|node| node.index.is_some()),
        nodes,
    })
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "AuditRowHash")]
struct Row {
    node: u64,
    row: u64,
    hash: Option<String>,
}

pub(crate) const CHECK_AUDIT_LOG: Doc = Doc::new(
    "Verifies a batch of rows in this node's audit log.",
    &[value::<proto::AuditVerification>(), value::<Row>()],
)
.with_params(&[&[
    optional("from", Number, "first row to verify"),
    optional("row", Number, "only return the hash of this row"),
]])
.notes(
    "Checks the hash chain and the signatures of up to 20,000 rows. `fault` is null if they are \
             intact.",
)
.strict();

/// Recomputes a batch of this node's audit log hash chain, starting at row `from`. With `row`, returns that row's hash
/// instead. Works without quorum.
pub(crate) async fn check_audit_log(call: Call) -> Result<Reply, Failure> {
    let store = call.shared.node.store();
    let node = store.status().node_id;
    if let Some(row) = number_param(&call, "row")? {
        store.wait_for_audit_log().await.map_err(|error| read_failure(&error))?;
        let hash = store.audit_log().hash(row).map_err(|error| read_failure(&error))?;
        return Ok(reply::value(Row { node, row, hash: hash.map(|hash| HEXLOWER.encode(&hash)) }));
    }
    let from = number_param(&call, "from")?.unwrap_or(1);
    let audit =
        call.shared.node.verify_audit(from, BATCH_ROWS).await.map_err(|error| read_failure(&error))?;
    let check = audit.chain;
    let broken = check.error.map(|cause| proto::ChainFault { row: cause.row(), text: cause.to_string() });
    let signature_error =
        audit.error.map(|cause| proto::ChainFault { row: cause.row(), text: cause.to_string() });
    let complete = check.is_complete() || signature_error.is_some();
    let gap = audit.gaps.first().filter(|_| complete && broken.is_none() && signature_error.is_none());
    let check = proto::HistoryCheck {
        node,
        anchor: position(check.anchor.number, &check.anchor.hash),
        head: position(check.head.number, &check.head.hash),
        verified: position(check.verified.number, &check.verified.hash),
        signatures: audit.seals,
        signed: audit.signed,
        // A hash chain error takes precedence over a signature error, because a signature comes later in the log than
        // the rows that it covers.
        fault: broken
            .or(signature_error)
            .or(gap.map(|gap| proto::ChainFault { row: gap.first, text: gap.to_string() })),
        complete,
    };
    let gaps = audit.gaps.iter().map(gap_reply).collect();
    Ok(reply::value(proto::AuditVerification { check, gaps, fault_is_gap: gap.is_some() }))
}

pub(crate) const SIGN: Doc = Doc::new("Signs the newest row of the audit log.", &[value::<bool>()]).strict();

/// Signs the audit log immediately, instead of waiting up to a minute for the leader to sign it. Returns once this node
/// has the signature.
///
/// Read permission is enough, because nothing is written unless there are unsigned rows.
pub(crate) async fn sign_audit_log(call: Call) -> Result<Reply, Failure> {
    let node = &call.shared.node;
    match node.sign_audit_head().await {
        Ok(_) => {}
        Err(SignAuditError::Run(error)) => return Err(error.into()),
        Err(error @ (SignAuditError::Key | SignAuditError::AuditLog(_) | SignAuditError::Refused(_))) => {
            return Err(Refusal::Unavailable(format!("failed to sign the audit log: {error}").into()).into());
        }
    }
    node.audit_log().await.map_err(search_failure)?;
    Ok(reply::value(true))
}

fn position(row: u64, hash: &[u8]) -> proto::ChainPlace {
    proto::ChainPlace { row, hash: HEXLOWER.encode(hash) }
}

fn read_failure(error: &dyn std::error::Error) -> Failure {
    Failure::Refused {
        refusal: Refusal::Unavailable(format!("failed to read the audit log: {error}").into()),
        id: 1,
    }
}

fn number_param(call: &Call, name: &str) -> Result<Option<u64>, Failure> {
    let Some(text) = call.params.text(name) else { return Ok(None) };
    match text.parse() {
        Ok(number) if number > 0 => Ok(Some(number)),
        _ => Err(invalid_param(name, "expected a positive integer").into()),
    }
}
