//! `/manage/realms/{name}`: edits a realm and the order of its resolvers.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::tokens::show::Show;
use tessera_core::decide::users::overview::{Everything, Overview};
use tessera_core::decide::users::realm::{DelRealm, RealmView, SetDefaultRealm};
use tessera_core::decision::Refusal;
use tessera_core::resolver_name::name_of;
use tessera_core::user::{RealmName, ResolverSpec};

use super::view::{Member, RealmPage};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::resolvers::fields;
use crate::admin::resolvers::handler::{others, refusal, set_realm};
use crate::admin::resolvers::view::{ResolverType, realm_address};
use crate::layout::Section;

/// `ANY /manage/realms/{name}`.
pub(crate) async fn one(call: Call) -> Result<Reply, Failure> {
    let name = RealmName::folded(call.at("name"));
    let ctx = AdminContext::open(&call, Section::Stores).await?;
    let all = call.run_as("system/getResolvers", Overview::default()).await?;
    let realm = all.realms.iter().find(|realm| realm.name == name);
    let realm = realm.ok_or_else(|| Refusal::Other(format!("there is no realm {name}")))?;
    let problem = match call.params.text("action") {
        None => None,
        Some(action) => match act(&call, action, realm, &all).await {
            Ok(reply) => return Ok(reply),
            Err(failure) => Some(refusal(failure)?.to_string()),
        },
    };
    let removal = match call.params.text("ask") {
        Some("remove") if problem.is_none() => Some(tokens(&call, &ctx, &name).await?),
        _ => None,
    };
    let members: Vec<Member> = realm.resolvers.iter().map(|spec| member(spec, &all)).collect();
    let known: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
    let page = RealmPage {
        name: name.as_str(),
        members: &members,
        others: &others(&all, &known),
        is_default: realm.default,
        is_admin: realm.admin,
        removal,
        problem: problem.as_deref(),
        may_change: ctx.may("system/write"),
        may_see_people: ctx.may("admin/userlist"),
        csrf: &ctx.csrf,
    };
    Ok(ctx.answer(&call, name.as_str(), &page.show(ctx.language)))
}

fn member(spec: &ResolverSpec, all: &Everything) -> Member {
    let view = all.resolvers.iter().map(|(view, _)| view).find(|view| view.spec == *spec);
    Member {
        name: name_of(spec).to_owned(),
        kind: view.map_or(ResolverType::Directory, fields::kind),
        answers: view.is_some() && !all.silent.contains_key(spec),
    }
}

/// Counts the realm's tokens, if the administrator may view them.
async fn tokens(call: &Call, ctx: &AdminContext, realm: &RealmName) -> Result<Option<u64>, Failure> {
    if !ctx.rights.has_in("admin/show", std::slice::from_ref(realm)) {
        return Ok(None);
    }
    let show = Show {
        view_realm: Some(realm.to_string()),
        page: Some("1".to_owned()),
        page_size: Some("1".to_owned()),
        any_page: true,
        strict: true,
        ..Show::default()
    };
    Ok(Some(call.run_as("admin/show", show).await?.tokens))
}

async fn act(call: &Call, action: &str, realm: &RealmView, all: &Everything) -> Result<Reply, Failure> {
    let (name, own) = (&realm.name, realm_address(realm.name.as_str()));
    let what = match action {
        "remove" => {
            call.run_as("system/delRealm", DelRealm { realm: Some(name.to_string()) }).await?;
            return Ok(Flash { what: "remove", about: name.as_str(), count: 1 }.back_to("/manage/stores"));
        }
        "default" => {
            call.run_as("system/setDefaultRealm", SetDefaultRealm { realm: Some(name.to_string()) }).await?;
            "default"
        }
        "no-default" => {
            call.run_as("system/setDefaultRealm", SetDefaultRealm::default()).await?;
            "no-default"
        }
        _ => {
            let store = call.params.text("store").unwrap_or_default();
            let specs = rearranged(action, store, realm, all);
            set_realm(call, name, &specs).await?;
            "save"
        }
    };
    Ok(Flash { what, about: name.as_str(), count: 1 }.back_to(&own))
}

/// Returns the realm's resolvers after moving one up, removing one or adding one.
fn rearranged<'a>(
    action: &str,
    store: &str,
    realm: &'a RealmView,
    all: &'a Everything,
) -> Vec<&'a ResolverSpec> {
    let mut specs: Vec<&ResolverSpec> = realm.resolvers.iter().collect();
    let place = specs.iter().position(|spec| name_of(spec) == store);
    match (action, place) {
        ("up", Some(place)) if place > 0 => specs.swap(place, place - 1),
        ("out", Some(place)) => {
            specs.remove(place);
        }
        ("add", None) => {
            let views = all.resolvers.iter().map(|(view, _)| view);
            specs.extend(views.filter(|view| view.name == store).map(|view| &view.spec));
        }
        _ => {}
    }
    specs
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec(name: &str) -> ResolverSpec {
        ResolverSpec::from(format!("useridresolver.PasswdIdResolver.IdResolver.{name}"))
    }

    #[test]
    fn stores_move_up_and_leave() {
        let realm = RealmView {
            name: RealmName::from("office"),
            entry: String::new(),
            resolvers: vec![spec("one"), spec("two"), spec("three")],
            default: false,
            admin: false,
        };
        let all = Everything::default();
        let names = |action: &str, store: &str| {
            rearranged(action, store, &realm, &all).iter().map(|spec| name_of(spec)).collect::<Vec<_>>()
        };
        assert_eq!(names("up", "three"), ["one", "three", "two"]);
        assert_eq!(names("up", "one"), ["one", "two", "three"]);
        assert_eq!(names("out", "two"), ["one", "three"]);
        assert_eq!(names("out", "unknown"), ["one", "two", "three"]);
    }
}
