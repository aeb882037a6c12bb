//! `/selfservice/link`: where the one-time links lead.

use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::selfservice::enroll::FollowLink;
use tessera_core::decide::selfservice::session::{InSession, Presented};
use tessera_core::decide::stored::sessions::Door;
use tessera_core::decision::Refusal;
use tessera_web::selfservice::sign_in;

use super::public;
use crate::call::Call;
use crate::error::Failure;
use crate::reply::Reply;

const ACTION: &str = "userservice/link";

/// `ANY /selfservice/link`.
pub(crate) async fn link(mut call: Call) -> Result<Reply, Failure> {
    let presented =
        Presented { door: Door::Link, secret: call.params.take_secret("key").unwrap_or_default() };
    let shown =
        if call.visit.posts { follow(&mut call, presented).await } else { look(&call, presented).await };
    if let Err(Failure::Refused { refusal: Refusal::NoSession, .. }) = shown {
        return public(&call, &|reader, entrance| sign_in::spent_link(reader, entrance.helpdesk.as_deref()))
            .await;
    }
    shown
}

async fn look(call: &Call, presented: Presented) -> Result<Reply, Failure> {
    let account = call.run_as(ACTION, InSession(presented.clone(), ShowAccount)).await?;
    if account.tokens.is_empty() {
        return Err(super::refused(Refusal::NoSession));
    }
    public(call, &|reader, _| sign_in::link(reader, &account.user.login, presented.secret.expose())).await
}

async fn follow(call: &mut Call, presented: Presented) -> Result<Reply, Failure> {
    let (issued, enrolled) = call.run_as(ACTION, InSession(presented, FollowLink)).await?;
    call.enter(Door::Portal, &issued);
    let reply = super::add::show(call, &enrolled, None).await?;
    Ok(call.with_portal_cookie(reply, Some(&issued)))
}

/// `GET /selfservice/ready`.
pub(crate) async fn ready(call: Call) -> Result<Reply, Failure> {
    public(&call, &|reader, _| sign_in::ready(reader)).await
}
