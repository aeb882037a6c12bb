//! Recognizes the local copy of a token in a forwarded login. The other server does not know that Tessera has accepted
//! one of its OTPs, for example in self-service, or that the token was disabled here. In turn, the copy must not accept
//! an OTP that the other server has.

use crate::decide::directory::user::{KnownUser, tokens_of};
use crate::decide::person::factor::confirmed_tokens;
use crate::decide::prelude::*;
use crate::policy::value::OtpPinMode;
use crate::text::base64url;
use crate::token::fido2::Assertion;
use crate::token::{Attempt, Proof, Verification, forward};

/// The number of used HOTP values that are recognized: three times the usual look-ahead window. Each one also matches
/// a fresh six-digit OTP once in a million logins.
const HOTP_LOOK_BACK: u32 = 30;

/// The window of a disabled HOTP token, whose counter no longer follows that of the other server.
const DISABLED_HOTP_WINDOW: u32 = 100;

pub(super) enum LocalCopy {
    Used(Serial),
    Unused(Serial),
}

/// Returns the user's token that generates the OTP or assertion in `submitted`, preferring an enabled one.
pub(super) fn find(cx: &mut Context<'_>, user: &KnownUser, submitted: &str) -> Option<LocalCopy> {
    if let Some(assertion) = Assertion::read(submitted) {
        let keys =
            cx.view.index(&IndexKey::TokensWithCredential(base64url::encode(&assertion.id).as_str().into()));
        let mut serials = tokens_of(cx, user).into_iter();
        return serials.find(|serial| keys.contains(&Key::Token(serial.clone()))).map(LocalCopy::Unused);
    }
    let mut found = None;
    for serial in tokens_of(cx, user) {
        let Some(copy) = Generator::load(cx, &serial) else { continue };
        let Some((earlier_token, earlier_usage)) = rewind(&copy.token, &copy.usage) else { continue };
        if copy.verify(cx, (&copy.token, &copy.usage), submitted).is_some() {
            if copy.is_enabled || found.is_none() {
                found = Some(LocalCopy::Unused(serial));
            }
        } else if copy.verify(cx, (&earlier_token, &earlier_usage), submitted).is_some() {
            return Some(LocalCopy::Used(serial));
        }
    }
    found
}

/// Uses up the OTP in `submitted` on every token of the user that generates it, in any realm.
pub(crate) fn consume(cx: &mut Context<'_>, user: &KnownUser, submitted: &str) {
    for (serial, _) in user.owners().flat_map(|owner| confirmed_tokens(cx, owner)).collect::<Vec<_>>() {
        if let Some(copy) = Generator::load(cx, &serial)
            && rewind(&copy.token, &copy.usage).is_some()
            && let Some(proof) = copy.verify(cx, (&copy.token, &copy.usage), submitted)
        {
            let mut usage = UsageV1::clone(&copy.usage);
            copy.token.token_type.rules().advance(&mut usage, proof);
            cx.view.put_usage(&copy.serial, usage);
        }
    }
}

/// The token that generates a user's OTPs: their own, or the target of their forward token.
struct Generator {
    serial: Serial,
    token: Arc<TokenV1>,
    usage: Arc<UsageV1>,
    is_enabled: bool,
}

impl Generator {
    fn load(cx: &mut Context<'_>, serial: &Serial) -> Option<Self> {
        let owned = cx.view.token(serial)?;
        let (serial, mut token, usage) = match forward::find(cx, &owned) {
            Ok(Some(target)) => (target.serial, target.token, target.usage),
            Ok(None) | Err(_) => (serial.clone(), owned.clone(), cx.view.usage(serial)),
        };
        if !owned.active && token.token_type == TokenType::Hmac {
            Arc::make_mut(&mut token).count_window = token.count_window.max(DISABLED_HOTP_WINDOW);
        }
        Some(Self { serial, token, usage, is_enabled: owned.active })
    }

    fn verify(
        &self,
        cx: &mut Context<'_>,
        (token, usage): (&TokenV1, &UsageV1),
        submitted: &str,
    ) -> Option<Proof> {
        let (settings, rules) = (&cx.view.configuration().settings, token.token_type.rules());
        let split = rules.split(token, OtpPinMode::TokenPin, settings.prepends_pin(), submitted);
        let otp = rules.normalize_otp(split.otp);
        let attempt = Attempt::standalone((&self.serial, token, usage), otp.expose(), &cx.facts, settings);
        if let Ok(Verification::Accepted(proof)) = rules.verify(&attempt) { Some(proof) } else { None }
    }
}

/// Returns a state in which the token accepts its recently used OTPs, or `None` if it generates none by itself.
fn rewind(token: &TokenV1, usage: &UsageV1) -> Option<(TokenV1, UsageV1)> {
    let unused = UsageV1 { time_shift: usage.time_shift, ..UsageV1::default() };
    if token.token_type == TokenType::Hmac {
        let count_window =
            u32::try_from(usage.next_counter).map_or(HOTP_LOOK_BACK, |used| used.min(HOTP_LOOK_BACK));
        let next_counter = usage.next_counter.saturating_sub(count_window.into());
        return Some((TokenV1 { count_window, ..token.clone() }, UsageV1 { next_counter, ..unused }));
    }
    matches!(token.token_type, TokenType::Totp | TokenType::Motp | TokenType::Yubikey | TokenType::Tan)
        .then(|| (token.clone(), unused))
}
