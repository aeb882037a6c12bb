//! `/tools`: importing and moving users, and changing one's own password.

use std::collections::BTreeMap;
use std::fmt::Display;

use tessera_api_ops::table_params::user_table_options;
use tessera_api_ops::user_import::read_users;
use tessera_core::decide::admins::own_password::ChangeOwnPassword;
use tessera_core::decide::users::resolver::{ImportUsers, MigrateResolver, MigrationSummary};
use tessera_core::import::managed_users::{ManagedUser, ParsedUsers, UserDiff, UserFileFormat, parse};
use tessera_core::text::charset::decode_text;
use tessera_core::user::ResolverName;
use tessera_node::has_password;

use super::system::resolver::ResolverSummary;
use crate::prelude::*;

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
    /// The columns that have values but were dismissed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    ignored_columns: Vec<String>,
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
            optional("encoding", Text, "encoding of a file without a byte order mark (default: `utf-8`)"),
            optional(
                "passwords_in_plaintext",
                Flag,
                "whether the passwords are plaintext rather than hashes",
            ),
            optional("skip_header", Flag, "csv: the first line is a header"),
            optional("delimiter", Text, "csv: column delimiter; detected if omitted"),
            optional("quotechar", Text, "csv: quote character (default: double quote)"),
            optional("column_mapping", Text, "csv: JSON object that maps fields to zero-based columns; other columns are not read"),
            optional(
                "columns",
                Text,
                "csv: maps or dismisses columns, such as `userid=Badge,ignore=Room`; if sent, even empty, a file \
                 without a header needs all eight columns",
            ),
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
    let (dry_run, file_bytes) = (call.params.is_set("dryrun"), content.len());
    let ParsedUsers { users, ignored_columns } =
        read_users(&call, &resolver, dry_run, file_bytes, || parse_file(&call.params, content)).await?;
    let first = users.iter().take(if dry_run { PREVIEW_USERS } else { 0 }).map(preview).collect();
    let ignores_case = call.params.flag("ignore_case")?;
    let differences = call.run(ImportUsers { resolver, users: users.into(), ignores_case, dry_run }).await?;
    let UserDiff { created, updated, modified, deleted } = differences;
    Ok(reply::value(ImportResponse { created, updated, modified, deleted, first, ignored_columns }))
}

fn parse_file(params: &Params, content: Vec<u8>) -> Result<(ParsedUsers, UserFileFormat), Refusal> {
    let to_refusal = |problem: &dyn Display| Refusal::Invalid(problem.to_string().into()).about("file");
    let form = file_format(params)?;
    let text = decode_text(content, params.text("encoding").unwrap_or_default())
        .map_err(|problem| to_refusal(&problem))?;
    Ok((parse(&text, &form).map_err(|problem| to_refusal(&problem))?, form))
}

/// Returns a user's attributes, with a `has_password` flag in place of the password.
fn preview(user: &ManagedUser) -> BTreeMap<String, String> {
    let mut attributes = user.attributes();
    attributes.insert("has_password".to_owned(), has_password(user).to_string());
    attributes
}

fn file_format(params: &Params) -> Result<UserFileFormat, Refusal> {
    match params.non_empty("format").unwrap_or("csv") {
        "passwd" | "password" => Ok(UserFileFormat::Passwd),
        "csv" => user_table_options(params).map(UserFileFormat::Csv),
        _ => Err(invalid_param("format", "expected csv or passwd")),
    }
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ResolverMigration")]
struct MigrationResponse {
    src: ResolverSummary,
    target: ResolverSummary,
    value: bool,
    message: String,
    /// The users whose tokens stayed in the source, because the target has no unique user with their name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unmatched_users: Vec<String>,
}

pub(crate) const MIGRATE_RESOLVER: Doc = Doc::new(
    "Moves token assignments from one resolver to another, matching users by username.",
    &[value::<MigrationResponse>()],
)
.with_params(&[&[required("from", Text, "source resolver"), required("to", Text, "target resolver")]])
.listing()
.notes(
    "Waits for long token listings, and returns 503 if one does not finish within 8 seconds. The \
     same applies when you change a resolver's ID attribute.",
);

pub(crate) async fn migrate_resolver(call: Call) -> Result<Reply, Failure> {
    let request = MigrateResolver { from: call.params.get_owned("from"), to: call.params.get_owned("to") };
    let MigrationSummary { from, to, tokens, total, unmatched_users } = call.run(request).await?;
    let message = format!("{tokens} tokens of {total} migrated");
    Ok(reply::value(MigrationResponse {
        src: from.into(),
        target: to.into(),
        value: true,
        message,
        unmatched_users,
    }))
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "PasswordChangeDetail")]
struct ReplyDetail {
    detail: &'static str,
}

pub(crate) const SET_PASSWORD: Doc = Doc::new(
    "Changes your own password (local administrators only).",
    &[value_with_detail::<bool, ReplyDetail>()],
)
.notes("This ends your sessions.")
.with_params(&[&[
    required("old_password", Secret, "current password"),
    required("new_password", Secret, "new password, at least 8 characters"),
]])
.differs_from_linotp("Requires only the old password, and no permission.");

pub(crate) async fn set_password(mut call: Call) -> Result<Reply, Failure> {
    let (old, new) = (call.params.take_secret("old_password"), call.params.take_secret("new_password"));
    call.run(ChangeOwnPassword { old_password: old, new }).await?;
    Ok(reply::success(true, 1, Some(ReplyDetail { detail: "password changed" })))
}
