//! A type-erased request.
//!
//! There are over a hundred request types. Monomorphizing the request-processing loop for each type would add megabytes
//! of code and minutes of compile time, and the loop's large future would be embedded in the future of every caller.

use tessera_core::context::Request;
use tessera_core::decide::messages::undelivered_login::ChallengedLogin;
use tessera_core::decide::{RequestHandler, RequestMeta};
use tessera_core::user::TransactionId;

/// The parts of a request that the request loop needs. The typed reply is not included; the caller keeps it.
pub(super) struct Job<'a> {
    pub(super) request_handler: &'a mut RequestHandler<'a>,
    pub(super) meta: RequestMeta,
    pub(super) queue_key: Option<String>,
    pub(super) needs_read_barrier: bool,
    pub(super) is_slow: bool,
    pub(super) questions_max: usize,
    /// Collects the challenges whose messages could not be delivered.
    pub(super) undelivered: Vec<TransactionId>,
    /// Set if the outcome of a login depends on the delivery of its messages.
    pub(super) challenged_login: Option<Box<ChallengedLogin>>,
}

impl<'a> Job<'a> {
    pub(super) fn new<R: Request>(request: &R, rules: &'a mut RequestHandler<'a>) -> Self {
        Self {
            request_handler: rules,
            meta: RequestMeta::for_request::<R>(),
            queue_key: request.queue_key(),
            needs_read_barrier: R::NEEDS_READ_BARRIER,
            is_slow: request.needs_long_timeout(),
            questions_max: R::QUESTIONS_MAX,
            undelivered: Vec::new(),
            challenged_login: None,
        }
    }
}
