//! API endpoints: the LinOTP API, the privacyIDEA API and Tessera's own.
//!
//! Handlers parse parameters, run a request on the node and render the result; they contain no business logic.
//! Each API lists its endpoints in its `routes` module.

mod linotp;
mod privacyidea;
mod tessera;

use tessera_api_http::router::RouteTable;

pub use self::tessera::doctor::DoctorReport;

/// Adds the endpoints of all three APIs.
pub fn routes(table: RouteTable) -> RouteTable {
    tessera::routes::routes(privacyidea::routes::routes(linotp::routes::routes(table)))
}
