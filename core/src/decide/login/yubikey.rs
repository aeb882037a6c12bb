//! Logins that find the token by the prefix of its OTP.

use super::attempt::{LoginInput, check_login_if_decodable};
use super::authorize::LoginUser;
use super::check_request::Check;
use super::forward_relay::forward_for_owner;
use super::grant::Claim;
use super::idempotency::Retry;
use super::transaction::audit_realm;
use super::verdict::{LoginDetail, Verdict};
use super::without_pin;
use crate::algo::yubikey::{OTP_CHARS, decode_modhex};
use crate::context::view::View;
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::user::{UserLookup, user_by_id};
use crate::decide::prelude::*;
use crate::user::user_input::strip_whitespace;

/// `validate/check_yubikey`: verifies a Yubikey OTP, whose prefix identifies the token.
#[derive(Clone, Debug)]
pub struct CheckYubikey(pub Check);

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
        let Self(check) = self;
        let submitted = check.pass.as_ref().ok_or(Refusal::MissingParameter("pass"))?;
        let outcome = check.to_login(Retry::with_names(check, "check_yubikey")).run(
            cx,
            |cx| {
                let mut serials = find_slots(cx, submitted)?;
                super::application::drop_administrators_tokens(cx, &mut serials);
                Ok(Some((
                    Claim { token: serials.first().cloned(), ..LoginUser::anonymous(cx).into() },
                    serials,
                )))
            },
            |cx, auth, _, serials| {
                if serials.is_empty() {
                    return Ok(Verdict::rejected(cx, FailureReason::NoMatchingToken));
                }
                if let Some(verdict) = forward_for_owner(cx, check, &serials)? {
                    return Ok(verdict);
                }
                let login = LoginInput { options: &check.options, ..LoginInput::new(auth, submitted) };
                check_login_if_decodable(cx, login, &serials)
            },
        )?;
        let (used, accepted, detail) = (outcome.token, outcome.verdict.accepted(), outcome.verdict.detail);
        if let Some(used) = &used {
            audit_realm(cx, None, &used.serial);
        }
        if !accepted {
            return Ok(YubikeyVerdict { accepted, owner: None, detail });
        }
        // A forwarded login names its token only in the audit row.
        let token = cx.view.token(&used.map_or_else(|| Serial::from(&*cx.audit.serial), |used| used.serial));
        let found = token.as_ref().and_then(|token| token.owner.as_ref()).map(|owner| user_by_id(cx, owner));
        let login = if let Some(UserLookup::Entry(entry)) = found.transpose()? {
            entry.login.clone()
        } else {
            String::new()
        };
        let realm = cx.login_rules().realm.as_ref();
        let realm = realm
            .or_else(|| token.as_ref()?.realms.iter().find(|realm| realm.as_str() != ADMIN_REALM))
            .map(ToString::to_string)
            .unwrap_or_default();
        Ok(YubikeyVerdict { accepted, owner: Some((login, realm)), detail })
    }
}

/// Returns the slots of the key that belong to whoever is logging in.
fn find_slots(cx: &mut Context<'_>, submitted: &SecretText) -> Result<Vec<Serial>, Stop> {
    let serials = candidate_serials(strip_whitespace(submitted.expose()).expose());
    let slots: Vec<_> = serials
        .into_iter()
        .filter_map(|serial| Some((cx.view.token(&serial)?.owner.clone(), serial)))
        .collect();
    let mut chosen = slots.first().and_then(|(owner, _)| owner.clone());
    // The slots may have different owners. Only the OTP then shows who is logging in, and trying it uses nothing up.
    if slots.iter().any(|(owner, _)| *owner != chosen) {
        for (owner, serial) in &slots {
            let trial =
                &mut Context::new(View::new(cx.view.untracked_state(), cx.view.configuration()), cx.facts);
            let auth = AuthContext::direct(trial, EntryPoint::Validate, None);
            if without_pin::check(trial, auth, std::slice::from_ref(serial), submitted, None)?.is_verified() {
                chosen.clone_from(owner);
            }
        }
    }
    Ok(slots.into_iter().filter(|(owner, _)| *owner == chosen).map(|(_, serial)| serial).collect())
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
