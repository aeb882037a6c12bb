//! What keeps the data safe, and how busy the node is that made the page.

use std::time::Duration;

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::cluster;
use crate::admin::cluster::view::ClusterPermissions;
use crate::components::status::StatusStyle;
use crate::components::{Form, Timestamp};

/// Whether all nodes hold the same data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StateComparison {
    /// There is only one.
    Alone,
    /// They have not been compared since they were started.
    Unknown,
    /// They do; they compare by themselves in this interval.
    Yes(Duration),
    /// Two of them differ.
    No,
}

/// The audit trail of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum AuditIntegrity {
    /// No row is missing up to this one.
    Complete(u64),
    /// All rows up to this one were checked now. There may be more.
    Checked {
        /// The last one checked.
        row: u64,
        /// Whether it is the newest.
        is_newest: bool,
    },
    /// This row is missing or was changed.
    Broken(u64),
}

/// What keeps the data safe.
#[derive(Clone, Debug)]
pub(crate) struct Safety {
    /// Whether all nodes hold the same data.
    pub(crate) same: StateComparison,
    /// The last backup; `None` if the audit trail has none.
    pub(crate) backup: Option<Timestamp>,
    /// The number of the cluster key in use.
    pub(crate) key: Option<u32>,
    /// The audit trail.
    pub(crate) trail: AuditIntegrity,
}

impl Safety {
    pub(crate) fn show(&self, language: Language, may: ClusterPermissions, csrf: &str) -> Markup {
        html! {
            section {
                div.head { h2 { (language.say("Safety", "Sicherheit")) } }
                dl.facts {
                    dt { (language.say("Same data everywhere", "Überall dieselben Daten")) }
                    dd {
                        (self.same.show(language))
                        @if may.compare && self.same != StateComparison::Alone {
                            (Form { action: "/manage/cluster/compare", csrf }
                                .around("act", &html! { button.plain { (language.say("Compare now", "Jetzt vergleichen")) } }))
                        }
                    }
                    dt { (language.say("Last backup", "Letzte Sicherung")) }
                    dd {
                        @match &self.backup {
                            Some(when) => (when.long(language)),
                            None => (StatusStyle::Warn.state(&language.say("none that is known", "keine bekannt"))),
                        }
                    }
                    dt { (language.say("Cluster key", "Cluster-Schlüssel")) }
                    dd {
                        @if let Some(key) = self.key { (say!(language, "number {key}", "Nummer {key}")) }
                        @if may.keys { a.act href="/manage/cluster/keys" { (language.say("Change the key…", "Schlüssel wechseln…")) } }
                    }
                    dt { (language.say("Audit trail", "Protokoll")) }
                    dd { (self.trail.show(language)) }
                }
            }
        }
    }
}

impl StateComparison {
    fn show(self, language: Language) -> Markup {
        match self {
            Self::Alone => html! { (language.say("there is only one node", "es gibt nur einen Knoten")) },
            Self::Unknown => html! { (language.say("not compared yet", "noch nicht verglichen")) },
            Self::Yes(interval) => {
                let minutes = interval.as_secs().div_ceil(60);
                html! {
                    (match minutes {
                        0 | 1 => language.say("yes, compared every minute", "ja, jede Minute verglichen").to_owned(),
                        _ => say!(language, "yes, compared every {minutes} minutes", "ja, alle {minutes} Minuten verglichen"),
                    })
                }
            }
            Self::No => StatusStyle::Stop.state(&language.say("no", "nein")),
        }
    }
}

impl AuditIntegrity {
    fn show(&self, language: Language) -> Markup {
        let row = |row: u64| language.number(row);
        let check =
            |from: u64, text: &str| html! { a.act href={ "/manage/cluster?check=" (from) } { (text) } };
        match self {
            Self::Complete(last) => html! {
                (say!(language, "complete up to row {0}", "vollständig bis Zeile {0}", row(*last)))
                (check(1, language.say("Check every row", "Jede Zeile prüfen")))
            },
            Self::Checked { row: last, is_newest } => html! {
                (say!(language, "checked, unbroken up to row {0}", "geprüft, lückenlos bis Zeile {0}", row(*last)))
                @if !is_newest { (check(last.saturating_add(1), language.say("Go on", "Weiter"))) }
            },
            Self::Broken(first) => StatusStyle::Stop.state(&say!(
                language,
                "row {0} was changed or is missing",
                "Zeile {0} wurde geändert oder fehlt",
                row(*first)
            )),
        }
    }
}

/// How busy the node is that made the page.
#[derive(Clone, Debug)]
pub(crate) struct Load {
    /// The node.
    pub(crate) node: u64,
    /// The time that is counted; `None` for all since it was started.
    pub(crate) lately: Option<Duration>,
    /// Logins a minute.
    pub(crate) per_minute: u64,
    /// Half of them were answered within this time; `None` if there were none.
    pub(crate) half: Option<Duration>,
    /// As `half`, for 99 of 100.
    pub(crate) most: Option<Duration>,
    /// Messages of the cluster that wait to be sent.
    pub(crate) waiting: u64,
}

impl Load {
    pub(crate) fn show(&self, language: Language) -> Markup {
        let time = |time: Option<Duration>| time.map_or("–".to_owned(), |time| brief(language, time));
        html! {
            section #load data-again=(cluster::view::PAGE) {
                div.head { h2 { (language.say("Load", "Last")) } }
                dl.facts {
                    dt { (language.say("Logins", "Anmeldungen")) } dd { (self.logins(language)) }
                    dt { (language.say("Half of them within", "Die Hälfte davon in")) } dd { (time(self.half)) }
                    dt { (language.say("99 of 100 within", "99 von 100 in")) } dd { (time(self.most)) }
                    dt { (language.say("Waiting messages", "Wartende Nachrichten")) }
                    dd { @if self.waiting == 0 { (language.say("none", "keine")) } @else { (language.number(self.waiting)) } }
                }
                p.soft.small { (self.scope(language)) }
            }
        }
    }

    fn logins(&self, language: Language) -> String {
        match self.per_minute {
            0 => language.say("less than one a minute", "weniger als eine pro Minute").to_owned(),
            few @ 1..=119 => say!(language, "{few} a minute", "{few} pro Minute"),
            many => say!(language, "{0} a second", "{0} pro Sekunde", language.number(many / 60)),
        }
    }

    /// What is counted.
    fn scope(&self, language: Language) -> String {
        let node = self.node;
        match self.lately.map(|time| time.as_secs()) {
            None => say!(
                language,
                "Logins at node {node} only, since it was started.",
                "Anmeldungen nur an Knoten {node}, seit er gestartet wurde."
            ),
            Some(seconds @ ..=119) => say!(
                language,
                "Logins at node {node} only, in the last {seconds} seconds.",
                "Anmeldungen nur an Knoten {node}, in den letzten {seconds} Sekunden."
            ),
            Some(seconds) => say!(
                language,
                "Logins at node {node} only, in the last {0} minutes.",
                "Anmeldungen nur an Knoten {node}, in den letzten {0} Minuten.",
                language.number(seconds / 60)
            ),
        }
    }
}

/// A short time: "0.5 ms", "20 ms", "1 s".
fn brief(language: Language, time: Duration) -> String {
    let micros = time.as_micros();
    match (micros / 1_000_000, micros / 1000, micros % 1000 / 100) {
        (0, whole, 0) => format!("{whole} ms"),
        (0, whole, tenths) => say!(language, "{whole}.{tenths} ms", "{whole},{tenths} ms"),
        (seconds, ..) => format!("{seconds} s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_short() {
        for (micros, expected) in [(500, "0.5 ms"), (7500, "7.5 ms"), (20_000, "20 ms"), (5_000_000, "5 s")] {
            assert_eq!(brief(Language::English, Duration::from_micros(micros)), expected);
        }
        assert_eq!(brief(Language::German, Duration::from_micros(7500)), "7,5 ms");
    }
}
