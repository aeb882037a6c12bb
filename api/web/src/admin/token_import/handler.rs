//! `/manage/tokens/import`: previews and imports token files, using the same code as `/admin/loadtokens`.
//!
//! The server does not keep the file after the preview, so the page's JavaScript uploads it again for the import.

use data_encoding::HEXLOWER;
use tessera_api_ops::token_import::{self, ImportOptions, ParsedFile, Summary};
use tessera_core::decide::rejected_request::RejectedRequest;
use tessera_core::import::ImportProblem;
use tessera_core::import::detect::{detect_format, unsupported_export};
use tessera_core::import::format::Format;
use tessera_node::{Node, TaskError};
use tokio::sync::OwnedSemaphorePermit;

use super::problems::file_error;
use super::view::{ImportResult, Preview, Upload, realms};
use crate::admin::context::AdminContext;
use crate::layout::Section;
use crate::prelude::*;

const PAGE: &str = "/manage/tokens/import";
/// Maximum number of skipped lines listed on the result page.
const MAX_LISTED_LINES: usize = 20;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let mut call = call.audited_as("admin/loadtokens");
    let ctx = AdminContext::open(&call, Section::Tokens).await?;
    if !ctx.has_right("admin/import") {
        return Err(Refusal::NotAllowed(text!(import_do_not_permission_import)).into());
    }
    let Some(action) = call.params.get_owned("action") else {
        return Ok(match read_result(&call.params)? {
            Some(done) => {
                ctx.page_with_flash(&call, ctx.say(msg::import_import_tokens), &done.render(ctx.language))
            }
            None => Upload::new(&call, &ctx).page(&call, None, None),
        });
    };
    let mut upload = Upload::new(&call, &ctx);
    let Some(permit) = call.shared.acquire_import_permit().await else {
        let busy_message = ctx.say(msg::import_other_files_being_imported);
        return Ok(upload.page(&call, Some(busy_message), None));
    };
    let parsed = match upload.open(&mut call).await {
        Ok(parsed) => parsed,
        Err(problem) => return Ok(upload.page(&call, Some(&problem), None)),
    };
    // If the file or the options differ from the preview, show a new preview first.
    let result = if action == "import" && call.params.text("seen") == Some(upload.fingerprint.as_str()) {
        import(&call, parsed, permit).await
    } else {
        preview_import(&call, parsed, permit).await.map(|preview| upload.page(&call, None, Some(&preview)))
    };
    match result {
        Ok(reply) => Ok(reply),
        Err(TaskError::Run(problem)) => Err(problem.into()),
        Err(TaskError::Refused(refusal)) => {
            let problem = call.page_request.language.localize(&(&refusal).into());
            if action == "import"
                && let Err(failure @ Failure::Run(_)) = call.run(RejectedRequest::new(refusal)).await
            {
                return Err(failure);
            }
            Ok(upload.page(&call, Some(&problem), None))
        }
    }
}

impl<'a> Upload<'a> {
    fn new(call: &Call, ctx: &'a AdminContext) -> Self {
        let realm = call.params.text("realm").map_or_else(|| preselected_realm(call, ctx), str::to_owned);
        Self {
            ctx,
            format: call.params.get_owned("type").unwrap_or_default(),
            realm,
            file: String::new(),
            fingerprint: String::new(),
            must_reselect_file: !call.page_request.is_fragment,
        }
    }

    fn page(&self, call: &Call, problem: Option<&str>, preview: Option<&Preview>) -> Reply {
        let content = self.render(&call.params, problem, preview);
        self.ctx.page_with_flash(call, self.ctx.say(msg::import_import_tokens), &content)
    }

    /// Parses the uploaded file. The error is a user-facing message.
    async fn open(&mut self, call: &mut Call) -> Result<ParsedFile, String> {
        let language = self.ctx.language;
        let (name, content) = call
            .params
            .take_file("file")
            .filter(|(_, content)| !content.is_empty())
            .ok_or_else(|| language.say(msg::import_choose_file_not_empty).to_owned())?;
        self.file = name;
        let text = token_import::decode_file(&call.params, content)
            .map_err(|error| language.localize(&error.into_text()))?;
        let format = match Format::named(&self.format).ok_or_else(|| detect_format(text.expose())) {
            // Any two words on a line parse as a daily password.
            Err(Some(Format::Dpw)) => return Err(say!(language, import_lines_two_words_each)),
            Ok(format) | Err(Some(format)) => format,
            Err(None) => {
                let unknown = language.say(msg::import_file_format_not_recognized);
                return Err(unsupported_export(text.expose()).unwrap_or(unknown).to_owned());
            }
        };
        format.name().clone_into(&mut self.format);
        let mut options = token_import::options(&mut call.params, format)
            .map_err(|error| language.localize(&error.into_text()))?;
        options.options.table.is_linotp = false;
        options.realm =
            Some(self.realm.as_str()).filter(|realm| !realm.is_empty()).map(RealmName::normalized);
        let node = &call.shared.node;
        self.fingerprint = fingerprint(node, &text, &options).ok_or("this node has no active cluster key")?;
        token_import::parse_file(node, options, text).await.map_err(|error| file_error(language, &error))
    }
}

/// Returns a keyed fingerprint of the file and options. It reveals nothing about the seeds.
fn fingerprint(node: &Node, text: &SecretText, options: &ImportOptions) -> Option<String> {
    let keyring = node.keyring();
    let file = HEXLOWER.encode(&keyring.fingerprint(text.expose().as_bytes()).ok()?);
    let ImportOptions { format, options, realm, owner_mode: owners, enable, resets_counters } = options;
    let realm = realm.as_ref().map_or("", |realm| realm.as_str());
    let (hash, start) = (&options.hashlib, &options.start_date);
    let all = format!(
        "{file} {} {} {enable} {realm} {hash} {start} {:?} {}",
        format.name(),
        owners.name(),
        (options.model, &options.table, options.updates, resets_counters),
        options.owner
    );
    keyring.fingerprint(all.as_bytes()).ok().map(|print| HEXLOWER.encode(&print))
}

/// Returns the default realm if it is allowed, and otherwise the first option.
fn preselected_realm(call: &Call, ctx: &AdminContext) -> String {
    let realms = realms(ctx);
    let default = call.shared.node.configuration().settings.default_realm();
    let is_default = |code: &str| default.as_ref().is_some_and(|default| default.as_str() == code);
    let chosen = realms.iter().find(|(code, _)| is_default(code)).or(realms.first());
    chosen.map_or("", |(code, _)| *code).to_owned()
}

/// Returns the skipped and invalid lines, sorted by line number.
fn skipped_lines(summary: &Summary) -> Vec<(usize, ImportProblem)> {
    let skipped = summary.skipped.iter().map(|skipped| (skipped.line_number, skipped.reason.clone()));
    let failed = summary.failed_rows.iter().map(|error| (error.line_number, error.problem.clone()));
    let mut all: Vec<_> = skipped.chain(failed).collect();
    all.sort_by_key(|(line, _)| *line);
    all
}

async fn preview_import(
    call: &Call,
    parsed: ParsedFile,
    permit: OwnedSemaphorePermit,
) -> Result<Preview, TaskError> {
    let has_owners = parsed.has_owners;
    let summary = token_import::summarize(call, parsed, true, permit).await?;
    let line_errors = skipped_lines(&summary);
    let Summary { created, replaced, unchanged, preview: sample, notes, .. } = summary;
    Ok(Preview { created, replaced, unchanged, line_errors, sample, has_owners, notes })
}

/// Imports the tokens. Streams one progress line per batch if requested; otherwise redirects to the result page.
async fn import(call: &Call, parsed: ParsedFile, permit: OwnedSemaphorePermit) -> Result<Reply, TaskError> {
    if call.params.text("report") == Some("lines") {
        return Ok(token_import::stream_progress(call, parsed, false, permit));
    }
    let summary = token_import::summarize(call, parsed, false, permit).await?;
    let rejected = skipped_lines(&summary);
    let Summary { created, replaced, unchanged, notes, .. } = summary;
    let lines: Vec<String> =
        rejected.iter().take(MAX_LISTED_LINES).map(|(line, _)| line.to_string()).collect();
    Ok(see_other(&format!(
        "{PAGE}?created={created}&replaced={replaced}&unchanged={unchanged}&left={}&lines={}",
        rejected.len() + notes.unlisted.total(),
        lines.join(",")
    )))
}

/// Reads the import result from the URL. Only numbers are accepted, so a link cannot inject text.
fn read_result(params: &Params) -> Result<Option<ImportResult>, Refusal> {
    let Some(created) = params.number("created")? else { return Ok(None) };
    let number = |name| params.number(name).map(Option::unwrap_or_default);
    let lines = params.text("lines").unwrap_or_default().split(',');
    Ok(Some(ImportResult {
        created,
        replaced: number("replaced")?,
        unchanged: number("unchanged")?,
        skipped_lines: lines.filter_map(|line| line.parse().ok()).take(MAX_LISTED_LINES).collect(),
        skipped: number("left")?,
    }))
}
