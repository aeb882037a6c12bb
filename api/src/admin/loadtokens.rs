//! `POST /admin/loadtokens`: imports token files.
//!
//! Parameters of our own: `strict` (default true: as in LinOTP, nothing is imported if any row cannot be), `dryrun`, `owners`,
//! `encoding`, and `report=lines`, which streams one JSON object per batch instead of the XML at the end.

pub(crate) mod preview;

use serde_json::{Value, json};
use tessera_core::decide::rejected::Rejected;
use tessera_core::decide::tokens::import::{Fate, RowReport};
use tessera_core::decision::Refusal;
use tessera_core::import::etoken;
use tessera_core::import::format::{Format, Options};
use tessera_core::import::owners::Owners;
use tessera_core::import::pskc::Protection;
use tessera_core::import::{ImportError, Parsed, Skipped};
use tessera_core::secret::SecretText;
use tessera_core::text_file::decoded;
use tessera_core::user::RealmName;
use tessera_node::{ImportJob, ImportStopped, Node, TokenFile};
use tokio::sync::OwnedSemaphorePermit;

use crate::call::Call;
use crate::describe::{Content, Doc, Kind, may, must, value};
use crate::error::{self, Failure, UNNUMBERED};
use crate::params::Params;
use crate::reply::{self, Lines, Reply, xml_failure, xml_success};
use crate::uploads::by_length;

/// If very many rows fail, the sentence names only the first ones.
const NAMED_FAILURES_MAX: usize = 20;

/// The form of the reply.
enum Form {
    /// A plain form field was sent: JSON.
    Json,
    /// A file with this name was uploaded: XML.
    Xml(String),
    /// A line of JSON per batch.
    Lines,
}

impl Form {
    fn failure(&self, message: &str) -> Reply {
        match self {
            Self::Xml(_) => xml_failure(UNNUMBERED, message),
            Self::Json | Self::Lines => reply::failure(UNNUMBERED, message, 1),
        }
    }
}

/// What a request says about its file.
pub(crate) struct Wishes {
    pub(crate) format: Format,
    pub(crate) options: Options,
    /// The realm that the tokens come into.
    pub(crate) realm: Option<RealmName>,
    pub(crate) owners: Owners,
    pub(crate) enable: bool,
}

/// A file that was read.
pub(crate) struct Opened {
    pub(crate) job: ImportJob,
    /// Rows that are no tokens.
    pub(crate) skipped: Vec<Skipped>,
    /// Tokens that cannot be read.
    pub(crate) failed: Vec<ImportError>,
    /// Whether the file names users or has PINs, whatever becomes of them.
    pub(crate) has_owners: bool,
}

pub(crate) const LOADTOKENS: Doc = Doc::new(
    "Imports a token file.",
    &[value::<bool>(), Content::Other("text/xml"), Content::Other("application/x-ndjson")],
)
.notes("The reply to an uploaded file is XML; a line of JSON for each batch with `report=lines`.")
.takes(&[&[
    must("file", Kind::File, "the file"),
    must(
        "type",
        Kind::OneOf(&["aladdin-xml", "oathcsv", "yubikeycsv", "feitian", "pskc", "dpw", "dat"]),
        "its format",
    ),
    may("realm", Kind::Text, "realm of the tokens"),
    may("targetrealm", Kind::Text, "the same"),
    may("enable", Kind::Flag, "whether the tokens can be used at once; true if not given"),
    may("strict", Kind::Flag, "whether nothing is imported when a row cannot be; true if not given"),
    may("dryrun", Kind::Flag, "only tell what would be done"),
    may("report", Kind::OneOf(&["lines"]), "the form of the reply"),
    may(
        "owners",
        Kind::OneOf(&["as-written", "without-domain", "ignored"]),
        "whether the file has the logins of users, or addresses with them in front; `as-written` if not given",
    ),
    may("encoding", Kind::Text, "of a text that is not in Unicode, such as `windows-1252`"),
    may("aladdin_hashlib", Kind::OneOf(&["auto", "sha1", "sha256"]), "hash function of `aladdin-xml`"),
    may("pskc_type", Kind::OneOf(&["plain", "key", "password"]), "protection of `pskc`"),
    may("pskc_password", Kind::Secret, "its password"),
    may("pskc_preshared", Kind::Secret, "its key in hexadecimal"),
    may("pskc_checkserial", Kind::Text, "if present, checksums of serial numbers are verified"),
    may("startdate", Kind::Text, "begin of the counters in `dat`"),
    may("transportkey", Kind::Secret, "accepted and not used"),
]]);

pub(crate) async fn loadtokens(mut call: Call) -> Result<Reply, Failure> {
    let Some(permit) = call.shared.import_permit().await else { return Ok(Reply::busy()) };
    let (content, form) = file(&mut call.params)?;
    let (wishes, text) = match read(&mut call.params, content, &form) {
        Ok(read) => read,
        Err(Unread::Plain(refusal)) => return Err(refusal.into()),
        Err(Unread::InForm(problem)) => return refuse(&call, &form, problem).await,
    };
    let (strict, dry_run) = (call.params.flag("strict")?.unwrap_or(true), call.params.is_set("dryrun"));
    let opened = match open(&call.shared.node, wishes, text).await {
        Ok(opened) => opened,
        Err(problem) => return refuse(&call, &form, problem.to_string()).await,
    };
    if strict && let Some(problem) = first_problem(&call, &opened.job, &opened.failed).await? {
        return refuse(&call, &form, problem).await;
    }
    if matches!(form, Form::Lines) {
        return Ok(reported(&call, opened, dry_run, permit));
    }
    let Opened { job, failed, .. } = opened;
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

/// Reads a file into tokens.
pub(crate) async fn open(node: &Node, wishes: Wishes, text: SecretText) -> Result<Opened, ImportError> {
    let Wishes { format, options, realm, owners, enable } = wishes;
    let Parsed { mut rows, skipped, failed } = node.read_tokens(TokenFile { format, text, options }).await?;
    let has_owners = rows.iter().any(|row| row.token.holder.is_some());
    owners.apply(&mut rows);
    Ok(Opened { job: ImportJob { rows, realm, enable }, skipped, failed, has_owners })
}

/// Imports tokens on a task of its own, and reports on each batch in a line.
pub(crate) fn reported(call: &Call, opened: Opened, dry_run: bool, permit: OwnedSemaphorePermit) -> Reply {
    let Opened { job, skipped, failed, .. } = opened;
    let places: Vec<Value> =
        skipped.iter().map(|skipped| json!({ "line": skipped.place, "reason": skipped.reason })).collect();
    let mut read = json!({ "total": job.rows.len(), "skipped": places, "failed": failures(&failed) });
    if let Some(members) = read.as_object_mut().filter(|_| dry_run) {
        members.insert("first".to_owned(), preview::first_of(&job.rows).into());
    }
    let (sender, lines) = Lines::channel();
    sender.send(&read);
    let import = Import { node: call.shared.node.clone(), job, dry_run, caller: call.caller.clone(), permit };
    tokio::spawn(async move {
        let end = import.run(&mut |reports| sender.send(&json!({ "rows": rows_of(&reports) }))).await;
        sender.send(&match end {
            Ok(()) => json!({ "done": true }),
            Err(stopped) => json!({ "done": false, "error": stopped.to_string() }),
        });
    });
    Reply::lines(lines)
}

/// An import that can run on its own task.
pub(crate) struct Import {
    pub(crate) node: Node,
    pub(crate) job: ImportJob,
    pub(crate) dry_run: bool,
    pub(crate) caller: tessera_core::facts::Caller,
    pub(crate) permit: OwnedSemaphorePermit,
}

impl Import {
    pub(crate) async fn run(
        self,
        report: &mut (dyn FnMut(Vec<RowReport>) + Send),
    ) -> Result<(), ImportStopped> {
        let Self { node, job, dry_run, caller, permit } = self;
        let end = if dry_run {
            node.try_import(&job, &caller, report).await
        } else {
            node.import(job, &caller, report).await
        };
        drop(permit);
        end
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

/// What is wrong with the parameters.
pub(crate) enum Unread {
    /// Answered in JSON whatever was uploaded.
    Plain(Refusal),
    /// Answered in the form of the request.
    InForm(String),
}

impl Unread {
    /// The sentence.
    pub(crate) fn into_text(self) -> String {
        match self {
            Self::Plain(refusal) => refusal.to_string(),
            Self::InForm(text) => text,
        }
    }
}

fn read(params: &mut Params, content: Vec<u8>, form: &Form) -> Result<(Wishes, SecretText), Unread> {
    let kind = params.filled("type").ok_or_else(|| Unread::Plain(nothing_to_load()))?.to_owned();
    let format = Format::find(&kind).ok_or_else(|| {
        let known = Format::ALL.map(Format::name).join(", ");
        Unread::InForm(format!("Unknown file type: {kind}. Known are {known}"))
    })?;
    let wishes = wishes(params, format)?;
    if content.is_empty() {
        return Err(match form {
            Form::Xml(_) | Form::Lines => Unread::InForm(nothing_to_load().to_string()),
            Form::Json => Unread::Plain(nothing_to_load()),
        });
    }
    Ok((wishes, text(params, content)?))
}

/// The text of a file.
pub(crate) fn text(params: &Params, content: Vec<u8>) -> Result<SecretText, Unread> {
    let text = by_length(content.len(), || decoded(content, params.text("encoding").unwrap_or_default()));
    text.map(SecretText::new).map_err(|problem| Unread::InForm(problem.to_string()))
}

/// What the parameters say about a file of this format.
pub(crate) fn wishes(params: &mut Params, format: Format) -> Result<Wishes, Unread> {
    let protection = if format == Format::Pskc { protection(params)? } else { Protection::Plain };
    let owners = match params.filled("owners") {
        None => Owners::default(),
        Some(name) => Owners::find(name).ok_or_else(|| {
            let known = Owners::ALL.map(Owners::name).join(", ");
            Unread::InForm(format!("owners is one of {known}"))
        })?,
    };
    let start_date = params.text("startdate").unwrap_or_default();
    if etoken::start_of(start_date).is_none() {
        return Err(Unread::InForm("the start date is not clear; write it as 2013-03-12".to_owned()));
    }
    let options = Options {
        hashlib: params.text("aladdin_hashlib").unwrap_or_default().to_owned(),
        protection,
        checks_serials: params.has("pskc_checkserial"),
        start_date: start_date.to_owned(),
    };
    let realm = params.filled("realm").or_else(|| params.filled("targetrealm")).map(RealmName::folded);
    let enable = params.flag("enable").map_err(Unread::Plain)?.unwrap_or(true);
    Ok(Wishes { format, options, realm, owners, enable })
}

/// What opens a PSKC file. All three parameters must be sent; those that do not matter may be empty.
fn protection(params: &mut Params) -> Result<Protection, Unread> {
    let kind = params.text("pskc_type").map(str::to_owned);
    let password = params.take_secret("pskc_password");
    let key = params.take_secret("pskc_preshared");
    let missing = |name: &str| Unread::Plain(Refusal::Other(format!("Missing parameter: '{name}'")));
    let kind = kind.ok_or_else(|| missing("pskc_type"))?;
    let password = password.ok_or_else(|| missing("pskc_password"))?;
    let key = key.ok_or_else(|| missing("pskc_preshared"))?;
    match kind.as_str() {
        "plain" => Ok(Protection::Plain),
        "key" => Ok(Protection::Key(key)),
        "password" => Ok(Protection::Password(password)),
        _ => Err(Unread::InForm("pskc_type is one of plain, key, password".to_owned())),
    }
}

/// What an import has done, for the report at its end.
#[derive(Default)]
pub(crate) struct Summary {
    pub(crate) imported: usize,
    /// Of these, tokens that already existed with the same seed, and stay as they are.
    pub(crate) unchanged: usize,
    /// Of these, tokens that existed with another seed.
    pub(crate) replaced: usize,
    pub(crate) failed: Vec<ImportError>,
    /// The first tokens, in a dry run.
    pub(crate) first: Vec<Value>,
}

impl Summary {
    pub(crate) fn add(&mut self, reports: Vec<RowReport>) {
        for RowReport { place, fate, .. } in reports {
            match fate {
                Fate::Created => self.imported += 1,
                Fate::Replaced => {
                    self.imported += 1;
                    self.replaced += 1;
                }
                Fate::Unchanged => {
                    self.imported += 1;
                    self.unchanged += 1;
                }
                Fate::Failed(problem) => self.failed.push(ImportError { place, problem }),
            }
        }
    }

    fn reply(&self, form: &Form, dry_run: bool) -> Reply {
        let verb = if dry_run { "can be" } else { "were" };
        let name = if let Form::Xml(name) = form { format!(" '{name}'") } else { String::new() };
        let mut sentence = format!("{} tokens {verb} imported from the file{name}", self.imported);
        if self.unchanged > 0 {
            sentence.push_str(&format!("; {} were there already and stay as they are", self.unchanged));
        }
        if !self.failed.is_empty() {
            let named: Vec<String> =
                self.failed.iter().take(NAMED_FAILURES_MAX).map(ToString::to_string).collect();
            sentence.push_str(&format!("; {} {verb} not: {}", self.failed.len(), named.join("; ")));
        }
        let mut options = vec![("imported", self.imported.to_string())];
        if !self.failed.is_empty() {
            options.push(("failed", self.failed.len().to_string()));
        }
        match form {
            Form::Xml(_) => xml_success(&sentence, &options),
            Form::Json | Form::Lines => {
                let mut detail = json!({ "imported": self.imported, "failed": failures(&self.failed) });
                if let Some(members) = detail.as_object_mut().filter(|_| dry_run) {
                    members.insert("first".to_owned(), self.first.clone().into());
                }
                reply::success(sentence, 1, Some(detail))
            }
        }
    }
}

fn failures(failed: &[ImportError]) -> Vec<Value> {
    failed.iter().map(|error| json!({ "line": error.place, "reason": error.problem })).collect()
}

fn rows_of(reports: &[RowReport]) -> Vec<Value> {
    let row = |report: &RowReport| {
        let (outcome, reason) = match &report.fate {
            Fate::Created => ("created", None),
            Fate::Replaced => ("replaced", None),
            Fate::Unchanged => ("unchanged", None),
            Fate::Failed(problem) => ("failed", Some(problem)),
        };
        let mut row = json!({ "line": report.place, "serial": report.serial, "outcome": outcome });
        if let (Some(members), Some(reason)) = (row.as_object_mut(), reason) {
            members.insert("reason".to_owned(), reason.as_str().into());
        }
        row
    };
    reports.iter().map(row).collect()
}
