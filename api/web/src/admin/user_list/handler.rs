//! Handles the user list and its CSV export.

use std::time::Duration;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, see_other};
use tessera_api_ops::user_status::{AUDIT_ACTION, all_users, export};
use tessera_core::decide::rollout::user_list::{ListUserStatus, UserRow};
use tessera_texts::msg;

use super::view::{UsersPage, list_url};
use crate::admin::context::AdminContext;
use crate::admin::tokens::row::user_url;
use crate::components::pager::{Pager, page_number};
use crate::layout::Section;

const ROWS_PER_PAGE: u16 = 20;
/// Extra time for a page that may have to list a whole directory.
pub(crate) const LISTING_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) async fn list(mut call: Call) -> Result<Reply, Failure> {
    call.extend_timeout(LISTING_TIMEOUT);
    let request = all_users(&call.params.parse()?);
    if call.params.text("outform") == Some("csv") {
        return export(call, request).await;
    }
    let ctx = AdminContext::open(&call, Section::Users).await?;
    let page = page_number(&call.params).min(u32::MAX.into());
    let offset = usize::try_from((page - 1) * u64::from(ROWS_PER_PAGE)).unwrap_or(usize::MAX);
    let request = ListUserStatus { offset, limit: ROWS_PER_PAGE.into(), ..request };
    let found = call.run_as_action(AUDIT_ACTION, request.clone()).await?;
    let ListUserStatus { filter, status, refresh, .. } = &request;
    if *refresh || (found.rows.is_empty() && page > 1) {
        return Ok(see_other(&list_url(filter, *status)));
    }
    if !call.page_request.is_fragment
        && !filter.search.is_empty()
        && filter.group.is_empty()
        && status.is_none()
    {
        let is_target =
            |row: &&UserRow| found.total == 1 || format!("{}@{}", row.user.login, row.realm) == filter.search;
        if let Some(row) = found.rows.iter().find(is_target) {
            return Ok(see_other(&user_url(row.realm.as_str(), &row.user.login)));
        }
    }
    let may_list =
        |realm: &&_| ctx.rights.has_right_in_realms("admin/userlist", std::slice::from_ref(*realm));
    let realms: Vec<&str> = ctx.realms().filter(may_list).map(|realm| realm.as_str()).collect();
    let pager = Pager { page, size: ROWS_PER_PAGE.into(), total: found.total };
    let content = UsersPage { ctx: &ctx, filter, status: *status, realms: &realms, found: &found, pager };
    Ok(ctx.page_with_flash(&call, ctx.language.say(msg::common_users), &content.render()))
}
