//! A request while the loop processes it.

use std::time::Duration;

use tessera_core::context::dyn_request::{DynRequest, RequestMeta};
use tessera_core::decide::messages::undelivered_login::ChallengedLogin;
use tessera_core::decision::Decision;
use tessera_core::decision::facts::Question;
use tessera_core::decision::reservation::Reservation;
use tessera_core::user::TransactionId;
use tokio::time::Instant;

/// Timeout for a request that fetches long lists from resolvers, and for each resolver query that the request makes.
const LONG_LIST_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) enum Evaluation {
    Decided(Decision<()>),
    /// See [`Question::Reserve`].
    NeedsReservation(Box<Reservation>, Vec<Question>),
}

pub(super) struct Job<'a> {
    pub(super) request: &'a mut dyn DynRequest,
    pub(super) meta: RequestMeta,
    pub(super) arrived: Instant,
    /// Collects the challenges whose messages could not be delivered.
    pub(super) undelivered: Vec<TransactionId>,
    /// Set if the outcome of a login depends on the delivery of its messages.
    pub(super) challenged_login: Option<Box<ChallengedLogin>>,
}

impl<'a> Job<'a> {
    pub(super) fn new(request: &'a mut dyn DynRequest, arrived: Instant) -> Self {
        Self { meta: request.meta(), request, arrived, undelivered: Vec::new(), challenged_login: None }
    }

    pub(super) fn timeout(&self, usual: Duration) -> Duration {
        if self.meta.needs_long_timeout { usual.max(LONG_LIST_TIMEOUT) } else { usual }
    }
}
