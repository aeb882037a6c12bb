//! The `auth_cache` policy: accepts the same PIN and OTP again from the same client. VPN gateways send duplicate
//! requests, and reauthenticate when a tunnel rekeys.

use std::sync::Arc;

use data_encoding::HEXLOWER;

use super::attempt::detail;
use super::factor::{answering, works_for};
use super::once::fingerprint;
use super::validate::{Check, UsedToken, Verdict};
use crate::context::{Context, GATEWAYS_LEVEL, format_level};
use crate::decide::authentication::{AuthContext, Source};
use crate::decide::directory::user::{KnownUser, sent, tokens_of};
use crate::decide::pin::{PinCheck, otp_pin_mode};
use crate::decide::policies::{Who, value};
use crate::decision::Stop;
use crate::policy::catalogue::authentication::AUTH_CACHE;
use crate::policy::value::{AuthCache, OtpPinMode};
use crate::record::{CachedLoginV1, Key, Record, TokenV1};
use crate::secret::SecretText;
use crate::token::Modes;
use crate::user::Serial;

/// The cache slot for one combination of credential, user and client.
pub(super) struct Cached<'a> {
    key: Key,
    rule: AuthCache,
    user: &'a KnownUser,
    source: &'a Source,
    pass: &'a str,
}

impl<'a> Cached<'a> {
    /// Returns the slot for this request, or `None` if it is not cacheable.
    pub(super) fn find(
        cx: &mut Context<'_>,
        check: &'a Check,
        user: Option<&'a KnownUser>,
    ) -> Result<Option<Self>, Stop> {
        let (Some(user), Some(pass)) = (user, sent(check.pass.as_ref().map(SecretText::expose))) else {
            return Ok(None);
        };
        if sent(check.transaction_id.as_deref()).is_some() {
            return Ok(None);
        }
        let Some(rule) = value(cx, &AUTH_CACHE, Who::user(user))? else { return Ok(None) };
        if rule.seconds == 0 || format_level(cx) < GATEWAYS_LEVEL {
            return Ok(None);
        }
        let auth = AuthContext::new(cx, &check.source, Some(user));
        let behind_client = [auth.gateway, auth.station].map(Option::unwrap_or_default);
        let from = serde_json::json!([auth.client, behind_client, user.owner]).to_string();
        let hash = cx.facts.keyring.fingerprint(fingerprint(check, &from).expose().as_bytes())?;
        Ok(Some(Self {
            key: Key::CachedLogin(HEXLOWER.encode(&hash).into()),
            rule,
            user,
            source: &check.source,
            pass,
        }))
    }

    /// Accepts the login from the cache, or runs `check` and caches a success.
    pub(super) fn or(
        self,
        cx: &mut Context<'_>,
        check: impl FnOnce(&mut Context<'_>) -> Result<Verdict, Stop>,
    ) -> Result<Verdict, Stop> {
        match self.repeat(cx)? {
            Some(verdict) => Ok(verdict),
            None => check(cx).inspect(|verdict| self.keep(cx, verdict)),
        }
    }

    /// Returns the verdict if the login is cached and may be reused once more.
    fn repeat(&self, cx: &mut Context<'_>) -> Result<Option<Verdict>, Stop> {
        let Some(Record::CachedLogin(login)) = cx.view.get(&self.key) else { return Ok(None) };
        let Some(token) = cx.view.token(&login.serial) else { return Ok(None) };
        let end = login.expires_at.min(login.accepted_at.plus_seconds(self.rule.seconds));
        let stands = cx.facts.now < end
            && login.repeats < self.rule.repeats
            && seed_nonce(cx, &token) == login.seed_nonce
            && self.would_work(cx, &login.serial, &token)?;
        if !stands {
            cx.view.delete(self.key.clone());
            return Ok(None);
        }
        let repeated = CachedLoginV1 { repeats: login.repeats + 1, ..CachedLoginV1::clone(&login) };
        cx.view.put(self.key.clone(), Record::CachedLogin(Arc::new(repeated)));
        cx.audit.success = true;
        detail(cx, "repeated credential accepted by auth_cache");
        let token = Some(UsedToken::noted(cx, &login.serial, token.token_type));
        Ok(Some(Verdict { accepted: true, token, ..Verdict::default() }))
    }

    /// Rechecks everything except the OTP, so that disabling a token or changing a password takes effect immediately.
    fn would_work(&self, cx: &mut Context<'_>, serial: &Serial, token: &Arc<TokenV1>) -> Result<bool, Stop> {
        let is_usable = tokens_of(cx, self.user)?.contains(serial) && works_for(cx, self.user, serial);
        if !is_usable || !token.token_type.rules().checks_pin(token) {
            return Ok(is_usable);
        }
        let auth = AuthContext::new(cx, self.source, Some(self.user));
        let mode = otp_pin_mode(cx, auth, std::slice::from_ref(serial))?;
        let (source, prepends) = (answering(cx, token), cx.view.configuration().settings.prepends_pin());
        let split = source.token_type.rules().split(&source, mode, prepends, self.pass);
        let mut pins = PinCheck::new(mode, Some(self.user));
        let without_gap = split.pin_without_gap().filter(|_| mode == OtpPinMode::TokenPin);
        for pin in std::iter::once(split.pin).chain(without_gap) {
            if pins.accepts(cx, serial, token, pin)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Caches a login accepted without a challenge. SMS codes always answer a challenge, even with no transaction id.
    fn keep(self, cx: &mut Context<'_>, verdict: &Verdict) {
        let Some(used) = verdict.token.as_ref().filter(|_| verdict.accepted) else { return };
        let Some(token) = cx.view.token(&used.serial) else { return };
        if matches!(answering(cx, &token).token_type.rules().profile().modes, Modes::Challenge) {
            return;
        }
        let login = CachedLoginV1 {
            serial: used.serial.clone(),
            seed_nonce: seed_nonce(cx, &token),
            accepted_at: cx.facts.now,
            expires_at: cx.facts.now.plus_seconds(self.rule.seconds),
            repeats: 0,
        };
        cx.view.put(self.key, Record::CachedLogin(Arc::new(login)));
    }
}

fn seed_nonce(cx: &mut Context<'_>, token: &Arc<TokenV1>) -> Option<[u8; 12]> {
    answering(cx, token).seed.as_ref().map(|seed| seed.nonce)
}
