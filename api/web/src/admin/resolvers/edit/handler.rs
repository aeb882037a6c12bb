//! `/manage/stores/new` and `/manage/stores/{name}`: tests and saves a resolver.

use std::sync::Arc;

use maud::Html;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::Params;
use tessera_api_http::reply::Reply;
use tessera_core::configuration::fields::{Role, by_role};
use tessera_core::decide::impact::DraftChange;
use tessera_core::decide::system::strict::Checked;
use tessera_core::decide::users::resolver::{
    DelResolver, GetResolver, MigrateResolver, MigrationSummary, ResolverView, SetResolver, TestResolver,
    TestResolverDraft,
};
use tessera_core::decide::users::resolver_overview::{GetResolverOverview, ResolverOverview};
use tessera_core::decision::Refusal;
use tessera_core::decision::facts::ResolverTest;
use tessera_core::record::Key;
use tessera_core::user::UserEntry;
use tessera_texts::{msg, say};

use super::view::ResolverForm;
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::Editor;
use crate::admin::resolvers::detail::{self, Dialog, ResolverPage};
use crate::admin::resolvers::fields::{self, FieldValues};
use crate::admin::resolvers::form_outcome::{FormOutcome, saved_without_realm_reply};
use crate::admin::resolvers::test_result::{SampleUser, TestResult, render_failure};
use crate::admin::resolvers::view::{ResolverType, resolver_url, type_selection_page};
use crate::admin::resolvers::{self, realm_assignment, replacement, user_import};
use crate::components::{Tone, extract_refusal};
use crate::layout::{Notice, Section};

struct EditPage {
    kind: ResolverType,
    /// The current name; `None` for a new resolver.
    current_name: Option<String>,
    has_realm: bool,
    is_read_only: bool,
    /// The initial field values.
    values: FieldValues,
    has_password: bool,
    address: String,
}

/// `ANY /manage/stores/new`.
pub(crate) async fn new(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Resolvers).await?;
    if !ctx.has_right("tools/import_users") {
        ctx.require_permission("system/write")?;
    }
    let from = match call.params.get_owned("from") {
        Some(name) => call.run_as_action("system/getResolver", GetResolver { resolver: Some(name) }).await?,
        None => None,
    };
    let kind =
        from.as_ref().map(fields::kind).or_else(|| call.params.text("kind").and_then(ResolverType::parse));
    let title = ctx.language.say(msg::resolver_new_resolver);
    let (kind, address) = match kind {
        None | Some(ResolverType::Administrators) => {
            return Ok(ctx.page(
                title,
                &type_selection_page(ctx.language, &resolvers::handler::available_resolver_types(&ctx)),
                None,
            ));
        }
        Some(kind) => (kind, format!("/manage/stores/new?kind={}", kind.code())),
    };
    if kind == ResolverType::Imported {
        return user_import::handler::new(call, &ctx, &address).await;
    }
    let content = EditPage {
        kind,
        current_name: None,
        has_realm: false,
        is_read_only: false,
        values: from.as_ref().map_or_else(|| fields::preset(kind), fields::stored_values),
        has_password: false,
        address,
    };
    match content.handle_form(&call, &ctx, Editor::open(&call)).await? {
        FormOutcome::Done(reply) => Ok(reply),
        FormOutcome::Form(form) => {
            Ok(ctx.page(title, &detail::new_resolver_page(ctx.language, kind, &form), None))
        }
    }
}

/// `ANY /manage/stores/{name}`.
pub(crate) async fn detail_page(call: Call) -> Result<Reply, Failure> {
    let name = call.path_param("name").to_owned();
    let ctx = AdminContext::open(&call, Section::Resolvers).await?;
    let editor = Editor::open(&call);
    let outcome = match call.params.text("action") {
        Some("remove") => remove(&call, &name).await,
        Some("move") => migrate(&call, &name).await,
        Some(action @ ("replace" | "preview-replacement")) => {
            Box::pin(replacement::page(&call, &ctx, &name, action != "replace")).await.map(Some)
        }
        _ => Ok(None),
    };
    let problem = match outcome {
        Ok(Some(reply)) => return Ok(reply),
        Ok(None) => None,
        Err(failure) => Some(TestResult::from(&extract_refusal(failure)?).render(ctx.language)),
    };
    let overview = call
        .run_as_action("system/getResolvers", GetResolverOverview { probe_only: Some(name.clone()) })
        .await?;
    let found = overview.resolvers.iter().find(|(view, _)| view.name == name);
    let (view, realms) = found.ok_or_else(|| Refusal::UnknownResolver(name.clone()))?;
    let realms: Vec<String> = realms.iter().map(ToString::to_string).collect();
    let kind = fields::kind(view);
    let form = match kind {
        ResolverType::Administrators => None,
        ResolverType::Imported if !ctx.has_right("tools/import_users") => None,
        ResolverType::Imported => match user_import::handler::change(&call, &ctx, view).await? {
            FormOutcome::Done(reply) => return Ok(reply),
            FormOutcome::Form(form) => Some(form),
        },
        ResolverType::ActiveDirectory
        | ResolverType::Directory
        | ResolverType::Entra
        | ResolverType::Scim
        | ResolverType::Database
        | ResolverType::File => {
            let page = EditPage::from_view(view, kind, !realms.is_empty(), &ctx);
            match page.handle_form(&call, &ctx, editor).await? {
                FormOutcome::Done(reply) => return Ok(reply),
                FormOutcome::Form(form) => Some(form),
            }
        }
    };
    let unreachable =
        overview.unavailable_resolvers.get(&view.spec).map(|error| render_failure(ctx.language, error));
    let page = ResolverPage {
        name: &name,
        kind,
        realms: &realms,
        linked: &view.linked,
        count: count_users(&call, view).await?,
        is_reachable: unreachable.is_none(),
        problem: problem.or(unreachable.filter(|_| call.params.text("action").is_none())),
        may_change: ctx.has_right("system/write"),
        migration_targets: &migration_targets(&ctx, &overview, view),
        dialog: call.params.text("ask").map(Dialog::parse).unwrap_or_default(),
        csrf: &ctx.csrf,
    };
    let content = page.render(ctx.language, form.as_ref());
    Ok(page_with_flash(&call, &ctx, &name, &content))
}

/// Returns the resolvers to which the administrator may move tokens.
fn migration_targets(ctx: &AdminContext, all: &ResolverOverview, view: &ResolverView) -> Vec<String> {
    match ctx.has_right("tools/migrate_resolver") {
        true => resolvers::handler::other_resolvers(all, &[view.name.as_str()]),
        false => Vec::new(),
    }
}

/// Counts imported users. Other resolver types are skipped because counting would require a full query.
async fn count_users(call: &Call, view: &ResolverView) -> Result<Option<u64>, Failure> {
    if fields::kind(view) != ResolverType::Imported {
        return Ok(None);
    }
    let test_result =
        call.run_as_action("admin/testresolver", TestResolver { name: Some(view.name.clone()) }).await?;
    Ok(match test_result.outcome {
        Ok(ResolverTest::RowCount(rows) | ResolverTest::RowsWithWarning { rows, .. }) => Some(rows),
        Ok(ResolverTest::Users { .. }) | Err(_) => None,
    })
}

async fn remove(call: &Call, name: &str) -> Result<Option<Reply>, Failure> {
    let request = DelResolver { resolver: Some(name.to_owned()) };
    call.run_as_action("system/delResolver", Checked { request, is_strict: true }).await?;
    Ok(Some(Flash::new("remove", name).redirect_to(call, "/manage/stores")))
}

async fn migrate(call: &Call, name: &str) -> Result<Option<Reply>, Failure> {
    let request = MigrateResolver { from: Some(name.to_owned()), to: call.params.get_owned("to") };
    let MigrationSummary { to, tokens, total, .. } =
        call.run_as_action("tools/migrate_resolver", request).await?;
    let page = format!("{}?of={total}", resolver_url(name));
    Ok(Some(Flash { action: "move", subject: &to.name, count: tokens }.redirect_to(call, &page)))
}

fn page_with_flash(call: &Call, ctx: &AdminContext, name: &str, content: &Html) -> Reply {
    let Some(Flash { action: "move", subject: to, count }) = Flash::read(call) else {
        return ctx.page_with_flash(call, name, content);
    };
    let total: usize = call.params.text("of").and_then(|total| total.parse().ok()).unwrap_or(count);
    let text = match total.saturating_sub(count) {
        0 => say!(ctx.language, resolver_count_total_tokens_moved, count, total, to),
        remaining => say!(ctx.language, resolver_count_total_tokens_moved_no, count, total, to, remaining),
    };
    let tone = if count < total { Tone::Warn } else { Tone::Success };
    ctx.page(name, content, Some(Notice { tone, text: &text, undo: None }))
}

impl EditPage {
    fn from_view(view: &ResolverView, kind: ResolverType, has_realm: bool, ctx: &AdminContext) -> Self {
        let account =
            by_role(fields::fields_of(kind), Role::Account).and_then(|field| view.data.get(field.key));
        Self {
            kind,
            current_name: Some(view.name.clone()),
            has_realm,
            is_read_only: view.readonly || !ctx.has_right("system/write"),
            values: fields::stored_values(view),
            has_password: kind == ResolverType::Scim || account.is_some_and(|name| !name.is_empty()),
            address: resolver_url(&view.name),
        }
    }

    async fn handle_form(
        &self,
        call: &Call,
        ctx: &AdminContext,
        mut editor: Editor,
    ) -> Result<FormOutcome, Failure> {
        let stored = self.current_name.as_deref();
        let mut placement =
            realm_assignment::name_and_realm_fields(call, self.kind, stored, self.has_realm).await?;
        let test_result = match call.params.text("action") {
            Some("try") => Some(self.test(call).await?),
            Some("save") => match Box::pin(self.save(call, ctx, &editor)).await {
                Ok(reply) => return Ok(FormOutcome::Done(reply)),
                Err(failure) => {
                    let refusal = extract_refusal(failure)?;
                    editor.refusal = Some(refusal.clone()).filter(Refusal::is_stale);
                    placement.problem = realm_assignment::is_name_or_realm_error(&refusal)
                        .then(|| call.page_request.language.localize(&(&refusal).into()));
                    (placement.problem.is_none() && !editor.is_stale()).then(|| TestResult::from(&refusal))
                }
            },
            _ => None,
        };
        let form = ResolverForm {
            kind: self.kind,
            address: &self.address,
            values: &self.values,
            has_password: self.has_password,
            is_stored: stored.is_some(),
            is_read_only: self.is_read_only,
            test_result: test_result.as_ref(),
            name_and_realm: &placement,
            editor: &editor,
        };
        Ok(FormOutcome::Form(form.render(ctx.language)))
    }

    fn definition(&self, params: &Params) -> Result<SetResolver, Refusal> {
        Ok(SetResolver {
            name: params.get_owned("name").map(|name| name.trim().to_owned()),
            kind: Some(fields::type_name(self.kind).to_owned()),
            previous_name: self.current_name.clone(),
            readonly: None,
            parameters: fields::to_parameters(&self.values, params)?,
        })
    }

    async fn test(&self, call: &Call) -> Result<TestResult, Failure> {
        let definition = match self.definition(&call.params) {
            Ok(definition) => definition,
            Err(refusal) => return Ok(TestResult::from(&refusal)),
        };
        let is_plaintext = is_unencrypted(&definition);
        Ok(match call.run_as_action("admin/testresolver", TestResolverDraft(definition)).await {
            Ok(Ok(sample)) => TestResult::Success {
                sample: sample.first.iter().map(sample_user).collect(),
                count: sample.users,
                note: sample.problem,
                is_unencrypted: is_plaintext,
            },
            Ok(Err(error)) => TestResult::Failure(error),
            Err(failure) => TestResult::from(&extract_refusal(failure)?),
        })
    }

    async fn save(&self, call: &Call, ctx: &AdminContext, editor: &Editor) -> Result<Reply, Failure> {
        let definition = self.definition(&call.params)?;
        let name = definition.name.clone().unwrap_or_default();
        let record = Key::Resolver(self.current_name.as_deref().unwrap_or(&name).into());
        let submission = editor.submission(definition, vec![record], self.current_name.is_none());
        let realm = match realm_assignment::selected_realm(call).await {
            Ok(realm) => realm,
            // A repeated submission finds the name of its new realm taken.
            Err(failure) => match call.run_as_action("config/preview", DraftChange(submission.clone())).await
            {
                Ok((previewed, _)) if previewed.reply.is_none() => None,
                Ok(_) | Err(_) => return Err(failure),
            },
        };
        call.run_as_action("system/setResolver", submission).await?;
        if let Some(realm) = realm
            && let Err(problem) = realm_assignment::add_to_realm(call, &realm, &name).await
        {
            return Ok(saved_without_realm_reply(ctx, &name, &extract_refusal(problem)?));
        }
        let (action, page) = match self.current_name {
            None => ("create", "/manage/stores".to_owned()),
            Some(_) => ("save", resolver_url(&name)),
        };
        Ok(Flash::new(action, &name).redirect_to(call, &page))
    }
}

/// Returns true if passwords would be sent to the directory unencrypted.
fn is_unencrypted(definition: &SetResolver) -> bool {
    let text = |name: &str| definition.parameters.get(name).map_or("", String::as_str);
    text("EnforceTLS") == "False" && text("LDAPURI").split(',').any(|uri| uri.trim().starts_with("ldap://"))
}

fn sample_user(entry: &Arc<UserEntry>) -> SampleUser {
    let text = |name: &str| entry.attributes.get(name).map_or("", String::as_str);
    let phone = if text("mobile").is_empty() { text("phone") } else { text("mobile") };
    SampleUser {
        name: format!("{} {}", text("givenname"), text("surname")).trim().to_owned(),
        login: entry.login.clone(),
        email: text("email").to_owned(),
        phone: phone.to_owned(),
    }
}
