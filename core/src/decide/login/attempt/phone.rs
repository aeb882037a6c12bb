//! Push logins: the client collects the decision that the user made on the phone.

use super::{CheckResult, CheckedToken, Context, Interruption, Round, TokenInCheck, detail};
use crate::audit::reason::FailureReason;
use crate::decide::challenge::{self, ChallengeReply, ChallengedToken};
use crate::decide::login::validate::{UsedToken, Verdict};
use crate::decide::policies::{Who, is_on, known_owner};
use crate::decide::stored::tokens::change_token;
use crate::decision::Stop;
use crate::policy::catalogue::authentication::PUSH_ALARM;
use crate::token::{Decline, Heard, Proof};

impl Round<'_> {
    /// Checks the phone's response to the request's transaction.
    pub(super) fn ask_phone(
        &self,
        cx: &mut Context<'_>,
        subject: &TokenInCheck<'_>,
    ) -> Result<CheckResult, Interruption> {
        let rules = subject.rules();
        let mut result = CheckResult::Undecided(None);
        for found in self.login.challenges(cx, subject.serial, subject.token) {
            // The code on the phone has only two digits, so guesses are limited.
            if found.record.open
                && !rules.may_answer(&self.configuration.settings, found.record.received_count)
            {
                continue;
            }
            let submitted = self.login.submitted.expose();
            match rules.hear(cx.facts.keyring, &found.record, submitted)? {
                Heard::Accepted(data) => return Ok(CheckResult::Confirmed(found, data)),
                Heard::Code => {
                    let proof = Proof::UNCOUNTED;
                    return Ok(CheckResult::Valid { proof, lengths: None, answered: Some(found) });
                }
                Heard::WrongCode => return Ok(CheckResult::WrongAnswer),
                Heard::Nothing => result = CheckResult::Undecided(Some(found)),
                Heard::Refused => {}
            }
        }
        Ok(result)
    }

    /// Completes a login that was confirmed on the phone. The token's success was already counted at confirmation.
    pub(super) fn go_on(cx: &mut Context<'_>, candidates: &[CheckedToken]) -> Option<Verdict> {
        let confirmed = candidates.iter().find_map(|candidate| {
            let CheckResult::Confirmed(found, data) = &candidate.result else { return None };
            Some((candidate, found, data))
        });
        let (candidate, found, data) = confirmed?;
        challenge::replace_data(cx, found, data);
        cx.audit.success = true;
        detail(cx, "confirmed on the phone");
        cx.note_verified(&candidate.serial);
        let token = Some(UsedToken::noted(cx, &candidate.serial, candidate.token.token_type));
        Some(Verdict { accepted: true, token, ..Verdict::default() })
    }

    /// Returns the pending challenge, so that the client can poll again.
    pub(super) fn still_asked(candidates: &[CheckedToken]) -> Option<ChallengeReply> {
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
        candidates: &[CheckedToken],
    ) -> Result<Option<Verdict>, Stop> {
        let declined = candidates.iter().find_map(|candidate| {
            let CheckResult::Declined { answered, reason } = &candidate.result else { return None };
            Some((candidate, answered, *reason))
        });
        let Some((candidate, answered, reason)) = declined else { return Ok(None) };
        challenge::decline(cx, answered);
        let token = Some(UsedToken::noted(cx, &candidate.serial, candidate.token.token_type));
        let owner = known_owner(cx, &candidate.token)?;
        if let Some(owner) = &owner {
            (cx.audit.user, cx.audit.realm) = (owner.login.as_str().into(), owner.realm.as_str().into());
        }
        cx.audit.success = reason != Decline::WrongButton;
        match reason {
            Decline::Plain => detail(cx, "declined on the phone"),
            Decline::Alarm => detail(cx, "declined on the phone: it was not me"),
            Decline::WrongButton => cx.note_failure(FailureReason::PushWrongButton),
        }
        let who = owner.as_ref().map_or_else(Who::default, Who::user);
        if reason == Decline::Alarm && is_on(cx, &PUSH_ALARM, who)? {
            change_token(cx, &candidate.serial, |token| token.active = false);
            cx.note(&format!("token {} is disabled pending review", candidate.serial));
        }
        Ok(Some(Verdict { declined: cx.audit.success, token, ..Verdict::default() }))
    }
}

/// Returns true if the push is pending or was declined. Neither counts as a wrong answer.
pub(super) const fn is_left_to_phone(result: &CheckResult) -> bool {
    matches!(result, CheckResult::Undecided(_))
}
