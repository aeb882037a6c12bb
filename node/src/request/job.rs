//! A request while the loop processes it.

use tessera_core::context::dyn_request::{DynRequest, RequestMeta};
use tessera_core::decide::messages::undelivered_login::ChallengedLogin;
use tessera_core::user::TransactionId;

pub(super) struct Job<'a> {
    pub(super) request: &'a mut dyn DynRequest,
    pub(super) meta: RequestMeta,
    /// Collects the challenges whose messages could not be delivered.
    pub(super) undelivered: Vec<TransactionId>,
    /// Set if the outcome of a login depends on the delivery of its messages.
    pub(super) challenged_login: Option<Box<ChallengedLogin>>,
}

impl<'a> Job<'a> {
    pub(super) fn new(request: &'a mut dyn DynRequest) -> Self {
        Self { meta: request.meta(), request, undelivered: Vec::new(), challenged_login: None }
    }
}
