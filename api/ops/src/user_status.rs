//! The user list with enrollment status: its parameters, its CSV export and the coverage per realm.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, spreadsheet};
use tessera_core::audit::search::timestamp;
use tessera_core::decide::rollout::user_list::{
    CountCoverage, ListUserStatus, RealmCoverage, UserFilter, UserRow,
};
use tessera_core::decide::user_status::UserStatus;
use tessera_core::decision::Refusal;
use tessera_proto as proto;
use tessera_texts::text;

pub const AUDIT_ACTION: &str = "admin/userstatus";

/// Counts the users by status in each realm that the caller may see.
pub async fn coverage(call: &Call) -> Result<Vec<RealmCoverage>, Failure> {
    call.run_as_action(AUDIT_ACTION, CountCoverage).await
}

#[must_use]
pub fn filter(realm: Option<&str>, sent: &proto::UserFilter) -> UserFilter {
    let text = |text: Option<&str>| text.unwrap_or_default().trim().to_owned();
    UserFilter {
        realm: text(realm),
        group: text(sent.group.as_deref()),
        search: text(sent.search.as_deref()),
    }
}

/// Returns a request for all matching users. The caller adds the pagination.
#[must_use]
pub fn all_users(sent: &proto::ListUserStatus) -> ListUserStatus {
    ListUserStatus {
        filter: filter(sent.realm.as_deref(), &sent.filter),
        status: sent.status.as_deref().and_then(UserStatus::named),
        offset: 0,
        limit: usize::MAX,
        refresh: sent.refresh,
    }
}

/// Returns the distinct types of a user's tokens.
#[must_use]
pub fn methods(row: &UserRow) -> Vec<&'static str> {
    let mut names: Vec<_> = row.tokens.iter().map(|(token_type, _)| token_type.name()).collect();
    names.sort_unstable();
    names.dedup();
    names
}

/// Exports the matching users as CSV. Fails if the list is incomplete, because a CSV file has no way to show a warning.
pub async fn export(call: Call, request: ListUserStatus) -> Result<Reply, Failure> {
    let (page, pinned) = call.audited_as(AUDIT_ACTION).run_list(request).await?;
    if let Some(name) = page.unavailable_resolvers.union(&page.truncated_resolvers).next() {
        return Err(Refusal::Unavailable(text!(user_statu_failed_list_all_users, name)).into());
    }
    let header = ["username", "realm", "name", "email", "status", "methods", "last_login"].map(str::to_owned);
    let no_login = if page.records_last_login { "" } else { "not recorded" };
    let rows = page.rows.into_iter().map(move |row| {
        [
            row.user.login.to_string(),
            row.realm.to_string(),
            row.user.full_name(),
            row.user.email.to_string(),
            row.status.map_or("", UserStatus::name).to_owned(),
            methods(&row).join(" "),
            row.last_login.map_or_else(|| no_login.to_owned(), timestamp),
        ]
    });
    Ok(spreadsheet(
        "users.csv",
        pinned.into_permits().hold_while_iterating(std::iter::once(header).chain(rows)),
    ))
}
