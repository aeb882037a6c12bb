//! Sets up a second factor in the middle of an application's sign-in.
//!
//! The sign-in acts as the portal session that its password would have opened, so it can do nothing that the portal
//! would refuse. The new token's first use then counts as the second factor.

use super::request::BrowserRequest;
use super::sign_in::{Progress, complete, pending, proof};
use crate::decide::login::grant::lasting_objection;
use crate::decide::login::pipeline::log_in_user;
use crate::decide::login::verdict::{UsedToken, Verdict};
use crate::decide::prelude::*;
use crate::decide::selfservice::proof::of_password;
use crate::decide::selfservice::session::{SelfServiceAction, Session};

/// How long the setup may follow the password. The user may have to install an app first.
const SETUP_SECONDS: u64 = 1800;

/// A step of the setup. Fails with [`Refusal::NoSession`] if the sign-in has to start over.
#[derive(Clone, Debug)]
pub struct InSetup<E>(pub BrowserRequest, pub E);

impl<E: SelfServiceAction> Request for InSetup<E> {
    type Reply = E::Reply;
    const AUDITED: bool = E::AUDITED;
    /// The session may have just been created on another node.
    const NEEDS_READ_BARRIER: bool = true;

    fn on_delivery_failure(reply: E::Reply, challenge: &TransactionId) -> E::Reply {
        E::on_delivery_failure(reply, challenge)
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<E::Reply, Stop> {
        let (request, credential, deadline) = pending(cx, &self.0, SETUP_SECONDS)?;
        cx.login.set_client(None);
        let mut session = Session::resume(cx, &credential)?;
        session.act_as_portal(cx, request.application)?;
        if !session.allows(&self.1) {
            return Err(Refusal::StepUpRequired.into());
        }
        if E::AUDITED {
            session.extend_until(deadline);
        }
        session.run(cx, &self.1)
    }
}

/// Completes the sign-in with the token that it has set up. Makes no progress if the application refuses that token.
#[derive(Clone, Debug)]
pub struct FinishSetup(pub BrowserRequest);

impl Request for FinishSetup {
    type Reply = Progress;
    /// The token may have just been finished on another node.
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Progress, Stop> {
        let (request, credential, _) = pending(cx, &self.0, SETUP_SECONDS)?;
        let session = Session::resume(cx, &credential)?;
        let Some((serial, token)) = session.new_token(cx) else {
            cx.skip_commit();
            return Ok(Progress::default());
        };
        let user = &session.user;
        let outcome = log_in_user(cx, EntryPoint::Oidc, user, |cx, _| {
            let used = UsedToken::record(cx, &serial, token.token_type);
            cx.note("first use of a new token");
            let objection =
                lasting_objection(cx, user, &serial)?.inspect(|reason| cx.record_failure_reason(*reason));
            Ok(if objection.is_none() { Verdict::verified_by(used) } else { Verdict::default() })
        })?;
        let Some((grant, evidence)) = outcome.granted() else { return Ok(Progress::default()) };
        let shown = of_password(cx, user, Some(&evidence))?;
        let proof = proof(cx, user, evidence)?;
        complete(cx, &request, user, (proof, shown), grant)
    }
}
