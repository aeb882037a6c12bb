//! `/admin/block`, `/admin/unblock` and `/admin/endsessions`: keeps a user out, or signs them out.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::filled;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::tokens::revocation::user::{EndSessions, SignOutSummary};
use tessera_core::decide::users::block_user::SetBlocked;
use tessera_proto as proto;

pub(crate) async fn block(call: Call, request: proto::BlockUser) -> Result<proto::UserBlock, Failure> {
    set_blocked(&call, request.user, true, None).await
}

pub(crate) async fn unblock(call: Call, request: proto::UnblockUser) -> Result<proto::UserBlock, Failure> {
    set_blocked(&call, request.user, false, filled(request.same_as)).await
}

async fn set_blocked(
    call: &Call,
    user: proto::UserRef,
    is_blocked: bool,
    same_as: Option<String>,
) -> Result<proto::UserBlock, Failure> {
    let summary = call.run(SetBlocked { user: user_params(user), is_blocked, same_as }).await?;
    Ok(proto::UserBlock {
        user: summary.login,
        realm: summary.realm.to_string(),
        also_realms: summary.also_realms.iter().map(ToString::to_string).collect(),
        changed: summary.has_changed,
        other_realms: summary.other_realms.iter().map(ToString::to_string).collect(),
        resumed_tokens: summary.resumed.iter().map(ToString::to_string).collect(),
        suspended_tokens: summary.suspended.iter().map(ToString::to_string).collect(),
    })
}

pub(crate) async fn end_sessions(
    call: Call,
    request: proto::EndSessions,
) -> Result<proto::EndedSessions, Failure> {
    let SignOutSummary { sessions, links, administrator } =
        call.run(EndSessions { user: user_params(request.user) }).await?;
    Ok(proto::EndedSessions { sessions, links, administrator })
}

fn user_params(user: proto::UserRef) -> UserParams {
    UserParams { user: user.login, realm: filled(user.realm), res_conf: filled(user.resolver) }
}
