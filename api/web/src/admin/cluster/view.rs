//! The cluster: how it is, its nodes, what keeps the data safe, and how busy this node is.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::cluster::node_list;

use super::nodes;
use super::nodes::view::{JoiningNode, Node};
use super::safety::view::{Load, Safety};
use super::warning::Warning;
use crate::components::{Icon, Note, Tone, button};

/// The page.
pub(crate) const PAGE: &str = "/manage/cluster";

/// Who has a vote, and who of them answers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Votes {
    /// Nodes with a vote.
    pub(crate) all: usize,
    /// Those of them that do not answer.
    pub(crate) silent: Vec<u64>,
    /// How many more may fail; `None` without a majority.
    pub(crate) tolerates: Option<usize>,
}

/// What the administrator may do now.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ClusterPermissions {
    /// Add nodes, and replace them.
    pub(crate) add: bool,
    /// Take backups.
    pub(crate) backup: bool,
    /// Compare the data of the nodes.
    pub(crate) compare: bool,
    /// Change the cluster key.
    pub(crate) keys: bool,
}

/// What the page shows.
#[derive(Debug)]
pub(crate) struct Cluster<'a> {
    /// Who has a vote.
    pub(crate) votes: &'a Votes,
    /// What needs attention.
    pub(crate) warnings: &'a [Warning],
    /// The members.
    pub(crate) nodes: &'a [Node],
    /// Nodes on their way into the cluster.
    pub(crate) coming: &'a [JoiningNode],
    /// What keeps the data safe; nothing while a script only keeps the page up to date.
    pub(crate) safety: Option<&'a Safety>,
    /// How busy this node is.
    pub(crate) load: &'a Load,
    /// What the administrator may do.
    pub(crate) may: ClusterPermissions,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Votes {
    /// How many have to answer.
    const fn needed(&self) -> usize {
        self.all / 2 + 1
    }

    /// How the cluster is, in one sentence, and why.
    fn answer(&self, language: Language, is_well: bool) -> (Tone, String, String) {
        let (all, needed) = (self.all, self.needed());
        let live = all.saturating_sub(self.silent.len());
        let say = |english: &str, german: &str| language.say(english, german).to_owned();
        let answering = say!(
            language,
            "Only {live} of {all} nodes with a vote can be reached, and {needed} are needed.",
            "Zu erreichen sind nur {live} von {all} Knoten mit Stimme, gebraucht werden {needed}."
        );
        match self.tolerates {
            None => (
                Tone::Stop,
                say(
                    "No majority. Nobody can log in here.",
                    "Keine Mehrheit. Hier kann sich niemand anmelden.",
                ),
                format!("{answering} {}", self.remedy(language)),
            ),
            Some(0) if all < 2 => (
                if is_well { Tone::Plain } else { Tone::Warn },
                say("It works, with a single node.", "Es läuft, mit einem einzigen Knoten."),
                say(
                    "Nobody can log in while it is stopped. With three nodes one may fail.",
                    "Niemand kann sich anmelden, solange er steht. Mit drei Knoten darf einer ausfallen.",
                ),
            ),
            Some(0) if self.silent.is_empty() => (
                Tone::Warn,
                say("It works, but no node may fail.", "Es läuft, aber kein Knoten darf ausfallen."),
                say(
                    "Two nodes are no safer than one. With three one may fail.",
                    "Zwei Knoten sind nicht sicherer als einer. Mit dreien darf einer ausfallen.",
                ),
            ),
            Some(0) => (
                Tone::Warn,
                say(
                    "It works, but no other node may fail.",
                    "Es läuft, aber kein weiterer Knoten darf ausfallen.",
                ),
                answering,
            ),
            Some(spare) if is_well => (
                Tone::Good,
                spared(language, spare, is_well),
                say!(
                    language,
                    "{live} nodes vote and hold the same data. Logins go on if any {spare} of them should stop.",
                    "{live} Knoten stimmen ab und haben dieselben Daten. Anmeldungen gehen auch dann weiter, wenn davon so viele ausfallen: {spare}."
                ),
            ),
            Some(spare) => (Tone::Warn, spared(language, spare, is_well), String::new()),
        }
    }

    /// What helps without a majority.
    fn remedy(&self, language: Language) -> String {
        let silent = node_list(language, &self.silent);
        say!(
            language,
            "Start {silent} again, or see why they cannot be reached. Nothing is lost, and logins go on by themselves.",
            "Starten Sie {silent} wieder, oder sehen Sie nach, warum die Verbindung fehlt. Nichts ist verloren, und Anmeldungen \
             gehen von selbst weiter."
        )
    }
}

/// How many nodes may fail, in words.
fn spared(language: Language, spare: usize, is_well: bool) -> String {
    let begin = match is_well {
        true => language.say("All is well.", "Alles in Ordnung."),
        false => language.say("It works.", "Es läuft."),
    };
    match spare {
        1 => say!(language, "{begin} One node may fail.", "{begin} Ein Knoten darf ausfallen."),
        2 => say!(language, "{begin} Two nodes may fail.", "{begin} Zwei Knoten dürfen ausfallen."),
        3 => say!(language, "{begin} Three nodes may fail.", "{begin} Drei Knoten dürfen ausfallen."),
        _ => say!(language, "{begin} {spare} nodes may fail.", "{begin} {spare} Knoten dürfen ausfallen."),
    }
}

impl Cluster<'_> {
    /// The page. A script keeps the elements with `data-again` up to date.
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.cluster {
                div.person #cluster data-again=(PAGE) {
                    (self.head(language))
                    (self.answer(language))
                    @for warning in self.warnings { (warning.show(language)) }
                    (nodes::view::table(language, self.nodes, self.csrf))
                    @for coming in self.coming { (coming.card(language, self.csrf)) }
                }
                div.person {
                    div.halves {
                        @if let Some(safety) = self.safety { (safety.show(language, self.may, self.csrf)) }
                        (self.load.show(language))
                    }
                }
            }
        }
    }

    fn head(&self, language: Language) -> Markup {
        html! {
            header.head {
                h1 { (language.say("Cluster", "Cluster")) }
                @if self.may.backup {
                    (button("", "/manage/cluster?ask=backup", None, language.say("Back up now…", "Jetzt sichern…")))
                }
                @if self.may.add {
                    (button("main", "/manage/cluster/add", Some(Icon::Plus), language.say("Add a node", "Knoten hinzufügen")))
                }
            }
        }
    }

    fn answer(&self, language: Language) -> Markup {
        let (tone, title, text) = self.votes.answer(language, self.warnings.is_empty());
        Note { tone, title: &title, text: &text, buttons: None }.answer()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(all: usize, silent: &[u64], tolerates: Option<usize>) -> (Tone, String) {
        let votes = Votes { all, silent: silent.to_vec(), tolerates };
        let (tone, title, text) = votes.answer(Language::English, silent.is_empty());
        (tone, format!("{title} {text}"))
    }

    #[test]
    fn the_first_sentence_says_how_many_nodes_may_fail() {
        for (all, silent, tolerates, expected) in [
            (1, vec![], Some(0), (Tone::Plain, "a single node")),
            (2, vec![], Some(0), (Tone::Warn, "Two nodes are no safer than one")),
            (3, vec![], Some(1), (Tone::Good, "All is well. One node may fail.")),
            (3, vec![2], Some(0), (Tone::Warn, "Only 2 of 3 nodes")),
            (3, vec![2, 3], None, (Tone::Stop, "Start nodes 2 and 3 again")),
            (5, vec![], Some(2), (Tone::Good, "Two nodes may fail.")),
            (5, vec![4], Some(1), (Tone::Warn, "It works. One node may fail.")),
        ] {
            let (tone, text) = told(all, &silent, tolerates);
            assert!(tone == expected.0 && text.contains(expected.1), "{all} {silent:?}: {text}");
        }
    }

    #[test]
    fn nodes_are_listed_as_people_do() {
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
