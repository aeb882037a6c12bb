//! The status that token lists show for each token, and the number of tokens with each status.

use crate::decide::usage::lockout::effective_fail_count;
use crate::record::{TokenHead, TokenType, UsageV1};
use crate::time::UnixMillis;
use crate::time::validity_date::parse_validity;

/// Tokens count as expiring during their last two weeks, which leaves time to get a replacement.
const EXPIRY_WARNING_SECONDS: u64 = 14 * 86_400;

/// The summary state of a token. If several states apply, the first matching variant is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TokenGroup {
    /// Locked after too many failures.
    Locked,
    /// Awaits its setup, such as an invitation's placeholder.
    Pending,
    Disabled,
    /// Expired or about to expire.
    Expiring,
    Unassigned,
    /// Has never accepted an OTP.
    Unused,
    Ready,
}

impl TokenGroup {
    pub const ALL: [Self; 7] = [
        Self::Locked,
        Self::Pending,
        Self::Disabled,
        Self::Expiring,
        Self::Unassigned,
        Self::Unused,
        Self::Ready,
    ];

    #[must_use]
    pub(super) fn from_token(token: &TokenHead<'_>, usage: &UsageV1, now: UnixMillis) -> Self {
        if effective_fail_count(token.fail_count_max, usage, now) >= token.fail_count_max {
            return Self::Locked;
        }
        if !token.active {
            return Self::Disabled;
        }
        if token
            .info
            .validity_end
            .and_then(|end| parse_validity(end.as_str()))
            .is_some_and(|end| end < now.plus_seconds(EXPIRY_WARNING_SECONDS))
        {
            return Self::Expiring;
        }
        if token.owner.is_none() {
            return Self::Unassigned;
        }
        let was_used = usage.next_counter > 0 || usage.last_success_at.is_some();
        if has_counter(token.token_type) && !was_used { Self::Unused } else { Self::Ready }
    }

    /// Tells pending tokens from disabled ones, which can require the whole token.
    pub(super) fn or_pending(self, awaits_setup: impl FnOnce() -> bool) -> Self {
        if self == Self::Disabled && awaits_setup() { Self::Pending } else { self }
    }

    /// Returns the sort order: tokens that need attention first, unassigned tokens last.
    pub(super) const fn sort_priority(self) -> u64 {
        match self {
            Self::Locked => 0,
            Self::Expiring => 1,
            Self::Pending | Self::Disabled | Self::Unused | Self::Ready => 2,
            Self::Unassigned => 3,
        }
    }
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

/// Token counts by state, in [`TokenGroup::ALL`] order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GroupCounts(pub [u64; 7]);

impl GroupCounts {
    pub(super) fn add(&mut self, group: TokenGroup) {
        if let Some(count) = self.0.get_mut(group as usize) {
            *count += 1;
        }
    }

    #[must_use]
    pub fn get(&self, group: TokenGroup) -> u64 {
        self.0.get(group as usize).copied().unwrap_or_default()
    }

    #[must_use]
    pub fn sum(&self) -> u64 {
        self.0.iter().sum()
    }
}

#[cfg(test)]
mod tests {
    use super::super::ShowTokens;
    use super::*;
    use crate::decide::fixtures::add_token;
    use crate::decide::test_state::TestState;
    use crate::record::InfoValue;

    fn state() -> TestState {
        let mut state = TestState::with_users();
        for (serial, owner) in [
            ("READY", true),
            ("UNUSED", true),
            ("LOCKED", true),
            ("DISABLED", true),
            ("ENDING", true),
            ("LATER", true),
            ("STOCK", false),
        ] {
            add_token(&mut state, serial, owner.then_some(("staff", "u1")), &["corp"]);
        }
        state.change_usage("READY", |usage| usage.next_counter = 1);
        state.change_usage("LATER", |usage| usage.next_counter = 9);
        state.change_usage("LOCKED", |usage| usage.fail_count = 10);
        state.change_token("DISABLED", |token| token.active = false);
        for (serial, end) in [("ENDING", "01/01/20 00:00"), ("LATER", "01/01/60 00:00")] {
            state.change_token(serial, |token| {
                token.info.insert("hashlib".into(), InfoValue::Text("sha1".into()));
                token.info.insert("count_auth_max".into(), InfoValue::Integer(5));
                token.info.insert("validity_period_end".into(), InfoValue::Text(end.into()));
            });
        }
        state
    }

    fn show(groups: Option<Vec<TokenGroup>>) -> (Vec<String>, GroupCounts) {
        let request = ShowTokens { groups, sort_by: Some("State".to_owned()), ..ShowTokens::default() };
        let page = state().run(&request).unwrap();
        (page.rows.iter().map(|row| row.serial.to_string()).collect(), page.groups)
    }

    #[test]
    fn each_token_is_counted_in_exactly_one_state() {
        let (all, groups) = show(Some(Vec::new()));
        assert_eq!((all.len(), groups.sum()), (7, 7));
        assert_eq!((all.first().unwrap().as_str(), all.last().unwrap().as_str()), ("LOCKED", "STOCK"));
        for (group, expected) in [
            (TokenGroup::Locked, &["LOCKED"][..]),
            (TokenGroup::Disabled, &["DISABLED"]),
            (TokenGroup::Expiring, &["ENDING"]),
            (TokenGroup::Unassigned, &["STOCK"]),
            (TokenGroup::Unused, &["UNUSED"]),
            (TokenGroup::Ready, &["LATER", "READY"]),
        ] {
            let (mut listed, again) = show(Some(vec![group]));
            listed.sort_unstable();
            assert_eq!(
                (listed, groups.get(group)),
                (expected.iter().map(ToString::to_string).collect(), expected.len() as u64)
            );
            assert_eq!(again, groups, "the counts do not depend on the state filter");
        }
        assert_eq!(show(None).1, GroupCounts::default(), "counts are computed only on request");
    }
}
