//! `/manage/cluster`: cluster status and node operations.
//!
//! The page uses local state, so it works without a quorum. As in the `/cluster` API, each operation has its own
//! route and permission. These routes accept only POST, so following a link never changes anything.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, see_other};
use tessera_api_ops::cluster;
use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_core::record::IndexKey;
use tessera_core::state::StateRead as _;
use tessera_texts::msg;

use super::dialogs::RemoveNodeForm;
use super::integrity::view::Load;
use super::nodes::handler::ClusterView;
use super::page::{ClusterPermissions, PAGE};
use super::view::ClusterPage;
use super::{backup, integrity};
use crate::admin::context::AdminContext;
use crate::admin::health_cache::HealthCache;
use crate::components::Tone;
use crate::layout::{Notice, Section};

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    match call.params.text("ask") {
        Some("remove") => confirm_removal(&call).await,
        Some("backup") => {
            let ctx = AdminContext::open(&call, Section::Cluster).await?;
            Ok(if ctx.has_right("cluster/backup") {
                backup::passphrase_form(&ctx, None)
            } else {
                see_other(PAGE)
            })
        }
        _ => render_page(&call, None).await,
    }
}

pub(super) async fn render_page(call: &Call, problem: Option<&str>) -> Result<Reply, Failure> {
    let cluster_view = ClusterView::fetch(&call.shared.node).await;
    // This comes first, so that the sidebar agrees with the page.
    call.shared
        .extension::<HealthCache>()
        .store(&cluster_view.members, &call.shared.extension::<DoctorCache>());
    let ctx = AdminContext::open(call, Section::Cluster).await?;
    let has_quorum = cluster_view.members.failure_tolerance.is_some();
    let is_allowed = |right: &str| has_quorum && ctx.has_right(right);
    // The integrity panel is the slowest to compute, so automatic refreshes skip it.
    let integrity_panel = match call.page_request.is_fragment {
        true => None,
        false => Some(integrity::handler::load_integrity_panel(call, &ctx, &cluster_view).await?),
    };
    let rights = ClusterPermissions {
        members: is_allowed("cluster/members"),
        can_back_up: is_allowed("cluster/backup"),
        maintenance: is_allowed("cluster/maintenance"),
        keys: is_allowed("cluster/keys"),
    };
    let content = ClusterPage {
        quorum: &cluster_view.quorum_status(),
        warnings: &cluster_view.warnings(rights),
        nodes: &cluster_view.nodes(rights),
        joining_nodes: &cluster_view.joining_nodes(call, &ctx, rights.members),
        integrity_panel: integrity_panel.as_ref(),
        load: &local_node_load(call),
        permissions: rights,
        csrf: &ctx.csrf,
    };
    let (title, content) = (Section::Cluster.name(ctx.language), content.render(ctx.language));
    Ok(match problem {
        Some(text) => ctx.page(title, &content, Some(Notice { tone: Tone::Error, text, undo: None })),
        None => ctx.page_with_flash(call, title, &content),
    })
}

async fn confirm_removal(call: &Call) -> Result<Reply, Failure> {
    let node = cluster::node_param(call)?;
    let ctx = AdminContext::open(call, Section::Cluster).await?;
    let cluster_view = ClusterView::fetch(&call.shared.node).await;
    // The cluster may have changed since the link was rendered.
    if !ctx.has_right("cluster/members") || cluster_view.members.check_may_remove(node).is_err() {
        return Ok(see_other(PAGE));
    }
    let fallback_url = cluster_view.fallback_url(node);
    let form = RemoveNodeForm { node, fallback_url: fallback_url.as_deref(), csrf: &ctx.csrf };
    let title = ctx.language.say(msg::cluster_remove_node);
    Ok(ctx.page(title, &form.render(ctx.language), None))
}

fn local_node_load(call: &Call) -> Load {
    let (shared, load) = (&call.shared, call.shared.metrics.load());
    let timeout = shared.settings.request_timeout;
    let waiting = shared.node.store().view().index_len(&IndexKey::Outbox);
    Load {
        node: shared.node.config().node.id,
        window: load.window,
        per_minute: load.per_minute(shared.started.elapsed()),
        p50: load.percentile(50, timeout),
        p99: load.percentile(99, timeout),
        queued_messages: u64::try_from(waiting).unwrap_or(u64::MAX),
    }
}
