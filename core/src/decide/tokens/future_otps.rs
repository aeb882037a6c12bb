//! `/gettoken`: returns a token's future OTPs, for printed lists and daily passwords.
//!
//! These OTPs can be used to log in. They are therefore returned only if the feature is enabled, the caller has the
//! `getotp` permission, and a policy in the token's realm sets how many may be read. Reading does not consume them.
//!
//! LinOTP's `curTime` parameter is not supported, because callers could vary it to read any number of OTPs.

use crate::decide::rights::token_effects::require_wherever_accepted;
use crate::token::{Attempt, TokenError, UpcomingOtps};

use crate::decide::policy_lookup::{PolicyTarget, value};
use crate::decide::prelude::*;
use crate::decide::rights::token_selection::Selection;
use crate::decide::rights::{permitted_token, require_permission_for_selection, require_unprotected_tokens};
use crate::policy::catalogue::admin;

/// Maximum number of OTPs per request, regardless of policy.
const OTPS_MAX: u32 = 10_000;

/// `gettoken/getotp`: returns a token's current OTP.
#[derive(Clone, Debug, Default)]
pub struct GetOtp {
    /// Selects a token by serial, or by a user who owns exactly one token.
    pub selection: Selection,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GetOtpReply {
    Otp {
        otp: SecretText,
        /// The PIN, if it is stored reversibly.
        pin: Option<SecretText>,
        /// The OTP combined with the PIN, if the PIN is available.
        pass: SecretText,
    },
    /// The selection did not match exactly one token. Holds the matching serials.
    NotUnique(Vec<Serial>),
    /// No policy allows the caller to read any OTPs.
    NotAllowed,
}

impl Request for GetOtp {
    type Reply = GetOtpReply;
    /// A read barrier is needed because a serial with a wildcard requires a scan of the tokens.
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<GetOtpReply, Stop> {
        require_getotp_enabled(cx)?;
        let selected = self.selection.resolve(cx)?;
        require_permission_for_selection(cx, &admin::GETOTP, &self.selection, &selected)?;
        let mut serials = selected.serials;
        serials.sort_unstable();
        serials.dedup();
        let serial = match (serials.as_slice(), self.selection.exact_serial()) {
            ([serial], _) => serial.clone(),
            ([], Some(serial)) => return Err(Refusal::UnknownSerial(serial.to_owned()).into()),
            _ => return Ok(GetOtpReply::NotUnique(serials)),
        };
        let Some(token) = cx.view.token(&serial) else { return Ok(GetOtpReply::NotUnique(Vec::new())) };
        require_unprotected_tokens(cx, std::slice::from_ref(&serial))?;
        if otp_limit(cx, &token)? <= 0 {
            cx.note("no policy in scope gettoken allows it");
            return Ok(GetOtpReply::NotAllowed);
        }
        let values = future_otps(cx, &serial, &token, 1)?;
        let Some(otp) = values.first().cloned() else { return Ok(GetOtpReply::NotAllowed) };
        let pin = match &token.pin {
            Pin::Reversible(sealed) => {
                let opened = cx.facts.keyring.open(Purpose::UserPin, serial.as_str(), sealed)?;
                Some(SecretText::new(String::from_utf8_lossy(&opened).into_owned()))
            }
            Pin::Unset | Pin::Hashed(_) | Pin::Foreign(_) => None,
        };
        let pin_text = pin.as_ref().map_or("", SecretText::expose);
        let pass = if cx.view.configuration().settings.prepends_pin() {
            format!("{pin_text}{}", otp.expose())
        } else {
            format!("{}{pin_text}", otp.expose())
        };
        cx.audit.success = true;
        Ok(GetOtpReply::Otp { otp, pin, pass: SecretText::new(pass) })
    }
}

/// `gettoken/getmultiotp`: returns a token's next OTPs.
#[derive(Clone, Debug, Default)]
pub struct GetOtps {
    pub serial: Option<String>,
    /// Number of OTPs, capped by policy.
    pub count: Option<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OtpList {
    pub serial: Serial,
    /// The type name used in the API.
    pub token_type: &'static str,
    pub values: UpcomingOtps,
}

impl Request for GetOtps {
    type Reply = OtpList;

    fn decide(&self, cx: &mut Context<'_>) -> Result<OtpList, Stop> {
        require_getotp_enabled(cx)?;
        let serial = Serial::from(required(self.serial.as_deref(), "serial")?);
        let requested = self.count.filter(|count| *count > 0);
        let requested =
            requested.ok_or_else(|| Refusal::Invalid("No count specified".into()).about("count"))?;
        let token = permitted_token(cx, &admin::GETOTP, &serial)?;
        let allowed = u32::try_from(otp_limit(cx, &token)?.max(0)).unwrap_or(u32::MAX);
        let values = future_otps(cx, &serial, &token, requested.min(allowed))?;
        cx.audit.success = true;
        cx.audit.action_detail = format!("{} values", values.len()).into();
        Ok(OtpList { serial, token_type: token.token_type.stored_name(), values })
    }
}

/// Requires the `linotpGetotp.active` setting, which is off by default.
fn require_getotp_enabled(cx: &mut Context<'_>) -> Result<(), Refusal> {
    if cx.view.configuration().settings.allows_otp_retrieval() {
        return Ok(());
    }
    Err(Refusal::Denied("getotp is not activated: set linotpGetotp.active to true".into()))
}

/// Returns how many OTPs the caller may read: the lowest limit among the token's realms, or -1 if none sets one.
fn otp_limit(cx: &mut Context<'_>, token: &TokenV1) -> Result<i64, Stop> {
    let Some(action) = token.token_type.rules().profile().otp_listing_limit else {
        let name = token.token_type.stored_name();
        return Err(
            Refusal::NotAllowed(format!("reading OTPs is not supported for {name} tokens").into()).into()
        );
    };
    let facts = cx.facts;
    let caller = facts.caller.administrator.as_ref().map(PolicyTarget::administrator).unwrap_or_default();
    let mut lowest = None;
    for realm in &token.realms {
        let limit = value(cx, action, PolicyTarget { realm: Some(realm), ..caller })?;
        lowest = [lowest, limit].into_iter().flatten().min();
    }
    Ok(lowest.unwrap_or(-1))
}

fn future_otps(
    cx: &mut Context<'_>,
    serial: &Serial,
    token: &Arc<TokenV1>,
    count: u32,
) -> Result<UpcomingOtps, Stop> {
    require_wherever_accepted(cx, &admin::GETOTP, serial, token)?;
    let configuration = cx.view.configuration();
    let usage = cx.view.usage(serial);
    let attempt = Attempt::standalone((serial, token, &usage), "", &cx.facts, &configuration.settings);
    match token.token_type.rules().upcoming_otps(&attempt, count.min(OTPS_MAX)) {
        Ok(values) => Ok(values),
        Err(TokenError::Seal(error)) => Err(error.into()),
        Err(cause) => Err(Refusal::Conflict(text!(error_token_serial_cause, serial, cause)).into()),
    }
}
