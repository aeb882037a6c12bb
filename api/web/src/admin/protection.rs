//! `/manage/protection`: lists and unblocks the sources that are blocked for password spraying.

use std::sync::Arc;

use tessera_core::decide::protection::spraying::UNBLOCK_ACTION;
use tessera_core::decide::system::blocked_sources::{ListBlockedSources, UnblockSource};
use tessera_core::record::SourceBlockV1;

use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::layout::Section;
use crate::prelude::*;

/// Older blocks are found by searching.
const ROWS_MAX: usize = 50;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    if call.params.text("action") == Some("unblock") {
        let source = call.params.get_owned("source").unwrap_or_default();
        call.run_as_action(UNBLOCK_ACTION, UnblockSource { source: source.clone() }).await?;
        let flash = Flash::new("unblock-source", &source);
        return Ok(flash.redirect_to(&call, Section::Protection.url()));
    }
    let ctx = AdminContext::open(&call, Section::Protection).await?;
    let mut list = call.run_as_action("system/getBlockedSources", ListBlockedSources).await?;
    let query = call.params.text("q").unwrap_or_default().trim().to_lowercase();
    list.retain(|(source, _)| source.contains(&query));
    Ok(ctx.page_with_flash(&call, Section::Protection.name(ctx.language), &render(&ctx, &list, &query)))
}

/// `blocks` are those that match `query`.
fn render(ctx: &AdminContext, blocks: &[(Arc<str>, SourceBlockV1)], query: &str) -> Html {
    html! {
        div.work.person.settings {
            div.head {
                h1 { (Section::Protection.name(ctx.language)) }
                (button("", "/manage/settings#protection", None, ctx.say(msg::protection_protection_settings)))
            }
            p.soft { (ctx.say(msg::protection_address_whose_logins_fail)) }
            @if blocks.len() > ROWS_MAX || !query.is_empty() { (search(ctx, query, blocks.len())) }
            @if blocks.is_empty() {
                div.empty { h2 { (ctx.say(msg::protection_no_blocked_addresses)) } }
            } @else {
                h2 { (ctx.say(msg::protection_blocked_addresses)) }
                ul.card.items.lines { @for (source, block) in blocks.iter().take(ROWS_MAX) { (row(ctx, source, block)) } }
            }
        }
    }
}

fn search(ctx: &AdminContext, query: &str, total: usize) -> Html {
    let shown = total.min(ROWS_MAX);
    html! {
        form.filters role="search" {
            div.search {
                (Icon::SEARCH)
                input.input type="search" name="q" value=(query) aria-label=(ctx.say(msg::common_search))
                    placeholder=(ctx.say(msg::protection_address));
            }
        }
        p.soft.small { (say!(ctx.language, protection_shown_total, shown, total)) }
    }
}

fn row(ctx: &AdminContext, source: &str, block: &SourceBlockV1) -> Html {
    let unblock = html! {
        (hidden_input("source", source))
        button.button name="action" value="unblock" { (ctx.say(msg::common_unblock)) }
    };
    html! {
        li {
            (Icon::LOCK)
            div {
                h3 { (source) }
                p.soft {
                    (say!(ctx.language, protection_logins_failed_for_users, users = block.users))
                    (ctx.local_time(block.expires_at).render_inline(ctx.language)) "."
                }
            }
            @if ctx.may_write() { (ctx.form(Section::Protection.url()).wrap("buttons", &unblock)) }
        }
    }
}
