//! Renders current and historical token and user counts.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::settings::view::Tab;
use crate::components::form::{choice, encoded, text};
use crate::components::{Form, Icon, Note, Timestamp, Tone, button, field};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Numbers {
    pub(crate) tokens: u64,
    pub(crate) enabled: u64,
    pub(crate) assigned: u64,
    pub(crate) owners: u64,
    /// Users in the resolvers, if they were counted.
    pub(crate) people: Option<u64>,
}

#[derive(Clone, Debug)]
pub(crate) struct TrendChart {
    /// Empty for tokens without a realm.
    pub(crate) realm: String,
    /// The peak count in each step; `None` where there is no data.
    pub(crate) steps: Vec<Option<u64>>,
    /// The period's peak and when it was reached (`None` if before the period).
    pub(crate) highest: Option<(u64, Option<Timestamp>)>,
    pub(crate) ever: Option<u64>,
}

#[derive(Clone, Debug)]
pub(crate) struct Past<'a> {
    /// The first day, `YYYY-MM-DD`.
    pub(crate) from: &'a str,
    pub(crate) to: &'a str,
    pub(crate) status: &'a str,
    /// Length of a step in days.
    pub(crate) days: u64,
    pub(crate) begins: &'a [Timestamp],
    pub(crate) courses: &'a [TrendChart],
    /// Whether a policy enables reporting.
    pub(crate) is_recorded: bool,
    pub(crate) may_export: bool,
    pub(crate) may_forget: bool,
    /// The suggested cutoff date, if the delete dialog is open.
    pub(crate) forget: Option<&'a str>,
}

#[derive(Clone, Debug)]
pub(crate) struct Reports<'a> {
    /// Counts per realm, with an empty name for no realm. `None` without permission to view them.
    pub(crate) today: Option<&'a [(String, Numbers)]>,
    /// Totals. A token in several realms counts once.
    pub(crate) all: Numbers,
    pub(crate) may_count_people: bool,
    pub(crate) past: Option<&'a Past<'a>>,
    pub(crate) problem: Option<&'a str>,
    pub(crate) csrf: &'a str,
}

const ADDRESS: &str = "/manage/reports";

/// The selectable token statuses, by their LinOTP names.
const STATES: [(&str, [&str; 2]); 6] = [
    ("total", ["All tokens", "Alle Token"]),
    ("active", ["Enabled tokens", "Aktivierte Token"]),
    ("inactive", ["Disabled tokens", "Deaktivierte Token"]),
    ("assigned", ["Assigned tokens", "Zugewiesene Token"]),
    ("unassigned", ["Unassigned tokens", "Nicht zugewiesene Token"]),
    ("total users", ["Users with tokens", "Benutzer mit Token"]),
];

fn realm(language: Language, name: &str) -> &str {
    if name.is_empty() { language.say("No realm", "Kein Realm") } else { name }
}

fn number(language: Language, number: Option<u64>) -> String {
    number.map_or_else(|| "–".to_owned(), |number| language.number(number))
}

impl Reports<'_> {
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.person.settings.reports {
                div.head {
                    h1 { (language.say("Reports", "Berichte")) }
                    @if let Some(past) = self.past.filter(|past| past.may_export) {
                        (button("", &format!("/reporting/show?outform=csv&status=*&date={}", encoded(past.from)), None, language.say("Export CSV", "CSV exportieren")))
                    }
                }
                (Tab::Reports.links(language))
                @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
                @if let Some(rows) = self.today { (self.today(language, rows)) }
                @if let Some(past) = self.past { (past.show(language, self.csrf)) }
            }
        }
    }

    fn today(&self, language: Language, rows: &[(String, Numbers)]) -> Markup {
        let counted = self.all.people.is_some();
        let line = |name: &str, numbers: &Numbers| {
            let Numbers { tokens, enabled, assigned, owners, people } = *numbers;
            let (disabled, stock) = (tokens.saturating_sub(enabled), tokens.saturating_sub(assigned));
            html! {
                tr {
                    th scope="row" { (name) }
                    @for count in [tokens, enabled, disabled, assigned, stock, owners] { td.end { (language.number(count)) } }
                    @if counted { td.end { (number(language, people)) } }
                }
            }
        };
        html! {
            section #today {
                div.head {
                    h2 { (language.say("Today", "Heute")) }
                    @if self.may_count_people && !counted {
                        a.small href={ (ADDRESS) "?people=yes" } data-part="today" {
                            (language.say("Count all users", "Alle Benutzer zählen"))
                        }
                    }
                }
                div.scroll tabindex="0" role="region" aria-label=(language.say("Current counts", "Aktuelle Zahlen")) {
                    table.table.numbers {
                        thead {
                            tr {
                                th { "Realm" }
                                th.end { (language.say("Tokens", "Token")) }
                                th.end { (language.say("Enabled", "Aktiviert")) }
                                th.end { (language.say("Disabled", "Deaktiviert")) }
                                th.end { (language.say("Assigned", "Zugewiesen")) }
                                th.end { (language.say("Unassigned", "Nicht zugewiesen")) }
                                th.end { (language.say("Users with tokens", "Benutzer mit Token")) }
                                @if counted { th.end { (language.say("Users", "Benutzer")) } }
                            }
                        }
                        tbody { @for (name, numbers) in rows { (line(realm(language, name), numbers)) } }
                        @if rows.len() > 1 { tfoot { (line(language.say("Total", "Gesamt"), &self.all)) } }
                    }
                }
            }
        }
    }
}

impl Past<'_> {
    fn show(&self, language: Language, csrf: &str) -> Markup {
        let known = self.courses.iter().any(|course| course.ever.is_some());
        html! {
            section #past {
                div.head { h2 { (language.say("Over time", "Verlauf")) } }
                @if !self.is_recorded { (unrecorded(language)) }
                @if known {
                    (self.choice(language))
                    (self.table(language))
                    (self.steps(language))
                } @else if self.is_recorded {
                    p.soft { (language.say("No counts have changed since recording began.", "Seit Zahlen aufgezeichnet werden, hat sich keine geändert.")) }
                }
                @if let Some(day) = self.forget {
                    (forget(language, day, csrf))
                } @else if self.may_forget && known {
                    p { (button("stop", &format!("{ADDRESS}?ask=forget"), None, language.say("Delete old data…", "Alte Daten löschen…"))) }
                }
            }
        }
    }

    fn choice(&self, language: Language) -> Markup {
        let states = STATES.map(|(name, [english, german])| (name, language.say(english, german)));
        html! {
            form.period action=(ADDRESS) {
                (field("status", language.say("Metric", "Kennzahl"), "", None, &choice("status", &states, self.status)))
                (field("from", language.say("From", "Von"), "", None, &text("from", "date", self.from)))
                (field("to", language.say("To", "Bis"), "", None, &text("to", "date", self.to)))
                button.button { (language.say("Show", "Anzeigen")) }
            }
        }
    }

    fn table(&self, language: Language) -> Markup {
        let top =
            self.courses.iter().flat_map(|course| &course.steps).flatten().max().copied().unwrap_or_default();
        let shown = self.courses.iter().filter(|course| course.ever.is_some());
        html! {
            div.scroll tabindex="0" role="region" aria-label=(language.say("Counts over time", "Zahlen im Verlauf")) {
                table.table.numbers {
                    thead {
                        tr {
                            th { "Realm" }
                            th.end { (language.say("End of period", "Am Ende")) }
                            th.end { (language.say("Peak", "Höchststand")) }
                            th { (language.say("Reached", "Erreicht")) }
                            th.end { (language.say("All-time peak", "Allzeithoch")) }
                            th { (language.say("Trend", "Verlauf")) }
                        }
                    }
                    tbody {
                        @for course in shown {
                            tr {
                                th scope="row" { (realm(language, &course.realm)) }
                                td.end { (number(language, course.steps.last().copied().flatten())) }
                                td.end { b { (number(language, course.highest.as_ref().map(|(count, _)| *count))) } }
                                td.soft {
                                    @match &course.highest {
                                        Some((_, Some(when))) => (when.short(language)),
                                        Some((_, None)) => (language.say("earlier", "vorher")),
                                        None => "–",
                                    }
                                }
                                td.end { (number(language, course.ever)) }
                                td { (chart(language, &course.steps, top)) }
                            }
                        }
                    }
                }
            }
        }
    }

    fn steps(&self, language: Language) -> Markup {
        let shown: Vec<&TrendChart> = self.courses.iter().filter(|course| course.ever.is_some()).collect();
        let title = match self.days {
            1 => language.say("Daily peaks", "Höchststand pro Tag"),
            7 => language.say("Weekly peaks", "Höchststand pro Woche"),
            30 => language.say("30-day peaks", "Höchststand pro 30 Tage"),
            _ => language.say("Yearly peaks", "Höchststand pro Jahr"),
        };
        html! {
            details {
                summary { (title) }
                div.scroll tabindex="0" role="region" aria-label=(title) {
                    table.table.numbers {
                        thead {
                            tr {
                                th { (language.say("From", "Ab")) }
                                @for course in &shown { th.end { (realm(language, &course.realm)) } }
                            }
                        }
                        tbody {
                            @for (place, begin) in self.begins.iter().enumerate() {
                                tr {
                                    th scope="row" { (begin.short(language)) }
                                    @for course in &shown { td.end { (number(language, course.steps.get(place).copied().flatten())) } }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn unrecorded(language: Language) -> Markup {
    let add =
        button("", "/manage/policies/new", Some(Icon::Plus), language.say("New policy", "Neue Richtlinie"));
    Note {
        tone: Tone::Plain,
        title: language.say("Reporting is not enabled", "Zahlen werden nicht aufgezeichnet"),
        text: language.say(
            "To record the token count whenever it changes, add a policy with the scope reporting and the action \
             token_total.",
            "Mit einer Richtlinie im Bereich reporting und der Aktion token_total wird die Zahl der Token notiert, sobald sie sich ändert.",
        ),
        buttons: Some(add),
    }
    .small()
}

fn forget(language: Language, day: &str, csrf: &str) -> Markup {
    let content = html! {
        (field("date", language.say("Delete data before", "Daten löschen vor dem"), "", None, &text("date", "date", day)))
        div.buttons {
            button.button name="action" value="forget" { (language.say("Delete", "Löschen")) }
            (button("", ADDRESS, None, language.say("Cancel", "Abbrechen")))
        }
    };
    Note {
        tone: Tone::Warn,
        title: language.say("Delete old report data?", "Alte Daten löschen?"),
        text: language.say(
            "The data is deleted from all reports, in every realm you can view. This cannot be undone.",
            "Sie verschwinden aus allen Berichten, für alle Realms, die Sie sehen. Das lässt sich nicht rückgängig machen.",
        ),
        buttons: Some(Form { action: ADDRESS, csrf }.around("question", &content)),
    }
    .small()
}

/// Chart height in SVG user units.
const HEIGHT: u64 = 100;

/// Renders a step chart. `top` is the maximum across all charts, so that they share one scale.
fn chart(language: Language, steps: &[Option<u64>], top: u64) -> Markup {
    let mut path = String::new();
    let mut is_drawn = false;
    for (place, count) in steps.iter().enumerate() {
        if let Some(count) = count {
            let height = HEIGHT - (count.saturating_mul(HEIGHT) / top.max(1)).min(HEIGHT);
            let begin = if is_drawn { format!("V{height}") } else { format!("M{place} {height}") };
            path += &format!("{begin}H{}", place + 1);
        }
        is_drawn = count.is_some();
    }
    let [first, last] = [steps.iter().flatten().next(), steps.iter().flatten().next_back()]
        .map(|count| number(language, count.copied()));
    html! {
        svg.chart viewBox={ "0 -4 " (steps.len().max(1)) " " (HEIGHT + 8) } preserveAspectRatio="none" role="img"
            aria-label=(say!(language, "from {first} to {last}", "von {first} auf {last}")) {
            path d=(path) vector-effect="non-scaling-stroke" {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chart_has_a_step_for_each_number_and_gaps_where_nothing_is_known() {
        let chart = chart(Language::English, &[None, Some(5), Some(10), None, Some(0)], 10).into_string();
        assert!(chart.contains(r#"d="M1 50H2V0H3M4 100H5""#), "{chart}");
        assert!(chart.contains("from 5 to 0") && !chart.contains("style"));
        assert!(super::chart(Language::English, &[], 0).into_string().contains(r#"d="""#));
    }

    #[test]
    fn what_one_may_not_see_is_not_there() {
        let page = |today| {
            let all = Numbers { tokens: 3, enabled: 2, assigned: 1, owners: 1, people: None };
            Reports { today, all, may_count_people: false, past: None, problem: None, csrf: "" }
                .show(Language::English)
                .into_string()
        };
        assert!(!page(None).contains("Today") && !page(None).contains("Over time"));
        let rows = [(String::new(), Numbers { tokens: 1284, ..Numbers::default() })];
        assert!(page(Some(&rows)).contains("1,284") && page(Some(&rows)).contains("No realm"));
    }
}
