//! The request pipeline: read the request, identify the caller, apply the limits, run the handler, render the result.

mod body;
mod failure;

use std::future::Future;
use std::net::IpAddr;
use std::ops::ControlFlow;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Instant;

use axum::body::Body;
use axum::response::IntoResponse as _;
use axum::response::Response;
use http::header::{ALLOW, HeaderMap, HeaderName};
use http::request::Parts;
use http::{Method, Request, StatusCode};
use tessera_core::configuration::Configuration;
use tessera_core::configuration::application::hash_key;
use tessera_core::decision::facts::{Caller, ClientKind};
use tessera_node::Cause;
use tessera_node::telemetry::RequestLogContext;

use self::body::read;
use self::failure::FailureContext;
use crate::admin_auth::{self, AccessError};
use crate::call::Call;
use crate::client_address::format_address;
use crate::endpoint::{Endpoint, Methods};
use crate::error::{Failure, HttpErrors};
use crate::metrics::Limit;
use crate::oidc;
use crate::page_request::PageRequest;
use crate::params::{Params, invalid_param};
use crate::path_prefixes::is_oidc;
use crate::read_delay::ReadDelay;
use crate::reply::{Reply, ReplyOutcome, Unserved, accepts_problem, is_pam_module, plain_page};
use crate::request_id::{self, RequestId};
use crate::selfservice_cookie::UserCookie;
use crate::state::SharedState;
use crate::throttle::{self, Attempt, address_sources};
use crate::timeout::RequestTimeout;

/// The log target for requests and their spans. Operators refer to it in filters.
const LOG_TARGET: &str = "tessera_api::call";

static APPLICATION_KEY: HeaderName = HeaderName::from_static("x-tessera-application-key");
static IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// The maximum length of an `Idempotency-Key`, in bytes.
const IDEMPOTENCY_KEY_MAX: usize = 128;

const INVALID_IDEMPOTENCY_KEY: &str = "The Idempotency-Key header must be 1 to 128 visible ASCII characters.";

pub type Handler =
    Box<dyn Fn(Call) -> Pin<Box<dyn Future<Output = Result<Reply, Failure>> + Send>> + Send + Sync>;

/// An endpoint with its handler and shared state.
pub struct Route {
    pub shared: Arc<SharedState>,
    pub endpoint: Endpoint,
    pub handler: Handler,
}

/// Serves a single request from `peer`.
pub(crate) async fn serve(route: Arc<Route>, peer: IpAddr, request: Request<Body>) -> Response {
    let Route { shared, endpoint, .. } = &*route;
    let id = RequestId::from_headers(request.headers());
    let header = id.header();
    let finish = |reply: Reply| {
        reply.with_security_headers(shared.settings.https).header(request_id::HEADER, header).into_response()
    };
    let (accepts_problem, is_oidc) = (accepts_problem(request.headers()), is_oidc(endpoint.metrics.path));
    if is_oidc && let Some(reply) = Box::pin(oidc::reply_if_unused(&shared.node)).await {
        let unserved = reply.unserved;
        return finish(explain(shared, reply, unserved, false).negotiate(accepts_problem));
    }
    let reply = if endpoint.methods.allows(request.method()) {
        let log_context = RequestLogContext { id: id.0.clone(), endpoint: endpoint.metrics.path };
        log_context.scope(pin!(handle_with_timeout(&route, peer, request, id))).await
    } else {
        unsupported_method(endpoint.methods, request.method())
    };
    let reply = reply.negotiate(accepts_problem && !endpoint.is_page);
    finish(if is_oidc { oidc::with_cross_origin_headers(reply, endpoint.is_page) } else { reply })
}

async fn handle_with_timeout(route: &Route, peer: IpAddr, request: Request<Body>, id: RequestId) -> Reply {
    let Route { shared, endpoint, .. } = route;
    let page_request =
        endpoint.is_page.then(|| PageRequest::from_request(&request, &id, &shared.node.configuration()));
    let (begin, _in_flight) = (Instant::now(), shared.metrics.track_in_flight());
    let limit = endpoint.doc.class.timeout().unwrap_or(shared.settings.request_timeout);
    let timeout = Arc::<RequestTimeout>::default();
    let is_pam_module = is_pam_module(request.headers());
    let incoming = (request, peer, id, page_request.clone().unwrap_or_default());
    let handler_future = pin!(handle(route, incoming, &timeout));
    let reply = timeout.wait(begin.into(), limit, handler_future).await.unwrap_or_else(|limit| {
        tracing::warn!(target: LOG_TARGET, limit_ms = limit.as_millis(), "request timed out");
        shared.metrics.record_limit_exceeded(Limit::Time);
        Reply::unavailable().unserved(Unserved::TimedOut)
    });
    let unserved = reply.unserved;
    let reply = match &page_request {
        Some(page_request) => {
            (shared.error_pages.render_failure)(&shared.node.configuration(), page_request, reply)
        }
        None => reply,
    };
    let reply = explain(shared, reply, unserved, is_pam_module);
    let duration = begin.elapsed();
    endpoint.metrics.observe(reply.outcome, duration);
    tracing::debug!(
        target: LOG_TARGET,
        status = reply.status.as_u16(),
        duration_us = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX),
        "request answered"
    );
    reply
}

/// Reports the cause if the request was not served.
fn explain(shared: &SharedState, reply: Reply, unserved: Option<Unserved>, is_pam_module: bool) -> Reply {
    let Some(unserved) = unserved else { return reply };
    let cause = shared.report(unserved);
    let reply = reply.with_cause(cause);
    // The module takes a 503 for a sign of an outage, in which a host may let users in without an OTP.
    let is_busy = unserved != Unserved::TimedOut || cause == Cause::Overload;
    if is_pam_module && is_busy && shared.node.readiness().is_ok() {
        return reply.status(StatusCode::TOO_MANY_REQUESTS);
    }
    reply
}

fn unsupported_method(methods: Methods, method: &Method) -> Reply {
    let reply = if *method == Method::OPTIONS {
        Reply::empty(StatusCode::OK, ReplyOutcome::Ok)
    } else {
        plain_page(StatusCode::METHOD_NOT_ALLOWED, "The method is not allowed for this URL.")
    };
    reply.header(ALLOW, methods.header())
}

async fn handle(
    Route { shared, endpoint, handler }: &Route,
    (request, peer, id, page_request): (Request<Body>, IpAddr, RequestId, PageRequest),
    timeout: &Arc<RequestTimeout>,
) -> Reply {
    if page_request.is_cross_site {
        return plain_page(StatusCode::FORBIDDEN, "Cross-site form submissions are not allowed.");
    }
    let (mut parts, body) = request.into_parts();
    let (path, params, _reservation) = match read(shared, endpoint, &mut parts, body).await {
        Ok(read) => read,
        Err(page) => return page,
    };
    let (arrived, configuration) = (ReadDelay::of(&parts).arrival(), shared.node.configuration());
    let caller = caller(shared, &configuration, (peer, &parts), &params, id);
    let httperror = params.control().httperror.clone();
    let Ok(idempotency_key) = idempotency_key(&parts) else {
        return plain_page(StatusCode::BAD_REQUEST, INVALID_IDEMPOTENCY_KEY);
    };
    let begin = || throttle::begin(shared, &configuration, endpoint, (peer, &parts), &caller, &params);
    let (limit_state, mut keys) = match throttle::admit(shared, begin).await {
        ControlFlow::Continue((limit_state, keys)) => (Arc::new(limit_state), keys),
        ControlFlow::Break(page) => return page,
    };
    // Administrators' calls may prepare for long before they run, as an import does.
    limit_state.set_arrival(arrived.filter(|_| !endpoint.access.is_administrative()));
    let mut call = Call {
        shared: shared.clone(),
        user_cookie: UserCookie::read(&shared.settings, &parts, &params),
        params,
        peer,
        caller,
        headers: HeaderMap::new(),
        session: None,
        access: endpoint.access,
        path,
        idempotency_key,
        limit_state: Arc::clone(&limit_state),
        page_request: page_request.clone(),
        timeout: Arc::clone(timeout),
    };
    let auth_result = admin_auth::admit(&mut call, endpoint, &parts).await;
    // Reload the state after the read barrier to pick up changes made on other nodes.
    let configuration =
        if call.access.is_administrative() { shared.node.configuration() } else { configuration };
    let allowed_codes = configuration.settings.http_error_codes();
    let errors = HttpErrors { requested: httperror.as_deref(), allowed_codes, doc: Some(endpoint.doc) };
    if let Err(denied) = auth_result {
        return Box::pin(deny(&call, endpoint, denied, errors)).await;
    }
    if let Some(page) =
        throttle::throttle_caller(shared, &limit_state, endpoint, &call.caller, &mut keys).await
    {
        return page;
    }
    let _attempt = Attempt::start(&shared.failure_limiter, &limit_state, endpoint, &call.params);
    call.headers = parts.headers;
    let (session, audit) = (call.session.clone(), FailureContext::capture(&call, endpoint));
    let handler_result = match prepare(&mut call, endpoint).await {
        Ok(warnings) => handler(call).await.map(|reply| reply.with_warnings(warnings)),
        Err(failure) => Err(failure),
    };
    let reply = match handler_result {
        Ok(reply) => reply,
        Err(failure) if endpoint.is_page => {
            Box::pin(audit.error_page(shared, failure, &page_request, session.as_ref())).await
        }
        Err(failure) => Box::pin(audit.error_reply(shared, failure, errors)).await,
    };
    let reply = throttle::record_outcome(shared, keys, &limit_state, reply.outcome).unwrap_or(reply);
    limit_state.wait_before_reply(shared, reply.outcome).await;
    admin_auth::refresh_session(shared, session.as_ref(), reply)
}

async fn deny(call: &Call, endpoint: &Endpoint, denied: AccessError, errors: HttpErrors<'_>) -> Reply {
    if endpoint.is_page && matches!(denied, AccessError::NotAuthenticated) {
        return call.page_request.redirect_via("login");
    }
    let audit = FailureContext::capture(call, endpoint);
    match admin_auth::deny(call, denied, errors).await {
        Ok(reply) => reply,
        Err(failure) if endpoint.is_page => {
            audit.error_page(&call.shared, failure, &call.page_request, None).await
        }
        Err(failure) => audit.error_reply(&call.shared, failure, errors).await,
    }
}

/// Authorizes the call and prepares it for the handler. Returns warnings about its parameters.
async fn prepare(call: &mut Call, endpoint: &Endpoint) -> Result<Vec<String>, Failure> {
    admin_auth::authorize(call, call.access).await?;
    if call.access.needs_session() && call.params.has_invalid_utf8() {
        return Err(Failure::Unaudited(invalid_param("request", "not valid UTF-8")));
    }
    call.params.set_endpoint_doc(endpoint.doc);
    if endpoint.doc.is_strict {
        call.params.refuse_dropped(endpoint.doc)?;
    }
    Ok(if call.access.is_administrative() { call.params.spelling_warnings(endpoint.doc) } else { Vec::new() })
}

/// Returns the `Idempotency-Key`, if any, or an error if it is invalid.
fn idempotency_key(parts: &Parts) -> Result<Option<String>, ()> {
    let Some(value) = parts.headers.get(&IDEMPOTENCY_KEY) else { return Ok(None) };
    let key = value.to_str().map_err(drop)?;
    if (1..=IDEMPOTENCY_KEY_MAX).contains(&key.len()) { Ok(Some(key.to_owned())) } else { Err(()) }
}

/// Hashes the application key. An unreadable or repeated header is a wrong key, not a missing one.
fn application_key(headers: &HeaderMap) -> Option<[u8; 32]> {
    let mut values = headers.get_all(&APPLICATION_KEY).iter();
    let key = values.next()?.to_str().ok().filter(|_| values.next().is_none());
    Some(key.map_or([0; 32], hash_key))
}

fn caller(
    shared: &SharedState,
    configuration: &Configuration,
    (peer, parts): (IpAddr, &Parts),
    params: &Params,
    id: RequestId,
) -> Caller {
    let parameter = params.control().client.as_deref();
    let sources = address_sources(shared, configuration, (peer, parts), parameter);
    let (client, client_kind) = sources.address_and_kind();
    Caller {
        client: format_address(client),
        client_kind,
        connection: Some(if matches!(client_kind, ClientKind::Reported | ClientKind::Unreadable) {
            sources.connection()
        } else {
            client
        }),
        application_key: application_key(&parts.headers),
        server: shared.node.name().to_owned(),
        action: parts.uri.path().trim_start_matches('/').to_owned(),
        administrator: None,
        request_id: id.0,
        operation: None,
        session: None,
        latin1: params.is_latin1(),
    }
}
