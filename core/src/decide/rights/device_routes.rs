//! Finds the other tokens that accept the OTPs of a token's device.

use std::cell::OnceCell;

use crate::decide::otp_key::OtpKeys;
use crate::decide::prelude::*;
use crate::record::token_info::FORWARD_SERIAL;
use crate::state::{serials, stored_tokens};

/// An account with more tokens is not searched for duplicates, because enrolling them would take quadratic time.
pub(crate) const OWNED_TOKENS_MAX: usize = 100;

type Tokens = Vec<(Serial, Arc<TokenV1>)>;

/// The committed forward tokens by target, loaded on first use.
#[derive(Default)]
pub(crate) struct ForwardTokens(OnceCell<BTreeMap<Serial, Vec<Serial>>>);

impl ForwardTokens {
    /// Returns the tokens that forward to `target`, including disabled ones. The target need not exist.
    pub(crate) fn to(&self, cx: &mut Context<'_>, target: &Serial) -> Tokens {
        let serials = self.0.get_or_init(|| Self::load(cx)).get(target).into_iter().flatten();
        serials.filter_map(|serial| Some((serial.clone(), cx.view.token(serial)?))).collect()
    }

    fn load(cx: &mut Context<'_>) -> BTreeMap<Serial, Vec<Serial>> {
        let mut by_target: BTreeMap<Serial, Vec<Serial>> = BTreeMap::new();
        let keys = cx.view.index(&IndexKey::TokensOfType(TokenType::Forward));
        for (serial, token) in stored_tokens(cx.view.untracked_state(), keys) {
            if let Some(target) = token_info::text(&token.info, FORWARD_SERIAL) {
                by_target.entry(target.into()).or_default().push(serial);
            }
        }
        by_target
    }
}

/// Returns the owner's other tokens with the same key. Decrypts nothing unless the owner has two tokens of this type.
pub(crate) fn duplicates_of(cx: &mut Context<'_>, serial: &Serial, token: &TokenV1) -> Tokens {
    // The device of these types is an address, whatever the key.
    let is_sent = matches!(token.token_type, TokenType::Sms | TokenType::Email | TokenType::Voice);
    let Some(owner) = token.owner.as_ref().filter(|_| !is_sent) else { return Vec::new() };
    let (keyring, keys) = (cx.facts.keyring, OnceCell::new());
    let mut duplicates = Vec::new();
    for other_serial in owned_serials(cx, owner).into_iter().filter(|other| other != serial) {
        if let Some(other) = peek_token(cx, &other_serial)
            && other.token_type == token.token_type
            && other.owner.as_ref().is_some_and(|other| other.user_id == owner.user_id)
            && keys.get_or_init(|| OtpKeys::of(keyring, serial, token)).overlaps(&OtpKeys::of(
                keyring,
                &other_serial,
                &other,
            ))
        {
            cx.view.token(&other_serial);
            duplicates.push((other_serial, other));
        }
    }
    duplicates
}

/// A login must conflict with the enrollment of a duplicate. Administrators' changes to unrelated tokens of one user
/// must not conflict with each other.
fn may_be_login(cx: &Context<'_>) -> bool {
    cx.facts.caller.administrator.is_none() || !cx.subjects.is_empty()
}

fn peek_token(cx: &mut Context<'_>, serial: &Serial) -> Option<Arc<TokenV1>> {
    if may_be_login(cx) || cx.view.is_written(&Key::Token(serial.clone())) {
        return cx.view.token(serial);
    }
    cx.view.untracked_state().stored_token(serial)
}

/// Returns a person's committed tokens. A globally unique ID identifies the person in all resolvers.
pub(crate) fn owned_serials(cx: &mut Context<'_>, owner: &Owner) -> Vec<Serial> {
    let state = cx.view.untracked_state();
    let index = IndexKey::TokensOfOwner(owner.clone());
    let list = |cx: &mut Context<'_>, index: &IndexKey| {
        if may_be_login(cx) { cx.view.index(index) } else { state.index(index).1 }
    };
    let mut keys = if state.index_len(&index) <= OWNED_TOKENS_MAX { list(cx, &index) } else { Vec::new() };
    if owner.user_id.class().is_unique {
        for resolver in cx.view.configuration().sources.keys().filter(|spec| **spec != owner.resolver) {
            let index = IndexKey::TokensOfOwner(owner.in_resolver(resolver));
            if (1..=OWNED_TOKENS_MAX).contains(&state.index_len(&index)) {
                keys.extend(list(cx, &index));
            }
        }
    }
    serials(keys).collect()
}
