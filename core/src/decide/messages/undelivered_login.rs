//! A login is audited as a challenge before its messages are sent. If none of them can be, its client is rejected after
//! all, and a second row says so.

use super::compose::NOT_SENT;
use crate::audit::login_outcome::LoginResult;
use crate::audit::{AuditLogRow, AuditRowV1};
use crate::decide::prelude::*;
use crate::state::txn::Txn;

#[derive(Clone, Debug)]
pub struct ChallengedLogin {
    row: AuditRowV1,
    challenges: Vec<TransactionId>,
}

impl ChallengedLogin {
    #[must_use]
    pub fn from_txn(txn: &Txn) -> Option<Self> {
        let AuditLogRow::Audit(row) = txn.audit_rows.first()? else { return None };
        let challenges = txn.writes.iter().filter_map(|write| match write {
            (Key::Challenge(id), Some(_)) => Some(id.clone()),
            _ => None,
        });
        (row.login_result()? == LoginResult::Challenged)
            .then(|| Self { row: row.clone(), challenges: challenges.collect() })
    }

    /// Returns `None` if the user can still answer one of the challenges.
    #[must_use]
    pub fn rejection(self, undelivered: &[TransactionId]) -> Option<AuditUndeliveredLogin> {
        let is_rejected =
            !undelivered.is_empty() && self.challenges.iter().all(|id| undelivered.contains(id));
        is_rejected.then_some(AuditUndeliveredLogin(self.row))
    }
}

#[derive(Clone, Debug)]
pub struct AuditUndeliveredLogin(AuditRowV1);

impl Request for AuditUndeliveredLogin {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        cx.audit = AuditRowV1 { success: false, action_detail: NOT_SENT.into(), ..self.0.clone() };
        Ok(())
    }
}
