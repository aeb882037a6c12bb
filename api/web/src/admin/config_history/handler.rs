//! `/manage/history` and the pages below it.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::config_params::{audit_action, rollback_target};
use tessera_api_ops::impact;
use tessera_core::decide::config::{ChangeOptions, DiffConfig, GetConfigHistory, RollbackConfig};
use tessera_texts::msg;

use super::view::{self, diff_title, rollback_title};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::settings::view::Tab;
use crate::components::{extract_refusal, problem_text};
use crate::layout::Section;

const PAGE_SIZE: usize = 30;

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    let request = GetConfigHistory {
        item: call.params.get_owned("item"),
        before: call.params.number("before")?,
        limit: Some(PAGE_SIZE),
    };
    let page = call.run_as_action("system/config/history", request).await?;
    let content = view::list(&ctx, &page, call.params.text("item").unwrap_or_default());
    Ok(ctx.page_with_flash(&call, Tab::History.name(ctx.language), &content))
}

pub(crate) async fn diff(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    let request = DiffConfig { from: call.params.number("from")?, to: call.params.number("to")? };
    let diff = call.run_as_action("system/config/diff", request).await?;
    Ok(ctx.page(&diff_title(ctx.language, &diff), &view::diff(&ctx, &diff), None))
}

/// Shows a preview, whose form then confirms the rollback with the version that the preview was based on.
pub(crate) async fn rollback(mut call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    let sent: tessera_proto::RollbackConfig = call.params.parse()?;
    let (target, options) = (rollback_target(&sent)?, sent.options);
    let options = ChangeOptions { dry_run: options.expected_version.is_none(), ..options };
    let action = audit_action("config/rollback", options);
    let request = RollbackConfig { target, options };
    let preview = match call.run_as_action(action, request).await {
        Ok(report) if options.dry_run => Ok((impact::of_rollback(&call, request, &report).await?, report)),
        Ok(_) => {
            let subject = ctx.language.say(msg::common_configuration);
            return Ok(Flash::new("roll-back", subject).redirect_to(&call, Tab::History.url()));
        }
        Err(failure) => Err(problem_text(call.page_request.language, &extract_refusal(failure)?)),
    };
    Ok(ctx.page(&rollback_title(ctx.language, target), &view::rollback(&ctx, target, &preview), None))
}
