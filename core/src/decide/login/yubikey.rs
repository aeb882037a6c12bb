//! Logins that find the token by the prefix of its OTP.

use std::collections::BTreeMap;

use super::application;
use super::attempt::{LoginInput, check_login_if_decodable};
use super::authorize::LoginUser;
use super::detail::add_detail;
use super::grant::{Claim, admit};
use super::transaction::audit_realm;
use super::verdict::{LoginDetail, Verdict, log_in};
use crate::algo::yubikey::{OTP_CHARS, decode_modhex};
use crate::audit::reason::FailureReason;
use crate::context::{Context, Request};
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::user::{UserLookup, user_by_id};
use crate::decision::{Refusal, Stop};
use crate::record::EntryPoint;
use crate::secret::SecretText;
use crate::user::Serial;
use crate::user::user_input::strip_whitespace;

/// `validate/check_yubikey`: verifies a Yubikey OTP, whose prefix identifies the token.
#[derive(Clone, Debug, Default)]
pub struct CheckYubikey {
    /// The submitted PIN and OTP.
    pub pass: Option<SecretText>,
    /// All remaining parameters, which are passed to the token type.
    pub options: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct YubikeyVerdict {
    pub accepted: bool,
    /// Login and realm of the token's owner after a success; empty if the token has no owner.
    pub owner: Option<(String, String)>,
    pub detail: Option<LoginDetail>,
}

impl Request for CheckYubikey {
    type Reply = YubikeyVerdict;

    fn decide(&self, cx: &mut Context<'_>) -> Result<YubikeyVerdict, Stop> {
        let submitted = self.pass.as_ref().ok_or(Refusal::MissingParameter("pass"))?;
        let mut serials = candidate_serials(strip_whitespace(submitted.expose()).expose());
        serials.retain(|serial| cx.view.token(serial).is_some());
        let anonymous = LoginUser::anonymous(cx);
        let auth = AuthContext::direct(cx, EntryPoint::Validate, None);
        application::identify(cx, None);
        let verdict = if !application::admits_client(cx) || !keep_admitted_slots(cx, auth, &mut serials)? {
            Verdict::default()
        } else if serials.is_empty() {
            cx.record_failure_reason(FailureReason::NoMatchingToken);
            Verdict::default()
        } else {
            let login = LoginInput { options: &self.options, ..LoginInput::new(auth, submitted) };
            let verdict = check_login_if_decodable(cx, login, &serials)?;
            // The slots of one key may have different owners, so only the OTP shows who is logging in.
            match verdict.token.clone().filter(|_| verdict.is_verified()) {
                Some(used) => {
                    let claim = Claim { token: Some(&used.serial), ..Claim::from(&anonymous) };
                    cx.audit.success = false;
                    log_in(cx, auth, claim, |_| Ok(verdict))?
                }
                None => verdict,
            }
        };
        let used = verdict.token.clone();
        if let Some(used) = &used {
            audit_realm(cx, None, &used.serial);
        }
        let (accepted, detail) = (verdict.accepted(), add_detail(cx, &anonymous, verdict)?.detail);
        if !accepted {
            return Ok(YubikeyVerdict { accepted, owner: None, detail });
        }
        let token = used.and_then(|used| cx.view.token(&used.serial));
        let owner = match token.as_ref().and_then(|token| token.owner.as_ref()) {
            Some(owner) => match user_by_id(cx, owner)? {
                UserLookup::Entry(entry) => Some(entry.login.clone()),
                UserLookup::Absent | UserLookup::Unavailable(_) => None,
            },
            None => None,
        };
        let realm = cx.login.application().map(|found| &found.record.realm);
        let realm =
            realm.or_else(|| token.as_ref()?.realms.first()).map(ToString::to_string).unwrap_or_default();
        Ok(YubikeyVerdict { accepted, owner: Some((owner.unwrap_or_default(), realm)), detail })
    }
}

/// At an application, keeps the slots of the first owner whom it admits. Returns false if it admits none of them.
fn keep_admitted_slots(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    serials: &mut Vec<Serial>,
) -> Result<bool, Stop> {
    if cx.login.application().is_none() || serials.is_empty() {
        return Ok(true);
    }
    let anonymous = LoginUser::anonymous(cx);
    for serial in serials.clone() {
        (cx.audit.action_detail, cx.login.failure) = ("".into(), None);
        if admit(cx, auth, Claim { token: Some(&serial), ..Claim::from(&anonymous) })?.is_some() {
            let mut owner_of = |serial: &Serial| cx.view.token(serial).and_then(|token| token.owner.clone());
            serials.retain(|other| owner_of(other) == owner_of(&serial));
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the possible serials for a Yubikey OTP. All but its last 32 characters encode the serial number in modhex.
fn candidate_serials(submitted: &str) -> Vec<Serial> {
    let submitted = submitted.to_ascii_lowercase();
    let prefix =
        submitted.len().checked_sub(OTP_CHARS).and_then(|at| submitted.get(..at)).unwrap_or_default();
    let from = prefix.len().saturating_sub(PREFIX_MAX);
    let digits = prefix
        .get(from..)
        .filter(|prefix| !prefix.is_empty())
        .and_then(decode_modhex)
        .filter(|digits| digits.iter().all(u8::is_ascii_digit))
        .and_then(|digits| String::from_utf8(digits).ok());
    let Some(digits) = digits else { return Vec::new() };
    let serial = format!("UBAM{digits}");
    ["", "_0", "_1", "_2"].iter().map(|suffix| Serial::from(format!("{serial}{suffix}"))).collect()
}

/// Maximum length of the prefix that identifies the token.
const PREFIX_MAX: usize = 16;

#[cfg(test)]
mod tests {
    use super::*;

    /// The prefix encodes `01382015`.
    #[test]
    fn serial_is_derived_from_the_otp_prefix() {
        let otp = "c".repeat(32);
        let first_serial = |prefix: &str| {
            candidate_serials(&format!("{prefix}{otp}")).first().map(|serial| serial.as_str().to_owned())
        };
        assert_eq!(first_serial("ecebeeejedecebeg").as_deref(), Some("UBAM01382015"));
        assert_eq!(first_serial("pinECEBEEEJEDECEBEG").as_deref(), Some("UBAM01382015"));
        for invalid in ["", "cc", "ecebeeejedecebe", "üecebeeejedecebe"] {
            assert_eq!(first_serial(invalid), None, "{invalid}");
        }
        assert_eq!(candidate_serials("short"), []);
        let all: Vec<String> =
            candidate_serials(&format!("eb{otp}")).iter().map(|serial| serial.as_str().to_owned()).collect();
        assert_eq!(all, ["UBAM1", "UBAM1_0", "UBAM1_1", "UBAM1_2"]);
    }
}
