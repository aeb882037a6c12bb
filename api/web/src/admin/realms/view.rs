//! Renders the realm page.

use maud::{Html, html};
use tessera_core::decide::impact::Impact;
use tessera_core::decide::users::realm::RealmView;
use tessera_core::decide::users::resolver_overview::ResolverOverview;
use tessera_core::resolver::resolver_name::name_of;
use tessera_core::user::ResolverSpec;
use tessera_texts::{msg, say};

use crate::admin::context::AdminContext;
use crate::admin::resolvers::fields::{self, other_resolvers};
use crate::admin::resolvers::view::{
    ResolverType, breadcrumb_nav, reachability_badge, realm_url, resolver_url,
};
use crate::components::{
    Icon, Note, Tone, button, cancel_button, dialog_buttons, dropdown, hidden_input, impact, url_encode,
};

/// A submitted change that waits for the administrator to confirm its impact.
#[derive(Clone, Debug)]
pub(crate) struct PendingChange<'a> {
    pub(crate) action: &'a str,
    pub(crate) resolver: &'a str,
    pub(crate) impact: Impact,
}

pub(crate) struct RealmPage<'a> {
    pub(crate) ctx: &'a AdminContext,
    pub(crate) realm: &'a RealmView,
    pub(crate) overview: &'a ResolverOverview,
    /// `Some` if the delete confirmation is shown. Holds the token count if the administrator may view it.
    pub(crate) delete_confirmation: Option<Option<u64>>,
    pub(crate) deletion_impact: Option<Impact>,
    pub(crate) pending: Option<PendingChange<'a>>,
    pub(crate) problem: Option<&'a str>,
    pub(crate) refused_alias: &'a str,
}

impl RealmPage<'_> {
    fn form(&self, class: &str, content: &Html) -> Html {
        self.ctx.form(&realm_url(self.realm.name.as_str())).wrap(class, content)
    }

    fn action_button(&self, class: &str, action: &str, text: &str) -> Html {
        self.form("", &html! { button.button.(class) name="action" value=(action) { (text) } })
    }

    pub(crate) fn render(&self) -> Html {
        html! {
            div.work.person {
                div.head {
                    div.named { (breadcrumb_nav(self.ctx.language)) h1 { (self.realm.name.as_str()) } }
                    @if self.delete_confirmation.is_none() { (self.render_buttons()) }
                }
                p.soft { (self.description()) }
                @if let Some(problem) = self.problem {
                    div role="alert" { (Note { tone: Tone::Error, title: self.ctx.say(msg::common_action_failed_label), text: problem, buttons: None }.inline()) }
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
            @if self.ctx.has_right("admin/userlist") { (button("", &users, Some(Icon::People), self.ctx.say(msg::common_users))) }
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
                        @if index > 0 { button.button.round name="action" value="up" aria-label=(up) title=(up) { (Icon::Up) } }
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
