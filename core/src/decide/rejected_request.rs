//! Audits requests that were rejected early, because of invalid parameters or failed authentication.

use std::convert::Infallible;

use crate::decide::directory::user::UserParams;
use crate::decide::prelude::*;

/// A request whose only effect is to record a refusal in the audit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RejectedRequest {
    pub refusal: Refusal,
    /// The serial parameter of the request, or empty.
    pub serial: String,
    pub user: UserParams,
}

impl RejectedRequest {
    #[must_use]
    pub fn new(refusal: Refusal) -> Self {
        Self { refusal, serial: String::new(), user: UserParams::default() }
    }
}

impl Request for RejectedRequest {
    /// This request always fails.
    type Reply = Infallible;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Infallible, Stop> {
        cx.audit.serial = self.serial.as_str().into();
        if let Some(user) = self.user.parse(&cx.view.configuration()) {
            cx.audit.user = user.login.into();
            cx.audit.realm = user.realm.as_ref().map_or("", RealmName::as_str).into();
        }
        Err(Stop::Refuse(self.refusal.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::test_state::TestState;

    #[test]
    fn a_rejected_request_is_audited_and_changes_nothing() {
        let mut state = TestState::with_users();
        let refusal = Refusal::MissingParameter("value");
        let request = RejectedRequest {
            refusal: refusal.clone(),
            serial: "H1".into(),
            user: UserParams::login("carol@LAB"),
        };
        let decision = state.decide(&request);
        assert!(decision.txn.writes.is_empty());
        assert_eq!(state.run(&request), Err(refusal));
        let row = state.last_audit();
        assert_eq!((&*row.serial, &*row.user, &*row.realm, row.success), ("H1", "carol", "lab", false));
        assert_eq!(&*row.info, "Missing parameter: 'value'");
        assert_eq!(state.run(&RejectedRequest::new(Refusal::NoSelection)), Err(Refusal::NoSelection));
    }
}
