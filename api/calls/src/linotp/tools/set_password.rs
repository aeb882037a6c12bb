//! `POST /tools/setPassword`.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Secret, required, value_with_detail};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::admins::own_password::ChangeOwnPassword;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "PasswordChangeDetail")]
struct ReplyDetail {
    detail: &'static str,
}

pub(crate) const SET_PASSWORD: Doc = Doc::new(
    "Changes your own password (local administrators only).",
    &[value_with_detail::<bool, ReplyDetail>()],
)
.notes("This ends your sessions.")
.with_params(&[&[
    required("old_password", Secret, "current password"),
    required("new_password", Secret, "new password, at least 8 characters"),
]])
.differs_from_linotp("Requires only the old password, and no permission.");

pub(crate) async fn set_password(mut call: Call) -> Result<Reply, Failure> {
    let (old, new) = (call.params.take_secret("old_password"), call.params.take_secret("new_password"));
    call.run(ChangeOwnPassword { old_password: old, new }).await?;
    Ok(reply::success(true, 1, Some(ReplyDetail { detail: "password changed" })))
}
