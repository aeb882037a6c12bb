//! `/manage/cluster`: cluster health and node operations.

pub(crate) mod actions;
pub(crate) mod add_node;
pub(crate) mod backup;
pub(crate) mod handler;
mod integrity;
mod joining;
pub(crate) mod keys;
mod load;
mod nodes;
mod quorum;
mod warnings;

use tessera_node::Members;

use super::context::AdminContext;

const PAGE: &str = "/manage/cluster";

/// Returns true if the page offers the operations that need `right`. Without a quorum, none of them would work.
fn offers(ctx: &AdminContext, members: &Members, right: &str) -> bool {
    members.failure_tolerance.is_some() && ctx.has_right(right)
}

fn unreachable_voters(members: &Members, except: Option<u64>) -> Vec<u64> {
    let unreachable = members.nodes.iter().filter(|(node, _)| node.voter && !node.is_live());
    unreachable.map(|(node, _)| node.id).filter(|id| Some(*id) != except).collect()
}
