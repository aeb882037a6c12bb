//! Lists and unblocks sources.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::protection::spraying::UNBLOCK_ACTION;
use tessera_core::decide::system::blocked_sources::{ListBlockedSources, UnblockSource};

use super::view::{BlockRow, ProtectionPage};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::layout::Section;

/// Older blocks are found by searching.
const ROWS_MAX: usize = 50;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    if call.params.text("action") == Some("unblock") {
        let source = call.params.get_owned("source");
        call.run_as_action(UNBLOCK_ACTION, UnblockSource { source: source.clone() }).await?;
        let flash = Flash::new("unblock-source", source.as_deref().unwrap_or_default());
        return Ok(flash.redirect_to(&call, Section::Protection.url()));
    }
    let ctx = AdminContext::open(&call, Section::Protection).await?;
    let mut list = call.run_as_action("system/getBlockedSources", ListBlockedSources).await?;
    let query = call.params.text("q").unwrap_or_default().trim().to_lowercase();
    list.retain(|(source, _)| source.contains(&query));
    let rows = list.iter().take(ROWS_MAX).map(|(source, block)| BlockRow {
        source,
        users: block.users,
        until: ctx.timestamp(&call, block.expires_at),
    });
    let page = ProtectionPage {
        rows: rows.collect(),
        total: list.len(),
        query: &query,
        may_write: ctx.has_right("system/write"),
        csrf: &ctx.csrf,
    };
    Ok(ctx.page_with_flash(&call, Section::Protection.name(ctx.language), &page.render(ctx.language)))
}
