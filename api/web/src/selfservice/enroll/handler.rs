//! `/selfservice/new`: adds a sign-in method.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, see_other};
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::claim_token::{ClaimToken, FindUnassignedToken};
use tessera_core::decide::selfservice::enroll::EnrollmentStep;
use tessera_core::decision::Refusal;
use tessera_core::policy::catalogue::selfservice::{ASSIGN, GET_SERIAL};
use tessera_core::record::TokenType;
use tessera_core::secret::SecretText;
use tessera_core::token::init::{Init, SeedSource};

use super::view::{self, ENROLLABLE_TYPES, EnrollForm};
use crate::components::form::url_encode;
use crate::selfservice::context::{PortalContext, form_action, form_error, redirect_home, require_allowed};
use crate::selfservice::layout::FormError;
use crate::selfservice::verify_token::setup_page;

/// Length of the public ID at the start of a YubiKey OTP.
const YUBICO_ID_LEN: usize = 12;

impl PortalContext {
    pub(crate) fn enrollable_types(&self) -> Vec<&'static str> {
        let account = &self.account;
        let is_offered = |code: &&str| match TokenType::find(code) {
            None => account.is_permitted(&ASSIGN),
            // Offer recovery codes only if the user has another method, because they are just a fallback.
            Some(TokenType::Tan) if !account.tokens.iter().any(OwnToken::is_finished) => false,
            Some(token_type) => {
                account.may_add(token_type) && account.address(token_type) != Some(("", false))
            }
        };
        ENROLLABLE_TYPES.into_iter().filter(is_offered).collect()
    }
}

/// `GET /selfservice/new`.
pub(crate) async fn type_picker(call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    Ok(portal.page(&call, &view::type_picker(portal.viewer(), &portal.enrollable_types())))
}

/// `ANY /selfservice/new/{type}`.
pub(crate) async fn enroll_type(mut call: Call) -> Result<Reply, Failure> {
    let code = call.path_param("type").to_owned();
    require_allowed(ENROLLABLE_TYPES.contains(&code.as_str()))?;
    match (form_action(&call).as_str(), code.as_str()) {
        ("begin", "stock") => claim_token(call).await,
        ("begin", _) => begin(&mut call, &code).await,
        _ => form(&call, &code, None).await,
    }
}

async fn form(call: &Call, code: &str, error: Option<FormError>) -> Result<Reply, Failure> {
    let portal = PortalContext::open(call).await?;
    require_allowed(error.is_some() || portal.enrollable_types().contains(&code))?;
    portal.require_recent_mfa()?;
    let (stored, may_edit) =
        TokenType::find(code).and_then(|known| portal.account.address(known)).unwrap_or(("", true));
    let page = EnrollForm {
        code,
        // Ignore values from the URL, since a crafted link could prefill an attacker's phone number.
        value: call.params.text("typed").filter(|_| call.page_request.is_post).unwrap_or(stored),
        is_read_only: !may_edit,
        accepts_code: portal.account.is_permitted(&GET_SERIAL),
        pin: portal.account.pin_rule.clone(),
        error,
    };
    Ok(portal.page(call, &page.render(portal.viewer())))
}

pub(crate) async fn begin(call: &mut Call, code: &str) -> Result<Reply, Failure> {
    let (submitted, replaces) = (call.params.get_owned("typed"), call.params.get_owned("replaces"));
    let provided = call.params.take_secret("otpkey").filter(|_| !view::needs_no_input(code));
    let options = Box::new(Init {
        token_type: Some(code.to_owned()),
        seed: SeedSource { provided, generate: false },
        device_pin: call.params.take_secret("otppin"),
        yubico_id: submitted.as_ref().map(|submitted| submitted.chars().take(YUBICO_ID_LEN).collect()),
        phone: submitted.clone(),
        email_address: submitted,
        ..Init::default()
    });
    match call
        .run_in_session("enroll", EnrollmentStep::Begin { params: options, replaces: replaces.clone() })
        .await
    {
        Ok(enrolled) => setup_page(call, &enrolled, None).await,
        Err(Failure::Refused { refusal: Refusal::StepUpRequired, .. }) if view::needs_no_input(code) => {
            Ok(see_other(&format!(
                "/selfservice/confirm?then={code}&replaces={}",
                url_encode(&replaces.unwrap_or_default())
            )))
        }
        Err(failure) => form(call, code, Some(form_error(failure)?)).await,
    }
}

/// Claims an unassigned token by its serial or current code.
async fn claim_token(mut call: Call) -> Result<Reply, Failure> {
    let (submitted, pin) =
        (call.params.get_owned("typed").unwrap_or_default(), call.params.take_secret("pin"));
    let mut serial = None;
    if PortalContext::open(&call).await?.account.is_permitted(&GET_SERIAL) {
        serial = call
            .run_in_session(
                "getSerialByOtp",
                FindUnassignedToken { otp: Some(SecretText::from(submitted.as_str())), token_type: None },
            )
            .await?;
    }
    let serial = Some(serial.map_or(submitted, |serial| serial.to_string()));
    let problem = match call.run_in_session("assign", ClaimToken { serial, description: None, pin }).await {
        Ok(()) => return Ok(redirect_home("add")),
        Err(Failure::Refused {
            refusal: Refusal::UnknownSerial(_) | Refusal::TokenInOtherRealm | Refusal::TokenAlreadyAssigned,
            ..
        }) => FormError::TokenUnavailable,
        Err(failure) => form_error(failure)?,
    };
    form(&call, "stock", Some(problem)).await
}
