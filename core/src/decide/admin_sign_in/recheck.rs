//! Checks that an administrator's sign-in would still be granted.

use crate::decide::admins::session::{credential, credential_fingerprint, credential_of, signing_key};
use crate::decide::admins::stored_session;
use crate::decide::directory::user::KnownUser;
use crate::decide::login::grant::admin_sign_in_holds;
use crate::decide::person::administrator::find_account;
use crate::decide::prelude::*;
use crate::decide::stored::session_check::{self, CheckedSession};
use crate::decision::facts::{AdminSession, Administrator};
use crate::secret::constant_time_eq;

/// Runs the session check for an administrator. The caller must have the address of their request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RevalidateAdmin {
    pub administrator: Administrator,
    pub session: AdminSession,
    /// The session's [`credential_fingerprint`], or empty if it has none yet.
    pub credential: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdminStatus {
    /// The account is gone, disabled or expired, or has a new password, or the sign-in would not be granted now.
    Inactive,
    /// Contains the credential that a new login would return.
    Active(Option<SecretText>),
}

impl Request for RevalidateAdmin {
    type Reply = AdminStatus;
    const AUDITED: bool = false;
    // This request usually commits nothing, so it needs a read barrier to see the latest state.
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<AdminStatus, Stop> {
        // Every call checks the administrator's permissions itself.
        let rule = |cx: &mut Context<'_>, user: &KnownUser| {
            admin_sign_in_holds(cx, user, self.session.token.as_ref())
        };
        let Some(user) = session_check::check(cx, self, rule)? else {
            return Ok(AdminStatus::Inactive);
        };
        credential(cx, &user.owner).map(AdminStatus::Active)
    }
}

impl CheckedSession for RevalidateAdmin {
    fn find_user(&self, cx: &mut Context<'_>) -> Result<Option<KnownUser>, Stop> {
        let Administrator { login, resolver, .. } = &self.administrator;
        let user = match find_account(cx, resolver, login) {
            // Nobody can log in with an ambiguous name.
            Err(Stop::Refuse(Refusal::AmbiguousUser(_))) => None,
            found => found?,
        };
        Ok(user.filter(|user| user.owner.user_id == self.session.owner.user_id))
    }

    fn password_account(&self, _: &mut Context<'_>, user: &KnownUser) -> Option<Owner> {
        (!self.credential.is_empty()).then(|| user.owner.clone())
    }

    fn has_password_version(
        &self,
        cx: &mut Context<'_>,
        account: &Owner,
        current: &SecretText,
    ) -> Result<bool, Stop> {
        let key = signing_key(cx.view.untracked_state(), cx.facts.keyring)?;
        let current = key.map(|key| credential_fingerprint(&key, &credential_of(account, current)));
        Ok(current.is_some_and(|current| constant_time_eq(current.as_bytes(), self.credential.as_bytes())))
    }

    fn end(&self, cx: &mut Context<'_>) {
        stored_session::end(cx, &self.session.id);
    }
}
