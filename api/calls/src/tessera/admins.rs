//! `/admins`: local administrators and API keys. LinOTP manages local administrators only on the command line.
//!
//! Requires a session with permission to read or write the system configuration. API keys are not accepted.

pub(crate) mod api_keys;
pub(crate) mod roles;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::admins::local_accounts::{
    AddAdmin, AddAdminWithRole, ListAdmins, RemoveAdmin, SetAdminPassword,
};
use tessera_core::decide::admins::roles::RoleHolder;
use tessera_core::decide::admins::roles::RoleParams;
use tessera_proto as proto;

pub(crate) async fn list(call: Call, _: proto::ListAdmins) -> Result<Vec<proto::Administrator>, Failure> {
    let admins = call.run(ListAdmins).await?;
    Ok(admins.iter().map(|login| proto::Administrator { username: login.to_string() }).collect())
}

pub(crate) async fn add(call: Call, request: proto::AddAdmin) -> Result<Reply, Failure> {
    let proto::AddAdmin { username, password, role, realms, password_only } = request;
    let holder = RoleHolder { username: Some(username.clone()), ..RoleHolder::default() };
    // A script with an unset variable must get an error, instead of an account without a role.
    let name = role.map(proto::RoleName::name).or(call.params.text("role")).map(str::to_owned);
    let account = AddAdmin { login: Some(username), password: Some(password) };
    call.run(AddAdminWithRole { account, role: RoleParams { name, realms }, password_only }).await?;
    roles::reply_with_link(&call, true, holder).await
}

pub(crate) async fn set_password(call: Call, request: proto::SetAdminPassword) -> Result<bool, Failure> {
    call.run(SetAdminPassword { login: Some(request.username), password: Some(request.password) }).await?;
    Ok(true)
}

pub(crate) async fn remove(call: Call, request: proto::RemoveAdmin) -> Result<bool, Failure> {
    call.run(RemoveAdmin { login: Some(request.username) }).await?;
    Ok(true)
}
