//! Parses enrollment parameters, and extracts the setup details to show to the user.

use std::iter;

use tessera_api_http::call::Call;
use tessera_api_http::params::{Params, invalid};
use tessera_core::decide::tokens::enroll::EnrolledToken;
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;
use tessera_core::token::init::{CardPins, EnrollmentDetail, Init, OcraParams, SeedSource, UpstreamParams};
use tessera_core::token::ocra2::callback::CallbackParams;

/// Flattens the enrollment details into name-value pairs.
pub fn detail_pairs(enrolled: &EnrolledToken) -> Vec<(String, String)> {
    let url = enrolled.otpauth_url.as_ref();
    let common = [("otpkey", enrolled.seed_text.as_ref()), ("enrollment_url", url), ("googleurl", url)];
    let type_specific = enrolled.detail.iter().map(|(name, detail)| match detail {
        EnrollmentDetail::Text(text) | EnrollmentDetail::Code(text) => (*name, text.expose()),
        EnrollmentDetail::Json(text) | EnrollmentDetail::Pairing(_, _, text) => (*name, text.as_str()),
    });
    let common = common.into_iter().filter_map(|(name, text)| Some((name, text?.expose())));
    let detail = common.chain(type_specific).map(|(name, text)| (name.to_owned(), text.to_owned()));
    iter::once(("serial".to_owned(), enrolled.serial.to_string())).chain(detail).collect()
}

pub fn read(call: &mut Call) -> Result<Init, Refusal> {
    let user = call.user();
    let supplied_seed = call.params.take_secret("otpkey").filter(|seed| !seed.expose().is_empty());
    let pin = call.params.take_secret("pin");
    let device_pin = call.params.take_secret("otppin").or_else(|| call.params.take_secret("ocrapin"));
    let card_pins = CardPins {
        user: call.params.take_secret("userpin"),
        security_officer: call.params.take_secret("sopin"),
    };
    let activation_code = call.params.take_secret("activationcode").filter(|code| !code.expose().is_empty());
    let params = &call.params;
    Ok(Init {
        token_type: params.owned("type"),
        serial: params.owned("serial"),
        prefix: params.owned("prefix"),
        seed: SeedSource { provided: supplied_seed, generate: parse_genkey(params)? },
        otplen: params.number("otplen")?,
        hashlib: params.owned("hashlib"),
        pin,
        encrypt_pin: params.is_set("encryptpin"),
        user,
        description: params.text("description").map(str::to_owned),
        enable: params.flag("enable")?,
        scope: params.owned("scope"),
        verify: params.flag("verify")?,
        rollout: params.has("rollout"),
        time_step: params.number("timeStep")?,
        time_window: params.number("timeWindow")?,
        time_shift: params.number("timeShift")?,
        once: params.has("onetime"),
        device_pin,
        card_pins,
        public_uid: params.text("public_uid").map(str::to_owned),
        ocra: OcraParams {
            suite: params.owned("ocrasuite"),
            shared_secret: params.has("sharedsecret"),
            activation_code,
            message: params.owned("message"),
            callback: CallbackParams {
                suppressed: params.has("no_callback"),
                id: params.owned("callback.id"),
                user: params.owned("callback.user"),
                password: params.owned("callback.password").map(SecretText::new),
            },
        },
        forward_serial: params.owned("forward.serial"),
        yubico_id: params.owned("yubico.tokenid"),
        phone: params.owned("phone"),
        email_address: params.owned("email_address"),
        remote: remote_token_params(params)?,
        radius: radius_token_params(params)?,
        phase: params.owned("phase"),
        app_id: params.owned("appid"),
        attestation: params.owned("attestationResponse"),
    })
}

fn remote_token_params(params: &Params) -> Result<UpstreamParams, Refusal> {
    Ok(UpstreamParams {
        server: params.owned("remote.server"),
        path: params.owned("remote.path"),
        user: params.owned("remote.user"),
        serial: params.owned("remote.serial"),
        realm: params.owned("remote.realm"),
        res_conf: params.owned("remote.resConf"),
        checks_pin: params.flag("remote.local_checkpin")?,
        secret: None,
    })
}

fn radius_token_params(params: &Params) -> Result<UpstreamParams, Refusal> {
    Ok(UpstreamParams {
        server: params.owned("radius.server"),
        user: params.owned("radius.user"),
        secret: params.owned("radius.secret").map(SecretText::new),
        checks_pin: params.flag("radius.local_checkpin")?,
        ..UpstreamParams::default()
    })
}

pub fn parse_genkey(params: &Params) -> Result<bool, Refusal> {
    match params.non_empty("genkey").map(str::trim) {
        None | Some("0") => Ok(false),
        Some("1") => Ok(true),
        Some(_) => Err(invalid("genkey", "expected 0 or 1")),
    }
}
