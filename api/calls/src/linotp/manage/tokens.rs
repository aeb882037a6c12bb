//! `ANY /manage/tokenview_flexi` and `ANY /manage/tokeninfo`: the token table and token details.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{AnyJson, Content, Doc, ONE_SERIAL, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply, escape};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::tokens::show::{ShowTokens, TokenRow};

use super::{GRID_PARAMS, GridQuery, Row, Table};
use crate::linotp::admin::show::text_fields;
use crate::linotp::token_rows::list_tokens;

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
    Ok(reply::list_with_warnings(
        should_stream,
        Table { page: found.page, total: found.tokens, rows },
        found.warnings,
    ))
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
