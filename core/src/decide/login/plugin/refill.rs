//! Issues and refills the credentials that clients use to verify logins offline.
//!
//! Issued codes are consumed on the server, so that no code is valid both offline and online.

use data_encoding::HEXLOWER;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::audit::reason::FailureReason;
use crate::context::{Context, Request};
use crate::decide::directory::account;
use crate::decide::directory::user::{KnownUser, UserParams, lane};
use crate::decide::login::factor::works_for;
use crate::decide::login::offline::is_allowed;
use crate::decide::login::validate::UsedToken;
use crate::decide::pin::Split;
use crate::decide::policies::{Who, known_owner};
use crate::decision::{Refusal, Stop};
use crate::policy::value::OtpPinMode;
use crate::record::{InfoValue, Pin, TokenType, TokenV1, UsageV1};
use crate::secret::{SecretText, equal};
use crate::token::{Attempt, Foretold};
use crate::token_info;
use crate::typed::without_blanks;
use crate::user::Serial;

/// Number of codes that an offline client holds.
const STOCK: u32 = 100;
/// The key under which a token's usage record stores its [`refill_hash`].
const MARK: &str = "offline_refill";

#[derive(Clone, Debug, Default)]
pub struct Supply {
    /// Authorizes the next refill.
    pub refill_token: SecretText,
    /// Pairs of counter and expected input. The caller hashes them, because that is too slow to do in a decision.
    pub codes: Vec<(u64, SecretText)>,
    /// The public part of a passkey, as in [`crate::decide::login::offline::Offline`].
    pub key: Option<Value>,
}

/// Returns the initial offline credentials for a login, if a policy allows offline use.
pub(super) fn first(
    cx: &mut Context<'_>,
    user: &KnownUser,
    (serial, token): (&Serial, &TokenV1),
    typed: &str,
) -> Result<Option<Supply>, Stop> {
    if !is_allowed(cx, Who::user(user), token)? {
        return Ok(None);
    }
    let usage = cx.view.usage(serial);
    if token.token_type == TokenType::Fido2 {
        return Ok(Some(Supply {
            key: token.token_type.rules().offline(token, &usage),
            ..of_passkey(token)
        }));
    }
    // A login served from `auth_cache` has already received its codes.
    if token.token_type != TokenType::Hmac || position(cx, (serial, token), typed, 1)?.is_none() {
        return Ok(None);
    }
    hand_out(cx, (serial, token), typed, STOCK).map(Some)
}

/// `validate/offlinerefill`: replaces the codes that were used, or confirms that a passkey is still valid.
#[derive(Clone, Debug)]
pub struct Refill {
    pub serial: Serial,
    /// The refill token from the previous reply.
    pub refill_token: SecretText,
    /// The last PIN and code that the client accepted.
    pub pass: SecretText,
}

impl Request for Refill {
    /// `None` if the client may no longer use the token, which makes it discard a passkey. Transient failures are
    /// returned as errors instead.
    type Reply = Option<Supply>;

    fn lane(&self) -> Option<String> {
        Some(lane(&UserParams::default(), Some(self.serial.as_str())))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<Supply>, Stop> {
        let serial = &self.serial;
        let Some(token) = cx.view.token(serial).filter(|token| self.fits(token, &cx.view.usage(serial)))
        else {
            cx.note_failure(FailureReason::RefillTokenUnknown);
            return Ok(None);
        };
        UsedToken::noted(cx, serial, token.token_type);
        let unknown = || Refusal::Other("the owner of the token cannot be found".to_owned());
        let owner = match known_owner(cx, &token)? {
            Some(owner) => owner,
            None if cx.store_is_silent => return Err(unknown().into()),
            None => return Ok(None),
        };
        (cx.audit.user, cx.audit.realm) = (owner.login.as_str().into(), owner.realm.as_str().into());
        if !account::allows(cx, &owner)? {
            return Ok(None);
        }
        if !works_for(cx, &owner, serial) || !is_allowed(cx, Who::user(&owner), &token)? {
            cx.note_failure(FailureReason::OfflineNotAllowed);
            return Ok(None);
        }
        cx.audit.success = true;
        if token.token_type == TokenType::Fido2 {
            return Ok(Some(of_passkey(&token)));
        }
        let used = position(cx, (serial, &token), self.pass.expose(), STOCK)?;
        let used = used.ok_or_else(|| Refusal::Other("wrong otp value".to_owned()))?;
        hand_out(cx, (serial, &token), self.pass.expose(), used).map(Some)
    }
}

impl Refill {
    fn fits(&self, token: &TokenV1, usage: &UsageV1) -> bool {
        if token.token_type == TokenType::Fido2 {
            return of_passkey(token).refill_token == self.refill_token;
        }
        let expected = mark(token, usage.next_counter, self.refill_token.expose());
        token_info::text(&usage.info, MARK)
            .is_some_and(|stored| equal(stored.as_bytes(), expected.as_bytes()))
    }
}

/// Returns a passkey's refill token. It only confirms that the passkey is valid, so all clients can share it.
fn of_passkey(token: &TokenV1) -> Supply {
    let mark = mark(token, 0, token.credential_id().unwrap_or_default());
    Supply { refill_token: SecretText::new(mark), ..Supply::default() }
}

/// Hashes a refill token so that a new owner, a new PIN or an online login invalidates it.
fn mark(token: &TokenV1, counter: u64, refill_token: &str) -> String {
    let pin: &[u8] = match &token.pin {
        Pin::Unset => &[],
        Pin::Hashed(hash) => &hash.salt,
        Pin::Reversible(sealed) => &sealed.nonce,
    };
    let bound = json!([token.owner, pin, counter]).to_string();
    HEXLOWER.encode(&Sha256::new().chain_update(bound).chain_update(refill_token).finalize())
}

fn split<'t>(cx: &mut Context<'_>, token: &TokenV1, typed: &'t str) -> Split<'t> {
    token.token_type.rules().split(
        token,
        OtpPinMode::IgnorePin,
        cx.view.configuration().settings.prepends_pin(),
        typed,
    )
}

/// Returns the 1-based position of the submitted code among the last `window` consumed codes.
fn position(
    cx: &mut Context<'_>,
    (serial, token): (&Serial, &TokenV1),
    typed: &str,
    among: u32,
) -> Result<Option<u32>, Stop> {
    let otp = without_blanks(split(cx, token, typed).otp);
    let from = cx.view.usage(serial).next_counter.saturating_sub(among.into());
    Ok((1..)
        .zip(codes(cx, (serial, token), from, among)?)
        .find(|(_, (_, code))| *code == otp)
        .map(|(at, _)| at))
}

fn hand_out(
    cx: &mut Context<'_>,
    (serial, token): (&Serial, &TokenV1),
    typed: &str,
    count: u32,
) -> Result<Supply, Stop> {
    let mut usage = UsageV1::clone(&cx.view.usage(serial));
    let Split { pin, pin_first, .. } = split(cx, token, typed);
    let mut codes = codes(cx, (serial, token), usage.next_counter, count)?;
    for (_, code) in &mut codes {
        *code = SecretText::new(if pin_first { [pin, code.expose()] } else { [code.expose(), pin] }.concat());
    }
    let refill_token = SecretText::new(HEXLOWER.encode(&cx.random.bytes::<32>()));
    usage.next_counter = usage.next_counter.saturating_add(count.into());
    usage
        .info
        .insert(MARK.into(), InfoValue::Text(mark(token, usage.next_counter, refill_token.expose()).into()));
    cx.view.put_usage(serial, usage);
    cx.note(&format!("{count} codes issued for offline use"));
    Ok(Supply { refill_token, codes, key: None })
}

fn codes(
    cx: &mut Context<'_>,
    (serial, token): (&Serial, &TokenV1),
    from: u64,
    count: u32,
) -> Result<Vec<(u64, SecretText)>, Stop> {
    let (configuration, usage) =
        (cx.view.configuration(), UsageV1 { next_counter: from, ..UsageV1::default() });
    let attempt = Attempt::alone((serial, token, &usage), "", &cx.facts, &configuration.settings);
    let Ok(Foretold::Counters(codes)) = token.token_type.rules().foretell(&attempt, count) else {
        return Err(Refusal::Other(format!("failed to compute the codes of token {serial}")).into());
    };
    Ok(codes)
}
