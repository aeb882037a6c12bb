//! Renders handler errors and audits rejections that never reached the node.

use std::sync::Arc;

use http::StatusCode;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rejected::RejectedRequest;
use tessera_core::decision::Refusal;
use tessera_core::facts::Caller;

use crate::call::Call;
use crate::endpoint::Endpoint;
use crate::error::{self, Failure, HttpErrors};
use crate::guard::{LimitState, guarded};
use crate::page::PageRequest;
use crate::reply::Reply;
use crate::state::SharedState;

/// The data needed to audit a rejection after the handler has consumed the call.
pub(super) struct FailureContext {
    limit_state: Arc<LimitState>,
    caller: Caller,
    serial: String,
    user: UserParams,
    /// `/api/v2` returns 403 for a missing permission.
    is_api_v2: bool,
}

impl FailureContext {
    /// Captures the context. Skips the copies for endpoints without a session, which are the hot path.
    pub(super) fn capture(call: &Call, endpoint: &Endpoint) -> Self {
        let limit_state = Arc::clone(&call.limit_state);
        if !endpoint.access.needs_session() {
            let (caller, serial, user) = Default::default();
            return Self { limit_state, caller, serial, user, is_api_v2: false };
        }
        let serial = call.params.text("serial").unwrap_or_default().to_owned();
        let modern = endpoint.metrics.path.starts_with("/api/v2/");
        Self {
            limit_state,
            caller: call.caller.clone(),
            serial,
            user: call.audited_user(),
            is_api_v2: modern,
        }
    }

    /// Returns the refusal with its reply `id` and status, auditing it first if it never reached the node. Other
    /// failures are returned as finished replies.
    async fn resolve_refusal(
        &self,
        shared: &SharedState,
        failure: Failure,
    ) -> Result<(Refusal, u64, Option<StatusCode>), Reply> {
        match failure {
            Failure::Run(error) => Err(error::run_error(&error)),
            Failure::Refused { refusal, id } => Ok((refusal, id, None)),
            Failure::Status { refusal, status } => Ok((refusal, 1, Some(status))),
            Failure::Unaudited(refusal) => {
                let (serial, user) = (self.serial.clone(), self.user.clone());
                let rejected = RejectedRequest { refusal: refusal.clone(), serial, user };
                let audited = guarded::run(shared, &self.limit_state, rejected, &self.caller).await;
                audited.map_err(|error| error::run_error(&error)).map(|_| (refusal, 1, None))
            }
        }
    }

    pub(crate) async fn error_page(
        self,
        shared: &SharedState,
        failure: Failure,
        page_request: &PageRequest,
    ) -> Reply {
        match self.resolve_refusal(shared, failure).await {
            Ok((refusal, ..)) => (shared.error_pages.refused)(page_request, &refusal),
            Err(reply) => reply,
        }
    }

    pub(super) async fn error_reply(
        self,
        shared: &SharedState,
        failure: Failure,
        errors: HttpErrors<'_>,
    ) -> Reply {
        let (refusal, id, status) = match self.resolve_refusal(shared, failure).await {
            Ok(refused) => refused,
            Err(reply) => return reply,
        };
        let forbidden = self.is_api_v2 && matches!(refusal, Refusal::NotAllowed(_));
        let status = status.or(forbidden.then_some(StatusCode::FORBIDDEN));
        let status = status.or((refusal == Refusal::NoSession).then_some(StatusCode::UNAUTHORIZED));
        errors.reply(error::code(&refusal), &error::message(&refusal), id, status)
    }
}
