//! Builds the router and the API description from the lines of the route table.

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

use crate::call::{Call, Handler, Route, Shared};
use crate::describe::Doc;
use crate::dispatch::{Routes, routed};
use crate::endpoint::{Access, Endpoint, Methods, Takes};
use crate::error::Failure;
use crate::openapi::{self, Line};
use crate::reply::{Ending, Reply, plain_page};
use crate::request_id::{self, RequestId};
use crate::{desk, limits};

/// One type for all handlers, so that the path of a request is compiled once and not per endpoint.
fn boxed<H, F>(handler: H) -> Handler
where
    H: FnOnce(Call) -> F + Copy + Send + Sync + 'static,
    F: Future<Output = Result<Reply, Failure>> + Send + 'static,
{
    Box::new(move |call| Box::pin(handler(call)))
}

/// A route table under construction.
pub(super) struct Table {
    pub(super) shared: Arc<Shared>,
    router: Router,
    lines: Vec<Line>,
}

impl Table {
    pub(super) fn new(shared: &Arc<Shared>) -> Self {
        Self { shared: shared.clone(), router: Router::new(), lines: Vec::new() }
    }

    pub(super) fn add<H, F>(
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
        self.add_line(Line { path, methods, access, takes: Takes::Form, doc }, boxed(handler), false)
    }

    /// An endpoint that accepts files.
    pub(super) fn add_upload<H, F>(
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
        self.add_line(Line { path, methods, access, takes: Takes::File, doc }, boxed(handler), false)
    }

    /// An endpoint that may make user stores list all their users, or that waits for its turn.
    pub(super) fn add_listing<H, F>(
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
        self.add_line(Line { path, methods, access, takes: Takes::Listing, doc }, boxed(handler), false)
    }

    /// A page for people. Programs have the calls, so `/openapi.json` has nothing about pages.
    pub(super) fn add_page<H, F>(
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
        let line = Line { path, methods, access, takes: Takes::Listing, doc: &desk::PAGE };
        self.add_line(line, boxed(move |call| handler(desk::form::checked(call))), true)
    }

    /// A page that takes files.
    pub(super) fn add_upload_page<H, F>(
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
        let line = Line { path, methods, access, takes: Takes::File, doc: &desk::PAGE };
        self.add_line(line, boxed(move |call| handler(desk::form::checked(call))), true)
    }

    fn add_line(mut self, line: Line, handler: Handler, is_page: bool) -> Self {
        let Line { path, methods, access, takes, doc } = line;
        if self.shared.settings.is_disabled(path) {
            return self;
        }
        let metrics = self.shared.metrics.endpoint(path);
        let (guarded, has_pattern) = (limits::guards(path), path.contains('{'));
        let endpoint = Endpoint { methods, access, takes, doc, guarded, is_page, has_pattern, metrics };
        let route = Arc::new(Route { shared: self.shared.clone(), endpoint, handler });
        let service = service_fn(move |request| routed(route.clone(), request).map(Ok::<_, Infallible>));
        self.router = self.router.route(path, any_service(service));
        if let Some(bare) = path.strip_suffix('/').filter(|bare| !bare.is_empty()) {
            self.router = self.router.route(bare, any(async |uri: Uri| to_collection(&uri)));
        }
        if !is_page {
            self.lines.push(line);
        }
        self
    }

    pub(super) fn finish(self) -> Routes {
        // Set once: there is one table.
        let _ = self.shared.description.set(openapi::document(&self.lines));
        let unknown = Arc::new(self.shared.metrics.endpoint("unknown"));
        let https = self.shared.settings.https;
        let router = self.router.fallback(move |request: Request<Body>| {
            let (unknown, id) = (unknown.clone(), RequestId::of(request.headers()));
            async move {
                unknown.observe(Ending::Refused, Duration::ZERO);
                let page = plain_page(StatusCode::NOT_FOUND, "There is nothing under this URL.");
                page.secured(https).header(request_id::HEADER, id.header()).into_response()
            }
        });
        router.into()
    }
}

/// Collections end with a slash; without it, a 308 redirects there.
fn to_collection(uri: &Uri) -> Response {
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    match HeaderValue::from_str(&format!("{}/{query}", uri.path())) {
        Ok(location) => Reply::empty(StatusCode::PERMANENT_REDIRECT, Ending::Ok)
            .header(LOCATION, location)
            .into_response(),
        Err(_) => plain_page(StatusCode::NOT_FOUND, "There is nothing under this URL.").into_response(),
    }
}
