//! Counts a login as failed if its request is cancelled, as on a timeout. Otherwise a client could guess without limit at
//! a server that accepts in time but rejects too late.

use super::{LimitState, RejectionDelay};
use crate::endpoint::Endpoint;
use crate::params::Params;
use crate::rate_limit::FailureLimiter;

/// A running handler. If it is dropped before the outcome is recorded, the request's name gets a failure. The address
/// gets none, because all logins of a gateway may time out during an outage.
pub(crate) struct Attempt<'a> {
    limiter: &'a FailureLimiter,
    state: &'a LimitState,
}

impl<'a> Attempt<'a> {
    pub(crate) fn start(
        limiter: &'a FailureLimiter,
        state: &'a LimitState,
        endpoint: &Endpoint,
        params: &Params,
    ) -> Self {
        if let Some(delay) = RejectionDelay::for_request(endpoint, params) {
            state.delay_rejection(delay);
        }
        Self { limiter, state }
    }
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        for slot in self.state.slots.lock().drain(..) {
            self.limiter.record_failure(&slot.keys, &[]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rate_limit::{LimitKey, Limits};

    #[tokio::test]
    async fn a_cancelled_login_counts_against_its_name_unless_it_waits_for_a_push() {
        let (address, name) = (LimitKey::Client([192, 0, 2, 1].into(), 32), LimitKey::Name([1; 16]));
        for waits_for_push in [false, true] {
            let limiter =
                FailureLimiter::new(Limits { client_refusals: 1, refusals_per_user: 1, ..Limits::default() });
            let state = LimitState::new(vec![address], &[address, name]);
            let slot = limiter.reserve(&[address, name]).await.unwrap();
            state.slots.lock().push(slot);
            if waits_for_push {
                state.release();
            }
            drop(Attempt { limiter: &limiter, state: &state });
            assert_eq!(limiter.retry_after(&[name]).is_none(), waits_for_push);
            assert!(limiter.retry_after(&[address]).is_none());
        }
    }
}
