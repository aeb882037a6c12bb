//! `/admin/block`, `/admin/unblock` and `/admin/endsessions`: keeps a user out, or signs them out.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::filled;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::tokens::revocation::user::EndSessions;
use tessera_core::decide::users::block_user::SetBlocked;
use tessera_proto as proto;

pub(crate) async fn block(call: Call, request: proto::BlockUser) -> Result<proto::UserBlock, Failure> {
    call.run(SetBlocked { user: user_params(request.user), is_blocked: true, same_as: None }).await
}

pub(crate) async fn unblock(call: Call, request: proto::UnblockUser) -> Result<proto::UserBlock, Failure> {
    let (user, same_as) = (user_params(request.user), filled(request.same_as));
    call.run(SetBlocked { user, is_blocked: false, same_as }).await
}

pub(crate) async fn end_sessions(
    call: Call,
    request: proto::EndSessions,
) -> Result<proto::EndedSessions, Failure> {
    call.run(EndSessions { user: user_params(request.user) }).await
}

fn user_params(user: proto::UserRef) -> UserParams {
    UserParams { user: user.login, realm: filled(user.realm), res_conf: filled(user.resolver) }
}
