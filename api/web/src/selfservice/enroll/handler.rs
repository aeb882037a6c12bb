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
use crate::components::url_encode;
use crate::flow::{Flow, oidc_url, with_query};
use crate::selfservice::context::{PortalContext, form_action, form_error, redirect_home, require_allowed};
use crate::selfservice::form_error::FormError;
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
        ("begin", _) => {
            let replaces = Vec::from_iter(call.params.get_owned("replaces"));
            begin(&mut call, &code, replaces).await
        }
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

/// Starts an enrollment. The tokens in `replaces` are deleted when it is complete.
pub(crate) async fn begin(call: &mut Call, code: &str, replaces: Vec<String>) -> Result<Reply, Failure> {
    let (flow, submitted) = (Flow::of(call).await?, call.params.get_owned("typed"));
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
    let first = replaces.first().map(|serial| url_encode(serial)).unwrap_or_default();
    let may_resume = view::needs_no_input(code) && replaces.len() <= 1;
    match flow.run(call, "enroll", EnrollmentStep::Begin { params: options, replaces }).await {
        Ok((enrolled, _)) => setup_page(call, &enrolled, None).await,
        Err(Failure::Refused { refusal: Refusal::StepUpRequired, .. }) if may_resume => {
            Ok(see_other(&with_query(&flow.url("confirm"), &format!("then={code}&replaces={first}"))))
        }
        Err(failure) => form(call, code, Some(form_error(failure)?)).await,
    }
}

/// Claims an unassigned token by its serial or current code.
async fn claim_token(mut call: Call) -> Result<Reply, Failure> {
    let (submitted, pin) =
        (call.params.get_owned("typed").unwrap_or_default(), call.params.take_secret("pin"));
    let mut serial = None;
    let PortalContext { account, flow, .. } = PortalContext::open(&call).await?;
    if account.is_permitted(&GET_SERIAL) {
        let search =
            FindUnassignedToken { otp: Some(SecretText::from(submitted.as_str())), token_type: None };
        (serial, _) = flow.run(&call, "getSerialByOtp", search).await?;
    }
    let serial = Some(serial.map_or(submitted, |serial| serial.to_string()));
    let problem = match flow.run(&call, "assign", ClaimToken { serial, description: None, pin }).await {
        // Claiming shows no code, so an application still asks for one.
        Ok(_) => {
            return Ok(if let Flow::Setup(request) = &flow {
                see_other(&oidc_url("confirm", request))
            } else {
                redirect_home("add")
            });
        }
        Err(Failure::Refused {
            refusal: Refusal::UnknownSerial(_) | Refusal::TokenInOtherRealm | Refusal::TokenAlreadyAssigned,
            ..
        }) => FormError::TokenUnavailable,
        Err(failure) => form_error(failure)?,
    };
    form(&call, "stock", Some(problem)).await
}
