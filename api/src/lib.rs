//! Assembles a node's front ends: the API, the web UI, RADIUS, health checks and metrics.
//!
//! | crate | contents |
//! |---|---|
//! | `api/http` | server, request pipeline, parameters, replies, sessions, limits |
//! | `api/ops` | operations that `calls` and `web` share |
//! | `api/calls` | API endpoints |
//! | `api/web` | the admin UI and the self-service portal |
//! | `api/radius` | the RADIUS server |

mod health;
mod metrics;
mod openapi;
mod routes;

use std::sync::Arc;

use tessera_api_http::state::SharedState;

pub use tessera_api_calls::doctor_report;
pub use tessera_api_http::client_address::{InvalidNetwork, Network};
pub use tessera_api_http::dispatch::Routes;
pub use tessera_api_http::rate_limit::Limits;
pub use tessera_api_http::server::{Pem, ServerState, Tls, TlsError, serve};
pub use tessera_api_http::settings::{ApiSettings, BODY_BYTES_MAX};
pub use tessera_api_radius::Radius;

/// The inputs for building the HTTP API.
#[derive(Debug)]
pub struct Api {
    /// The node that runs the requests.
    pub node: tessera_node::Node,
    pub settings: ApiSettings,
}

/// Builds the HTTP API and the RADIUS server. Run the API with [`serve`], which supplies the client's address.
///
/// # Errors
/// Fails if two metrics have the same name. A test ensures that the names are unique.
pub fn services(api: Api) -> Result<(Routes, Radius), prometheus::Error> {
    let shared = Arc::new(SharedState::new(api.node, api.settings, tessera_api_web::ERROR_PAGES)?);
    Ok((routes::routes(&shared), Radius::new(shared)))
}
