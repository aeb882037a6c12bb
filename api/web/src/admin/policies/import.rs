//! `/manage/policies/import`: shows what a file would change, and imports it.

use std::sync::Arc;

use tessera_api_ops::impact::of_import;
use tessera_core::decide::system::policy::{
    ImportPolicy, ImportedPolicies, PolicyWriters, PreviewLostRights,
};
use tessera_core::policy::{Policy, import_export};
use tessera_core::text::charset::decode_text;
use tessera_core::user::PolicyName;

use super::condition_labels::conditions_summary;
use super::dry_run::policy_editors_note;
use super::handler::{page_with_flash, policy_list};
use super::lost_rights;
use super::view::{IMPORT_PATH, POLICIES_PATH, PolicyList, differences, title};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::{Editor, revision_input};
use crate::components::{form_problem, impact};
use crate::layout::Section;
use crate::prelude::*;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Policies).await?;
    ctx.require_permission("system/write")?;
    let revision = revision_input(&call);
    let found = policy_list(&call, &ctx).await?;
    let outcome = match call.params.text("action") {
        Some("preview") => preview(&call, &ctx, &found, &revision).await,
        Some("import") => match write(&call).await {
            Ok(count) => {
                return Ok(Flash { action: "import", subject: "", count }.redirect_to(&call, POLICIES_PATH));
            }
            Err(failure) => Err(failure),
        },
        _ => Ok(upload_form(&ctx, None)),
    };
    let step = match outcome {
        Ok(step) => step,
        Err(failure) => upload_form(&ctx, Some(&form_problem(&call, failure)?)),
    };
    let title = ctx.say(msg::policy_import_policies);
    let content = found.render_sidebar(ctx.language, None, &html! { div.rule { h1 { (title) } (step) } });
    Ok(page_with_flash(&call, &ctx, title, &content, None))
}

fn upload_form(ctx: &AdminContext, problem: Option<&str>) -> Html {
    html! {
        (alert(problem))
        p { (ctx.say(msg::policy_choose_policy_file_exported)) }
        form.question method="post" action=(IMPORT_PATH) enctype="multipart/form-data" {
            (hidden_input("csrf_token", &ctx.csrf))
            input.input type="file" name="file" required aria-label=(ctx.say(msg::common_file));
            (dialog_buttons(ctx.language, "main", "preview", ctx.say(msg::policy_preview_changes), POLICIES_PATH))
        }
    }
}

fn file(call: &Call) -> Result<String, Refusal> {
    let bytes = call.params.file("file").filter(|bytes| !bytes.is_empty());
    let bytes = bytes.ok_or_else(|| invalid_param("file", text!(policy_choose_policy_file)))?;
    decode_text(bytes.to_vec(), "").map_err(|problem| Refusal::invalid("file", problem))
}

async fn preview(
    call: &Call,
    ctx: &AdminContext,
    found: &PolicyList,
    revision: &Html,
) -> Result<Html, Failure> {
    let request = ImportPolicy { file: Some(file(call)?), dry_run: true, is_strict: true };
    let imported = call.run_as_action("system/importPolicy", request).await?;
    let impact = of_import(call, &imported).await?;
    let ImportedPolicies { created, changed, unchanged, stored, writers } = imported;
    let request = PreviewLostRights { imported: Some(stored.clone()), ..PreviewLostRights::default() };
    let lost = call.run_as_action("system/previewLostRights", request).await?;
    let policies: Vec<Policy> = import_export::import(&stored)
        .map_err(Refusal::Invalid)?
        .into_iter()
        .map(|(name, record)| Policy::compile(PolicyName::from(name.as_str()), Arc::new(record)))
        .collect();
    let [created, changed] = [created, changed].map(|names| {
        let find = |name| policies.iter().find(|policy| policy.name == name);
        names.into_iter().filter_map(find).collect::<Vec<_>>()
    });
    let (language, count) = (ctx.language, created.len() + changed.len());
    // The secrets in `stored` are encrypted.
    let send = html! {
        (hidden_input("text", &stored)) (revision)
        button.button.main name="action" value="import" { (say!(language, policy_import_count_policies, count)) }
    };
    Ok(html! {
        p { (say!(language, policy_count_new_changed, count = created.len(), changed = changed.len(), unchanged = unchanged.len())) }
        (list(language, msg::policy_new, &created, found))
        (list(language, msg::policy_changed, &changed, found))
        @if let Some(impact) = &impact { (impact::render(language, impact)) }
        (lost_rights::warning(language, &lost))
        @if let Some(writers) = writers.as_ref().filter(|writers| !writers.includes_caller) { (policy_editors_note(language, writers)) }
        div.buttons {
            @if count > 0 && !writers.as_ref().is_some_and(PolicyWriters::is_empty) { (ctx.form(IMPORT_PATH).wrap("", &send)) }
            (button("", IMPORT_PATH, None, language.say(msg::policy_choose_another_file)))
        }
    })
}

/// Lists the imported policies, each with the fields in which it differs from the `stored` one.
fn list(language: Language, heading: Label, imported: &[&Policy], stored: &PolicyList) -> Html {
    html! {
        @if !imported.is_empty() {
            section {
                h2 { (language.say(heading)) }
                ul.card.lines {
                    @for policy in imported {
                        li {
                            b { (title(language, policy)) } " " span.soft { (conditions_summary(language, policy)) }
                            " " span.code.soft { (policy.name) }
                            @if let Some(old) = stored.get(policy.name.as_str()) {
                                @for (name, before, after) in differences(&old.fields, &policy.fields) {
                                    p.small { span.code.soft { (name) ": " } del.code { (before) } " → " ins.code { (after) } }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// Imports the file and returns the number of changed policies. Fails if it would lock everyone out of policy editing.
async fn write(call: &Call) -> Result<usize, Failure> {
    let text = call.params.text("text").unwrap_or_default().to_owned();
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
