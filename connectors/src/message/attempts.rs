//! Walks through the providers of one message, and decides after each failure whether the next one is tried.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use tessera_core::message::{OutgoingMessage, ProviderRef};
use tessera_core::record::Channel;
use tessera_core::secret::Keyring;

use super::retry::with_retries;
use super::settings::Settings;
use super::{Concern, FailureKind, Messenger, ProviderFailure};
use crate::server_list::ServerList;

/// Returns for how long an unreachable provider is blocked: 60, 90, 150, 270, 510 … seconds, up to 7,710.
pub(super) fn backoff_period(failures: u32) -> Duration {
    Duration::from_secs(30 + (15 << failures.min(9)))
}

/// The delivery of one message, for a caller that has to act between two providers.
#[derive(Debug)]
pub struct DeliveryAttempts<'a> {
    messenger: &'a Messenger,
    message: &'a OutgoingMessage,
    /// `None` if blocked providers are tried too.
    backoff: Option<&'a ServerList>,
    /// The current provider and those after it.
    remaining: VecDeque<&'a ProviderRef>,
    /// The providers that were passed over because they were blocked.
    blocked: VecDeque<&'a ProviderRef>,
}

impl<'a> DeliveryAttempts<'a> {
    pub(crate) fn new(messenger: &'a Messenger, message: &'a OutgoingMessage) -> Self {
        let providers = &message.providers;
        // A single provider has no alternative. Failures of SMS providers are always tracked, for the metric.
        let backoff = messenger.backoff.get(&message.channel).filter(|backoff| {
            message.channel == Channel::Sms
                || (providers.len() > 1
                    && providers.iter().any(|provider| !is_blocked(provider, Some(backoff))))
        });
        let mut attempts = Self {
            messenger,
            message,
            backoff,
            remaining: providers.iter().collect(),
            blocked: VecDeque::new(),
        };
        attempts.pass_over_blocked();
        attempts.fall_back_to_blocked();
        attempts
    }

    /// Returns the provider whose turn it is, or `None` if the delivery has ended.
    #[must_use]
    pub fn provider(&self) -> Option<&'a ProviderRef> {
        self.remaining.front().copied()
    }

    pub(super) fn providers_left(&self) -> u32 {
        let usable = self.remaining.iter().filter(|provider| !is_blocked(provider, self.backoff));
        u32::try_from(usable.count()).unwrap_or(u32::MAX)
    }

    fn pass_over_blocked(&mut self) {
        while let Some(provider) = self.remaining.pop_front_if(|provider| is_blocked(provider, self.backoff))
        {
            self.blocked.push_back(provider);
        }
    }

    /// Once all other providers have failed, continues with the blocked ones, which may have recovered.
    pub(super) fn fall_back_to_blocked(&mut self) {
        if self.remaining.is_empty() {
            (self.backoff, self.remaining) = (None, std::mem::take(&mut self.blocked));
        }
    }

    /// Moves on to the next provider.
    pub fn skip(&mut self) {
        self.remaining.pop_front();
        self.pass_over_blocked();
    }

    /// Ends the delivery, because `provider` has answered conclusively. That lifts its block in `backoff`.
    fn finish(&mut self, provider: &ProviderRef, backoff: Option<&ServerList>) {
        if let Some(backoff) = backoff {
            backoff.clear(provider.name.as_str());
        }
        self.remaining.clear();
        self.blocked.clear();
    }

    /// Tries `provider`, which must be [`Self::provider`], for at most `limit`, and moves on.
    pub fn send<'s>(
        &'s mut self,
        provider: &'s ProviderRef,
        keyring: &'s Keyring,
        limit: Duration,
    ) -> BoxFuture<'s, Result<(), ProviderFailure>> {
        Box::pin(async move {
            let (messenger, message, sent_at) = (self.messenger, self.message, Instant::now());
            let result = match Settings::open(message.channel, provider, keyring, limit) {
                Ok(settings) => with_retries(&settings, || messenger.send(message, &settings)).await,
                Err(error) => Err(error),
            };
            let Err(error) = result else {
                messenger.deliveries.record(message, provider, None);
                self.finish(provider, messenger.backoff.get(&message.channel));
                return Ok(());
            };
            let mut failure =
                ProviderFailure::new(provider.name.clone(), error.without_secret_of(&message.content));
            failure.is_repeated = messenger.deliveries.record(message, provider, Some(failure.concern));
            if failure.kind == FailureKind::Permanent && failure.concern == Concern::Recipient {
                self.finish(provider, self.backoff);
                return Err(failure);
            }
            tracing::warn!(provider = %failure.name, problem = %failure.problem, "message provider failed to send");
            // A provider that answers is never blocked, or a user who can provoke an error could turn it off for all users.
            if let (FailureKind::Unreachable, Some(backoff)) = (failure.kind, self.backoff)
                && !is_blocked(provider, self.backoff)
            {
                backoff.record_failure(provider.name.as_str(), sent_at, Instant::now());
            }
            // After an unclear error the message may arrive twice, which is better than a failed login.
            self.skip();
            Err(failure)
        })
    }
}

fn is_blocked(provider: &ProviderRef, backoff: Option<&ServerList>) -> bool {
    backoff.is_some_and(|backoff| backoff.is_failing(provider.name.as_str(), Instant::now()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_grows_with_consecutive_failures_until_a_success() {
        let (backoff, mut now) = (ServerList::new(backoff_period), Instant::now());
        for seconds in [60, 90, 150, 270, 510, 990, 1950, 3870, 7710, 7710] {
            let (sent_at, failed_at) = (now, now + Duration::from_secs(1));
            // Twenty concurrent failures count as one.
            for _ in 0..20 {
                backoff.record_failure("a", sent_at, failed_at);
            }
            now = failed_at + Duration::from_secs(seconds);
            assert!(backoff.is_failing("a", now - Duration::from_millis(1)), "{seconds}");
            assert!(!backoff.is_failing("a", now), "{seconds}");
        }
        backoff.clear("a");
        backoff.record_failure("a", now, now);
        assert!(!backoff.is_failing("a", now + Duration::from_secs(60)));
    }
}
