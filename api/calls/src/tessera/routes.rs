//! The routes of Tessera's own API.

use tessera_api_http::endpoint::Access::Open;
use tessera_api_http::endpoint::{needs, needs_local};
use tessera_api_http::router::RouteTable;
use tessera_api_http::routes;
use tessera_core::policy::catalogue::{access, cluster};

use super::admins::{self, api_keys};
use super::cluster::{backup, join_token, remove, setup, snapshot, status, transfer_leader};
use super::{consistency, doctor};

pub(crate) fn routes(table: RouteTable) -> RouteTable {
    let table = admins(cluster(table));
    routes! { table;
        Any "/system/doctor", needs(&access::READ) => doctor::{doctor, DOCTOR};
    }
}

fn admins(table: RouteTable) -> RouteTable {
    routes! { table;
        Get "/admins/list", needs(&access::READ) => admins::{list, LIST};
        Post "/admins/add", needs(&access::WRITE) => admins::{add, ADD};
        Post "/admins/password", needs(&access::WRITE) => admins::{set_password, SET_PASSWORD};
        Post "/admins/remove", needs(&access::WRITE) => admins::{remove, REMOVE};
        Get "/admins/keys", needs(&access::READ) => api_keys::{list, LIST};
        Post "/admins/keys/create", needs(&access::WRITE) => api_keys::{create, CREATE};
        Post "/admins/keys/revoke", needs(&access::WRITE) => api_keys::{revoke, REVOKE};
        // Not under /cluster, so that no API key covers it.
        Post "/admins/setup-token", needs(&access::WRITE) => setup::{token, TOKEN};
    }
}

fn cluster(table: RouteTable) -> RouteTable {
    routes! { table;
        Get "/cluster/status", needs_local(&cluster::READ) => status::{status, STATUS};
        Post "/cluster/token", needs(&cluster::MEMBERS) => join_token::{token, TOKEN};
        Get "/cluster/setup", Open => setup::{info, INFO};
        Post "/cluster/setup/redeem", Open => setup::{redeem, REDEEM};
        Post "/cluster/remove", needs(&cluster::MEMBERS) => remove::{remove, REMOVE};
        Post "/cluster/leave", needs(&cluster::MEMBERS) => remove::{leave, LEAVE};
        Post "/cluster/transfer", needs(&cluster::MEMBERS) => transfer_leader::{transfer, TRANSFER};
        Post "/cluster/snapshot", needs(&cluster::MAINTENANCE) => snapshot::{snapshot, SNAPSHOT};
        Get "/cluster/states", needs_local(&cluster::READ) => consistency::{states, STATES};
        Post "/cluster/compare", needs(&cluster::MAINTENANCE) => consistency::{compare, COMPARE};
        Get "/cluster/history", needs_local(&cluster::READ) => consistency::{history, HISTORY};
        Post "/cluster/history/sign", needs(&cluster::READ) => consistency::{sign, SIGN};
        Post "/cluster/backup", needs(&cluster::BACKUP) => backup::{backup, BACKUP};
        Post "/cluster/backup/verified", needs(&cluster::BACKUP) => backup::{verified, VERIFIED};
        Get "/cluster/keys", needs(&cluster::READ) => super::cluster::keys::{status, STATUS};
        Post "/cluster/keys/rotate", needs(&cluster::KEYS) => super::cluster::keys::{rotate, ROTATE};
    }
}
