//! Loads and stores the draft of a token, which its type fills in.

use super::key_counters;
use crate::decide::pin::store_device_pin;
use crate::decide::prelude::*;
use crate::decide::protection::unfamiliar;
use crate::decide::usage::lockout;
use crate::record::TokenInfo;
use crate::settings::Settings;
use crate::token::init::EnrollmentDetail;
use crate::token::{NewSeed, TokenDraft};

/// The reply to `admin/init`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EnrolledToken {
    pub serial: Serial,
    /// The provided or generated seed (`seed://…`), if the token type reveals it.
    pub seed_text: Option<SecretText>,
    /// The `otpauth://` URI, if the token type has one. The URI contains the seed.
    pub otpauth_url: Option<SecretText>,
    /// Type-specific reply fields, by name.
    pub detail: Vec<(&'static str, EnrollmentDetail)>,
}

/// Stores a token and returns the data needed to provision its device.
pub(crate) fn finish_enrollment(cx: &mut Context<'_>, draft: TokenDraft) -> Result<EnrolledToken, Stop> {
    finish_at_counter(cx, draft, None)
}

pub(crate) fn finish_at_counter(
    cx: &mut Context<'_>,
    mut draft: TokenDraft,
    counter: Option<u64>,
) -> Result<EnrolledToken, Stop> {
    let (issuer, account, seed) = (draft.issuer.clone(), draft.account.clone(), draft.seed.clone());
    let (serial, seed_text) = (draft.serial.clone(), draft.reply_seed.take());
    let detail = std::mem::take(&mut draft.detail);
    let token = store(cx, draft)?;
    if let Some(next_counter) = counter {
        let usage = Arc::unwrap_or_clone(cx.view.usage(&serial));
        cx.view.put_usage(&serial, UsageV1 { next_counter, ..usage });
    }
    let Some(seed) = seed else { return Ok(EnrolledToken { serial, seed_text, otpauth_url: None, detail }) };
    // A seed that was used before continues, and so must the app.
    let counted = Vec::from_iter((token.token_type == TokenType::Hmac).then(|| serial.clone()));
    let next_counter = key_counters::resulting_counters(cx, &counted)?.pop().unwrap_or(0);
    let new = NewSeed { token: &token, seed: &seed, next_counter, issuer: &issuer, account: &account };
    let otpauth_url = token.token_type.rules().otpauth_uri(new)?;
    Ok(EnrolledToken { serial, seed_text, otpauth_url, detail })
}

pub(crate) fn new_draft(
    serial: &Serial,
    token_type: TokenType,
    settings: &Settings,
    now: UnixMillis,
) -> TokenDraft {
    let token = TokenV1 {
        token_type,
        seed: None,
        pin: Pin::Unset,
        user_pin: None,
        owner: None,
        realms: Vec::new(),
        description: "".into(),
        digits: settings.default_digits(),
        count_window: settings.default_count_window(),
        sync_window: settings.default_sync_window(),
        fail_count_max: settings.default_fail_count_max(),
        active: true,
        created_at: UnixMillis::from_seconds(now.seconds()),
        info: TokenInfo::new(),
    };
    build_draft(serial, token, UsageV1::default())
}

/// Returns an editable draft of the existing token, or of a new one. Fails if the existing token has another type.
pub(crate) fn load_draft(
    cx: &mut Context<'_>,
    token_type: TokenType,
    serial: &Serial,
) -> Result<TokenDraft, Refusal> {
    let configuration = cx.view.configuration();
    let Some(stored) = cx.view.token(serial) else {
        return Ok(new_draft(serial, token_type, &configuration.settings, cx.facts.now));
    };
    if stored.token_type != token_type {
        return Err(Refusal::TokenTypeMismatch {
            serial: serial.to_string(),
            stored: stored.token_type.stored_name().to_owned(),
            requested: token_type.stored_name().to_owned(),
        });
    }
    let usage = Arc::unwrap_or_clone(cx.view.usage(serial));
    Ok(build_draft(serial, Arc::unwrap_or_clone(stored), usage))
}

fn build_draft(serial: &Serial, token: TokenV1, usage: UsageV1) -> TokenDraft {
    TokenDraft {
        serial: serial.clone(),
        token,
        usage,
        seed: None,
        device_pin: None,
        reply_seed: None,
        detail: Vec::new(),
        issuer: String::new(),
        account: String::new(),
    }
}

/// Stores the token, encrypting any new seed or device PIN. Setting a seed resets the counters;
/// [`super::key_counters`] then skips the OTPs that the key has already used.
pub(crate) fn store(cx: &mut Context<'_>, draft: TokenDraft) -> Result<Arc<TokenV1>, Stop> {
    let TokenDraft { serial, mut token, mut usage, seed, device_pin, .. } = draft;
    if let Some(seed) = seed {
        let sealed = cx.seal(Purpose::Seed, serial.as_str(), seed.expose().as_bytes())?;
        token.seed = Some(sealed);
        usage.next_counter = 0;
        lockout::clear_lockout(&mut usage);
        unfamiliar::clear(cx, &serial);
        usage.auto_resync = None;
    }
    if let Some(pin) = device_pin {
        token.user_pin = Some(store_device_pin(cx, &serial, &pin)?);
    }
    let token = Arc::new(token);
    cx.view.put(key::Token(serial.clone()), token.clone());
    cx.view.put_usage(&serial, usage);
    Ok(token)
}
