//! The route table, and the router that is built from it.

use std::convert::Infallible;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{any, any_service};
use futures::FutureExt as _;
use http::header::{HeaderValue, LOCATION};
use http::{Request, StatusCode, Uri};
use tower::service_fn;

use crate::call::Call;
use crate::csrf;
use crate::describe::{Content, Doc};
use crate::dispatch::{Routes, serve_route};
use crate::endpoint::{Access, Endpoint, Methods, RequestClass};
use crate::error::Failure;
use crate::pipeline::{Handler, Route};
use crate::rate_limit;
use crate::reply::{Reply, ReplyOutcome, plain_page};
use crate::request_id::{self, RequestId};
use crate::state::SharedState;

/// Erases the handler's type, so that the pipeline is compiled once rather than per endpoint.
fn boxed<H, F>(handler: H) -> Handler
where
    H: FnOnce(Call) -> F + Copy + Send + Sync + 'static,
    F: Future<Output = Result<Reply, Failure>> + Send + 'static,
{
    Box::new(move |call| Box::pin(handler(call)))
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

    pub fn add<H, F>(
        self,
        path: &'static str,
        methods: Methods,
        access: Access,
        handler: H,
        doc: &'static Doc,
    ) -> Self
    where
        H: FnOnce(Call) -> F + Copy + Send + Sync + 'static,
        F: Future<Output = Result<Reply, Failure>> + Send + 'static,
    {
        self.add_route(
            RouteSpec { path, methods, access, class: RequestClass::Form, doc },
            boxed(handler),
            false,
        )
    }

    /// Adds an endpoint that accepts files.
    pub fn add_upload<H, F>(
        self,
        path: &'static str,
        methods: Methods,
        access: Access,
        handler: H,
        doc: &'static Doc,
    ) -> Self
    where
        H: FnOnce(Call) -> F + Copy + Send + Sync + 'static,
        F: Future<Output = Result<Reply, Failure>> + Send + 'static,
    {
        self.add_route(
            RouteSpec { path, methods, access, class: RequestClass::File, doc },
            boxed(handler),
            false,
        )
    }

    /// Adds an endpoint that may list all users of a resolver or wait for a list permit.
    pub fn add_listing<H, F>(
        self,
        path: &'static str,
        methods: Methods,
        access: Access,
        handler: H,
        doc: &'static Doc,
    ) -> Self
    where
        H: FnOnce(Call) -> F + Copy + Send + Sync + 'static,
        F: Future<Output = Result<Reply, Failure>> + Send + 'static,
    {
        self.add_route(
            RouteSpec { path, methods, access, class: RequestClass::Listing, doc },
            boxed(handler),
            false,
        )
    }

    /// Adds a UI page. Pages are omitted from `/openapi.json`.
    pub fn add_page<H, F>(self, path: &'static str, methods: Methods, access: Access, handler: H) -> Self
    where
        H: FnOnce(Call) -> F + Copy + Send + Sync + 'static,
        F: Future<Output = Result<Reply, Failure>> + Send + 'static,
    {
        let spec = RouteSpec { path, methods, access, class: RequestClass::Listing, doc: &PAGE };
        self.add_route(spec, boxed(move |call| handler(csrf::strip_forged_action(call))), true)
    }

    /// Adds a UI page that accepts files.
    pub fn add_upload_page<H, F>(
        self,
        path: &'static str,
        methods: Methods,
        access: Access,
        handler: H,
    ) -> Self
    where
        H: FnOnce(Call) -> F + Copy + Send + Sync + 'static,
        F: Future<Output = Result<Reply, Failure>> + Send + 'static,
    {
        let spec = RouteSpec { path, methods, access, class: RequestClass::File, doc: &PAGE };
        self.add_route(spec, boxed(move |call| handler(csrf::strip_forged_action(call))), true)
    }

    fn add_route(mut self, spec: RouteSpec, handler: Handler, is_page: bool) -> Self {
        let RouteSpec { path, methods, access, class: takes, doc } = spec;
        if self.shared.settings.is_disabled(path) {
            return self;
        }
        let metrics = self.shared.metrics.endpoint(path);
        let (guarded, has_pattern) = (rate_limit::allows_guessing(path), path.contains('{'));
        let endpoint =
            Endpoint { methods, access, class: takes, doc, guarded, is_page, has_pattern, metrics };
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

    /// Returns the endpoints added so far, without pages.
    pub fn specs(&self) -> &[RouteSpec] {
        &self.specs
    }

    pub fn finish(self) -> Routes {
        let unknown = Arc::new(self.shared.metrics.endpoint("unknown"));
        let https = self.shared.settings.https;
        let router = self.router.fallback(move |request: Request<Body>| {
            let (unknown, id) = (unknown.clone(), RequestId::from_headers(request.headers()));
            async move {
                unknown.observe(ReplyOutcome::Refused, Duration::ZERO);
                let page = plain_page(StatusCode::NOT_FOUND, "The requested URL was not found.");
                page.with_security_headers(https).header(request_id::HEADER, id.header()).into_response()
            }
        });
        router.into()
    }
}

/// Redirects with 308 to add a collection's trailing slash.
fn redirect_to_collection(uri: &Uri) -> Response {
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    match HeaderValue::from_str(&format!("{}/{query}", uri.path())) {
        Ok(location) => Reply::empty(StatusCode::PERMANENT_REDIRECT, ReplyOutcome::Ok)
            .header(LOCATION, location)
            .into_response(),
        Err(_) => plain_page(StatusCode::NOT_FOUND, "The requested URL was not found.").into_response(),
    }
}

/// An entry in the route table.
pub struct RouteSpec {
    pub path: &'static str,
    pub methods: Methods,
    pub access: Access,
    pub class: RequestClass,
    pub doc: &'static Doc,
}

/// The placeholder description for pages, which accept any form field.
pub(crate) const PAGE: Doc =
    Doc::new("A web page.", &[Content::Other("text/html")]).extra_params("form fields");
