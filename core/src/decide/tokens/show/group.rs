//! The summary state of a token in lists, and counts by state.

use crate::decide::usage::lock::failures;
use crate::record::{TokenHead, TokenType, UsageV1};
use crate::time::UnixMillis;
use crate::validity::parse_validity;

/// A token is expiring if it has fewer seconds left than this: two weeks, enough time to get a replacement.
const SOON: u64 = 14 * 86_400;

/// The summary state of a token. If several apply, the first one wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Group {
    /// Locked after too many failures.
    Locked,
    Disabled,
    /// Expired or about to expire.
    Ending,
    Stock,
    /// Has never accepted an OTP.
    Unused,
    /// In use.
    Ready,
}

impl Group {
    pub const ALL: [Self; 6] =
        [Self::Locked, Self::Disabled, Self::Ending, Self::Stock, Self::Unused, Self::Ready];

    #[must_use]
    pub(super) fn of(token: &TokenHead<'_>, usage: &UsageV1, now: UnixMillis) -> Self {
        if failures(token.fail_count_max, usage, now) >= token.fail_count_max {
            return Self::Locked;
        }
        if !token.active {
            return Self::Disabled;
        }
        if token
            .ends
            .and_then(|end| parse_validity(end.as_str()))
            .is_some_and(|end| end < now.plus_seconds(SOON))
        {
            return Self::Ending;
        }
        if token.owner.is_none() {
            return Self::Stock;
        }
        let has_begun = usage.next_counter > 0 || usage.last_success_at.is_some();
        if counts(token.token_type) && !has_begun { Self::Unused } else { Self::Ready }
    }

    /// Returns the sort order: tokens that need attention first, unassigned tokens last.
    pub(super) const fn urgency(self) -> u64 {
        match self {
            Self::Locked => 0,
            Self::Ending => 1,
            Self::Disabled | Self::Unused | Self::Ready => 2,
            Self::Stock => 3,
        }
    }
}

/// Returns true if accepting an OTP advances a counter, which makes unused tokens detectable.
const fn counts(token_type: TokenType) -> bool {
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

/// How many tokens have each state, in the order of [`Group::ALL`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Groups(pub [u64; 6]);

impl Groups {
    pub(super) fn add(&mut self, group: Group) {
        for (known, count) in Group::ALL.into_iter().zip(&mut self.0) {
            if known == group {
                *count += 1;
            }
        }
    }

    /// Returns the number of tokens in a state.
    #[must_use]
    pub fn of(&self, group: Group) -> u64 {
        Group::ALL.into_iter().zip(self.0).find(|(known, _)| *known == group).map_or(0, |(_, count)| count)
    }

    /// Returns the total number of tokens.
    #[must_use]
    pub fn sum(&self) -> u64 {
        self.0.iter().sum()
    }
}

#[cfg(test)]
mod tests {
    use super::super::Show;
    use super::*;
    use crate::decide::sample::add_token;
    use crate::record::InfoValue;
    use crate::test_state::TestState;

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

    fn show(groups: Option<Vec<Group>>) -> (Vec<String>, Groups) {
        let request = Show { groups, sort_by: Some("State".to_owned()), ..Show::default() };
        let page = state().run(&request).unwrap();
        (page.rows.iter().map(|row| row.serial.to_string()).collect(), page.groups)
    }

    #[test]
    fn each_token_has_one_state_and_the_numbers_cover_all() {
        let (all, groups) = show(Some(Vec::new()));
        assert_eq!((all.len(), groups.sum()), (7, 7));
        assert_eq!((all.first().unwrap().as_str(), all.last().unwrap().as_str()), ("LOCKED", "STOCK"));
        for (group, expected) in [
            (Group::Locked, &["LOCKED"][..]),
            (Group::Disabled, &["DISABLED"]),
            (Group::Ending, &["ENDING"]),
            (Group::Stock, &["STOCK"]),
            (Group::Unused, &["UNUSED"]),
            (Group::Ready, &["LATER", "READY"]),
        ] {
            let (mut shown, again) = show(Some(vec![group]));
            shown.sort_unstable();
            assert_eq!(
                (shown, groups.of(group)),
                (expected.iter().map(ToString::to_string).collect(), expected.len() as u64)
            );
            assert_eq!(again, groups, "the counts do not depend on the state filter");
        }
        assert_eq!(show(None).1, Groups::default(), "counts are computed only on request");
    }
}
