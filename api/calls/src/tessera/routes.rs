//! The routes of Tessera's own API.

use tessera_api_http::endpoint::Access::Open;
use tessera_api_http::endpoint::{ADMIN_CHECKED_IN_HANDLER, requires_action, requires_action_local};
use tessera_api_http::router::RouteTable;
use tessera_api_http::routes;
use tessera_core::policy::catalogue::{access, cluster};

use super::admins::{self, api_keys, roles};
use super::blocked_sources;
use super::cluster::{backup, join_token, remove, setup, snapshot, status, transfer_leader};
use super::config;
use super::group_list;
use super::impact;
use super::migration::{self, progress, users as migrated_users};
use super::{
    consistency, doctor, invitations, leavers, login_stats, lost_rights, self_enrollment, sinks, undo,
    user_status,
};

pub(crate) fn routes(table: RouteTable) -> RouteTable {
    let table = add_rollout_routes(add_admin_routes(add_cluster_routes(add_migration_routes(table))));
    routes! { table;
        Any "/system/doctor", requires_action(&access::READ) => doctor::{doctor, DOCTOR};
        Get "/system/config/history", requires_action(&access::READ) => config::{history, HISTORY};
        Get "/system/config/diff", requires_action(&access::READ) => config::{diff, DIFF};
        Post "/system/config/rollback", requires_action(&access::WRITE) => config::{rollback, ROLLBACK};
        Get "/system/config/export", requires_action(&access::READ) => config::{export, EXPORT};
        Post "/system/config/apply", requires_action(&access::WRITE) => config::{apply, APPLY};
        Get "/system/getSelfEnrollment", requires_action(&access::READ) => self_enrollment::{get, GET};
        Post "/system/setSelfEnrollment", requires_action(&access::WRITE) => self_enrollment::{set, SET};
        Get "/system/getSinks", requires_action(&access::READ) => sinks::{list, LIST};
        Post "/system/setSink", requires_action(&access::WRITE) => sinks::{set, SET};
        Post "/system/delSink", requires_action(&access::WRITE) => sinks::{remove, REMOVE};
        Post "/system/testSink", requires_action(&access::WRITE) => sinks::{send_test, TEST};
        Get "/system/getBlockedSources", requires_action(&access::READ) => blocked_sources::{list, LIST};
        Post "/system/unblockSource", requires_action(&access::WRITE) => blocked_sources::{unblock, UNBLOCK};
        Get "/admin/undo/list", ADMIN_CHECKED_IN_HANDLER => undo::{list, LIST};
        Post "/admin/undo/restore", ADMIN_CHECKED_IN_HANDLER => undo::{restore, RESTORE};
        Post "/admin/purge", ADMIN_CHECKED_IN_HANDLER => undo::{purge, PURGE};
        Get "/admin/loginstats", ADMIN_CHECKED_IN_HANDLER => login_stats::{show, SHOW};
    }
}

fn add_rollout_routes(table: RouteTable) -> RouteTable {
    routes! { table;
        Get "/admin/grouplist", ADMIN_CHECKED_IN_HANDLER => group_list::{list, LIST};
        Get "/admin/userstatus", ADMIN_CHECKED_IN_HANDLER => user_status::{list, LIST};
        Get "/admin/invitations/list", ADMIN_CHECKED_IN_HANDLER => invitations::{list, LIST};
        Get "/admin/invitations/show", ADMIN_CHECKED_IN_HANDLER => invitations::{show, SHOW};
        Post "/admin/invitations/start", ADMIN_CHECKED_IN_HANDLER => invitations::{start, START};
        Post "/admin/invitations/remind", ADMIN_CHECKED_IN_HANDLER => invitations::{remind, REMIND};
        Post "/admin/invitations/cancel", ADMIN_CHECKED_IN_HANDLER => invitations::{cancel, CANCEL};
        Get "/system/leavers/status", requires_action(&access::READ) => leavers::{status, STATUS};
        Get "/system/leavers/plan", requires_action(&access::READ) => leavers::{plan, PLAN};
        Post "/system/leavers/run", requires_action(&access::WRITE) => leavers::{run, RUN};
    }
}

fn add_admin_routes(table: RouteTable) -> RouteTable {
    routes! { table;
        Get "/admins/list", requires_action(&access::READ) => admins::{list, LIST};
        Post "/admins/add", requires_action(&access::WRITE) => admins::{add, ADD};
        Post "/admins/password", requires_action(&access::WRITE) => admins::{set_password, SET_PASSWORD};
        Post "/admins/remove", requires_action(&access::WRITE) => admins::{remove, REMOVE};
        Get "/admins/roles", requires_action(&access::READ) => roles::{list, LIST};
        Post "/admins/roles/add", requires_action(&access::WRITE) => admins::{add, ADD};
        Post "/admins/roles/set", requires_action(&access::WRITE) => roles::{set, SET};
        Post "/admins/roles/remove", requires_action(&access::WRITE) => roles::{remove, REMOVE};
        Post "/system/previewImpact", requires_action(&access::WRITE) => impact::{preview, PREVIEW};
        Post "/system/previewLostRights", requires_action(&access::WRITE) => lost_rights::{preview, PREVIEW};
        Get "/admins/keys", requires_action(&access::READ) => api_keys::{list, LIST};
        Post "/admins/keys/create", requires_action(&access::WRITE) => api_keys::{create, CREATE};
        Post "/admins/keys/revoke", requires_action(&access::WRITE) => api_keys::{revoke, REVOKE};
        // This route is deliberately outside `/cluster`, so that no API key scope grants access to it.
        Post "/admins/setup-token", requires_action(&access::WRITE) => setup::{token, TOKEN};
    }
}

fn add_migration_routes(table: RouteTable) -> RouteTable {
    routes! { table;
        Post "/migration/tokens", requires_action(&access::WRITE) => migration::{tokens, TOKENS};
        Post "/migration/compare", requires_action(&access::WRITE) => migration::{compare, COMPARE};
        Post "/migration/users", requires_action(&access::WRITE) => migrated_users::{users, USERS};
        Post "/migration/admins", requires_action(&access::WRITE) => migration::{admins, ADMINS};
        Post "/migration/policies", requires_action(&access::WRITE) => migration::{policies, POLICIES};
        Post "/migration/audit", requires_action(&access::WRITE) => migration::{audit, AUDIT};
        Get "/migration/status", requires_action(&access::WRITE) => progress::{status, STATUS};
        Get "/migration/changes", requires_action(&access::WRITE) => progress::{changes, CHANGES};
    }
}

fn add_cluster_routes(table: RouteTable) -> RouteTable {
    routes! { table;
        Get "/cluster/status", requires_action_local(&cluster::READ) => status::{status, STATUS};
        Post "/cluster/token", requires_action(&cluster::MEMBERS) => join_token::{token, ISSUE_JOIN_TOKEN};
        Get "/cluster/setup", Open => setup::{info, INFO};
        Post "/cluster/setup/redeem", Open => setup::{redeem, REDEEM};
        Post "/cluster/remove", requires_action(&cluster::MEMBERS) => remove::{remove, REMOVE};
        Post "/cluster/leave", requires_action(&cluster::MEMBERS) => remove::{leave, LEAVE};
        Post "/cluster/transfer", requires_action(&cluster::MEMBERS) => transfer_leader::{transfer, TRANSFER};
        Post "/cluster/snapshot", requires_action(&cluster::MAINTENANCE) => snapshot::{snapshot, SNAPSHOT};
        Get "/cluster/states", requires_action_local(&cluster::READ) => consistency::{get_state_digests, STATES};
        Post "/cluster/compare", requires_action(&cluster::MAINTENANCE) => consistency::{compare, COMPARE};
        Get "/cluster/history", requires_action_local(&cluster::READ) => consistency::{check_audit_log, CHECK_AUDIT_LOG};
        Post "/cluster/history/sign", requires_action(&cluster::READ) => consistency::{sign_audit_log, SIGN};
        Post "/cluster/backup", requires_action(&cluster::BACKUP) => backup::{backup, BACKUP};
        Post "/cluster/backup/verified", requires_action(&cluster::BACKUP) => backup::{mark_verified, MARK_VERIFIED_DOC};
        Get "/cluster/keys", requires_action(&cluster::READ) => super::cluster::keys::{status, STATUS};
        Post "/cluster/keys/rotate", requires_action(&cluster::KEYS) => super::cluster::keys::{rotate, ROTATE};
    }
}
