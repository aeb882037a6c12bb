//! The audit log's signing key and signatures.

use zeroize::Zeroizing;

use crate::audit::AuditLogRow;
use crate::audit::signature::SealV1;
use crate::decide::admins::session::cluster_secret;
use crate::decide::prelude::*;
use crate::decide::stored::secrets::put_cluster_secret;
use crate::secret::{Keyring, SealError};

/// Name of the cluster secret that holds the 32-byte Ed25519 seed (RFC 8032 section 5.1.5).
const SECRET_NAME: &str = "audit-signing-key";

/// Returns the audit log's signing secret, or `None` before bootstrap has completed.
pub fn signing_secret(
    state: &dyn StateRead,
    keyring: &Keyring,
) -> Result<Option<Zeroizing<Vec<u8>>>, SealError> {
    cluster_secret(state, keyring, SECRET_NAME)
}

pub(crate) fn generate_signing_secret(cx: &mut Context<'_>) -> Result<(), Stop> {
    let secret = Zeroizing::new(cx.random.bytes::<32>());
    put_cluster_secret(cx, SECRET_NAME, secret.as_slice())
}

/// Appends a signature made by the leader to the audit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppendSignature(pub SealV1);

impl Request for AppendSignature {
    type Reply = ();
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        // Reading the secret makes the transaction conditional on it, because the signature is useless if the secret
        // has since been replaced.
        if cx.view.get(&Key::ClusterSecret(SECRET_NAME.into())).is_none() {
            return Err(Refusal::Conflict("the audit log has no signing key".into()).into());
        }
        cx.extra_rows.push(AuditLogRow::Seal(self.0.clone()));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::bootstrap::Bootstrap;
    use super::*;
    use crate::decide::test_state::TestState;

    #[test]
    fn signature_is_appended_without_changing_records() {
        let mut state = TestState::new();
        let seal = SealV1 { at: state.now, number: 1, hash: [1; 32], signature: Box::default() };
        assert!(state.run(&AppendSignature(seal.clone())).is_err());
        state.run(&Bootstrap::default()).unwrap();
        assert_eq!(signing_secret(&state, &state.keyring).unwrap().map(|secret| secret.len()), Some(32));
        let txn = state.decide(&AppendSignature(seal.clone())).txn;
        assert_eq!((txn.audit_rows, txn.writes), (vec![AuditLogRow::Seal(seal)], Vec::new()));
    }
}
