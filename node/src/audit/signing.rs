//! Signs the head of the audit log.
//!
//! The leader signs every thousand rows, and once a minute if there are new rows. A signature is itself a replicated
//! row. The Ed25519 key pair is derived from a cluster secret, so any node can sign, and anyone with the public key can
//! verify an export.

use std::time::Duration;

use data_encoding::BASE64;
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};
use tessera_core::audit::AuditLogRow;
use tessera_core::audit::signature::SealV1;
use tessera_core::decide::cluster::audit_signing::{AppendSignature, signing_secret};
use tessera_core::decision::Refusal;
use tessera_core::record::AuditGapV1;
use tessera_core::secret::Keyring;
use tessera_core::time::UnixMillis;
use tessera_raft::audit_log::RowReader;
use tessera_raft::cluster::{AuditLogError, AuditLogHead, State};
use tessera_raft::concurrency::ticks::TICK;
use tokio::task::spawn_blocking;

use crate::jobs::leader_loop::{Failure, LeaderJob, Progress, StepResult};
use crate::node::Node;
use crate::request::RunError;

/// Maximum time that new rows stay unsigned.
const SIGN_AFTER_MS: u64 = 60_000;
/// The leader signs after this many new rows, because verifying a row means scanning forward to the next signature.
const SIGN_AFTER_ROWS: u64 = 1000;
/// DER prefix of a 32-byte Ed25519 public key (RFC 8410, section 4).
const SPKI_PREFIX: [u8; 12] = [0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00];
const PEM_BEGIN: &str = "-----BEGIN PUBLIC KEY-----";
const PEM_END: &str = "-----END PUBLIC KEY-----";

/// The key that verifies signatures of the audit log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PublicKey([u8; 32]);

impl PublicKey {
    /// Returns true if the signature was made with the matching private key.
    #[must_use]
    pub fn verify(&self, seal: &SealV1) -> bool {
        let message = SealV1::message(seal.at, seal.number, &seal.hash);
        UnparsedPublicKey::new(&ED25519, self.0).verify(message.as_bytes(), &seal.signature).is_ok()
    }

    #[must_use]
    pub fn verify_gap(&self, gap: &AuditGapV1) -> bool {
        UnparsedPublicKey::new(&ED25519, self.0).verify(gap.message().as_bytes(), &gap.signature).is_ok()
    }

    /// Encodes the key as a PEM `SubjectPublicKeyInfo`.
    #[must_use]
    pub fn to_pem(&self) -> String {
        let der: Vec<u8> = SPKI_PREFIX.iter().chain(&self.0).copied().collect();
        format!("{PEM_BEGIN}\n{}\n{PEM_END}\n", BASE64.encode(&der))
    }

    /// Reads the output of [`Self::to_pem`].
    #[must_use]
    pub fn from_pem(text: &str) -> Option<Self> {
        let inner = text.split_once(PEM_BEGIN)?.1.split_once(PEM_END)?.0;
        let der = BASE64.decode(inner.split_whitespace().collect::<String>().as_bytes()).ok()?;
        Some(Self(der.strip_prefix(&SPKI_PREFIX)?.try_into().ok()?))
    }
}

#[derive(Debug, thiserror::Error)]
pub enum SignAuditError {
    #[error("the audit log signing key is missing or cannot be decrypted")]
    Key,
    #[error("failed to read the audit log")]
    AuditLog(#[from] AuditLogError),
    #[error(transparent)]
    Run(#[from] RunError),
    #[error("the signature was rejected: {0}")]
    Refused(Refusal),
}

pub(crate) struct SigningKey(Ed25519KeyPair);

impl SigningKey {
    pub(crate) fn load(state: &State, keyring: &Keyring) -> Option<Self> {
        let secret = signing_secret(state, keyring).ok()??;
        Ed25519KeyPair::from_seed_unchecked(&secret).ok().map(Self)
    }

    pub(crate) fn public_key(&self) -> Option<PublicKey> {
        Some(PublicKey(self.0.public_key().as_ref().try_into().ok()?))
    }

    pub(crate) fn seal(&self, at: UnixMillis, head: AuditLogHead) -> SealV1 {
        let signature = self.0.sign(SealV1::message(at, head.number, &head.hash).as_bytes());
        SealV1 { at, number: head.number, hash: head.hash, signature: signature.as_ref().into() }
    }
}

impl Node {
    fn key_pair(&self) -> Option<SigningKey> {
        SigningKey::load(&self.store().view(), &self.keyring())
    }

    /// Returns the key that verifies audit log signatures, or `None` until the cluster is bootstrapped.
    #[must_use]
    pub fn audit_key(&self) -> Option<PublicKey> {
        self.key_pair()?.public_key()
    }

    /// Signs the audit log up to `head`, without storing the signature.
    pub fn sign_audit_position(&self, head: AuditLogHead) -> Result<SealV1, SignAuditError> {
        Ok(self.key_pair().ok_or(SignAuditError::Key)?.seal(self.store().now(), head))
    }

    /// Signs the newest audit row and returns its number, or `None` if there is nothing new. The leader also does this
    /// periodically.
    pub async fn sign_audit_head(&self) -> Result<Option<u64>, SignAuditError> {
        // Use a barrier, because a signature that this node just made may not be applied locally yet.
        let head = self.store().barrier().await.map_err(RunError::from)?.audit_head();
        self.store().wait_for_audit_log().await?;
        // The head is replicated, so it can be signed even if this node lacks that row.
        if head.number == 0
            || matches!(self.store().audit_log().row(head.number), Ok(Some(AuditLogRow::Seal(_))))
        {
            return Ok(None);
        }
        let seal = self.sign_audit_position(head)?;
        self.run_internal("audit/seal", AppendSignature(seal)).await?.map_err(SignAuditError::Refused)?;
        Ok(Some(head.number))
    }

    pub(super) fn sign_gap(&self, gap: AuditGapV1) -> Result<AuditGapV1, SignAuditError> {
        let gap = AuditGapV1 { recorded_at: self.store().now(), ..gap };
        let signature = self.key_pair().ok_or(SignAuditError::Key)?.0.sign(gap.message().as_bytes());
        Ok(AuditGapV1 { signature: signature.as_ref().into(), ..gap })
    }
}

/// Signs the audit log periodically while this node is the leader.
#[derive(Default)]
pub(crate) struct Signer {
    /// The row and time of the last signature.
    last: Option<(u64, UnixMillis)>,
}

impl LeaderJob for Signer {
    /// Every login adds a row, so a timer wakes this job less often than the rows would.
    const INTERVAL: Duration = TICK;

    async fn step(&mut self, node: &Node) -> StepResult {
        let (head, now, audit_log) =
            (node.store().view().audit_head().number, node.store().now(), node.store().audit_log());
        if self.last.is_none() && node.store().wait_for_audit_log().await.is_ok() {
            // Continue the count of the previous leader.
            self.last = spawn_blocking(move || last_signature(&audit_log, head)).await.ok().flatten();
        }
        let (signed, at) = self.last.unwrap_or_default();
        if head >= signed + SIGN_AFTER_ROWS || (head > signed && now.0.abs_diff(at.0) >= SIGN_AFTER_MS) {
            node.sign_audit_head()
                .await
                .map_err(|error| Failure::warning("failed to sign the audit log", &error))?;
            self.last = Some((head, now));
        }
        Ok(Progress::Idle)
    }

    fn stand_by(&mut self) {
        self.last = None;
    }
}

/// Returns the row and time of the newest signature among the recent rows, or else row 0 and the time of their first.
fn last_signature(audit_log: &RowReader, head: u64) -> Option<(u64, UnixMillis)> {
    let rows = audit_log.range(head.saturating_sub(SIGN_AFTER_ROWS), head, usize::MAX).ok()?;
    let seal = rows.iter().rev().find_map(|row| match row.decode() {
        Ok(AuditLogRow::Seal(seal)) => Some((seal.number, seal.at)),
        _ => None,
    });
    seal.or_else(|| Some((0, rows.first()?.decode().ok()?.at())))
}

#[cfg(test)]
mod tests {
    use tessera_core::audit::AuditRowV1;
    use tessera_raft::audit_log::{AuditLog, ChainedRow, chain_row};
    use tessera_raft::format::codec::encode_plain;

    use super::*;

    #[test]
    fn new_leader_counts_from_the_last_stored_signature() {
        let dir = tempfile::tempdir().unwrap();
        let audit_log = AuditLog::open(&dir.path().join("history")).unwrap();
        let mut hash = [0; 32];
        let rows = (1..=1200).map(|number| {
            let at = UnixMillis(number);
            let row = match number {
                100 => AuditLogRow::Seal(SealV1 { at, number: 99, hash, signature: Box::default() }),
                _ => AuditLogRow::Audit(AuditRowV1 { at, ..AuditRowV1::default() }),
            };
            hash = chain_row(&hash, number, &row).unwrap();
            ChainedRow { number, bytes: encode_plain(&row).unwrap(), hash }
        });
        audit_log.insert_verified(rows.collect()).unwrap();
        for (head, signed, at) in [(50, 0, 1), (900, 99, 100), (1200, 0, 200)] {
            assert_eq!(last_signature(&audit_log.reader(), head), Some((signed, UnixMillis(at))));
        }
    }
}
