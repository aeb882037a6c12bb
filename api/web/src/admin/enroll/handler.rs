//! `/manage/tokens/new`: enrolls a token and verifies its first code.

use tessera_api_http::page_request::local_redirect;
use tessera_api_ops::enroll_params;
use tessera_core::algo::otpauth::OtpParameters;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::enrollment::draft::EnrolledToken;
use tessera_core::decide::tokens::enrollment_link::Invite;
use tessera_core::decide::tokens::find_by_otp::SerialByOtp;
use tessera_core::decide::tokens::lifecycle::{Assign, AssignUnowned};
use tessera_core::decide::tokens::show::ShowTokens;
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::decide::tokens::verify_enrollment::VerifyEnrollment;
use tessera_core::decide::users::userlist::UserList;
use tessera_core::decision::facts::SearchTerm;
use tessera_core::token::init::{EnrollmentDetail, Init};
use tessera_core::token::serial::NextSerial;

use super::view::{
    EnrollForm, EnrollMethod, first_code_form, first_code_page, one_time_secrets_page, pairing_page,
    passkey_page, recovery_codes_page, scan_page,
};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::tokens::link_page::link_page;
use crate::admin::tokens::row::{full_name, user_url};
use crate::components::form_problem;
use crate::components::token::token_url;
use crate::layout::Section;
use crate::prelude::*;

/// Maximum number of unassigned tokens to suggest. Any other serial can be typed in.
const MAX_SUGGESTIONS: u64 = 50;
const DEFAULT_DIGITS: u32 = 6;

pub(crate) async fn enroll(mut call: Call) -> Result<Reply, Failure> {
    let action = call.params.get_owned("action").unwrap_or_default();
    let result = match action.as_str() {
        "" => return form(&call, None).await,
        "create" => create(&mut call).await,
        "invite" => invite(&mut call).await,
        "assign" => assign(&call).await,
        "register" => register(&mut call).await,
        "confirm" => return verify_first_code(&mut call).await,
        _ => Err(Refusal::Invalid(text!(common_unknown_action_action, action)).into()),
    };
    match result {
        Ok(reply) => Ok(reply),
        Err(failure) => form(&call, Some(&form_problem(&call, failure)?)).await,
    }
}

/// Returns the new owner's username and realm.
fn owner(call: &Call) -> (String, String) {
    let (user, configuration) = (call.user(), call.shared.node.configuration());
    let Some(parsed) = user.parse(&configuration) else {
        return (String::new(), user.realm().unwrap_or_default().to_owned());
    };
    let (login, _) = parsed.lookup_order();
    let realm = parsed.realm.or_else(|| configuration.settings.default_realm());
    (login.to_owned(), realm.map(|realm| realm.to_string()).unwrap_or_default())
}

async fn form(call: &Call, problem: Option<&str>) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Tokens).await?;
    if !ctx.may_enroll() && !ctx.has_right("admin/assign") {
        return Err(Refusal::NotAllowed(text!(enroll_do_not_permission_enroll)).into());
    }
    let (login, realm) = owner(call);
    let configuration = call.shared.node.configuration();
    // The form for a new owner starts in the default realm.
    let shown_realm = configuration.settings.default_realm().filter(|_| realm.is_empty());
    let main_methods = configuration.main_methods(shown_realm.as_ref().map_or(&realm, |name| name.as_str()));
    let main_methods = main_methods.as_deref();
    let first = EnrollMethod::ALL.iter().copied().find(|method| method.is_main(main_methods));
    let method =
        call.params.text("type").and_then(EnrollMethod::named).or(first).unwrap_or(EnrollMethod::App);
    let contact = Contact::find(call, &ctx, &login, &realm).await?;
    let serial = match call.params.non_empty("serial") {
        Some(sent) => sent.to_owned(),
        None => next_serial(call, method).await?,
    };
    let unassigned =
        if method == EnrollMethod::Hardware { unassigned_serials(call).await? } else { Vec::new() };
    let content = EnrollForm {
        method,
        name: &contact.name,
        login: if problem.is_some() && contact.name.is_empty() { "" } else { &login },
        realm: &realm,
        serial: &serial,
        target: if method == EnrollMethod::Email { &contact.email } else { &contact.mobile },
        unassigned_serials: &unassigned,
        offers_pin: ctx.uses_token_pins || method == EnrollMethod::PinOnly,
        main_methods,
        problem,
        needs_public_url: call.params.text("action") == Some("invite") && !ctx.has_public_url,
        ctx: &ctx,
    };
    Ok(ctx.page_with_flash(call, ctx.say(msg::common_new_token), &content.render()))
}

/// Returns an unused serial. The form posts it back, so submitting twice creates only one token.
async fn next_serial(call: &Call, method: EnrollMethod) -> Result<String, Failure> {
    match TokenType::find(method.name()).filter(|_| method.generates_codes()) {
        Some(token_type) => {
            Ok(call.run_as_action("admin/check_serial", NextSerial { token_type }).await?.to_string())
        }
        None => Ok(String::new()),
    }
}

async fn unassigned_serials(call: &Call) -> Result<Vec<String>, Failure> {
    let show = ShowTokens {
        states: Some(vec![TokenState::Unassigned]),
        page: Some("1".to_owned()),
        page_size: Some(MAX_SUGGESTIONS.to_string()),
        sort_by: Some("TokenSerialnumber".to_owned()),
        ..ShowTokens::default()
    };
    let found = call.run_as_action("admin/show", show).await?;
    Ok(found.rows.iter().map(|token| token.serial.to_string()).collect())
}

#[derive(Default)]
struct Contact {
    name: String,
    mobile: String,
    email: String,
}

impl Contact {
    async fn find(call: &Call, ctx: &AdminContext, login: &str, realm: &str) -> Result<Self, Failure> {
        if login.is_empty() {
            return Ok(Self::default());
        }
        let unknown = Self { name: login.to_owned(), ..Self::default() };
        if !ctx.has_right("admin/userlist") {
            return Ok(unknown);
        }
        let term = SearchTerm { field: "username".to_owned(), pattern: login.to_owned() };
        let user = UserParams { realm: Some(realm.to_owned()), ..UserParams::default() };
        let found = match call.run_list(UserList { user, terms: vec![term] }).await {
            Ok((found, _permits)) => found.users,
            Err(Failure::Refused { .. }) => return Ok(unknown),
            Err(other) => return Err(other),
        };
        let Some(entry) = found.into_iter().next().map(|user| user.entry) else { return Ok(unknown) };
        let field = |name: &str| entry.attributes.get(name).cloned().unwrap_or_default();
        Ok(Self {
            name: full_name(&field("givenname"), &field("surname"), login),
            mobile: field("mobile"),
            email: field("email"),
        })
    }
}

/// Returns the URL of the owner's page, or of the token's page if the token is unassigned.
fn return_url(login: &str, realm: &str, serial: &str) -> String {
    if login.is_empty() { token_url(serial) } else { user_url(realm, login) }
}

async fn create(call: &mut Call) -> Result<Reply, Failure> {
    let method = EnrollMethod::parse(call.params.text("type").unwrap_or_default());
    let (login, realm) = owner(call);
    let mut request = Init { verify: method.generates_codes().then_some(true), ..enroll_params::read(call)? };
    let has_seed = request.seed.provided.is_some();
    request.seed.generate |= method.generates_codes() && !has_seed;
    let enrolled = call.run_as_action("admin/init", request).await?;
    let parameters = enrolled.otpauth_url.as_ref().and_then(|url| OtpParameters::from_uri(url.expose()));
    let digits = parameters.map_or(DEFAULT_DIGITS, |parameters| parameters.digits);
    let ctx = AdminContext::open(call, Section::Tokens).await?;
    let serial = enrolled.serial.as_str();
    let back = return_url(&login, &realm, serial);
    let prompt = first_code_form(&ctx, serial, digits, &back, None);
    let page = if method.generates_codes() && has_seed {
        first_code_page(&prompt)
    } else if let (true, Some(url)) = (method.generates_codes(), &enrolled.otpauth_url) {
        scan_page(&ctx, &Contact::find(call, &ctx, &login, &realm).await?.name, url.expose(), &prompt)
    } else if let Some(page) = device_page(&enrolled, (&login, &realm), &back, &ctx) {
        page
    } else if let texts = one_time_details(&enrolled)
        && !texts.is_empty()
    {
        one_time_secrets_page(ctx.language, serial, &texts, &back)
    } else {
        return Ok(Flash::new("create", serial).redirect_to(call, &back));
    };
    Ok(ctx.page(ctx.say(msg::common_new_token), &page, None))
}

/// Creates a link that lets the user enroll the token remotely.
async fn invite(call: &mut Call) -> Result<Reply, Failure> {
    let (login, realm) = owner(call);
    let request = Invite { token: enroll_params::read(call)?, send_email: true };
    let invitation = call.run_as_action("admin/invite", request).await?;
    let ctx = AdminContext::open(call, Section::Tokens).await?;
    let (until, back) = (invitation.expires_at, user_url(&realm, &login));
    let page = link_page(&ctx, invitation.link.expose(), invitation.sent_to.as_deref(), until, &back);
    Ok(ctx.page(ctx.say(msg::common_new_token), &page, None))
}

/// Renders the follow-up page for phone pairing, passkeys and recovery codes.
fn device_page(
    enrolled: &EnrolledToken,
    owner: (&str, &str),
    back: &str,
    ctx: &AdminContext,
) -> Option<Html> {
    let (serial, language) = (enrolled.serial.as_str(), ctx.language);
    enrolled.detail.iter().find_map(|(name, detail)| match (*name, detail) {
        ("lse_qr_url", EnrollmentDetail::Pairing(_, _, url)) => Some(pairing_page(ctx, serial, url, back)),
        ("registerrequest", EnrollmentDetail::Json(options)) => {
            Some(passkey_page(ctx, serial, options, owner, None))
        }
        ("codes", EnrollmentDetail::Json(list)) => {
            let list: Vec<String> = serde_json::from_str(list).ok()?;
            Some(recovery_codes_page(language, serial, &list, back))
        }
        _ => None,
    })
}

/// Registers the passkey that the browser created. If it is rejected, offers another attempt.
async fn register(call: &mut Call) -> Result<Reply, Failure> {
    let (login, realm) = owner(call);
    let request = enroll_params::read(call)?;
    let retry = Init { attestation: None, ..request.clone() };
    let problem = match call.run_as_action("admin/init", request).await {
        Ok(enrolled) => {
            let serial = enrolled.serial.as_str();
            let back = return_url(&login, &realm, serial);
            return Ok(Flash::new("create", serial).redirect_to(call, &back));
        }
        Err(Failure::Refused { refusal, .. }) => problem_text(call.page_request.language, &refusal),
        Err(other) => return Err(other),
    };
    let enrolled = call.run_as_action("admin/init", retry).await?;
    let ctx = AdminContext::open(call, Section::Tokens).await?;
    let creation_options = enrolled.detail.iter().find_map(|(_, detail)| match detail {
        EnrollmentDetail::Json(creation_options) => Some(creation_options.as_str()),
        EnrollmentDetail::Text(_) | EnrollmentDetail::Code(_) | EnrollmentDetail::Pairing(..) => None,
    });
    let serial = enrolled.serial.as_str();
    let page =
        passkey_page(&ctx, serial, creation_options.unwrap_or_default(), (&login, &realm), Some(&problem));
    Ok(ctx.page(ctx.say(msg::common_new_token), &page, None))
}

/// Returns the enrollment details that are shown only once.
fn one_time_details(enrolled: &EnrolledToken) -> Vec<(String, String)> {
    let detail = enroll_params::detail_pairs(enrolled);
    detail
        .into_iter()
        .filter(|(name, text)| name != "serial" && name != "googleurl" && !text.is_empty())
        .collect()
}

/// Assigns an unassigned token, identified by its serial or its current code.
async fn assign(call: &Call) -> Result<Reply, Failure> {
    let submitted = call.params.text("serial").unwrap_or_default().trim().to_owned();
    let (login, realm) = owner(call);
    if login.is_empty() {
        return Err(Refusal::MissingParameter("user").into());
    }
    let is_code = (6..=10).contains(&submitted.len()) && submitted.bytes().all(|byte| byte.is_ascii_digit());
    let otp_match = match is_code {
        true => {
            let otp = Some(SecretText::from(submitted.as_str()));
            let request = SerialByOtp { otp, token_type: None, realm: None, assigned: Some(false) };
            call.run_as_action("admin/getSerialByOtp", request).await?.map(|found| found.serial.to_string())
        }
        false => None,
    };
    let serial = otp_match.unwrap_or(submitted);
    let user = UserParams { user: login.clone(), realm: Some(realm.clone()), res_conf: None };
    let request = AssignUnowned(Assign { serials: vec![serial.clone()], user, pin: None });
    call.run_as_action("admin/assign", request).await?;
    Ok(Flash::new("assign", &serial).redirect_to(call, &user_url(&realm, &login)))
}

/// Verifies the first code and activates the token, or shows the form again with an error.
async fn verify_first_code(call: &mut Call) -> Result<Reply, Failure> {
    let otp = call.params.take_secret("otp").unwrap_or_default();
    let serial = call.params.get_owned("serial").unwrap_or_default();
    let back = call.params.text("back").and_then(local_redirect).unwrap_or("/manage/tokens").to_owned();
    let digits = call.params.number("digits")?.unwrap_or(DEFAULT_DIGITS);
    if call.run_as_action("admin/verify", VerifyEnrollment { serial: Some(serial.clone()), otp }).await? {
        return Ok(Flash::new("create", &serial).redirect_to(call, &back));
    }
    let ctx = AdminContext::open(call, Section::Tokens).await?;
    let form =
        first_code_form(&ctx, &serial, digits, &back, Some(ctx.say(msg::common_incorrect_code_wait_for)));
    Ok(ctx.page(ctx.say(msg::common_new_token), &first_code_page(&form), None))
}
