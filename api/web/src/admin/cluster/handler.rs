//! `/manage/cluster`: cluster status and node operations.
//!
//! The page uses local state, so it works without a quorum. As under `/cluster`, each operation has its own route and
//! permission. These routes accept only POST, so following a link never changes anything.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, see_other};
use tessera_api_ops::cluster;
use tessera_core::record::IndexKey;
use tessera_core::state::StateRead as _;

use super::confirm::Remove;
use super::nodes::handler::{ClusterView, Rights};
use super::safety::view::Load;
use super::view::{Cluster, ClusterPermissions, PAGE};
use super::{backup, safety};
use crate::admin::context::AdminContext;
use crate::components::Tone;
use crate::layout::{Notice, Section};

/// `GET /manage/cluster`.
pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    match call.params.text("ask") {
        Some("remove") => remove(&call).await,
        Some("backup") => {
            let ctx = AdminContext::open(&call, Section::Cluster).await?;
            Ok(if ctx.may("cluster/backup") { backup::question(&ctx, None) } else { see_other(PAGE) })
        }
        _ => shown(&call, None).await,
    }
}

pub(super) async fn shown(call: &Call, problem: Option<&str>) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Cluster).await?;
    let cluster_view = ClusterView::of(&call.shared.node).await;
    let can_decide = cluster_view.members.tolerates.is_some();
    let may = |right: &str| can_decide && ctx.may(right);
    // Polling skips this panel because it is the slowest.
    let safety = match call.page_request.is_part {
        true => None,
        false => Some(safety::handler::found(call, &ctx, &cluster_view).await?),
    };
    let rights = Rights { members: may("cluster/members"), maintenance: may("cluster/maintenance") };
    let content = Cluster {
        votes: &cluster_view.votes(),
        warnings: &cluster_view.warnings(rights),
        nodes: &cluster_view.nodes(rights),
        coming: &cluster_view.coming(call, &ctx, rights),
        safety: safety.as_ref(),
        load: &load(call),
        may: ClusterPermissions {
            add: rights.members,
            backup: may("cluster/backup"),
            compare: rights.maintenance,
            keys: may("cluster/keys"),
        },
        csrf: &ctx.csrf,
    };
    let (title, content) = (Section::Cluster.name(ctx.language), content.show(ctx.language));
    Ok(match problem {
        Some(text) => ctx.page(title, &content, Some(Notice { tone: Tone::Stop, text, undo: None })),
        None => ctx.answer(call, title, &content),
    })
}

async fn remove(call: &Call) -> Result<Reply, Failure> {
    let node = cluster::node_param(call)?;
    let ctx = AdminContext::open(call, Section::Cluster).await?;
    let cluster_view = ClusterView::of(&call.shared.node).await;
    // The cluster may have changed since the link was rendered.
    if !ctx.may("cluster/members") || cluster_view.members.may_remove(node).is_err() {
        return Ok(see_other(PAGE));
    }
    let elsewhere = cluster_view.page_elsewhere(node);
    let question = Remove { node, elsewhere: elsewhere.as_deref(), csrf: &ctx.csrf };
    let title = ctx.language.say("Remove a node", "Knoten entfernen");
    Ok(ctx.page(title, &question.show(ctx.language), None))
}

fn load(call: &Call) -> Load {
    let (shared, load) = (&call.shared, call.shared.metrics.load());
    let longest = shared.settings.request_timeout;
    let waiting = shared.node.store().view().index_len(&IndexKey::Outbox);
    Load {
        node: shared.node.config().node.id,
        lately: load.lately,
        per_minute: load.per_minute(shared.started.elapsed()),
        half: load.within(50, longest),
        most: load.within(99, longest),
        waiting: u64::try_from(waiting).unwrap_or(u64::MAX),
    }
}
