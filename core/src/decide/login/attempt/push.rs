//! Push logins: the client polls for the user's approval or denial on the phone.

use super::{Candidate, CheckResult, Context, Interruption, TokenChecker, append_audit_detail};
use crate::audit::detail::{PUSH_CONFIRMED, Step};
use crate::audit::reason::FailureReason;
use crate::decide::challenge::{self, ChallengeReply, ChallengedToken};
use crate::decide::login::polled_push;
use crate::decide::login::verdict::{UsedToken, Verdict};
use crate::decide::policy_lookup::{PolicyTarget, is_on, resolve_owner};
use crate::decide::stored::tokens::change_token;
use crate::decision::Stop;
use crate::policy::catalogue::authentication::PUSH_ALARM;
use crate::token::{DeclineReason, PhoneStatus, Proof};

impl TokenChecker<'_> {
    /// Checks the phone's response to the request's transaction.
    pub(super) fn check_push_state(
        &self,
        cx: &mut Context<'_>,
        subject: &Candidate,
    ) -> Result<CheckResult, Interruption> {
        let rules = subject.rules();
        let mut result = CheckResult::Undecided(None);
        for found in self.login.challenges(cx, &subject.serial, &subject.token) {
            // The code on the phone has only two digits, so guesses are limited.
            if found.record.open
                && !rules.may_answer(&self.configuration.settings, found.record.received_count)
            {
                continue;
            }
            let submitted = self.login.submitted.expose();
            match rules.poll_phone(cx.facts.keyring, &found.record, submitted)? {
                PhoneStatus::Accepted(data) => return Ok(CheckResult::Confirmed(found, data)),
                PhoneStatus::Code => return Ok(CheckResult::answered(Proof::NO_COUNTER, Some(found))),
                PhoneStatus::WrongCode => return Ok(CheckResult::WrongAnswer),
                PhoneStatus::Pending => result = CheckResult::Undecided(Some(found)),
                PhoneStatus::Refused => {}
            }
        }
        Ok(result)
    }

    /// Completes a login that was confirmed on the phone. The token's success was already counted at confirmation.
    pub(super) fn finish_approved_push(cx: &mut Context<'_>, candidates: &[Candidate]) -> Option<Verdict> {
        let confirmed = candidates.iter().find_map(|candidate| {
            let CheckResult::Confirmed(found, data) = &candidate.result else { return None };
            Some((candidate, found, data))
        });
        let (candidate, found, data) = confirmed?;
        challenge::replace_data(cx, found, data);
        cx.audit.success = true;
        append_audit_detail(cx, PUSH_CONFIRMED);
        cx.login.step = polled_push::was_reported(cx, &found.id).then_some(Step::Retry);
        cx.record_verified(&candidate.serial);
        Some(Verdict::verified_by(UsedToken::record(cx, &candidate.serial, candidate.token.token_type)))
    }

    /// Returns the pending challenge, so that the client can poll again.
    pub(super) fn pending_challenge(candidates: &[Candidate]) -> Option<ChallengeReply> {
        candidates.iter().find_map(|candidate| {
            let CheckResult::Undecided(Some(found)) = &candidate.result else { return None };
            Some(ChallengeReply::One(ChallengedToken {
                transaction_id: found.id.clone(),
                message: found.record.message.to_string(),
                serial: candidate.serial.clone(),
                token_type: candidate.token.token_type.stored_name(),
                description: candidate.token.description.to_string(),
                attributes: Vec::new(),
            }))
        })
    }

    /// Closes the challenge if the user declined or pressed the wrong button. This does not count as a token failure.
    pub(super) fn decline(
        &self,
        cx: &mut Context<'_>,
        candidates: &[Candidate],
    ) -> Result<Option<Verdict>, Stop> {
        let declined = candidates.iter().find_map(|candidate| {
            let CheckResult::Declined { answered, reason } = &candidate.result else { return None };
            Some((candidate, answered, *reason))
        });
        let Some((candidate, answered, reason)) = declined else { return Ok(None) };
        challenge::decline(cx, answered);
        let token = Some(UsedToken::record(cx, &candidate.serial, candidate.token.token_type));
        let owner = resolve_owner(cx, &candidate.token)?;
        if let Some(owner) = &owner {
            owner.record_in(&mut cx.audit);
        }
        cx.audit.success = reason != DeclineReason::WrongButton;
        match reason {
            DeclineReason::Unspecified => append_audit_detail(cx, "declined on the phone"),
            DeclineReason::NotInitiatedByUser => {
                append_audit_detail(cx, "declined on the phone: the user did not start this login");
            }
            DeclineReason::WrongButton => cx.record_failure_reason(FailureReason::PushWrongButton),
        }
        let target = owner.as_ref().map_or_else(PolicyTarget::default, PolicyTarget::user);
        if reason == DeclineReason::NotInitiatedByUser && is_on(cx, &PUSH_ALARM, target)? {
            change_token(cx, &candidate.serial, |token| token.active = false);
            cx.note(&format!("token {} is disabled pending review", candidate.serial));
        }
        Ok(Some(Verdict { declined: cx.audit.success, token, ..Verdict::default() }))
    }
}
