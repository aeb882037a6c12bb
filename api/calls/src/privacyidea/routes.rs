//! The routes of the privacyIDEA API.

use tessera_api_http::endpoint::Access::Open;
use tessera_api_http::endpoint::IN_HANDLER;
use tessera_api_http::endpoint::Methods::{Any, Get, Post};
use tessera_api_http::router::RouteTable;

use super::{check, offline, service};

/// Adds the routes, which are enabled by `http.compatibility`.
pub(crate) fn routes(table: RouteTable) -> RouteTable {
    table
        .add("/privacyidea/validate/check", Any, Open, check::check, &check::CHECK)
        .add("/privacyidea/validate/radiuscheck", Any, Open, check::radiuscheck, &check::RADIUSCHECK)
        .add("/privacyidea/validate/initialize", Any, Open, check::initialize, &check::INITIALIZE)
        .add("/privacyidea/validate/polltransaction", Get, Open, check::poll, &check::POLL)
        .add("/privacyidea/validate/offlinerefill", Post, Open, offline::refill, &offline::REFILL)
        .add("/privacyidea/auth", Post, Open, service::auth, &service::AUTH)
        .add("/privacyidea/validate/triggerchallenge", Post, IN_HANDLER, service::trigger, &service::TRIGGER)
        .add_listing("/privacyidea/token/", Get, IN_HANDLER, service::list, &service::LIST)
        .add("/privacyidea/token/init", Post, IN_HANDLER, service::init, &service::INIT)
}
