//! The ways into a Tessera node: LinOTP's web API, RADIUS, administrators' sessions, health, metrics.
//!
//! This crate translates. It reads parameters, identifies the caller, lets the node run the request, and renders the result; it
//! decides nothing about tokens or users, keeps no state of its own and sends no request to another node. All of LinOTP's
//! peculiarities live in [`params`], [`reply`] and [`error`], so handlers need not know them.
//!
//! Start reading at `routes`, which has one line per endpoint, then `call`, which every request passes through. Handler files
//! follow the URLs: `/admin/init` is `admin/init.rs`.

mod admin;
mod admins;
mod api_v2;
mod audit;
mod auth;
mod call;
mod cluster;
mod consistency;
mod crowd;
mod describe;
mod desk;
mod dispatch;
mod doctor;
mod endpoint;
pub mod error;
mod gettoken;
mod guard;
mod health;
mod limits;
mod maintenance;
mod manage;
mod metrics;
mod monitoring;
mod openapi;
pub mod params;
mod patience;
mod portal;
mod privacyidea;
pub mod proxy_protocol;
mod radius;
pub mod reply;
mod reporting;
mod request_id;
mod routes;
mod server;
mod settings;
mod system;
mod token_rows;
mod tools;
mod ttype;
mod uploads;
mod users;
mod userservice;
mod validate;

use std::sync::{Arc, OnceLock};
use std::time::Instant;

use tokio::sync::Semaphore;

pub use auth::client::{InvalidNetwork, Network};
pub use call::FILE_BYTES_MAX;
pub use dispatch::Routes;
pub use limits::Limits;
pub use radius::Radius;
pub use server::{Pem, Serving, Tls, TlsError, serve, serve_behind};
pub use settings::{ApiSettings, BODY_BYTES_MAX};
use uploads::{Uploads, memory_max};

/// Concurrent imports of token files on a node. The contents of a file with half a million tokens take some 150 MB.
const IMPORTS_MAX: usize = 2;
/// With less memory than this, only one import runs at a time.
const MEMORY_FOR_IMPORTS: usize = 2 * 1024 * 1024 * 1024;

/// The parts of the web API.
#[derive(Debug)]
pub struct Api {
    /// The node that runs the requests.
    pub node: tessera_node::Node,
    /// How the API behaves.
    pub settings: ApiSettings,
}

/// The web API as a service. Serve its connections with [`serve`], which tells it the client's address.
///
/// # Errors
/// If two metrics have the same name, which a test rules out.
pub fn router(api: Api) -> Result<Routes, prometheus::Error> {
    services(api).map(|(router, _)| router)
}

/// As [`router`], with the RADIUS server beside it.
///
/// # Errors
/// As [`router`].
pub fn services(api: Api) -> Result<(Routes, Radius), prometheus::Error> {
    let memory = memory_max();
    let imports = if memory < MEMORY_FOR_IMPORTS { 1 } else { IMPORTS_MAX };
    let shared = call::Shared {
        node: api.node,
        refusals: limits::Refusals::new(api.settings.limits.clone()),
        writes: limits::writes::Writes::new(api.settings.limits.clone()),
        watch: auth::watch::Watch::new(api.settings.membership_age),
        settings: api.settings,
        metrics: metrics::Metrics::new()?,
        started: Instant::now(),
        uploads: Uploads::new(memory),
        imports: Arc::new(Semaphore::new(imports)),
        pulse: desk::Pulse::default(),
        doctor: desk::doctor::DoctorCache::default(),
        description: OnceLock::new(),
    };
    let shared = Arc::new(shared);
    Ok((routes::routes(&shared), Radius::new(shared)))
}
