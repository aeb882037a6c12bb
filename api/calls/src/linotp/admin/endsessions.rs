//! `POST /admin/endsessions`: signs a user out everywhere. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, USER, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::tokens::revocation::user::{EndSessions, SignOutSummary};
use tessera_proto as proto;

pub(crate) const END_SESSIONS: Doc =
    Doc::new("Ends all sessions of a user or an administrator.", &[value::<proto::EndedSessions>()])
        .notes(
            "Requires the `disable` permission in the user's realm. The caller's own session stays valid. \
             Tessera extension.\n\n\
             For an administrator, pass `realm=linotp_admins`. This also ends tokens from \
             `/privacyidea/auth` and sign-ins that are waiting for a second factor. API keys are not \
             affected.",
        )
        .with_params(&[USER]);

pub(crate) async fn end_sessions(call: Call) -> Result<Reply, Failure> {
    let SignOutSummary { sessions, links, administrator } =
        call.run(EndSessions { user: call.user() }).await?;
    Ok(reply::value(proto::EndedSessions { sessions, links, administrator }))
}
