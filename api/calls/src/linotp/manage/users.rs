//! `ANY /manage/userview_flexi`: the user table.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Text, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::params::invalid_param;
use tessera_api_http::reply::{self, LazyList, Reply};
use tessera_api_ops::user_paging::{paginate, sort};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::users::userlist::{ListedUser, UserList, UserListing};
use tessera_core::decision::facts::SearchTerm;

use super::{GRID_PARAMS, GridQuery, Row, Table};

/// The columns in order. All are sortable.
const COLUMNS: [&str; 8] =
    ["username", "useridresolver", "surname", "givenname", "email", "mobile", "phone", "userid"];

pub(crate) const USER_VIEW: Doc = Doc::new("Lists users in table format.", &[value::<Table<Vec<String>>>()])
    .notes("`qtype` is the name of an attribute.")
    .with_params(&[GRID_PARAMS, &[optional("realm", Text, "realm name; omit for the default realm")]])
    .listing()
    .differs_from_linotp(
        "`sortname` is optional. Without `realm`, the default realm's users are listed, where LinOTP \
         lists none.",
    );

pub(crate) async fn user_view(call: Call) -> Result<Reply, Failure> {
    let grid = GridQuery::read(&call.params)?;
    let sort_by = grid.sort_by.as_deref().unwrap_or("username");
    let Some(column) = COLUMNS.into_iter().find(|name| *name == sort_by) else {
        return Err(invalid_param("sortname", "unknown column").into());
    };
    let term = SearchTerm {
        field: grid.field.unwrap_or_else(|| "username".to_owned()),
        pattern: grid.query.unwrap_or_else(|| "*".to_owned()),
    };
    let user = UserParams { realm: call.params.get_owned("realm"), ..UserParams::default() };
    let (UserListing { mut users, warnings, .. }, list) =
        call.run_list(UserList { user, terms: vec![term] }).await?;
    sort(&mut users, grid.descending, |user| cell(user, column));
    let total = u64::try_from(users.len()).unwrap_or(u64::MAX);
    let (is_long, users) = paginate(users, (grid.page - 1).saturating_mul(grid.size), grid.size);
    let rows = LazyList::with_permits(users.map(|user| row(&user)), list.into_permits());
    Ok(reply::list_with_warnings(is_long, Table { page: grid.page, total, rows }, warnings))
}

fn cell(user: &ListedUser, column: &str) -> String {
    match column {
        "username" => user.entry.login.clone(),
        "useridresolver" => resolver_label(user.resolver.as_str()),
        "userid" => user.entry.user_id.to_string(),
        other => user.entry.attributes.get(other).cloned().unwrap_or_default(),
    }
}

fn row(user: &ListedUser) -> Row<[String; 8]> {
    Row { id: user.entry.login.clone(), cell: COLUMNS.map(|column| cell(user, column)) }
}

/// Formats `useridresolver.<class>.IdResolver.<name>` as `name (class)`.
fn resolver_label(spec: &str) -> String {
    let name = spec.rsplit('.').next().unwrap_or_default();
    let class = spec.split('.').nth(1).unwrap_or_default();
    format!("{name} ({class})")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resolvers_are_shown_with_their_class() {
        assert_eq!(resolver_label("useridresolver.LDAPIdResolver.IdResolver.corp"), "corp (LDAPIdResolver)");
    }
}
