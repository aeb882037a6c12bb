//! `/manage/policies`: the policy list and the editor with its live dry run.

use std::sync::Arc;

use maud::Markup;
use tessera_api_http::call::Call;
use tessera_api_http::csrf::has_valid_token;
use tessera_api_http::error::{Failure, message};
use tessera_api_http::reply::{Reply, see_other};
use tessera_api_http::say;
use tessera_core::decide::system::policy::Problem;
use tessera_core::decide::system::policy::{GetPolicy, RevisePolicy, Revised};
use tessera_core::decision::Refusal;
use tessera_core::policy::catalogue::definitions;
use tessera_core::policy::exchange::export;
use tessera_core::policy::{Fields, Policy, Scope};
use tessera_core::resolver_name::ADMIN_REALM;

use super::draft::Draft;
use super::dry_run::DryRun;
use super::editor::FieldError;
use super::editor::{Editor, Version};
use super::templates::start;
use super::view::{self, Policies, address, ask_remove, shown, undo};
use super::{convert, templates};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::Tone;
use crate::layout::{Notice, Section};

pub(super) const WRITE: &str = "system/write";

/// `GET /manage/policies`.
pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Policies).await?;
    let found = Found::run(&call, &ctx).await?;
    if let ([only], false, false) =
        (found.fitting.as_slice(), found.query.is_empty(), call.page_request.is_part)
    {
        return Ok(see_other(&address(&only.name)));
    }
    let begin = match ctx.may(WRITE) {
        true => start(ctx.language, &scopes(), false),
        false => Markup::default(),
    };
    let content = found.index(view::ADDRESS, "").alone(ctx.language, &begin);
    Ok(answer(&call, &ctx, ctx.language.say("Policies", "Richtlinien"), &content, None))
}

/// `ANY /manage/policies/new`.
pub(crate) async fn new(call: Call) -> Result<Reply, Failure> {
    if has_valid_token(&call) {
        return changed(&call, Draft::sent(&call.params, None)).await;
    }
    let ctx = AdminContext::open(&call, Section::Policies).await?;
    ctx.need(WRITE)?;
    let found = Found::run(&call, &ctx).await?;
    let copied = call.params.text("copy").and_then(|name| found.get(name));
    let draft = match (copied, call.params.text("scope")) {
        (Some(policy), _) => Draft::copy(&policy.fields, &found.free_name(policy.name.as_str())),
        (None, Some(scope)) => {
            let action = call.params.text("do").unwrap_or_default();
            Draft::begin(scope, action, &found.free_name(action))
        }
        (None, None) => {
            let begin = start(ctx.language, &scopes(), true);
            let content = found.index(view::ADDRESS, "").around(ctx.language, &begin);
            return Ok(answer(
                &call,
                &ctx,
                ctx.language.say("New policy", "Neue Richtlinie"),
                &content,
                None,
            ));
        }
    };
    form(&call, &ctx, found, draft, SaveError::default()).await
}

/// `ANY /manage/policies/{name}`.
pub(crate) async fn one(call: Call) -> Result<Reply, Failure> {
    let name = call.at("name").to_owned();
    if has_valid_token(&call) {
        return match (call.params.text("action"), call.params.has("s.action")) {
            (Some("remove"), _) => remove(&call, &name).await,
            (_, true) => changed(&call, Draft::sent(&call.params, Some(&name))).await,
            // The undo button submits only the original version, not the form fields.
            (_, false) => {
                let stored = stored(&call, &name).await?;
                let seen = call.params.text("seen").unwrap_or_default().to_owned();
                changed(&call, Draft { seen, ..stored }).await
            }
        };
    }
    let ctx = AdminContext::open(&call, Section::Policies).await?;
    let found = Found::run(&call, &ctx).await?;
    let policy = found.get(&name).ok_or_else(|| missing(&name))?;
    if ctx.may(WRITE) && call.params.text("ask") != Some("remove") {
        let draft = Draft::stored(policy);
        return form(&call, &ctx, found, draft, SaveError::default()).await;
    }
    let told = convert::policy(policy);
    let content = match ctx.may(WRITE) {
        true => ask_remove(ctx.language, &told, &export([policy]), &ctx.csrf),
        false => shown(ctx.language, &told),
    };
    let content = found.index(&address(&name), &name).around(ctx.language, &content);
    Ok(answer(&call, &ctx, &told.title(ctx.language), &content, Some(policy)))
}

fn scopes() -> Vec<templates::Scope> {
    let all = Scope::ALL.into_iter();
    let scopes =
        all.map(|scope| templates::Scope { name: scope.name(), actions: definitions(scope).count() });
    scopes.filter(|scope| scope.actions > 0).collect()
}

fn missing(name: &str) -> Refusal {
    Refusal::Other(format!("there is no policy '{name}'"))
}

async fn stored(call: &Call, name: &str) -> Result<Draft, Failure> {
    let request = GetPolicy { name: Some(name.to_owned()), inactive: true, ..GetPolicy::default() };
    let found = call.run_as("system/getPolicy", request).await?;
    Ok(Draft::stored(found.first().ok_or_else(|| missing(name))?))
}

async fn remove(call: &Call, name: &str) -> Result<Reply, Failure> {
    let seen = call.params.text("seen").unwrap_or_default().to_owned();
    match call.run_as("system/delPolicy", RevisePolicy { name: name.to_owned(), seen, becomes: None }).await {
        Ok(Revised::Done) => Ok(Flash { what: "remove", about: name, count: 1 }.back_to(view::ADDRESS)),
        // Ask again, showing the current version.
        Ok(Revised::Overtaken(Some(_))) => Ok(see_other(&format!("{}?ask=remove", address(name)))),
        Ok(Revised::Overtaken(None)) => Ok(see_other(view::ADDRESS)),
        Err(Failure::Refused { refusal, .. }) => {
            let draft = stored(call, name).await?;
            edited(call, draft, SaveError { problem: Some(message(&refusal)), ..SaveError::default() }).await
        }
        Err(other) => Err(other),
    }
}

#[derive(Default)]
struct SaveError {
    problem: Option<String>,
    overtaken: Option<Version>,
}

async fn changed(call: &Call, mut draft: Draft) -> Result<Reply, Failure> {
    let action = call.params.text("action").unwrap_or_default();
    match action {
        "off" => draft.policy.active = Some("False".to_owned()),
        "on" => draft.policy.active = Some("True".to_owned()),
        "save" => {}
        _ => return edited(call, draft, SaveError::default()).await,
    }
    let language = call.page_request.language;
    let trial = call.run_as("system/explainPolicy", draft.trial()).await?;
    if !trial.problems.is_empty() || !draft.faults.is_empty() {
        let problem = language.say(
            "The policy was not saved. Fix the marked fields.",
            "Die Richtlinie wurde nicht gespeichert. Korrigieren Sie die markierten Felder.",
        );
        return edited(call, draft, SaveError { problem: Some(problem.to_owned()), ..SaveError::default() })
            .await;
    }
    let name = draft.name();
    let becomes = Some(draft.policy.clone());
    match call
        .run_as("system/setPolicy", RevisePolicy { name: name.clone(), seen: draft.seen.clone(), becomes })
        .await
    {
        Ok(Revised::Done) => Ok(Flash { what: action, about: "", count: 1 }.back_to(&address(&name))),
        Ok(Revised::Overtaken(now)) => {
            let texts = now.as_ref().map(|now| convert::differences(&now.fields, &trial.policy.fields));
            let version = Version { is_gone: now.is_none(), texts: texts.unwrap_or_default() };
            draft.seen = now.map_or_else(String::new, |now| export([now.as_ref()]));
            edited(call, draft, SaveError { overtaken: Some(version), ..SaveError::default() }).await
        }
        Err(Failure::Refused { refusal, .. }) => {
            edited(call, draft, SaveError { problem: Some(message(&refusal)), ..SaveError::default() }).await
        }
        Err(other) => Err(other),
    }
}

async fn edited(call: &Call, draft: Draft, save_error: SaveError) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Policies).await?;
    // Live updates of the form do not need the policy list.
    let found = if call.page_request.is_part { Found::default() } else { Found::run(call, &ctx).await? };
    form(call, &ctx, found, draft, save_error).await
}

async fn form(
    call: &Call,
    ctx: &AdminContext,
    found: Found,
    draft: Draft,
    save_error: SaveError,
) -> Result<Reply, Failure> {
    let trial = call.run_as("system/explainPolicy", draft.trial()).await?;
    let configuration = call.shared.node.configuration();
    let realms = configuration.realms.keys().map(ToString::to_string);
    let realms: Vec<String> = realms.filter(|realm| realm != ADMIN_REALM).collect();
    let Fields { scope, action, .. } = &trial.policy.fields;
    let scope = Scope::find(scope);
    let (actions, offers) = (convert::actions(scope, action), convert::offers(scope, action));
    let fault =
        |problem: &Problem| FieldError { place: Some(problem.text.clone()), reason: problem.reason.clone() };
    let faults: Vec<_> = trial.problems.iter().map(fault).chain(draft.faults.iter().cloned()).collect();
    let policy = convert::policy(&trial.policy);
    let editor = Editor {
        policy: &policy,
        column: action,
        is_new: draft.is_new,
        seen: &draft.seen,
        actions: &actions,
        offers: &offers,
        find: &draft.find,
        realms: &realms,
        scopes: &Scope::ALL.map(Scope::name),
        faults: &faults,
        problem: save_error.problem.as_deref(),
        overtaken: save_error.overtaken.as_ref(),
        trial: &DryRun { user: &draft.user, client: &draft.client, result: &trial },
        added: draft.is_added.then(|| actions.len().saturating_sub(1)),
        csrf: &ctx.csrf,
    };
    let (here, open) = match draft.is_new {
        true => (view::ADDRESS.to_owned(), ""),
        false => (address(&policy.name), policy.name.as_str()),
    };
    let content = found.index(&here, open).around(ctx.language, &editor.show(ctx.language));
    let title = if draft.is_new {
        ctx.language.say("New policy", "Neue Richtlinie").to_owned()
    } else {
        policy.title(ctx.language)
    };
    let is_stored = !draft.is_new && !has_valid_token(call);
    Ok(answer(call, ctx, &title, &content, is_stored.then_some(&*trial.policy)))
}

pub(super) fn answer(
    call: &Call,
    ctx: &AdminContext,
    title: &str,
    content: &Markup,
    open: Option<&Policy>,
) -> Reply {
    let told = match open {
        Some(policy) => told_about(call, ctx, policy),
        None => told_about_others(call, ctx).map(|text| (text, None)),
    };
    let notice = told.as_ref().map(|(text, undo)| Notice { tone: Tone::Good, text, undo: undo.clone() });
    ctx.page(title, content, notice)
}

fn told_about(call: &Call, ctx: &AdminContext, policy: &Policy) -> Option<(String, Option<Markup>)> {
    let (language, name) = (ctx.language, policy.name.as_str());
    let undo = |action| Some(undo(language, name, &export([policy]), action, &ctx.csrf));
    match (call.params.text("did")?, policy.fields.active) {
        ("save", _) => Some((say!(language, "{name} saved", "{name} gespeichert"), None)),
        ("off", false) => {
            Some((say!(language, "{name} disabled", "{name} deaktiviert"), undo("on")))
        }
        ("on", true) => Some((say!(language, "{name} enabled", "{name} aktiviert"), undo("off"))),
        _ => None,
    }
}

/// Returns the flash message for the list. The name comes from the URL and is untrusted, so it is validated.
fn told_about_others(call: &Call, ctx: &AdminContext) -> Option<String> {
    let language = ctx.language;
    let name = call.params.text("about").unwrap_or_default();
    let is_name = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    let count = call.params.text("count").map_or(Some(1), |count| count.parse::<u64>().ok())?;
    match call.params.text("did")? {
        "remove" if is_name => Some(say!(language, "{name} deleted", "{name} gelöscht")),
        "import" if count == 1 => {
            Some(language.say("1 policy imported", "1 Richtlinie importiert").to_owned())
        }
        "import" => Some(say!(language, "{count} policies imported", "{count} Richtlinien importiert")),
        _ => None,
    }
}

#[derive(Default)]
pub(super) struct Found {
    all: Vec<Arc<Policy>>,
    fitting: Vec<view::Policy>,
    query: String,
    may_write: bool,
}

impl Found {
    pub(super) async fn run(call: &Call, ctx: &AdminContext) -> Result<Self, Failure> {
        let all =
            call.run_as("system/getPolicy", GetPolicy { inactive: true, ..GetPolicy::default() }).await?;
        let query = call.params.text("q").unwrap_or_default().trim().to_owned();
        let told = all.iter().map(|policy| convert::policy(policy));
        let fitting = told.filter(|policy| policy.has(ctx.language, &query)).collect();
        Ok(Self { all, fitting, query, may_write: ctx.may(WRITE) })
    }

    pub(super) fn get(&self, name: &str) -> Option<&Policy> {
        self.all.iter().find(|policy| policy.name.as_str() == name).map(AsRef::as_ref)
    }

    /// Returns an unused policy name derived from `text`.
    fn free_name(&self, text: &str) -> String {
        let legal = |letter: &char| letter.is_ascii_alphanumeric() || *letter == '_';
        let base: String = text.chars().take_while(legal).collect();
        let base = if base.is_empty() { "policy".to_owned() } else { base };
        let mut names =
            std::iter::once(base.clone()).chain((2_u64..).map(|number| format!("{base}_{number}")));
        names.find(|name| self.get(name).is_none()).unwrap_or(base)
    }

    pub(super) fn index<'a>(&'a self, here: &'a str, open: &'a str) -> Policies<'a> {
        let Self { fitting, query, may_write, .. } = self;
        Policies { list: fitting, query, here, open, may_write: *may_write }
    }
}
