//! An administrator's sign-in in the browser, with the portal's steps under the rules for administrators.
//!
//! Nothing is stored between the steps. The page carries a signed proof of the password, and the open challenge.

pub mod recheck;

use super::admins::local_accounts::audit_name;
use super::admins::session::{AuthenticatedAdmin, admit_without_password};
use super::admins::stored_session::check_live;
use crate::decide::admins::mfa::find_administrator;
use crate::decide::login::grant::Evidence;
use crate::decide::login::passkey::{BeginPasskey, CheckPasskey, PasskeyChallenge};
use crate::decide::prelude::*;
use crate::decide::selfservice::session::{SelfServiceAction, Session};
use crate::decide::selfservice::sign_in::SignInFailure;
use crate::decision::LoginSubject;
use crate::decision::facts::{AdminSession, Administrator};
use crate::policy::catalogue::enrollment::FIDO2_RP_ID;
use crate::record::SessionStage;
use crate::token::fido2::public_domain;

/// Returns the request for the sign-in page's challenge, if an administrator could have a passkey that works alone.
#[must_use]
pub fn passkey_challenge(
    Configuration { settings, policies, .. }: &Configuration,
) -> Option<AdminPasskeyChallenge> {
    let has_passkeys = settings.selfservice_base_url().is_some()
        && (public_domain(settings).is_some() || policies.may_set(FIDO2_RP_ID.scope, FIDO2_RP_ID.name));
    has_passkeys.then_some(AdminPasskeyChallenge(()))
}

#[derive(Clone, Copy, Debug)]
pub struct AdminPasskeyChallenge(());

impl Request for AdminPasskeyChallenge {
    type Reply = PasskeyChallenge;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<PasskeyChallenge, Stop> {
        BeginPasskey { realm: Some(ADMIN_REALM.to_owned()) }.decide(cx)
    }
}

/// A sign-in with a passkey alone.
#[derive(Clone, Debug)]
pub struct AdminPasskeySignIn(pub CheckPasskey);

impl Request for AdminPasskeySignIn {
    type Reply = Result<AuthenticatedAdmin, SignInFailure>;

    fn queue_key(&self) -> Option<String> {
        self.0.queue_key()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let outcome = self.0.log_in(cx, EntryPoint::Admin)?;
        let (Some(_), Some(user)) = (outcome.verdict.grant(), outcome.known_user()) else {
            return SignInFailure::explain(cx).map(Err);
        };
        let token = outcome.token.as_ref().map(|used| used.serial.clone());
        let admin = admit_without_password(cx, user)?.with_token(token);
        cx.audit.administrator = audit_name(&admin.administrator).into();
        Ok(Ok(admin))
    }
}

/// A step after the password, which the caller must have verified.
#[derive(Clone, Debug)]
pub struct InAdminSignIn<E> {
    pub administrator: Administrator,
    pub session: AdminSession,
    /// The challenge that an earlier step has opened.
    pub transaction: Option<String>,
    pub action: E,
}

impl<E: SelfServiceAction> Request for InAdminSignIn<E> {
    /// Includes the token that this step has verified.
    type Reply = (E::Reply, Option<Serial>);
    const AUDITED: bool = E::AUDITED;
    const NEEDS_READ_BARRIER: bool = !E::AUDITED;

    fn on_delivery_failure((reply, token): Self::Reply, challenge: &TransactionId) -> Self::Reply {
        (E::on_delivery_failure(reply, challenge), token)
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let user = find_administrator(cx, &self.administrator)?;
        if user.is_none() && cx.resolver_unavailable {
            return Err(Refusal::Unavailable(text!(error_resolver_unavailable)).into());
        }
        let user = user
            .filter(|_| self.action.is_allowed_at(SessionStage::Password) && check_live(cx, &self.session))
            .ok_or(Refusal::NoSession)?;
        cx.subjects.insert(LoginSubject::User(user.owner.clone()));
        let mut session = Session::of_administrator(cx, user, self.transaction.as_deref());
        let reply = self.action.run(cx, &mut session)?;
        Ok((
            reply,
            if let Some((_, Evidence::Token(serial))) = session.granted { Some(serial) } else { None },
        ))
    }
}
