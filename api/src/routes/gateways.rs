//! The routes for gateways and their plug-ins.

use tessera_core::policy::catalogue::access::{READ, WRITE};

use super::{DECIDED, Table, to};
use crate::admin::getsession;
use crate::desk;
use crate::endpoint::Access::Open;
use crate::endpoint::Methods::{Any, Get, Post};
use crate::privacyidea::{check, offline, service};
use crate::system::gateway;

/// Who may ask by RADIUS.
pub(super) fn radius(table: Table) -> Table {
    table
        .add("/system/getRadiusClients", Any, to(&READ), gateway::list, &gateway::LIST)
        .add("/system/setRadiusClient", Post, to(&WRITE), gateway::set, &gateway::SET)
        .add("/system/delRadiusClient", Post, to(&WRITE), gateway::remove, &gateway::REMOVE)
        .add("/system/testRadiusClient", Post, to(&WRITE), gateway::test, &gateway::TEST)
        .add_page("/manage/radius", Any, DECIDED, desk::gateways::gateways)
}

/// For clients made for other servers; `http.compatibility` switches them on.
pub(super) fn plugins(table: Table) -> Table {
    table
        .add("/admin/getsession", Any, Open, getsession::getsession, &getsession::GETSESSION)
        .add("/privacyidea/validate/check", Any, Open, check::check, &check::CHECK)
        .add("/privacyidea/validate/radiuscheck", Any, Open, check::radiuscheck, &check::RADIUSCHECK)
        .add("/privacyidea/validate/initialize", Any, Open, check::initialize, &check::INITIALIZE)
        .add("/privacyidea/validate/polltransaction", Get, Open, check::poll, &check::POLL)
        .add("/privacyidea/validate/offlinerefill", Post, Open, offline::refill, &offline::REFILL)
        .add("/privacyidea/auth", Post, Open, service::auth, &service::AUTH)
        .add("/privacyidea/validate/triggerchallenge", Post, DECIDED, service::trigger, &service::TRIGGER)
        .add_listing("/privacyidea/token/", Get, DECIDED, service::list, &service::LIST)
        .add("/privacyidea/token/init", Post, DECIDED, service::init, &service::INIT)
}
