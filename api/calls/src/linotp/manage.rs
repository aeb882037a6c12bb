//! `/manage`: endpoints used only by the web interface.

pub(crate) mod context;
pub(crate) mod tokens;
pub(crate) mod users;

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::endpoint_doc::{Number, OneOf, Param, Text, optional};
use tessera_api_http::params::Params;
use tessera_api_http::reply::LazyList;
use tessera_core::decision::Refusal;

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
