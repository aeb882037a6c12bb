//! Provider failover. Providers are tried in order, once each, until one accepts the message.

use crate::time::UnixMillis;
use crate::time::backoff::Backoff;
use crate::user::ProviderName;

/// An error that does not say whom it concerns is attributed to the account once this many recipients in a row get one.
pub const REPEATED_ERROR_RECIPIENTS: usize = 3;

/// The outcome of one delivery attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendOutcome {
    Sent,
    /// The provider rejected the recipient, so no other provider is tried.
    Refused,
    /// The provider is passed over for this message, but is not blocked.
    Skipped,
    Unavailable,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NextStep {
    /// Try this provider and report the outcome.
    Try(ProviderName),
    Sent,
    Refused,
    NoneReachable,
}

/// The failover state of one message.
#[derive(Clone, Debug)]
pub struct Failover {
    providers: Vec<ProviderName>,
    position: usize,
    blocked: Vec<ProviderName>,
}

impl Failover {
    #[must_use]
    pub const fn new(providers: Vec<ProviderName>) -> Self {
        Self { providers, position: 0, blocked: Vec::new() }
    }

    /// Returns the current provider and those after it.
    pub fn remaining(&self) -> impl Iterator<Item = &ProviderName> {
        self.providers.iter().skip(self.position)
    }

    /// Returns the providers that were passed over because they were in backoff.
    #[must_use]
    pub fn blocked(&self) -> &[ProviderName] {
        &self.blocked
    }

    /// Selects the next provider that is not in backoff.
    pub fn begin(&mut self, backoff: &Backoff, now: UnixMillis) -> NextStep {
        while let Some(provider) = self.providers.get(self.position) {
            if backoff.blocked_until(provider.as_str(), now).is_none() {
                return NextStep::Try(provider.clone());
            }
            self.blocked.push(provider.clone());
            self.position += 1;
        }
        NextStep::NoneReachable
    }

    /// Records the outcome of the last attempt and returns the next step.
    pub fn report(&mut self, outcome: SendOutcome, backoff: &mut Backoff, now: UnixMillis) -> NextStep {
        let Some(provider) = self.providers.get(self.position) else { return NextStep::NoneReachable };
        match outcome {
            SendOutcome::Sent => {
                backoff.record_success(provider.as_str());
                NextStep::Sent
            }
            SendOutcome::Refused => {
                backoff.record_success(provider.as_str());
                NextStep::Refused
            }
            SendOutcome::Skipped => {
                self.position += 1;
                self.begin(backoff, now)
            }
            SendOutcome::Unavailable => {
                backoff.record_failure(provider.as_str(), now);
                self.position += 1;
                self.begin(backoff, now)
            }
        }
    }
}
