//! The parameters that describe an uploaded CSV file.

use std::collections::BTreeMap;

use serde_json::Value;
use tessera_api_http::params::{Params, invalid_param};
use tessera_core::decision::Refusal;
use tessera_core::import::table::TableOptions;

pub fn table_options(params: &Params) -> Result<TableOptions, Refusal> {
    let columns = params.text("columns").unwrap_or_default().parse();
    Ok(TableOptions {
        delimiter: character(params, "delimiter")?,
        columns: columns.map_err(|problem| invalid_param("columns", problem))?,
        // Tessera's own clients always send this parameter, which LinOTP does not have.
        is_linotp: !params.has("columns"),
        ..TableOptions::default()
    })
}

/// Also reads the parameters that LinOTP has for user lists.
pub fn user_table_options(params: &Params) -> Result<TableOptions, Refusal> {
    let mut options = table_options(params)?;
    if let Some(mapping) = params.non_empty("column_mapping") {
        let expected = "expected a JSON object such as {\"username\": 0, \"userid\": 1}";
        options
            .columns
            .add_positions(positions(mapping).ok_or_else(|| invalid_param("column_mapping", expected))?);
    }
    Ok(TableOptions {
        quote: character(params, "quotechar")?,
        has_header: params.is_set("skip_header"),
        ..options
    })
}

fn character(params: &Params, name: &str) -> Result<Option<u8>, Refusal> {
    match params.text(name).unwrap_or_default().as_bytes() {
        [] => Ok(None),
        [byte] if !b"\r\n".contains(byte) => Ok(Some(*byte)),
        _ => Err(invalid_param(name, "expected a single ASCII character")),
    }
}

/// Accepts columns as numbers or as numeric strings, which LinOTP's web interface sends.
fn positions(text: &str) -> Option<BTreeMap<String, usize>> {
    let mapping: BTreeMap<String, Value> = serde_json::from_str(text).ok()?;
    let column = |value: &Value| match value.as_str() {
        Some(text) => text.trim().parse().ok(),
        None => value.as_u64().and_then(|column| usize::try_from(column).ok()),
    };
    mapping.into_iter().map(|(field, value)| Some((field, column(&value)?))).collect()
}
