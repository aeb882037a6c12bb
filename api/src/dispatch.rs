//! Finds the line of the route table that a request is for.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::response::Response;
use futures::future::BoxFuture;
use http::{Method, Request};
use tessera_node::in_place;
use tower::ServiceExt as _;

use crate::call::{Route, serve};

/// The web API, ready to answer. Clones are cheap.
#[derive(Clone)]
pub struct Routes(Arc<Known>);

struct Known {
    /// In the order of [`place_of`]. The router costs a login a twentieth of its time, and a path without a pattern needs none.
    plain: Vec<Arc<Route>>,
    /// Knows all routes, and what to say to other paths.
    router: Router,
}

impl std::fmt::Debug for Routes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Routes")
    }
}

impl From<Router> for Routes {
    fn from(router: Router) -> Self {
        Self::new(Vec::new(), router)
    }
}

impl Routes {
    pub(crate) fn new(mut routes: Vec<Arc<Route>>, router: Router) -> Self {
        routes.retain(|route| !route.endpoint.has_pattern);
        routes.sort_by_key(|route| place_of(route.endpoint.metrics.path));
        Self(Arc::new(Known { plain: routes, router }))
    }

    /// Answers a request that came over a connection with this other end.
    #[must_use]
    pub fn answer(&self, peer: SocketAddr, mut request: Request<Body>) -> BoxFuture<'static, Response> {
        if let Some(route) = self.plain(&request) {
            return in_place(|| serve(route.clone(), peer.ip(), request));
        }
        request.extensions_mut().insert(ConnectInfo(peer));
        let reply = self.0.router.clone().oneshot(request);
        Box::pin(async {
            let Ok(reply) = reply.await;
            reply
        })
    }

    fn plain(&self, request: &Request<Body>) -> Option<&Arc<Route>> {
        // The router turns the body of its reply into a length.
        if request.method() == Method::HEAD {
            return None;
        }
        let (routes, wanted) = (&self.0.plain, place_of(request.uri().path()));
        routes.get(routes.binary_search_by(|route| place_of(route.endpoint.metrics.path).cmp(&wanted)).ok()?)
    }
}

/// Lengths are compared faster than texts.
const fn place_of(path: &str) -> (usize, &str) {
    (path.len(), path)
}

/// Serves a request that the router has found the route for.
pub(crate) async fn routed(route: Arc<Route>, request: Request<Body>) -> Response {
    let peer = request.extensions().get::<ConnectInfo<SocketAddr>>();
    serve(route, peer.map_or(Ipv4Addr::UNSPECIFIED.into(), |peer| peer.ip()), request).await
}
