//! `/manage/cluster`: cluster status and node operations.
//!
//! The page uses local state, so it works without a quorum. As in the `/cluster` API, each operation has its own
//! route and permission. These routes accept only POST, so following a link never changes anything.

use tessera_api_ops::cluster;
use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_core::decide::cluster::node_registry;
use tessera_node::Members;

use super::{PAGE, backup, integrity, joining, load, nodes, offers, quorum, warnings};
use crate::admin::context::AdminContext;
use crate::admin::health_cache::HealthCache;
use crate::layout::{Notice, Section};
use crate::prelude::*;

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

/// A script refreshes the elements that are marked with `data-again`.
pub(super) async fn render_page(call: &Call, problem: Option<&str>) -> Result<Reply, Failure> {
    let node = &call.shared.node;
    // This takes a second if a member is unreachable. It comes first, so that the sidebar agrees with the page.
    let members = node.members().await;
    call.shared.extension::<HealthCache>().store(&members, &call.shared.extension::<DoctorCache>());
    let ctx = AdminContext::open(call, Section::Cluster).await?;
    let (local, registry) = (node.store().status(), node_registry::nodes(&*node.store().view()));
    // The integrity panel is the slowest to compute, so automatic refreshes skip it.
    let integrity = match call.page_request.is_fragment {
        true => Html::default(),
        false => integrity::panel(call, &ctx, &members).await?,
    };
    let (warnings, may_change) =
        (warnings::all(&ctx, &members, &local), offers(&ctx, &members, "cluster/members"));
    let joining = registry.nodes.iter().filter_map(|entry| joining::card(&ctx, &members, entry, may_change));
    let content = html! {
        div.work.cluster {
            div.person #cluster data-again=(PAGE) {
                (header(&ctx, &members))
                (quorum::banner(ctx.language, &members, warnings.is_empty()))
                @for warning in &warnings { (warning) }
                (nodes::table(&ctx, &members, local.node_id))
                @for card in joining { (card) }
            }
            div.person { div.halves { (integrity) (load::panel(call, ctx.language)) } }
        }
    };
    let title = Section::Cluster.name(ctx.language);
    Ok(match problem {
        Some(text) => ctx.page(title, &content, Some(Notice { tone: Tone::Error, text, undo: None })),
        None => ctx.page_with_flash(call, title, &content),
    })
}

fn header(ctx: &AdminContext, members: &Members) -> Html {
    let language = ctx.language;
    html! {
        header.head {
            h1 { (language.say(msg::common_cluster)) }
            @if offers(ctx, members, "cluster/backup") {
                (button("", "/manage/cluster?ask=backup", None, language.say(msg::cluster_back_up_now_dialog)))
            }
            @if offers(ctx, members, "cluster/members") {
                (button("main", "/manage/cluster/add", Some(Icon::PLUS), language.say(msg::cluster_add_node)))
            }
        }
    }
}

async fn confirm_removal(call: &Call) -> Result<Reply, Failure> {
    let node = cluster::node_param(call)?;
    let ctx = AdminContext::open(call, Section::Cluster).await?;
    let (members, language) = (call.shared.node.members().await, ctx.language);
    // The cluster may have changed since the link was rendered.
    if !ctx.has_right("cluster/members") || members.check_may_remove(node).is_err() {
        return Ok(see_other(PAGE));
    }
    let other = members.nodes.iter().find(|(other, _)| other.id != node && other.reachable);
    let way_back = other.filter(|_| node == call.shared.node.config().node.id);
    let form = html! {
        (hidden_input("node", &node.to_string()))
        div.buttons {
            button.button.stop { (language.say(msg::cluster_remove_permanently)) }
            (cancel_button(language, PAGE))
        }
    };
    let content = html! {
        div.work.person {
            header.head { h1 { (say!(language, cluster_remove_node_node, node)) } }
            p.measure { (language.say(msg::cluster_removed_node_cannot_rejoin)) }
            @if let Some((other, _)) = way_back {
                @let url = format!("{}{PAGE}", other.api_url);
                p.measure { (language.say(msg::cluster_connected_node_after_removing)) a href=(url) { (url) } "." }
            }
            (ctx.form("/manage/cluster/remove").wrap("question", &form))
        }
    };
    Ok(ctx.page(language.say(msg::cluster_remove_node), &content, None))
}
