//! Cluster warnings and how to resolve them.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::cluster::node_list;
use tessera_core::audit::AuditProblem;
use tessera_core::decide::system::doctor::{Finding, audit_log};
use tessera_node::ZoneWarning;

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
            html! { (button("", &address, None, language.say("Replace…", "Ersetzen…"))) }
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
            Self::NoLeader => language.say("Leader election in progress", "Leader-Wahl läuft").to_owned(),
            Self::Unreachable { node, .. } => {
                say!(language, "Node {node} is unreachable", "Knoten {node} ist nicht erreichbar")
            }
            Self::Member(finding) => language.localize(&finding.message).to_owned(),
            Self::Zone(ZoneWarning::CriticalZone { zone, voters, total }) => say!(
                language,
                "Zone {zone} has {voters} of {total} voters",
                "Zone {zone} enthält {voters} von {total} stimmberechtigten Knoten"
            ),
            Self::Zone(ZoneWarning::NoVoterInLeaderZone { zone }) => say!(
                language,
                "The preferred leader zone {zone} has no voter",
                "Die bevorzugte Leader-Zone {zone} hat keinen stimmberechtigten Knoten"
            ),
            Self::AuditLog(node, problem) => language
                .localize(&audit_log::problem(*node, *problem).message)
                .trim_end_matches('.')
                .to_owned(),
            Self::Disk { node, .. } => say!(
                language,
                "The disk on node {node} is almost full",
                "Die Festplatte von Knoten {node} ist fast voll"
            ),
            Self::Clock { node, seconds, is_behind: true } => say!(
                language,
                "The clock on node {node} is {seconds} s behind",
                "Die Uhr von Knoten {node} geht {seconds} s nach"
            ),
            Self::Clock { node, seconds, is_behind: false } => say!(
                language,
                "The clock on node {node} is {seconds} s ahead",
                "Die Uhr von Knoten {node} geht {seconds} s vor"
            ),
            Self::RemovalBlocked { node, .. } => say!(
                language,
                "Node {node} cannot be removed yet",
                "Knoten {node} kann noch nicht entfernt werden"
            ),
        }
    }

    fn help(&self, language: Language) -> String {
        let (english, german) = match self {
            Self::NoLeader => (
                "Logins are paused during the election, usually for less than a second. If it takes longer, check \
                 the network between the nodes.",
                "Die Wahl verzögert Anmeldungen, meist um weniger als eine Sekunde. Dauert es länger, prüfen Sie das \
                 Netzwerk zwischen den Knoten.",
            ),
            Self::Unreachable { .. } => (
                "Restart the node and it will catch up automatically. If its data is lost, replace it.",
                "Starten Sie den Knoten neu; er synchronisiert sich automatisch. Bei Datenverlust ersetzen Sie ihn.",
            ),
            Self::Member(finding) => return language.localize(&finding.fix).to_owned(),
            Self::Zone(ZoneWarning::CriticalZone { .. }) => (
                "If this zone fails, the cluster loses quorum. Spread the voters over three zones.",
                "Fällt diese Zone aus, geht das Quorum verloren. Verteilen Sie die Knoten auf drei Zonen.",
            ),
            Self::Zone(ZoneWarning::NoVoterInLeaderZone { .. }) => (
                "Check autopilot.leader_zone and node.zone in the nodes’ configuration.",
                "Prüfen Sie autopilot.leader_zone und node.zone in der Konfiguration der Knoten.",
            ),
            Self::Disk { free, .. } => {
                let free = language.number(free / 1_000_000);
                return say!(
                    language,
                    "{free} MB free. The node stops when the disk is full and can resume once space is available.",
                    "{free} MB frei. Bei voller Festplatte hält der Knoten an. Er kann weiterarbeiten, sobald \
                     wieder Platz ist."
                );
            }
            Self::AuditLog(node, problem) => {
                return language.localize(&audit_log::problem(*node, *problem).fix).to_owned();
            }
            Self::Clock { .. } => {
                ("Synchronize the host’s clock with NTP.", "Synchronisieren Sie die Uhr des Hosts per NTP.")
            }
            Self::RemovalBlocked { unreachable, .. } => {
                let others = node_list(language, unreachable);
                return say!(
                    language,
                    "The remaining nodes would have no quorum. Restart {others} and the removal will complete \
                     automatically.",
                    "Die übrigen Knoten hätten kein Quorum. Starten Sie {others} neu, dann wird der Knoten automatisch \
                     entfernt."
                );
            }
        };
        language.say(english, german).to_owned()
    }
}
