//! The card of a node that is joining.

use tessera_core::record::NodeEntry;
use tessera_node::Members;

use crate::admin::context::AdminContext;
use crate::prelude::*;

/// Returns `None` once the node is a voter, has been removed or has an expired join token.
pub(super) fn card(
    ctx: &AdminContext,
    members: &Members,
    (&node, entry): (&u64, &NodeEntry),
    may_cancel: bool,
) -> Option<Html> {
    let language = ctx.language;
    match entry {
        NodeEntry::Expected => Some(waiting(ctx, node, None, may_cancel)),
        NodeEntry::Invited(invitation) => (invitation.expires_at > ctx.now)
            .then(|| waiting(ctx, node, Some(invitation.expires_at), may_cancel)),
        NodeEntry::Member(_) => {
            let member = members.nodes.iter().map(|(status, _)| status).find(|member| member.id == node);
            let (applied, lag) = member.map_or((0, 1), |member| (member.applied_index, member.lag));
            let percent = applied.saturating_mul(100) / applied.saturating_add(lag).max(1);
            member.is_none_or(|member| !member.voter).then(|| html! {
                section.card.joining {
                    div {
                        h2 { (say!(language, cluster_node_node_joining, node)) }
                        p.soft { (language.say(msg::cluster_becomes_voter_automatically_once)) }
                    }
                    progress max="100" value=(percent) aria-label=(say!(language, cluster_node_node_percent_data, node, percent)) { (percent) "%" }
                }
            })
        }
        NodeEntry::Retired(_) => None,
    }
}

/// Renders the card of a node that has not connected yet. An initial member has no join token that could expire.
pub(super) fn waiting(ctx: &AdminContext, node: u64, expiry: Option<UnixMillis>, may_cancel: bool) -> Html {
    let language = ctx.language;
    let cancel = html! { (hidden_input("node", &node.to_string())) button.button { (language.say(msg::cluster_cancel_join)) } };
    html! {
        section.card.joining {
            div {
                h2 { (say!(language, cluster_waiting_for_node_node, node)) }
                p.soft {
                    @if let Some(until) = expiry { (language.say(msg::cluster_join_token_valid_until)) (ctx.time(until)) "." }
                    @else { (language.say(msg::cluster_one_initial_nodes_start)) }
                }
            }
            @if may_cancel { (ctx.form("/manage/cluster/remove").wrap("buttons", &cancel)) }
        }
    }
}
