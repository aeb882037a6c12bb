//! The route table, and the router that is built from it.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{any, any_service};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use http::header::{HeaderValue, LOCATION};
use http::{Request, StatusCode, Uri};
use tessera_core::audit::action::AuditAction;
use tessera_proto::{Description, Operation, Verb};
use tower::service_fn;

use crate::call::Call;
use crate::dispatch::{Routes, serve_route};
use crate::endpoint::{ADMIN_CHECKED_IN_HANDLER, Access, Endpoint, Methods};
use crate::endpoint_doc::{Content, Doc, value};
use crate::error::Failure;
use crate::pipeline::{Handler, Route};
use crate::reply::{self, Reply, ReplyOutcome, accepts_problem, not_found};
use crate::request_id::{self, RequestId};
use crate::state::SharedState;
use crate::{csrf, rate_limit};

/// Adds one endpoint per line to a [`RouteTable`]: `METHODS PATH, ACCESS => module::{handler, DOC};`.
#[macro_export]
macro_rules! routes {
    ($table:ident; $($methods:ident $path:literal, $access:expr => $($module:ident::)+{$handler:ident, $doc:ident};)+) => {
        $table$(.add($path, $crate::endpoint::Methods::$methods, $access, $($module::)+$handler, &$($module::)+$doc))+
    };
}

/// An `async fn` that handles a call.
pub trait HandlerFn: Copy + Send + Sync + 'static {
    /// Erases the future's type, so that the pipeline is compiled once rather than per endpoint.
    fn handle(self, call: Call) -> BoxFuture<'static, Result<Reply, Failure>>;
}

impl<H, F> HandlerFn for H
where
    H: FnOnce(Call) -> F + Copy + Send + Sync + 'static,
    F: Future<Output = Result<Reply, Failure>> + Send + 'static,
{
    fn handle(self, call: Call) -> BoxFuture<'static, Result<Reply, Failure>> {
        Box::pin(self(call))
    }
}

fn page_handler(handler: impl HandlerFn) -> Handler {
    Box::new(move |call| handler.handle(csrf::strip_forged_action(call)))
}

/// A route table under construction.
pub struct RouteTable {
    pub shared: Arc<SharedState>,
    router: Router,
    specs: Vec<RouteSpec>,
}

impl RouteTable {
    pub fn new(shared: &Arc<SharedState>) -> Self {
        Self { shared: shared.clone(), router: Router::new(), specs: Vec::new() }
    }

    pub fn add(
        self,
        path: &'static str,
        methods: Methods,
        access: Access,
        handler: impl HandlerFn,
        doc: &'static Doc,
    ) -> Self {
        let spec = RouteSpec { path, methods, access, doc };
        self.add_route(spec, Box::new(move |call| handler.handle(call)), false)
    }

    /// Adds an operation, whose struct gives the route and the description.
    pub fn operation<O: Operation, F>(self, access: Access, handler: fn(Call, O) -> F) -> Self
    where
        F: Future<Output = Result<O::Reply, Failure>> + Send + 'static,
    {
        let handler = move |call, operation| handler(call, operation).map(|result| result.map(reply::value));
        self.operation_at(O::ROUTE, access, const { &[value::<O::Reply>(), Content::Failure] }, handler)
    }

    /// Adds an operation whose handler builds the reply, because that has more than a value.
    pub fn operation_at<O: Operation, F>(
        self,
        route: tessera_proto::Route,
        access: Access,
        replies: &'static [Content],
        handler: impl Fn(Call, O) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<Reply, Failure>> + Send + 'static,
    {
        let handler: Handler = Box::new(move |mut call| match call.params.parse() {
            Ok(operation) => Box::pin(handler(call, operation)),
            Err(refusal) => Box::pin(std::future::ready(Err(refusal.into()))),
        });
        self.add_route(RouteSpec::of_operation(route, access, O::description(), replies), handler, false)
    }

    /// Adds a UI page. Pages are omitted from `/openapi.json`.
    pub fn add_page(
        self,
        path: &'static str,
        methods: Methods,
        access: Access,
        page: impl HandlerFn,
    ) -> Self {
        self.add_route(RouteSpec { path, methods, access, doc: &PAGE }, page_handler(page), true)
    }

    /// Adds a page for administrators whose handler checks their permissions.
    pub fn add_admin_page(self, path: &'static str, methods: Methods, page: impl HandlerFn) -> Self {
        self.add_page(path, methods, ADMIN_CHECKED_IN_HANDLER, page)
    }

    /// Like [`Self::add_admin_page`], for a page whose form has files.
    pub fn add_upload_page(self, path: &'static str, page: impl HandlerFn) -> Self {
        let (methods, access) = (Methods::Any, ADMIN_CHECKED_IN_HANDLER);
        self.add_route(RouteSpec { path, methods, access, doc: &UPLOAD_PAGE }, page_handler(page), true)
    }

    fn add_route(mut self, spec: RouteSpec, handler: Handler, is_page: bool) -> Self {
        let RouteSpec { path, methods, access, doc } = spec;
        debug_assert!(
            AuditAction::find(path.trim_start_matches('/')).is_some(),
            "add {path} to the table of audit actions"
        );
        if self.shared.settings.is_disabled(path) {
            return self;
        }
        let metrics = self.shared.metrics.endpoint(path);
        let is_rate_limited = rate_limit::is_brute_force_target(path);
        let has_path_params = path.contains('{');
        let endpoint = Endpoint { methods, access, doc, is_rate_limited, is_page, has_path_params, metrics };
        let route = Arc::new(Route { shared: self.shared.clone(), endpoint, handler });
        let service = service_fn(move |request| serve_route(route.clone(), request).map(Ok::<_, Infallible>));
        self.router = self.router.route(path, any_service(service));
        if let Some(bare) = path.strip_suffix('/').filter(|bare| !bare.is_empty()) {
            self.router = self.router.route(bare, any(async |uri: Uri| redirect_to_collection(&uri)));
        }
        if !is_page {
            self.specs.push(spec);
        }
        self
    }

    /// Returns the endpoints added so far, excluding UI pages.
    pub fn specs(&self) -> &[RouteSpec] {
        &self.specs
    }

    pub fn finish(self) -> Routes {
        let unknown = Arc::new(self.shared.metrics.endpoint("unknown"));
        let https = self.shared.settings.https;
        let router = self.router.fallback(move |request: Request<Body>| {
            let (unknown, id) = (unknown.clone(), RequestId::from_headers(request.headers()));
            let accepts_problem = accepts_problem(request.headers());
            async move {
                unknown.observe(ReplyOutcome::Refused, Duration::ZERO);
                let page = not_found().negotiate(accepts_problem);
                page.with_security_headers(https).header(request_id::HEADER, id.header()).into_response()
            }
        });
        Routes { router, shared: Some(self.shared) }
    }
}

/// Redirects with 308 to add a collection's trailing slash.
fn redirect_to_collection(uri: &Uri) -> Response {
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    match HeaderValue::from_str(&format!("{}/{query}", uri.path())) {
        Ok(location) => Reply::empty(StatusCode::PERMANENT_REDIRECT, ReplyOutcome::Ok)
            .header(LOCATION, location)
            .into_response(),
        Err(_) => not_found().into_response(),
    }
}

/// An entry in the route table.
#[derive(Clone, Copy)]
pub struct RouteSpec {
    pub path: &'static str,
    pub methods: Methods,
    pub access: Access,
    pub doc: &'static Doc,
}

impl RouteSpec {
    fn of_operation(
        route: tessera_proto::Route,
        access: Access,
        description: &'static Description,
        replies: &'static [Content],
    ) -> Self {
        let methods = match route.verb {
            Verb::Get => Methods::Get,
            Verb::Any => Methods::Any,
            Verb::Post => Methods::Post,
        };
        // A node builds its route table once.
        let params = vec![description.params.as_slice()].leak();
        let doc =
            Doc::new(description.summary, replies).notes(description.notes).with_params(params).strict();
        Self {
            path: route.path,
            methods,
            access,
            doc: Box::leak(Box::new(Doc { class: route.class, ..doc })),
        }
    }
}

/// The placeholder description for pages, which accept any form field.
const PAGE: Doc =
    Doc::new("A web page.", &[Content::Other("text/html")]).extra_params("form fields").listing();
const UPLOAD_PAGE: Doc = PAGE.upload();
