//! The options of all commands that read a CSV file.

use anyhow::anyhow;
use clap::Args;
use tessera_core::import::columns::ColumnMapping;
use tessera_core::import::table::TableOptions;

#[derive(Args, Clone, Debug)]
pub(super) struct TableArgs {
    /// Encoding of a file without a byte order mark, such as `windows-1252` (Windows ANSI) [default: utf-8]
    #[arg(long, value_name = "ENCODING", requires = "file")]
    pub(super) encoding: Option<String>,
    /// CSV: column delimiter [default: detected]
    #[arg(long, value_name = "CHARACTER", requires = "file", value_parser = parse_delimiter)]
    pub(super) delimiter: Option<u8>,
    /// CSV: read the column NAME as FIELD, or dismiss it with `ignore=NAME`; may be repeated
    ///
    /// A value in a column with an unknown header stops the import. `ignore=*` dismisses all such columns. A column
    /// without a header is called `column N`, counting from 1.
    #[arg(long, value_name = "FIELD=NAME", requires = "file", value_parser = parse_column)]
    pub(super) column: Vec<String>,
}

impl TableArgs {
    /// Returns the parameters of an upload. `columns` is sent even if it is empty, or the server would apply LinOTP's
    /// rules.
    pub(super) fn parameters(&self) -> Vec<(&'static str, String)> {
        let mut all = vec![("columns", self.column.join(","))];
        all.extend(self.encoding.clone().map(|encoding| ("encoding", encoding)));
        all.extend(self.delimiter.map(|delimiter| ("delimiter", char::from(delimiter).to_string())));
        all
    }

    pub(super) fn options(&self) -> anyhow::Result<TableOptions> {
        let columns = self.column.join(",").parse().map_err(|problem: &str| anyhow!(problem))?;
        Ok(TableOptions { delimiter: self.delimiter, columns, ..TableOptions::default() })
    }
}

fn parse_delimiter(text: &str) -> Result<u8, &'static str> {
    if let [byte] = text.as_bytes() { Ok(*byte) } else { Err("expected a single ASCII character") }
}

fn parse_column(text: &str) -> Result<String, &'static str> {
    // Commas separate the entries of a mapping, and punctuation in a name does not count.
    let entry = text.replace(',', " ");
    entry.parse::<ColumnMapping>().map(|_| entry)
}
