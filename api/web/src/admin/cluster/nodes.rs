//! The node table, with each node's menu.

use tessera_api_ops::cluster::node_list;
use tessera_node::store::{NodeStatus, Role};
use tessera_node::{Members, MembershipState};

use super::{offers, unreachable_voters};
use crate::admin::context::AdminContext;
use crate::prelude::*;

/// A node is shown as in sync if it is fewer than this many log entries behind. Some lag is normal under load.
const SYNC_LAG_THRESHOLD: u64 = 100;

pub(super) fn table(ctx: &AdminContext, members: &Members, local_id: u64) -> Html {
    let language = ctx.language;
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
                tbody {
                    @for (node, condition) in &members.nodes {
                        tr {
                            td {
                                b { (say!(language, cluster_node_id, id = node.id)) }
                                " " span.soft {
                                    (members.name(node.id)) ", " (node.api_url.split_once("://").map_or(&*node.api_url, |(_, rest)| rest))
                                    @if let Some(zone) = &node.zone { (language.say(msg::cluster_zone)) (zone) }
                                    @if node.id == local_id { (language.say(msg::cluster_node)) }
                                }
                            }
                            td { (language.say(role(node, condition))) }
                            td { (state(language, node)) }
                            td.end { @if node.reachable { (language.number(node.lag)) } @else { "–" } }
                            td.soft { @if node.reachable { (node.version) } @else { "–" } }
                            td.end { (menu(ctx, members, node, condition)) }
                        }
                    }
                }
            }
        }
    }
}

fn role(node: &NodeStatus, condition: &MembershipState) -> Label {
    match condition {
        MembershipState::Leaving(_) => msg::cluster_leaving,
        MembershipState::Joining => msg::cluster_joining,
        MembershipState::Settled if node.role == Some(Role::Leader) => msg::cluster_leader,
        MembershipState::Settled => msg::cluster_follower,
    }
}

fn state(language: Language, node: &NodeStatus) -> Html {
    let (style, text) = match node.reachable {
        false => (StatusStyle::Error, msg::common_unreachable),
        true if node.quarantined => (StatusStyle::Error, msg::cluster_quarantined),
        true if node.diverged => (StatusStyle::Error, msg::cluster_diverged),
        true if node.behind || node.lag >= SYNC_LAG_THRESHOLD => (StatusStyle::New, msg::cluster_catching_up),
        true => (StatusStyle::Healthy, msg::cluster_in_sync),
    };
    style.badge(&language.say(text))
}

fn menu(ctx: &AdminContext, members: &Members, node: &NodeStatus, condition: &MembershipState) -> Html {
    let (language, id) = (ctx.language, node.id.to_string());
    let may_change =
        offers(ctx, members, "cluster/members") && !matches!(condition, MembershipState::Leaving(_));
    let can_lead = node.voter && node.is_live() && !node.quarantined && node.role != Some(Role::Leader);
    let may_snapshot = offers(ctx, members, "cluster/maintenance") && node.reachable;
    let action = |action: &str, text: Label| {
        let fields = html! { (hidden_input("node", &id)) button.button.bare { (language.say(text)) } };
        ctx.form(action).wrap("", &fields)
    };
    html! {
        @if may_change || may_snapshot {
            details.more {
                summary.button.round aria-label=(say!(language, cluster_actions_for_node_id, id)) { (Icon::MORE) }
                div.card {
                    @if may_change && can_lead { (action("/manage/cluster/transfer", msg::cluster_make_leader)) }
                    @if may_snapshot { (action("/manage/cluster/snapshot", msg::cluster_take_snapshot)) }
                    @if may_change { (removal(language, members, node.id)) }
                }
            }
        }
    }
}

/// Renders the link that removes a node, or why it cannot be removed.
fn removal(language: Language, members: &Members, node: u64) -> Html {
    html! {
        @if members.check_may_remove(node).is_ok() {
            a.button.stop href={ "/manage/cluster?ask=remove&node=" (node) } { (language.say(msg::common_remove)) }
        } @else if members.nodes.iter().any(|(other, _)| other.voter && other.id != node) {
            @let unreachable = node_list(language, &unreachable_voters(members, Some(node)));
            p.soft.small { (say!(language, cluster_removing_node_now_would, unreachable)) }
        } @else {
            p.soft.small { (language.say(msg::cluster_node_cannot_removed_because)) }
        }
    }
}
