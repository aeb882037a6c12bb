//! `/selfservice/try/{serial}`: tests a token, or completes its enrollment.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other};
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::enroll::SetUp;
use tessera_core::decide::selfservice::prove::Aim;
use tessera_core::record::{Stage, TokenType};

use super::context::{PortalContext, done, form_action, form_error};
use super::layout::FormError;
use super::second_factor::handler::Step;
use super::{enroll, recovery, second_factor};

/// `ANY /selfservice/try/{serial}`.
pub(crate) async fn verify(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::also_at(&call, Stage::Invited).await?;
    let (token, wanted) = (portal.token(call.at("serial"))?, form_action(&call));
    let serial = Some(token.row.serial.to_string());
    let lacks_passkey = token.token_type == TokenType::Fido2 && !token.is_finished();
    let problem = match wanted.as_str() {
        "register" => {
            let (made, pin) = (call.params.owned("attestationResponse"), call.params.take_secret("pin"));
            match call
                .run_in_session(
                    "fido2_activate_finish",
                    SetUp::Register { serial: serial.clone(), made, pin },
                )
                .await
            {
                Ok(_) => return Ok(finished(&call, &portal, token)),
                Err(failure) => Some(form_error(failure)?),
            }
        }
        "renew" => None,
        "ask" if lacks_passkey => None,
        _ => return continue_setup(&mut call, &portal, token, &wanted).await,
    };
    let enrolled = call.run_in_session("enroll", SetUp::Renew(serial)).await?;
    enroll::handler::show(&mut call, &enrolled, problem).await
}

/// Runs one verification step and renders the result.
pub(crate) async fn continue_setup(
    call: &mut Call,
    portal: &PortalContext,
    token: &OwnToken,
    wanted: &str,
) -> Result<Reply, Failure> {
    let step = match wanted {
        "ask" if second_factor::handler::is_unpaired(token) => Step::Again(None, Some(FormError::NotYet)),
        _ => second_factor::handler::step(call, Aim::Try, wanted, Some(token)).await?,
    };
    let Step::Again(open, problem) = step else { return Ok(finished(call, portal, token)) };
    let ending = if call.page_request.posts { ReplyOutcome::Rejected } else { ReplyOutcome::Ok };
    // The step may have set the PIN.
    let portal = if token.is_pending { &PortalContext::also_at(call, Stage::Invited).await? } else { portal };
    let token = portal.token(token.row.serial.as_str())?;
    let may_renew =
        token.is_pending && (recovery::handler::drifts(token) || second_factor::handler::is_unpaired(token));
    let sheet = portal.way(call, token).trial(
        portal.reader(),
        &portal.question(call, token, open, problem),
        may_renew,
    );
    Ok(portal.page(call, &sheet).ending(ending))
}

fn finished(call: &Call, portal: &PortalContext, token: &OwnToken) -> Reply {
    if portal.account.stage == Stage::Invited {
        return call.with_portal_cookie(see_other("/selfservice/ready"), None);
    }
    done(if token.is_finished() { "try" } else { "add" })
}
