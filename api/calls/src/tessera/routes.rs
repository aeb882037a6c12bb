//! The routes of Tessera's own API.

use tessera_api_http::endpoint::{Methods, local, to};
use tessera_api_http::router::RouteTable;
use tessera_core::policy::catalogue::{access, cluster};

use super::admins::{self, keys};
use super::cluster::{backup, remove, snapshot, status, token, transfer};
use super::{consistency, doctor};

pub(crate) fn routes(table: RouteTable) -> RouteTable {
    admins(cluster(table)).add_listing(
        "/system/doctor",
        Methods::Any,
        to(&access::READ),
        doctor::doctor,
        &doctor::DOCTOR,
    )
}

fn admins(table: RouteTable) -> RouteTable {
    use Methods::{Get, Post};

    table
        .add("/admins/list", Get, to(&access::READ), admins::list, &admins::LIST)
        .add("/admins/add", Post, to(&access::WRITE), admins::add, &admins::ADD)
        .add("/admins/password", Post, to(&access::WRITE), admins::set_password, &admins::SET_PASSWORD)
        .add("/admins/remove", Post, to(&access::WRITE), admins::remove, &admins::REMOVE)
        .add("/admins/keys", Get, to(&access::READ), keys::list, &keys::LIST)
        .add("/admins/keys/create", Post, to(&access::WRITE), keys::create, &keys::CREATE)
        .add("/admins/keys/revoke", Post, to(&access::WRITE), keys::revoke, &keys::REVOKE)
}

fn cluster(table: RouteTable) -> RouteTable {
    use Methods::{Get, Post};

    table
        .add("/cluster/status", Get, local(&cluster::READ), status::status, &status::STATUS)
        .add("/cluster/token", Post, to(&cluster::MEMBERS), token::token, &token::TOKEN)
        .add("/cluster/remove", Post, to(&cluster::MEMBERS), remove::remove, &remove::REMOVE)
        .add("/cluster/leave", Post, to(&cluster::MEMBERS), remove::leave, &remove::LEAVE)
        .add("/cluster/transfer", Post, to(&cluster::MEMBERS), transfer::transfer, &transfer::TRANSFER)
        .add("/cluster/snapshot", Post, to(&cluster::MAINTENANCE), snapshot::snapshot, &snapshot::SNAPSHOT)
        .add("/cluster/states", Get, local(&cluster::READ), consistency::states, &consistency::STATES)
        .add("/cluster/compare", Post, to(&cluster::MAINTENANCE), consistency::compare, &consistency::COMPARE)
        .add("/cluster/history", Get, local(&cluster::READ), consistency::history, &consistency::HISTORY)
        .add("/cluster/history/sign", Post, to(&cluster::READ), consistency::sign, &consistency::SIGN)
        .add("/cluster/backup", Post, to(&cluster::BACKUP), backup::backup, &backup::BACKUP)
        .add(
            "/cluster/keys",
            Get,
            to(&cluster::READ),
            super::cluster::keys::status,
            &super::cluster::keys::STATUS,
        )
        .add(
            "/cluster/keys/rotate",
            Post,
            to(&cluster::KEYS),
            super::cluster::keys::rotate,
            &super::cluster::keys::ROTATE,
        )
}
