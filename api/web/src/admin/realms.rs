//! `/manage/realms/{name}`: a realm and the order of its resolvers.

use tessera_api_ops::impact::unless_refused;
use tessera_core::decide::impact::Impact;
use tessera_core::decide::system::strict::Checked;
use tessera_core::decide::tokens::show::ShowTokens;
use tessera_core::decide::users::realm::{DelRealm, RealmView, SetDefaultRealm, SetRealm};
use tessera_core::decide::users::realm_aliases::ChangeRealmAliases;
use tessera_core::decide::users::resolver_overview::{GetResolverOverview, ResolverOverview};
use tessera_core::resolver::resolver_name::name_of;
use tessera_core::user::ResolverSpec;

use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::resolvers::fields::{self, other_resolvers};
use crate::admin::resolvers::realm_assignment::set_realm;
use crate::admin::resolvers::view::{
    ResolverType, breadcrumb_nav, reachability_badge, realm_url, resolver_url,
};
use crate::components::extract_refusal;
use crate::components::impact::{self, is_unreviewed};
use crate::layout::Section;
use crate::prelude::*;

pub(crate) async fn detail_page(call: Call) -> Result<Reply, Failure> {
    let name = RealmName::normalized(call.path_param("name"));
    let ctx = AdminContext::open(&call, Section::Resolvers).await?;
    let overview = call.run_as_action("system/getResolvers", GetResolverOverview::default()).await?;
    let realm = overview.realms.iter().find(|realm| realm.name == name);
    let realm = realm.ok_or_else(|| Refusal::NotFound(text!(realm_realm_name_not_found, name)))?;
    let pending = unreviewed_change(&call, realm, &overview).await?;
    let problem = match call.params.text("action").filter(|_| pending.is_none()) {
        None => None,
        Some(action) => match run_action(&call, action, realm, &overview).await {
            Ok(reply) => return Ok(reply),
            Err(failure) => Some(problem_text(call.page_request.language, &extract_refusal(failure)?)),
        },
    };
    let removal = match call.params.text("ask") {
        Some("remove") if problem.is_none() => Some(count_tokens(&call, &ctx, &name).await?),
        _ => None,
    };
    let deletion_impact = match removal.is_some() && ctx.may_write() {
        true => unless_refused(&call, DelRealm { realm: Some(name.to_string()) }).await?,
        false => None,
    };
    let page = RealmPage {
        ctx: &ctx,
        realm,
        overview: &overview,
        delete_confirmation: removal,
        deletion_impact,
        pending,
        problem: problem.as_deref(),
        refused_alias: call.params.text("alias").filter(|_| problem.is_some()).unwrap_or_default(),
    };
    Ok(ctx.page_with_flash(&call, name.as_str(), &page.render()))
}

async fn unreviewed_change<'a>(
    call: &'a Call,
    realm: &RealmView,
    overview: &ResolverOverview,
) -> Result<Option<PendingChange<'a>>, Failure> {
    let [action, resolver] = ["action", "store"].map(|name| call.params.text(name).unwrap_or_default());
    let name = Some(realm.name.to_string());
    let impact = match action {
        "default" => unless_refused(call, SetDefaultRealm { realm: name }).await?,
        "no-default" => unless_refused(call, SetDefaultRealm::default()).await?,
        "up" | "out" | "add" => {
            let specs = edit_members(action, resolver, realm, overview);
            let list = specs.iter().map(|spec| spec.as_str()).collect::<Vec<_>>().join(",");
            unless_refused(call, SetRealm { realm: name, resolvers: Some(list) }).await?
        }
        _ => None,
    };
    let impact = impact.filter(|impact| is_unreviewed(impact, &call.params));
    Ok(impact.map(|impact| PendingChange { action, resolver, impact }))
}

/// Counts the realm's tokens, if the administrator may view them.
async fn count_tokens(call: &Call, ctx: &AdminContext, realm: &RealmName) -> Result<Option<u64>, Failure> {
    if !ctx.rights.has_right_in_realms("admin/show", std::slice::from_ref(realm)) {
        return Ok(None);
    }
    let show = ShowTokens {
        view_realm: Some(realm.to_string()),
        page: Some("1".to_owned()),
        page_size: Some("1".to_owned()),
        allow_page_past_end: true,
        strict: true,
        ..ShowTokens::default()
    };
    Ok(Some(call.run_as_action("admin/show", show).await?.tokens))
}

async fn run_action(
    call: &Call,
    action: &str,
    realm: &RealmView,
    overview: &ResolverOverview,
) -> Result<Reply, Failure> {
    let (name, page_url) = (&realm.name, realm_url(realm.name.as_str()));
    let flash_action = match action {
        "remove" => {
            call.run_as_action("system/delRealm", DelRealm { realm: Some(name.to_string()) }).await?;
            return Ok(Flash::new("remove", name.as_str()).redirect_to(call, "/manage/stores"));
        }
        "default" => {
            call.run_as_action("system/setDefaultRealm", SetDefaultRealm { realm: Some(name.to_string()) })
                .await?;
            "default"
        }
        "no-default" => {
            call.run_as_action("system/setDefaultRealm", SetDefaultRealm::default()).await?;
            "no-default"
        }
        "add-alias" | "remove-alias" => {
            let alias = vec![call.params.get_owned("alias").unwrap_or_default()];
            let (add, remove) = if action == "add-alias" { (alias, Vec::new()) } else { (Vec::new(), alias) };
            let request = ChangeRealmAliases { realm: Some(name.to_string()), add, remove };
            call.run_as_action("system/changeRealmAliases", Checked { request, is_strict: true }).await?;
            "save"
        }
        _ => {
            let resolver = call.params.text("store").unwrap_or_default();
            let specs = edit_members(action, resolver, realm, overview);
            set_realm(call, name, &specs).await?;
            "save"
        }
    };
    Ok(Flash::new(flash_action, name.as_str()).redirect_to(call, &page_url))
}

/// Applies the requested change (move up, remove or add) to the realm's resolvers and returns the new list.
fn edit_members<'a>(
    action: &str,
    resolver: &str,
    realm: &'a RealmView,
    overview: &'a ResolverOverview,
) -> Vec<&'a ResolverSpec> {
    let mut specs: Vec<&ResolverSpec> = realm.resolvers.iter().collect();
    let index = specs.iter().position(|spec| name_of(spec) == resolver);
    match (action, index) {
        ("up", Some(index)) if index > 0 => specs.swap(index, index - 1),
        ("out", Some(index)) => {
            specs.remove(index);
        }
        ("add", None) => {
            let views = overview.resolvers.iter().map(|(view, _)| view);
            specs.extend(views.filter(|view| view.name == resolver).map(|view| &view.spec));
        }
        _ => {}
    }
    specs
}

/// A submitted change that waits for the administrator to confirm its impact.
#[derive(Clone, Debug)]
struct PendingChange<'a> {
    action: &'a str,
    resolver: &'a str,
    impact: Impact,
}

struct RealmPage<'a> {
    ctx: &'a AdminContext,
    realm: &'a RealmView,
    overview: &'a ResolverOverview,
    /// `Some` if the delete confirmation is shown. Holds the token count if the administrator may view it.
    delete_confirmation: Option<Option<u64>>,
    deletion_impact: Option<Impact>,
    pending: Option<PendingChange<'a>>,
    problem: Option<&'a str>,
    refused_alias: &'a str,
}

impl RealmPage<'_> {
    fn form(&self, class: &str, content: &Html) -> Html {
        self.ctx.form(&realm_url(self.realm.name.as_str())).wrap(class, content)
    }

    fn action_button(&self, class: &str, action: &str, text: &str) -> Html {
        self.form("", &html! { button.button.(class) name="action" value=(action) { (text) } })
    }

    fn render(&self) -> Html {
        html! {
            div.work.person {
                div.head {
                    div.named { (breadcrumb_nav(self.ctx.language)) h1 { (self.realm.name.as_str()) } }
                    @if self.delete_confirmation.is_none() { (self.render_buttons()) }
                }
                p.soft { (self.description()) }
                @if let Some(problem) = self.problem {
                    div role="alert" { (Note::new(Tone::Error, self.ctx.say(msg::common_action_failed_label), problem).inline()) }
                }
                @if let Some(change) = &self.pending { (self.confirmation(change)) }
                @if let Some(tokens) = self.delete_confirmation { (self.render_dialog(tokens)) } @else {
                    (self.resolver_list())
                    @if !self.realm.admin { (self.alias_list()) }
                }
            }
        }
    }

    fn confirmation(&self, change: &PendingChange<'_>) -> Html {
        let buttons = html! {
            (hidden_input("store", change.resolver))
            button.button.stop name="action" value=(change.action) { (self.ctx.say(msg::common_save_anyway)) }
            (cancel_button(self.ctx.language, &realm_url(self.realm.name.as_str())))
        };
        self.form("", &impact::confirmation(self.ctx.language, &change.impact, &buttons))
    }

    const fn description(&self) -> &'static str {
        if self.realm.admin {
            self.ctx.say(msg::realm_all_users_in_these)
        } else if self.realm.default {
            self.ctx.say(msg::realm_default_realm_used_for)
        } else {
            self.ctx.say(msg::realm_log_in_realm_user)
        }
    }

    fn render_buttons(&self) -> Html {
        let page_url = realm_url(self.realm.name.as_str());
        let users = format!("/manage/users?realm={}", url_encode(self.realm.name.as_str()));
        html! {
            @if self.ctx.has_right("admin/userlist") { (button("", &users, Some(Icon::PEOPLE), self.ctx.say(msg::common_users))) }
            @if self.ctx.may_write() && !self.realm.admin {
                @if self.realm.default { (self.action_button("", "no-default", self.ctx.say(msg::realm_unset_as_default))) }
                @else { (self.action_button("", "default", self.ctx.say(msg::common_make_default))) }
                (button("stop", &format!("{page_url}?ask=remove"), None, self.ctx.say(msg::common_delete_dialog)))
            }
        }
    }

    fn resolver_list(&self) -> Html {
        let members: Vec<&str> = self.realm.resolvers.iter().map(name_of).collect();
        let others = other_resolvers(self.overview, &members);
        html! {
            section {
                div.head { h2 { (self.ctx.say(msg::realm_resolvers_in_lookup_order)) } }
                ol.card.items.stores.members {
                    @for (index, member) in self.realm.resolvers.iter().enumerate() { (self.render_member(index, member)) }
                }
                @if self.ctx.may_write() && !others.is_empty() { (self.add_form(&others)) }
            }
        }
    }

    fn render_member(&self, index: usize, spec: &ResolverSpec) -> Html {
        let name = name_of(spec);
        let view = self.overview.resolvers.iter().map(|(view, _)| view).find(|view| view.spec == *spec);
        let up = say!(self.ctx.language, realm_move_name_up, name);
        html! {
            li {
                span.soft { (index + 1) }
                div {
                    h3 { a href=(resolver_url(name)) { (name) } }
                    p.soft.small { (view.map_or(ResolverType::Directory, fields::kind).label(self.ctx.language)) }
                }
                (reachability_badge(self.ctx.language, view.is_some() && !self.overview.unavailable_resolvers.contains_key(spec)))
                @if self.ctx.may_write() && self.realm.resolvers.len() > 1 {
                    (self.form("buttons", &html! {
                        (hidden_input("store", name))
                        @if index > 0 { button.button.round name="action" value="up" aria-label=(up) title=(up) { (Icon::UP) } }
                        button.button name="action" value="out" { (self.ctx.say(msg::common_remove_label)) }
                    }))
                } @else { span {} }
            }
        }
    }

    fn add_form(&self, others: &[String]) -> Html {
        let options: Vec<(&str, &str)> = others.iter().map(|name| (name.as_str(), name.as_str())).collect();
        let content = html! {
            label.soft for="store" { (self.ctx.say(msg::realm_add_resolver)) }
            (dropdown("store", &options, ""))
            button.button name="action" value="add" { (self.ctx.say(msg::common_add)) }
        };
        self.form("addition", &content)
    }

    fn alias_list(&self) -> Html {
        let help = self.ctx.say(msg::realm_users_can_log_in);
        html! {
            section {
                div.head { h2 { (self.ctx.say(msg::realm_aliases)) } }
                @if !self.realm.aliases.is_empty() {
                    ul.card.items.stores.aliases { @for alias in &self.realm.aliases { (self.alias(alias.as_str())) } }
                }
                p.soft.addition { (help) }
                @if self.ctx.may_write() {
                    (self.form("addition", &html! {
                        label.soft for="alias" { (self.ctx.say(msg::realm_new_alias)) }
                        input.input type="text" name="alias" id="alias" value=(self.refused_alias) required autocapitalize="none" spellcheck="false";
                        button.button name="action" value="add-alias" { (self.ctx.say(msg::realm_add_alias)) }
                    }))
                }
            }
        }
    }

    fn alias(&self, alias: &str) -> Html {
        let label = say!(self.ctx.language, realm_remove_alias, alias);
        html! {
            li {
                span { (alias) }
                @if self.ctx.may_write() {
                    (self.form("", &html! {
                        (hidden_input("alias", alias))
                        button.button name="action" value="remove-alias" aria-label=(label) { (self.ctx.say(msg::common_remove_label)) }
                    }))
                }
            }
        }
    }

    fn render_dialog(&self, tokens: Option<u64>) -> Html {
        let name = self.realm.name.as_str();
        let token_note = match tokens {
            None => self.ctx.say(msg::realm_tokens_will_removed_from).to_owned(),
            Some(0) => self.ctx.say(msg::realm_realm_no_tokens).to_owned(),
            Some(1) => self.ctx.say(msg::realm_1_token_will_removed).to_owned(),
            Some(count) => say!(
                self.ctx.language,
                realm_count_tokens_will_removed,
                count = self.ctx.language.number(count)
            ),
        };
        let disabled_note = self.ctx.say(msg::realm_assigned_tokens_with_no);
        let resolver_note = self.ctx.say(msg::realm_resolvers_and_policies_refer);
        self.form(
            "card question boxed",
            &html! {
                h2 { (say!(self.ctx.language, realm_delete_realm_name, name)) }
                p { (token_note) @if tokens != Some(0) { (disabled_note) } (resolver_note) }
                @if let Some(found) = &self.deletion_impact { (impact::render(self.ctx.language, found)) }
                (dialog_buttons(self.ctx.language, "stop", "remove", self.ctx.say(msg::common_delete), &realm_url(name)))
            },
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec(name: &str) -> ResolverSpec {
        ResolverSpec::from(format!("useridresolver.PasswdIdResolver.IdResolver.{name}"))
    }

    #[test]
    fn reorders_and_removes_resolvers() {
        let realm = RealmView {
            name: RealmName::from("office"),
            entry: String::new(),
            resolvers: vec![spec("one"), spec("two"), spec("three")],
            aliases: Vec::new(),
            default: false,
            admin: false,
        };
        let all = ResolverOverview::default();
        let names = |action: &str, resolver: &str| {
            edit_members(action, resolver, &realm, &all).iter().map(|spec| name_of(spec)).collect::<Vec<_>>()
        };
        assert_eq!(names("up", "three"), ["one", "three", "two"]);
        assert_eq!(names("up", "one"), ["one", "two", "three"]);
        assert_eq!(names("out", "two"), ["one", "three"]);
        assert_eq!(names("out", "unknown"), ["one", "two", "three"]);
    }
}
