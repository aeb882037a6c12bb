//! `/userservice/enroll`, and the follow-up steps for passkeys and OCRA2 apps.

use tessera_api_http::reply::image_tag;
use tessera_api_ops::enroll_params;
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::selfservice::enroll::EnrollmentStep;
use tessera_core::record::TokenType;

use super::SESSION;
use crate::linotp::admin::init::{self, ReplyFormat};
use crate::prelude::*;

pub(crate) const ENROLL: Doc = Doc::new("Enrolls a token for the user.", init::INIT.replies)
    .with_params(&[
        SESSION,
        &[
            required("type", Text, "token type"),
            optional("pin", Secret, "token PIN; required if the user has `setOTPPIN`, otherwise rejected"),
        ],
        QR_PARAMS,
    ])
    .extra_params("same parameters as `/admin/init`; owner, realm, scope and state are ignored")
    .differs_from_linotp(
        "An existing serial number is rejected, and so is a `forward` token that points to another \
         user's token. A supplied seed is ignored for `sms` and `email`.",
    );

pub(crate) async fn enroll(mut call: Call) -> Result<Reply, Failure> {
    let (options, form) = (Box::new(enroll_params::read(&mut call)?), ReplyFormat::read(&call.params)?);
    let is_password = options.token_type.as_deref().and_then(TokenType::find) == Some(TokenType::Pw);
    let mut enrolled = call.run_in_session("enroll", EnrollmentStep::Enroll(options)).await?;
    // Do not echo the password: the user just typed it, and no device needs to scan it.
    enrolled.seed_text.take_if(|_| is_password);
    Ok(form.reply(&enrolled))
}

pub(crate) const BEGIN_PASSKEY: Doc = Doc::new(
    "Returns fresh passkey creation options for a token.",
    &[value_with_detail::<bool, JsonObject>()],
)
.with_params(&[SESSION, ONE_SERIAL])
.differs_from_linotp(
    "A token that already has its passkey is rejected. The current `fido2_rp_id` is used, so that no \
             passkey is created for a domain that you have given up.",
);

pub(crate) async fn begin_passkey(call: Call) -> Result<Reply, Failure> {
    Ok(init::enrollment_json(
        &call
            .run_in_session("fido2_activate_begin", EnrollmentStep::Renew(call.params.get_owned("serial")))
            .await?,
    ))
}

pub(crate) const FINISH_PASSKEY: Doc =
    Doc::new("Registers a passkey created by the browser.", &[value_with_detail::<bool, JsonObject>()])
        .with_params(&[
            SESSION,
            ONE_SERIAL,
            &[required("attestationResponse", Text, "the browser's response as JSON")],
        ]);

pub(crate) async fn finish_passkey(call: Call) -> Result<Reply, Failure> {
    let action = EnrollmentStep::Register {
        serial: call.params.get_owned("serial"),
        attestation: call.params.get_owned("attestationResponse"),
        pin: None,
    };
    Ok(init::enrollment_json(&call.run_in_session("fido2_activate_finish", action).await?))
}

pub(crate) const OCRA: Doc = Doc::new("Runs the second step of an OCRA2 rollout.", &[value::<JsonObject>()])
    .with_params(&[SESSION, ONE_SERIAL, &[required("activationcode", Secret, "the code shown by the app")]]);

pub(crate) async fn activate_ocra(mut call: Call) -> Result<Reply, Failure> {
    let action = EnrollmentStep::ActivateOcra {
        serial: call.params.get_owned("serial"),
        code: call.params.take_secret("activationcode"),
    };
    let user = call.run_in_session("activateocratoken", ShowAccount).await?.user;
    let texts = enroll_params::detail_pairs(&call.run_in_session("activateocratoken", action).await?);
    let text = |name: &str| texts.iter().find(|(known, _)| known == name).map_or("", |(_, text)| text);
    Ok(reply::value(json!({
        "activate": true,
        "ocratoken": {
            "url": text("app_import"),
            "img": image_tag(text("app_import"), Some(reply::QR_WIDTH), None),
            "label": format!("{}@{}", user.login, user.realm),
            "serial": text("serial"),
            "transaction": text("transactionid"),
        },
    })))
}
