//! `ANY /manage/applications`.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::invalid_param;
use tessera_api_http::reply::Reply;
use tessera_api_ops::applications::other_callers;
use tessera_core::decide::system::applications::{CheckApplications, ListApplications};

use super::view::ListPage;
use crate::admin::applications::{WRITE, editor, radius_client};
use crate::admin::context::AdminContext;
use crate::admin::forms::Editor;
use crate::admin::user_list::handler::LISTING_TIMEOUT;
use crate::components::loaded::{load, loading_timeout};
use crate::layout::Section;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let mut call = call.audited_as("system/getApplications");
    let ctx = AdminContext::open(&call, Section::Applications).await?;
    if let Some(task) = call.params.get_owned("ask") {
        ctx.require_permission(WRITE)?;
        call.extend_timeout(LISTING_TIMEOUT);
        let form = Editor::open(&call);
        return match task.as_str() {
            "create" => Box::pin(editor::handler::page(&mut call, &ctx, form, None)).await,
            "client" => Box::pin(radius_client::page(&mut call, &ctx, form, None)).await,
            _ => Err(invalid_param("ask", "expected create or client").into()),
        };
    }
    let list = call.run(ListApplications::default()).await?;
    let timeout = loading_timeout(&call);
    let (statuses, callers) = tokio::join!(
        load(timeout, Box::pin(call.run(CheckApplications::default()))),
        load(timeout, Box::pin(other_callers(&call))),
    );
    let page = ListPage {
        list,
        statuses,
        callers,
        node: call.shared.node.name(),
        listeners: call.shared.node.config().radius.describe_listeners(),
        dropped: call.shared.metrics.drop_tracker.recent(ctx.now),
        localize: &|at| ctx.timestamp(&call, at),
        may_write: ctx.has_right(WRITE),
    };
    Ok(ctx.page_with_flash(&call, Section::Applications.name(ctx.language), &page.render(ctx.language)))
}
