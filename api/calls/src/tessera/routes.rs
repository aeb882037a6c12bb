//! The routes of Tessera's own API.

use tessera_api_http::endpoint::Access::Open;
use tessera_api_http::endpoint::{needs_local, requires_action};
use tessera_api_http::router::RouteTable;
use tessera_api_http::routes;
use tessera_core::policy::catalogue::{access, cluster};

use super::admins::{self, api_keys};
use super::cluster::{backup, join_token, remove, setup, snapshot, status, transfer_leader};
use super::{consistency, doctor};

pub(crate) fn routes(table: RouteTable) -> RouteTable {
    let table = admins(cluster(table));
    routes! { table;
        Any "/system/doctor", requires_action(&access::READ) => doctor::{doctor, DOCTOR};
    }
}

fn admins(table: RouteTable) -> RouteTable {
    routes! { table;
        Get "/admins/list", requires_action(&access::READ) => admins::{list, LIST};
        Post "/admins/add", requires_action(&access::WRITE) => admins::{add, ADD};
        Post "/admins/password", requires_action(&access::WRITE) => admins::{set_password, SET_PASSWORD};
        Post "/admins/remove", requires_action(&access::WRITE) => admins::{remove, REMOVE};
        Get "/admins/keys", requires_action(&access::READ) => api_keys::{list, LIST};
        Post "/admins/keys/create", requires_action(&access::WRITE) => api_keys::{create, CREATE};
        Post "/admins/keys/revoke", requires_action(&access::WRITE) => api_keys::{revoke, REVOKE};
        // This route is deliberately outside `/cluster`, so that no API key scope grants access to it.
        Post "/admins/setup-token", requires_action(&access::WRITE) => setup::{token, TOKEN};
    }
}

fn cluster(table: RouteTable) -> RouteTable {
    routes! { table;
        Get "/cluster/status", needs_local(&cluster::READ) => status::{status, STATUS};
        Post "/cluster/token", requires_action(&cluster::MEMBERS) => join_token::{token, ISSUE_JOIN_TOKEN};
        Get "/cluster/setup", Open => setup::{info, INFO};
        Post "/cluster/setup/redeem", Open => setup::{redeem, REDEEM};
        Post "/cluster/remove", requires_action(&cluster::MEMBERS) => remove::{remove, REMOVE};
        Post "/cluster/leave", requires_action(&cluster::MEMBERS) => remove::{leave, LEAVE};
        Post "/cluster/transfer", requires_action(&cluster::MEMBERS) => transfer_leader::{transfer, TRANSFER};
        Post "/cluster/snapshot", requires_action(&cluster::MAINTENANCE) => snapshot::{snapshot, SNAPSHOT};
        Get "/cluster/states", needs_local(&cluster::READ) => consistency::{get_state_digests, STATES};
        Post "/cluster/compare", requires_action(&cluster::MAINTENANCE) => consistency::{compare, COMPARE};
        Get "/cluster/history", needs_local(&cluster::READ) => consistency::{history, HISTORY};
        Post "/cluster/history/sign", requires_action(&cluster::READ) => consistency::{sign_audit_log, SIGN};
        Post "/cluster/backup", requires_action(&cluster::BACKUP) => backup::{backup, BACKUP};
        Post "/cluster/backup/verified", requires_action(&cluster::BACKUP) => backup::{mark_verified, MARK_VERIFIED_DOC};
        Get "/cluster/keys", requires_action(&cluster::READ) => super::cluster::keys::{status, STATUS};
        Post "/cluster/keys/rotate", requires_action(&cluster::KEYS) => super::cluster::keys::{rotate, ROTATE};
    }
}
