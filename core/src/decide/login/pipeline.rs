//! The steps of every login. An endpoint supplies only two of them: finding the user, and checking the credential.
//!
//! 1. Identify the application.
//! 2. Answer a retry with the stored reply.
//! 3. Find the user.
//! 4. Admit them, before the check, so that a user who may not log in uses up no OTP.
//! 5. Check the credential.
//! 6. Grant the login.
//! 7. Add what the client is told besides the result, and store the reply.
//!
//! The user and the state of their account are established once, in steps 3 and 4. Each policy is looked up by the step
//! that needs it and no earlier, because a lookup can ask a directory for groups, add a note or refuse the request.

use super::authorize::LoginUser;
use super::detail::{add_attributes, add_detail};
use super::grant::{Claim, admit};
use super::idempotency::{Retry, with_idempotency};

use super::verdict::{LoginOutcome, LoginStatus, Verdict};
use super::{application, challenge_password};
use crate::audit::source::SourceNote;
use crate::decide::auth_context::{AuthContext, CallingStation, LoginSource};
use crate::decide::directory::user::KnownUser;
use crate::decide::prelude::*;

/// What a reply contains besides the result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Extras {
    None,
    /// What `detail_on_success` and `detail_on_fail` allow.
    Detail,
    RadiusAttributes,
}

#[derive(Debug)]
pub(crate) struct Login<'a> {
    pub(crate) source: &'a LoginSource,
    pub(crate) extras: Extras,
    pub(crate) retry: Option<Retry<'a>>,
    /// For the audit row, also of a retry.
    pub(crate) note: Option<String>,
    /// The transaction that a caller's request answers.
    pub(crate) transaction: Option<&'a str>,
}

impl<'a> Login<'a> {
    pub(crate) const fn new(source: &'a LoginSource, extras: Extras) -> Self {
        Self { source, extras, retry: None, note: None, transaction: None }
    }

    /// `find` returns `None` for a request that names nobody who could log in. It passes `T` on to `check`.
    pub(crate) fn run<T>(
        self,
        cx: &mut Context<'_>,
        find: impl FnOnce(&mut Context<'_>) -> Result<Option<(Claim, T)>, Stop>,
        check: impl FnOnce(&mut Context<'_>, AuthContext<'_>, &LoginUser, T) -> Result<Verdict, Stop>,
    ) -> Result<LoginOutcome, Stop> {
        self.identify_client(cx);
        with_idempotency(cx, self.retry.as_ref(), |cx| {
            let Some((claim, found)) = find(cx)? else { return Ok(LoginOutcome::default()) };
            let auth = AuthContext::new(cx, self.source, claim.user.as_known_user());
            let mut outcome = LoginOutcome::default();
            if let Some(admission) = admit(cx, auth, &claim)?
                && self.transaction.map_or(Ok(true), |id| challenge_password::still_holds(cx, id))?
            {
                outcome.is_admitted = true;
                outcome.verdict = check(cx, auth, &claim.user, found)?;
                if auth.entry.rules().is_relayed {
                    challenge_password::remember(cx, &outcome.verdict)?;
                }
                outcome.token.clone_from(&outcome.verdict.token);
                if let Some(evidence) = outcome.verdict.evidence().cloned() {
                    match admission.grant(cx, &evidence)? {
                        Some(grant) => outcome.verdict.status = LoginStatus::Granted(grant),
                        // Everything else in the verdict is meant for a success.
                        None => {
                            outcome.verdict = Verdict { token: outcome.token.clone(), ..Verdict::default() }
                        }
                    }
                    outcome.evidence = Some(evidence);
                }
            }
            let verdict = match self.extras {
                Extras::None => outcome.verdict,
                Extras::Detail => add_detail(cx, &claim.user, outcome.verdict)?,
                Extras::RadiusAttributes => add_attributes(cx, &claim.user, outcome.verdict)?,
            };
            Ok(LoginOutcome { verdict, user: Some(claim.user), ..outcome })
        })
    }

    /// Like [`Self::run`], where the endpoint already knows whom the login is for.
    pub(crate) fn run_for(
        self,
        cx: &mut Context<'_>,
        claim: Claim,
        check: impl FnOnce(&mut Context<'_>, AuthContext<'_>) -> Result<Verdict, Stop>,
    ) -> Result<LoginOutcome, Stop> {
        self.run(cx, |_| Ok(Some((claim, ()))), |cx, auth, _, ()| check(cx, auth))
    }

    fn identify_client(&self, cx: &mut Context<'_>) {
        let radius_client = self.source.radius_client.as_deref();
        if self.source.entry.is_login() {
            application::identify(cx, radius_client);
        }
        let station = self.source.calling_station.as_ref().map(CallingStation::as_str);
        for note in
            (SourceNote { radius_client, station, ..SourceNote::default() }).text().iter().chain(&self.note)
        {
            cx.note(note);
        }
    }
}

/// Runs a login of a known user that comes straight from their browser or program.
pub(crate) fn log_in_user(
    cx: &mut Context<'_>,
    entry: EntryPoint,
    user: &KnownUser,
    check: impl FnOnce(&mut Context<'_>, AuthContext<'_>) -> Result<Verdict, Stop>,
) -> Result<LoginOutcome, Stop> {
    Login::new(&entry.into(), Extras::None).run_for(cx, LoginUser::known(user.clone()).into(), check)
}
