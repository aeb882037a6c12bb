//! `/manage/policies/import`: shows what a file would change, and imports it.

use std::sync::Arc;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::invalid_param;
use tessera_api_http::reply::Reply;
use tessera_api_ops::impact;
use tessera_core::decide::system::policy::{ImportPolicy, ImportedPolicies, PreviewLostRights};
use tessera_core::decision::Refusal;
use tessera_core::policy::{Policy, import_export};
use tessera_core::text::charset::decode_text;
use tessera_core::user::PolicyName;
use tessera_texts::{msg, text};

use super::view::{Change, Import, Preview};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::{Editor, revision_input};
use crate::admin::policies::handler::{PolicySearch, page_with_flash};
use crate::admin::policies::{self, convert};
use crate::components::form_problem;
use crate::layout::Section;

pub(crate) async fn import(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Policies).await?;
    ctx.require_permission(policies::handler::WRITE)?;
    let revision = revision_input(&call);
    let found = PolicySearch::run(&call, &ctx).await?;
    let action = call.params.text("action");
    let outcome = match action {
        Some("preview") => preview(&call, &found, file(&call)).await.map(Some),
        Some("import") => {
            let text = call.params.text("text").unwrap_or_default().to_owned();
            match write(&call, text).await {
                Ok(count) => {
                    return Ok(Flash { action: "import", subject: "", count }
                        .redirect_to(&call, policies::view::POLICIES_PATH));
                }
                Err(failure) => Err(failure),
            }
        }
        _ => Ok(None),
    };
    let (preview, problem) = match outcome {
        Ok(preview) => (preview, None),
        Err(failure) => (None, Some(form_problem(&call, failure)?)),
    };
    let content = Import {
        preview: preview.as_ref(),
        problem: problem.as_deref(),
        revision: &revision,
        csrf: &ctx.csrf,
    };
    let content = found
        .index(policies::view::POLICIES_PATH, "")
        .render_sidebar(ctx.language, &content.render(ctx.language));
    Ok(page_with_flash(&call, &ctx, ctx.language.say(msg::policy_import_policies), &content, None))
}

fn file(call: &Call) -> Result<String, Refusal> {
    let bytes = call.params.file("file").filter(|bytes| !bytes.is_empty());
    let bytes = bytes.ok_or_else(|| invalid_param("file", text!(policy_choose_policy_file)))?;
    decode_text(bytes.to_vec(), "").map_err(|problem| Refusal::invalid("file", problem))
}

async fn preview(
    call: &Call,
    found: &PolicySearch,
    file: Result<String, Refusal>,
) -> Result<Preview, Failure> {
    let imported = call
        .run_as_action(
            "system/importPolicy",
            ImportPolicy { file: Some(file?), dry_run: true, is_strict: true },
        )
        .await?;
    let impact = impact::of_import(call, &imported).await?;
    let ImportedPolicies { created, changed, unchanged, stored, writers } = imported;
    let request = PreviewLostRights { imported: Some(stored.clone()), ..PreviewLostRights::default() };
    let lost = call.run_as_action("system/previewLostRights", request).await?;
    let policies: Vec<Policy> = import_export::import(&stored)
        .map_err(|problem| Refusal::Invalid((&problem).into()))?
        .into_iter()
        .map(|(name, record)| Policy::compile(PolicyName::from(name.as_str()), Arc::new(record)))
        .collect();
    let change = |name: &PolicyName| {
        let policy = policies.iter().find(|policy| policy.name == *name)?;
        let before = found.get(name.as_str());
        let texts = before.map(|before| convert::differences(&before.fields, &policy.fields));
        Some(Change { policy: convert::policy(policy), differences: texts.unwrap_or_default() })
    };
    Ok(Preview {
        created: created.iter().filter_map(change).collect(),
        changed: changed.iter().filter_map(change).collect(),
        unchanged: unchanged.len(),
        writers,
        file: stored,
        lost,
        impact,
    })
}

/// Imports the file and returns the number of changed policies. Fails if it would lock everyone out of policy editing.
async fn write(call: &Call, text: String) -> Result<usize, Failure> {
    let request = ImportPolicy { file: Some(text), dry_run: true, is_strict: true };
    let preview = call.run_as_action("system/importPolicy", request.clone()).await?;
    if preview.writers.as_ref().is_some_and(|writers| writers.is_empty()) {
        return Err(Refusal::Conflict(text!(policy_no_administrator_would_able_change)).into());
    }
    // The preview may have called a policy new or unchanged that someone has written since.
    let submission = Editor::open(call).policy_submission(ImportPolicy { dry_run: false, ..request });
    let imported = call.run_as_action("system/importPolicy", submission).await?.reply;
    Ok(imported.map_or(preview.unchanged.len(), |imported| imported.created.len() + imported.changed.len()))
}
