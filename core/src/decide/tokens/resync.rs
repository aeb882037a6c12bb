//! `admin/resync`: synchronizes a token's counter with its device using two consecutive OTPs.

use crate::decide::challenge;
use crate::decide::directory::user::queue_key;
use crate::decide::prelude::*;
use crate::decide::rights::require_permission_for_selection;
use crate::decide::rights::token_selection::Selection;
use crate::decide::usage::lockout;
use crate::decide::usage::lockout::Lock;
use crate::policy::catalogue::admin;
use crate::secret::SealError;
use crate::token::{Attempt, OtpPair, TokenError};

/// Resynchronizes the selected tokens. The reply is true if at least one token was resynchronized.
#[derive(Clone, Debug, Default)]
pub struct Resync {
    pub selection: Selection,
    pub otp1: SecretText,
    pub otp2: SecretText,
    /// The OCRA2 challenges that the OTPs respond to. Defaults to the token's two most recent challenges.
    pub challenges: Option<(String, String)>,
}

impl Request for Resync {
    type Reply = bool;

    fn queue_key(&self) -> Option<String> {
        Some(queue_key(&self.selection.user, self.selection.serial.as_deref()))
    }

    /// Tries every selected token, so that tokens with the same seed are all resynchronized.
    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let selected = self.selection.resolve(cx)?;
        require_permission_for_selection(cx, &admin::RESYNC, &self.selection, &selected)?;
        let mut resynced = false;
        for serial in selected.serials.iter().collect::<BTreeSet<_>>() {
            resynced |= self.resync_token(cx, serial)?;
        }
        cx.audit.success = resynced;
        Ok(resynced)
    }
}

impl Resync {
    /// Resynchronizes one token and returns true on success. The caller must check permissions.
    pub(crate) fn resync_token(&self, cx: &mut Context<'_>, serial: &Serial) -> Result<bool, Stop> {
        let configuration = cx.view.configuration();
        match self.resync(cx, &configuration, serial) {
            Ok(updated) => Ok(updated),
            Err(TokenError::Seal(error @ SealError::UnknownKey(_))) => Err(error.into()),
            Err(cause) => {
                cx.note(&format!("token {serial}: {cause}"));
                Ok(false)
            }
        }
    }

    /// Returns the challenge data for both OTPs, from the request or else from the token's two most recent challenges.
    fn challenge_data(
        &self,
        cx: &mut Context<'_>,
        serial: &Serial,
        token: &TokenV1,
    ) -> Option<(String, String)> {
        if let Some((first, second)) = &self.challenges {
            let data = |challenge: &str| serde_json::json!({ "challenge": challenge }).to_string();
            return Some((data(first), data(second)));
        }
        let mut newest = challenge::unexpired_for_token(cx, serial, token, None).into_iter();
        let (second, first) = (newest.next()?, newest.next()?);
        Some((first.record.data.to_string(), second.record.data.to_string()))
    }

    fn resync(
        &self,
        cx: &mut Context<'_>,
        configuration: &Configuration,
        serial: &Serial,
    ) -> Result<bool, TokenError> {
        let Some(token) = cx.view.token(serial) else { return Ok(false) };
        let mut usage = lockout::effective_usage(&token, cx.view.usage(serial), cx.facts.now);
        let rules = token.token_type.rules();
        let challenges = if rules.profile().resync_needs_challenges {
            self.challenge_data(cx, serial, &token)
        } else {
            None
        };
        let attempt = Attempt::standalone((serial, &token, &usage), "", &cx.facts, &configuration.settings);
        let (first, second) =
            (rules.normalize_otp(self.otp1.expose()), rules.normalize_otp(self.otp2.expose()));
        let pair = OtpPair {
            first: first.expose(),
            second: second.expose(),
            challenges: challenges.as_ref().map(|(first, second)| (first.as_str(), second.as_str())),
        };
        let Some(proof) = rules.resync(&attempt, pair)? else { return Ok(false) };
        let is_unlocked = Lock::from_usage(token.fail_count_max, &usage, cx.facts.now) == Lock::Unlocked;
        let should_reset = configuration.settings.resets_fail_count();
        let updated = Arc::make_mut(&mut usage);
        if rules.profile().resync_resets_failures && should_reset && token.active && is_unlocked {
            lockout::clear_lockout(updated);
        }
        rules.advance(updated, proof);
        cx.view.put_usage(serial, Arc::unwrap_or_clone(usage));
        Ok(true)
    }
}
