//! The portal under `/selfservice/`. Handlers run the errands that `/userservice` runs, under the same names in the audit trail,
//! and hand what comes back to the crate `tessera-web`.
//!
//! A form says in its field `do` what it wants, and is answered by a redirect, unless the reply has something that must not be
//! fetched twice.

pub(crate) mod add;
pub(crate) mod bundle;
pub(crate) mod confirm;
pub(crate) mod history;
pub(crate) mod home;
pub(crate) mod link;
mod proof;
pub(crate) mod sign_in;
pub(crate) mod test_login;
pub(crate) mod trial;
pub(crate) mod trouble;
pub(crate) mod way;

use tessera_core::decide::selfservice::account::{Account, OwnToken, ShowAccount};
use tessera_core::decide::selfservice::entrance::{Entrance, ShowEntrance};
use tessera_core::decide::selfservice::pin_rule::PinRule;
use tessera_core::decision::Refusal;
use tessera_core::record::Stage;
use tessera_web::language::Language;
use tessera_web::selfservice::frame::{HOME, Reader, Sheet, Snag, Surround};
use tessera_web::selfservice::pin::PinWords;

use crate::auth::user::UserCookie;
use crate::call::Call;
use crate::error::Failure;
use crate::reply::{Reply, desk_page, see_other};

/// What every page in a session needs to know.
struct Portal {
    account: Box<Account>,
    language: Language,
    csrf: String,
}

impl Portal {
    /// For pages that need a complete session.
    async fn open(call: &Call) -> Result<Self, Failure> {
        Self::also_at(call, Stage::Complete).await
    }

    /// For pages that also serve another stage.
    async fn also_at(call: &Call, stage: Stage) -> Result<Self, Failure> {
        let account = call.errand("context", ShowAccount).await?;
        match account.stage {
            Stage::Password if stage != Stage::Password => Err(refused(Refusal::StaleFactor)),
            Stage::Invited if stage != Stage::Invited => Err(refused(Refusal::NoSession)),
            Stage::Password | Stage::Invited | Stage::Complete => {
                let csrf = call.user_cookie.as_ref().map(UserCookie::csrf).unwrap_or_default();
                Ok(Self { account, language: call.visit.language, csrf })
            }
        }
    }

    /// Asks for the second factor before a form is filled in, not after it.
    fn need_fresh(&self) -> Result<(), Failure> {
        if self.account.is_stale { Err(refused(Refusal::StaleFactor)) } else { Ok(()) }
    }

    fn reader(&self) -> Reader<'_> {
        Reader { language: self.language, csrf: &self.csrf }
    }

    /// What the user is called.
    fn name(&self) -> &str {
        let user = &self.account.user;
        user.entry
            .attributes
            .get("givenname")
            .map(|name| name.trim())
            .filter(|name| !name.is_empty())
            .unwrap_or(&user.login)
    }

    fn token(&self, serial: &str) -> Result<&OwnToken, Failure> {
        among(&self.account.tokens, serial)
    }

    fn pin_words(&self) -> Option<PinWords> {
        let PinRule { shortest, longest, groups, needs_each, is_closed } = self.account.pin_rule.clone()?;
        Some(PinWords { shortest, longest, groups, needs_each, is_closed })
    }

    fn page(&self, call: &Call, sheet: &Sheet) -> Reply {
        let frame = Surround {
            is_signed_in: self.account.stage == Stage::Complete,
            ..surround(call, &self.account.entrance)
        };
        desk_page(frame.page(self.reader(), sheet))
    }
}

fn among<'t>(tokens: &'t [OwnToken], serial: &str) -> Result<&'t OwnToken, Failure> {
    let found = tokens.iter().find(|token| token.row.serial.as_str() == serial);
    found.ok_or_else(|| refused(Refusal::UnknownSerial(serial.to_owned())))
}

fn surround<'a>(call: &'a Call, entrance: &'a Entrance) -> Surround<'a> {
    Surround {
        site: entrance.site.as_deref().unwrap_or("Tessera"),
        did: call.params.text("did").unwrap_or_default(),
        footer: entrance.footer.as_deref(),
        imprint: entrance.imprint.as_deref(),
        privacy: entrance.privacy.as_deref(),
        ..Surround::default()
    }
}

/// A page for which nobody has to be signed in.
async fn public(
    call: &Call,
    sheet: &(dyn Fn(Reader<'_>, &Entrance) -> Sheet + Sync),
) -> Result<Reply, Failure> {
    let (entrance, reader) =
        (call.run(ShowEntrance).await?, Reader { language: call.visit.language, csrf: "" });
    Ok(desk_page(surround(call, &entrance).page(reader, &sheet(reader, &entrance))))
}

/// What a form wants; nothing for a link.
fn wanted(call: &Call) -> String {
    call.params.owned("do").filter(|_| call.visit.posts).unwrap_or_default()
}

/// Goes home, where it is told what was done.
fn done(what: &str) -> Reply {
    see_other(&format!("{HOME}?did={what}"))
}

/// A refusal of a page, which is no row of the audit trail.
const fn refused(refusal: Refusal) -> Failure {
    Failure::Refused { refusal, id: 1 }
}

fn need(is_allowed: bool) -> Result<(), Failure> {
    if is_allowed { Ok(()) } else { Err(refused(Refusal::NotAllowed(String::new()))) }
}

/// A refusal that the form can explain; any other failure has a page of its own.
fn snag(failure: Failure) -> Result<Snag, Failure> {
    let Failure::Refused { refusal, .. } = &failure else { return Err(failure) };
    if matches!(refusal, Refusal::NoSession | Refusal::StaleFactor | Refusal::NotAllowed(_)) {
        Err(failure)
    } else if matches!(refusal, Refusal::UnfitPin(_)) {
        Ok(Snag::Pin)
    } else if matches!(refusal, Refusal::SentTooOften(_)) {
        Ok(Snag::TooOften)
    } else if matches!(
        refusal,
        Refusal::TooManyTokens(_) | Refusal::TooManyTokensOfType(_) | Refusal::RealmFull(_)
    ) {
        Ok(Snag::TooMany)
    } else {
        Ok(Snag::Other(refusal.to_string()))
    }
}

/// The page to go on to.
fn next(call: &Call) -> &str {
    // A session may have ended on one of these, and nobody wants to go back there.
    let is_step = |address: &str| {
        ["/selfservice/login", "/selfservice/confirm", "/selfservice/try/"]
            .iter()
            .any(|step| address.starts_with(step))
    };
    call.visit.own_or_home(call.params.text("next").filter(|address| !is_step(address)).unwrap_or_default())
}
