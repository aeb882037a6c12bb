//! Describes the cluster's quorum and fault tolerance.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::cluster::node_list;

use crate::components::Tone;

#[derive(Clone, Debug, Default)]
pub(crate) struct QuorumStatus {
    pub(crate) voters: usize,
    pub(crate) unreachable: Vec<u64>,
    /// How many more failures the cluster tolerates; `None` without a quorum.
    pub(crate) tolerated_failures: Option<usize>,
}

impl QuorumStatus {
    const fn quorum_size(&self) -> usize {
        self.voters / 2 + 1
    }

    /// Returns the tone, headline and explanation of the cluster's status.
    pub(super) fn summary(&self, language: Language, is_healthy: bool) -> (Tone, String, String) {
        let (all, needed) = (self.voters, self.quorum_size());
        let live = all.saturating_sub(self.unreachable.len());
        let say = |english: &str, german: &str| language.say(english, german).to_owned();
        let reachability = say!(
            language,
            "Only {live} of {all} voters are reachable. A quorum requires {needed}.",
            "Nur {live} von {all} stimmberechtigten Knoten sind erreichbar. Das Quorum erfordert {needed}."
        );
        match self.tolerated_failures {
            None => (
                Tone::Error,
                say(
                    "No quorum. This node cannot process logins.",
                    "Kein Quorum. Anmeldungen an diesem Knoten schlagen fehl.",
                ),
                format!("{reachability} {}", self.recovery_advice(language)),
            ),
            Some(0) if all < 2 => (
                if is_healthy { Tone::Info } else { Tone::Warn },
                say("Running on a single node.", "Betrieb mit einem einzelnen Knoten."),
                say(
                    "Users cannot log in while it is down. Three nodes tolerate 1 failure.",
                    "Fällt er aus, sind keine Anmeldungen möglich. Drei Knoten verkraften 1 Ausfall.",
                ),
            ),
            Some(0) if live > needed => (
                Tone::Warn,
                say("Degraded. No other node may fail.", "Es darf kein weiterer Knoten ausfallen."),
                String::new(),
            ),
            Some(0) if self.unreachable.is_empty() => (
                Tone::Warn,
                say("Running without fault tolerance.", "In Betrieb, aber ohne Redundanz."),
                say(
                    "Two nodes are no safer than one. Three nodes tolerate 1 failure.",
                    "Zwei Knoten sind nicht sicherer als einer. Drei Knoten verkraften 1 Ausfall.",
                ),
            ),
            Some(0) => (
                Tone::Warn,
                say(
                    "Degraded. One more failure will break quorum.",
                    "Beim nächsten Ausfall geht das Quorum verloren.",
                ),
                reachability,
            ),
            Some(tolerated) if is_healthy => (
                Tone::Success,
                failure_tolerance_headline(language, tolerated, is_healthy),
                say!(
                    language,
                    "{live} voters are in sync. Logins continue even with {tolerated} of them down.",
                    "{live} Knoten sind synchron. Anmeldungen sind auch beim Ausfall von {tolerated} Knoten möglich."
                ),
            ),
            Some(tolerated) => {
                (Tone::Warn, failure_tolerance_headline(language, tolerated, is_healthy), String::new())
            }
        }
    }

    /// Returns advice for restoring the quorum.
    fn recovery_advice(&self, language: Language) -> String {
        let unreachable = node_list(language, &self.unreachable);
        say!(
            language,
            "Restart {unreachable} or check the network. No data is lost, and logins resume automatically.",
            "Starten Sie {unreachable} neu oder prüfen Sie das Netzwerk. Es gehen keine Daten verloren, und Anmeldungen \
             sind danach automatisch wieder möglich."
        )
    }
}

fn failure_tolerance_headline(language: Language, tolerated: usize, is_healthy: bool) -> String {
    let prefix = match is_healthy {
        true => language.say("Healthy.", "Alles in Ordnung."),
        false => language.say("Running with warnings.", "In Betrieb, mit Warnungen."),
    };
    match tolerated {
        1 => say!(language, "{prefix} Tolerates 1 failure.", "{prefix} Verkraftet 1 Ausfall."),
        _ => say!(
            language,
            "{prefix} Tolerates {tolerated} failures.",
            "{prefix} Verkraftet {tolerated} Ausfälle."
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary_text(voter_count: usize, unreachable: &[u64], tolerance: Option<usize>) -> (Tone, String) {
        let quorum = QuorumStatus {
            voters: voter_count,
            unreachable: unreachable.to_vec(),
            tolerated_failures: tolerance,
        };
        let (tone, title, text) = quorum.summary(Language::English, unreachable.is_empty());
        (tone, format!("{title} {text}"))
    }

    #[test]
    fn summary_reports_fault_tolerance() {
        for (all, unreachable, tolerates, expected) in [
            (1, vec![], Some(0), (Tone::Info, "a single node")),
            (2, vec![], Some(0), (Tone::Warn, "Two nodes are no safer than one")),
            (3, vec![], Some(1), (Tone::Success, "Healthy. Tolerates 1 failure.")),
            (3, vec![2], Some(0), (Tone::Warn, "Only 2 of 3 voters")),
            (3, vec![2, 3], None, (Tone::Error, "Restart nodes 2 and 3")),
            (5, vec![], Some(2), (Tone::Success, "Tolerates 2 failures.")),
            (5, vec![4], Some(1), (Tone::Warn, "Running with warnings. Tolerates 1 failure.")),
        ] {
            let (tone, text) = summary_text(all, &unreachable, tolerates);
            assert!(tone == expected.0 && text.contains(expected.1), "{all} {unreachable:?}: {text}");
        }
    }

    #[test]
    fn formats_node_lists() {
        for (nodes, english, german) in [
            (vec![3], "node 3", "Knoten 3"),
            (vec![1, 3], "nodes 1 and 3", "Knoten 1 und 3"),
            (vec![1, 2, 3], "nodes 1, 2 and 3", "Knoten 1, 2 und 3"),
        ] {
            assert_eq!(node_list(Language::English, &nodes), english);
            assert_eq!(node_list(Language::German, &nodes), german);
        }
    }
}
