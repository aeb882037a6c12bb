//! `/manage/policies`: the policy list and the editor with its live dry run.

use std::sync::Arc;

use tessera_api_http::csrf::has_valid_token;
use tessera_api_ops::impact::{preview, unless_refused};
use tessera_core::decide::impact::Impact;
use tessera_core::decide::system::doctor::CheckConditions;
use tessera_core::decide::system::policy::{GetPolicy, PolicyUpdateOutcome, PreviewLostRights, UpdatePolicy};
use tessera_core::policy::Policy;
use tessera_core::policy::import_export::export;

use super::draft::{Draft, FieldError};
use super::editor::{EditConflict, Editor, SaveError};
use super::lost_rights;
use super::templates::{self, template_picker};
use super::view::{
    POLICIES_PATH, PolicyList, action_button, confirm_removal, differences, read_only_view, title, url,
};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::GroupPicker;
use crate::components::impact::is_unreviewed;
use crate::components::item_url::item_name;
use crate::layout::{Notice, Section};
use crate::prelude::*;

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Policies).await?;
    let search = policy_list(&call, &ctx).await?;
    if let Some(only) = search.only_match().filter(|_| !call.page_request.is_fragment) {
        return Ok(see_other(&url(only.name.as_str())));
    }
    let picker = match ctx.may_write() {
        true => template_picker(ctx.language, false),
        false => Html::default(),
    };
    let content = search.render_main(ctx.language, &picker);
    Ok(page_with_flash(&call, &ctx, ctx.say(msg::common_policies), &content, None))
}

/// `ANY /manage/policies/new`.
pub(crate) async fn new(call: Call) -> Result<Reply, Failure> {
    if has_valid_token(&call) {
        return submit(&call, Draft::from_form(&call.params, None)).await;
    }
    let ctx = AdminContext::open(&call, Section::Policies).await?;
    ctx.require_permission("system/write")?;
    let search = policy_list(&call, &ctx).await?;
    let source = call.params.text("copy").and_then(|name| search.get(name));
    let draft = match (source, call.params.text("scope")) {
        (Some(policy), _) => Draft::copy(&policy.fields, &search.unused_name(policy.name.as_str())),
        (None, Some(scope)) => {
            let action = call.params.text("do").unwrap_or_default();
            Draft::from_template(scope, action, &search.unused_name(templates::policy_name(scope, action)))
        }
        (None, None) => {
            let picker = template_picker(ctx.language, true);
            let content = search.render_sidebar(ctx.language, None, &picker);
            return Ok(page_with_flash(&call, &ctx, ctx.say(msg::common_new_policy), &content, None));
        }
    };
    form(&call, &ctx, search, draft, SaveError::default()).await
}

/// `ANY /manage/policies/{name}`.
pub(crate) async fn detail_page(call: Call) -> Result<Reply, Failure> {
    let name = item_name(&call, "name");
    if has_valid_token(&call) {
        return match (call.params.text("action"), call.params.has("s.action")) {
            (Some("remove"), _) => remove(&call, &name).await,
            (_, true) => submit(&call, Draft::from_form(&call.params, Some(&name))).await,
            // The undo button submits only the original version, not the form fields.
            (_, false) => {
                let stored = load_draft(&call, &name).await?;
                let original = call.params.text("seen").unwrap_or_default().to_owned();
                submit(&call, Draft { original, ..stored }).await
            }
        };
    }
    let ctx = AdminContext::open(&call, Section::Policies).await?;
    let search = policy_list(&call, &ctx).await?;
    let policy = search.get(&name).ok_or_else(|| not_found(&name))?;
    if ctx.may_write() && call.params.text("ask") != Some("remove") {
        let draft = Draft::from_policy(policy);
        return form(&call, &ctx, search, draft, SaveError::default()).await;
    }

    let content = match ctx.may_write() {
        true => {
            let request = PreviewLostRights { deleted: vec![name.clone()], ..PreviewLostRights::default() };
            let lost = call.run_as_action("system/previewLostRights", request).await?;
            let removal = UpdatePolicy { name: name.clone(), expected: export([policy]), replacement: None };
            let impact = unless_refused(&call, removal).await?;
            confirm_removal(&ctx, policy, &lost, impact.as_ref())
        }
        false => read_only_view(ctx.language, policy),
    };
    let content = search.render_sidebar(ctx.language, Some(&name), &content);
    Ok(page_with_flash(&call, &ctx, &title(ctx.language, policy), &content, Some(policy)))
}

fn not_found(name: &str) -> Refusal {
    Refusal::NotFound(text!(policy_policy_name_not_found, name))
}

async fn load_draft(call: &Call, name: &str) -> Result<Draft, Failure> {
    let request = GetPolicy { name: Some(name.to_owned()), include_inactive: true, ..GetPolicy::default() };
    let found = call.run_as_action("system/getPolicy", request).await?;
    Ok(Draft::from_policy(found.first().ok_or_else(|| not_found(name))?))
}

async fn remove(call: &Call, name: &str) -> Result<Reply, Failure> {
    let expected = call.params.text("seen").unwrap_or_default().to_owned();
    let request = UpdatePolicy { name: name.to_owned(), expected, replacement: None };
    match call.run_as_action("system/delPolicy", request).await {
        Ok(PolicyUpdateOutcome::Done) => Ok(Flash::new("remove", name).redirect_to(call, POLICIES_PATH)),
        Ok(PolicyUpdateOutcome::Conflict(Some(current))) => {
            let problem = say!(call.page_request.language, policy_policy_changed_so_not);
            show_problem(call, Draft::from_policy(&current), problem).await
        }
        Ok(PolicyUpdateOutcome::Conflict(None)) => Ok(see_other(POLICIES_PATH)),
        Err(failure @ Failure::Refused { .. }) => {
            show_refusal(call, load_draft(call, name).await?, failure).await
        }
        Err(other) => Err(other),
    }
}

async fn submit(call: &Call, mut draft: Draft) -> Result<Reply, Failure> {
    let action = call.params.text("action").unwrap_or_default();
    match action {
        "off" => draft.policy.active = Some("False".to_owned()),
        "on" => draft.policy.active = Some("True".to_owned()),
        "save" | "impact" => {}
        _ => return redisplay_form(call, draft, SaveError::default()).await,
    }

    let dry_run = call.run_as_action("system/explainPolicy", draft.dry_run()).await?;
    if !dry_run.problems.is_empty() || !draft.errors.is_empty() {
        return show_problem(call, draft, say!(call.page_request.language, policy_policy_not_saved_fix))
            .await;
    }
    let request = PreviewLostRights { saved: Some(draft.policy.clone()), ..PreviewLostRights::default() };
    let lost = call.run_as_action("system/previewLostRights", request).await?;
    // Skip the confirmation if no administrator could change policies afterwards, because saving will fail anyway.
    let locks_out = dry_run.writers.as_ref().is_some_and(|writers| writers.is_empty());
    let is_accepted = call.params.text(lost_rights::ACCEPTED_FIELD) == Some(&lost_rights::summary(&lost));
    let name = draft.name();
    let update = UpdatePolicy {
        name: name.clone(),
        expected: draft.original.clone(),
        replacement: Some(draft.policy.clone()),
    };
    let impact = match action {
        "impact" => match preview(call, update.clone()).await {
            Ok((PolicyUpdateOutcome::Done, impact)) => Some(impact),
            Ok((PolicyUpdateOutcome::Conflict(current), _)) => {
                return show_conflict(call, draft, current, &dry_run.policy).await;
            }
            Err(failure) => return show_refusal(call, draft, failure).await,
        },
        _ => unless_refused(call, update.clone()).await?.filter(Impact::needs_review),
    };
    let needs_review = impact.as_ref().is_some_and(|impact| is_unreviewed(impact, &call.params));
    if action == "impact" || needs_review || (!lost.is_empty() && !is_accepted && !locks_out) {
        return redisplay_form(call, draft, SaveError { lost_rights: lost, impact, ..SaveError::default() })
            .await;
    }
    match call.run_as_action("system/setPolicy", update).await {
        Ok(PolicyUpdateOutcome::Done) => Ok(Flash::new(action, "").redirect_to(call, &url(&name))),
        // A form that is sent twice finds its own change.
        Ok(PolicyUpdateOutcome::Conflict(Some(current))) if current.fields == dry_run.policy.fields => {
            Ok(Flash::new(action, "").redirect_to(call, &url(&name)))
        }
        Ok(PolicyUpdateOutcome::Conflict(current)) => {
            show_conflict(call, draft, current, &dry_run.policy).await
        }
        Err(failure) => show_refusal(call, draft, failure).await,
    }
}

async fn show_conflict(
    call: &Call,
    mut draft: Draft,
    current: Option<Arc<Policy>>,
    edited: &Policy,
) -> Result<Reply, Failure> {
    let texts = current.as_ref().map(|current| differences(&current.fields, &edited.fields));
    let version = EditConflict { is_deleted: current.is_none(), differences: texts.unwrap_or_default() };
    draft.original = current.map_or_else(String::new, |current| export([current.as_ref()]));
    redisplay_form(call, draft, SaveError { conflict: Some(version), ..SaveError::default() }).await
}

async fn show_refusal(call: &Call, draft: Draft, failure: Failure) -> Result<Reply, Failure> {
    let Failure::Refused { refusal, .. } = &failure else { return Err(failure) };
    show_problem(call, draft, problem_text(call.page_request.language, refusal)).await
}

async fn show_problem(call: &Call, draft: Draft, problem: String) -> Result<Reply, Failure> {
    redisplay_form(call, draft, SaveError { problem: Some(problem), ..SaveError::default() }).await
}

async fn redisplay_form(call: &Call, draft: Draft, save_error: SaveError) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Policies).await?;
    // Live updates of the form do not need the policy list.
    let search =
        if call.page_request.is_fragment { PolicyList::default() } else { policy_list(call, &ctx).await? };
    form(call, &ctx, search, draft, save_error).await
}

async fn form(
    call: &Call,
    ctx: &AdminContext,
    search: PolicyList,
    mut draft: Draft,
    save_error: SaveError,
) -> Result<Reply, Failure> {
    let dry_run = call.run_as_action("system/explainPolicy", draft.dry_run()).await?;
    let check = CheckConditions::Draft(Arc::clone(&dry_run.policy));
    let warnings = if dry_run.problems.is_empty() {
        call.run_as_action("system/explainPolicy", check).await?
    } else {
        Vec::new()
    };
    let errors = dry_run.problems.iter().map(|problem| FieldError {
        field: Some(problem.field.clone()),
        reason: ctx.language.localize(&problem.reason),
    });
    draft.errors = errors.chain(draft.errors).collect();
    let switch = call.params.text("action").filter(|action| matches!(*action, "on" | "off"));
    let editor = Editor {
        groups: GroupPicker::load(call, "").await,
        ctx,
        configuration: &call.shared.node.configuration(),
        draft: &draft,
        preview: &dry_run,
        save_error: &save_error,
        warnings,
        pending_action: switch.unwrap_or("save"),
    };
    let stored = (!draft.is_new).then_some(&*dry_run.policy);
    let content =
        search.render_sidebar(ctx.language, stored.map(|policy| policy.name.as_str()), &editor.render());
    let title =
        stored.map_or_else(|| say!(ctx.language, common_new_policy), |policy| title(ctx.language, policy));
    Ok(page_with_flash(call, ctx, &title, &content, stored.filter(|_| !has_valid_token(call))))
}

pub(super) fn page_with_flash(
    call: &Call,
    ctx: &AdminContext,
    title: &str,
    content: &Html,
    selected: Option<&Policy>,
) -> Reply {
    let Some(Flash { action, subject, count }) = Flash::read(call) else {
        return ctx.page(title, content, None);
    };
    let (language, name) = (ctx.language, selected.map_or(subject, |policy| policy.name.as_str()));
    let undo =
        |action| selected.map(|policy| action_button(ctx, policy, "bare", action, msg::common_undo_label));
    let (text, undo) = match (action, selected.map(|policy| policy.fields.active)) {
        ("save", Some(_)) => (say!(language, policy_name_saved, name), None),
        ("off", Some(false)) => (say!(language, policy_name_disabled, name), undo("on")),
        ("on", Some(true)) => (say!(language, policy_name_enabled, name), undo("off")),
        ("remove", None) => (say!(language, policy_name_deleted, name), None),
        ("import", None) => (say!(language, policy_count_policies_imported, count), None),
        _ => return ctx.page(title, content, None),
    };
    ctx.page(title, content, Some(Notice { tone: Tone::Success, text: &text, undo }))
}

pub(super) async fn policy_list(call: &Call, ctx: &AdminContext) -> Result<PolicyList, Failure> {
    let request = GetPolicy { include_inactive: true, ..GetPolicy::default() };
    let all = call.run_as_action("system/getPolicy", request).await?;
    Ok(PolicyList::new(ctx, all, call.params.text("q").unwrap_or_default().trim()))
}
