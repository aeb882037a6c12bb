//! Imports token files: options, parsing, progress and summary.

pub mod preview;

use serde_json::{Value, json};
use tessera_api_http::call::Call;
use tessera_api_http::params::Params;
use tessera_api_http::reply::{self, Reply, xml_failure, xml_success};
use tessera_api_http::upload_budget::offload_if_large;
use tessera_core::decide::tokens::import::{ImportOutcome, RowReport};
use tessera_core::decision::facts::Caller;
use tessera_core::decision::{ErrorKind, Refusal};
use tessera_core::import::duo_csv::TokenModel;
use tessera_core::import::format::{Format, Options};
use tessera_core::import::notes::{ImportNotes, ImportWarning, UnlistedRows};
use tessera_core::import::owner_mode::OwnerMode;
use tessera_core::import::pskc::KeyProtection;
use tessera_core::import::{ImportError, ParsedTokens, SkippedRow, etoken, push_or_count};
use tessera_core::secret::SecretText;
use tessera_core::text::charset::decode_text;
use tessera_core::user::RealmName;
use tessera_node::{ImportJob, Node, RunError, TaskError};
use tessera_texts::{Text, text};
use tokio::sync::OwnedSemaphorePermit;

use self::preview::PreviewRow;
use crate::table_params::table_options;

/// The maximum number of failed rows listed in the summary.
const LISTED_FAILURES_MAX: usize = 20;

pub enum ImportReplyFormat {
    /// JSON, used when the file was sent as a plain form field.
    Json,
    /// XML, used when the file was uploaded. Holds the file name.
    Xml(String),
    /// A line of JSON per batch.
    Lines,
}

impl ImportReplyFormat {
    pub fn failure(&self, refusal: &Refusal) -> Reply {
        match self {
            Self::Xml(_) => xml_failure(refusal),
            Self::Json | Self::Lines => reply::failure(refusal, 1),
        }
    }
}

pub struct ImportOptions {
    pub format: Format,
    pub options: Options,
    /// The target realm.
    pub realm: Option<RealmName>,
    pub owner_mode: OwnerMode,
    pub enable: bool,
    pub resets_counters: bool,
}

pub struct ParsedFile {
    pub job: ImportJob,
    /// Rows that are not tokens.
    pub skipped: Vec<SkippedRow>,
    /// Tokens that failed to parse.
    pub failed: Vec<ImportError>,
    /// Whether the file contains users or PINs, even if they are ignored.
    pub has_owners: bool,
    pub notes: ImportNotes,
}

pub async fn parse_file(
    node: &Node,
    options: ImportOptions,
    text: SecretText,
) -> Result<ParsedFile, ImportError> {
    let ImportOptions { format, options, realm, owner_mode: owners, enable, resets_counters } = options;
    let ParsedTokens { mut rows, skipped, failures: failed, notes, .. } =
        node.read_tokens(format, text, options).await?;
    let has_owners = rows.iter().any(|row| row.token.assignment.is_some());
    owners.apply(&mut rows);
    Ok(ParsedFile {
        job: ImportJob { rows, realm, enable, resets_counters },
        skipped,
        failed,
        has_owners,
        notes,
    })
}

/// Runs the import in a spawned task and streams one line per batch.
pub fn stream_progress(
    call: &Call,
    parsed: ParsedFile,
    dry_run: bool,
    permit: OwnedSemaphorePermit,
) -> Reply {
    let ParsedFile { job, skipped, failed, notes, .. } = parsed;
    let skipped_rows: Vec<Value> = skipped
        .iter()
        .map(|skipped| json!({ "line": skipped.line_number, "reason": skipped.reason }))
        .collect();
    let mut header = json!({ "total": job.rows.len(), "skipped": skipped_rows, "failed": failures(&failed) });
    add_notes(&mut header, &notes);
    let (sender, reply) = Reply::lines();
    // A preview waits for the first batch, which knows the counters.
    let mut waiting = dry_run.then(|| (header.clone(), preview::first_rows(&job.rows)));
    if !dry_run {
        sender.send(&header);
    }
    let (node, caller) = (call.shared.node.clone(), call.caller.clone());
    tokio::spawn(async move {
        let mut send_preview = |reports: &[RowReport]| {
            if let Some((Value::Object(mut header), mut first)) = waiting.take() {
                preview::show_stored_counters(&mut first, reports);
                header.insert("first".to_owned(), json!(first));
                sender.send(&Value::Object(header));
            }
        };
        let mut send_batch = |reports: Vec<RowReport>| {
            send_preview(&reports);
            sender.send(&json!({ "rows": rows_json(&reports) }));
        };
        let end = run(&node, &caller, job, dry_run, &mut send_batch).await;
        drop(permit);
        send_preview(&[]);
        sender.send(&match end {
            Ok(()) => match notes.why_empty {
                Some(problem) => json!({ "done": false, "error": problem.to_string() }),
                None => json!({ "done": true }),
            },
            Err(stopped) => interruption_line(&stopped),
        });
    });
    reply
}

/// Builds the final progress line of an interrupted import. Includes a `stop_code` if the error is retryable.
fn interruption_line(error: &TaskError) -> Value {
    let permanent =
        |kind: ErrorKind| json!({ "done": false, "error": error.to_string(), "kind": kind.name() });
    // Do not change these messages: existing clients use them to decide whether to retry.
    let (code, message) = match error {
        TaskError::Run(RunError::Unavailable) => ("unavailable", "the cluster is not available"),
        TaskError::Run(RunError::OutcomeUnknown) => {
            ("outcome_unknown", "the outcome of the request is not known")
        }
        TaskError::Run(RunError::Busy(_)) => ("busy", "the node is busy"),
        TaskError::Run(RunError::Defect(_)) => return permanent(ErrorKind::Internal),
        TaskError::Refused(refusal) => return permanent(refusal.kind()),
    };
    json!({ "done": false, "error": message, "stop_code": code, "kind": ErrorKind::Unavailable.name() })
}

/// Runs the import in a spawned task, so that it continues if the request is cancelled.
pub async fn summarize(
    call: &Call,
    parsed: ParsedFile,
    dry_run: bool,
    permit: OwnedSemaphorePermit,
) -> Result<Summary, TaskError> {
    let ParsedFile { job, skipped, failed: failed_rows, notes, .. } = parsed;
    let mut summary = Summary {
        preview: preview::first_rows(&job.rows),
        skipped,
        failed_rows,
        notes,
        ..Summary::default()
    };
    let (node, caller) = (call.shared.node.clone(), call.caller.clone());
    let task = tokio::spawn(async move {
        run(&node, &caller, job, dry_run, &mut |reports| summary.add(reports)).await?;
        drop(permit);
        Ok(summary)
    });
    task.await.map_err(|_| RunError::Unavailable)?
}

async fn run(
    node: &Node,
    caller: &Caller,
    job: ImportJob,
    dry_run: bool,
    report: &mut (dyn FnMut(Vec<RowReport>) + Send),
) -> Result<(), TaskError> {
    if dry_run {
        node.dry_run_import(&job, caller, report).await
    } else {
        node.import(job, caller, report).await
    }
}

/// An error in the import parameters.
pub enum ReadError {
    /// An error that is always reported as JSON.
    Json(Refusal),
    /// An error that is reported in the reply format that the request asked for.
    Formatted(Text),
}

impl ReadError {
    pub fn into_text(self) -> Text {
        match self {
            Self::Json(refusal) => (&refusal).into(),
            Self::Formatted(text) => text,
        }
    }
}

/// Decodes the file using the `encoding` parameter.
pub fn decode_file(params: &Params, content: Vec<u8>) -> Result<SecretText, ReadError> {
    let text =
        offload_if_large(content.len(), || decode_text(content, params.text("encoding").unwrap_or_default()));
    text.map(SecretText::new).map_err(ReadError::Formatted)
}

/// Reads the import options for this format.
pub fn options(params: &mut Params, format: Format) -> Result<ImportOptions, ReadError> {
    let protection = if format == Format::Pskc { pskc_protection(params)? } else { KeyProtection::Plain };
    let owners = match params.non_empty("owners") {
        None => OwnerMode::default(),
        Some(name) => OwnerMode::named(name).ok_or_else(|| {
            let modes = OwnerMode::ALL.map(OwnerMode::name).join(", ");
            ReadError::Formatted(format!("owners must be one of {modes}").into())
        })?,
    };
    let start_date = params.text("startdate").unwrap_or_default();
    if etoken::parse_start_date(start_date).is_none() {
        return Err(ReadError::Formatted(text!(import_invalid_start_date_use)));
    }
    let options = Options {
        hashlib: params.text("aladdin_hashlib").unwrap_or_default().to_owned(),
        protection,
        checks_serials: params.has("pskc_checkserial"),
        start_date: start_date.to_owned(),
        owner: params.text("user").unwrap_or_default().trim().to_owned(),
        model: if format == Format::DuoCsv { token_model(params)? } else { TokenModel::default() },
        allows_nonstandard: params
            .flag("nonstandard")
            .map_err(ReadError::Json)?
            .unwrap_or(format.is_from_linotp()),
        table: table_options(params).map_err(|refusal| ReadError::Formatted((&refusal).into()))?,
        updates: params.flag("update").map_err(ReadError::Json)?.unwrap_or(false),
        allows_empty: false,
    };
    let realm =
        params.non_empty("realm").or_else(|| params.non_empty("targetrealm")).map(RealmName::normalized);
    let enable = params.flag("enable").map_err(ReadError::Json)?.unwrap_or(true);
    let resets_counters = params.flag("reset_counter").map_err(ReadError::Json)?.unwrap_or(false);
    Ok(ImportOptions { format, options, realm, owner_mode: owners, enable, resets_counters })
}

fn token_model(params: &Params) -> Result<TokenModel, ReadError> {
    let is_time_based = match params.non_empty("tokentype") {
        None => None,
        Some("totp") => Some(true),
        Some("hotp") => Some(false),
        Some(_) => return Err(ReadError::Formatted("tokentype must be hotp or totp".into())),
    };
    Ok(TokenModel { is_time_based, digits: params.number("otplen").map_err(ReadError::Json)? })
}

/// Reads the PSKC decryption options. All three parameters are required, but unused ones may be empty.
fn pskc_protection(params: &mut Params) -> Result<KeyProtection, ReadError> {
    let kind = params.text("pskc_type").map(str::to_owned);
    let password = params.take_secret("pskc_password");
    let key = params.take_secret("pskc_preshared");
    // A missing parameter is reported here with the generic error code instead of the usual code 905.
    let missing = |name| {
        ReadError::Json(Refusal::Invalid(Refusal::MissingParameter(name).to_string().into()).about(name))
    };
    let kind = kind.ok_or_else(|| missing("pskc_type"))?;
    let password = password.ok_or_else(|| missing("pskc_password"))?;
    let key = key.ok_or_else(|| missing("pskc_preshared"))?;
    match kind.as_str() {
        "plain" => Ok(KeyProtection::Plain),
        "key" => Ok(KeyProtection::Key(key)),
        "password" => Ok(KeyProtection::Password(password)),
        _ => Err(ReadError::Formatted("pskc_type must be one of plain, key, password".into())),
    }
}

/// Import totals for the final report.
#[derive(Default)]
pub struct Summary {
    pub created: usize,
    /// Imported tokens that already existed with the same seed.
    pub unchanged: usize,
    /// Imported tokens that already existed with a different seed or different OTP parameters.
    pub replaced: usize,
    pub failed_rows: Vec<ImportError>,
    pub skipped: Vec<SkippedRow>,
    pub preview: Vec<PreviewRow>,
    has_reports: bool,
    pub notes: ImportNotes,
}

impl Summary {
    fn add(&mut self, reports: Vec<RowReport>) {
        if !std::mem::replace(&mut self.has_reports, true) {
            preview::show_stored_counters(&mut self.preview, &reports);
        }
        for RowReport { line: line_number, outcome, overtaken_counter, .. } in reports {
            self.notes.warnings.extend(overtaken_counter.map(|_| ImportWarning::CountersAhead));
            match outcome {
                ImportOutcome::Created => self.created += 1,
                ImportOutcome::Replaced | ImportOutcome::Corrected(_) => self.replaced += 1,
                ImportOutcome::Unchanged => self.unchanged += 1,
                ImportOutcome::Failed(problem) => {
                    let error = ImportError { line_number, problem };
                    push_or_count(&mut self.failed_rows, error, &mut self.notes.unlisted.failed);
                }
            }
        }
    }

    pub fn reply(&self, reply_format: &ImportReplyFormat, dry_run: bool) -> Reply {
        let imported = self.created + self.replaced + self.unchanged;
        let failed = self.failed_rows.len() + self.notes.unlisted.failed;
        let (verb, negated) = if dry_run { ("can be", "cannot") } else { ("were", "were not") };
        let name = if let ImportReplyFormat::Xml(name) = reply_format {
            format!(" '{name}'")
        } else {
            String::new()
        };
        let mut message = format!("{imported} tokens {verb} imported from the file{name}");
        if self.unchanged > 0 {
            message.push_str(&format!("; {} already existed and are unchanged", self.unchanged));
        }
        if !self.failed_rows.is_empty() {
            let details: Vec<String> =
                self.failed_rows.iter().take(LISTED_FAILURES_MAX).map(ToString::to_string).collect();
            message.push_str(&format!("; {} {negated}: {}", failed, details.join("; ")));
        }
        if !self.notes.ignored.is_empty() {
            let names: Vec<&str> = self.notes.ignored.iter().map(String::as_str).collect();
            message.push_str(&format!("; ignored: {}", names.join(", ")));
        }
        message.extend(self.notes.warnings.iter().map(|warning| format!("; {warning}")));
        message.extend(self.notes.why_empty.iter().map(|problem| format!("; {problem}")));
        let mut options = vec![("imported", imported.to_string())];
        if !self.failed_rows.is_empty() {
            options.push(("failed", failed.to_string()));
        }
        match reply_format {
            ImportReplyFormat::Xml(_) => xml_success(&message, &options),
            ImportReplyFormat::Json | ImportReplyFormat::Lines => {
                let mut detail = json!({ "imported": imported, "failed": failures(&self.failed_rows) });
                if let Some(members) = detail.as_object_mut().filter(|_| dry_run) {
                    members.insert("first".to_owned(), json!(self.preview));
                }
                add_notes(&mut detail, &self.notes);
                reply::success(message, 1, Some(detail))
            }
        }
    }
}

fn add_notes(report: &mut Value, notes: &ImportNotes) {
    if let Some(members) = report.as_object_mut() {
        members.insert("ignored".to_owned(), json!(notes.ignored));
        if notes.unlisted != UnlistedRows::default() {
            members.insert("unlisted".to_owned(), json!(notes.unlisted));
        }
        members.insert("warnings".to_owned(), notes.warnings.iter().map(ToString::to_string).collect());
    }
}

fn failures(failed: &[ImportError]) -> Vec<Value> {
    failed.iter().map(|error| json!({ "line": error.line_number, "reason": error.problem })).collect()
}

fn rows_json(reports: &[RowReport]) -> Vec<Value> {
    let row = |report: &RowReport| {
        let (outcome, reason) = match &report.outcome {
            ImportOutcome::Created => ("created", None),
            ImportOutcome::Replaced => ("replaced", None),
            ImportOutcome::Corrected(differences) => ("replaced", Some(differences.clone())),
            ImportOutcome::Unchanged => ("unchanged", None),
            ImportOutcome::Failed(problem) => ("failed", Some(problem.to_string())),
        };
        let mut row = json!({ "line": report.line, "serial": report.serial, "outcome": outcome });
        let overtaken = report.counter.zip(report.overtaken_counter).map(|(stored, in_file)| {
            format!("the counter is {stored} (file: {in_file}), because the seed was used before; see --reset-counter")
        });
        let reason = [reason, overtaken].into_iter().flatten().reduce(|one, other| format!("{one}; {other}"));
        if let Some(members) = row.as_object_mut() {
            members.extend(reason.map(|reason| ("reason".to_owned(), reason.into())));
            members.extend(report.counter.map(|counter| ("counter".to_owned(), counter.into())));
        }
        row
    };
    reports.iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retryable_errors_have_stop_codes_and_stable_messages() {
        for (error, code, message) in [
            (RunError::Unavailable, "unavailable", "the cluster is not available"),
            (RunError::OutcomeUnknown, "outcome_unknown", "the outcome of the request is not known"),
            (RunError::Busy(tessera_node::Cause::Overload), "busy", "the node is busy"),
        ] {
            assert_eq!(
                interruption_line(&error.into()),
                json!({"done": false, "error": message, "stop_code": code, "kind": "unavailable"})
            );
        }
        assert_eq!(interruption_line(&TaskError::Refused(Refusal::NoSession)).get("stop_code"), None);
    }
}
