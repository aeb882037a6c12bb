//! What needs attention, and what helps.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::cluster::node_list;

use crate::components::{Note, Tone, button};

/// Something that needs attention.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Warning {
    /// Enough nodes answer, but none of them leads.
    NoLeader,
    /// A node does not answer.
    Silent {
        /// The node.
        node: u64,
        /// Whether the administrator may let a new one take its place.
        may_replace: bool,
    },
    /// Two nodes hold different data.
    Differ([u64; 2]),
    /// The disk of a node is almost full.
    Disk {
        /// The node.
        node: u64,
        /// What is free, in bytes.
        free: u64,
    },
    /// The clock of a node is wrong.
    Clock {
        /// The node.
        node: u64,
        /// How far, in seconds.
        seconds: u64,
        /// In which direction.
        is_behind: bool,
    },
    /// A node is to be removed, but the others would be no majority.
    Stuck {
        /// The node.
        node: u64,
        /// The others that do not answer.
        silent: Vec<u64>,
    },
}

impl Warning {
    /// The warning with what helps.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let replaced = if let Self::Silent { node, may_replace: true } = self { Some(node) } else { None };
        let buttons = replaced.map(|node| {
            let address = format!("/manage/cluster/add?replaces={node}");
            html! { (button("", &address, None, language.say("Replace it…", "Ersetzen…"))) }
        });
        let tone = if matches!(self, Self::Differ(_)) { Tone::Stop } else { Tone::Warn };
        Note { tone, title: &self.title(language), text: &self.help(language), buttons }.small()
    }

    fn title(&self, language: Language) -> String {
        match self {
            Self::NoLeader => language
                .say("The nodes are choosing a leader", "Die Knoten wählen gerade, wer führt")
                .to_owned(),
            Self::Silent { node, .. } => {
                say!(language, "Node {node} does not answer", "Knoten {node} antwortet nicht")
            }
            Self::Differ([one, other]) => say!(
                language,
                "Node {one} and node {other} hold different data",
                "Knoten {one} und Knoten {other} haben verschiedene Daten"
            ),
            Self::Disk { node, .. } => say!(
                language,
                "The disk of node {node} is almost full",
                "Die Festplatte von Knoten {node} ist fast voll"
            ),
            Self::Clock { node, seconds, is_behind: true } => say!(
                language,
                "The clock of node {node} is {seconds} s behind",
                "Die Uhr von Knoten {node} geht {seconds} s nach"
            ),
            Self::Clock { node, seconds, is_behind: false } => say!(
                language,
                "The clock of node {node} is {seconds} s ahead",
                "Die Uhr von Knoten {node} geht {seconds} s vor"
            ),
            Self::Stuck { node, .. } => say!(
                language,
                "Node {node} cannot be removed yet",
                "Knoten {node} kann noch nicht entfernt werden"
            ),
        }
    }

    fn help(&self, language: Language) -> String {
        let (english, german) = match self {
            Self::NoLeader => (
                "Logins wait for that, most often less than a second. If it lasts, see whether the nodes reach each other.",
                "Darauf warten Anmeldungen, meist weniger als eine Sekunde. Dauert es an, sehen Sie nach, ob die Knoten einander \
                 erreichen.",
            ),
            Self::Silent { .. } => (
                "Start it again: it catches up by itself. If its data is lost, let a new node take its place.",
                "Starten Sie ihn wieder: Er holt von selbst auf. Sind seine Daten verloren, lassen Sie einen neuen Knoten an seine \
                 Stelle treten.",
            ),
            Self::Differ(_) => (
                "Take the one that differs from all others out of the load balancer, and replace it by a new node. Keep its data \
                 folder: it shows what happened.",
                "Nehmen Sie den, der von allen anderen abweicht, aus dem Load-Balancer, und ersetzen Sie ihn durch einen neuen \
                 Knoten. Heben Sie seinen Datenordner auf: Er zeigt, was geschehen ist.",
            ),
            Self::Disk { free, .. } => {
                let free = language.number(free / 1_000_000);
                return say!(
                    language,
                    "{free} MB are free. When nothing is left the node stops; it goes on where it was once there is room.",
                    "{free} MB sind frei. Ist nichts mehr frei, hält der Knoten an; er geht weiter, sobald wieder Platz ist."
                );
            }
            Self::Clock { .. } => (
                "Let the machine take its time from a time server (NTP).",
                "Lassen Sie die Maschine ihre Zeit von einem Zeitserver (NTP) holen.",
            ),
            Self::Stuck { silent, .. } => {
                let others = node_list(language, silent);
                return say!(
                    language,
                    "Without it too few nodes would answer. Start {others} again, and it goes by itself.",
                    "Ohne ihn würden zu wenige Knoten antworten. Starten Sie {others} wieder, dann geht er von selbst."
                );
            }
        };
        language.say(english, german).to_owned()
    }
}
