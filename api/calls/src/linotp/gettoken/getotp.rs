//! `ANY /gettoken/getotp`: a token's current OTP.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, SERIAL, USER, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, NO_DETAIL, Reply};
use tessera_core::decide::tokens::future_otps::{GetOtp, GetOtpReply};
use tessera_core::decision::Refusal;

use super::{disable_caching, map_failure};

pub(crate) const GETOTP: Doc =
    Doc::new("Returns a token's current OTP.", &[value::<OtpResponse<'_>>(), value::<NoUniqueToken<'_>>()])
        .notes("Must be enabled in the node settings, the system configuration and a policy.")
        .with_params(&[SERIAL, USER])
        .differs_from_linotp(
            "Requires the `getotp` permission. `curTime` is ignored, because it would reveal the OTP for any \
             time.",
        );

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "CurrentOtp")]
struct OtpResponse<'a> {
    result: bool,
    otpval: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pin: Option<&'a str>,
    pass: &'a str,
}

#[derive(Serialize, JsonSchema)]
struct NoUniqueToken<'a> {
    result: bool,
    description: &'a str,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    serials: Vec<&'a str>,
}

pub(crate) async fn getotp(call: Call) -> Result<Reply, Failure> {
    let request = GetOtp { selection: call.selection() };
    let outcome = call.run(request).await.map_err(|failure| map_failure("getotp", failure))?;
    let reply = match &outcome {
        GetOtpReply::Otp { otp, pin, pass } => {
            let pin = pin.as_ref().map(|pin| pin.expose());
            let value = OtpResponse { result: true, otpval: otp.expose(), pin, pass: pass.expose() };
            reply::success(value, 0, NO_DETAIL)
        }
        GetOtpReply::NotUnique(serials) => {
            let description = if serials.is_empty() { "No token found" } else { "Multiple tokens found" };
            let serials = serials.iter().map(|serial| serial.as_str()).collect();
            reply::success(NoUniqueToken { result: false, description, serials }, 0, NO_DETAIL)
        }
        GetOtpReply::NotAllowed => {
            let text = "no gettoken policy allows you to retrieve this token's OTP";
            return Err(Failure::Refused { refusal: Refusal::Denied(text.into()), id: 1 });
        }
    };
    Ok(disable_caching(reply))
}
