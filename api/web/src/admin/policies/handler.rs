//! `/manage/policies`: the policy list and the editor with its live dry run.

use std::sync::Arc;

use maud::Html;
use tessera_api_http::call::Call;
use tessera_api_http::csrf::has_valid_token;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, see_other};
use tessera_api_ops::impact::{preview, unless_refused};
use tessera_core::decide::impact::Impact;
use tessera_core::decide::system::doctor::CheckConditions;
use tessera_core::decide::system::policy::{
    GetPolicy, LostRights, PolicyFieldError, PolicyUpdateOutcome, PreviewLostRights, UpdatePolicy,
};
use tessera_core::decision::Refusal;
use tessera_core::policy::import_export::export;
use tessera_core::policy::{Policy, PolicyFields, Scope};
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_texts::{msg, say, text};

use super::draft::Draft;
use super::dry_run::DryRun;
use super::editor::{EditConflict, Editor};
use super::model::{self, FieldError};
use super::templates::{self, template_picker};
use super::view::{self, Policies, confirm_removal, read_only_view, render_undo, url};
use super::{convert, lost_rights};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::impact::is_unreviewed;
use crate::components::item_url::item_name;
use crate::components::{GroupPicker, Tone, problem_text};
use crate::layout::{Notice, Section};

pub(super) const WRITE: &str = "system/write";

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Policies).await?;
    let search = PolicySearch::run(&call, &ctx).await?;
    if let ([only], false, false) =
        (search.matching.as_slice(), search.query.is_empty(), call.page_request.is_fragment)
    {
        return Ok(see_other(&url(&only.name)));
    }
    let picker = match ctx.has_right(WRITE) {
        true => template_picker(ctx.language, false),
        false => Html::default(),
    };
    let content = search.index(view::POLICIES_PATH, "").render_main(ctx.language, &picker);
    Ok(page_with_flash(&call, &ctx, ctx.language.say(msg::common_policies), &content, None))
}

/// `ANY /manage/policies/new`.
pub(crate) async fn new(call: Call) -> Result<Reply, Failure> {
    if has_valid_token(&call) {
        return submit(&call, Draft::from_form(&call.params, None)).await;
    }
    let ctx = AdminContext::open(&call, Section::Policies).await?;
    ctx.require_permission(WRITE)?;
    let search = PolicySearch::run(&call, &ctx).await?;
    let source = call.params.text("copy").and_then(|name| search.get(name));
    let draft = match (source, call.params.text("scope")) {
        (Some(policy), _) => Draft::copy(&policy.fields, &search.unused_name(policy.name.as_str())),
        (None, Some(scope)) => {
            let action = call.params.text("do").unwrap_or_default();
            Draft::from_template(scope, action, &search.unused_name(templates::policy_name(scope, action)))
        }
        (None, None) => {
            let picker = template_picker(ctx.language, true);
            let content = search.index(view::POLICIES_PATH, "").render_sidebar(ctx.language, &picker);
            return Ok(page_with_flash(
                &call,
                &ctx,
                ctx.language.say(msg::common_new_policy),
                &content,
                None,
            ));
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
    let search = PolicySearch::run(&call, &ctx).await?;
    let policy = search.get(&name).ok_or_else(|| not_found(&name))?;
    if ctx.has_right(WRITE) && call.params.text("ask") != Some("remove") {
        let draft = Draft::from_policy(policy);
        return form(&call, &ctx, search, draft, SaveError::default()).await;
    }
    let description = convert::policy(policy);
    let content = match ctx.has_right(WRITE) {
        true => {
            let request = PreviewLostRights { deleted: vec![name.clone()], ..PreviewLostRights::default() };
            let lost = call.run_as_action("system/previewLostRights", request).await?;
            let version = export([policy]);
            let removal = UpdatePolicy { name: name.clone(), expected: version.clone(), replacement: None };
            let impact = unless_refused(&call, removal).await?;
            confirm_removal(ctx.language, &description, &version, &ctx.csrf, &lost, impact.as_ref())
        }
        false => read_only_view(ctx.language, &description),
    };
    let content = search.index(&url(&name), &name).render_sidebar(ctx.language, &content);
    Ok(page_with_flash(&call, &ctx, &description.title(ctx.language), &content, Some(policy)))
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
    match call
        .run_as_action(
            "system/delPolicy",
            UpdatePolicy { name: name.to_owned(), expected, replacement: None },
        )
        .await
    {
        Ok(PolicyUpdateOutcome::Done) => {
            Ok(Flash::new("remove", name).redirect_to(call, view::POLICIES_PATH))
        }
        Ok(PolicyUpdateOutcome::Conflict(Some(current))) => {
            let problem = say!(call.page_request.language, policy_policy_changed_so_not);
            redisplay_form(
                call,
                Draft::from_policy(&current),
                SaveError { problem: Some(problem), ..SaveError::default() },
            )
            .await
        }
        Ok(PolicyUpdateOutcome::Conflict(None)) => Ok(see_other(view::POLICIES_PATH)),
        Err(failure @ Failure::Refused { .. }) => {
            show_refusal(call, load_draft(call, name).await?, failure).await
        }
        Err(other) => Err(other),
    }
}

#[derive(Default)]
struct SaveError {
    problem: Option<String>,
    conflict: Option<EditConflict>,
    lost_rights: LostRights,
    impact: Option<Impact>,
}

async fn submit(call: &Call, mut draft: Draft) -> Result<Reply, Failure> {
    let action = call.params.text("action").unwrap_or_default();
    match action {
        "off" => draft.policy.active = Some("False".to_owned()),
        "on" => draft.policy.active = Some("True".to_owned()),
        "save" | "impact" => {}
        _ => return redisplay_form(call, draft, SaveError::default()).await,
    }
    let language = call.page_request.language;
    let dry_run = call.run_as_action("system/explainPolicy", draft.dry_run()).await?;
    if !dry_run.problems.is_empty() || !draft.errors.is_empty() {
        let problem = language.say(msg::policy_policy_not_saved_fix);
        return redisplay_form(
            call,
            draft,
            SaveError { problem: Some(problem.to_owned()), ..SaveError::default() },
        )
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
    let texts = current.as_ref().map(|current| convert::differences(&current.fields, &edited.fields));
    let version = EditConflict { is_deleted: current.is_none(), differences: texts.unwrap_or_default() };
    draft.original = current.map_or_else(String::new, |current| export([current.as_ref()]));
    redisplay_form(call, draft, SaveError { conflict: Some(version), ..SaveError::default() }).await
}

async fn show_refusal(call: &Call, draft: Draft, failure: Failure) -> Result<Reply, Failure> {
    let Failure::Refused { refusal, .. } = &failure else { return Err(failure) };
    redisplay_form(
        call,
        draft,
        SaveError {
            problem: Some(problem_text(call.page_request.language, refusal)),
            ..SaveError::default()
        },
    )
    .await
}

async fn redisplay_form(call: &Call, draft: Draft, save_error: SaveError) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Policies).await?;
    // Live updates of the form do not need the policy list.
    let search = if call.page_request.is_fragment {
        PolicySearch::default()
    } else {
        PolicySearch::run(call, &ctx).await?
    };
    form(call, &ctx, search, draft, save_error).await
}

async fn form(
    call: &Call,
    ctx: &AdminContext,
    search: PolicySearch,
    draft: Draft,
    save_error: SaveError,
) -> Result<Reply, Failure> {
    let dry_run = call.run_as_action("system/explainPolicy", draft.dry_run()).await?;
    let check = CheckConditions::Draft(Arc::clone(&dry_run.policy));
    let warnings = if dry_run.problems.is_empty() {
        call.run_as_action("system/explainPolicy", check).await?
    } else {
        Vec::new()
    };
    let configuration = call.shared.node.configuration();
    let realms = configuration.realms.keys().map(ToString::to_string);
    let realms: Vec<String> = realms.filter(|realm| realm != ADMIN_REALM).collect();
    let PolicyFields { scope, action, .. } = &dry_run.policy.fields;
    let scope = Scope::named(scope);
    let (actions, choices) = (convert::actions(scope, action), convert::available_actions(scope, action));
    let error = |problem: &PolicyFieldError| FieldError {
        field: Some(problem.field.clone()),
        reason: call.page_request.language.localize(&problem.reason),
    };
    let errors: Vec<_> = dry_run.problems.iter().map(error).chain(draft.errors.iter().cloned()).collect();
    let policy = convert::policy(&dry_run.policy);
    let groups = GroupPicker::load(call, "").await;
    let editor = Editor {
        policy: &policy,
        raw_actions: action,
        is_new: draft.is_new,
        original_policy: &draft.original,
        actions: &actions,
        available_actions: &choices,
        action_query: &draft.action_query,
        groups: &groups,
        radius_clients: &configuration.radius_clients,
        realms: &realms,
        warnings: &warnings,
        scopes: &Scope::ALL.map(Scope::name),
        errors: &errors,
        problem: save_error.problem.as_deref(),
        impact: save_error.impact.as_ref(),
        pending_action: call
            .params
            .text("action")
            .filter(|action| matches!(*action, "on" | "off"))
            .unwrap_or("save"),
        conflict: save_error.conflict.as_ref(),
        lost_rights: &save_error.lost_rights,
        dry_run: &DryRun { user: &draft.user, client: &draft.client, result: &dry_run },
        added_index: draft.has_new_action.then(|| actions.len().saturating_sub(1)),
        csrf: &ctx.csrf,
    };
    let (current_url, open) = match draft.is_new {
        true => (view::POLICIES_PATH.to_owned(), ""),
        false => (url(&policy.name), policy.name.as_str()),
    };
    let content = search.index(&current_url, open).render_sidebar(ctx.language, &editor.render(ctx.language));
    let title = if draft.is_new {
        ctx.language.say(msg::common_new_policy).to_owned()
    } else {
        policy.title(ctx.language)
    };
    let is_stored = !draft.is_new && !has_valid_token(call);
    Ok(page_with_flash(call, ctx, &title, &content, is_stored.then_some(&*dry_run.policy)))
}

pub(super) fn page_with_flash(
    call: &Call,
    ctx: &AdminContext,
    title: &str,
    content: &Html,
    selected: Option<&Policy>,
) -> Reply {
    let flash = match selected {
        Some(policy) => policy_flash(call, ctx, policy),
        None => list_page_flash_message(call, ctx).map(|text| (text, None)),
    };
    let notice = flash.as_ref().map(|(text, undo)| Notice { tone: Tone::Success, text, undo: undo.clone() });
    ctx.page(title, content, notice)
}

fn policy_flash(call: &Call, ctx: &AdminContext, policy: &Policy) -> Option<(String, Option<Html>)> {
    let (language, name) = (ctx.language, policy.name.as_str());
    let undo = |action| Some(render_undo(language, name, &export([policy]), action, &ctx.csrf));
    match (Flash::read(call)?.action, policy.fields.active) {
        ("save", _) => Some((say!(language, policy_name_saved, name), None)),
        ("off", false) => Some((say!(language, policy_name_disabled, name), undo("on"))),
        ("on", true) => Some((say!(language, policy_name_enabled, name), undo("off"))),
        _ => None,
    }
}

fn list_page_flash_message(call: &Call, ctx: &AdminContext) -> Option<String> {
    let language = ctx.language;
    let Flash { action, subject: name, count } = Flash::read(call)?;
    match action {
        "remove" => Some(say!(language, policy_name_deleted, name)),
        "import" => Some(say!(language, policy_count_policies_imported, count)),
        _ => None,
    }
}

#[derive(Default)]
pub(super) struct PolicySearch {
    all: Vec<Arc<Policy>>,
    matching: Vec<model::Policy>,
    query: String,
    may_write: bool,
}

impl PolicySearch {
    pub(super) async fn run(call: &Call, ctx: &AdminContext) -> Result<Self, Failure> {
        let all = call
            .run_as_action("system/getPolicy", GetPolicy { include_inactive: true, ..GetPolicy::default() })
            .await?;
        let query = call.params.text("q").unwrap_or_default().trim().to_owned();
        let description = all.iter().map(|policy| convert::policy(policy));
        let matching = description.filter(|policy| policy.matches(ctx.language, &query)).collect();
        Ok(Self { all, matching, query, may_write: ctx.has_right(WRITE) })
    }

    pub(super) fn get(&self, name: &str) -> Option<&Policy> {
        self.all.iter().find(|policy| policy.name.as_str() == name).map(AsRef::as_ref)
    }

    /// Returns an unused policy name derived from `text`.
    fn unused_name(&self, text: &str) -> String {
        let is_name_char = |c: &char| c.is_ascii_alphanumeric() || *c == '_';
        let base: String = text.chars().take_while(is_name_char).collect();
        let base = if base.is_empty() { "policy".to_owned() } else { base };
        let mut names =
            std::iter::once(base.clone()).chain((2_u64..).map(|number| format!("{base}_{number}")));
        names.find(|name| self.get(name).is_none()).unwrap_or(base)
    }

    pub(super) fn index<'a>(&'a self, current_url: &'a str, selected: &'a str) -> Policies<'a> {
        let Self { matching, query, may_write, .. } = self;
        Policies { list: matching, query, current_url, selected, may_write: *may_write }
    }
}
