//! Renders current and historical token and user counts.

use maud::{Html, html};
use tessera_texts::{Label, Language, msg, say};

use crate::components::form::{alert, dialog_buttons, dropdown, text, url_encode};
use crate::components::{Form, Icon, Note, Timestamp, Tone, button, field};

/// The dashboard's "Users with a token".
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum EnrolledUsers {
    /// The row has no users that the caller may list.
    #[default]
    NotCounted,
    /// A resolver did not list all of its users.
    Unknown,
    Counted(u64),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RealmCounts {
    pub(crate) tokens: u64,
    pub(crate) enabled: u64,
    /// Tokens that await their setup.
    pub(crate) pending: u64,
    pub(crate) enrolled: EnrolledUsers,
    pub(crate) assigned: u64,
    pub(crate) owner_count: u64,
    /// Number of users in the resolvers, or `None` if not counted.
    pub(crate) users: Option<u64>,
}

#[derive(Clone, Debug)]
pub(crate) struct TrendChart {
    /// The realm name; empty for tokens without a realm.
    pub(crate) realm: String,
    /// The peak count in each interval; `None` where there is no data.
    pub(crate) steps: Vec<Option<u64>>,
    /// The highest count in the period and the time it was reached. The time is `None` if the count was reached before
    /// the period began.
    pub(crate) highest: Option<(u64, Option<Timestamp>)>,
    pub(crate) all_time_peak: Option<u64>,
}

#[derive(Clone, Debug)]
pub(crate) struct TrendSection {
    /// The first day, `YYYY-MM-DD`.
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) status: &'static str,
    /// Length of each interval in days.
    pub(crate) days: u64,
    pub(crate) step_starts: Vec<Timestamp>,
    pub(crate) trends: Vec<TrendChart>,
    /// Whether a policy enables reporting; `None` if the caller may not view policies.
    pub(crate) is_recorded: Option<bool>,
    pub(crate) may_export: bool,
    pub(crate) may_purge: bool,
    /// The suggested cutoff date, if the delete dialog is open.
    pub(crate) purge_before: Option<String>,
}

#[derive(Clone, Debug)]
pub(crate) struct Reports<'a> {
    /// Counts by realm name (empty for tokens without a realm). `None` if the caller may not view them.
    pub(crate) today: Option<&'a [(String, RealmCounts)]>,
    /// Totals. A token in several realms counts once.
    pub(crate) totals: RealmCounts,
    pub(crate) may_count_users: bool,
    pub(crate) trend: Option<&'a TrendSection>,
    pub(crate) problem: Option<&'a str>,
    pub(crate) csrf: &'a str,
}

const PAGE: &str = "/manage/reports";

/// The selectable token statuses, by their LinOTP names.
const STATES: [(&str, Label); 6] = [
    ("total", msg::report_all_tokens),
    ("active", msg::report_enabled_tokens),
    ("inactive", msg::report_disabled_tokens),
    ("assigned", msg::report_assigned_tokens),
    ("unassigned", msg::common_unassigned_tokens),
    ("total users", msg::report_token_owners),
];

fn realm(language: Language, name: &str) -> &str {
    if name.is_empty() { language.say(msg::report_no_realm) } else { name }
}

fn number(language: Language, number: Option<u64>) -> String {
    number.map_or_else(|| "–".to_owned(), |number| language.number(number))
}

impl Reports<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person.settings.reports {
                div.head {
                    h1 { (language.say(msg::common_reports)) }
                    @if let Some(past) = self.trend.filter(|past| past.may_export && past.has_data()) {
                        (button("", &format!("/reporting/show?outform=csv&status=*&date={}&until={}", url_encode(&past.from), url_encode(&past.to)), None, language.say(msg::common_export_csv)))
                    }
                }
                (alert(self.problem))
                @if let Some(rows) = self.today { (self.current_counts_section(language, rows)) }
                @if let Some(past) = self.trend { (past.render(language, self.csrf)) }
            }
        }
    }

    fn current_counts_section(&self, language: Language, rows: &[(String, RealmCounts)]) -> Html {
        let has_user_counts = self.totals.users.is_some();
        let line = |name: &str, counts: &RealmCounts| {
            let RealmCounts { tokens, enabled, pending, enrolled, assigned, owner_count: owners, users } =
                *counts;
            let (disabled, unassigned) =
                (tokens.saturating_sub(enabled + pending), tokens.saturating_sub(assigned));
            html! {
                tr {
                    th scope="row" { (name) }
                    @for count in [tokens, enabled, disabled, pending, assigned, unassigned, owners] { td.end { (language.number(count)) } }
                    td.end {
                        @match enrolled {
                            EnrolledUsers::NotCounted => { "–" }
                            EnrolledUsers::Unknown => { (language.say(msg::common_user_list_incomplete)) }
                            EnrolledUsers::Counted(count) => { (language.number(count)) }
                        }
                    }
                    @if has_user_counts { td.end { (number(language, users)) } }
                }
            }
        };
        html! {
            section #today {
                div.head {
                    h2 { (language.say(msg::common_today)) }
                    @if self.may_count_users && !has_user_counts {
                        a.small href={ (PAGE) "?people=yes" } data-part="today" {
                            (language.say(msg::report_count_all_users))
                        }
                    }
                }
                div.scroll tabindex="0" role="region" aria-label=(language.say(msg::report_current_counts)) {
                    table.table.numbers {
                        thead {
                            tr {
                                th { (language.say(msg::common_realm)) }
                                th.end { (language.say(msg::common_tokens)) }
                                th.end { (language.say(msg::common_enabled)) }
                                th.end { (language.say(msg::common_disabled)) }
                                th.end { (language.say(msg::common_setup_incomplete)) }
                                th.end { (language.say(msg::report_assigned)) }
                                th.end { (language.say(msg::common_unassigned_label)) }
                                th.end { (language.say(msg::report_token_owners)) }
                                th.end { (language.say(msg::common_users_with_token)) }
                                @if has_user_counts { th.end { (language.say(msg::common_users)) } }
                            }
                        }
                        tbody { @for (name, counts) in rows { (line(realm(language, name), counts)) } }
                        @if rows.len() > 1 { tfoot { (line(language.say(msg::report_total), &self.totals)) } }
                    }
                }
                p.soft.small {
                    (language.say(msg::report_token_owners_include_administrators))
                }
            }
        }
    }
}

impl TrendSection {
    fn has_data(&self) -> bool {
        self.trends.iter().any(|trend| trend.all_time_peak.is_some())
    }

    fn render(&self, language: Language, csrf: &str) -> Html {
        html! {
            section #past {
                div.head { h2 { (language.say(msg::report_over_time)) } }
                @if self.is_recorded == Some(false) { (reporting_disabled_note(language)) }
                @if self.has_data() {
                    (self.filter_form(language))
                    (self.table(language))
                    (self.steps(language))
                } @else if self.is_recorded.is_none() {
                    p.soft { (language.say(msg::report_no_counts_recorded_may)) }
                } @else if self.is_recorded == Some(true) {
                    p.soft { (language.say(msg::report_no_counts_changed_since)) }
                }
                @if let Some(day) = &self.purge_before {
                    (purge_dialog(language, day, csrf))
                } @else if self.may_purge && self.has_data() {
                    p { (button("stop", &format!("{PAGE}?ask=forget"), None, language.say(msg::report_delete_old_data))) }
                }
            }
        }
    }

    fn filter_form(&self, language: Language) -> Html {
        let states = STATES.map(|(name, text)| (name, language.say(text)));
        html! {
            form.period action=(PAGE) {
                (field("status", language.say(msg::report_metric), "", None, &dropdown("status", &states, self.status)))
                (field("from", language.say(msg::common_from), "", None, &text("from", "date", &self.from)))
                (field("to", language.say(msg::report_to), "", None, &text("to", "date", &self.to)))
                button.button { (language.say(msg::report_show)) }
            }
        }
    }

    fn table(&self, language: Language) -> Html {
        let y_max =
            self.trends.iter().flat_map(|trend| &trend.steps).flatten().max().copied().unwrap_or_default();
        let visible = self.trends.iter().filter(|trend| trend.all_time_peak.is_some());
        html! {
            div.scroll tabindex="0" role="region" aria-label=(language.say(msg::report_counts_over_time)) {
                table.table.numbers {
                    thead {
                        tr {
                            th { (language.say(msg::common_realm)) }
                            th.end { (language.say(msg::report_end_period)) }
                            th.end { (language.say(msg::report_peak)) }
                            th { (language.say(msg::report_reached)) }
                            th.end { (language.say(msg::report_all_time_peak)) }
                            th { (language.say(msg::report_trend)) }
                        }
                    }
                    tbody {
                        @for trend in visible {
                            tr {
                                th scope="row" { (realm(language, &trend.realm)) }
                                td.end { (number(language, trend.steps.last().copied().flatten())) }
                                td.end { b { (number(language, trend.highest.as_ref().map(|(count, _)| *count))) } }
                                td.soft {
                                    @match &trend.highest {
                                        Some((_, Some(when))) => (when.render_short(language)),
                                        Some((_, None)) => (language.say(msg::report_earlier)),
                                        None => "–",
                                    }
                                }
                                td.end { (number(language, trend.all_time_peak)) }
                                td { (chart(language, &trend.steps, y_max)) }
                            }
                        }
                    }
                }
            }
        }
    }

    fn steps(&self, language: Language) -> Html {
        let visible: Vec<&TrendChart> =
            self.trends.iter().filter(|trend| trend.all_time_peak.is_some()).collect();
        let title = match self.days {
            1 => language.say(msg::report_daily_peaks),
            7 => language.say(msg::report_weekly_peaks),
            30 => language.say(msg::report_30_day_peaks),
            _ => language.say(msg::report_yearly_peaks),
        };
        html! {
            details {
                summary { (title) }
                div.scroll tabindex="0" role="region" aria-label=(title) {
                    table.table.numbers {
                        thead {
                            tr {
                                th { (language.say(msg::report_from)) }
                                @for trend in &visible { th.end { (realm(language, &trend.realm)) } }
                            }
                        }
                        tbody {
                            @for (index, begin) in self.step_starts.iter().enumerate() {
                                tr {
                                    th scope="row" { (begin.render_short(language)) }
                                    @for trend in &visible { td.end { (number(language, trend.steps.get(index).copied().flatten())) } }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn reporting_disabled_note(language: Language) -> Html {
    let add = button("", "/manage/policies/new", Some(Icon::Plus), language.say(msg::common_new_policy));
    Note {
        tone: Tone::Info,
        title: language.say(msg::report_history_not_being_recorded),
        text: language.say(msg::report_record_token_count_whenever),
        buttons: Some(add),
    }
    .inline()
}

fn purge_dialog(language: Language, day: &str, csrf: &str) -> Html {
    let content = html! {
        (field("date", language.say(msg::report_delete_data_before), "", None, &text("date", "date", day)))
        (dialog_buttons(language, "", "forget", language.say(msg::common_delete), PAGE))
    };
    Note {
        tone: Tone::Warn,
        title: language.say(msg::report_delete_old_report_data),
        text: language.say(msg::report_data_deleted_from_all),
        buttons: Some(Form { action: PAGE, csrf }.wrap("question", &content)),
    }
    .inline()
}

/// Chart height in SVG user units.
const CHART_HEIGHT: u64 = 100;

/// Renders a step chart. `y_max` is the maximum across all charts, so that they share one scale.
fn chart(language: Language, steps: &[Option<u64>], y_max: u64) -> Html {
    let mut path = String::new();
    let mut has_previous = false;
    for (index, count) in steps.iter().enumerate() {
        if let Some(count) = count {
            let height = CHART_HEIGHT - (count.saturating_mul(CHART_HEIGHT) / y_max.max(1)).min(CHART_HEIGHT);
            let begin = if has_previous { format!("V{height}") } else { format!("M{index} {height}") };
            path += &format!("{begin}H{}", index + 1);
        }
        has_previous = count.is_some();
    }
    let [first, last] = [steps.iter().flatten().next(), steps.iter().flatten().next_back()]
        .map(|count| number(language, count.copied()));
    html! {
        svg.chart viewBox={ "0 -4 " (steps.len().max(1)) " " (CHART_HEIGHT + 8) } preserveAspectRatio="none" role="img"
            aria-label=(say!(language, report_from_first_last, first, last)) {
            path d=(path) vector-effect="non-scaling-stroke" {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chart_has_gaps_for_missing_data() {
        let chart = chart(Language::En, &[None, Some(5), Some(10), None, Some(0)], 10).into_string();
        assert!(chart.contains(r#"d="M1 50H2V0H3M4 100H5""#), "{chart}");
        assert!(chart.contains("from 5 to 0") && !chart.contains("style"));
        assert!(super::chart(Language::En, &[], 0).into_string().contains(r#"d="""#));
    }

    #[test]
    fn hides_sections_without_permission() {
        let page = |today| {
            let all =
                RealmCounts { tokens: 3, enabled: 2, assigned: 1, owner_count: 1, ..RealmCounts::default() };
            Reports { today, totals: all, may_count_users: false, trend: None, problem: None, csrf: "" }
                .render(Language::En)
                .into_string()
        };
        assert!(!page(None).contains("Today") && !page(None).contains("Over time"));
        let rows = [(String::new(), RealmCounts { tokens: 1284, ..RealmCounts::default() })];
        assert!(page(Some(&rows)).contains("1,284") && page(Some(&rows)).contains("No realm"));
    }
}
