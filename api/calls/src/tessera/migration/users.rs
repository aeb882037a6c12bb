//! `/migration/users`: the users whose logins a migration tries.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Text, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::migration::users::ListUsers;
use tessera_node::run_blocking;
use tessera_proto::migration as proto;

use crate::linotp::system::resolver::definition;

pub(crate) const USERS: Doc =
    Doc::new("Lists the logins and IDs of all users of a resolver.", &[value::<proto::ListedUsers>()])
        .with_params(&[&[
            required("name", Text, "the resolver"),
            optional(
                "type",
                Text,
                "the type of a resolver that is not saved yet, as for `/system/setResolver`",
            ),
        ]])
        .extra_params("a type-specific parameter, such as `fileName` or `LDAPURI`")
        .listing();

pub(crate) async fn users(call: Call) -> Result<Reply, Failure> {
    let roster = call.run(ListUsers(definition(&call))).await?;
    let users = roster.users().iter().map(|user| proto::ListedUser {
        id: user.user_id.to_string(),
        login: user.login.to_string(),
        ignores_case: user.ignores_case,
    });
    Ok(run_blocking(|| {
        reply::value(proto::ListedUsers { users: users.collect(), complete: !roster.is_truncated })
    }))
}
