//! `POST /admin/loadtokens`: imports token files.
//!
//! Parameters of our own: `strict` (default true: as in LinOTP, nothing is imported if any row cannot be), `dryrun`, `owners`,
//! `encoding`, and `report=lines`, which streams one JSON object per batch instead of the XML at the end.

use tessera_api_http::call::Call;
use tessera_api_http::describe::{Content, Doc, ParamType, optional, required, value};
use tessera_api_http::error::{self, Failure};
use tessera_api_http::params::Params;
use tessera_api_http::reply::Reply;
use tessera_api_ops::token_import::{
    Form, Import, ImportOptions, ParsedFile, ReadError, Summary, open, options, preview, stream_progress,
    text,
};
use tessera_core::decide::rejected::Rejected;
use tessera_core::decision::Refusal;
use tessera_core::import::ImportError;
use tessera_core::import::format::Format;
use tessera_core::secret::SecretText;
use tessera_node::{ImportJob, ImportStopped};

pub(crate) const LOADTOKENS: Doc = Doc::new(
    "Imports a token file.",
    &[value::<bool>(), Content::Other("text/xml"), Content::Other("application/x-ndjson")],
)
.notes("The reply to an uploaded file is XML; a line of JSON for each batch with `report=lines`.")
.takes(&[&[
    required("file", ParamType::File, "the file"),
    required(
        "type",
        ParamType::OneOf(&["aladdin-xml", "oathcsv", "yubikeycsv", "feitian", "pskc", "dpw", "dat"]),
        "its format",
    ),
    optional("realm", ParamType::Text, "realm of the tokens"),
    optional("targetrealm", ParamType::Text, "the same"),
    optional("enable", ParamType::Flag, "whether the tokens can be used at once; true if not given"),
    optional("strict", ParamType::Flag, "whether nothing is imported when a row cannot be; true if not given"),
    optional("dryrun", ParamType::Flag, "only tell what would be done"),
    optional("report", ParamType::OneOf(&["lines"]), "the form of the reply"),
    optional(
        "owners",
        ParamType::OneOf(&["as-written", "without-domain", "ignored"]),
        "whether the file has the logins of users, or addresses with them in front; `as-written` if not given",
    ),
    optional("encoding", ParamType::Text, "of a text that is not in Unicode, such as `windows-1252`"),
    optional("aladdin_hashlib", ParamType::OneOf(&["auto", "sha1", "sha256"]), "hash function of `aladdin-xml`"),
    optional("pskc_type", ParamType::OneOf(&["plain", "key", "password"]), "protection of `pskc`"),
    optional("pskc_password", ParamType::Secret, "its password"),
    optional("pskc_preshared", ParamType::Secret, "its key in hexadecimal"),
    optional("pskc_checkserial", ParamType::Text, "if present, checksums of serial numbers are verified"),
    optional("startdate", ParamType::Text, "begin of the counters in `dat`"),
    optional("transportkey", ParamType::Secret, "accepted and not used"),
]]);

pub(crate) async fn loadtokens(mut call: Call) -> Result<Reply, Failure> {
    let Some(permit) = call.shared.import_permit().await else { return Ok(Reply::busy()) };
    let (content, form) = file(&mut call.params)?;
    let (options, text) = match read(&mut call.params, content, &form) {
        Ok(read) => read,
        Err(ReadError::Plain(refusal)) => return Err(refusal.into()),
        Err(ReadError::InForm(problem)) => return refuse(&call, &form, problem).await,
    };
    let (strict, dry_run) = (call.params.flag("strict")?.unwrap_or(true), call.params.is_set("dryrun"));
    let opened = match open(&call.shared.node, options, text).await {
        Ok(opened) => opened,
        Err(problem) => return refuse(&call, &form, problem.to_string()).await,
    };
    if strict && let Some(problem) = first_problem(&call, &opened.job, &opened.failed).await? {
        return refuse(&call, &form, problem).await;
    }
    if matches!(form, Form::Lines) {
        return Ok(stream_progress(&call, opened, dry_run, permit));
    }
    let ParsedFile { job, failed, .. } = opened;
    let first = if dry_run { preview::first_of(&job.rows) } else { Vec::new() };
    let mut summary = Summary { first, failed, ..Summary::default() };
    let import = Import { node: call.shared.node.clone(), job, dry_run, caller: call.caller.clone(), permit };
    // On its own task, the import goes on if the client disconnects.
    let running = tokio::spawn(async move {
        let end = import.run(&mut |reports| summary.add(reports)).await;
        (summary, end)
    });
    let Ok((summary, end)) = running.await else { return Ok(Reply::unavailable()) };
    match end {
        Ok(()) => Ok(summary.reply(&form, dry_run)),
        Err(ImportStopped::Refused(refusal)) => refuse(&call, &form, in_form(refusal)?).await,
        Err(ImportStopped::Run(problem)) => Ok(error::run_error(&problem)),
    }
}

/// The first row that cannot be imported.
async fn first_problem(
    call: &Call,
    job: &ImportJob,
    failed: &[ImportError],
) -> Result<Option<String>, Failure> {
    if let Some(problem) = failed.first() {
        return Ok(Some(problem.to_string()));
    }
    match call.shared.node.first_failure(job, &call.caller).await {
        Ok(found) => Ok(found.map(|problem| problem.to_string())),
        Err(ImportStopped::Refused(refusal)) => in_form(refusal).map(Some),
        Err(ImportStopped::Run(problem)) => Err(problem.into()),
    }
}

/// The text of a refusal that is answered in the form of the request. As LinOTP does, refusals by policies are answered in
/// JSON, whatever was uploaded.
fn in_form(refusal: Refusal) -> Result<String, Failure> {
    if let Refusal::NotAllowed(problem) = refusal {
        return Err(Refusal::Other(problem).into());
    }
    Ok(refusal.to_string())
}

/// A refusal in the form of the request, which is audited like any other.
async fn refuse(call: &Call, form: &Form, problem: String) -> Result<Reply, Failure> {
    match call.run(Rejected::new(Refusal::Other(problem.clone()))).await {
        Err(Failure::Run(error)) => Ok(error::run_error(&error)),
        Ok(_) | Err(Failure::Unread(_) | Failure::Refused { .. } | Failure::Status { .. }) => {
            Ok(form.failure(&problem))
        }
    }
}

/// The content of the file, and the form of the reply.
fn file(params: &mut Params) -> Result<(Vec<u8>, Form), Refusal> {
    let lines = params.text("report") == Some("lines");
    let (content, form) = match params.take_file("file") {
        Some((name, content)) => (content, Form::Xml(name)),
        None => match params.take_secret("file") {
            Some(text) => (text.expose().as_bytes().to_vec(), Form::Json),
            None => return Err(nothing_to_load()),
        },
    };
    Ok((content, if lines { Form::Lines } else { form }))
}

fn nothing_to_load() -> Refusal {
    Refusal::Other("Error loading tokens. File or Type empty!".to_owned())
}

fn read(
    params: &mut Params,
    content: Vec<u8>,
    form: &Form,
) -> Result<(ImportOptions, SecretText), ReadError> {
    let kind = params.filled("type").ok_or_else(|| ReadError::Plain(nothing_to_load()))?.to_owned();
    let format = Format::find(&kind).ok_or_else(|| {
        let known = Format::ALL.map(Format::name).join(", ");
        ReadError::InForm(format!("Unknown file type: {kind}. Known are {known}"))
    })?;
    let options = options(params, format)?;
    if content.is_empty() {
        return Err(match form {
            Form::Xml(_) | Form::Lines => ReadError::InForm(nothing_to_load().to_string()),
            Form::Json => ReadError::Plain(nothing_to_load()),
        });
    }
    Ok((options, text(params, content)?))
}
