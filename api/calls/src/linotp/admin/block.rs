//! `POST /admin/block` and `/admin/unblock`: keeps a user out of a realm. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, ParamType, USER, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::users::block_user::SetBlocked;
use tessera_proto as proto;

pub(crate) const BLOCK: Doc = Doc::new("Blocks a user, with or without tokens.", &[value::<proto::UserBlock>()])
    .notes(
        "Covers the named realm, or else all of the user's realms in which the caller has the `disable` permission. \
         Also ends the user's sessions and invitations, and bars them from \
         signing in as an administrator. The tokens stay as they are. Tessera extension.",
    )
    .with_params(&[USER]);

pub(crate) const UNBLOCK: Doc = Doc::new("Lifts a user's block.", &[value::<proto::UserBlock>()])
    .notes(
        "Covers the named realm, or else all of the user's realms in which the caller has the `enable` permission. \
         The user may have been deleted. Tessera extension.",
    )
    .with_params(&[
        USER,
        &[optional(
            "same_as",
            ParamType::Text,
            "the login that the user had before they left or were renamed; resumes its suspended tokens",
        )],
    ]);

pub(crate) async fn block(call: Call) -> Result<Reply, Failure> {
    set_blocked(&call, true, None).await
}

pub(crate) async fn unblock(call: Call) -> Result<Reply, Failure> {
    set_blocked(&call, false, call.params.get_owned("same_as")).await
}

async fn set_blocked(call: &Call, is_blocked: bool, same_as: Option<String>) -> Result<Reply, Failure> {
    let summary = call.run(SetBlocked { user: call.user(), is_blocked, same_as }).await?;
    Ok(reply::value(proto::UserBlock {
        user: summary.login,
        realm: summary.realm.to_string(),
        also_realms: summary.also_realms.iter().map(ToString::to_string).collect(),
        changed: summary.has_changed,
        other_realms: summary.other_realms.iter().map(ToString::to_string).collect(),
        resumed_tokens: summary.resumed.iter().map(ToString::to_string).collect(),
        suspended_tokens: summary.suspended.iter().map(ToString::to_string).collect(),
    }))
}
