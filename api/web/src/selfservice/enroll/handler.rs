//! `/selfservice/new`: adds a sign-in method.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, see_other, svg_uri};
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::enroll::SetUp;
use tessera_core::decide::selfservice::stock::{FindInStock, TakeToken};
use tessera_core::decide::tokens::enroll::Enrolled;
use tessera_core::decision::Refusal;
use tessera_core::policy::catalogue::selfservice::{ASSIGN, GET_SERIAL};
use tessera_core::record::{Stage, TokenType};
use tessera_core::secret::SecretText;
use tessera_core::token::init::{Init, SeedSource, Shown};

use super::view::{self, ADDABLE, EnrollForm, ToScan};
use crate::components::form::encoded;
use crate::components::token;
use crate::selfservice::context::{PortalContext, done, form_action, form_error, need};
use crate::selfservice::layout::FormError;
use crate::selfservice::second_factor::view::FactorInput;
use crate::selfservice::{recovery, verify};

/// Length of the public ID at the start of a YubiKey OTP.
const YUBICO_ID: usize = 12;

impl PortalContext {
    pub(crate) fn offers(&self) -> Vec<&'static str> {
        let account = &self.account;
        let is_offered = |code: &&str| match TokenType::find(code) {
            None => account.may(&ASSIGN),
            // Recovery codes are only a fallback for another method.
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
    let portal = PortalContext::open(&call).await?;
    Ok(portal.page(&call, &view::choice(portal.reader(), &portal.offers())))
}

/// `ANY /selfservice/new/{type}`.
pub(crate) async fn one(mut call: Call) -> Result<Reply, Failure> {
    let code = call.at("type").to_owned();
    need(ADDABLE.contains(&code.as_str()))?;
    match (form_action(&call).as_str(), code.as_str()) {
        ("begin", "stock") => take(call).await,
        ("begin", _) => begin(&mut call, &code).await,
        _ => form(&call, &code, None).await,
    }
}

async fn form(call: &Call, code: &str, error: Option<FormError>) -> Result<Reply, Failure> {
    let portal = PortalContext::open(call).await?;
    need(error.is_some() || portal.offers().contains(&code))?;
    portal.need_fresh()?;
    let (stored, may_edit) =
        TokenType::find(code).and_then(|known| portal.account.address(known)).unwrap_or(("", true));
    let page = EnrollForm {
        code,
        // Ignore values from the URL, since a link could prefill an attacker's number.
        typed: call.params.text("typed").filter(|_| call.page_request.posts).unwrap_or(stored),
        is_fixed: !may_edit,
        finds_by_code: portal.account.may(&GET_SERIAL),
        pin: portal.account.pin_rule.clone(),
        error,
    };
    Ok(portal.page(call, &page.show(portal.reader())))
}

pub(crate) async fn begin(call: &mut Call, code: &str) -> Result<Reply, Failure> {
    let (typed, replaces) = (call.params.owned("typed"), call.params.owned("replaces"));
    let given = call.params.take_secret("otpkey").filter(|_| !view::begins_at_once(code));
    let wish = Box::new(Init {
        token_type: Some(code.to_owned()),
        seed: SeedSource { given, generate: false },
        device_pin: call.params.take_secret("otppin"),
        yubico_id: typed.as_ref().map(|typed| typed.chars().take(YUBICO_ID).collect()),
        phone: typed.clone(),
        email_address: typed,
        ..Init::default()
    });
    match call.run_in_session("enroll", SetUp::Begin { wish, replaces: replaces.clone() }).await {
        Ok(enrolled) => show(call, &enrolled, None).await,
        Err(Failure::Refused { refusal: Refusal::StaleFactor, .. }) if view::begins_at_once(code) => {
            Ok(see_other(&format!(
                "/selfservice/confirm?then={code}&replaces={}",
                encoded(&replaces.unwrap_or_default())
            )))
        }
        Err(failure) => form(call, code, Some(form_error(failure)?)).await,
    }
}

/// Renders the setup data for a new token and prompts for its first response.
pub(crate) async fn show(
    call: &mut Call,
    enrolled: &Enrolled,
    problem: Option<FormError>,
) -> Result<Reply, Failure> {
    let portal = PortalContext::also_at(call, Stage::Invited).await?;
    let (token, reader) = (portal.token(enrolled.serial.as_str())?, portal.reader());
    let mut question = portal.question(call, token, None, problem);
    let mut url =
        enrolled.otpauth_url.as_ref().map(SecretText::expose).filter(|_| recovery::handler::drifts(token));
    for (name, shown) in &enrolled.detail {
        match (*name, shown) {
            ("lse_qr_url", Shown::Pairing(_, _, text)) => url = Some(text),
            ("codes", Shown::Json(list)) => {
                let codes: Vec<String> = serde_json::from_str(list).unwrap_or_default();
                return Ok(portal.page(call, &view::recovery_codes(reader, &codes)));
            }
            ("registerrequest", Shown::Json(wished)) => {
                question.wanted = FactorInput::NewPasskey(wished.clone());
                return Ok(portal.page(call, &portal.way(call, token).trial(reader, &question, false)));
            }
            _ => {}
        }
    }
    let Some(url) = url else { return verify::continue_setup(call, &portal, token, "ask").await };
    let (image, key) = (svg_uri(url), token::grouped(url));
    let page = ToScan {
        image: &image,
        url,
        key: &key,
        replaces: call.params.filled("replaces").is_some(),
        question: &question,
    };
    Ok(portal.page(call, &page.show(reader)))
}

/// Claims an unassigned token by its serial or current code.
async fn take(mut call: Call) -> Result<Reply, Failure> {
    let (typed, pin) = (call.params.owned("typed").unwrap_or_default(), call.params.take_secret("pin"));
    let mut serial = None;
    if PortalContext::open(&call).await?.account.may(&GET_SERIAL) {
        serial = call
            .run_in_session(
                "getSerialByOtp",
                FindInStock { otp: Some(SecretText::from(typed.as_str())), token_type: None },
            )
            .await?;
    }
    let serial = Some(serial.map_or(typed, |serial| serial.to_string()));
    let problem = match call.run_in_session("assign", TakeToken { serial, description: None, pin }).await {
        Ok(()) => return Ok(done("add")),
        Err(Failure::Refused { refusal: Refusal::UnknownSerial(_) | Refusal::Other(_), .. }) => {
            FormError::NotInStock
        }
        Err(failure) => form_error(failure)?,
    };
    form(&call, "stock", Some(problem)).await
}
