//! The routes of Tessera's own API. An operation's path is beside its struct, in `tessera-proto`.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint::Access::Open;
use tessera_api_http::endpoint::{ADMIN_CHECKED_IN_HANDLER, Access, requires_action, requires_action_local};
use tessera_api_http::endpoint_doc::{Content, JsonObject, value, value_with_detail};
use tessera_api_http::error::Failure;
use tessera_api_http::router::RouteTable;
use tessera_api_http::routes;
use tessera_core::context::Request;
use tessera_core::policy::catalogue::{access, cluster};
use tessera_proto::{self as proto, Operation, Route};

use super::admins::{self, api_keys, roles};
use super::applications::{self, listing, signing_keys};
use super::cluster::{backup, keys, members, setup};
use super::migration::{self, users as migrated_users};
use super::{
    audit, block, blocked_sources, config, consistency, doctor, group_list, impact, invitations, leavers,
    login_stats, lost_rights, radius_clients, sinks, undo, user_status, why,
};

const READ: Access = requires_action(&access::READ);
const WRITE: Access = requires_action(&access::WRITE);
const BOOLEAN: &[Content] = &[value::<bool>()];

pub(crate) fn routes(table: RouteTable) -> RouteTable {
    let parts = [system, users, admins, migration, cluster, irregular];
    parts.into_iter().fold(table, |table, add| add(table))
}

/// Handles an operation whose reply comes from `core` as it is.
async fn run<O>(call: Call, operation: O) -> Result<<O as Operation>::Reply, Failure>
where
    O: Operation + Request<Reply = <O as Operation>::Reply>,
{
    call.run(operation).await
}

/// Handles an operation whose only reply is `true`.
async fn confirm<O: Operation<Reply = bool> + Request<Reply = ()>>(
    call: Call,
    operation: O,
) -> Result<bool, Failure> {
    call.run(operation).await.map(|()| true)
}

fn system(table: RouteTable) -> RouteTable {
    const DOCUMENT: &[Content] = &[value::<JsonObject>()];
    table
        .operation(READ, listing::list)
        .operation(WRITE, applications::set)
        .operation(WRITE, applications::remove)
        .operation(WRITE, applications::add_key)
        .operation(WRITE, applications::revoke_key)
        .operation(WRITE, applications::test_application)
        .operation(READ, signing_keys::list)
        .operation(WRITE, signing_keys::rotate)
        .operation(READ, radius_clients::list)
        .operation(WRITE, radius_clients::set)
        .operation_at(proto::RemoveRadiusClient::ROUTE, WRITE, BOOLEAN, radius_clients::remove)
        .operation(WRITE, radius_clients::test_radius_client)
        .operation(READ, doctor::doctor)
        .operation(READ, config::history)
        .operation(READ, config::diff)
        .operation(WRITE, config::rollback)
        .operation_at(proto::ExportConfig::ROUTE, READ, DOCUMENT, config::export)
        .operation(WRITE, config::apply)
        .operation(READ, run::<proto::GetSelfEnrollment>)
        .operation(WRITE, confirm::<proto::SetSelfEnrollment>)
        .operation(READ, sinks::list)
        .operation(WRITE, sinks::set)
        .operation(WRITE, confirm::<proto::RemoveSink>)
        .operation(WRITE, sinks::send_test)
        .operation(READ, blocked_sources::list)
        .operation(WRITE, blocked_sources::unblock)
        .operation(requires_action(&access::VIEW), audit::key)
        .operation(requires_action(&access::VIEW), audit::status)
        .operation(requires_action(&access::MIGRATE_RESOLVER), run::<proto::ReplaceResolver>)
}

fn users(table: RouteTable) -> RouteTable {
    const LIST_OR_CSV: &[Content] = &[value::<proto::UserStatusList>(), Content::Other("text/csv")];
    table
        .operation(ADMIN_CHECKED_IN_HANDLER, why::why)
        .operation(ADMIN_CHECKED_IN_HANDLER, block::block)
        .operation(ADMIN_CHECKED_IN_HANDLER, block::unblock)
        .operation(ADMIN_CHECKED_IN_HANDLER, block::end_sessions)
        .operation(ADMIN_CHECKED_IN_HANDLER, undo::list)
        .operation(ADMIN_CHECKED_IN_HANDLER, undo::restore)
        .operation(ADMIN_CHECKED_IN_HANDLER, confirm::<proto::PurgeToken>)
        .operation(ADMIN_CHECKED_IN_HANDLER, group_list::list)
        .operation_at(proto::ListUserStatus::ROUTE, ADMIN_CHECKED_IN_HANDLER, LIST_OR_CSV, user_status::list)
        .operation(ADMIN_CHECKED_IN_HANDLER, invitations::list)
        .operation(ADMIN_CHECKED_IN_HANDLER, invitations::show)
        .operation(ADMIN_CHECKED_IN_HANDLER, invitations::start)
        .operation(ADMIN_CHECKED_IN_HANDLER, invitations::remind)
        .operation(ADMIN_CHECKED_IN_HANDLER, invitations::cancel)
        .operation(READ, leavers::status)
        .operation(READ, leavers::plan)
        .operation(WRITE, leavers::run)
}

fn admins(table: RouteTable) -> RouteTable {
    const ADDED: &[Content] = &[value_with_detail::<bool, proto::TokenLink>()];
    const ASSIGNED: &[Content] = &[value_with_detail::<proto::RoleAssignment, proto::TokenLink>()];
    table
        .operation(READ, admins::list)
        .operation_at(proto::AddAdmin::ROUTE, WRITE, ADDED, admins::add)
        .operation(WRITE, admins::set_password)
        .operation(WRITE, admins::remove)
        .operation(READ, roles::list)
        .operation_at(
            Route { path: "/admins/roles/add", ..proto::AddAdmin::ROUTE },
            WRITE,
            ADDED,
            admins::add,
        )
        .operation_at(proto::SetRole::ROUTE, WRITE, ASSIGNED, roles::set)
        .operation(WRITE, run::<proto::RemoveRole>)
        .operation(READ, api_keys::list)
        .operation(WRITE, run::<proto::CreateApiKey>)
        .operation_at(proto::RevokeApiKey::ROUTE, WRITE, BOOLEAN, api_keys::revoke)
}

fn migration(table: RouteTable) -> RouteTable {
    table
        .operation(WRITE, migration::tokens)
        .operation(WRITE, migration::compare)
        .operation(WRITE, migration::admins)
        .operation(WRITE, migration::policies)
        .operation(WRITE, confirm::<proto::migration::RecordAuditExport>)
        .operation(WRITE, run::<proto::migration::GetMigrationStatus>)
        .operation(WRITE, run::<proto::migration::ListMigrationChanges>)
}

fn cluster(table: RouteTable) -> RouteTable {
    table
        .operation(requires_action_local(&cluster::READ), members::status)
        .operation(WRITE, setup::token)
        .operation(Open, setup::info)
        .operation(Open, setup::redeem)
        .operation(requires_action(&cluster::MEMBERS), members::token)
        .operation(requires_action(&cluster::MEMBERS), members::remove)
        .operation(requires_action(&cluster::MEMBERS), members::leave)
        .operation(requires_action(&cluster::MEMBERS), members::transfer)
        .operation(requires_action(&cluster::MAINTENANCE), members::snapshot)
        .operation(requires_action(&cluster::MAINTENANCE), consistency::compare)
        .operation(requires_action(&cluster::BACKUP), confirm::<proto::ConfirmBackup>)
        .operation(requires_action(&cluster::READ), keys::status)
        .operation(requires_action(&cluster::KEYS), keys::rotate)
}

/// These take LinOTP's parameters, stream their reply, address one node, or have no call in the client.
fn irregular(table: RouteTable) -> RouteTable {
    routes! { table;
        Get "/admin/loginstats", ADMIN_CHECKED_IN_HANDLER => login_stats::{show, SHOW};
        Post "/system/previewImpact", WRITE => impact::{preview, PREVIEW};
        Post "/system/previewLostRights", WRITE => lost_rights::{preview, PREVIEW};
        Post "/migration/users", WRITE => migrated_users::{users, USERS};
        Get "/cluster/states", requires_action_local(&cluster::READ) => consistency::{get_state_digests, STATES};
        Get "/cluster/history", requires_action_local(&cluster::READ) => consistency::{check_audit_log, CHECK_AUDIT_LOG};
        Post "/cluster/history/sign", requires_action(&cluster::READ) => consistency::{sign_audit_log, SIGN};
        Post "/cluster/backup", requires_action(&cluster::BACKUP) => backup::{backup, BACKUP};
    }
}
