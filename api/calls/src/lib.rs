//! API endpoints: the LinOTP API, the privacyIDEA API and Tessera's own.
//!
//! A handler parses parameters, runs a request on the node and renders the result; it decides nothing about tokens or
//! users. Each API lists its endpoints in its `routes` module.

mod linotp;
mod privacyidea;
mod tessera;

use tessera_api_http::router::RouteTable;

/// Adds the endpoints of all three APIs.
pub fn routes(table: RouteTable) -> RouteTable {
    tessera::routes::routes(privacyidea::routes::routes(linotp::routes::routes(table)))
}
