//! Walks through the providers of one message, and decides after each failure whether the next one is tried.

use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use tessera_core::message::failover::{Failover, NextStep, SendOutcome};
use tessera_core::message::{OutgoingMessage, ProviderRef};
use tessera_core::record::Channel;
use tessera_core::secret::Keyring;
use tessera_core::user::ProviderName;

use super::retry::with_retries;
use super::settings::Settings;
use super::{Concern, FailureKind, Messenger, ProviderFailure};
use crate::backoff::Backoff;

/// The delivery of one message, for a caller that has to act between two providers.
#[derive(Debug)]
pub struct DeliveryAttempts<'a> {
    messenger: &'a Messenger,
    message: &'a OutgoingMessage,
    /// `None` if blocked providers are tried too.
    backoff: Option<&'a Backoff>,
    failover: Failover,
    next: NextStep,
}

impl<'a> DeliveryAttempts<'a> {
    pub(super) fn new(messenger: &'a Messenger, message: &'a OutgoingMessage) -> Self {
        let providers = &message.providers;
        // A single provider has no alternative. Failures of SMS providers are always tracked, for the metric.
        let backoff = messenger.backoff.get(&message.channel).filter(|backoff| {
            message.channel == Channel::Sms
                || (providers.len() > 1
                    && providers.iter().any(|provider| is_usable(&provider.name, backoff)))
        });
        let mut failover = Failover::new(providers.iter().map(|provider| provider.name.clone()).collect());
        let next = backoff
            .unwrap_or(&Backoff::default())
            .with_state(Instant::now(), |state, now| failover.begin(state, now));
        let mut attempts = Self { messenger, message, backoff, failover, next };
        attempts.fall_back_to_blocked();
        attempts
    }

    /// Returns the provider whose turn it is, or `None` if the delivery has ended.
    #[must_use]
    pub fn provider(&self) -> Option<&'a ProviderRef> {
        self.message.providers.iter().find(|provider| self.is_next(provider))
    }

    fn is_next(&self, provider: &ProviderRef) -> bool {
        matches!(&self.next, NextStep::Try(name) if *name == provider.name)
    }

    pub(super) fn providers_left(&self) -> u32 {
        let usable = self
            .failover
            .remaining()
            .filter(|name| self.backoff.is_none_or(|backoff| is_usable(name, backoff)));
        u32::try_from(usable.count()).unwrap_or(u32::MAX)
    }

    /// Once all other providers have failed, continues with the blocked ones, which may have recovered.
    pub(super) fn fall_back_to_blocked(&mut self) {
        if self.next == NextStep::NoneReachable {
            (self.backoff, self.failover) = (None, Failover::new(self.failover.blocked().to_vec()));
            self.next =
                Backoff::default().with_state(Instant::now(), |state, now| self.failover.begin(state, now));
        }
    }

    /// Moves on without trying the current provider.
    pub fn skip(&mut self) {
        self.advance(SendOutcome::Skipped);
    }

    fn advance(&mut self, outcome: SendOutcome) {
        self.next = self
            .backoff
            .unwrap_or(&Backoff::default())
            .with_state(Instant::now(), |state, now| self.failover.report(outcome, state, now));
    }

    /// Tries `provider`, which must be [`Self::provider`], for at most `limit`, and moves on.
    pub fn send<'s>(
        &'s mut self,
        provider: &'s ProviderRef,
        keyring: &'s Keyring,
        limit: Duration,
    ) -> BoxFuture<'s, Result<(), ProviderFailure>> {
        Box::pin(async move {
            let (messenger, message) = (self.messenger, self.message);
            let result = match Settings::open(message.channel, provider, keyring, limit) {
                Ok(settings) => with_retries(&settings, || messenger.send(message, &settings)).await,
                Err(error) => Err(error),
            };
            let Err(error) = result else {
                messenger.deliveries.record(message, provider, None);
                if let Some(backoff) = messenger.backoff.get(&message.channel) {
                    backoff.record_success(provider.name.as_str());
                }
                self.advance(SendOutcome::Sent);
                return Ok(());
            };
            let mut failure =
                ProviderFailure::new(provider.name.clone(), error.without_secret_of(&message.content));
            failure.is_repeated = messenger.deliveries.record(message, provider, Some(failure.concern));
            let outcome = outcome_of(&failure);
            if outcome != SendOutcome::Refused {
                tracing::warn!(provider = %failure.name, problem = %failure.problem, "message provider failed to send");
            }
            self.advance(outcome);
            Err(failure)
        })
    }
}

/// A provider that answers is never blocked, or a user who can provoke an error could turn it off for all users.
/// After an unclear error the message may arrive twice, which is better than a failed login.
fn outcome_of(failure: &ProviderFailure) -> SendOutcome {
    match failure.kind {
        FailureKind::Unreachable => SendOutcome::Unavailable,
        FailureKind::Permanent if failure.concern == Concern::Recipient => SendOutcome::Refused,
        FailureKind::Permanent | FailureKind::Temporary => SendOutcome::Skipped,
    }
}

fn is_usable(provider: &ProviderName, backoff: &Backoff) -> bool {
    !backoff.is_blocked(provider.as_str(), Instant::now())
}
