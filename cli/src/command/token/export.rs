//! `tessera token export`: export the token inventory as CSV (RFC 4180). Seeds and PINs never leave the server.

use std::fs::File;
use std::io::Write;

use tessera_client::{ShowRequest, TokenRow};
use tessera_core::text::csv::escape_formulas;

use crate::command::prelude::*;
use crate::command::{realm, token_search};

/// The columns have the names of the fields in `--json`.
const HEADER: [&str; 16] = [
    "serial",
    "type",
    "owner",
    "user_id",
    "resolver",
    "realms",
    "active",
    "digits",
    "fail_count",
    "fail_count_max",
    "next_counter",
    "created_at",
    "last_success_at",
    "last_match_at",
    "info",
    "description",
];

/// The number of tokens between two reports of progress.
const PROGRESS_STEP: usize = 5000;

#[derive(Args, Debug)]
pub(crate) struct Export {
    /// Output file; must not exist [default: standard output]
    #[arg(long, short, value_name = "FILE", value_parser = output::file())]
    output: Option<PathBuf>,
    /// Filter by realm
    #[arg(long, value_name = "REALM")]
    realm: Option<String>,
    /// Filter by owner
    #[arg(long, value_name = "LOGIN")]
    owner: Option<String>,
    /// Filter by serial number; `*` is a wildcard
    #[arg(long, value_name = "PATTERN")]
    serial: Option<String>,
    /// Owner attributes to add as columns, such as email,phone
    #[arg(long, value_name = "FIELDS", value_delimiter = ',')]
    user_fields: Vec<String>,
}

impl Export {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let file = match &self.output {
            Some(path) => {
                Some(File::create_new(path).with_context(|| format!("cannot create {}", path.display()))?)
            }
            None => None,
        };
        // The state comes last, so that a script finds the other columns where it expects them.
        let head = HEADER.into_iter().chain(self.user_fields.iter().map(String::as_str)).chain(["state"]);
        // The server builds one long list at a time, so a pager or a slow pipe must not hold up this one.
        let (mut text, mut count) = (line(head), 0_usize);
        let request = ShowRequest {
            serial: self.serial,
            user: self.owner,
            realm: self.realm,
            user_fields: self.user_fields,
            with_state: true,
            ..ShowRequest::default()
        };
        token_search::for_each(client, &request, |token| {
            let owner_cells = request.user_fields.iter().map(|field| attribute(&token, field));
            let state = token.state.clone().unwrap_or_default();
            text.push_str(&line(cells(&token).into_iter().chain(owner_cells).chain([state])));
            count += 1;
            if file.is_some() && count.is_multiple_of(PROGRESS_STEP) {
                output::print_progress(&format!("{count} tokens"));
            }
        })
        .await?;
        match file {
            Some(mut file) => {
                output::print_progress("");
                file.write_all(text.as_bytes()).context("cannot write the file")?;
            }
            None => output::print_raw(text.as_bytes()),
        }
        match &request.realm {
            // CSV is read by programs, so treat it like JSON: warn about a missing realm instead of failing.
            Some(name) if count == 0 => realm::ensure_exists(client, Format::Json, name).await,
            _ => Ok(()),
        }
    }
}

/// Returns an attribute of the token's owner. `username` and `description` come from dedicated `TokenRow` fields.
fn attribute(token: &TokenRow, field: &str) -> String {
    match field {
        "username" => token.login.clone(),
        "description" => token.user_description.clone(),
        _ => token.extra.get(&format!("User.{field}")).map(output::to_plain_text).unwrap_or_default(),
    }
}

fn cells(token: &TokenRow) -> [String; 16] {
    let fields = json!(token);
    HEADER.map(|name| match name {
        "realms" => token.realms.join(" "),
        "info" => token.info.as_str().map_or_else(|| token.info.to_string(), compact_json),
        _ => fields.get(name).map(output::to_plain_text).unwrap_or_default(),
    })
}

/// Reformats JSON onto one line. Other text is returned unchanged.
fn compact_json(text: &str) -> String {
    match serde_json::from_str::<Value>(text) {
        Ok(value) => value.to_string(),
        Err(_) => text.to_owned(),
    }
}

/// Formats a CSV line, quoting cells where necessary and escaping spreadsheet formulas.
pub(super) fn line(cells: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let quoted = cells.into_iter().map(|cell| escape_formulas(cell.as_ref())).map(|cell| {
        if cell.contains(['"', ',', '\n', '\r']) {
            format!("\"{}\"", cell.replace('"', "\"\""))
        } else {
            cell
        }
    });
    quoted.collect::<Vec<_>>().join(",") + "\r\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Follows the quoting rules in RFC 4180 section 2.
    #[test]
    fn cells_are_quoted_only_when_needed() {
        let cells = ["a", "b c", "d,e", "f\"g", "h\ni", ""];
        assert_eq!(line(cells), "a,b c,\"d,e\",\"f\"\"g\",\"h\ni\",\r\n");
        let cells = ["=1+1", "-1", "+49 170 1"];
        assert_eq!(line(cells), "'=1+1,-1,+49 170 1\r\n");
    }

    #[test]
    fn token_info_is_on_one_line() {
        let token = TokenRow {
            serial: "A".to_owned(),
            info: Value::String("{\n\"hashlib\": \"sha1\"\n}".to_owned()),
            ..TokenRow::default()
        };
        assert_eq!(cells(&token)[14], "{\"hashlib\":\"sha1\"}");
        assert_eq!(cells(&token).len(), HEADER.len());
    }
}
