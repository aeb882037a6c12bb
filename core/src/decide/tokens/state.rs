//! A token's one state, which every list, filter, count, page and command shows.

use crate::decide::person::departure;
use crate::decide::person::factor::stored_awaits_setup;
use crate::decide::prelude::*;
use crate::decide::protection::unfamiliar;
use crate::decide::usage::limits::{check_limits, find_exceeded_limit};
use crate::decide::usage::lockout::Lock;
use crate::named_enum;
use crate::record::TokenHead;
use crate::record::token_info::{FORWARD_SERIAL, read_date};
use crate::time::validity_date::parse_validity;

/// Tokens count as expiring during their last two weeks, which leaves time to get a replacement.
const EXPIRY_WARNING_SECONDS: u64 = 14 * 86_400;

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum TokenState {
        /// Awaits its setup, such as an invitation's placeholder.
        Pending = "pending",
        Lost = "lost",
        /// Belongs to a former holder of the owner's ID, or forwards to a token that may not be used.
        Suspended = "suspended",
        Disabled = "disabled",
        /// Locked after too many failures, everywhere or for unfamiliar networks.
        Locked = "locked",
        /// Its limits cannot be read, or its forward target is missing.
        Corrupt = "corrupt",
        NotYetValid = "not_yet_valid",
        /// Has reached a usage limit, or has no code left.
        UsedUp = "used_up",
        Expired = "expired",
        Expiring = "expiring",
        Unassigned = "unassigned",
        /// Has never accepted an OTP.
        Unused = "unused",
        Ready = "ready",
        /// Enabled, but its owner no longer exists. Only a resolver can tell, so scans never find this state.
        Orphaned = "orphaned",
        /// Not valid for the login at hand. Only a page that is about one realm shows this state.
        Forbidden = "forbidden",
    }
}

impl TokenState {
    /// The states that need no resolver, so that lists can filter by them and count them.
    pub const COUNTED: [Self; 13] = [
        Self::Locked,
        Self::Disabled,
        Self::Lost,
        Self::Suspended,
        Self::Pending,
        Self::Corrupt,
        Self::NotYetValid,
        Self::UsedUp,
        Self::Expired,
        Self::Expiring,
        Self::Unused,
        Self::Unassigned,
        Self::Ready,
    ];

    /// Returns true if the token's owner can log in with it.
    #[must_use]
    pub const fn is_usable(self) -> bool {
        matches!(self, Self::Ready | Self::Unused | Self::Expiring)
    }
}

/// Determines the states of stored tokens. Records no reads.
pub(crate) struct TokenStates<'a> {
    state: &'a dyn StateRead,
    now: UnixMillis,
    /// The tokens that have a departure or failures from unfamiliar networks. `None` if that is looked up for each.
    marked: Option<BTreeSet<Box<str>>>,
}

impl<'a> TokenStates<'a> {
    pub(crate) const fn new(state: &'a dyn StateRead, now: UnixMillis) -> Self {
        Self { state, now, marked: None }
    }

    /// Like [`Self::new`], but reads the rare records first, which saves two lookups for each token of a scan.
    pub(crate) fn for_scan(state: &'a dyn StateRead, now: UnixMillis) -> Self {
        let departed = state.records(key::Departure("".into())).map(|(key, _)| key.0);
        let attacked = state.records(key::UnfamiliarFailures("".into())).map(|(key, _)| key.0);
        Self {
            state,
            now,
            marked: Some(departed.chain(attacked).map(|serial| serial.as_str().into()).collect()),
        }
    }

    fn may_be_marked(&self, serial: &str) -> bool {
        self.marked.as_ref().is_none_or(|marked| marked.contains(serial))
    }

    pub(crate) fn has_departure(&self, serial: &str) -> bool {
        self.may_be_marked(serial) && departure::stored(self.state, &serial.into()).is_some()
    }

    /// Returns a token's state, checking in the order of a login. `is_suspended` is the result of [`departure::find`], or
    /// of [`Self::has_departure`] if the holder of the owner's ID is unknown.
    pub(crate) fn of(
        &self,
        (serial, token): (&str, &TokenHead<'_>),
        usage: &UsageV1,
        is_suspended: bool,
    ) -> TokenState {
        // Decoding a whole token is slow, so the head decides wherever it can.
        let whole = || self.state.stored_token(&serial.into());
        let was_used = usage.next_counter > 0 || usage.last_success_at.is_some();
        let rules = token.token_type.rules();
        let lacks_device = || whole().is_some_and(|token| !rules.has_paired_device(&token.info));
        if stored_awaits_setup(self.state, serial, token)
            || (token.active && !was_used && needs_pairing(token.token_type) && lacks_device())
        {
            return TokenState::Pending;
        }
        let end = token.info.validity_end.map(|end| end.as_str().trim()).filter(|end| !end.is_empty());
        let end = end.map(parse_validity);
        let has_limits = token.info.has_limits || token.token_type == TokenType::Forward;
        match () {
            () if !token.active && token.info.is_marked_lost => TokenState::Lost,
            () if is_suspended => TokenState::Suspended,
            () if !token.active => TokenState::Disabled,
            () if Lock::from_usage(token.fail_count_max, usage, self.now) != Lock::Unlocked => {
                TokenState::Locked
            }
            () if end == Some(None) => TokenState::Corrupt,
            () if end.flatten().is_some_and(|end| end < self.now) => TokenState::Expired,
            () if has_limits && let Some(state) = whole().and_then(|token| self.of_limits(&token, usage)) => {
                state
            }
            () if rules.codes_left(usage) == Some(0) => TokenState::UsedUp,
            () if self.may_be_marked(serial)
                && unfamiliar::is_locked(self.state, serial, token, self.now) =>
            {
                TokenState::Locked
            }
            () if end.flatten().is_some_and(|end| end < self.now.plus_seconds(EXPIRY_WARNING_SECONDS)) => {
                TokenState::Expiring
            }
            () if token.owner.is_none() => TokenState::Unassigned,
            () if has_counter(token.token_type) && !was_used => TokenState::Unused,
            () => TokenState::Ready,
        }
    }

    /// Returns the state of a token that its start date, its usage limits or its forward target stop.
    fn of_limits(&self, token: &TokenV1, usage: &UsageV1) -> Option<TokenState> {
        if check_limits(&token.info).is_err() {
            return Some(TokenState::Corrupt);
        }
        if matches!(read_date(&token.info, "validity_period_start"), Ok(Some(start)) if self.now < start) {
            return Some(TokenState::NotYetValid);
        }
        if matches!(find_exceeded_limit(token, usage, self.now), Ok(Some(_))) {
            return Some(TokenState::UsedUp);
        }
        let target = token_info::text(&token.info, FORWARD_SERIAL)?;
        let Some(target) = self.state.stored_token(&target.into()) else { return Some(TokenState::Corrupt) };
        (!target.active || !token_info::is_valid_at(&target.info, self.now)).then_some(TokenState::Suspended)
    }
}

const fn needs_pairing(token_type: TokenType) -> bool {
    matches!(token_type, TokenType::Fido2 | TokenType::U2f | TokenType::Push | TokenType::Qr)
}

/// Returns true if accepting an OTP advances a counter, so that the counter shows whether the token has ever been used.
const fn has_counter(token_type: TokenType) -> bool {
    matches!(
        token_type,
        TokenType::Hmac
            | TokenType::Totp
            | TokenType::Motp
            | TokenType::Sms
            | TokenType::Email
            | TokenType::Voice
            | TokenType::Yubikey
    )
}

/// The number of tokens in each state of [`TokenState::COUNTED`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StateCounts(pub [u64; TokenState::COUNTED.len()]);

impl StateCounts {
    pub(crate) fn add(&mut self, state: TokenState) {
        if let Some(count) = self.0.get_mut(state as usize) {
            *count += 1;
        }
    }

    /// Returns the number of tokens in this state, or the total for `None`.
    #[must_use]
    pub fn get(&self, state: Option<TokenState>) -> u64 {
        state.map_or(self.0.iter().sum(), |state| self.0.get(state as usize).copied().unwrap_or_default())
    }
}
