//! Cluster warnings and how to resolve them.

use maud::{Html, html};
use tessera_api_ops::cluster::node_list;
use tessera_core::audit::AuditProblem;
use tessera_core::decide::system::doctor::{Finding, audit_log};
use tessera_node::ZoneWarning;
use tessera_texts::{Language, msg, say};

use crate::components::{Note, Tone, button};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Warning {
    /// A quorum is reachable, but there is no leader.
    NoLeader,
    Unreachable {
        node: u64,
        may_replace: bool,
    },
    Member(Finding),
    Zone(ZoneWarning),
    Disk {
        node: u64,
        /// Free space in bytes.
        free: u64,
    },
    AuditLog(u64, AuditProblem),
    Clock {
        node: u64,
        seconds: u64,
        is_behind: bool,
    },
    /// A pending removal is blocked because the remaining nodes would have no quorum.
    RemovalBlocked {
        node: u64,
        unreachable: Vec<u64>,
    },
}

impl Warning {
    pub(crate) fn render(&self, language: Language) -> Html {
        let node_to_replace =
            if let Self::Unreachable { node, may_replace: true } = self { Some(node) } else { None };
        let buttons = node_to_replace.map(|node| {
            let address = format!("/manage/cluster/add?replaces={node}");
            html! { (button("", &address, None, language.say(msg::common_replace))) }
        });
        let tone = if matches!(self, Self::Member(finding) if finding.is_serious()) {
            Tone::Error
        } else {
            Tone::Warn
        };
        Note { tone, title: &self.title(language), text: &self.help(language), buttons }.inline()
    }

    fn title(&self, language: Language) -> String {
        match self {
            Self::NoLeader => language.say(msg::cluster_leader_election_in_progress).to_owned(),
            Self::Unreachable { node, .. } => {
                say!(language, cluster_node_node_unreachable, node)
            }
            Self::Member(finding) => language.localize(&finding.message),
            Self::Zone(ZoneWarning::CriticalZone { zone, voters, total }) => {
                say!(language, cluster_zone_zone_voters_total, zone, voters, total)
            }
            Self::Zone(ZoneWarning::NoVoterInLeaderZone { zone }) => {
                say!(language, cluster_preferred_leader_zone_zone, zone)
            }
            Self::AuditLog(node, problem) => language
                .localize(&audit_log::problem(*node, *problem).message)
                .trim_end_matches('.')
                .to_owned(),
            Self::Disk { node, .. } => say!(language, cluster_disk_on_node_node, node),
            Self::Clock { node, seconds, is_behind: true } => {
                say!(language, cluster_clock_on_node_node, node, seconds)
            }
            Self::Clock { node, seconds, is_behind: false } => {
                say!(language, cluster_clock_on_node_node_seconds, node, seconds)
            }
            Self::RemovalBlocked { node, .. } => say!(language, cluster_node_node_cannot_removed, node),
        }
    }

    fn help(&self, language: Language) -> String {
        let text = match self {
            Self::NoLeader => msg::cluster_logins_paused_during_election,
            Self::Unreachable { .. } => msg::cluster_restart_node_and_will,
            Self::Member(finding) => return language.localize(&finding.fix),
            Self::Zone(ZoneWarning::CriticalZone { .. }) => msg::cluster_if_zone_fails_cluster,
            Self::Zone(ZoneWarning::NoVoterInLeaderZone { .. }) => msg::cluster_check_autopilot_leader_zone,
            Self::Disk { free, .. } => {
                let free = language.number(free / 1_000_000);
                return say!(language, cluster_free_mb_free_node, free);
            }
            Self::AuditLog(node, problem) => {
                return language.localize(&audit_log::problem(*node, *problem).fix);
            }
            Self::Clock { .. } => msg::cluster_synchronize_hosts_clock_with,
            Self::RemovalBlocked { unreachable, .. } => {
                let others = node_list(language, unreachable);
                return say!(language, cluster_remaining_nodes_would_no, others);
            }
        };
        language.say(text).to_owned()
    }
}
