//! `/manage/stores`: lists resolvers and realms, and creates realms.

use tessera_core::decide::users::resolver_overview::{GetResolverOverview, ResolverOverview};
use tessera_core::resolver::resolver_name::name_of;
use tessera_core::user::ResolverSpec;

use super::fields::{self, other_resolvers};
use super::realm_assignment::{new_realm_name, set_realm};
use super::view::{
    display_name, links, reachability_badge, realm_links, realm_url, resolver_url, type_picker,
};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::{checkbox, extract_refusal, text};
use crate::layout::Section;
use crate::prelude::*;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let problem = match call.params.text("action") {
        Some("realm") => match create_realm(&call).await {
            Ok(reply) => return Ok(reply),
            Err(failure) => Some(problem_text(call.page_request.language, &extract_refusal(failure)?)),
        },
        _ => None,
    };
    let ctx = AdminContext::open(&call, Section::Resolvers).await?;
    let overview = call.run_as_action("system/getResolvers", GetResolverOverview::default()).await?;
    let content = ResolversPage { ctx: &ctx, overview: &overview }.render(&call.params, problem.as_deref());
    Ok(ctx.page_with_flash(&call, Section::Resolvers.name(ctx.language), &content))
}

async fn create_realm(call: &Call) -> Result<Reply, Failure> {
    let name = new_realm_name(call, "realm").await?;
    let chosen = call.params.list("stores");
    let all = call
        .run_as_action("system/getResolvers", GetResolverOverview { probe_only: Some(String::new()) })
        .await?;
    let views = all.resolvers.iter().map(|(view, _)| view);
    let specs: Vec<&ResolverSpec> =
        views.filter(|view| chosen.contains(&view.name)).map(|view| &view.spec).collect();
    if specs.is_empty() {
        return Err(invalid_param("stores", text!(resolver_choose_at_least_one)).into());
    }
    set_realm(call, &name, &specs).await?;
    Ok(Flash::new("create", name.as_str()).redirect_to(call, "/manage/stores"))
}

struct ResolversPage<'a> {
    ctx: &'a AdminContext,
    overview: &'a ResolverOverview,
}

impl ResolversPage<'_> {
    fn render(&self, params: &Params, problem: Option<&str>) -> Html {
        let (language, has_resolvers) = (self.ctx.language, !other_resolvers(self.overview, &[]).is_empty());
        let has_user_realm = self.overview.realms.iter().any(|realm| !realm.admin);
        let is_asked = problem.is_some() || params.text("ask") == Some("realm");
        let show_realm_form = self.ctx.may_write() && (is_asked || (has_resolvers && !has_user_realm));
        html! {
            div.work.person {
                div.head {
                    h1 { (language.say(msg::common_resolvers)) }
                    @if self.ctx.may_write() && has_resolvers {
                        (button("main", "/manage/stores/new", Some(Icon::PLUS), language.say(msg::resolver_new_resolver)))
                    }
                }
                @if !has_user_realm { (self.setup_guide(language, has_resolvers)) }
                @if show_realm_form { (self.realm_form(params, problem)) }
                @if !self.overview.resolvers.is_empty() { (self.list(language)) }
                @if !self.overview.realms.is_empty() { (self.realms(language, has_resolvers && !show_realm_form)) }
            }
        }
    }

    fn setup_guide(&self, language: Language, has_resolvers: bool) -> Html {
        let (title, text) = if has_resolvers {
            (
                language.say(msg::resolver_one_more_step_create),
                language.say(msg::resolver_realm_groups_users_from),
            )
        } else {
            (
                language.say(msg::resolver_add_first_resolver),
                language.say(msg::resolver_resolver_where_users_come),
            )
        };
        html! {
            (Note::new(Tone::Info, title, text).banner())
            @if self.ctx.may_write() && !has_resolvers { (type_picker(self.ctx)) }
        }
    }

    fn list(&self, language: Language) -> Html {
        html! {
            section aria-label=(language.say(msg::common_resolvers)) {
                ul.card.items.stores {
                    @for (resolver, realms) in &self.overview.resolvers {
                        @let (kind, location) = (fields::kind(resolver), fields::location(resolver));
                        li {
                            (kind.icon())
                            div {
                                h2 { a href=(resolver_url(&resolver.name)) { (display_name(language, &resolver.name)) } }
                                p.soft.small { (kind.label(language)) @if !location.is_empty() { " · " (location) } }
                            }
                            p.small.soft.users-of { (realm_links(language, realms)) }
                            (reachability_badge(language, !self.overview.unavailable_resolvers.contains_key(&resolver.spec)))
                        }
                    }
                }
            }
        }
    }

    fn realms(&self, language: Language, offers_new: bool) -> Html {
        html! {
            section {
                div.head {
                    h2 { (language.say(msg::common_realms)) }
                    @if self.ctx.may_write() && offers_new {
                        (button("bare", "/manage/stores?ask=realm", Some(Icon::PLUS), language.say(msg::resolver_new_realm_dialog)))
                    }
                }
                ul.card.items.stores {
                    @for realm in &self.overview.realms {
                        li {
                            (if realm.admin { Icon::KEY } else { Icon::PEOPLE })
                            div {
                                h3 { a href=(realm_url(realm.name.as_str())) { (display_name(language, realm.name.as_str())) } }
                                @if realm.admin {
                                    p.soft.small { (language.say(msg::resolver_users_in_realm_administrators)) }
                                }
                            }
                            p.small.soft.users-of { (links(language, realm.resolvers.iter().map(name_of), resolver_url)) }
                            @if realm.default { span.state { (language.say(msg::common_default)) } } @else { span {} }
                        }
                    }
                }
            }
        }
    }

    fn realm_form(&self, params: &Params, problem: Option<&str>) -> Html {
        let (language, resolvers) = (self.ctx.language, other_resolvers(self.overview, &[]));
        let name = problem.and(params.text("realm")).unwrap_or_default();
        let chosen = if problem.is_some() { params.list("stores") } else { Vec::new() };
        let content = html! {
            h2 { (language.say(msg::resolver_new_realm)) }
            (field("realm", language.say(msg::common_name), language.say(msg::resolver_users_can_append_their),
                problem, &text("realm", "text", name)))
            fieldset {
                legend.label { (language.say(msg::common_resolvers)) }
                @for name in &resolvers { (checkbox("stores[]", name, resolvers.len() == 1 || chosen.contains(name), name)) }
            }
            div.buttons {
                button.button.main name="action" value="realm" { (language.say(msg::resolver_create_realm)) }
                @if self.overview.realms.iter().any(|realm| !realm.admin) { (cancel_button(language, "/manage/stores")) }
            }
        };
        self.ctx.form("/manage/stores").wrap("card question boxed", &content)
    }
}

#[cfg(test)]
mod tests {
    use tessera_core::decide::users::realm::RealmView;
    use tessera_core::decide::users::resolver::ResolverView;

    use super::*;

    fn page(resolvers: &[ResolverView], realms: &[RealmView], may_change: bool) -> String {
        let ctx = AdminContext::with_rights(Language::En, if may_change { &["system/write"] } else { &[] });
        let resolvers = resolvers.iter().map(|view| (view.clone(), Vec::new())).collect();
        let overview = ResolverOverview { resolvers, realms: realms.to_vec(), ..ResolverOverview::default() };
        ResolversPage { ctx: &ctx, overview: &overview }.render(&Params::default(), None).into_string()
    }

    #[test]
    fn suggests_the_next_setup_step() {
        let admins = |name: &str| RealmView {
            name: name.into(),
            entry: String::new(),
            resolvers: Vec::new(),
            aliases: Vec::new(),
            default: false,
            admin: name == "linotp_admins",
        };
        let resolver = ResolverView {
            name: "corp".to_owned(),
            kind: "ldapresolver",
            spec: "useridresolver.LDAPIdResolver.IdResolver.corp".into(),
            entry: String::new(),
            data: [].into(),
            admin: false,
            immutable: false,
            readonly: false,
            linked: Vec::new(),
        };
        let shown_steps =
            |page: &str| ["kind=ad", "value=\"realm\"", "ask=realm"].map(|part| page.contains(part));
        assert_eq!(shown_steps(&page(&[], &[admins("linotp_admins")], true)), [true, false, false]);
        assert_eq!(shown_steps(&page(std::slice::from_ref(&resolver), &[], true)), [false, true, false]);
        assert_eq!(
            shown_steps(&page(std::slice::from_ref(&resolver), &[admins("office")], true)),
            [false, false, true]
        );
        assert_eq!(shown_steps(&page(&[resolver], &[admins("office")], false)), [false, false, false]);
    }
}
