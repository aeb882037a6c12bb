//! Reports: how many tokens and users there are, and how that has gone.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::settings::view::Tab;
use crate::components::form::{choice, encoded, text};
use crate::components::{Form, Icon, Note, Timestamp, Tone, button, field};

/// Numbers of today.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Numbers {
    /// Tokens.
    pub(crate) tokens: u64,
    /// Those that are enabled.
    pub(crate) enabled: u64,
    /// Those that somebody has.
    pub(crate) assigned: u64,
    /// People with tokens.
    pub(crate) owners: u64,
    /// People in the user stores, if they were counted.
    pub(crate) people: Option<u64>,
}

/// The numbers of a realm over the period.
#[derive(Clone, Debug)]
pub(crate) struct TrendChart {
    /// The realm; empty for tokens in none.
    pub(crate) realm: String,
    /// The highest number in each step; `None` where nothing is known.
    pub(crate) steps: Vec<Option<u64>>,
    /// The highest number of the period, and when it was reached unless that was before.
    pub(crate) highest: Option<(u64, Option<Timestamp>)>,
    /// The highest number of all times.
    pub(crate) ever: Option<u64>,
}

/// What is shown over time.
#[derive(Clone, Debug)]
pub(crate) struct Past<'a> {
    /// The first day, `YYYY-MM-DD`.
    pub(crate) from: &'a str,
    /// The last day.
    pub(crate) to: &'a str,
    /// Which tokens are counted, by LinOTP's name.
    pub(crate) status: &'a str,
    /// Days of a step.
    pub(crate) days: u64,
    /// When each step begins.
    pub(crate) begins: &'a [Timestamp],
    /// By realm.
    pub(crate) courses: &'a [TrendChart],
    /// Whether a policy has numbers recorded.
    pub(crate) is_recorded: bool,
    /// Whether the administrator may download the reports.
    pub(crate) may_export: bool,
    /// Whether the administrator may delete old ones.
    pub(crate) may_forget: bool,
    /// The day that is proposed where it is asked what to delete.
    pub(crate) forget: Option<&'a str>,
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct Reports<'a> {
    /// By realm, those in none under an empty name; `None` without the right to see them.
    pub(crate) today: Option<&'a [(String, Numbers)]>,
    /// All together: a token in two realms counts once.
    pub(crate) all: Numbers,
    /// Whether the people in the user stores can be counted, which may take a while.
    pub(crate) may_count_people: bool,
    /// The numbers over time; `None` without the right to see them.
    pub(crate) past: Option<&'a Past<'a>>,
    /// Why what was sent was refused.
    pub(crate) problem: Option<&'a str>,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

const ADDRESS: &str = "/manage/reports";

/// The states that can be asked for, by LinOTP's names.
const STATES: [(&str, [&str; 2]); 6] = [
    ("total", ["All tokens", "Alle Token"]),
    ("active", ["Enabled tokens", "Aktivierte Token"]),
    ("inactive", ["Disabled tokens", "Deaktivierte Token"]),
    ("assigned", ["Tokens with an owner", "Token mit Besitzer"]),
    ("unassigned", ["Tokens in stock", "Token im Lager"]),
    ("total users", ["People with tokens", "Personen mit Token"]),
];

fn realm(language: Language, name: &str) -> &str {
    if name.is_empty() { language.say("In no realm", "In keinem Realm") } else { name }
}

/// A number, or a dash.
fn number(language: Language, number: Option<u64>) -> String {
    number.map_or_else(|| "–".to_owned(), |number| language.number(number))
}

impl Reports<'_> {
    /// The page.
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
                            (language.say("Count the people in the user stores too", "Auch die Personen in den Benutzerquellen zählen"))
                        }
                    }
                }
                div.scroll tabindex="0" role="region" aria-label=(language.say("Numbers of today", "Zahlen von heute")) {
                    table.table.numbers {
                        thead {
                            tr {
                                th { "Realm" }
                                th.end { (language.say("Tokens", "Token")) }
                                th.end { (language.say("Enabled", "Aktiviert")) }
                                th.end { (language.say("Disabled", "Deaktiviert")) }
                                th.end { (language.say("With owner", "Mit Besitzer")) }
                                th.end { (language.say("In stock", "Im Lager")) }
                                th.end { (language.say("People with tokens", "Personen mit Token")) }
                                @if counted { th.end { (language.say("People", "Personen")) } }
                            }
                        }
                        tbody { @for (name, numbers) in rows { (line(realm(language, name), numbers)) } }
                        @if rows.len() > 1 { tfoot { (line(language.say("Together", "Zusammen"), &self.all)) } }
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
                div.head { h2 { (language.say("Over time", "Im Lauf der Zeit")) } }
                @if !self.is_recorded { (unrecorded(language)) }
                @if known {
                    (self.choice(language))
                    (self.table(language))
                    (self.steps(language))
                } @else if self.is_recorded {
                    p.soft { (language.say("No number has changed since recording began.", "Seit Zahlen aufgezeichnet werden, hat sich keine geändert.")) }
                }
                @if let Some(day) = self.forget {
                    (forget(language, day, csrf))
                } @else if self.may_forget && known {
                    p { (button("stop", &format!("{ADDRESS}?ask=forget"), None, language.say("Delete old numbers…", "Alte Zahlen löschen…"))) }
                }
            }
        }
    }

    /// What is counted, and when.
    fn choice(&self, language: Language) -> Markup {
        let states = STATES.map(|(name, [english, german])| (name, language.say(english, german)));
        html! {
            form.period action=(ADDRESS) {
                (field("status", language.say("Numbers of", "Zahlen für"), "", None, &choice("status", &states, self.status)))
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
            div.scroll tabindex="0" role="region" aria-label=(language.say("Numbers over time", "Zahlen im Lauf der Zeit")) {
                table.table.numbers {
                    thead {
                        tr {
                            th { "Realm" }
                            th.end { (language.say("At the end", "Am Ende")) }
                            th.end { (language.say("Highest", "Höchststand")) }
                            th { (language.say("Reached", "Erreicht")) }
                            th.end { (language.say("Highest ever", "Höchster überhaupt")) }
                            th { (language.say("Course", "Verlauf")) }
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
                                        Some((_, None)) => (language.say("before", "vorher")),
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

    /// All numbers of the period.
    fn steps(&self, language: Language) -> Markup {
        let shown: Vec<&TrendChart> = self.courses.iter().filter(|course| course.ever.is_some()).collect();
        let title = match self.days {
            1 => language.say("The highest number of each day", "Der höchste Stand jedes Tages"),
            7 => language.say("The highest number of each week", "Der höchste Stand jeder Woche"),
            30 => language.say("The highest number of every 30 days", "Der höchste Stand von je 30 Tagen"),
            _ => language.say("The highest number of each year", "Der höchste Stand jedes Jahres"),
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
        title: language.say("Numbers are not recorded", "Zahlen werden nicht aufgezeichnet"),
        text: language.say(
            "A policy of scope reporting with the action token_total has the number of tokens noted whenever it changes.",
            "Mit einer Richtlinie im Bereich reporting und der Aktion token_total wird die Zahl der Token notiert, sobald sie sich ändert.",
        ),
        buttons: Some(add),
    }
    .small()
}

fn forget(language: Language, day: &str, csrf: &str) -> Markup {
    let content = html! {
        (field("date", language.say("Keep what is from this day or later", "Behalten, was von diesem Tag oder später ist"), "", None, &text("date", "date", day)))
        div.buttons {
            button.button name="action" value="forget" { (language.say("Delete", "Löschen")) }
            (button("", ADDRESS, None, language.say("Cancel", "Abbrechen")))
        }
    };
    Note {
        tone: Tone::Warn,
        title: language.say("Delete old numbers?", "Alte Zahlen löschen?"),
        text: language.say(
            "They are gone from all reports, for all realms that you see. This cannot be undone.",
            "Sie verschwinden aus allen Berichten, für alle Realms, die Sie sehen. Das lässt sich nicht rückgängig machen.",
        ),
        buttons: Some(Form { action: ADDRESS, csrf }.around("question", &content)),
    }
    .small()
}

/// The height of a chart in its own units.
const HEIGHT: u64 = 100;

/// A line over the steps; `top` is the highest number of all lines beside it.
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
        assert!(page(Some(&rows)).contains("1,284") && page(Some(&rows)).contains("In no realm"));
    }
}
