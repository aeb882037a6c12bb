//! Renders the data integrity panel and the local node's load.

use std::time::Duration;

use maud::{Html, html};
use tessera_texts::{Language, msg, say};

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
                div.head { h2 { (language.say(msg::cluster_data_integrity)) } }
                dl.facts {
                    dt { (language.say(msg::cluster_data_consistent)) }
                    dd {
                        (self.consistency.render(language))
                        @if permissions.maintenance && self.consistency != StateComparison::SingleNode {
                            (Form { action: "/manage/cluster/compare", csrf }
                                .wrap("act", &html! { button.plain { (language.say(msg::cluster_compare_now)) } }))
                        }
                    }
                    dt { (language.say(msg::cluster_last_backup)) }
                    dd {
                        @match &self.last_backup {
                            Some(when) => (when.render_long(language)),
                            None => (StatusStyle::Warn.badge(&language.say(msg::cluster_none_recorded))),
                        }
                    }
                    dt { (language.say(msg::cluster_cluster_key)) }
                    dd {
                        @if let Some(key) = self.key { (say!(language, cluster_key_key, key)) }
                        @if permissions.keys { a.act href="/manage/cluster/keys" { (language.say(msg::cluster_rotate_key)) } }
                    }
                    dt { (language.say(msg::common_audit_log)) }
                    dd {
                        @for (first, last) in &self.audit_gaps {
                            div { (StatusStyle::Warn.badge(&say!(language, cluster_entries_count_last_lost, count = *first, last = *last))) }
                        }
                        @if !self.audit_gaps.is_empty() && !matches!(self.audit_log, AuditIntegrity::Broken(_)) {
                            (language.say(msg::cluster_otherwise))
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
                html! { (language.say(msg::cluster_there_only_one_node)) }
            }
            Self::Unknown => html! { (language.say(msg::cluster_not_compared_yet)) },
            Self::Consistent(interval) => {
                let minutes = interval.as_secs().div_ceil(60);
                html! { (say!(language, cluster_yes_compared_every_count, count = minutes.max(1))) }
            }
            Self::Diverged => StatusStyle::Error.badge(&language.say(msg::common_no)),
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
                (say!(language, cluster_complete_up_entry_last, last = row(*last)))
                (check(1, language.say(msg::cluster_verify_all_entries)))
            },
            Self::Checked { row: last, is_newest } => html! {
                (say!(language, cluster_verified_up_entry_last, last = row(*last)))
                @if !is_newest { (check(last.saturating_add(1), language.say(msg::common_continue))) }
            },
            Self::Broken(first) => StatusStyle::Error.badge(&say!(
                language,
                cluster_entry_first_modified_or,
                first = row(*first)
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
                div.head { h2 { (language.say(msg::cluster_load)) } }
                dl.facts {
                    dt { (language.say(msg::common_logins)) } dd { (self.login_rate_text(language)) }
                    dt { (language.say(msg::cluster_latency_p50)) } dd { (time(self.p50)) }
                    dt { (language.say(msg::cluster_latency_p99)) } dd { (time(self.p99)) }
                    dt { (language.say(msg::cluster_queued_messages)) }
                    dd { @if self.queued_messages == 0 { (language.say(msg::cluster_none)) } @else { (language.number(self.queued_messages)) } }
                }
                p.soft.small { (self.measurement_scope_text(language)) }
            }
        }
    }

    fn login_rate_text(&self, language: Language) -> String {
        match self.per_minute {
            0 => language.say(msg::cluster_less_than_1_per).to_owned(),
            few @ 1..=119 => say!(language, cluster_few_per_minute, few),
            many => say!(language, cluster_count_per_second, count = many / 60),
        }
    }

    fn measurement_scope_text(&self, language: Language) -> String {
        let node = self.node;
        match self.window.map(|time| time.as_secs()) {
            None => say!(language, cluster_logins_on_node_node, node),
            Some(seconds @ ..=119) => say!(language, cluster_logins_on_node_node_only, node, seconds),
            Some(seconds) => say!(language, cluster_logins_on_node_node_only_in, node, count = seconds / 60),
        }
    }
}

/// Formats a duration as "0.5 ms", "20 ms" or "1 s".
fn format_latency(language: Language, time: Duration) -> String {
    let micros = time.as_micros();
    match (micros / 1_000_000, micros / 1000, micros % 1000 / 100) {
        (0, whole, 0) => format!("{whole} ms"),
        (0, whole, tenths) => say!(language, cluster_whole_tenths_ms, whole, tenths),
        (seconds, ..) => format!("{seconds} s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_latencies() {
        for (micros, expected) in [(500, "0.5 ms"), (7500, "7.5 ms"), (20_000, "20 ms"), (5_000_000, "5 s")] {
            assert_eq!(format_latency(Language::En, Duration::from_micros(micros)), expected);
        }
        assert_eq!(format_latency(Language::De, Duration::from_micros(7500)), "7,5 ms");
    }
}
