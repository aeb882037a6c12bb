//! `/manage/stores/new` and `/manage/stores/{name}`: tests and saves a resolver.

use std::sync::Arc;

use maud::Markup;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::Params;
use tessera_api_http::reply::Reply;
use tessera_api_http::say;
use tessera_core::decide::users::overview::{Everything, Overview};
use tessera_core::decide::users::resolver::{
    DelResolver, Draft, GetResolver, MigrateResolver, Migrated, ResolverView, SetResolver, TestResolver,
};
use tessera_core::decision::Refusal;
use tessera_core::facts::ResolverTest;
use tessera_core::user::UserEntry;

use super::view::{ResolverForm, Values};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::resolvers::detail::{self, Dialog, ResolverPage};
use crate::admin::resolvers::handler::refusal;
use crate::admin::resolvers::test_result::{SampleUser, TestResult, failure};
use crate::admin::resolvers::view::{ResolverType, choose, resolver_address};
use crate::admin::resolvers::{self, diagnosis, fields, import, placement};
use crate::components::Tone;
use crate::layout::{Notice, Section};

struct EditPage {
    kind: ResolverType,
    /// The current name; `None` for a new resolver.
    stored: Option<String>,
    has_realm: bool,
    is_fixed: bool,
    /// The initial field values.
    values: Values,
    has_password: bool,
    address: String,
}

/// `ANY /manage/stores/new`.
pub(crate) async fn new(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Stores).await?;
    if !ctx.may("tools/import_users") {
        ctx.need("system/write")?;
    }
    let from = match call.params.owned("from") {
        Some(name) => call.run_as("system/getResolver", GetResolver { resolver: Some(name) }).await?,
        None => None,
    };
    let kind =
        from.as_ref().map(fields::kind).or_else(|| call.params.text("kind").and_then(ResolverType::of));
    let title = ctx.language.say("New resolver", "Neuer Resolver");
    let (kind, address) = match kind {
        None | Some(ResolverType::Administrators) => {
            return Ok(ctx.page(title, &choose(ctx.language, &resolvers::handler::kinds(&ctx)), None));
        }
        Some(kind) => (kind, format!("/manage/stores/new?kind={}", kind.code())),
    };
    if kind == ResolverType::People {
        return import::handler::new(call, &ctx, &address).await;
    }
    let sheet = EditPage {
        kind,
        stored: None,
        has_realm: false,
        is_fixed: false,
        values: from.as_ref().map_or_else(|| fields::preset(kind), fields::stored),
        has_password: false,
        address,
    };
    match sheet.answer(&call, &ctx).await? {
        Answer::Done(reply) => Ok(reply),
        Answer::Form(form) => Ok(ctx.page(title, &detail::new(ctx.language, kind, &form), None)),
    }
}

/// `ANY /manage/stores/{name}`.
pub(crate) async fn one(call: Call) -> Result<Reply, Failure> {
    let name = call.at("name").to_owned();
    let ctx = AdminContext::open(&call, Section::Stores).await?;
    let acted = match call.params.text("action") {
        Some("remove") => remove(&call, &name).await,
        Some("move") => migrate(&call, &name).await,
        _ => Ok(None),
    };
    let problem = match acted {
        Ok(Some(reply)) => return Ok(reply),
        Ok(None) => None,
        Err(failure) => Some(diagnosis::handler::refused(&refusal(failure)?).show(ctx.language)),
    };
    let all = call.run_as("system/getResolvers", Overview { asked: Some(name.clone()) }).await?;
    let found = all.resolvers.iter().find(|(view, _)| view.name == name);
    let (view, realms) = found.ok_or_else(|| Refusal::UnknownResolver(name.clone()))?;
    let realms: Vec<String> = realms.iter().map(ToString::to_string).collect();
    let kind = fields::kind(view);
    let form = match kind {
        ResolverType::Administrators => None,
        ResolverType::People if !ctx.may("tools/import_users") => None,
        ResolverType::People => match import::handler::change(&call, &ctx, view).await? {
            Answer::Done(reply) => return Ok(reply),
            Answer::Form(form) => Some(form),
        },
        ResolverType::ActiveDirectory
        | ResolverType::Directory
        | ResolverType::Database
        | ResolverType::File => {
            match EditPage::of(view, kind, !realms.is_empty(), &ctx).answer(&call, &ctx).await? {
                Answer::Done(reply) => return Ok(reply),
                Answer::Form(form) => Some(form),
            }
        }
    };
    let silent =
        all.silent.get(&view.spec).map(|text| diagnosis::handler::explained(text).show(ctx.language));
    let page = ResolverPage {
        name: &name,
        kind,
        realms: &realms,
        count: count(&call, view).await?,
        answers: silent.is_none(),
        problem: problem.or(silent.filter(|_| call.params.text("action").is_none())),
        may_change: ctx.may("system/write"),
        targets: &targets(&ctx, &all, view),
        ask: call.params.text("ask").map(Dialog::of).unwrap_or_default(),
        csrf: &ctx.csrf,
    };
    let content = page.show(ctx.language, form.as_ref());
    Ok(told(&call, &ctx, &name, &content))
}

/// Returns the resolvers to which the administrator may move tokens.
fn targets(ctx: &AdminContext, all: &Everything, view: &ResolverView) -> Vec<String> {
    match ctx.may("tools/migrate_resolver") {
        true => resolvers::handler::others(all, &[view.name.as_str()]),
        false => Vec::new(),
    }
}

/// Counts imported users. Other resolver types are skipped because counting would require a full query.
async fn count(call: &Call, view: &ResolverView) -> Result<Option<u64>, Failure> {
    if fields::kind(view) != ResolverType::People {
        return Ok(None);
    }
    let tested = call.run_as("admin/testresolver", TestResolver { name: Some(view.name.clone()) }).await?;
    Ok(match tested.outcome {
        Ok(ResolverTest::Rows(rows)) => Some(rows),
        Ok(ResolverTest::Partly { .. } | ResolverTest::Users { .. }) | Err(_) => None,
    })
}

async fn remove(call: &Call, name: &str) -> Result<Option<Reply>, Failure> {
    call.run_as("system/delResolver", DelResolver { resolver: Some(name.to_owned()) }).await?;
    Ok(Some(Flash { what: "remove", about: name, count: 1 }.back_to("/manage/stores")))
}

async fn migrate(call: &Call, name: &str) -> Result<Option<Reply>, Failure> {
    let request = MigrateResolver { from: Some(name.to_owned()), to: call.params.owned("to") };
    let Migrated { to, tokens, of, .. } = call.run_as("tools/migrate_resolver", request).await?;
    let page = format!("{}?of={of}", resolver_address(name));
    Ok(Some(Flash { what: "move", about: &to.name, count: tokens }.back_to(&page)))
}

fn told(call: &Call, ctx: &AdminContext, name: &str, content: &Markup) -> Reply {
    if call.params.text("did") != Some("move") {
        return ctx.answer(call, name, content);
    }
    let number = |name: &str, absent: u64| call.params.number::<u64>(name).ok().flatten().unwrap_or(absent);
    let (count, of) = (number("count", 1), number("of", 0));
    let to = call.params.text("about").unwrap_or_default();
    let text = match of.saturating_sub(count) {
        0 => say!(
            ctx.language,
            "{count} of {of} tokens moved to {to}.",
            "{count} von {of} Token nach {to} verschoben."
        ),
        left => say!(
            ctx.language,
            "{count} of {of} tokens moved to {to}. For the remaining {left}, the owner was not found there.",
            "{count} von {of} Token nach {to} verschoben. Bei {left} wurde der Besitzer dort nicht gefunden."
        ),
    };
    ctx.page(name, content, Some(Notice { tone: Tone::Good, text: &text, undo: None }))
}

pub(crate) enum Answer {
    Done(Reply),
    Form(Markup),
}

impl EditPage {
    fn of(view: &ResolverView, kind: ResolverType, has_realm: bool, ctx: &AdminContext) -> Self {
        let accounts = ["BINDDN", "User"];
        Self {
            kind,
            stored: Some(view.name.clone()),
            has_realm,
            is_fixed: view.readonly || !ctx.may("system/write"),
            values: fields::stored(view),
            has_password: accounts
                .iter()
                .any(|name| view.data.get(*name).is_some_and(|text| !text.is_empty())),
            address: resolver_address(&view.name),
        }
    }

    async fn answer(&self, call: &Call, ctx: &AdminContext) -> Result<Answer, Failure> {
        let stored = self.stored.as_deref();
        let mut placement = placement::placement(call, self.kind, stored, self.has_realm).await?;
        let tried = match call.params.text("action") {
            Some("try") => Some(self.test(call).await?),
            Some("save") => match self.save(call, ctx).await {
                Ok(reply) => return Ok(Answer::Done(reply)),
                Err(failure) => {
                    let refusal = refusal(failure)?;
                    placement.problem = placement::is_about_place(&refusal).then(|| refusal.to_string());
                    placement.problem.is_none().then(|| diagnosis::handler::refused(&refusal))
                }
            },
            _ => None,
        };
        let was_typed = |name: &&str| call.params.filled(name).is_some();
        let form = ResolverForm {
            kind: self.kind,
            address: &self.address,
            values: &fields::typed(self.values.clone(), &call.params),
            has_password: self.has_password,
            wants_password: !call.page_request.is_part && ["BINDPW", "Password"].iter().any(was_typed),
            is_stored: stored.is_some(),
            is_fixed: self.is_fixed,
            tried: tried.as_ref(),
            placement: &placement,
            csrf: &ctx.csrf,
        };
        Ok(Answer::Form(form.show(ctx.language)))
    }

    fn definition(&self, params: &Params) -> Result<SetResolver, Refusal> {
        Ok(SetResolver {
            name: params.owned("name").map(|name| name.trim().to_owned()),
            kind: Some(fields::type_name(self.kind).to_owned()),
            previous_name: self.stored.clone(),
            readonly: None,
            parameters: fields::sent(&self.values, params)?,
        })
    }

    async fn test(&self, call: &Call) -> Result<TestResult, Failure> {
        let definition = match self.definition(&call.params) {
            Ok(definition) => definition,
            Err(refusal) => return Ok(diagnosis::handler::refused(&refusal)),
        };
        let is_open = is_open(&definition);
        Ok(match call.run_as("admin/testresolver", Draft(definition)).await {
            Ok(Ok(sample)) => TestResult::Works {
                first: sample.first.iter().map(person).collect(),
                count: sample.users,
                note: sample.problem,
                is_open,
            },
            Ok(Err(text)) => diagnosis::handler::explained(&text),
            Err(failure) => diagnosis::handler::refused(&refusal(failure)?),
        })
    }

    async fn save(&self, call: &Call, ctx: &AdminContext) -> Result<Reply, Failure> {
        let realm = placement::chosen(call).await?;
        let definition = self.definition(&call.params)?;
        let name = definition.name.clone().unwrap_or_default();
        call.run_as("system/setResolver", definition).await?;
        if let Some(realm) = realm
            && let Err(problem) = placement::join(call, &realm, &name).await
        {
            return Ok(half_done(ctx, &name, &refusal(problem)?));
        }
        let (what, page) = match self.stored {
            None => ("create", "/manage/stores".to_owned()),
            Some(_) => ("save", resolver_address(&name)),
        };
        Ok(Flash { what, about: &name, count: 1 }.back_to(&page))
    }
}

/// Reports that the resolver was saved but not added to the realm, usually because another of its resolvers is down.
pub(crate) fn half_done(ctx: &AdminContext, name: &str, refusal: &Refusal) -> Reply {
    let TestResult::Fails { trouble, words } = diagnosis::handler::refused(refusal) else {
        return Reply::unavailable();
    };
    let title = say!(
        ctx.language,
        "{name} was saved but not added to a realm",
        "{name} ist gespeichert, aber in keinem Realm"
    );
    ctx.page(&title, &detail::half_done(ctx.language, name, &failure(ctx.language, &trouble, &words)), None)
}

/// Returns true if passwords would be sent to the directory unencrypted.
fn is_open(definition: &SetResolver) -> bool {
    let text = |name: &str| definition.parameters.get(name).map_or("", String::as_str);
    text("EnforceTLS") == "False" && text("LDAPURI").split(',').any(|uri| uri.trim().starts_with("ldap://"))
}

fn person(entry: &Arc<UserEntry>) -> SampleUser {
    let text = |name: &str| entry.attributes.get(name).map_or("", String::as_str);
    let phone = if text("mobile").is_empty() { text("phone") } else { text("mobile") };
    SampleUser {
        name: format!("{} {}", text("givenname"), text("surname")).trim().to_owned(),
        login: entry.login.clone(),
        email: text("email").to_owned(),
        phone: phone.to_owned(),
    }
}
