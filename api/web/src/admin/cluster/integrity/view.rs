//! Renders the data integrity panel and the local node's load.

use std::time::Duration;

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::cluster::page::{ClusterPermissions, PAGE};
use crate::components::status::StatusStyle;
use crate::components::{Form, Timestamp};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StateComparison {
    SingleNode,
    /// No comparison has run since startup.
    Unknown,
    /// All nodes have the same data. Holds the interval between automatic comparisons.
    Consistent(Duration),
    Diverged,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum AuditIntegrity {
    /// The log has no unrecorded gaps up to this entry number.
    Complete(u64),
    /// All entries up to `row` have just been verified.
    Checked { row: u64, is_newest: bool },
    /// The entry with this number is missing or was modified.
    Broken(u64),
}

#[derive(Clone, Debug)]
pub(crate) struct IntegrityPanel {
    pub(crate) consistency: StateComparison,
    /// Time of the last backup recorded in the audit log.
    pub(crate) last_backup: Option<Timestamp>,
    pub(crate) key: Option<u32>,
    pub(crate) audit_log: AuditIntegrity,
    /// The first and last entry of each recorded gap.
    pub(crate) audit_gaps: Vec<(u64, u64)>,
}

impl IntegrityPanel {
    pub(crate) fn render(&self, language: Language, permissions: ClusterPermissions, csrf: &str) -> Html {
        html! {
            section {
                div.head { h2 { (language.say("Data integrity", "Integrität")) } }
                dl.facts {
                    dt { (language.say("Data consistent", "Daten konsistent")) }
                    dd {
                        (self.consistency.render(language))
                        @if permissions.maintenance && self.consistency != StateComparison::SingleNode {
                            (Form { action: "/manage/cluster/compare", csrf }
                                .wrap("act", &html! { button.plain { (language.say("Compare now", "Jetzt vergleichen")) } }))
                        }
                    }
                    dt { (language.say("Last backup", "Letzte Sicherung")) }
                    dd {
                        @match &self.last_backup {
                            Some(when) => (when.render_long(language)),
                            None => (StatusStyle::Warn.badge(&language.say("none recorded", "keine bekannt"))),
                        }
                    }
                    dt { (language.say("Cluster key", "Cluster-Schlüssel")) }
                    dd {
                        @if let Some(key) = self.key { (say!(language, "key {key}", "Nummer {key}")) }
                        @if permissions.keys { a.act href="/manage/cluster/keys" { (language.say("Rotate key…", "Schlüssel wechseln…")) } }
                    }
                    dt { (language.say("Audit log", "Audit-Log")) }
                    dd {
                        @for (first, last) in &self.audit_gaps {
                            div { (StatusStyle::Warn.badge(&say!(language, "entries {0} to {1} are lost", "Einträge {0} bis {1} sind verloren",
                                language.number(*first), language.number(*last)))) }
                        }
                        @if !self.audit_gaps.is_empty() && !matches!(self.audit_log, AuditIntegrity::Broken(_)) {
                            (language.say("otherwise ", "ansonsten "))
                        }
                        (self.audit_log.render(language))
                    }
                }
            }
        }
    }
}

impl StateComparison {
    fn render(self, language: Language) -> Html {
        match self {
            Self::SingleNode => {
                html! { (language.say("there is only one node", "es gibt nur einen Knoten")) }
            }
            Self::Unknown => html! { (language.say("not compared yet", "noch nicht verglichen")) },
            Self::Consistent(interval) => {
                let minutes = interval.as_secs().div_ceil(60);
                html! {
                    (match minutes {
                        0 | 1 => language.say("yes, compared every minute", "ja, minütlich geprüft").to_owned(),
                        _ => say!(language, "yes, compared every {minutes} minutes", "ja, alle {minutes} Minuten verglichen"),
                    })
                }
            }
            Self::Diverged => StatusStyle::Error.badge(&language.say("no", "nein")),
        }
    }
}

impl AuditIntegrity {
    fn render(&self, language: Language) -> Html {
        let row = |row: u64| language.number(row);
        let check =
            |from: u64, text: &str| html! { a.act href={ "/manage/cluster?check=" (from) } { (text) } };
        match self {
            Self::Complete(last) => html! {
                (say!(language, "complete up to entry {0}", "vollständig bis Eintrag {0}", row(*last)))
                (check(1, language.say("Verify all entries", "Alle Einträge prüfen")))
            },
            Self::Checked { row: last, is_newest } => html! {
                (say!(language, "verified up to entry {0}", "geprüft bis Eintrag {0}", row(*last)))
                @if !is_newest { (check(last.saturating_add(1), language.say("Continue", "Weiter"))) }
            },
            Self::Broken(first) => StatusStyle::Error.badge(&say!(
                language,
                "entry {0} was modified or is missing",
                "Eintrag {0} wurde verändert oder fehlt",
                row(*first)
            )),
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Load {
    pub(crate) node: u64,
    /// The measurement window; `None` means since startup.
    pub(crate) window: Option<Duration>,
    pub(crate) per_minute: u64,
    /// Median login latency; `None` if there were no logins.
    pub(crate) p50: Option<Duration>,
    pub(crate) p99: Option<Duration>,
    /// Messages waiting in the cluster's outbox.
    pub(crate) queued_messages: u64,
}

impl Load {
    pub(crate) fn render(&self, language: Language) -> Html {
        let time =
            |time: Option<Duration>| time.map_or("–".to_owned(), |time| format_latency(language, time));
        html! {
            section #load data-again=(PAGE) {
                div.head { h2 { (language.say("Load", "Last")) } }
                dl.facts {
                    dt { (language.say("Logins", "Anmeldungen")) } dd { (self.login_rate_text(language)) }
                    dt { (language.say("Latency (p50)", "Latenz (p50)")) } dd { (time(self.p50)) }
                    dt { (language.say("Latency (p99)", "Latenz (p99)")) } dd { (time(self.p99)) }
                    dt { (language.say("Queued messages", "Wartende Nachrichten")) }
                    dd { @if self.queued_messages == 0 { (language.say("none", "keine")) } @else { (language.number(self.queued_messages)) } }
                }
                p.soft.small { (self.measurement_scope_text(language)) }
            }
        }
    }

    fn login_rate_text(&self, language: Language) -> String {
        match self.per_minute {
            0 => language.say("less than 1 per minute", "weniger als eine pro Minute").to_owned(),
            few @ 1..=119 => say!(language, "{few} per minute", "{few} pro Minute"),
            many => say!(language, "{0} per second", "{0} pro Sekunde", language.number(many / 60)),
        }
    }

    fn measurement_scope_text(&self, language: Language) -> String {
        let node = self.node;
        match self.window.map(|time| time.as_secs()) {
            None => say!(
                language,
                "Logins on node {node} only, since startup.",
                "Anmeldungen nur an Knoten {node}, seit dem letzten Start."
            ),
            Some(seconds @ ..=119) => say!(
                language,
                "Logins on node {node} only, in the last {seconds} seconds.",
                "Anmeldungen nur an Knoten {node}, in den letzten {seconds} Sekunden."
            ),
            Some(seconds) => say!(
                language,
                "Logins on node {node} only, in the last {0} minutes.",
                "Anmeldungen nur an Knoten {node}, in den letzten {0} Minuten.",
                language.number(seconds / 60)
            ),
        }
    }
}

/// Formats a duration as "0.5 ms", "20 ms" or "1 s".
fn format_latency(language: Language, time: Duration) -> String {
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
    fn formats_latencies() {
        for (micros, expected) in [(500, "0.5 ms"), (7500, "7.5 ms"), (20_000, "20 ms"), (5_000_000, "5 s")] {
            assert_eq!(format_latency(Language::English, Duration::from_micros(micros)), expected);
        }
        assert_eq!(format_latency(Language::German, Duration::from_micros(7500)), "7,5 ms");
    }
}
