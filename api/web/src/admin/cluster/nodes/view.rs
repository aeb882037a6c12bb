//! The table of nodes with what can be done with each, and nodes on their way into the cluster.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::cluster::node_list;

use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, Timestamp, hidden};

/// What a node does in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeRole {
    /// Puts all changes in order.
    Leads,
    /// Has a vote.
    Votes,
    /// Receives the data, and has no vote yet.
    Joins,
    /// Is being removed.
    Leaves,
}

/// How a node is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// Has all data, but for the last moment.
    InStep,
    /// Gets what it lacks.
    CatchesUp,
    /// Holds other data than another node.
    Differs,
    /// Does not answer.
    Silent,
}

/// Whether a node can be removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Removal {
    /// It can.
    Possible,
    /// Nobody else has a vote.
    IsLast,
    /// The rest would be no majority, because these do not answer.
    TooFew(Vec<u64>),
}

/// What the administrator may do with a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Menu {
    /// Let it lead.
    pub(crate) lead: bool,
    /// Let it make a snapshot.
    pub(crate) snapshot: bool,
    /// Remove it.
    pub(crate) removal: Option<Removal>,
}

/// A node.
#[derive(Clone, Debug)]
pub(crate) struct Node {
    /// Its number.
    pub(crate) id: u64,
    /// Where clients reach it, without the scheme.
    pub(crate) address: String,
    /// Whether it made this page.
    pub(crate) is_own: bool,
    /// What it does.
    pub(crate) part: NodeRole,
    /// How it is.
    pub(crate) state: State,
    /// Changes that it lacks.
    pub(crate) behind: u64,
    /// The version of its program.
    pub(crate) version: String,
    /// What can be done with it.
    pub(crate) menu: Menu,
}

impl NodeRole {
    const fn name(self, language: Language) -> &'static str {
        match self {
            Self::Leads => language.say("Leads", "Führt"),
            Self::Votes => language.say("Votes", "Stimmt ab"),
            Self::Joins => language.say("Joins", "Kommt dazu"),
            Self::Leaves => language.say("Leaves", "Geht"),
        }
    }
}

impl State {
    fn show(self, language: Language) -> Markup {
        let (look, text) = match self {
            Self::InStep => (StatusStyle::Well, language.say("In step", "Auf dem Stand")),
            Self::CatchesUp => (StatusStyle::New, language.say("Catching up", "Holt auf")),
            Self::Differs => (StatusStyle::Stop, language.say("Other data", "Andere Daten")),
            Self::Silent => (StatusStyle::Stop, language.say("Does not answer", "Antwortet nicht")),
        };
        look.state(&text)
    }
}

/// The table.
pub(crate) fn table(language: Language, nodes: &[Node], csrf: &str) -> Markup {
    html! {
        section {
            h2.hidden { (language.say("Nodes", "Knoten")) }
            table.table.nodes {
                thead {
                    tr {
                        th { (language.say("Node", "Knoten")) }
                        th { (language.say("Part", "Aufgabe")) }
                        th { (language.say("State", "Zustand")) }
                        th.end { (language.say("Behind", "Rückstand")) }
                        th { (language.say("Version", "Version")) }
                        th { span.hidden { (language.say("More", "Mehr")) } }
                    }
                }
                tbody { @for node in nodes { (node.row(language, csrf)) } }
            }
        }
    }
}

impl Node {
    fn row(&self, language: Language, csrf: &str) -> Markup {
        let answers = self.state != State::Silent;
        html! {
            tr {
                td {
                    b { (say!(language, "Node {0}", "Knoten {0}", self.id)) }
                    " " span.soft {
                        (self.address)
                        @if self.is_own { (language.say(", this one", ", dieser hier")) }
                    }
                }
                td { (self.part.name(language)) }
                td { (self.state.show(language)) }
                td.end { @if answers { (language.number(self.behind)) } @else { "–" } }
                td.soft { @if answers { (self.version) } @else { "–" } }
                td.end { (self.more(language, csrf)) }
            }
        }
    }

    fn more(&self, language: Language, csrf: &str) -> Markup {
        let Menu { lead, snapshot, removal } = &self.menu;
        let id = self.id.to_string();
        let act = |address: &str, text: &str| {
            let fields = html! { (hidden("node", &id)) button.button.bare { (text) } };
            Form { action: address, csrf }.around("", &fields)
        };
        html! {
            @if *lead || *snapshot || removal.is_some() {
                details.more {
                    summary.button.round aria-label=(say!(language, "More for node {id}", "Mehr zu Knoten {id}")) { (Icon::More) }
                    div.card {
                        @if *lead { (act("/manage/cluster/transfer", language.say("Let it lead", "Führen lassen"))) }
                        @if *snapshot { (act("/manage/cluster/snapshot", language.say("Take a snapshot", "Snapshot erstellen"))) }
                        @match removal {
                            Some(Removal::Possible) => {
                                a.button.stop href={ "/manage/cluster?ask=remove&node=" (id) } { (language.say("Remove…", "Entfernen…")) }
                            }
                            Some(refused) => p.soft.small { (refused.reason(language)) },
                            None => {}
                        }
                    }
                }
            }
        }
    }
}

impl Removal {
    /// Why the node cannot be removed.
    pub(crate) fn reason(&self, language: Language) -> String {
        match self {
            Self::Possible => String::new(),
            Self::IsLast => language
                .say(
                    "It cannot be removed: no other node has a vote.",
                    "Er kann nicht entfernt werden: Kein anderer Knoten hat eine Stimme.",
                )
                .to_owned(),
            Self::TooFew(silent) => {
                let silent = node_list(language, silent);
                say!(
                    language,
                    "It cannot be removed now: too few nodes would be left. Start {silent} first.",
                    "Er kann gerade nicht entfernt werden: Es blieben zu wenige Knoten. Starten Sie zuerst {silent}."
                )
            }
        }
    }
}

/// A node on its way into the cluster.
#[derive(Clone, Debug)]
pub(crate) struct JoiningNode {
    /// Its number.
    pub(crate) node: u64,
    /// How far it is.
    pub(crate) stage: Stage,
    /// Whether the administrator may follow it, and call it off.
    pub(crate) may_change: bool,
}

/// How far it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// It has a token, which can be used until then, and has not come.
    Invited(Timestamp),
    /// It is one of the first nodes, and has not come.
    Expected,
    /// It has this much of the data, in percent.
    Receives(u64),
}

impl JoiningNode {
    /// The progress of the node.
    pub(crate) fn card(&self, language: Language, csrf: &str) -> Markup {
        let node = self.node;
        let (title, text) = match &self.stage {
            Stage::Receives(_) => (
                say!(language, "Node {node} is on its way", "Knoten {node} ist unterwegs"),
                html! { (language.say("It gets a vote by itself when it has caught up. You can leave this page.",
                "Er bekommt von selbst eine Stimme, wenn er aufgeholt hat. Sie können diese Seite verlassen.")) },
            ),
            Stage::Invited(until) => (
                say!(language, "Node {node} has not come yet", "Knoten {node} ist noch nicht da"),
                html! { (language.say("Its token can be used until ", "Sein Token gilt bis ")) (until.long(language)) "." },
            ),
            Stage::Expected => (
                say!(language, "Node {node} has not come yet", "Knoten {node} ist noch nicht da"),
                html! { (language.say("It is one of the first nodes: start it.", "Er gehört zu den ersten Knoten: Starten Sie ihn.")) },
            ),
        };
        html! {
            section.card.joining {
                div { h2 { (title) } p.soft { (text) } }
                @match &self.stage {
                    Stage::Receives(percent) => {
                        progress max="100" value=(percent) aria-label=(say!(language, "Node {node} has {percent}% of the data", "Knoten {node} hat {percent} % der Daten")) { (percent) "%" }
                    }
                    Stage::Invited(_) | Stage::Expected => {
                        @if self.may_change {
                            (Form { action: "/manage/cluster/remove", csrf }.around("buttons", &html! {
                                (hidden("node", &node.to_string()))
                                button.button { (language.say("Call it off", "Absagen")) }
                            }))
                        }
                    }
                }
            }
        }
    }
}
