//! Parses enrollment parameters, and extracts the setup details to show to the user.

use std::iter;

use tessera_api_http::call::Call;
use tessera_api_http::params::{Params, invalid_param};
use tessera_core::decide::enrollment::draft::EnrolledToken;
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;
use tessera_core::token::init::{
    CallbackParams, CardPins, EnrollmentDetail, Init, OcraParams, SeedSource, UpstreamParams,
};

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

/// Reads the parameters that an invitation takes too.
pub fn read_common(call: &mut Call) -> Result<Init, Refusal> {
    let (user, pin) = (call.user(), call.params.take_secret("pin"));
    let params = &call.params;
    Ok(Init {
        token_type: params.get_owned("type"),
        prefix: params.get_owned("prefix"),
        otplen: params.number("otplen")?,
        hashlib: params.get_owned("hashlib"),
        pin,
        encrypt_pin: params.is_set("encryptpin"),
        user,
        description: params.text("description").map(str::to_owned),
        scope: params.get_owned("scope"),
        rollout: params.has("rollout"),
        time_step: params.number("timeStep")?,
        time_window: params.number("timeWindow")?,
        time_shift: params.number("timeShift")?,
        ..Init::default()
    })
}

pub fn read(call: &mut Call) -> Result<Init, Refusal> {
    let common = read_common(call)?;
    let supplied_seed = call.params.take_secret("otpkey").filter(|seed| !seed.expose().is_empty());
    let device_pin = call.params.take_secret("otppin").or_else(|| call.params.take_secret("ocrapin"));
    let card_pins = CardPins {
        user: call.params.take_secret("userpin"),
        security_officer_pin: call.params.take_secret("sopin"),
    };
    let activation_code = call.params.take_secret("activationcode").filter(|code| !code.expose().is_empty());
    let params = &call.params;
    Ok(Init {
        serial: params.get_owned("serial"),
        seed: SeedSource { provided: supplied_seed, generate: parse_genkey(params)? },
        enable: params.flag("enable")?,
        verify: params.flag("verify")?,
        single_use: params.has("onetime"),
        device_pin,
        card_pins,
        public_uid: params.text("public_uid").map(str::to_owned),
        ocra: OcraParams {
            suite: params.get_owned("ocrasuite"),
            shared_secret: params.has("sharedsecret"),
            activation_code,
            message: params.get_owned("message"),
            callback: CallbackParams {
                callback_disabled: params.has("no_callback"),
                id: params.get_owned("callback.id"),
                user: params.get_owned("callback.user"),
                password: params.get_owned("callback.password").map(SecretText::new),
            },
        },
        forward_serial: params.get_owned("forward.serial"),
        yubico_id: params.get_owned("yubico.tokenid"),
        phone: params.get_owned("phone"),
        email_address: params.get_owned("email_address"),
        remote: remote_token_params(params)?,
        radius: radius_token_params(params)?,
        phase: params.get_owned("phase"),
        app_id: params.get_owned("appid"),
        attestation: params.get_owned("attestationResponse"),
        ..common
    })
}

fn remote_token_params(params: &Params) -> Result<UpstreamParams, Refusal> {
    Ok(UpstreamParams {
        server: params.get_owned("remote.server"),
        path: params.get_owned("remote.path"),
        user: params.get_owned("remote.user"),
        serial: params.get_owned("remote.serial"),
        realm: params.get_owned("remote.realm"),
        res_conf: params.get_owned("remote.resConf"),
        checks_pin: params.flag("remote.local_checkpin")?,
        ..UpstreamParams::default()
    })
}

fn radius_token_params(params: &Params) -> Result<UpstreamParams, Refusal> {
    Ok(UpstreamParams {
        server: params.get_owned("radius.server"),
        user: params.get_owned("radius.user"),
        secret: params.get_owned("radius.secret").map(SecretText::new),
        checks_pin: params.flag("radius.local_checkpin")?,
        allows_unsigned: params.flag("radius.allow_unsigned")?,
        ..UpstreamParams::default()
    })
}

pub fn parse_genkey(params: &Params) -> Result<bool, Refusal> {
    match params.non_empty("genkey").map(str::trim) {
        None | Some("0") => Ok(false),
        Some("1") => Ok(true),
        Some(_) => Err(invalid_param("genkey", "expected 0 or 1")),
    }
}
