//! Finds the token that generated an OTP, or the time at which the OTP was generated.
//!
//! `admin/getSerialByOtp` and `admin/totp_lookup` are read-only, so the OTP stays valid for a login.

use super::show::OWNER_UNAVAILABLE;
use std::ops::ControlFlow;

use crate::audit::account::account_of;
use crate::decide::directory::is_deleted;
use crate::decide::directory::{UserLookup, user_by_id};
use crate::decide::prelude::*;
use crate::decide::rights::token_selection::audit_tokens;
use crate::decide::rights::{has_all_rights, permitted_token, protected_owners, require_realm};
use crate::policy::catalogue::admin;
use crate::settings::parse_duration;
use crate::token::{Attempt, TokenError, Verification};

/// Number of upcoming OTPs compared per token.
const WINDOW: u32 = 10;
const DEFAULT_LOOKUP_WINDOW: &str = "24h";
/// Maximum lookup window in seconds: 31 days, or 89,280 time steps.
const LOOKUP_WINDOW_MAX: u64 = 31 * 86_400;

/// `admin/getSerialByOtp`: finds the token that generates an OTP.
#[derive(Clone, Debug, Default)]
pub struct SerialByOtp {
    pub otp: Option<SecretText>,
    /// `type`: only tokens of this type.
    pub token_type: Option<String>,
    /// `realm`: only tokens in this realm.
    pub realm: Option<String>,
    /// `assigned`: restricts the search to assigned (`true`) or unassigned (`false`) tokens.
    pub assigned: Option<bool>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OtpOwner {
    pub serial: Serial,
    /// The owner's login, or empty if there is none.
    pub login: String,
    pub resolver: Option<ResolverSpec>,
}

impl Request for SerialByOtp {
    /// `None` if the OTP matches no token.
    type Reply = Option<OtpOwner>;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<OtpOwner>, Stop> {
        let otp = self.otp.as_ref().filter(|otp| !otp.expose().is_empty());
        let otp = otp.ok_or(Refusal::MissingParameter("otp"))?;
        let requested = self.requested_type()?;
        let realm = self
            .realm
            .as_deref()
            .filter(|realm| !realm.is_empty())
            .map(|name| cx.view.configuration().canonical_realm(name));
        let search_realm = realm.clone().or_else(|| cx.view.configuration().settings.default_realm());
        let granted = require_realm(cx, &admin::GET_SERIAL, search_realm.as_ref())?;
        let mut hits = self.matching_tokens(cx, otp.expose(), requested, realm.as_ref());
        // Ignore tokens that the caller cannot access. An error would reveal their existence and serials.
        hits.retain(|(_, token)| granted.covers_token(token));
        if !has_all_rights(cx)? {
            let owners = hits.iter().filter_map(|(_, token)| token.owner.clone()).collect();
            let protected = protected_owners(cx, cx.facts.caller.administrator.as_ref(), &owners)?;
            hits.retain(|(_, token)| token.owner.as_ref().is_none_or(|owner| !protected.contains(owner)));
        }
        let serials: Vec<Serial> = hits.iter().map(|(serial, _)| serial.clone()).collect();
        audit_tokens(cx, &serials)?;
        let (serial, token) = match hits.as_slice() {
            [] => return Ok(None),
            [hit] => hit.clone(),
            [..] => return Err(Refusal::SeveralTokens.into()),
        };
        let login = match &token.owner {
            None => String::new(),
            Some(owner) => match user_by_id(cx, owner)? {
                UserLookup::Entry(entry) => {
                    cx.audit.user = entry.login.as_str().into();
                    cx.audit.account = account_of(owner);
                    entry.login.clone()
                }
                UserLookup::Unavailable(_) if !is_deleted(cx, &owner.resolver) => {
                    OWNER_UNAVAILABLE.to_owned()
                }
                UserLookup::Absent | UserLookup::Unavailable(_) => String::new(),
            },
        };
        cx.audit.success = true;

        let resolver = token.owner.as_ref().map(|owner| owner.resolver.clone());
        Ok(Some(OtpOwner { serial, login, resolver }))
    }
}

impl SerialByOtp {
    pub(crate) fn requested_type(&self) -> Result<Option<TokenType>, Refusal> {
        let Some(name) = self.token_type.as_deref().filter(|name| !name.is_empty()) else { return Ok(None) };
        TokenType::find(name).map(Some).ok_or_else(|| Refusal::UnknownTokenType(name.to_owned()))
    }

    /// Returns the tokens that accept `otp`. The scan is not recorded as a transaction precondition, because no write
    /// depends on it.
    pub(crate) fn matching_tokens(
        &self,
        cx: &mut Context<'_>,
        otp: &str,
        requested: Option<TokenType>,
        realm: Option<&RealmName>,
    ) -> Vec<(Serial, Arc<TokenV1>)> {
        let mut hits = Vec::new();
        let state = cx.view.untracked_state();
        let configuration = cx.view.configuration();
        state.tokens("", &mut |serial, _, token, usage| {
            let is_candidate = token.token_type.rules().profile().supports_otp_lookup
                && requested.is_none_or(|requested| token.token_type == requested)
                && realm.is_none_or(|realm| token.realms.contains(&realm.as_str().into()))
                && self.assigned.is_none_or(|assigned| token.owner.is_some() == assigned);
            if !is_candidate {
                return ControlFlow::Continue(());
            }
            let serial = Serial::from(serial);
            if let Some(token) = state.stored_token(&serial) {
                // Ignore any auto-resync in progress. Otherwise the second OTP that the resync is waiting for would
                // also match.
                let usage = UsageV1 { auto_resync: None, ..usage() };
                let candidate = TokenV1 { count_window: WINDOW, ..TokenV1::clone(&token) };
                let otp = token.token_type.rules().normalize_otp(otp);
                let attempt = Attempt::standalone(
                    (&serial, &candidate, &usage),
                    otp.expose(),
                    &cx.facts,
                    &configuration.settings,
                );
                let found = token.token_type.rules().verify(&attempt);
                if matches!(found, Ok(Verification::Accepted(_))) {
                    hits.push((serial, token));
                }
            }
            ControlFlow::Continue(())
        });
        hits
    }
}

/// `admin/totp_lookup`: finds the time at which a TOTP token generated an OTP.
#[derive(Clone, Debug, Default)]
pub struct TotpLookup {
    pub serial: Option<String>,
    pub otp: Option<SecretText>,
    /// `window`: how far back to search. Defaults to one day.
    pub window: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OtpTimeStep {
    pub serial: Serial,
    /// The time step.
    pub counter: u64,
    /// Start of the time step in Unix seconds.
    pub seconds: u64,
    pub span: u64,
}

impl Request for TotpLookup {
    /// `None` if the token is not time-based or the OTP is not found.
    type Reply = Option<OtpTimeStep>;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<OtpTimeStep>, Stop> {
        let serial = Serial::from(required(self.serial.as_deref(), "serial")?);
        let otp = self.otp.as_ref().filter(|otp| !otp.expose().is_empty());
        let otp = otp.ok_or(Refusal::MissingParameter("otp"))?;
        let window =
            self.window.as_deref().filter(|window| !window.is_empty()).unwrap_or(DEFAULT_LOOKUP_WINDOW);
        let invalid = |problem: &str| Refusal::invalid("window", problem);
        let window = parse_duration(window).ok_or_else(|| invalid("expected a duration such as 2h"))?;
        if window > LOOKUP_WINDOW_MAX {
            return Err(invalid("the search is limited to 31 days").into());
        }
        let token = permitted_token(cx, &admin::TOTP_LOOKUP, &serial)?;
        let configuration = cx.view.configuration();
        let usage = cx.view.usage(&serial);
        let otp = token.token_type.rules().normalize_otp(otp.expose());
        let attempt =
            Attempt::standalone((&serial, &token, &usage), otp.expose(), &cx.facts, &configuration.settings);
        match token.token_type.rules().find_past_step(&attempt, window) {
            Ok(found) => {
                cx.audit.success = found.is_some();
                Ok(found.map(|(counter, span)| OtpTimeStep {
                    serial,
                    counter,
                    seconds: counter.saturating_mul(span),
                    span,
                }))
            }
            Err(TokenError::Seal(error)) => Err(error.into()),
            Err(cause) => Err(Refusal::Conflict(text!(error_token_serial_cause, serial, cause)).into()),
        }
    }
}
