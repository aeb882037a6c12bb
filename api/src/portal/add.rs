//! `/selfservice/new`: adding a way to log in.

use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::enroll::SetUp;
use tessera_core::decide::selfservice::stock::{FindInStock, TakeToken};
use tessera_core::decide::tokens::enroll::Enrolled;
use tessera_core::decision::Refusal;
use tessera_core::policy::catalogue::selfservice::{ASSIGN, GET_SERIAL};
use tessera_core::record::{Stage, TokenType};
use tessera_core::secret::SecretText;
use tessera_core::token::init::{Init, SeedSource, Shown};
use tessera_web::part::form::encoded;
use tessera_web::selfservice::add::{self, ADDABLE, Particulars, ToScan};
use tessera_web::selfservice::frame::Snag;
use tessera_web::selfservice::question::Wanted;

use super::{Portal, done, need, snag, wanted};
use crate::call::Call;
use crate::error::Failure;
use crate::reply::{Reply, see_other, svg_uri};

/// The characters in front of what a YubiKey types that name the key.
const YUBICO_ID: usize = 12;

impl Portal {
    /// What can be added.
    pub(super) fn offers(&self) -> Vec<&'static str> {
        let account = &self.account;
        let is_offered = |code: &&str| match TokenType::find(code) {
            None => account.may(&ASSIGN),
            // They are for the day another way is gone.
            Some(TokenType::Tan) if !account.tokens.iter().any(OwnToken::is_finished) => false,
            Some(token_type) => {
                account.may_add(token_type) && account.address(token_type) != Some(("", false))
            }
        };
        ADDABLE.into_iter().filter(is_offered).collect()
    }
}

/// `GET /selfservice/new`.
pub(crate) async fn choice(call: Call) -> Result<Reply, Failure> {
    let portal = Portal::open(&call).await?;
    Ok(portal.page(&call, &add::choice(portal.reader(), &portal.offers())))
}

/// `ANY /selfservice/new/{type}`.
pub(crate) async fn one(mut call: Call) -> Result<Reply, Failure> {
    let code = call.at("type").to_owned();
    need(ADDABLE.contains(&code.as_str()))?;
    match (wanted(&call).as_str(), code.as_str()) {
        ("begin", "stock") => take(call).await,
        ("begin", _) => begin(&mut call, &code).await,
        _ => form(&call, &code, None).await,
    }
}

async fn form(call: &Call, code: &str, snag: Option<Snag>) -> Result<Reply, Failure> {
    let portal = Portal::open(call).await?;
    need(snag.is_some() || portal.offers().contains(&code))?;
    portal.need_fresh()?;
    let (stored, may_edit) =
        TokenType::find(code).and_then(|known| portal.account.address(known)).unwrap_or(("", true));
    let page = Particulars {
        code,
        // Not from a link, which could propose somebody else's number.
        typed: call.params.text("typed").filter(|_| call.visit.posts).unwrap_or(stored),
        is_fixed: !may_edit,
        finds_by_code: portal.account.may(&GET_SERIAL),
        pin: portal.pin_words(),
        snag,
    };
    Ok(portal.page(call, &page.show(portal.reader())))
}

/// Begins a token of this type.
pub(super) async fn begin(call: &mut Call, code: &str) -> Result<Reply, Failure> {
    let (typed, replaces) = (call.params.owned("typed"), call.params.owned("replaces"));
    let given = call.params.take_secret("otpkey").filter(|_| !add::begins_at_once(code));
    let wish = Box::new(Init {
        token_type: Some(code.to_owned()),
        seed: SeedSource { given, generate: false },
        device_pin: call.params.take_secret("otppin"),
        yubico_id: typed.as_ref().map(|typed| typed.chars().take(YUBICO_ID).collect()),
        phone: typed.clone(),
        email_address: typed,
        ..Init::default()
    });
    match call.errand("enroll", SetUp::Begin { wish, replaces: replaces.clone() }).await {
        Ok(enrolled) => show(call, &enrolled, None).await,
        Err(Failure::Refused { refusal: Refusal::StaleFactor, .. }) if add::begins_at_once(code) => {
            Ok(see_other(&format!(
                "/selfservice/confirm?then={code}&replaces={}",
                encoded(&replaces.unwrap_or_default())
            )))
        }
        Err(failure) => form(call, code, Some(snag(failure)?)).await,
    }
}

/// Shows what the device of a new token needs, and asks for its first answer.
pub(super) async fn show(
    call: &mut Call,
    enrolled: &Enrolled,
    problem: Option<Snag>,
) -> Result<Reply, Failure> {
    let portal = Portal::also_at(call, Stage::Invited).await?;
    let (token, reader) = (portal.token(enrolled.serial.as_str())?, portal.reader());
    let mut question = portal.question(call, token, None, problem);
    let mut url =
        enrolled.otpauth_url.as_ref().map(SecretText::expose).filter(|_| super::trouble::drifts(token));
    for (name, shown) in &enrolled.detail {
        match (*name, shown) {
            ("lse_qr_url", Shown::Pairing(_, _, text)) => url = Some(text),
            ("codes", Shown::Json(list)) => {
                let codes: Vec<String> = serde_json::from_str(list).unwrap_or_default();
                return Ok(portal.page(call, &add::recovery_codes(reader, &codes)));
            }
            ("registerrequest", Shown::Json(wished)) => {
                question.wanted = Wanted::NewPasskey(wished.clone());
                return Ok(portal.page(call, &portal.way(call, token).trial(reader, &question, false)));
            }
            _ => {}
        }
    }
    let Some(url) = url else { return super::trial::go_on(call, &portal, token, "ask").await };
    let (image, key) = (svg_uri(url), crate::desk::enrol::grouped(url));
    let page = ToScan {
        image: &image,
        url,
        key: &key,
        replaces: call.params.filled("replaces").is_some(),
        question: &question,
    };
    Ok(portal.page(call, &page.show(reader)))
}

/// Takes a token from stock, by its serial or by a code that it shows.
async fn take(mut call: Call) -> Result<Reply, Failure> {
    let (typed, pin) = (call.params.owned("typed").unwrap_or_default(), call.params.take_secret("pin"));
    let mut serial = None;
    if Portal::open(&call).await?.account.may(&GET_SERIAL) {
        serial = call
            .errand(
                "getSerialByOtp",
                FindInStock { otp: Some(SecretText::from(typed.as_str())), token_type: None },
            )
            .await?;
    }
    let serial = Some(serial.map_or(typed, |serial| serial.to_string()));
    let problem = match call.errand("assign", TakeToken { serial, description: None, pin }).await {
        Ok(()) => return Ok(done("add")),
        Err(Failure::Refused { refusal: Refusal::UnknownSerial(_) | Refusal::Other(_), .. }) => {
            Snag::NotInStock
        }
        Err(failure) => snag(failure)?,
    };
    form(&call, "stock", Some(problem)).await
}
