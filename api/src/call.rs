//! How every request passes through this crate: read it, identify the caller, run it on the node, render the result. Handlers
//! see a [`Call`] and know nothing of cookies, statuses and metrics.

mod audit;

use std::future::Future;
use std::net::IpAddr;
use std::pin::{Pin, pin};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use axum::body::{Body, HttpBody as _};
use axum::extract::{FromRequestParts as _, RawPathParams};
use axum::response::{IntoResponse, Response};
use http::header::{ALLOW, CONTENT_TYPE, EXPECT, HeaderMap, HeaderName};
use http::request::Parts;
use http::{Method, Request, StatusCode};
use http_body_util::BodyExt as _;
use tessera_core::configuration::Configuration;
use tessera_core::context;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::selection::{ChangesTokens, InParts, Selection};
use tessera_core::facts::Caller;
use tessera_node::telemetry::{Served, request_span};
use tessera_node::{Node, Pinned, RunError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tracing::Instrument as _;

use self::audit::Audit;
use crate::auth::admission::{self, Denied};
use crate::auth::client::{Evidence, written};
use crate::auth::session::Session;
use crate::auth::user::UserCookie;
use crate::auth::watch::Watch;
use crate::desk::{Pulse, Visit, fault};
use crate::endpoint::{Access, Endpoint, Methods, Takes};
use crate::error::{self, Failure, HttpErrors};
use crate::guard::{self, Findings, RefusalTime};
use crate::limits::Refusals;
use crate::limits::writes::Writes;
use crate::metrics::{Limit, Metrics};
use crate::params::{BodyKind, Params, decode, invalid};
use crate::patience::Patience;
use crate::reply::{Ending, Reply, plain_page};
use crate::request_id::{self, RequestId};
use crate::settings::{ApiSettings, BODY_BYTES_MAX};
use crate::uploads::{Arriving, Room, Uploads, by_length};

/// How much of an oversized body is read and discarded before the reply.
const DISCARDED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// The largest body with a file, in bytes.
pub const FILE_BYTES_MAX: usize = 256 * 1024 * 1024;

/// How long a part of a change of very many tokens is retried; a change of the leader takes about a second.
const PART_PATIENCE: Duration = Duration::from_secs(10);
/// The pause between two attempts.
const PART_PAUSE: Duration = Duration::from_millis(200);

/// How long an import waits for another one to end.
const IMPORT_PATIENCE: Duration = Duration::from_secs(5);

static REPEAT_KEY: HeaderName = HeaderName::from_static("idempotency-key");
/// Longest `Idempotency-Key` in bytes.
const REPEAT_KEY_MAX: usize = 128;
const UNUSABLE_REPEAT_KEY: &str = "The Idempotency-Key header must be 1 to 128 visible ASCII characters.";

/// Shared by all requests.
pub(crate) struct Shared {
    pub(crate) node: Node,
    pub(crate) settings: ApiSettings,
    pub(crate) metrics: Metrics,
    pub(crate) started: Instant,
    /// Room for incoming files.
    pub(crate) uploads: Uploads,
    /// Limits concurrent imports of token files, each of which holds all it has read in memory.
    pub(crate) imports: Arc<Semaphore>,
    /// Clients and users refused too often.
    pub(crate) refusals: Refusals,
    /// What clients have written to the log without a verified credential.
    pub(crate) writes: Writes,
    /// What user stores said about administrators.
    pub(crate) watch: Watch,
    /// How the cluster is, for the foot of pages.
    pub(crate) pulse: Pulse,
    /// The number of serious findings, for the foot of pages.
    pub(crate) doctor: crate::desk::doctor::DoctorCache,
    /// The `/openapi.json` document, once the route table is complete.
    pub(crate) description: OnceLock<serde_json::Value>,
}

impl Shared {
    /// Permission to import a file now, or once imports that end soon have finished.
    pub(crate) async fn import_permit(&self) -> Option<OwnedSemaphorePermit> {
        tokio::time::timeout(IMPORT_PATIENCE, self.imports.clone().acquire_owned()).await.ok()?.ok()
    }
}

/// A request on its way through a handler.
pub(crate) struct Call {
    pub(crate) shared: Arc<Shared>,
    pub(crate) params: Params,
    pub(crate) headers: HeaderMap,
    /// The other end of the connection, which may be a proxy.
    pub(crate) peer: IpAddr,
    pub(crate) caller: Caller,
    /// The session, on calls of administrators.
    pub(crate) session: Option<Session>,
    /// The cookie, on calls of the self-service.
    pub(crate) user_cookie: Option<UserCookie>,
    access: Access,
    /// The path elements named by the route.
    path: Vec<(String, String)>,
    /// `Idempotency-Key`: the client may repeat the request.
    pub(crate) repeat_key: Option<String>,
    /// Whom the request turns out to be about.
    findings: Arc<Findings>,
    /// Who looks at the reply, if it is a page.
    pub(crate) visit: Visit,
    patience: Arc<Patience>,
}

impl Call {
    /// The request is about to wait for a person for so long, which does not count against its time limit.
    pub(crate) fn waits_for_person(&self, longest: Duration) {
        self.patience.grant(longest);
    }

    /// Runs a request on the node.
    pub(crate) fn run<R: context::Request>(
        &self,
        request: R,
    ) -> impl Future<Output = Result<R::Reply, Failure>> {
        debug_assert!(
            self.visit.address.is_empty() || !self.caller.action.starts_with("manage/"),
            "a page has to name what it does"
        );
        self.run_by(&self.caller, request)
    }

    /// The same under the name of the call that does only this. Pages do several things under one address, and the audit trail
    /// has to tell them apart.
    pub(crate) async fn run_as<R: context::Request>(
        &self,
        action: &str,
        request: R,
    ) -> Result<R::Reply, Failure> {
        self.run_by(&Caller { action: action.to_owned(), ..self.caller.clone() }, request).await
    }

    /// The same for code that pages share with a call.
    pub(crate) fn known_as(mut self, action: &str) -> Self {
        action.clone_into(&mut self.caller.action);
        self
    }

    async fn run_by<R: context::Request>(&self, caller: &Caller, request: R) -> Result<R::Reply, Failure> {
        debug_assert!(
            self.access.covers(R::RIGHT),
            "the route table names another right: {}",
            self.caller.action
        );
        let reply = guard::run(&self.shared, &self.findings, request, caller).await.map_err(Failure::Run)?;
        reply.map_err(|refusal| Failure::Refused { refusal, id: 1 })
    }

    /// Changes the tokens that the parameters select. Very many are changed in successive transactions, which go on even if the
    /// client disconnects.
    pub(crate) async fn run_selected<R>(
        self,
        request: impl Fn(Selection) -> R + Send + Sync + 'static,
    ) -> Result<Vec<R::Reply>, Failure>
    where
        R: ChangesTokens + 'static,
        R::Reply: 'static,
    {
        let selection = self.selection();
        let whole = request(selection.clone());
        if !selection.has_wild_card() {
            return Ok(vec![self.run(whole).await?]);
        }
        let parts = self.run(InParts { selection, actions: whole.actions() }).await?;
        let running = async move {
            let mut replies = Vec::new();
            for part in parts {
                replies.push(self.run_part(|| request(part.clone())).await?);
            }
            Ok(replies)
        };
        let ended = tokio::spawn(running.instrument(request_span())).await;
        ended.unwrap_or(Err(Failure::Run(RunError::Unavailable)))
    }

    /// Retries what a busy cluster has not carried out. All these changes can be repeated.
    async fn run_part<R: context::Request>(
        &self,
        request: impl Fn() -> R + Send + Sync,
    ) -> Result<R::Reply, Failure> {
        let deadline = Instant::now() + PART_PATIENCE;
        loop {
            match self.run(request()).await {
                Err(Failure::Run(problem))
                    if !matches!(problem, RunError::Defect(_)) && Instant::now() < deadline =>
                {
                    tokio::time::sleep(PART_PAUSE).await;
                }
                ended => return ended,
            }
        }
    }

    /// Runs a request for a list whose remainder is built while it is sent.
    pub(crate) async fn run_list<R: context::Request>(
        &self,
        request: R,
    ) -> Result<(R::Reply, Pinned), Failure> {
        debug_assert!(
            self.access.covers(R::RIGHT),
            "the route table names another right: {}",
            self.caller.action
        );
        debug_assert!(self.access.is_administrative(), "this path has no limit on writes");
        let listed = self.shared.node.run_list(request, self.caller.clone()).await;
        let (reply, pinned) = listed.map_err(Failure::Run)?;
        Ok((reply.map_err(|refusal| Failure::Refused { refusal, id: 1 })?, pinned))
    }

    /// The decoded path element that the route calls `{name}`.
    pub(crate) fn at(&self, name: &str) -> &str {
        debug_assert!(self.params.is_described(name), "{name} is read from the path and not described");
        self.path.iter().find(|(known, _)| known == name).map_or("", |(_, text)| text)
    }

    /// The user the request names.
    pub(crate) fn user(&self) -> UserParams {
        user_of(&self.params)
    }

    /// The user in the row of a request that is refused unread. Users must not write into the history of others.
    pub(crate) fn audited_user(&self) -> UserParams {
        if matches!(self.access, Access::User) { UserParams::default() } else { self.user() }
    }

    /// The tokens the request names.
    pub(crate) fn selection(&self) -> Selection {
        Selection { serial: self.params.owned("serial"), user: self.user(), ..Selection::default() }
    }
}

/// The user parameters, also of requests with lower-cased names.
pub(crate) fn user_of(params: &Params) -> UserParams {
    UserParams {
        user: params.text("user").unwrap_or_default().to_owned(),
        realm: params.owned("realm"),
        res_conf: params.owned("resConf").or_else(|| params.owned("resconf")),
    }
}

/// What an endpoint does with a call.
pub(crate) type Handler =
    Box<dyn Fn(Call) -> Pin<Box<dyn Future<Output = Result<Reply, Failure>> + Send>> + Send + Sync>;

/// All that it takes to serve an endpoint.
pub(crate) struct Route {
    pub(crate) shared: Arc<Shared>,
    pub(crate) endpoint: Endpoint,
    pub(crate) handler: Handler,
}

/// Serves one request, which came over a connection from `peer`.
pub(crate) async fn serve(route: Arc<Route>, peer: IpAddr, request: Request<Body>) -> Response {
    let Route { shared, endpoint, .. } = &*route;
    let id = RequestId::of(request.headers());
    let header = id.header();
    let reply = if endpoint.methods.allow(request.method()) {
        let served = Served { id: id.0.clone(), endpoint: endpoint.metrics.path };
        served.by(pin!(answer_in_time(&route, peer, request, id))).await
    } else {
        other_method(endpoint.methods, request.method())
    };
    reply.secured(shared.settings.https).header(request_id::HEADER, header).into_response()
}

async fn answer_in_time(route: &Route, peer: IpAddr, request: Request<Body>, id: RequestId) -> Reply {
    let Route { shared, endpoint, .. } = route;
    let visit = endpoint.is_page.then(|| Visit::of(&request, &id));
    let (begin, _open) = (Instant::now(), shared.metrics.open());
    let limit = endpoint.takes.time_max(shared.settings.request_timeout);
    let patience = Arc::<Patience>::default();
    let arrived = (request, peer, id, visit.clone().unwrap_or_default());
    let answered = pin!(answer(route, arrived, &patience));
    let reply = patience.wait(begin.into(), limit, answered).await.unwrap_or_else(|limit| {
        tracing::warn!(limit_ms = limit.as_millis(), "the request took too long");
        shared.metrics.turned_away(Limit::Time);
        Reply::unavailable()
    });
    let reply = match &visit {
        Some(visit) => fault::explained(visit, reply),
        None => reply,
    };
    let duration = begin.elapsed();
    endpoint.metrics.observe(reply.ending, duration);
    tracing::debug!(
        status = reply.status.as_u16(),
        duration_us = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX),
        "request answered"
    );
    reply
}

/// The reply to a method the endpoint does not support.
fn other_method(methods: Methods, method: &Method) -> Reply {
    let reply = if *method == Method::OPTIONS {
        Reply::empty(StatusCode::OK, Ending::Ok)
    } else {
        plain_page(StatusCode::METHOD_NOT_ALLOWED, "The method is not allowed for this URL.")
    };
    reply.header(ALLOW, methods.header())
}

async fn answer(
    Route { shared, endpoint, handler }: &Route,
    (request, peer, id, visit): (Request<Body>, IpAddr, RequestId, Visit),
    patience: &Arc<Patience>,
) -> Reply {
    let access = endpoint.access;
    if visit.comes_from_elsewhere {
        return plain_page(StatusCode::FORBIDDEN, "The form was sent by another site.");
    }
    let (mut parts, body) = request.into_parts();
    let (path, params, _room) = match read(shared, endpoint, &mut parts, body).await {
        Ok(read) => read,
        Err(page) => return page,
    };
    let configuration = shared.node.configuration();
    let caller = caller(shared, &configuration, (peer, &parts), &params, id);
    let httperror = params.control().httperror.clone();
    let Ok(repeat_key) = repeat_key(&parts) else {
        return plain_page(StatusCode::BAD_REQUEST, UNUSABLE_REPEAT_KEY);
    };
    let (findings, mut concerned) =
        guard::begin(shared, &configuration, endpoint, (peer, &parts), &caller, &params);
    if let Some(page) = guard::turned_away(shared, &concerned) {
        return page;
    }
    let (findings, refusal_time) = (Arc::new(findings), RefusalTime::of(endpoint, &params));
    let mut call = Call {
        shared: shared.clone(),
        user_cookie: UserCookie::read(&shared.settings, &parts, &params),
        params,
        peer,
        caller,
        headers: HeaderMap::new(),
        session: None,
        access,
        path,
        repeat_key,
        findings: Arc::clone(&findings),
        visit: visit.clone(),
        patience: Arc::clone(patience),
    };
    let admitted = admission::admit(&mut call, endpoint, &parts).await;
    // Again after the barrier, so that a change made on another node counts.
    let configuration = if access.is_administrative() { shared.node.configuration() } else { configuration };
    let errors =
        HttpErrors { wanted: httperror.as_deref(), limited_to: configuration.settings.text("errors") };
    if let Err(denied) = admitted {
        if endpoint.is_page && matches!(denied, Denied::NotAuthenticated) {
            return visit.to_login();
        }
        return Box::pin(admission::deny(&call, denied, errors)).await;
    }
    if let Some(page) = guard::caller_turned_away(&call, &mut concerned) {
        return page;
    }
    call.headers = parts.headers;
    let session = call.session.clone();
    let audit = Audit::of(&call, endpoint);
    let handled = match permit(&mut call, endpoint).await {
        Ok(()) => handler(call).await,
        Err(failure) => Err(failure),
    };
    let reply = match handled {
        Ok(reply) => reply,
        Err(failure) if endpoint.is_page => Box::pin(audit.failed_page(shared, failure, &visit)).await,
        Err(failure) => Box::pin(audit.failed(shared, failure, errors)).await,
    };
    let reply = guard::settle(shared, concerned, &findings, reply.ending).unwrap_or(reply);
    if let Some(time) = refusal_time {
        time.wait(shared, &findings, reply.ending).await;
    }
    admission::refresh(shared, session.as_ref(), reply)
}

/// Makes a call ready for its handler, if the caller may use that.
async fn permit(call: &mut Call, endpoint: &Endpoint) -> Result<(), Failure> {
    admission::permit(call, call.access).await?;
    if call.access.needs_session() && call.params.is_damaged() {
        return Err(Failure::Unread(invalid("request", "its text is not valid UTF-8")));
    }
    call.params.describe(endpoint.doc);
    Ok(())
}

/// The path elements and parameters of a request and the room they take, or an error page if they cannot be read.
async fn read(
    shared: &Shared,
    endpoint: &Endpoint,
    parts: &mut Parts,
    body: Body,
) -> Result<(Vec<(String, String)>, Params, Room), Reply> {
    let path = path_elements(endpoint, parts).await?;
    // Clients without a session get the small body limit.
    let takes = if endpoint.takes == Takes::File && admission::is_known(shared, parts) {
        Takes::File
    } else {
        Takes::Form
    };
    let bytes_max = if takes == Takes::File { shared.uploads.file_max() } else { BODY_BYTES_MAX };
    let mut room = shared.uploads.room();
    let body = collect(body, &parts.headers, bytes_max, &mut room).await.inspect_err(|page| {
        if page.has_status(StatusCode::PAYLOAD_TOO_LARGE) {
            shared.metrics.turned_away(Limit::Size);
        }
    })?;
    let kind = BodyKind::of(parts.headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()));
    let params = by_length(body.len(), || decode(parts.uri.query(), kind, &body.whole()));
    Ok((path, params.map_err(error::malformed)?, room))
}

/// The path elements named by the route, or an error page if they are not text.
async fn path_elements(endpoint: &Endpoint, parts: &mut Parts) -> Result<Vec<(String, String)>, Reply> {
    if !endpoint.has_pattern {
        return Ok(Vec::new());
    }
    match RawPathParams::from_request_parts(parts, &()).await {
        Ok(found) => Ok(found.iter().map(|(name, text)| (name.to_owned(), text.to_owned())).collect()),
        Err(_) => Err(plain_page(StatusCode::BAD_REQUEST, "The URL is not valid UTF-8.")),
    }
}

/// Reads the body up to the limit.
///
/// The excess is read and discarded, up to another limit: a client still sending when the server closes the connection loses
/// the reply. A client that asks first (`Expect: 100-continue`) with too large a length is refused at once.
async fn collect(
    mut body: Body,
    headers: &HeaderMap,
    bytes_max: usize,
    room: &mut Room,
) -> Result<Arriving, Reply> {
    let too_large = || {
        let text = format!("The request is larger than {} MiB.", bytes_max / (1024 * 1024));
        plain_page(StatusCode::PAYLOAD_TOO_LARGE, &text)
    };
    if headers.contains_key(EXPECT) && body.size_hint().lower() > to_u64(bytes_max) {
        return Err(too_large());
    }
    let announced = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
    let mut kept = Arriving::new(announced);
    let (mut discarded, mut is_busy) = (0_usize, false);
    let refused = |is_busy| if is_busy { Reply::busy() } else { too_large() };
    while let Some(frame) = body.frame().await {
        let Ok(frame) = frame else {
            return Err(plain_page(StatusCode::BAD_REQUEST, "The request could not be read."));
        };
        // Trailers carry nothing we need.
        let Ok(data) = frame.into_data() else { continue };
        if discarded > 0 || kept.len().saturating_add(data.len()) > bytes_max {
            discarded = discarded.saturating_add(data.len());
            if discarded > DISCARDED_BYTES_MAX {
                return Err(refused(is_busy));
            }
        } else {
            if room.grow(kept.len().saturating_add(data.len())).await {
                kept.add(&data);
            } else {
                (is_busy, discarded) = (true, data.len());
                kept = Arriving::default();
                room.give_back();
            }
        }
    }
    if discarded > 0 { Err(refused(is_busy)) } else { Ok(kept) }
}

fn to_u64(length: usize) -> u64 {
    u64::try_from(length).unwrap_or(u64::MAX)
}

/// The client's `Idempotency-Key`, if any; an error if it is unusable.
fn repeat_key(parts: &Parts) -> Result<Option<String>, ()> {
    let Some(value) = parts.headers.get(&REPEAT_KEY) else { return Ok(None) };
    let key = value.to_str().map_err(drop)?;
    if (1..=REPEAT_KEY_MAX).contains(&key.len()) { Ok(Some(key.to_owned())) } else { Err(()) }
}

/// The address a request comes from. Callers who may name another one in a parameter do so for a user of theirs; where the
/// address itself grants access, the parameter is ignored.
pub(crate) fn client(
    shared: &Shared,
    configuration: &Configuration,
    (peer, parts): (IpAddr, &Parts),
    parameter: Option<&str>,
) -> IpAddr {
    let evidence = Evidence {
        peer,
        headers: &parts.headers,
        parameter,
        trusted: &shared.settings.trusted_proxies,
        settings: &configuration.settings,
    };
    evidence.address()
}

fn caller(
    shared: &Shared,
    configuration: &Configuration,
    (peer, parts): (IpAddr, &Parts),
    params: &Params,
    id: RequestId,
) -> Caller {
    let parameter = params.control().client.as_deref().filter(|_| shared.settings.client_from_parameter);
    Caller {
        client: written(client(shared, configuration, (peer, parts), parameter)),
        server: shared.node.name().to_owned(),
        action: parts.uri.path().trim_start_matches('/').to_owned(),
        administrator: None,
        request_id: id.0,
        session: None,
        latin1: params.is_latin1(),
    }
}
