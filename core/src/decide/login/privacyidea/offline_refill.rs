//! Issues and refills the credentials that clients use to verify logins offline.
//!
//! Issued codes are consumed on the server, so that no code is valid both offline and online.

use data_encoding::HEXLOWER;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::decide::directory::user::{KnownUser, UserParams, queue_key};
use crate::decide::login::authorize::LoginUser;
use crate::decide::login::check_request::Check;
use crate::decide::login::forward_server::is_forwarded;
use crate::decide::login::grant::{Evidence, Grant};
use crate::decide::login::offline::is_allowed;
use crate::decide::login::pipeline::log_in_user;
use crate::decide::login::verdict::{UsedToken, Verdict};
use crate::decide::login::without_pin::is_usable_by;
use crate::decide::login::{application, forward_relay};
use crate::decide::pin::PinOtpSplit;
use crate::decide::policy_lookup::{PolicyTarget, resolve_owner};
use crate::decide::prelude::*;
use crate::decide::usage::last_access::record_indirect_use;
use crate::decision::upstream_request::PluginRequest;
use crate::policy::catalogue::authentication::FORWARD_SERVER;
use crate::policy::value::OtpPinMode;
use crate::record::InfoValue;
use crate::secret::constant_time_eq;
use crate::token::{Attempt, UpcomingOtps};
use crate::user::user_input::strip_whitespace;

/// Number of codes that an offline client holds.
const OFFLINE_CODE_COUNT: u32 = 100;
/// The key under which a token's usage record stores its [`refill_hash`].
const REFILL_HASH_KEY: &str = "offline_refill";

#[derive(Clone, Debug, Default)]
pub struct OfflineCredentials {
    /// Authorizes the next refill.
    pub refill_token: SecretText,
    /// Pairs of a counter value and the input expected for it. The caller hashes the inputs, because hashing is too
    /// slow to run inside a decision.
    pub codes: Vec<(u64, SecretText)>,
    /// The public part of a passkey, as in [`crate::decide::login::offline::OfflineData`].
    pub key: Option<Value>,
    /// The reply of the server that a refill was forwarded to. It replaces the other fields.
    pub relayed: Option<SecretText>,
}

/// Returns the initial offline credentials for a login, if a policy allows offline use.
pub(super) fn initial_credentials(
    cx: &mut Context<'_>,
    user: &KnownUser,
    (serial, token): (&Serial, &TokenV1),
    submitted: &str,
    grant: Grant,
) -> Result<Option<OfflineCredentials>, Stop> {
    if !is_allowed(cx, PolicyTarget::user(user), token)? {
        return Ok(None);
    }
    let usage = cx.view.usage(serial);
    if token.token_type == TokenType::Fido2 {
        return Ok(Some(OfflineCredentials {
            key: token.token_type.rules().offline_data(token, &usage),
            ..passkey_credentials(token)
        }));
    }
    // Issue codes only for the HOTP code that was just consumed. A login served from `auth_cache` has already received
    // its offline codes.
    if token.token_type != TokenType::Hmac
        || consumed_code_position(cx, (serial, token), submitted, 1)?.is_none()
    {
        return Ok(None);
    }
    issue_codes(cx, (serial, token), submitted, OFFLINE_CODE_COUNT, grant).map(Some)
}

/// `validate/offlinerefill`: replaces the codes that were used, or confirms that a passkey is still valid.
#[derive(Clone, Debug)]
pub struct Refill {
    pub serial: Serial,
    /// The refill token from the previous reply.
    pub refill_token: SecretText,
    /// The last PIN and code that the client accepted.
    pub pass: SecretText,
    pub plugin: Option<Box<PluginRequest>>,
}

impl Request for Refill {
    /// `None` if the client may no longer use the token. Because `None` makes the client discard its copy of a passkey,
    /// transient failures are returned as errors instead.
    type Reply = Option<OfflineCredentials>;

    fn queue_key(&self) -> Option<String> {
        Some(queue_key(&UserParams::default(), Some(self.serial.as_str())))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<OfflineCredentials>, Stop> {
        let serial = &self.serial;
        application::identify(cx, None);
        if !application::admits_client(cx) {
            return Err(Refusal::Denied("this client may not log users in".into()).into());
        }
        let Some(token) = cx.view.token(serial).filter(|token| self.matches_refill_token(cx, token)) else {
            return self.forward(cx);
        };
        UsedToken::record(cx, serial, token.token_type);
        let unknown = || Refusal::NotFound("the owner of the token cannot be found".into());
        let owner = match resolve_owner(cx, &token)? {
            Some(owner) => owner,
            None if cx.resolver_unavailable => return Err(unknown().into()),
            None => return Ok(None),
        };
        owner.record_in(&mut cx.audit);
        let Some((owner, grant)) = grant_to_owner(cx, serial, owner)? else { return Ok(None) };
        if !is_allowed(cx, PolicyTarget::user(&owner), &token)? {
            cx.record_failure_reason(FailureReason::OfflineNotAllowed);
            return Ok(None);
        }
        cx.audit.success = true;
        if token.token_type == TokenType::Fido2 {
            return Ok(Some(passkey_credentials(&token)));
        }
        let used = consumed_code_position(cx, (serial, &token), self.pass.expose(), OFFLINE_CODE_COUNT)?;
        let used = used.ok_or_else(|| Refusal::Denied(FailureReason::WrongOtp.sentence().into()))?;
        issue_codes(cx, (serial, &token), self.pass.expose(), used, grant).map(Some)
    }
}

/// Decides a login with the token, as if its OTP were correct. Returns the owner in the realm of that login.
fn grant_to_owner(
    cx: &mut Context<'_>,
    serial: &Serial,
    owner: KnownUser,
) -> Result<Option<(KnownUser, Grant)>, Stop> {
    let login_user = match cx.login_rules().realm {
        Some(_) => LoginUser::for_token(cx, serial, None)?,
        None => Some(LoginUser::known(owner)),
    };
    let Some(owner) = login_user.as_ref().and_then(LoginUser::as_known_user) else { return Ok(None) };
    let outcome = log_in_user(cx, EntryPoint::Plugin, owner, |cx, _| {
        if is_usable_by(cx, owner, serial) {
            return Ok(Verdict::verified(Evidence::Token(serial.clone())));
        }
        Ok(Verdict::rejected(cx, FailureReason::OfflineNotAllowed))
    })?;
    cx.audit.success = false;
    match cx.login.failure {
        Some(reason) if reason.is_outage() || reason == FailureReason::SourceBlocked => {
            Err(Refusal::Unavailable(reason.sentence().into()).into())
        }
        _ => Ok(outcome.verdict.grant().map(|grant| (owner.clone(), grant))),
    }
}

impl Refill {
    /// Handles a refill token that Tessera has not issued. It may come from a forwarded login.
    fn forward(&self, cx: &mut Context<'_>) -> Result<Option<OfflineCredentials>, Stop> {
        let serial = &self.serial;
        if cx.view.configuration().policies.may_set(FORWARD_SERVER.scope, FORWARD_SERVER.name)
            && let Some(token) = cx.view.token(serial)
            && let Some(owner) = resolve_owner(cx, &token)?
            && let Some((owner, _)) = grant_to_owner(cx, serial, owner)?
            && is_forwarded(cx, &owner)?
        {
            UsedToken::record(cx, serial, token.token_type);
            owner.record_in(&mut cx.audit);
            let check = Check {
                serial: Some(serial.to_string()),
                pass: Some(self.pass.clone()),
                plugin: self.plugin.clone(),
                ..Check::default()
            };
            let reply = forward_relay::refill(cx, &owner, &check, &self.refill_token)?;
            return Ok(reply
                .map(|reply| OfflineCredentials { relayed: Some(reply), ..OfflineCredentials::default() }));
        }
        if cx.resolver_unavailable {
            return Err(Refusal::Unavailable(FailureReason::ResolverUnavailable.sentence().into()).into());
        }
        cx.record_failure_reason(FailureReason::RefillTokenUnknown);
        Ok(None)
    }

    fn matches_refill_token(&self, cx: &mut Context<'_>, token: &TokenV1) -> bool {
        if token.token_type == TokenType::Fido2 {
            return passkey_credentials(token).refill_token == self.refill_token;
        }
        let usage = cx.view.usage(&self.serial);
        let expected = refill_hash(token, usage.next_counter, self.refill_token.expose());
        let expected = cx.login.scoped(&expected);
        token_info::text(&usage.info, REFILL_HASH_KEY)
            .is_some_and(|stored| constant_time_eq(stored.as_bytes(), expected.as_bytes()))
    }
}

/// Returns a passkey's refill token. All clients can share the same refill token, because it is used only to confirm
/// that the passkey is valid.
fn passkey_credentials(token: &TokenV1) -> OfflineCredentials {
    let hash = refill_hash(token, 0, token.credential_id().unwrap_or_default());
    OfflineCredentials { refill_token: SecretText::new(hash), ..OfflineCredentials::default() }
}

/// Hashes a refill token together with the token's state, so that a new owner, new PIN or online login invalidates it.
fn refill_hash(token: &TokenV1, counter: u64, refill_token: &str) -> String {
    let pin: &[u8] = match &token.pin {
        Pin::Unset => &[],
        Pin::Hashed(hash) => &hash.salt,
        Pin::Foreign(foreign) => &foreign.salt,
        Pin::Reversible(sealed) => &sealed.nonce,
    };
    let context = json!([token.owner, pin, counter]).to_string();
    HEXLOWER.encode(&Sha256::new().chain_update(context).chain_update(refill_token).finalize())
}

fn split_pin_and_otp<'t>(cx: &mut Context<'_>, token: &TokenV1, submitted: &'t str) -> PinOtpSplit<'t> {
    token.token_type.rules().split(
        token,
        OtpPinMode::IgnorePin,
        cx.view.configuration().settings.prepends_pin(),
        submitted,
    )
}

/// Returns the 1-based position of the submitted code among the last `window` consumed codes.
fn consumed_code_position(
    cx: &mut Context<'_>,
    (serial, token): (&Serial, &TokenV1),
    submitted: &str,
    window: u32,
) -> Result<Option<u32>, Stop> {
    let otp = strip_whitespace(split_pin_and_otp(cx, token, submitted).otp);
    let from = cx.view.usage(serial).next_counter.saturating_sub(window.into());
    Ok((1..)
        .zip(generate_offline_codes(cx, (serial, token), from, window)?)
        .find(|(_, (_, code))| *code == otp)
        .map(|(at, _)| at))
}

fn issue_codes(
    cx: &mut Context<'_>,
    (serial, token): (&Serial, &TokenV1),
    submitted: &str,
    count: u32,
    _: Grant,
) -> Result<OfflineCredentials, Stop> {
    let mut usage = UsageV1::clone(&cx.view.usage(serial));
    let PinOtpSplit { pin, pin_first, .. } = split_pin_and_otp(cx, token, submitted);
    let mut codes = generate_offline_codes(cx, (serial, token), usage.next_counter, count)?;
    for (_, code) in &mut codes {
        *code = SecretText::new(if pin_first { [pin, code.expose()] } else { [code.expose(), pin] }.concat());
    }
    let refill_token = SecretText::new(HEXLOWER.encode(&cx.random.bytes::<32>()));
    usage.next_counter = usage.next_counter.saturating_add(count.into());
    let hash = refill_hash(token, usage.next_counter, refill_token.expose());
    usage.info.insert(REFILL_HASH_KEY.into(), InfoValue::Text(cx.login.scoped(&hash).as_ref().into()));
    record_indirect_use(cx, &mut usage);
    cx.view.put_usage(serial, usage);
    cx.note(&format!("{count} codes issued for offline use"));
    Ok(OfflineCredentials { refill_token, codes, ..OfflineCredentials::default() })
}

fn generate_offline_codes(
    cx: &mut Context<'_>,
    (serial, token): (&Serial, &TokenV1),
    from: u64,
    count: u32,
) -> Result<Vec<(u64, SecretText)>, Stop> {
    let (configuration, usage) =
        (cx.view.configuration(), UsageV1 { next_counter: from, ..UsageV1::default() });
    let attempt = Attempt::standalone((serial, token, &usage), "", &cx.facts, &configuration.settings);
    let Ok(UpcomingOtps::Counters(codes)) = token.token_type.rules().upcoming_otps(&attempt, count) else {
        return Err(
            Refusal::Internal(format!("failed to compute the codes for token {serial}").into()).into()
        );
    };
    Ok(codes)
}
