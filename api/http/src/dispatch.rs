//! Passes a request to the router, together with the address it came from.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::response::Response;
use futures::FutureExt as _;
use http::Request;
use tower::ServiceExt as _;

use crate::pipeline::{Route, serve};
use crate::state::SharedState;

/// The assembled router. Cheap to clone.
#[derive(Clone)]
pub struct Routes {
    pub(crate) router: Router,
    /// Absent for a router without a node.
    pub(crate) shared: Option<Arc<SharedState>>,
}

impl From<Router> for Routes {
    fn from(router: Router) -> Self {
        Self { router, shared: None }
    }
}

impl Routes {
    pub fn handle(
        &self,
        peer: SocketAddr,
        mut request: Request<Body>,
    ) -> impl Future<Output = Response> + Unpin + use<> {
        request.extensions_mut().insert(ConnectInfo(peer));
        self.router.clone().oneshot(request).map(|Ok(reply)| reply)
    }
}

pub(crate) async fn serve_route(route: Arc<Route>, request: Request<Body>) -> Response {
    let peer = request.extensions().get::<ConnectInfo<SocketAddr>>();
    serve(route, peer.map_or(Ipv4Addr::UNSPECIFIED.into(), |peer| peer.ip()), request).await
}
