//! `ANY /admin/getSerialByOtp`, `ANY /admin/check_serial`, `ANY /admin/totp_lookup`.

use tessera_core::decide::tokens::find_by_otp::{OtpOwner, OtpTimeStep, SerialByOtp, TotpLookup};
use tessera_core::time::UnixMillis;
use tessera_core::token::serial::{CheckSerialFree, SerialProposal};

use crate::prelude::*;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "OtpOwner")]
struct Owner<'a> {
    success: bool,
    serial: &'a str,
    user_login: &'a str,
    user_resolver: &'a str,
}

pub(crate) const GET_SERIAL_BY_OTP: Doc =
    Doc::new("Finds the token that generated an OTP.", &[value::<Owner<'_>>()])
        .notes("Does not change any counter. If no token matches, all three strings are empty.")
        .with_params(&[&[
            required("otp", Secret, "the OTP"),
            optional("type", Text, "filter by token type"),
            optional("realm", Text, "filter by realm"),
            optional("assigned", OneOf(&["0", "1"]), "only unassigned (0) or assigned (1) tokens"),
        ]])
        .differs_from_linotp(
            "The OTP stays valid. The search skips tokens outside your permissions, static passwords, tokens \
             whose OTPs are sent, and tokens that another server checks.",
        );

pub(crate) async fn get_serial_by_otp(mut call: Call) -> Result<Reply, Failure> {
    let otp = call.params.take_secret("otp");
    let params = &call.params;
    let request = SerialByOtp {
        otp,
        token_type: params.get_owned("type"),
        realm: params.get_owned("realm"),
        assigned: match params.text("assigned") {
            Some("1") => Some(true),
            Some("0") => Some(false),
            Some(_) | None => None,
        },
    };
    let found = call.run(request).await?;
    let (serial, login, resolver) = match &found {
        Some(OtpOwner { serial, login, resolver }) => {
            (serial.as_str(), login.as_str(), resolver.as_ref().map_or("", |resolver| resolver.as_str()))
        }
        None => ("", "", ""),
    };
    Ok(reply::value(Owner { success: true, serial, user_login: login, user_resolver: resolver }))
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "SerialProposal")]
struct Proposal<'a> {
    unique: bool,
    new_serial: &'a str,
}

pub(crate) const CHECK_SERIAL: Doc = Doc::new(
    "Checks whether a serial number is free and suggests another if not.",
    &[value::<Proposal<'_>>()],
)
.with_params(&[ONE_SERIAL]);

pub(crate) async fn check_serial(call: Call) -> Result<Reply, Failure> {
    let requested = call.params.non_empty("serial").ok_or(Refusal::MissingParameter("serial"))?;
    let SerialProposal { unique, new_serial } =
        call.run(CheckSerialFree { serial: requested.to_owned() }).await?;
    Ok(reply::value(Proposal { unique, new_serial: new_serial.as_str() }))
}

#[derive(Serialize, JsonSchema)]
struct TotpMatch<'a> {
    serial: &'a str,
    otp: &'a str,
    counter: u64,
    time: String,
    seconds: u64,
    span: u64,
}

pub(crate) const TOTP_LOOKUP: Doc = Doc::new(
    "Finds the time at which a TOTP token generates an OTP.",
    &[value_with_detail::<bool, TotpMatch<'_>>()],
)
.with_params(&[
    ONE_SERIAL,
    &[
        required("otp", Secret, "the OTP"),
        optional("window", Text, "how far back to search, excluding the current OTP (default: `24h`)"),
    ],
])
.differs_from_linotp("The window is at most 31 days.");

/// Error replies use `id` 0.
pub(crate) async fn totp_lookup(mut call: Call) -> Result<Reply, Failure> {
    let otp = call.params.take_secret("otp");
    let request = TotpLookup {
        serial: call.params.get_owned("serial"),
        otp: otp.clone(),
        window: call.params.get_owned("window"),
    };
    let found = call.run(request).await.map_err(Failure::with_zero_id)?;
    let Some(OtpTimeStep { serial, counter, seconds, span }) = found else { return Ok(reply::value(false)) };
    let detail = TotpMatch {
        serial: serial.as_str(),
        // Echoes the past OTP that the caller sent.
        otp: otp.as_ref().map_or("", |otp| otp.expose()),
        counter,
        time: UnixMillis::from_seconds(seconds).format("%FT%T"),
        seconds,
        span,
    };
    Ok(reply::success(true, 1, Some(detail)))
}
