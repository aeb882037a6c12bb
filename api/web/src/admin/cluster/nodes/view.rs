//! Renders the node table, its action menus, and nodes that are joining.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::cluster::node_list;
use tessera_node::MembershipState;
use tessera_node::store::{NodeStatus, Role};

use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, Timestamp, hidden_input};

/// A node is shown as in sync if it is fewer than this many log entries behind. Some lag is normal under load.
const SYNC_LAG_THRESHOLD: u64 = 100;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Removal {
    Possible,
    LastVoter,
    /// Removing the node would leave the cluster without a quorum, because the listed nodes are unreachable.
    LosesQuorum(Vec<u64>),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Menu {
    pub(crate) can_make_leader: bool,
    pub(crate) snapshot: bool,
    pub(crate) removal: Option<Removal>,
}

pub(crate) struct Node<'a> {
    pub(crate) status: &'a NodeStatus,
    pub(crate) condition: &'a MembershipState,
    pub(crate) name: &'a str,
    pub(crate) is_local: bool,
    pub(crate) menu: Menu,
}

pub(crate) fn table(language: Language, nodes: &[Node<'_>], csrf: &str) -> Html {
    html! {
        section {
            h2.hidden { (language.say("Nodes", "Knoten")) }
            table.table.nodes {
                thead {
                    tr {
                        th { (language.say("Node", "Knoten")) }
                        th { (language.say("Role", "Rolle")) }
                        th { (language.say("Status", "Status")) }
                        th.end { (language.say("Lag", "Rückstand")) }
                        th { (language.say("Version", "Version")) }
                        th { span.hidden { (language.say("More", "Mehr")) } }
                    }
                }
                tbody { @for node in nodes { (node.row(language, csrf)) } }
            }
        }
    }
}

impl Node<'_> {
    fn role(&self, language: Language) -> &'static str {
        match self.condition {
            MembershipState::Leaving(_) => language.say("Leaving", "Wird entfernt"),
            MembershipState::Joining => language.say("Joining", "Tritt bei"),
            MembershipState::Settled if self.status.role == Some(Role::Leader) => "Leader",
            MembershipState::Settled => "Follower",
        }
    }

    fn state(&self, language: Language) -> Html {
        let node = self.status;
        let (style, english, german) = match node.reachable {
            false => (StatusStyle::Error, "Unreachable", "Nicht erreichbar"),
            true if node.quarantined => (StatusStyle::Error, "Quarantined", "In Quarantäne"),
            true if node.diverged => (StatusStyle::Error, "Diverged", "Abweichend"),
            true if node.behind || node.lag >= SYNC_LAG_THRESHOLD => {
                (StatusStyle::New, "Catching up", "Holt auf")
            }
            true => (StatusStyle::Healthy, "In sync", "Synchron"),
        };
        style.badge(&language.say(english, german))
    }

    fn row(&self, language: Language, csrf: &str) -> Html {
        let node = self.status;
        let address = node.api_url.split_once("://").map_or(&*node.api_url, |(_, rest)| rest);
        html! {
            tr {
                td {
                    b { (say!(language, "Node {0}", "Knoten {0}", node.id)) }
                    " " span.soft {
                        (self.name) ", " (address)
                        @if let Some(zone) = &node.zone { (language.say(", zone ", ", Zone ")) (zone) }
                        @if self.is_local { (language.say(", this node", ", dieser Knoten")) }
                    }
                }
                td { (self.role(language)) }
                td { (self.state(language)) }
                td.end { @if node.reachable { (language.number(node.lag)) } @else { "–" } }
                td.soft { @if node.reachable { (node.version) } @else { "–" } }
                td.end { (self.action_menu(language, csrf)) }
            }
        }
    }

    fn action_menu(&self, language: Language, csrf: &str) -> Html {
        let Menu { can_make_leader: make_leader, snapshot, removal } = &self.menu;
        let id = self.status.id.to_string();
        let action_button = |address: &str, text: &str| {
            let fields = html! { (hidden_input("node", &id)) button.button.bare { (text) } };
            Form { action: address, csrf }.wrap("", &fields)
        };
        html! {
            @if *make_leader || *snapshot || removal.is_some() {
                details.more {
                    summary.button.round aria-label=(say!(language, "Actions for node {id}", "Aktionen für Knoten {id}")) { (Icon::More) }
                    div.card {
                        @if *make_leader { (action_button("/manage/cluster/transfer", language.say("Make leader", "Zum Leader machen"))) }
                        @if *snapshot { (action_button("/manage/cluster/snapshot", language.say("Take a snapshot", "Snapshot erstellen"))) }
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
    pub(crate) fn reason(&self, language: Language) -> String {
        match self {
            Self::Possible => String::new(),
            Self::LastVoter => language
                .say(
                    "This node cannot be removed because it is the only voter.",
                    "Der einzige stimmberechtigte Knoten kann nicht entfernt werden.",
                )
                .to_owned(),
            Self::LosesQuorum(unreachable) => {
                let unreachable = node_list(language, unreachable);
                say!(
                    language,
                    "Removing this node now would break quorum. Start {unreachable} first.",
                    "Ohne diesen Knoten ginge das Quorum verloren. Starten Sie zuerst {unreachable}."
                )
            }
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct JoiningNode {
    pub(crate) node: u64,
    pub(crate) stage: Stage,
    /// Whether the administrator may track and cancel the join.
    pub(crate) may_change: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// The node has not used its join token yet. Holds the token's expiry time.
    Invited(Timestamp),
    /// An initial member that has not connected yet.
    Expected,
    /// The node is catching up. Holds its progress as a percentage.
    Syncing(u64),
}

impl JoiningNode {
    pub(crate) fn card(&self, language: Language, csrf: &str) -> Html {
        let node = self.node;
        let (title, text) = match &self.stage {
            Stage::Syncing(_) => (
                say!(language, "Node {node} is joining", "Knoten {node} tritt bei"),
                html! { (language.say("It becomes a voter automatically once it has caught up. You can leave this page.",
                "Er wird automatisch stimmberechtigt, sobald er synchron ist. Sie können diese Seite verlassen.")) },
            ),
            Stage::Invited(until) => (
                say!(language, "Waiting for node {node}", "Warten auf Knoten {node}"),
                html! { (language.say("Its join token is valid until ", "Sein Token gilt bis ")) (until.render_long(language)) "." },
            ),
            Stage::Expected => (
                say!(language, "Waiting for node {node}", "Warten auf Knoten {node}"),
                html! { (language.say("This is one of the initial nodes. Start it to continue.", "Dieser Knoten gehört zur Erstkonfiguration. Starten Sie ihn, um fortzufahren.")) },
            ),
        };
        html! {
            section.card.joining {
                div { h2 { (title) } p.soft { (text) } }
                @match &self.stage {
                    Stage::Syncing(percent) => {
                        progress max="100" value=(percent) aria-label=(say!(language, "Node {node} has {percent}% of the data", "Knoten {node} hat {percent} % der Daten")) { (percent) "%" }
                    }
                    Stage::Invited(_) | Stage::Expected => {
                        @if self.may_change {
                            (Form { action: "/manage/cluster/remove", csrf }.wrap("buttons", &html! {
                                (hidden_input("node", &node.to_string()))
                                button.button { (language.say("Cancel join", "Beitritt abbrechen")) }
                            }))
                        }
                    }
                }
            }
        }
    }
}
