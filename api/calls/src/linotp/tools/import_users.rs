//! `POST /tools/import_users`: imports users from a file into a managed resolver.

use std::collections::BTreeMap;
use std::fmt::Display;

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, File, Flag, OneOf, Text, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::params::{Params, invalid_param};
use tessera_api_http::reply::{self, Reply};
use tessera_api_http::settings::BODY_BYTES_MAX;
use tessera_core::decide::users::resolver::ImportUsers;
use tessera_core::decision::Refusal;
use tessera_core::import::managed_users::{
    ManagedUser, ParsedUsers, UserDiff, UserFileFormat, parse, serialize_users,
};
use tessera_core::text::charset::decode_text;
use tessera_core::user::ResolverName;
use tessera_node::{check_passwords, has_password, run_blocking};

/// The imported users, keyed by ID. Despite its name, `updated` lists the unchanged users.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "UserImport")]
struct ImportResponse {
    created: BTreeMap<String, String>,
    updated: BTreeMap<String, String>,
    modified: BTreeMap<String, String>,
    deleted: BTreeMap<String, String>,
    /// In a dry run, the first few users as parsed from the file.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    first: Vec<BTreeMap<String, String>>,
    /// The columns that were not imported because their headers are unknown.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    ignored_columns: Vec<String>,
    /// The fields that were read in the default order because the skipped header is unknown.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    read_by_position: Vec<String>,
}

const PREVIEW_USERS: usize = 5;

pub(crate) const IMPORT_USERS: Doc =
    Doc::new("Replaces a managed resolver's users with those in a file.", &[value::<ImportResponse>()])
        .with_params(&[&[
            required("file", File, "the user file to import"),
            required("resolver", Text, "resolver name; created if it does not exist"),
            optional("format", OneOf(&["csv", "passwd", "password"]), "file format (default: `csv`)"),
            optional("dryrun", Flag, "only report what would change"),
            optional(
                "ignore_case",
                Flag,
                "whether logins match in any case and with any accents (default: unchanged, or false for a new resolver)",
            ),
            optional("encoding", Text, "encoding of a non-Unicode file, such as `windows-1252`"),
            optional(
                "passwords_in_plaintext",
                Flag,
                "whether the passwords are plaintext rather than hashes",
            ),
            optional("skip_header", Flag, "csv: the first line is a header"),
            optional("delimiter", Text, "csv: column delimiter; detected if omitted"),
            optional("quotechar", Text, "csv: quote character (default: double quote)"),
            optional("column_mapping", Text, "csv: JSON object that maps fields to zero-based columns"),
        ]])
        .upload();

pub(crate) async fn import_users(mut call: Call) -> Result<Reply, Failure> {
    let content = match call.params.take_file("file") {
        Some((_, content)) => content,
        None => match call.params.take_secret("file") {
            Some(text) => text.expose().as_bytes().to_vec(),
            None => return Err(Refusal::MissingParameter("file").into()),
        },
    };
    let resolver = call.params.non_empty("resolver").ok_or(Refusal::MissingParameter("resolver"))?;
    let resolver = ResolverName::from(resolver);
    // Parsing needs many times the file size in memory, so large files count towards the limit on concurrent imports.
    let import_permit = if content.len() > BODY_BYTES_MAX {
        let Some(permit) = call.shared.acquire_import_permit().await else {
            return Ok(Reply::busy(tessera_node::Cause::Contention));
        };
        Some(permit)
    } else {
        None
    };
    let is_plain = call.params.is_set("passwords_in_plaintext");
    let ParsedUsers { mut users, ignored_columns, read_by_position } =
        run_blocking(|| read_uploaded_users(&call.params, content, is_plain))?;
    drop(import_permit);
    let dry_run = call.params.is_set("dryrun");
    if is_plain {
        let hash_result = call.shared.node.hash_passwords(&resolver, users, dry_run).await;
        users = hash_result.map_err(|problem| Refusal::Invalid(problem.to_string()))?;
    }
    let first = users.iter().take(if dry_run { PREVIEW_USERS } else { 0 }).map(preview).collect();
    let ignores_case = call.params.flag("ignore_case")?;
    let differences = call.run(ImportUsers { resolver, users: users.into(), ignores_case, dry_run }).await?;
    let UserDiff { created, updated, modified, deleted } = differences;
    Ok(reply::value(ImportResponse {
        created,
        updated,
        modified,
        deleted,
        first,
        ignored_columns,
        read_by_position,
    }))
}

/// Parses the users and checks that they fit within the storage limit.
fn read_uploaded_users(params: &Params, content: Vec<u8>, is_plain: bool) -> Result<ParsedUsers, Refusal> {
    let to_refusal = |problem: &dyn Display| Refusal::Invalid(problem.to_string()).about("file");
    let form = file_format(params)?;
    let text = decode_text(content, params.text("encoding").unwrap_or_default())
        .map_err(|problem| to_refusal(&problem))?;
    let file = parse(&text, &form).map_err(|problem| to_refusal(&problem))?;
    if is_plain || matches!(form, UserFileFormat::Csv { .. }) {
        check_passwords(&file.users, is_plain).map_err(|problem| to_refusal(&problem))?;
    } else {
        serialize_users(&file.users).map_err(|problem| to_refusal(&problem))?;
    }
    Ok(file)
}

/// Returns a user's attributes, with a `has_password` flag in place of the password.
fn preview(user: &ManagedUser) -> BTreeMap<String, String> {
    let mut attributes = user.attributes();
    attributes.insert("has_password".to_owned(), has_password(user).to_string());
    attributes
}

fn file_format(params: &Params) -> Result<UserFileFormat, Refusal> {
    match params.non_empty("format").unwrap_or("csv") {
        "passwd" | "password" => return Ok(UserFileFormat::Passwd),
        "csv" => {}
        _ => return Err(invalid_param("format", "expected csv or passwd")),
    }
    let mut format = UserFileFormat::default();
    if let UserFileFormat::Csv { delimiter, quote, skip_header, columns } = &mut format {
        *delimiter = char_param(params, "delimiter")?;
        *quote = char_param(params, "quotechar")?.unwrap_or(*quote);
        *skip_header = params.is_set("skip_header");
        if let Some(mapping) = params.non_empty("column_mapping") {
            *columns = Some(parse_column_mapping(mapping)?);
        }
    }
    Ok(format)
}

fn char_param(params: &Params, name: &str) -> Result<Option<char>, Refusal> {
    let Some(text) = params.text(name).filter(|text| !text.is_empty()) else { return Ok(None) };
    let mut characters = text.chars();
    match (characters.next(), characters.next()) {
        (Some(character), None) => Ok(Some(character)),
        _ => Err(invalid_param(name, "expected a single character")),
    }
}

/// Accepts columns as numbers or as numeric strings, which LinOTP's web interface sends.
fn parse_column_mapping(text: &str) -> Result<BTreeMap<String, usize>, Refusal> {
    let bad_mapping =
        || invalid_param("column_mapping", "expected a JSON object such as {\"username\": 0, \"userid\": 1}");
    let mapping: BTreeMap<String, Value> = serde_json::from_str(text).map_err(|_| bad_mapping())?;
    let column = |value: &Value| match value.as_str() {
        Some(text) => text.trim().parse().ok(),
        None => value.as_u64().and_then(|column| usize::try_from(column).ok()),
    };
    mapping.into_iter().map(|(field, value)| Ok((field, column(&value).ok_or_else(bad_mapping)?))).collect()
}
