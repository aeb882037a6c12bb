//! Renders handler errors and audits rejections that never reached the node.

use std::net::IpAddr;
use std::sync::Arc;

use http::StatusCode;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rejected_request::RejectedRequest;
use tessera_core::decision::Refusal;
use tessera_core::decision::facts::Caller;
use tessera_core::resolver::resolver_name::is_local_admin_resolver;

use crate::auth::session::Session;
use crate::call::Call;
use crate::endpoint::Endpoint;
use crate::error::{self, Failure, HttpErrors};
use crate::page_request::{PageRequest, SignedInAdmin};
use crate::reply::Reply;
use crate::state::SharedState;
use crate::throttle::{LimitState, guarded};

/// The data needed to audit a rejection after the handler has consumed the call.
pub(super) struct FailureContext {
    limit_state: Arc<LimitState>,
    path: &'static str,
    requester: Requester,
}

#[derive(Clone)]
enum Requester {
    /// Endpoints without a session are the hot path, so nothing is allocated for them.
    Anonymous(Option<IpAddr>),
    /// The caller, plus the token and user specified in the request.
    Session(Box<(Caller, String, UserParams)>),
}

impl FailureContext {
    pub(super) fn capture(call: &Call, endpoint: &Endpoint) -> Self {
        let requester = if endpoint.access.needs_session() {
            let serial = call.params.text("serial").unwrap_or_default().to_owned();
            Requester::Session(Box::new((call.caller.clone(), serial, call.audited_user())))
        } else {
            Requester::Anonymous(call.caller.client.parse().ok())
        };
        Self { limit_state: Arc::clone(&call.limit_state), path: endpoint.metrics.path, requester }
    }

    /// Returns the refusal with its reply `id` and status, auditing it first if it never reached the node. Other
    /// failures are returned as finished replies.
    async fn resolve_refusal(
        &self,
        shared: &SharedState,
        failure: Failure,
    ) -> Result<(Refusal, u64, Option<StatusCode>), Reply> {
        match failure {
            Failure::Run(error) => Err(error::reply_for_run_error(&error)),
            Failure::Refused { refusal, id } => Ok((refusal, id, None)),
            Failure::Status { refusal, status } => Ok((refusal, 1, Some(status))),
            Failure::Unaudited(refusal) => {
                let (caller, serial, user) = match self.requester.clone() {
                    Requester::Session(named) => *named,
                    Requester::Anonymous(client) => {
                        let caller = Caller {
                            client: client.map(|client| client.to_string()).unwrap_or_default(),
                            server: shared.node.name().to_owned(),
                            action: self.path.trim_start_matches('/').to_owned(),
                            ..Caller::default()
                        };
                        (caller, String::new(), UserParams::default())
                    }
                };
                let request = RejectedRequest { refusal: refusal.clone(), serial, user };
                let audit_result = guarded::run(shared, &self.limit_state, request, &caller).await;
                audit_result.map_err(|error| error::reply_for_run_error(&error)).map(|_| (refusal, 1, None))
            }
        }
    }

    pub(crate) async fn error_page(
        self,
        shared: &SharedState,
        failure: Failure,
        page_request: &PageRequest,
        session: Option<&Session>,
    ) -> Reply {
        match self.resolve_refusal(shared, failure).await {
            Ok((refusal, ..)) => {
                let admin = self.signed_in_admin(shared, session).await;
                (shared.error_pages.render_refusal)(
                    &shared.node.configuration(),
                    page_request,
                    admin,
                    &refusal,
                )
            }
            Err(reply) => reply,
        }
    }

    async fn signed_in_admin(
        &self,
        shared: &SharedState,
        session: Option<&Session>,
    ) -> Option<SignedInAdmin> {
        let Requester::Session(requester) = &self.requester else { return None };
        let (caller, ..) = &**requester;
        let administrator = caller.administrator.as_ref()?;
        Some(SignedInAdmin {
            login: administrator.login.clone(),
            is_local: is_local_admin_resolver(&administrator.resolver),
            csrf: session?.claims.csrf.clone(),
            rights: shared.node.rights_of(caller).await.ok()?.ok()?,
            now: shared.node.store().now(),
        })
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
        let forbidden = self.path.starts_with("/api/v2/") && matches!(refusal, Refusal::NotAllowed(_));
        let status = status.or(forbidden.then_some(StatusCode::FORBIDDEN));
        let status = status.or((refusal == Refusal::NoSession).then_some(StatusCode::UNAUTHORIZED));
        errors.reply(&refusal, id, status)
    }
}
