//! `/admins`: local administrators and API keys. LinOTP manages local administrators only on the command line.
//!
//! Requires a session with permission to read or write the system configuration. API keys are not accepted.

pub(crate) mod api_keys;
pub(crate) mod roles;

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{
    Doc, Flag, Param, Secret, Text, optional, required, value, value_with_detail,
};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::admins::local_accounts::{
    AddAdmin, AddAdminWithRole, ListAdmins, RemoveAdmin, SetAdminPassword,
};
use tessera_core::decide::admins::roles::HolderParams;
use tessera_proto as proto;

const USERNAME_PARAM: Param = required("username", Text, "username");
const PASSWORD: Param =
    required("password", Secret, "new password, at least 8 characters and not a common one");

pub(crate) const LIST: Doc =
    Doc::new("Lists the local administrators.", &[value::<Vec<proto::Administrator>>()]);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let admins = call.run(ListAdmins).await?;
    let admins: Vec<proto::Administrator> =
        admins.iter().map(|login| proto::Administrator { username: login.to_string() }).collect();
    Ok(reply::value(admins))
}

pub(crate) const ADD: Doc =
    Doc::new("Creates a local administrator.", &[value_with_detail::<bool, proto::TokenLink>()])
        .with_params(&[&[
            USERNAME_PARAM,
            PASSWORD,
            optional("role", roles::ROLE_NAMES, "the role; may be omitted if every scope has policies"),
            roles::REALMS,
            optional("password_only", Flag, "exempts a plugin's account from needing a token"),
        ]])
        .notes(
            "`detail` has the link with which the administrator enrolls a token. `/admins/add` and \
             `/admins/roles/add` are the same call.",
        );

pub(crate) async fn add(mut call: Call) -> Result<Reply, Failure> {
    let (login, password) = (call.params.get_owned("username"), call.params.take_secret("password"));
    let holder = HolderParams { username: login.clone(), ..HolderParams::default() };
    let (role, password_only) =
        (roles::role_params(&call.params), call.params.flag("password_only")? == Some(true));
    call.run(AddAdminWithRole { account: AddAdmin { login, password }, role, password_only }).await?;
    roles::reply_with_link(&call, true, holder).await
}

pub(crate) const SET_PASSWORD: Doc =
    Doc::new("Sets a local administrator's password and ends their sessions.", &[value::<bool>()])
        .with_params(&[&[USERNAME_PARAM, PASSWORD]])
        .notes("Change your own with `/tools/setPassword`.");

pub(crate) async fn set_password(mut call: Call) -> Result<Reply, Failure> {
    let password = call.params.take_secret("password");
    call.run(SetAdminPassword { login: call.params.get_owned("username"), password }).await?;
    Ok(reply::value(true))
}

pub(crate) const REMOVE: Doc = Doc::new(
    "Removes a local administrator, ends their sessions, and disables and unassigns their tokens. The \
     last administrator cannot be removed.",
    &[value::<bool>()],
)
.with_params(&[&[USERNAME_PARAM]]);

pub(crate) async fn remove(call: Call) -> Result<Reply, Failure> {
    call.run(RemoveAdmin { login: call.params.get_owned("username") }).await?;
    Ok(reply::value(true))
}
