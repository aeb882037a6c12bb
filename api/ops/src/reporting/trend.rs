//! Token count trends for the admin UI.

use std::collections::BTreeMap;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::{Params, invalid_param};
use tessera_core::audit::ReportRowV1;
use tessera_core::decide::reports::token_counts::TokenStatus;
use tessera_core::decision::Refusal;
use tessera_core::policy::catalogue::access::{DELETE_BEFORE, PERIOD};
use tessera_core::time::UnixMillis;
use tessera_core::user::RealmName;
use tessera_texts::text;

use super::{DAY_MS, date_param, remove, visible_reports};

/// The preferred maximum number of intervals in a trend. It is exceeded only if the period is so long that even
/// one-year intervals would be too many.
const STEPS_MAX: u64 = 31;
/// Step lengths in days: a day, a week, roughly a month, a year.
const STEP_DAYS: [u64; 4] = [1, 7, 30, 365];
/// The default period length.
const DEFAULT_DAYS: u64 = 30;
/// The maximum number of intervals in a trend. Only yearly intervals can reach it.
const YEARS_MAX: u64 = 100;

/// A period of whole UTC days, divided into equal steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TrendPeriod {
    pub from: UnixMillis,
    /// The end of the period, exclusive.
    pub to: UnixMillis,
    /// Step length in days.
    pub days: u64,
}

impl TrendPeriod {
    pub fn last_30_days(now: UnixMillis) -> Self {
        let tomorrow = (now.0 / DAY_MS + 1) * DAY_MS;
        Self::new(UnixMillis(tomorrow.saturating_sub(DEFAULT_DAYS * DAY_MS)), UnixMillis(tomorrow))
    }

    /// Reads the `from` and `to` parameters. Here `to` is inclusive.
    pub fn read(params: &Params, now: UnixMillis) -> Result<Self, Refusal> {
        let fallback = Self::last_30_days(now);
        let to =
            date_param(params, "to")?.map_or(fallback.to, |last| UnixMillis(last.0.saturating_add(DAY_MS)));
        let before = || UnixMillis(to.0.saturating_sub(DEFAULT_DAYS * DAY_MS));
        let from = date_param(params, "from")?.unwrap_or_else(before);
        if from >= to {
            return Err(invalid_param("from", text!(reporting_must_not_after_end)));
        }
        Ok(Self::new(from, to))
    }

    fn new(from: UnixMillis, to: UnixMillis) -> Self {
        let length = to.0.saturating_sub(from.0) / DAY_MS;
        let [.., longest] = STEP_DAYS;
        let days = STEP_DAYS.into_iter().find(|days| length.div_ceil(*days) <= STEPS_MAX).unwrap_or(longest);
        Self { from, to, days }
    }

    fn step_count(self) -> usize {
        let steps = (self.to.0.saturating_sub(self.from.0) / DAY_MS).div_ceil(self.days);
        usize::try_from(steps.min(YEARS_MAX)).unwrap_or_default()
    }

    /// Returns the index of the step that contains `at`.
    fn index_of(self, at: UnixMillis) -> Option<usize> {
        let since = at.0.checked_sub(self.from.0).filter(|_| at < self.to)?;
        usize::try_from(since / DAY_MS / self.days).ok()
    }

    pub fn start_times(self) -> impl Iterator<Item = UnixMillis> {
        let length = self.days * DAY_MS;
        (0..self.step_count()).map(move |step| {
            let step = u64::try_from(step).unwrap_or_default();
            UnixMillis(self.from.0.saturating_add(step.saturating_mul(length)))
        })
    }
}

/// A realm's token counts over time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trend {
    /// The peak count in each step, or the previous count if nothing changed. `None` before the first report.
    pub steps: Vec<Option<u64>>,
    /// The count at the end of the period.
    pub final_count: Option<u64>,
    /// The peak count in the period and when it was reached. The time is `None` if the peak was reached before the
    /// period began.
    pub period_peak: Option<(u64, Option<UnixMillis>)>,
    /// The all-time peak count.
    pub all_time_peak: Option<u64>,
}

/// Accumulates a realm's reports.
#[derive(Default)]
struct TrendBuilder {
    /// The peak count and the final count for each step that has a report.
    steps: BTreeMap<usize, (u64, u64)>,
    /// The period's peak count.
    highest: Option<(u64, UnixMillis)>,
    all_time_peak: Option<u64>,
    /// The last count before the period.
    count_before_period: Option<u64>,
}

impl TrendBuilder {
    /// Adds a report. Reports must be added in chronological order.
    fn add(&mut self, period: TrendPeriod, at: UnixMillis, count: u64) {
        self.all_time_peak = self.all_time_peak.max(Some(count));
        if at < period.from {
            self.count_before_period = Some(count);
        }
        let Some(index) = period.index_of(at) else { return };
        let step = self.steps.entry(index).or_default();
        *step = (count.max(step.0), count);
        if self.highest.is_none_or(|(highest, _)| count > highest) {
            self.highest = Some((count, at));
        }
    }

    fn trend(&self, period: TrendPeriod) -> Trend {
        let mut current = self.count_before_period;
        let step = |index| match self.steps.get(&index) {
            Some((highest, last)) => {
                current = Some(*last);
                Some(*highest)
            }
            None => current,
        };
        let steps = (0..period.step_count()).map(step).collect();
        let highest = self.highest.map(|(count, at)| (count, Some(at)));
        Trend {
            steps,
            final_count: current,
            period_peak: highest.or(self.count_before_period.map(|before| (before, None))),
            all_time_peak: self.all_time_peak,
        }
    }
}

/// Returns the trend for one token state in every realm that the caller may see.
pub async fn trends(
    call: &Call,
    status: TokenStatus,
    period: TrendPeriod,
) -> Result<Vec<(RealmName, Trend)>, Failure> {
    let (realms, reports) = visible_reports(call, &PERIOD, &[status].into()).await?;
    let mut tallies: BTreeMap<Box<str>, TrendBuilder> = BTreeMap::new();
    let accumulate = |_, report: ReportRowV1| {
        tallies.entry(report.realm).or_default().add(period, report.at, report.count);
    };
    reports.for_each(accumulate).await?;
    let mut trend_for = |realm: &RealmName| tallies.remove(realm.as_str()).unwrap_or_default().trend(period);
    Ok(realms.into_iter().map(|realm| (realm.clone(), trend_for(&realm))).collect())
}

/// Deletes reports older than the `date` parameter. Returns the date and the count.
pub async fn delete_old_reports(call: &Call) -> Result<(String, u64), Failure> {
    let missing = || invalid_param("date", text!(common_expected_date_such_as));
    let before = date_param(&call.params, "date")?.ok_or_else(missing)?;
    let date = call.params.text("date").unwrap_or_default().trim().to_owned();
    Ok((date, remove(call, &DELETE_BEFORE, &TokenStatus::ALL.into(), before).await?))
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn day_of(number: u64) -> UnixMillis {
        UnixMillis(number * DAY_MS)
    }

    #[test]
    fn longer_periods_use_longer_steps() {
        for (length, days, count) in [
            (1, 1, 1),
            (31, 1, 31),
            (32, 7, 5),
            (217, 7, 31),
            (365, 30, 13),
            (3650, 365, 10),
            (20_000, 365, 55),
        ] {
            let steps = TrendPeriod::new(day_of(0), day_of(length));
            assert_eq!((steps.days, steps.step_count()), (days, count), "{length}");
            assert_eq!(steps.start_times().count(), count);
        }
        let week = TrendPeriod::new(day_of(100), day_of(107));
        let indexes = [99, 100, 106, 107].map(|number| week.index_of(day_of(number)));
        assert_eq!(indexes, [None, Some(0), Some(6), None]);
    }

    fn trend_of(period: TrendPeriod, reports: &[(u64, u64)]) -> Trend {
        let mut tally = TrendBuilder::default();
        for (day, count) in reports {
            tally.add(period, day_of(*day), *count);
        }
        tally.trend(period)
    }

    /// The count is 10 before the period. On the second day of the period it is reported as 11 and then 9. After the
    /// period it is 12.
    #[test]
    fn days_without_reports_repeat_the_previous_count() {
        let period = TrendPeriod::new(day_of(10), day_of(14));
        let trend = trend_of(period, &[(3, 15), (5, 10), (11, 11), (11, 9), (14, 12)]);
        assert_eq!(trend.steps, [Some(10), Some(11), Some(9), Some(9)]);
        assert_eq!((trend.period_peak, trend.all_time_peak), (Some((11, Some(day_of(11)))), Some(15)));
    }

    #[test]
    fn empty_period_uses_the_previous_count() {
        let period = TrendPeriod::new(day_of(10), day_of(12));
        let empty = trend_of(period, &[]);
        assert_eq!((empty.steps, empty.period_peak), (vec![None, None], None));
        let empty_trend = trend_of(period, &[(1, 4)]);
        assert_eq!((empty_trend.steps, empty_trend.period_peak), (vec![Some(4), Some(4)], Some((4, None))));
    }

    #[test]
    fn the_final_count_is_not_the_last_steps_peak() {
        let (period, mut builder) =
            (TrendPeriod::new(UnixMillis(0), UnixMillis(DAY_MS)), TrendBuilder::default());
        for (at, count) in [(1, 14), (2, 9), (DAY_MS, 20)] {
            builder.add(period, UnixMillis(at), count);
        }
        let trend = builder.trend(period);
        assert_eq!((trend.steps, trend.final_count), (vec![Some(14)], Some(9)));
    }
}
