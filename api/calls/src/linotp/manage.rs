//! `/manage`: endpoints used only by the web interface.

use std::collections::{BTreeMap, BTreeSet};

use tessera_api_http::reply::{LazyList, PRODUCT, escape};
use tessera_api_ops::user_paging::{paginate, sort};
use tessera_core::decide::admins::own_permissions::AdminContext;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::tokens::show::{ShowTokens, TokenRow};
use tessera_core::decide::users::userlist::{ListedUser, UserList, UserListing};
use tessera_core::decision::facts::SearchTerm;

use super::admin::show::text_fields;
use super::token_rows::list_tokens;
use crate::prelude::*;

const DEFAULT_PAGE_SIZE: u64 = 20;

/// A page of a table.
#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
struct Table<C> {
    /// The page number, starting at 1.
    page: u64,
    /// The total number of rows.
    total: u64,
    rows: LazyList<Row<C>>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
struct Row<C> {
    id: String,
    cell: C,
}

/// Paging, sorting and search options for a table.
struct GridQuery {
    /// The page number, starting at 1.
    page: u64,
    /// Rows per page.
    size: u64,
    sort_by: Option<String>,
    descending: bool,
    query: Option<String>,
    field: Option<String>,
}

const GRID_PARAMS: &[Param] = &[
    optional("page", Number, "page number, starting at 1"),
    optional("rp", Number, "rows per page (default: 20)"),
    optional("sortname", Text, "column to sort by"),
    optional("sortorder", OneOf(&["asc", "desc"]), "sort direction"),
    optional("query", Text, "search pattern; `*` is a wildcard"),
    optional("qtype", Text, "field to search"),
];

impl GridQuery {
    fn read(params: &Params) -> Result<Self, Refusal> {
        Ok(Self {
            page: params.number("page")?.unwrap_or(1).max(1),
            size: params.number("rp")?.filter(|size| *size > 0).unwrap_or(DEFAULT_PAGE_SIZE),
            sort_by: params.get_owned("sortname"),
            descending: params.equals("sortorder", "desc"),
            query: params.get_owned("query"),
            field: params.get_owned("qtype"),
        })
    }
}

pub(super) const COPYRIGHT: &str = "Copyright the authors of Tessera, Apache License 2.0";

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "AdminContext")]
struct Context {
    version: &'static str,
    copyright: &'static str,
    user: Members<String>,
    permissions: Permissions,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "AdminPermissions")]
struct Permissions {
    in_realm: BTreeMap<String, BTreeSet<String>>,
    any_realm: BTreeSet<String>,
    global: BTreeSet<String>,
}

pub(crate) const CONTEXT: Doc =
    Doc::new("Returns your identity and permissions.", &[value_with_detail::<bool, Context>()]);

pub(crate) async fn context(call: Call) -> Result<Reply, Failure> {
    let view = call.run(AdminContext).await?;
    let mut user: Vec<(String, String)> = view.attributes.into_iter().collect();
    user.push(("realm".to_owned(), view.realm));
    user.push(("resolver".to_owned(), view.resolver));
    let context = Context {
        version: PRODUCT,
        copyright: COPYRIGHT,
        user: Members(user),
        permissions: Permissions {
            in_realm: view.by_realm.into_iter().map(|(realm, rights)| (realm.to_string(), rights)).collect(),
            any_realm: view.permissions_in_all_realms,
            global: view.global_permissions,
        },
    };
    Ok(reply::success(true, 1, Some(context)))
}

/// The columns of the table, in order.
type Cells =
    (String, bool, String, Vec<String>, &'static str, u32, String, u32, u32, u32, u32, String, String);

pub(crate) const TOKEN_VIEW: Doc =
    Doc::new("Lists tokens in table format.", &[value::<Table<Vec<AnyJson>>>()])
        .notes("`qtype` can be `loginname`, `realm` or `all`.")
        .with_params(&[GRID_PARAMS])
        .listing();

/// `qtype` selects the field to search: `loginname`, `realm` or `all`.
pub(crate) async fn token_view(call: Call) -> Result<Reply, Failure> {
    let grid = GridQuery::read(&call.params)?;
    let mut show = ShowTokens {
        sort_by: grid.sort_by.or_else(|| Some("TokenSerialnumber".to_owned())),
        descending: grid.descending,
        page: Some(grid.page.to_string()),
        page_size: Some(grid.size.to_string()),
        // The grid reloads the current page after a deletion, even if that page is now past the end.
        allow_page_past_end: true,
        ..ShowTokens::default()
    };
    match grid.field.as_deref() {
        Some("all") => show.filter = grid.query,
        Some("realm") => show.view_realm = grid.query,
        _ => {
            let (user, realm) = (grid.query.unwrap_or_default(), Some("*".to_owned()));
            show.user = UserParams { user, realm, ..UserParams::default() };
        }
    }
    let found = list_tokens(&call, show).await?;
    let should_stream = found.rows.should_stream;
    let rows = found.rows.map_lazily(|token| Row { id: token.serial.to_string(), cell: cells(token) });
    Ok(reply::list(should_stream, Table { page: found.page, total: found.tokens, rows }, found.warnings))
}

fn cells(token: TokenRow) -> Cells {
    let (user_id, resolver) = match &token.owner {
        Some(owner) => (owner.user_id.to_string(), owner.resolver.resolver().to_string()),
        None => Default::default(),
    };
    (
        token.serial.to_string(),
        token.active,
        token.user.username,
        token.realms.iter().map(ToString::to_string).collect(),
        token.token_type,
        token.fail_count,
        token.description,
        token.fail_count_max,
        token.digits,
        token.count_window,
        token.sync_window,
        user_id,
        resolver,
    )
}

pub(crate) const TOKEN_INFO: Doc =
    Doc::new("Shows a token as HTML.", &[Content::Other("text/html")]).with_params(&[ONE_SERIAL]);

/// Renders a table with one row per token field.
pub(crate) async fn token_info(call: Call) -> Result<Reply, Failure> {
    let serial = call.params.required("serial")?.to_owned();
    // A pattern may match many tokens, so fetch only the first.
    let (page, page_size) = (Some("1".to_owned()), Some("1".to_owned()));
    let found =
        call.run(ShowTokens { serial: Some(serial), page, page_size, ..ShowTokens::default() }).await?;
    // Pages and scripts find the cells by this class.
    const CELL_START_TAG: &str = "<td class=tokeninfoOuterTable>";
    let mut html = "<table class=tokeninfoOuterTable>".to_owned();
    for (name, value) in found.rows.into_iter().flat_map(text_fields) {
        for part in
            ["<tr>", CELL_START_TAG, &escape(&name), "</td>", CELL_START_TAG, &escape(&value), "</td></tr>"]
        {
            html.push_str(part);
        }
    }
    html.push_str("</table>");
    Ok(Reply::html(html))
}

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
    Ok(reply::list(is_long, Table { page: grid.page, total, rows }, warnings))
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
