//! The routes of the privacyIDEA API.

use tessera_api_http::endpoint::ADMIN_CHECKED_IN_HANDLER;
use tessera_api_http::endpoint::Access::Open;
use tessera_api_http::router::RouteTable;
use tessera_api_http::routes;

use super::{check, offline, service_account};

/// Adds the routes, which are enabled by `http.compatibility`.
pub(crate) fn routes(table: RouteTable) -> RouteTable {
    routes! { table;
        Any "/privacyidea/validate/check", Open => check::{check, CHECK};
        Any "/privacyidea/validate/radiuscheck", Open => check::{radiuscheck, RADIUSCHECK};
        Any "/privacyidea/validate/initialize", Open => check::{initialize, INITIALIZE};
        Get "/privacyidea/validate/polltransaction", Open => check::{poll, POLL};
        Post "/privacyidea/validate/offlinerefill", Open => offline::{refill, REFILL};
        Post "/privacyidea/auth", Open => service_account::{auth, AUTH};
        AnyAsPost "/privacyidea/validate/triggerchallenge", ADMIN_CHECKED_IN_HANDLER => service_account::{trigger, TRIGGER};
        Get "/privacyidea/token/", ADMIN_CHECKED_IN_HANDLER => service_account::{list, LIST};
        Post "/privacyidea/token/init", ADMIN_CHECKED_IN_HANDLER => service_account::{init, INIT};
    }
}
