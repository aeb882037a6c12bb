//! Renders the login totals, the chart and the failure reasons.

use std::ops::Range;

use tessera_api_ops::audit::labels::reason_label;
use tessera_api_ops::audit::login_filter::LoginFilter;
use tessera_api_ops::audit::search_form::{EventFilter, Search};
use tessera_api_ops::login_stats::{LoginCounts, LoginStats};
use tessera_core::audit::login_outcome::LoginOutcome;

use super::card::{card, empty_note, key_figure, optional_link, percent, ranking_item};
use super::chart;
use super::period::{Interval, Period};
use crate::components::loaded::Loaded;
use crate::layout::Section;
use crate::prelude::*;

const REASONS_MAX: usize = 6;
const REJECTED: LoginOutcome = LoginOutcome::Rejected(None);

pub(super) struct Logins {
    pub(super) period: Period,
    pub(super) intervals: Vec<Interval>,
    pub(super) stats: Loaded<LoginStats>,
    pub(super) may_view_audit: bool,
}

impl Logins {
    fn time(&self) -> Range<UnixMillis> {
        let ends = self.intervals.first().zip(self.intervals.last());
        ends.map(|(first, last)| first.time.start..last.time.end).unwrap_or_default()
    }

    /// Returns the URL that lists these logins, if the administrator may view the audit log.
    fn audit_url(&self, outcome: LoginOutcome, time: &Range<UnixMillis>) -> Option<String> {
        let stats = self.stats.ready().filter(|_| self.may_view_audit)?;
        let realms = stats.realms.iter().flatten().map(ToString::to_string).collect();
        let logins = Some(LoginFilter { outcome, realms, since: Some(time.start), before: Some(time.end) });
        Some(format!(
            "{}?{}",
            Section::Audit.url(),
            Search { logins, ..Search::default() }.query(EventFilter::All)
        ))
    }

    pub(super) fn key_figures(&self, language: Language) -> Html {
        let (time, period) = (self.time(), self.period.label(language));
        let figure = |outcome, count, caption: String| {
            key_figure(self.audit_url(outcome, &time).as_deref(), &language.number(count), &caption)
        };
        let accepted = self.stats.render(language, |stats| {
            figure(
                LoginOutcome::Accepted,
                stats.counts(&time).accepted,
                say!(language, dashboard_last_period, period),
            )
        });
        let rejected = self.stats.render(language, |stats| {
            let LoginCounts { accepted, rejected } = stats.counts(&time);
            let share = percent(language, rejected, accepted + rejected);
            figure(REJECTED, rejected, say!(language, dashboard_share_all_attempts, share))
        });
        html! {
            (card("accepted", language.say(msg::common_accepted_logins), &accepted))
            (card("rejected", language.say(msg::common_rejected_logins), &rejected))
        }
    }

    pub(super) fn chart_card(&self, language: Language) -> Html {
        html! {
            section.card #logins {
                div.entry {
                    h2 { (language.say(msg::common_logins)) }
                    nav.chips aria-label=(language.say(msg::dashboard_period)) {
                        @for period in Period::ALL {
                            a.chip href={ "/manage/?period=" (period.name()) } aria-current=[(period == self.period).then_some("true")] {
                                (period.label(language))
                            }
                        }
                    }
                }
                (self.stats.render(language, |stats| self.chart_and_table(language, stats)))
            }
        }
    }

    fn chart_and_table(&self, language: Language, stats: &LoginStats) -> Html {
        if stats.counts(&self.time()) == LoginCounts::default() {
            return empty_note(language.say(msg::dashboard_no_logins_in_period));
        }
        let bars: Vec<_> = self
            .intervals
            .iter()
            .map(|interval| (interval.label.as_str(), stats.counts(&interval.time)))
            .collect();
        let (accepted, rejected) = (language.say(msg::common_accepted), language.say(msg::common_rejected));
        let cell = |outcome, interval: &Interval, count| {
            let url = self.audit_url(outcome, &interval.time).filter(|_| count > 0);
            html! { td.end { (optional_link(url.as_deref(), &language.number(count))) } }
        };
        html! {
            (chart::render(language, &bars))
            div.entry.small.soft {
                p.legend { span.accepted { (accepted) } span.rejected { (rejected) } }
                details {
                    summary { (language.say(msg::dashboard_show_as_table)) }
                    table.table {
                        thead { tr { th scope="col" { (language.say(msg::common_time)) } th.end scope="col" { (accepted) } th.end scope="col" { (rejected) } } }
                        tbody {
                            @for (interval, (label, counts)) in self.intervals.iter().zip(&bars).rev() {
                                tr {
                                    th scope="row" { (label) }
                                    (cell(LoginOutcome::Accepted, interval, counts.accepted))
                                    (cell(REJECTED, interval, counts.rejected))
                                }
                            }
                        }
                    }
                }
            }
        }
    }

    pub(super) fn reasons_card(&self, language: Language) -> Html {
        let time = self.time();
        let content = self.stats.render(language, |stats| {
            let (reasons, total) = (stats.reasons(&time), stats.counts(&time).rejected);
            if reasons.is_empty() {
                return empty_note(language.say(msg::dashboard_none_in_period));
            }
            html! {
                ol.ranking.rejected {
                    @for (reason, count) in reasons.into_iter().take(REASONS_MAX) {
                        @let url = self.audit_url(LoginOutcome::Rejected(Some(reason)), &time);
                        (ranking_item(language, reason_label(language, reason), url.as_deref(), count, total))
                    }
                }
            }
        });
        card("reasons", language.say(msg::dashboard_top_failure_reasons), &content)
    }
}
