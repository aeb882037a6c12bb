//! Streamed list replies. They are written on a single line, omit `versionNumber` and add fields to `result`.

use std::io;

use serde::Serialize;
use tessera_core::decide::tokens::show::ROWS_MAX;
use tessera_core::decision::{ErrorKind, Refusal};
use tessera_node::ListPermits;

use super::{API_VERSION, ApiError, JSON, PRODUCT, Reply, ReplyOutcome};
use crate::params::Params;
use crate::reply;

/// Records per page when only `page` is given.
const DEFAULT_PAGE_SIZE: usize = 16;
/// The error code for a non-numeric `page`.
const INVALID_PAGE_ERROR_CODE: i32 = 9876;

/// The requested page of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Page {
    /// Return all records. The page size parameter `rp` is ignored unless `page` is also given.
    All,
    /// A single page, identified by its zero-based number.
    Single {
        number: usize,
        /// Records per page.
        size: usize,
    },
    /// `page` was not a number.
    Invalid,
}

impl Page {
    /// Reads `page` and `rp`.
    ///
    /// # Errors
    /// If `rp` is not a number.
    pub fn read(params: &Params) -> Result<Self, Refusal> {
        let size = params.number("rp")?;
        let Some(page) = params.non_empty("page") else { return Ok(Self::All) };
        Ok(match page.trim().parse() {
            Ok(number) => Self::Single { number, size: size.unwrap_or(DEFAULT_PAGE_SIZE) },
            Err(_) => Self::Invalid,
        })
    }

    /// Like [`Self::read`], but selects the first page if `rp` (rows per page) is given without `page`.
    ///
    /// # Errors
    /// If `rp` is not a number.
    pub fn read_or_first_page(params: &Params) -> Result<Self, Refusal> {
        match (Self::read(params)?, params.number("rp")?) {
            (Self::All, Some(size)) if size > 0 => Ok(Self::Single { number: 0, size }),
            (page, _) => Ok(page),
        }
    }

    /// Renders this page of results as a single line of JSON, holding the permits until the reply is sent. The
    /// `queried` field counts the rows up to the end of the page.
    pub fn render<R, T>(
        self,
        rows: Vec<R>,
        convert: fn(&R) -> T,
        permits: ListPermits,
        warnings: Vec<String>,
    ) -> Reply
    where
        R: Send + 'static,
        T: Serialize + 'static,
    {
        let (skip, take, number) = match self {
            Self::All => (0, rows.len(), None),
            Self::Single { number, size } => (number.saturating_mul(size), size, Some(number)),
            Self::Invalid => return invalid_page_reply(),
        };
        let queried = skip.saturating_add(take).min(rows.len());
        let page = rows.into_iter().skip(skip).take(take);
        Reply::from_writer(JSON, page.len() > ROWS_MAX, move |out| {
            write_rows(
                out,
                permits.hold_while_iterating(page).map(|row| Ok(convert(&row?))),
                queried,
                number,
            )?;
            out.write_all(b"}")?;
            if let Some(detail) = reply::Warnings::new(warnings) {
                write!(out, ", \"detail\": {}", serde_json::to_string(&detail)?)?;
            }
            write!(out, ", \"version\": \"{PRODUCT}\", \"id\": 1}}")
        })
    }
}

fn invalid_page_reply() -> Reply {
    let code = INVALID_PAGE_ERROR_CODE;
    let message = format!("ERR{code}: parameter 'page' is not a number");
    let error =
        ApiError { code, parameter: Some("page".to_owned()), ..ApiError::new(ErrorKind::Invalid, message) };
    let body = format!(
        "{{\"jsonrpc\": \"{API_VERSION}\", \"result\": {{\"status\": false, \"error\": {}}}, \
         \"version\": \"{PRODUCT}\", \"id\": 1}}",
        String::from_utf8_lossy(&reply::to_single_line_json(&error))
    );
    Reply::new(JSON, body).outcome(ReplyOutcome::Refused).with_error(error)
}

/// Streams a reply that contains a list followed by a `detail` field. The reply includes `page` if the request
/// specified one.
pub fn list_with_detail<T, D>(
    count: usize,
    rows: impl Iterator<Item = io::Result<T>> + Send + 'static,
    page: Option<usize>,
    detail: D,
) -> Reply
where
    T: Serialize,
    D: Serialize + Send + 'static,
{
    Reply::from_writer(JSON, count > ROWS_MAX, move |out| {
        write_rows(out, rows, count, page)?;
        write!(out, "}}, \"version\": \"{PRODUCT}\", \"id\": 1, \"detail\": ")?;
        out.write_all(&reply::json::to_single_line_json(&detail))?;
        out.write_all(b"}")
    })
}

/// Writes the envelope up to the end of `result`.
fn write_rows<T: Serialize>(
    out: &mut dyn io::Write,
    rows: impl Iterator<Item = io::Result<T>>,
    queried: usize,
    page: Option<usize>,
) -> io::Result<()> {
    write!(out, "{{\"jsonrpc\": \"{API_VERSION}\", \"result\": {{\"status\": true, \"value\": [ ")?;
    for (count, row) in rows.enumerate() {
        out.write_all(if count > 0 { b", " } else { b"" })?;
        out.write_all(&reply::json::to_single_line_json(&row?))?;
    }
    write!(out, " ], \"queried\" : {queried} ")?;
    match page {
        Some(page) => write!(out, ", \"page\": {page}"),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::params::{BodyKind, decode};

    fn page(query: &str) -> Result<Page, Refusal> {
        Page::read(&decode(Some(query), BodyKind::None, b"").unwrap())
    }

    fn render<T: Clone + Serialize + Send + 'static>(page: Page, rows: Vec<T>) -> Reply {
        page.render(rows, T::clone, ListPermits::default(), Vec::new())
    }

    fn body(reply: &Reply) -> (String, Value) {
        (String::from_utf8(reply.body.to_vec()).unwrap(), serde_json::from_slice(&reply.body).unwrap())
    }

    #[test]
    fn all_rows_are_sent_if_no_page_is_requested() {
        assert_eq!(page("rp=2"), Ok(Page::All));
        let parse_page =
            |query: &str| Page::read_or_first_page(&decode(Some(query), BodyKind::None, b"").unwrap());
        assert_eq!(
            (parse_page("rp=2"), parse_page("rp=0")),
            (Ok(Page::Single { number: 0, size: 2 }), Ok(Page::All))
        );
        let (text, _) = body(&render(Page::All, vec![json!({"a": 1, "b": "x"}), json!({"a": 2})]));
        assert_eq!(
            text,
            concat!(
                "{\"jsonrpc\": \"2.0802\", \"result\": {\"status\": true, \"value\": [ {\"a\": 1, \"b\": \"x\"}, \
             {\"a\": 2} ], \"queried\" : 2 }, \"version\": \"LinOTP 4.0.0 (Tessera ",
                env!("CARGO_PKG_VERSION"),
                ")\", \"id\": 1}"
            )
        );
    }

    #[test]
    fn pages_are_zero_based_and_default_to_16_rows() {
        let rows: Vec<u32> = (0..40).collect();
        let (text, value) = body(&render(page("page=1").unwrap(), rows.clone()));
        assert_eq!(value["result"]["value"], json!((16..32).collect::<Vec<u32>>()));
        assert_eq!(value["result"]["queried"], 32);
        assert!(text.contains("\"queried\" : 32 , \"page\": 1}"));
        let (_, value) = body(&render(page("page=2&rp=15").unwrap(), rows));
        assert_eq!(value["result"]["value"], json!((30..40).collect::<Vec<u32>>()));
        assert_eq!((&value["result"]["queried"], &value["result"]["page"]), (&json!(40), &json!(2)));
    }

    #[test]
    fn invalid_paging_is_an_error() {
        let (text, value) = body(&render(page("page=x").unwrap(), vec![1]));
        assert_eq!(value["result"]["error"]["code"], 9876);
        assert!(!text.contains('\n'));
        assert!(page("page=1&rp=x").is_err());
    }
}
