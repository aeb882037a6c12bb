//! `/selfservice/lost`, `moved`, `refused` and `pin`.

use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::change::{Change, ChangeToken};
use tessera_core::decide::selfservice::prove::answers_online;
use tessera_core::policy::catalogue::selfservice::{DISABLE, RESYNC};
use tessera_core::record::{Stage, TokenType};
use tessera_web::part::Icon;
use tessera_web::selfservice::frame::Snag;
use tessera_web::selfservice::trouble;
use tessera_web::selfservice::way::OwnWay;

use super::{Portal, done, need, snag, wanted};
use crate::call::Call;
use crate::error::Failure;
use crate::reply::{Ending, Reply, see_other};

/// Whether a token shows codes by a clock or a counter of its own.
pub(super) const fn drifts(token: &OwnToken) -> bool {
    matches!(token.token_type, TokenType::Hmac | TokenType::Totp)
}

impl Portal {
    pub(super) fn may_mend(&self) -> bool {
        self.account.may(&RESYNC)
            && self.account.tokens.iter().any(|token| token.is_finished() && drifts(token))
    }

    /// The apps that one on a new phone can replace.
    pub(super) fn phones(&self, call: &Call) -> Vec<OwnWay> {
        let mut ways = self.ways(call, &|token| {
            self.account.may_replace(token) && (drifts(token) || answers_online(token.token_type))
        });
        ways.retain(|way| way.kind().icon == Icon::Phone);
        ways
    }
}

/// `GET /selfservice/lost`.
pub(crate) async fn lost(call: Call) -> Result<Reply, Failure> {
    let portal = Portal::open(&call).await?;
    need(portal.account.may(&DISABLE))?;
    let mut ways = portal.ways(&call, &|token| token.row.active);
    ways.sort_by_key(|way| way.kind().icon != Icon::Phone);
    Ok(portal.page(&call, &trouble::lost(portal.reader(), &ways)))
}

/// `GET /selfservice/moved`.
pub(crate) async fn moved(call: Call) -> Result<Reply, Failure> {
    let portal = Portal::open(&call).await?;
    let phones = portal.phones(&call);
    need(!phones.is_empty())?;
    Ok(portal.page(&call, &trouble::moved(portal.reader(), &phones)))
}

/// `ANY /selfservice/refused`.
pub(crate) async fn refused(mut call: Call) -> Result<Reply, Failure> {
    let portal = Portal::also_at(&call, Stage::Password).await?;
    need(portal.may_mend())?;
    let is_sent = wanted(&call) == "mend";
    if is_sent {
        let [first, second] = ["otp", "second"].map(|name| call.params.take_secret(name).unwrap_or_default());
        if call.errand("resync", ChangeToken { serial: None, change: Change::Mend(first, second) }).await? {
            return Ok(if portal.account.stage == Stage::Complete {
                done("mend")
            } else {
                see_other("/selfservice/confirm?did=mend")
            });
        }
    }
    let tokens: Vec<&OwnToken> = portal.account.tokens.iter().filter(|token| drifts(token)).collect();
    let sheet = trouble::refused(
        portal.reader(),
        &portal.ways(&call, &drifts),
        super::proof::common_digits(&tokens),
        is_sent.then_some(&Snag::Codes),
    );
    Ok(portal.page(&call, &sheet).ending(if call.visit.posts { Ending::Rejected } else { Ending::Ok }))
}

/// `ANY /selfservice/pin`.
pub(crate) async fn pin(mut call: Call) -> Result<Reply, Failure> {
    let portal = Portal::open(&call).await?;
    need(portal.account.pin_rule.is_some())?;
    portal.need_fresh()?;
    let [pin, again] = ["pin", "again"].map(|name| call.params.take_secret(name).unwrap_or_default());
    let problem = match wanted(&call).as_str() {
        "pin" if pin != again => Some(Snag::PinsDiffer),
        "pin" => {
            match call.errand("setpin", ChangeToken { serial: None, change: Change::PinOfAll(pin) }).await {
                Ok(is_set) => return need(is_set).map(|()| done("pin")),
                Err(failure) => Some(snag(failure)?),
            }
        }
        _ => None,
    };
    Ok(portal.page(&call, &portal.pin_words().unwrap_or_default().show(portal.reader(), problem.as_ref())))
}
