//! Renders the node table, its action menus, and nodes that are joining.

use maud::{Html, html};
use tessera_api_ops::cluster::node_list;
use tessera_node::MembershipState;
use tessera_node::store::{NodeStatus, Role};
use tessera_texts::{Language, msg, say};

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
            h2.hidden { (language.say(msg::common_nodes)) }
            table.table.nodes {
                thead {
                    tr {
                        th { (language.say(msg::common_node)) }
                        th { (language.say(msg::common_role)) }
                        th { (language.say(msg::common_status)) }
                        th.end { (language.say(msg::cluster_lag)) }
                        th { (language.say(msg::cluster_version)) }
                        th { span.hidden { (language.say(msg::common_more)) } }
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
            MembershipState::Leaving(_) => language.say(msg::cluster_leaving),
            MembershipState::Joining => language.say(msg::cluster_joining),
            MembershipState::Settled if self.status.role == Some(Role::Leader) => {
                language.say(msg::cluster_leader)
            }
            MembershipState::Settled => language.say(msg::cluster_follower),
        }
    }

    fn state(&self, language: Language) -> Html {
        let node = self.status;
        let (style, text) = match node.reachable {
            false => (StatusStyle::Error, msg::common_unreachable),
            true if node.quarantined => (StatusStyle::Error, msg::cluster_quarantined),
            true if node.diverged => (StatusStyle::Error, msg::cluster_diverged),
            true if node.behind || node.lag >= SYNC_LAG_THRESHOLD => {
                (StatusStyle::New, msg::cluster_catching_up)
            }
            true => (StatusStyle::Healthy, msg::cluster_in_sync),
        };
        style.badge(&language.say(text))
    }

    fn row(&self, language: Language, csrf: &str) -> Html {
        let node = self.status;
        let address = node.api_url.split_once("://").map_or(&*node.api_url, |(_, rest)| rest);
        html! {
            tr {
                td {
                    b { (say!(language, cluster_node_id, id = node.id)) }
                    " " span.soft {
                        (self.name) ", " (address)
                        @if let Some(zone) = &node.zone { (language.say(msg::cluster_zone)) (zone) }
                        @if self.is_local { (language.say(msg::cluster_node)) }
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
                    summary.button.round aria-label=(say!(language, cluster_actions_for_node_id, id)) { (Icon::More) }
                    div.card {
                        @if *make_leader { (action_button("/manage/cluster/transfer", language.say(msg::cluster_make_leader))) }
                        @if *snapshot { (action_button("/manage/cluster/snapshot", language.say(msg::cluster_take_snapshot))) }
                        @match removal {
                            Some(Removal::Possible) => {
                                a.button.stop href={ "/manage/cluster?ask=remove&node=" (id) } { (language.say(msg::common_remove)) }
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
            Self::LastVoter => language.say(msg::cluster_node_cannot_removed_because).to_owned(),
            Self::LosesQuorum(unreachable) => {
                let unreachable = node_list(language, unreachable);
                say!(language, cluster_removing_node_now_would, unreachable)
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
                say!(language, cluster_node_node_joining, node),
                html! { (language.say(msg::cluster_becomes_voter_automatically_once)) },
            ),
            Stage::Invited(until) => (
                say!(language, cluster_waiting_for_node_node, node),
                html! { (language.say(msg::cluster_join_token_valid_until)) (until.render_long(language)) "." },
            ),
            Stage::Expected => (
                say!(language, cluster_waiting_for_node_node, node),
                html! { (language.say(msg::cluster_one_initial_nodes_start)) },
            ),
        };
        html! {
            section.card.joining {
                div { h2 { (title) } p.soft { (text) } }
                @match &self.stage {
                    Stage::Syncing(percent) => {
                        progress max="100" value=(percent) aria-label=(say!(language, cluster_node_node_percent_data, node, percent)) { (percent) "%" }
                    }
                    Stage::Invited(_) | Stage::Expected => {
                        @if self.may_change {
                            (Form { action: "/manage/cluster/remove", csrf }.wrap("buttons", &html! {
                                (hidden_input("node", &node.to_string()))
                                button.button { (language.say(msg::cluster_cancel_join)) }
                            }))
                        }
                    }
                }
            }
        }
    }
}
