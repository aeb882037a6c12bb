//! `POST /admin/loadtokens`: imports token files.
//!
//! Tessera adds the parameters `strict` (default true: as in LinOTP, one bad row aborts the import), `dryrun`,
//! `owners`, `encoding` and `report=lines`, which streams one JSON object per batch instead of returning XML.

use tessera_api_http::error;
use tessera_api_ops::token_import::{
    ImportOptions, ImportReplyFormat, ParsedFile, ReadError, decode_file, options, parse_file,
    stream_progress, summarize,
};
use tessera_api_ops::undo::{OPERATION, join_operation};
use tessera_core::decide::rejected_request::RejectedRequest;
use tessera_core::import::format::Format;
use tessera_core::import::{ImportError, ImportProblem};
use tessera_node::{ImportJob, TaskError};

use crate::prelude::*;

#[derive(JsonSchema)]
#[expect(dead_code, reason = "only used for the schema")]
struct TokenImport {
    imported: u64,
    /// The `line` and `reason` of the first 1,000 rows that were not imported.
    failed: Vec<JsonObject>,
    /// The numbers of further `failed` and `skipped` rows, if there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    unlisted: Option<JsonObject>,
    ignored: Vec<String>,
    warnings: Vec<String>,
}

pub(crate) const LOADTOKENS: Doc = Doc::new(
    "Imports a token file.",
    &[
        value_with_required_detail::<String, TokenImport>(),
        Content::Other("text/xml"),
        Content::Other("application/x-ndjson"),
    ],
)
.notes(
    "File uploads get an XML reply. With `report=lines`, the reply is one JSON line per batch. If a retry \
     may succeed, the last line has a `stop_code`: `unavailable`, `outcome_unknown` or `busy`. \
     `ignored` names the columns and elements that were not read, and `warnings` lists assumptions. A file \
     without tokens gets `imported: 0` in LinOTP's formats. It is an error in other formats and with \
     `report=lines`.",
)
.with_params(&[&[
    required("file", File, "the token file to import"),
    required("type", OneOf(&Format::NAMES), "file format"),
    optional("realm", Text, "realm to import the tokens into"),
    optional("targetrealm", Text, "alias of `realm`"),
    optional("enable", Flag, "enable the tokens immediately (default: true)"),
    optional("strict", Flag, "import nothing if any row is invalid (default: true)"),
    optional(
        "nonstandard",
        Flag,
        "allow OTP lengths and time steps that `/admin/init` rejects (default: true for LinOTP's formats)",
    ),
    optional(
        "update",
        Flag,
        "replace the seed or OTP parameters of existing tokens; otherwise a row that differs fails",
    ),
    optional("reset_counter", Flag, "store the counters in the file even if that makes used OTPs valid again"),
    optional("dryrun", Flag, "only report what would change"),
    optional("report", OneOf(&["lines"]), "reply format"),
    optional(
        "owners",
        OneOf(&["as-written", "without-domain", "ignored"]),
        "whether owners are given as usernames or as `username@domain` (default: `as-written`)",
    ),
    optional("encoding", Text, "encoding of a file without a byte order mark (default: `utf-8`)"),
    optional("aladdin_hashlib", OneOf(&["auto", "sha1", "sha256"]), "hash function for `aladdin-xml`"),
    optional("pskc_type", OneOf(&["plain", "key", "password"]), "how the `pskc` file is encrypted"),
    optional("pskc_password", Secret, "password for the `pskc` file"),
    optional("pskc_preshared", Secret, "pre-shared key for the `pskc` file, in hex"),
    optional("pskc_checkserial", Text, "if present, verify the serial number checksums"),
    optional("startdate", Text, "start date for the counters in a `dat` file"),
    optional("user", Text, "owner of a `google-authenticator` file"),
    optional("tokentype", OneOf(&["hotp", "totp"]), "token type for `duo-csv` (default: inferred)"),
    optional("otplen", Number, "OTP length for `duo-csv` (default: 6)"),
    optional("delimiter", Text, "column delimiter of a CSV file; detected if omitted"),
    optional(
        "columns",
        Text,
        "maps or dismisses columns of a CSV file, such as `step=Takt,ignore=Batch`; if omitted, the surplus columns \
         of a file without a header are ignored",
    ),
    optional("transportkey", Secret, "ignored"),
], OPERATION])
.upload()
.differs_from_linotp(
    "Counters in the file are imported. A row with an impossible OTP length or time step fails. \
     YubiKeys whose public IDs start alike get distinct serial numbers. An existing token is left \
     unchanged if it has the same seed, gets another seed only with `update`, and is rejected if it is in a realm \
     outside your permissions. A full realm is error -311 with the line number, not 413.",
);

pub(crate) async fn loadtokens(mut call: Call) -> Result<Reply, Failure> {
    let Some(permit) = call.shared.acquire_import_permit().await else {
        return Ok(Reply::busy(tessera_node::Cause::Contention));
    };
    join_operation(&mut call)?;
    let (content, form) = take_uploaded_file(&mut call.params)?;
    let (options, text) = match read(&mut call.params, content, &form) {
        Ok(read) => read,
        Err(ReadError::Json(refusal)) => return Err(refusal.into()),
        Err(ReadError::Formatted(problem)) => {
            return reject_import(&call, &form, Refusal::Invalid(problem)).await;
        }
    };
    let (strict, dry_run) = (call.params.flag("strict")?.unwrap_or(true), call.params.is_set("dryrun"));
    let parsed_file = match parse_file(&call.shared.node, options, text).await {
        Ok(parsed_file) => parsed_file,
        Err(problem) => return reject_import(&call, &form, invalid_file(&problem)).await,
    };
    if let Some(problem) = &parsed_file.notes.why_empty {
        // No token gets an audit row, so the attempt is audited as rejected whatever the reply.
        let rejection = reject_import(&call, &form, Refusal::Invalid(problem.to_string().into())).await?;
        if !reports_empty_file(&parsed_file, problem, &form, strict) {
            return Ok(rejection);
        }
    }
    if strict && let Some(problem) = first_row_error(&call, &parsed_file.job, &parsed_file.failed).await? {
        return reject_import(&call, &form, problem).await;
    }
    if matches!(form, ImportReplyFormat::Lines) {
        return Ok(stream_progress(&call, parsed_file, dry_run, permit));
    }
    match summarize(&call, parsed_file, dry_run, permit).await {
        Ok(summary) => Ok(summary.reply(&form, dry_run)),
        Err(TaskError::Refused(refusal)) => reject_import(&call, &form, without_code(refusal)?).await,
        Err(TaskError::Run(problem)) => Ok(error::reply_for_run_error(&problem)),
    }
}

/// Returns true if a file without tokens gets the usual report instead of an error.
fn reports_empty_file(file: &ParsedFile, why: &ImportError, form: &ImportReplyFormat, strict: bool) -> bool {
    let has_rows = !(file.failed.is_empty() && file.skipped.is_empty());
    match form {
        ImportReplyFormat::Lines => {
            !strict && has_rows && !matches!(why.problem, ImportProblem::WrongFormat(_))
        }
        ImportReplyFormat::Xml(_) | ImportReplyFormat::Json => !strict || file.failed.is_empty(),
    }
}

/// Returns the error for the first row that cannot be imported.
async fn first_row_error(
    call: &Call,
    job: &ImportJob,
    failed: &[ImportError],
) -> Result<Option<Refusal>, Failure> {
    if let Some(problem) = failed.first() {
        return Ok(Some(invalid_file(problem)));
    }
    match call.shared.node.first_failure(job, &call.caller).await {
        Ok(found) => Ok(found.map(|problem| invalid_file(&problem))),
        Err(TaskError::Refused(refusal)) => without_code(refusal).map(Some),
        Err(TaskError::Run(problem)) => Err(problem.into()),
    }
}

fn invalid_file(problem: &impl ToString) -> Refusal {
    Refusal::Invalid(problem.to_string().into()).about("file")
}

/// Drops a refusal's error code. Policy denials are returned as errors, because LinOTP always sends them as JSON.
fn without_code(refusal: Refusal) -> Result<Refusal, Failure> {
    if let Refusal::NotAllowed(problem) = refusal {
        return Err(Refusal::Denied(problem).into());
    }
    Ok(refusal.reworded(refusal.to_string().into()))
}

/// Audits the rejection and renders it in the request's reply format.
async fn reject_import(call: &Call, form: &ImportReplyFormat, problem: Refusal) -> Result<Reply, Failure> {
    match call.run(RejectedRequest::new(problem.clone())).await {
        Err(Failure::Run(error)) => Ok(error::reply_for_run_error(&error)),
        Ok(_) | Err(Failure::Unaudited(_) | Failure::Refused { .. } | Failure::Status { .. }) => {
            Ok(form.failure(&problem))
        }
    }
}

/// Returns the file content and the reply format.
fn take_uploaded_file(params: &mut Params) -> Result<(Vec<u8>, ImportReplyFormat), Refusal> {
    let lines = params.text("report") == Some("lines");
    let (content, form) = match params.take_file("file") {
        Some((name, content)) => (content, ImportReplyFormat::Xml(name)),
        None => match params.take_secret("file") {
            Some(text) => (text.expose().as_bytes().to_vec(), ImportReplyFormat::Json),
            None => return Err(empty_file_error()),
        },
    };
    Ok((content, if lines { ImportReplyFormat::Lines } else { form }))
}

fn empty_file_error() -> Refusal {
    Refusal::Invalid("Error loading tokens. File or Type empty!".into())
}

fn read(
    params: &mut Params,
    content: Vec<u8>,
    form: &ImportReplyFormat,
) -> Result<(ImportOptions, SecretText), ReadError> {
    let kind = params.non_empty("type").ok_or_else(|| ReadError::Json(empty_file_error()))?.to_owned();
    let format = Format::named(&kind).ok_or_else(|| {
        let formats = Format::NAMES.join(", ");
        ReadError::Formatted(format!("Unknown file type: {kind}. Supported types: {formats}").into())
    })?;
    let mut options = options(params, format)?;
    options.options.allows_empty = format.is_from_linotp() || matches!(form, ImportReplyFormat::Lines);
    if content.is_empty() {
        return Err(match form {
            ImportReplyFormat::Xml(_) | ImportReplyFormat::Lines => {
                ReadError::Formatted(empty_file_error().to_string().into())
            }
            ImportReplyFormat::Json => ReadError::Json(empty_file_error()),
        });
    }
    Ok((options, decode_file(params, content)?))
}
