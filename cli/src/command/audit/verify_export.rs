//! `tessera audit verify --file`: verify an exported audit log offline.

use std::fs::File;
use std::io::BufReader;

use serde::{Deserialize, Serialize};
use tessera_core::audit::AuditLogRow;
use tessera_core::audit::signature::SealV1;
use tessera_core::record::AuditGapV1;
use tessera_node::audit::ExportVerifier;
use tessera_node::audit::signing::PublicKey;
use tessera_node::store::AuditLogHead;

use crate::command::prelude::*;
use crate::command::prompt;
use crate::input;

/// The error for an unsigned export. Anyone can recompute the hashes, so an unsigned chain proves nothing.
const UNSIGNED_ERROR: &str =
    "no signed rows: the signatures were removed, or the cluster had not signed any rows yet; export again";

#[derive(Deserialize)]
struct ChainPosition {
    number: u64,
    hash: String,
}

/// The first line of an export. Holds the position in the hash chain just before the first exported row.
#[derive(Deserialize)]
struct ExportHeader {
    before: ChainPosition,
    /// The signature of the last row, if the file has one.
    end: Option<SealV1>,
    #[serde(default)]
    gaps: Vec<AuditGapV1>,
}

/// An exported row with its position in the chain.
#[derive(Deserialize)]
struct ExportedRow {
    #[serde(flatten)]
    position: ChainPosition,
    row: AuditLogRow,
}

#[derive(Serialize)]
struct Verification {
    ok: bool,
    /// The first row in the file. Nothing proves that the export did not start earlier.
    first: u64,
    /// The last valid row.
    last: u64,
    signatures: u64,
    /// The last row covered by a signature.
    signed: u64,
    fault: Option<String>,
    /// Descriptions of the recorded gaps.
    gaps: Vec<String>,
}

impl ChainPosition {
    fn read(&self) -> anyhow::Result<AuditLogHead> {
        let bytes = data_encoding::HEXLOWER_PERMISSIVE.decode(self.hash.as_bytes());
        let hash = bytes.ok().and_then(|bytes| bytes.try_into().ok());
        let hash = hash.with_context(|| format!("row {} has no SHA-256 hash", self.number))?;
        Ok(AuditLogHead { number: self.number, hash })
    }
}

pub(super) fn verify(
    path: &Path,
    key: &Path,
    allow_unsigned_tail: bool,
    allowed_gaps: &[(u64, u64)],
    format: Format,
) -> anyhow::Result<()> {
    let pem = prompt::read_text(key)?;
    let key = PublicKey::from_pem(&pem).with_context(|| {
        format!("{} is not an Ed25519 public key; export one with `tessera audit key`", key.display())
    })?;
    let file = File::open(path).with_context(|| format!("cannot read {}", path.display()))?;
    let mut reader = BufReader::new(file);
    let mut lines = std::iter::from_fn(|| input::line(&mut reader).transpose());
    // Editors may add a byte order mark and trailing blank lines when they save the file.
    let first = lines.next().transpose()?.unwrap_or_default();
    let head: ExportHeader = serde_json::from_str(first.trim_start_matches('\u{feff}'))
        .with_context(|| format!("{} was not written by `tessera audit export`", path.display()))?;
    let mut verifier = ExportVerifier::new(head.before.read()?, key).with_gaps(head.gaps);
    let (mut error, mut last_event) = (None, 0);
    for (number, line) in (2_u64..).zip(lines) {
        let line = line?;
        if line.trim().is_empty() {
            continue;
        }
        let line: ExportedRow =
            serde_json::from_str(&line).with_context(|| format!("cannot parse line {number}"))?;
        let position = line.position.read()?;
        if let Err(violation) = verifier.add(position.number, &line.row, &position.hash) {
            error = Some(violation.to_string());
            break;
        }
        if !matches!(line.row, AuditLogRow::Seal(_)) {
            last_event = position.number;
        }
    }
    let end_error = head.end.filter(|_| error.is_none()).and_then(|end| verifier.finish(&end).err());
    let (signatures, signed) = verifier.signature_coverage();
    // A signature only counts if it covers at least one exported row.
    let error = error.or_else(|| (signed <= head.before.number).then(|| UNSIGNED_ERROR.to_owned()));
    let error = error.or_else(|| end_error.map(|error| error.to_string())).or_else(|| {
        (signed < last_event && !allow_unsigned_tail).then(|| {
            format!("rows after row {signed} are unsigned; export again, or pass --allow-unsigned-tail")
        })
    });
    let error = error.or_else(|| {
        let (first, last) = verifier
            .gaps()
            .iter()
            .map(|gap| (gap.first, gap.last))
            .find(|gap| !allowed_gaps.contains(gap))?;
        Some(format!("the log has a gap; once you know the cause, pass --allow-gap {first}-{last}"))
    });
    let outcome = Verification {
        gaps: verifier.gaps().iter().map(ToString::to_string).collect(),
        ok: error.is_none(),
        first: head.before.number.saturating_add(1),
        last: verifier.last(),
        signatures,
        signed,
        fault: error,
    };
    output::show(format, &outcome, |outcome| print(outcome, last_event))?;
    anyhow::ensure!(outcome.ok, "verification of the exported audit log failed");
    Ok(())
}

/// Prints the verification result. `last_event` is the number of the last row, ignoring signature rows.
fn print(outcome: &Verification, last_event: u64) {
    let Verification { first, last, signatures, signed, fault: error, .. } = outcome;
    outcome.gaps.iter().for_each(|gap| output::line(&format!("gap: {gap}")));
    let prefix = if outcome.gaps.is_empty() { "" } else { "otherwise " };
    if let Some(error) = error {
        output::line(error);
    }
    output::line(&format!(
        "{prefix}good up to row {last}, signed up to row {signed} ({signatures} signatures); the file starts at row {first}"
    ));
    if *signed < last_event && error.is_none() {
        output::line(&format!(
            "rows after row {signed} are unsigned and may have been modified; export the log again"
        ));
    }
}
