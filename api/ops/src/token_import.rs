//! Imports token files: options, parsing, progress and summary.

pub mod preview;

use serde_json::{Value, json};
use tessera_api_http::call::Call;
use tessera_api_http::error::UNNUMBERED;
use tessera_api_http::params::Params;
use tessera_api_http::reply::{self, Lines, Reply, xml_failure, xml_success};
use tessera_api_http::uploads::by_length;
use tessera_core::decide::tokens::import::{Fate, RowReport};
use tessera_core::decision::Refusal;
use tessera_core::import::format::{Format, Options};
use tessera_core::import::owners::Owners;
use tessera_core::import::pskc::Protection;
use tessera_core::import::{ImportError, Parsed, Skipped, etoken};
use tessera_core::secret::SecretText;
use tessera_core::text_file::decoded;
use tessera_core::user::RealmName;
use tessera_node::{ImportJob, ImportStopped, Node, TokenFile};
use tokio::sync::OwnedSemaphorePermit;

/// The maximum number of failed rows listed in the summary.
const NAMED_FAILURES_MAX: usize = 20;

pub enum Form {
    /// A plain form field was sent: JSON.
    Json,
    /// A file with this name was uploaded: XML.
    Xml(String),
    /// A line of JSON per batch.
    Lines,
}

impl Form {
    pub fn failure(&self, message: &str) -> Reply {
        match self {
            Self::Xml(_) => xml_failure(UNNUMBERED, message),
            Self::Json | Self::Lines => reply::failure(UNNUMBERED, message, 1),
        }
    }
}

/// Import options from the request.
pub struct ImportOptions {
    pub format: Format,
    pub options: Options,
    /// The target realm.
    pub realm: Option<RealmName>,
    pub owners: Owners,
    pub enable: bool,
}

pub struct ParsedFile {
    pub job: ImportJob,
    /// Rows that are not tokens.
    pub skipped: Vec<Skipped>,
    /// Tokens that failed to parse.
    pub failed: Vec<ImportError>,
    /// Whether the file contains users or PINs, even if they are ignored.
    pub has_owners: bool,
}

/// Parses a token file.
pub async fn open(node: &Node, options: ImportOptions, text: SecretText) -> Result<ParsedFile, ImportError> {
    let ImportOptions { format, options, realm, owners, enable } = options;
    let Parsed { mut rows, skipped, failed } = node.read_tokens(TokenFile { format, text, options }).await?;
    let has_owners = rows.iter().any(|row| row.token.holder.is_some());
    owners.apply(&mut rows);
    Ok(ParsedFile { job: ImportJob { rows, realm, enable }, skipped, failed, has_owners })
}

/// Runs the import in a spawned task and streams one line per batch.
pub fn stream_progress(
    call: &Call,
    opened: ParsedFile,
    dry_run: bool,
    permit: OwnedSemaphorePermit,
) -> Reply {
    let ParsedFile { job, skipped, failed, .. } = opened;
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
pub struct Import {
    pub node: Node,
    pub job: ImportJob,
    pub dry_run: bool,
    pub caller: tessera_core::facts::Caller,
    pub permit: OwnedSemaphorePermit,
}

impl Import {
    pub async fn run(self, report: &mut (dyn FnMut(Vec<RowReport>) + Send)) -> Result<(), ImportStopped> {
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

/// An error in the import parameters.
pub enum ReadError {
    /// Always reported as JSON.
    Plain(Refusal),
    /// Reported in the request's reply format.
    InForm(String),
}

impl ReadError {
    pub fn into_text(self) -> String {
        match self {
            Self::Plain(refusal) => refusal.to_string(),
            Self::InForm(text) => text,
        }
    }
}

/// Decodes the file using the `encoding` parameter.
pub fn text(params: &Params, content: Vec<u8>) -> Result<SecretText, ReadError> {
    let text = by_length(content.len(), || decoded(content, params.text("encoding").unwrap_or_default()));
    text.map(SecretText::new).map_err(|problem| ReadError::InForm(problem.to_string()))
}

/// Reads the import options for this format.
pub fn options(params: &mut Params, format: Format) -> Result<ImportOptions, ReadError> {
    let protection = if format == Format::Pskc { protection(params)? } else { Protection::Plain };
    let owners = match params.filled("owners") {
        None => Owners::default(),
        Some(name) => Owners::find(name).ok_or_else(|| {
            let known = Owners::ALL.map(Owners::name).join(", ");
            ReadError::InForm(format!("owners must be one of {known}"))
        })?,
    };
    let start_date = params.text("startdate").unwrap_or_default();
    if etoken::start_of(start_date).is_none() {
        return Err(ReadError::InForm("invalid start date; use the format 2013-03-12".to_owned()));
    }
    let options = Options {
        hashlib: params.text("aladdin_hashlib").unwrap_or_default().to_owned(),
        protection,
        checks_serials: params.has("pskc_checkserial"),
        start_date: start_date.to_owned(),
    };
    let realm = params.filled("realm").or_else(|| params.filled("targetrealm")).map(RealmName::folded);
    let enable = params.flag("enable").map_err(ReadError::Plain)?.unwrap_or(true);
    Ok(ImportOptions { format, options, realm, owners, enable })
}

/// Reads the PSKC decryption options. All three parameters are required, but unused ones may be empty.
fn protection(params: &mut Params) -> Result<Protection, ReadError> {
    let kind = params.text("pskc_type").map(str::to_owned);
    let password = params.take_secret("pskc_password");
    let key = params.take_secret("pskc_preshared");
    let missing = |name: &str| ReadError::Plain(Refusal::Other(format!("Missing parameter: '{name}'")));
    let kind = kind.ok_or_else(|| missing("pskc_type"))?;
    let password = password.ok_or_else(|| missing("pskc_password"))?;
    let key = key.ok_or_else(|| missing("pskc_preshared"))?;
    match kind.as_str() {
        "plain" => Ok(Protection::Plain),
        "key" => Ok(Protection::Key(key)),
        "password" => Ok(Protection::Password(password)),
        _ => Err(ReadError::InForm("pskc_type must be one of plain, key, password".to_owned())),
    }
}

/// Import totals for the final report.
#[derive(Default)]
pub struct Summary {
    pub imported: usize,
    /// Imported tokens that already existed with the same seed.
    pub unchanged: usize,
    /// Imported tokens that already existed with a different seed.
    pub replaced: usize,
    pub failed: Vec<ImportError>,
    /// The first tokens, in a dry run.
    pub first: Vec<Value>,
}

impl Summary {
    pub fn add(&mut self, reports: Vec<RowReport>) {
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

    pub fn reply(&self, form: &Form, dry_run: bool) -> Reply {
        let verb = if dry_run { "can be" } else { "were" };
        let name = if let Form::Xml(name) = form { format!(" '{name}'") } else { String::new() };
        let mut sentence = format!("{} tokens {verb} imported from the file{name}", self.imported);
        if self.unchanged > 0 {
            sentence.push_str(&format!("; {} already existed and are unchanged", self.unchanged));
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
