//! `/manage/users`: user search, and the user page with its login diagnosis.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::language::Language;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::users::paginate;
use tessera_core::audit::search::Column;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::diagnosis::{Diagnose, Diagnosis, Reason};
use tessera_core::decide::rights::selection::Selection;
use tessera_core::decide::system::policy::{self, RulesFor};
use tessera_core::decide::tokens::lifecycle::{Reset, SetActive};
use tessera_core::decide::tokens::revocation::user::EndSessions;
use tessera_core::decide::tokens::show::{Show, TokenRow};
use tessera_core::decide::users::people::{FindPeople, People};
use tessera_core::decide::users::userlist::UserList;
use tessera_core::decision::Refusal;
use tessera_core::facts::SearchTerm;
use tessera_core::user::{RealmName, UserEntry};

use super::view::{Item, Last, Rule, UserPage, Users};
use crate::admin::audit::events;
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::policies::action_labels::action_sentence;
use crate::admin::tokens::handler::{found, lacks_people, may};
use crate::admin::tokens::row::{self, full_name, person_address};
use crate::admin::tokens::view::Found;
use crate::components::event::{Event, EventKind};
use crate::components::pager::Pager;
use crate::components::pager::page_number;
use crate::components::token::token_address;
use crate::components::token::{State, TokenTypeLabel};
use crate::layout::Section;

const ROWS: u64 = 20;

/// `GET /manage/users`.
pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Users).await?;
    let params = &call.params;
    let query = params.text("q").unwrap_or_default().trim().to_owned();
    // With a single realm there is nothing to choose.
    let only = || ctx.realms().next().filter(|_| ctx.realms().count() == 1).map(ToString::to_string);
    let realm = params.owned("realm").or_else(only);
    let people = match query.is_empty() && realm.is_none() {
        true => People::default(),
        false => {
            call.run_as("admin/userlist", FindPeople { text: query.clone(), realm: realm.clone() }).await?
        }
    };
    if let ([only], false, false) = (people.found.as_slice(), call.page_request.is_part, query.is_empty()) {
        return Ok(reply::see_other(&person_address(only.realm.as_str(), &only.entry.login)));
    }
    let page = page_number(params);
    let total = u64::try_from(people.found.len()).unwrap_or(u64::MAX);
    let mut all: Vec<Found> = people.found.iter().map(found).collect();
    all.sort_by_cached_key(|person| person.name.to_lowercase());
    let first = usize::try_from((page - 1).saturating_mul(ROWS)).unwrap_or(usize::MAX);
    let shown: Vec<Found> =
        all.into_iter().skip(first).take(usize::try_from(ROWS).unwrap_or_default()).collect();
    let realms: Vec<String> = ctx.realms().map(ToString::to_string).collect();
    let content = Users {
        query: &query,
        realm: realm.as_deref().unwrap_or_default(),
        realms: &realms,
        people: &shown,
        silent: &people.silent,
        lacks_people: lacks_people(&ctx),
        pager: Pager { page, size: ROWS, total },
    };
    Ok(ctx.answer(&call, ctx.language.say("Users", "Benutzer"), &content.show(ctx.language)))
}

/// `ANY /manage/users/{realm}/{login}`.
pub(crate) async fn one(call: Call) -> Result<Reply, Failure> {
    let (realm, login) = (call.at("realm").to_owned(), call.at("login").to_owned());
    let user = UserParams { user: login.clone(), realm: Some(realm.clone()), res_conf: None };
    if let Some(action) = call.params.owned("action") {
        return act(&call, &user, &action, &person_address(&realm, &login)).await;
    }
    let ctx = AdminContext::open(&call, Section::Users).await?;
    let diagnosis = call.run_as("admin/why", Diagnose { user: user.clone(), client: None }).await?;
    let rows = tokens(&call, &user).await?;
    let entry = entry(&call, &ctx, &user).await?;
    let login = diagnosis.login.as_str();
    let happened =
        events::newest(&call, &ctx, &[(Column::User, login), (Column::Realm, &realm)], true).await?;
    let rules: Option<Vec<Rule>> = match ctx.may("system/read") {
        true => Some(
            call.run_as("system/explainPolicy", RulesFor { user: user.clone() })
                .await?
                .into_iter()
                .map(|found| rule(ctx.language, &found))
                .collect(),
        ),
        false => None,
    };
    let field =
        |name: &str| entry.as_ref().and_then(|entry| entry.attributes.get(name)).map_or("", String::as_str);
    let name = full_name(field("givenname"), field("surname"), login);
    let about: Vec<String> = ["description", "mobile", "phone", "email"]
        .into_iter()
        .map(|name| field(name).trim().to_owned())
        .filter(|text| !text.is_empty())
        .collect();
    // In a passwd file, the description repeats the other fields.
    let repeats = |text: &String| about.iter().any(|other| other != text && text.contains(other.as_str()));
    let about: Vec<String> = about.iter().filter(|text| !repeats(text)).cloned().collect();
    let realms = [RealmName::folded(&realm)];
    let content = UserPage {
        name: &name,
        short: Some(field("givenname").trim()).filter(|given| !given.is_empty()).unwrap_or(&name),
        login,
        realm: &realm,
        about: &about,
        reason: diagnosis.reason,
        doors: &diagnosis.rules,
        last: last(happened.as_deref()),
        tokens: &items(&ctx, &rows, &diagnosis),
        rules: rules.as_deref(),
        events: happened.as_deref(),
        may: may(&ctx, Some(&realms)),
        csrf: &ctx.csrf,
    };
    Ok(ctx.answer(&call, &name, &content.show(ctx.language)))
}

fn rule(language: Language, rule: &policy::Rule) -> Rule {
    let text = action_sentence(language, rule.scope.name(), &rule.action, &rule.value);
    Rule { text, policy: rule.policy.to_string() }
}

async fn act(call: &Call, user: &UserParams, action: &str, page: &str) -> Result<Reply, Failure> {
    let selection = Selection { user: user.clone(), ..Selection::default() };
    match action {
        "unlock" => call.run_as("admin/reset", Reset { selection }).await.map(drop)?,
        "enable" => call.run_as("admin/enable", SetActive { selection, active: true }).await.map(drop)?,
        "block" => call.run_as("admin/disable", SetActive { selection, active: false }).await.map(drop)?,
        "sign-out" => {
            call.run_as("admin/endsessions", EndSessions { user: selection.user }).await?;
        }
        _ => return Err(Refusal::Other(format!("unknown action '{action}'")).into()),
    }
    Ok(Flash { what: action, about: &user.user, count: 1 }.back_to(page))
}

async fn tokens(call: &Call, user: &UserParams) -> Result<Vec<TokenRow>, Failure> {
    let sort_by = Some("State".to_owned());
    match call.run_as("admin/show", Show { user: user.clone(), sort_by, ..Show::default() }).await {
        Ok(page) => Ok(page.rows),
        // The diagnosis already reports an unknown or ambiguous username.
        Err(Failure::Refused { refusal: Refusal::AmbiguousUser(_) | Refusal::UnknownUser(_), .. }) => {
            Ok(Vec::new())
        }
        Err(other) => Err(other),
    }
}

/// Looks up the user's resolver entry. Returns `None` without permission to list users.
async fn entry(
    call: &Call,
    ctx: &AdminContext,
    user: &UserParams,
) -> Result<Option<std::sync::Arc<UserEntry>>, Failure> {
    let realms: Vec<RealmName> = user.realm().map(RealmName::folded).into_iter().collect();
    if !ctx.rights.has_in("admin/userlist", &realms) {
        return Ok(None);
    }
    let term = SearchTerm { field: "username".to_owned(), pattern: user.user.clone() };
    let realm = UserParams { user: String::new(), ..user.clone() };
    let (users, _turns) = call.run_list(UserList { user: realm, terms: vec![term] }).await?;
    let (_, mut first) = paginate(users, 0, 1);
    Ok(first.next().map(|user| user.entry))
}

fn items(ctx: &AdminContext, rows: &[TokenRow], diagnosis: &Diagnosis) -> Vec<Item> {
    let item = |token: &TokenRow| {
        let found = diagnosis.tokens.iter().find(|found| found.serial == token.serial);
        let is_forbidden = |reason| matches!(reason, Reason::TokenForbidden | Reason::OutOfScope);
        let state = match found.map(|found| found.reason) {
            Some(reason) if is_forbidden(reason) => State::Forbidden,
            Some(Reason::Damaged) => State::Damaged,
            Some(Reason::Unconnected) => State::Unconnected,
            _ => row::state(ctx.now, token),
        };
        Item {
            serial: token.serial.to_string(),
            address: token_address(token.serial.as_str()),
            description: token.description.clone(),
            kind: TokenTypeLabel::of(token.token_type, token.serial.as_str()),
            state,
        }
    };
    rows.iter().map(item).collect()
}

fn last(events: Option<&[Event]>) -> Last {
    let logins =
        events.unwrap_or_default().iter().filter(|event| !matches!(event.what, EventKind::Call { .. }));
    match logins.map(|event| &event.what).next() {
        None | Some(EventKind::Call { .. }) => Last::Unknown,
        Some(EventKind::LoggedIn) => Last::Accepted,
        Some(EventKind::WrongCode) => Last::WrongCode,
        Some(EventKind::WrongPin) => Last::WrongPin,
        Some(EventKind::Asked | EventKind::Refused(_)) => Last::Other,
    }
}
