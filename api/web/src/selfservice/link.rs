//! `/selfservice/link`: the target of one-time enrollment links.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::selfservice::enroll::FollowLink;
use tessera_core::decide::selfservice::session::{InSession, Presented};
use tessera_core::decide::stored::sessions::Door;
use tessera_core::decision::Refusal;

use super::context::{self, public};
use super::{enroll, login};

const ACTION: &str = "userservice/link";

/// `ANY /selfservice/link`.
pub(crate) async fn link(mut call: Call) -> Result<Reply, Failure> {
    let presented =
        Presented { door: Door::Link, secret: call.params.take_secret("key").unwrap_or_default() };
    let shown = if call.page_request.posts {
        follow(&mut call, presented).await
    } else {
        look(&call, presented).await
    };
    if let Err(Failure::Refused { refusal: Refusal::NoSession, .. }) = shown {
        return public(&call, &|reader, entrance| {
            login::view::spent_link(reader, entrance.helpdesk.as_deref())
        })
        .await;
    }
    shown
}

async fn look(call: &Call, presented: Presented) -> Result<Reply, Failure> {
    let account = call.run_as(ACTION, InSession(presented.clone(), ShowAccount)).await?;
    if account.tokens.is_empty() {
        return Err(context::refused(Refusal::NoSession));
    }
    public(call, &|reader, _| login::view::link(reader, &account.user.login, presented.secret.expose())).await
}

async fn follow(call: &mut Call, presented: Presented) -> Result<Reply, Failure> {
    let (issued, enrolled) = call.run_as(ACTION, InSession(presented, FollowLink)).await?;
    call.enter(Door::Portal, &issued);
    let reply = enroll::handler::show(call, &enrolled, None).await?;
    Ok(call.with_portal_cookie(reply, Some(&issued)))
}

/// `GET /selfservice/ready`.
pub(crate) async fn ready(call: Call) -> Result<Reply, Failure> {
    public(&call, &|reader, _| login::view::ready(reader)).await
}
