//! `/selfservice/try/{serial}`: trying a token out, which also finishes a new one.

use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::enroll::SetUp;
use tessera_core::decide::selfservice::prove::Aim;
use tessera_core::record::{Stage, TokenType};
use tessera_web::selfservice::frame::Snag;

use super::proof::{self, Step};
use super::{Portal, done, snag, wanted};
use crate::call::Call;
use crate::error::Failure;
use crate::reply::{Ending, Reply, see_other};

/// `ANY /selfservice/try/{serial}`.
pub(crate) async fn trial(mut call: Call) -> Result<Reply, Failure> {
    let portal = Portal::also_at(&call, Stage::Invited).await?;
    let (token, wanted) = (portal.token(call.at("serial"))?, wanted(&call));
    let serial = Some(token.row.serial.to_string());
    let lacks_passkey = token.token_type == TokenType::Fido2 && !token.is_finished();
    let problem = match wanted.as_str() {
        "register" => {
            let (made, pin) = (call.params.owned("attestationResponse"), call.params.take_secret("pin"));
            match call
                .errand("fido2_activate_finish", SetUp::Register { serial: serial.clone(), made, pin })
                .await
            {
                Ok(_) => return Ok(finished(&call, &portal, token)),
                Err(failure) => Some(snag(failure)?),
            }
        }
        "renew" => None,
        "ask" if lacks_passkey => None,
        _ => return go_on(&mut call, &portal, token, &wanted).await,
    };
    let enrolled = call.errand("enroll", SetUp::Renew(serial)).await?;
    super::add::show(&mut call, &enrolled, problem).await
}

/// Takes one step, and shows what comes of it.
pub(super) async fn go_on(
    call: &mut Call,
    portal: &Portal,
    token: &OwnToken,
    wanted: &str,
) -> Result<Reply, Failure> {
    let step = match wanted {
        "ask" if proof::is_unpaired(token) => Step::Again(None, Some(Snag::NotYet)),
        _ => proof::step(call, Aim::Try, wanted, Some(token)).await?,
    };
    let Step::Again(open, problem) = step else { return Ok(finished(call, portal, token)) };
    let ending = if call.visit.posts { Ending::Rejected } else { Ending::Ok };
    // The step may have set the PIN.
    let portal = if token.is_pending { &Portal::also_at(call, Stage::Invited).await? } else { portal };
    let token = portal.token(token.row.serial.as_str())?;
    let may_renew = token.is_pending && (super::trouble::drifts(token) || proof::is_unpaired(token));
    let sheet = portal.way(call, token).trial(
        portal.reader(),
        &portal.question(call, token, open, problem),
        may_renew,
    );
    Ok(portal.page(call, &sheet).ending(ending))
}

fn finished(call: &Call, portal: &Portal, token: &OwnToken) -> Reply {
    if portal.account.stage == Stage::Invited {
        return call.with_portal_cookie(see_other("/selfservice/ready"), None);
    }
    done(if token.is_finished() { "try" } else { "add" })
}
