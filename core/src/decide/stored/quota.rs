//! Limits on what is sent to one user. The counters are replicated, so they apply to all nodes together.

use std::sync::Arc;

use crate::context::{Context, GUARDS_LEVEL, format_level};
use crate::decision::Refusal;
use crate::record::{Key, QuotaV1, Record, TokenV1};
use crate::time::UnixMillis;
use crate::user::{Owner, Serial};

/// For how many seconds a push prompt counts.
const PROMPT_SECONDS: u64 = 15 * 60;

/// For how many seconds a message or a notice counts.
const MESSAGE_SECONDS: u64 = 3600;

/// Notices per user in that time. A user who has received this many is warned already.
const NOTICES_MAX: usize = 30;

/// What is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sent {
    /// A request to a phone.
    Prompt,
    /// An SMS, an e-mail or a call with an OTP or a link.
    Message,
    /// An e-mail about a change of the user's tokens.
    Notice,
}

/// The counters of one user. They belong to the user and not to a token, so a new token does not reset them.
#[derive(Clone, Debug)]
pub(crate) struct Quota(Key);

impl Quota {
    pub(crate) fn of_owner(owner: &Owner) -> Self {
        Self(Key::Quota(owner.key_text()))
    }

    /// The counters of a token's owner, or of the token if it has no owner.
    pub(crate) fn of_token(serial: &Serial, token: &TokenV1) -> Self {
        token.owner.as_ref().map_or_else(|| Self(Key::Quota(format!(" {serial}").into())), Self::of_owner)
    }

    /// Counts one more item, unless the limit is reached.
    pub(crate) fn spend(self, cx: &mut Context<'_>, sent: Sent) -> Result<(), Refusal> {
        if format_level(cx) < GUARDS_LEVEL {
            return Ok(());
        }
        let (configuration, now) = (cx.view.configuration(), cx.facts.now);
        let mut quota = self.read(cx).unwrap_or_default();
        let settings = &configuration.settings;
        let (times, seconds, limit, name): (&mut Vec<UnixMillis>, _, _, _) = match sent {
            Sent::Prompt => (&mut quota.prompts, PROMPT_SECONDS, settings.push_prompts_max(), "push prompts"),
            Sent::Message => (&mut quota.messages, MESSAGE_SECONDS, settings.messages_max(), "messages"),
            Sent::Notice => (&mut quota.notices, MESSAGE_SECONDS, NOTICES_MAX, "notices"),
        };
        times.retain(|at| now < at.plus_seconds(seconds));
        if times.len() >= limit {
            return Err(Refusal::SentTooOften(name));
        }
        times.push(now);
        quota.expires_at = quota.expires_at.max(now.plus_seconds(seconds));
        cx.view.put(self.0, Record::Quota(Arc::new(quota)));
        Ok(())
    }

    /// The user has answered a challenge. That makes up for one message only: otherwise one code sent to an attacker's own
    /// number would pay for many to other numbers.
    pub(crate) fn answered(self, cx: &mut Context<'_>) {
        self.change(cx, |quota| {
            quota.prompts.clear();
            quota.messages.pop();
        });
    }

    /// No provider has taken an item, so it does not count.
    pub(crate) fn refund(self, cx: &mut Context<'_>, sent: Sent) {
        self.change(cx, |quota| {
            match sent {
                Sent::Prompt => quota.prompts.pop(),
                Sent::Message => quota.messages.pop(),
                Sent::Notice => quota.notices.pop(),
            };
        });
    }

    /// An administrator lifts the limits.
    pub(crate) fn reset(self, cx: &mut Context<'_>) {
        self.change(cx, |quota| *quota = QuotaV1::default());
    }

    fn read(&self, cx: &mut Context<'_>) -> Option<QuotaV1> {
        // What a transaction has read travels in the log, so older members would meet the key.
        if format_level(cx) < GUARDS_LEVEL {
            return None;
        }
        let Record::Quota(quota) = cx.view.get(&self.0)? else { return None };
        Some(Arc::unwrap_or_clone(quota))
    }

    fn change(self, cx: &mut Context<'_>, change: impl FnOnce(&mut QuotaV1)) {
        let Some(mut quota) = self.read(cx) else { return };
        change(&mut quota);
        if quota.prompts.is_empty() && quota.messages.is_empty() && quota.notices.is_empty() {
            cx.view.delete(self.0);
        } else {
            cx.view.put(self.0, Record::Quota(Arc::new(quota)));
        }
    }
}
