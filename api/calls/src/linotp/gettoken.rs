//! `/gettoken`: retrieves a token's upcoming OTPs. Disabled by default (see `http.disabled_controllers`).

use std::fmt::Write as _;

use http::header::{CACHE_CONTROL, HeaderValue};
use tessera_api_http::reply::escape;
use tessera_core::decide::tokens::future_otps::{GetOtp, GetOtpReply, GetOtps, OtpList};
use tessera_core::token::UpcomingOtps;

use crate::prelude::*;

/// Sets the reply `id` of a refusal to 0. Also prefixes the message with the endpoint name, unless the refusal is a
/// policy denial.
fn map_failure(method: &str, failure: Failure) -> Failure {
    match failure {
        Failure::Refused { refusal: refusal @ Refusal::NotAllowed(_), .. } => {
            Failure::Refused { refusal, id: 0 }
        }
        Failure::Refused { refusal, .. } => {
            let refusal = refusal.reworded(format!("gettoken/{method} failed: {refusal}").into());
            Failure::Refused { refusal, id: 0 }
        }
        other @ (Failure::Unaudited(_) | Failure::Status { .. } | Failure::Run(_)) => other,
    }
}

/// Disables caching, because the reply contains credentials.
fn disable_caching(reply: Reply) -> Reply {
    reply.header(CACHE_CONTROL, HeaderValue::from_static("no-store"))
}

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

pub(crate) const GETMULTIOTP: Doc =
    Doc::new("Lists a token's upcoming OTPs.", &[value::<OtpListResponse<'_>>(), Content::Other("text/html")])
        .notes(
            "Must be enabled in the node settings, the system configuration and a policy. The policy limits the count.",
        )
        .with_params(&[
            ONE_SERIAL,
            &[
                required("count", Number, "number of OTPs"),
                optional("view", Text, "`1` for a printable page"),
            ],
        ])
    .differs_from_linotp(
        "TOTP values follow the device's clock. `curTime` is ignored, because it would defeat the limit.",
    );

pub(crate) async fn getmultiotp(call: Call) -> Result<Reply, Failure> {
    // A non-numeric value is reported as a missing count.
    let count = call.params.non_empty("count").and_then(|count| count.trim().parse().ok());
    let request = GetOtps { serial: call.params.get_owned("serial"), count };
    let list = call.run(request).await.map_err(|failure| map_failure("getmultiotp", failure))?;
    if call.params.non_empty("view").is_some() {
        return Ok(disable_caching(Reply::html(printable_page(&list))));
    }
    Ok(disable_caching(reply::success(render(&list), 0, NO_DETAIL)))
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "OtpList")]
struct OtpListResponse<'a> {
    #[serde(rename = "type")]
    token_type: &'a str,
    otp: Members<OtpEntry<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    shift: Option<i64>,
    #[serde(rename = "timeStepping", skip_serializing_if = "Option::is_none")]
    time_step: Option<u64>,
    result: bool,
    serial: &'a str,
}

#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
enum OtpEntry<'a> {
    Value(&'a str),
    InStep { otpval: &'a str, time: String },
}

fn render(list: &OtpList) -> OtpListResponse<'_> {
    let (otps, steps) = match &list.values {
        UpcomingOtps::Counters(values) => {
            (values.iter().map(|(counter, otp)| (counter.to_string(), plain_otp(otp))).collect(), None)
        }
        UpcomingOtps::Steps { values, shift, length } => {
            let entries = values.iter().map(|(step, begins, otp)| {
                (step.to_string(), OtpEntry::InStep { otpval: otp.expose(), time: begins.format("%F %T") })
            });
            (entries.collect(), Some((*shift, *length)))
        }
        UpcomingOtps::Days(values) => {
            (values.iter().map(|(date, otp)| (date.format(DAY_FORMAT), plain_otp(otp))).collect(), None)
        }
    };
    OtpListResponse {
        token_type: list.token_type,
        otp: Members(otps),
        shift: steps.map(|(shift, _)| shift),
        time_step: steps.map(|(_, length)| length),
        result: true,
        serial: list.serial.as_str(),
    }
}

fn plain_otp(otp: &SecretText) -> OtpEntry<'_> {
    OtpEntry::Value(otp.expose())
}

const DAY_FORMAT: &str = "%y-%m-%d";

/// Renders a printable table.
fn printable_page(list: &OtpList) -> String {
    let (head, rows): (_, Vec<(String, &str)>) = match &list.values {
        UpcomingOtps::Counters(values) => {
            ("Counter", values.iter().map(|(counter, otp)| (counter.to_string(), otp.expose())).collect())
        }
        UpcomingOtps::Steps { values, .. } => (
            "Valid from (UTC)",
            values.iter().map(|(_, begins, otp)| (begins.format("%F %T"), otp.expose())).collect(),
        ),
        UpcomingOtps::Days(values) => {
            ("Day", values.iter().map(|(date, otp)| (date.format(DAY_FORMAT), otp.expose())).collect())
        }
    };
    let title = format!("{} {}", list.token_type, list.serial);
    let title = escape(&title);
    let mut page = format!(
        "<!DOCTYPE html>\n<html lang=\"en\">\n<head><title>{title}</title></head>\n\
         <body><h1>{title}</h1>\n<table>\n<tr><th>{head}</th><th>OTP</th></tr>\n"
    );
    for (due, otp) in rows {
        // Writing to a String cannot fail.
        let _ = writeln!(page, "<tr><td>{due}</td><td>{}</td></tr>", escape(otp));
    }
    page.push_str("</table></body>\n</html>\n");
    page
}
