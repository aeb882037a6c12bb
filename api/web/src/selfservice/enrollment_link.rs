//! `/selfservice/link`: the landing page for one-time enrollment links.

use maud::html;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::selfservice::enroll::FollowLink;
use tessera_core::decide::selfservice::session::{InSession, SessionCredential};
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::decision::Refusal;
use tessera_core::record::SessionStage;

use super::context::{self, PortalContext, public_page};
use super::login;
use super::verify_token::setup_page;

const LINK_AUDIT_ACTION: &str = "userservice/link";

/// `ANY /selfservice/link`.
pub(crate) async fn link(mut call: Call) -> Result<Reply, Failure> {
    let credential = SessionCredential {
        kind: SessionKind::Link,
        secret: call.params.take_secret("key").unwrap_or_default(),
    };
    let page = if call.page_request.is_post {
        redeem(&mut call, credential).await
    } else {
        landing_page(&call, credential).await
    };
    if let Err(Failure::Refused { refusal: Refusal::NoSession, .. }) = page {
        return public_page(&call, &|viewer, login_page| {
            login::view::invalid_link_page(viewer, login_page.helpdesk.as_deref())
        })
        .await;
    }
    page
}

async fn landing_page(call: &Call, credential: SessionCredential) -> Result<Reply, Failure> {
    let account = call.run_as_action(LINK_AUDIT_ACTION, InSession(credential.clone(), ShowAccount)).await?;
    if account.tokens.is_empty() {
        return Err(context::refusal_to_failure(Refusal::NoSession));
    }
    public_page(call, &|viewer, _| {
        login::view::enrollment_link_page(viewer, &account.user.login, credential.secret.expose())
    })
    .await
}

async fn redeem(call: &mut Call, credential: SessionCredential) -> Result<Reply, Failure> {
    let (issued, enrolled) = call.run_as_action(LINK_AUDIT_ACTION, InSession(credential, FollowLink)).await?;
    call.attach_session(SessionKind::Portal, &issued);
    let reply = setup_page(call, &enrolled, None).await?;
    Ok(call.with_portal_cookie(reply, Some(&issued)))
}

/// `GET /selfservice/ready`: the last page of an invitation.
pub(crate) async fn ready_page(call: Call) -> Result<Reply, Failure> {
    let portal = match call.user_session() {
        Some(_) => PortalContext::open_at_stage(&call, SessionStage::Invited).await,
        None => Err(context::refusal_to_failure(Refusal::NoSession)),
    };
    if let Err(Failure::Refused { refusal: Refusal::NoSession, .. }) = portal {
        return public_page(&call, &|viewer, _| login::view::ready_page(viewer, html! {})).await;
    }
    let portal = portal?;
    let instructions = portal.instructions(&call).await?;
    let next_steps = html! { (instructions) (portal.recovery_code_offer()) };
    Ok(portal.page(&call, &login::view::ready_page(portal.viewer(), next_steps)))
}
