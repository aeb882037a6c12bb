//! What a user has to type at each of their applications.

use super::session::{SelfServiceAction, Session};
use crate::audit::reason::FailureReason;
use crate::context::Context;
use crate::decide::login::dry_run::overview::applications_of;
use crate::decide::login::dry_run::{Outcome, Rejection};
use crate::decision::Stop;
use crate::user::ApplicationName;

/// Evaluates the user's own logins. Leaves out the applications that are not meant for them.
#[derive(Clone, Copy, Debug)]
pub struct ShowInstructions;

impl SelfServiceAction for ShowInstructions {
    type Reply = Vec<(ApplicationName, Outcome)>;
    const AUDITED: bool = false;

    fn is_allowed_after_invitation(&self) -> bool {
        true
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<Self::Reply, Stop> {
        let concerns_user = |outcome: &Outcome| match outcome {
            Outcome::Accepted(_) | Outcome::Forwarded | Outcome::Unknown(_) => true,
            Outcome::Rejected(rejection) => matches!(
                rejection,
                Rejection::Reason(FailureReason::MethodNotAllowed | FailureReason::TokenHasNoPin)
            ),
        };
        let mut instructions = Vec::new();
        for mut access in applications_of(cx, &session.user)? {
            if access.accepts_passkey_alone
                && let Outcome::Accepted(acceptance) = &mut access.outcome
            {
                acceptance.first_factor = None;
            }
            if concerns_user(&access.outcome) {
                instructions.push((access.name, access.outcome));
            }
        }
        Ok(instructions)
    }
}
