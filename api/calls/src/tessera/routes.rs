//! The routes of Tessera's own API.

use tessera_api_http::endpoint::{Methods, needs, needs_local};
use tessera_api_http::router::RouteTable;
use tessera_core::policy::catalogue::{access, cluster};

use super::admins::{self, keys};
use super::cluster::{backup, remove, snapshot, status, token, transfer};
use super::{consistency, doctor};

pub(crate) fn routes(table: RouteTable) -> RouteTable {
    admins(cluster(table)).add_listing(
        "/system/doctor",
        Methods::Any,
        needs(&access::READ),
        doctor::doctor,
        &doctor::DOCTOR,
    )
}

fn admins(table: RouteTable) -> RouteTable {
    use Methods::{Get, Post};

    table
        .add("/admins/list", Get, needs(&access::READ), admins::list, &admins::LIST)
        .add("/admins/add", Post, needs(&access::WRITE), admins::add, &admins::ADD)
        .add("/admins/password", Post, needs(&access::WRITE), admins::set_password, &admins::SET_PASSWORD)
        .add("/admins/remove", Post, needs(&access::WRITE), admins::remove, &admins::REMOVE)
        .add("/admins/keys", Get, needs(&access::READ), keys::list, &keys::LIST)
        .add("/admins/keys/create", Post, needs(&access::WRITE), keys::create, &keys::CREATE)
        .add("/admins/keys/revoke", Post, needs(&access::WRITE), keys::revoke, &keys::REVOKE)
}

fn cluster(table: RouteTable) -> RouteTable {
    use Methods::{Get, Post};

    table
        .add("/cluster/status", Get, needs_local(&cluster::READ), status::status, &status::STATUS)
        .add("/cluster/token", Post, needs(&cluster::MEMBERS), token::token, &token::TOKEN)
        .add("/cluster/remove", Post, needs(&cluster::MEMBERS), remove::remove, &remove::REMOVE)
        .add("/cluster/leave", Post, needs(&cluster::MEMBERS), remove::leave, &remove::LEAVE)
        .add("/cluster/transfer", Post, needs(&cluster::MEMBERS), transfer::transfer, &transfer::TRANSFER)
        .add("/cluster/snapshot", Post, needs(&cluster::MAINTENANCE), snapshot::snapshot, &snapshot::SNAPSHOT)
        .add("/cluster/states", Get, needs_local(&cluster::READ), consistency::states, &consistency::STATES)
        .add(
            "/cluster/compare",
            Post,
            needs(&cluster::MAINTENANCE),
            consistency::compare,
            &consistency::COMPARE,
        )
        .add(
            "/cluster/history",
            Get,
            needs_local(&cluster::READ),
            consistency::history,
            &consistency::HISTORY,
        )
        .add("/cluster/history/sign", Post, needs(&cluster::READ), consistency::sign, &consistency::SIGN)
        .add("/cluster/backup", Post, needs(&cluster::BACKUP), backup::backup, &backup::BACKUP)
        .add(
            "/cluster/keys",
            Get,
            needs(&cluster::READ),
            super::cluster::keys::status,
            &super::cluster::keys::STATUS,
        )
        .add(
            "/cluster/keys/rotate",
            Post,
            needs(&cluster::KEYS),
            super::cluster::keys::rotate,
            &super::cluster::keys::ROTATE,
        )
}
