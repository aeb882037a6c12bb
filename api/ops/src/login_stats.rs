//! Login statistics for the whole cluster, limited to the realms that an administrator may see.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use tessera_api_http::error::Failure;
use tessera_core::audit::login_outcome::LoginOutcome;
use tessera_core::audit::reason::FailureReason;
use tessera_core::time::UnixMillis;
use tessera_core::user::RealmName;
use tessera_node::Node;

use crate::audit::search_failure;

/// The period that the statistics cover, in hours (31 days).
pub const HOURS_MAX: usize = 31 * 24;
const HOUR_MS: u64 = 3_600_000;

/// Returns the current hour and the hours before it, newest first.
pub fn recent_hours(now: UnixMillis) -> impl Iterator<Item = Range<UnixMillis>> {
    let hours = (0..=now.0 / HOUR_MS).rev().take(HOURS_MAX);
    hours.map(|hour| UnixMillis(hour * HOUR_MS)..UnixMillis((hour + 1) * HOUR_MS))
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LoginCounts {
    pub accepted: u64,
    pub rejected: u64,
}

#[derive(Clone, Debug, Default)]
pub struct LoginStats {
    /// The realms that were counted, or `None` if all logins were counted.
    pub realms: Option<Vec<RealmName>>,
    by_hour: BTreeMap<UnixMillis, BTreeMap<LoginOutcome, u64>>,
}

impl LoginStats {
    /// Loads the counts for [`recent_hours`].
    pub async fn load(node: &Node, realms: Option<Vec<RealmName>>, now: UnixMillis) -> Result<Self, Failure> {
        let since = recent_hours(now).last().map_or(now, |hour| hour.start);
        let mut stats = Self { realms, by_hour: BTreeMap::new() };
        for entry in node
            .audit_log()
            .await
            .map_err(search_failure)?
            .hourly_logins(since)
            .await
            .map_err(search_failure)?
        {
            let is_listed = |realm: &RealmName| {
                entry.realms.split(' ').any(|name| name.eq_ignore_ascii_case(realm.as_str()))
            };
            if stats.realms.as_ref().is_none_or(|realms| realms.iter().any(is_listed)) {
                *stats.by_hour.entry(entry.hour).or_default().entry(entry.outcome).or_default() +=
                    entry.count;
            }
        }
        Ok(stats)
    }

    pub fn has_accepted_login(&self) -> bool {
        self.by_hour.values().any(|outcomes| outcomes.contains_key(&LoginOutcome::Accepted))
    }

    pub fn counts(&self, period: &Range<UnixMillis>) -> LoginCounts {
        let mut counts = LoginCounts::default();
        for (outcome, count) in self.outcomes(period) {
            match outcome {
                LoginOutcome::Accepted => counts.accepted += count,
                LoginOutcome::Rejected(_) => counts.rejected += count,
            }
        }
        counts
    }

    /// Returns the failure reasons, most frequent first. Omits rejections that have no reason code.
    pub fn reasons(&self, period: &Range<UnixMillis>) -> Vec<(FailureReason, u64)> {
        let mut counts = BTreeMap::<_, u64>::new();
        for (outcome, count) in self.outcomes(period) {
            if let LoginOutcome::Rejected(Some(reason)) = outcome {
                *counts.entry(*reason).or_default() += count;
            }
        }
        let mut reasons: Vec<_> = counts.into_iter().collect();
        reasons.sort_by_key(|(_, count)| Reverse(*count));
        reasons
    }

    fn outcomes(&self, period: &Range<UnixMillis>) -> impl Iterator<Item = (&LoginOutcome, &u64)> {
        self.by_hour.range(period.clone()).flat_map(|(_, outcomes)| outcomes)
    }
}
