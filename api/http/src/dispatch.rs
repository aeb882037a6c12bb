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

/// The assembled router. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Routes(Router);

impl From<Router> for Routes {
    fn from(router: Router) -> Self {
        Self(router)
    }
}

impl Routes {
    pub fn handle(
        &self,
        peer: SocketAddr,
        mut request: Request<Body>,
    ) -> impl Future<Output = Response> + use<> {
        request.extensions_mut().insert(ConnectInfo(peer));
        self.0.clone().oneshot(request).map(|Ok(reply)| reply)
    }
}

pub(crate) async fn serve_route(route: Arc<Route>, request: Request<Body>) -> Response {
    let peer = request.extensions().get::<ConnectInfo<SocketAddr>>();
    serve(route, peer.map_or(Ipv4Addr::UNSPECIFIED.into(), |peer| peer.ip()), request).await
}
