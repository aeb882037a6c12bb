//! The routes for gateways and their plug-ins.

use tessera_core::policy::catalogue::access::{READ, WRITE};

use super::{DECIDED, Table, to};
use crate::desk;
use crate::endpoint::Methods::{Any, Post};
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
