//! Renders the realm page.

use maud::{Html, html};
use tessera_core::decide::impact::Impact;
use tessera_core::user::RealmName;
use tessera_texts::{Language, msg, say};

use crate::admin::resolvers::view::{
    ResolverType, breadcrumb_nav, reachability_badge, realm_url, resolver_url,
};
use crate::components::form::{cancel_button, dialog_buttons, dropdown, hidden_input, url_encode};
use crate::components::{Form, Icon, Note, Tone, button, impact};

#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) name: String,
    pub(crate) kind: ResolverType,
    pub(crate) is_reachable: bool,
}

/// A submitted change that waits for the administrator to confirm its impact.
#[derive(Clone, Debug)]
pub(crate) struct PendingChange<'a> {
    pub(crate) action: &'a str,
    pub(crate) resolver: &'a str,
    pub(crate) impact: Impact,
}

#[derive(Clone, Debug)]
pub(crate) struct RealmPage<'a> {
    pub(crate) name: &'a str,
    pub(crate) aliases: &'a [RealmName],
    /// The realm's resolvers, in lookup order.
    pub(crate) members: &'a [Member],
    /// Resolvers that are not in the realm.
    pub(crate) other_resolvers: &'a [String],
    pub(crate) is_default: bool,
    pub(crate) is_admin_realm: bool,
    /// `Some` if the delete confirmation is shown. Holds the token count if the administrator may view it.
    pub(crate) delete_confirmation: Option<Option<u64>>,
    pub(crate) deletion_impact: Option<Impact>,
    pub(crate) pending: Option<PendingChange<'a>>,
    pub(crate) problem: Option<&'a str>,
    pub(crate) refused_alias: &'a str,
    pub(crate) may_change: bool,
    pub(crate) may_list_users: bool,
    pub(crate) csrf: &'a str,
}

impl RealmPage<'_> {
    fn form(&self, class: &str, content: &Html) -> Html {
        Form { action: &realm_url(self.name), csrf: self.csrf }.wrap(class, content)
    }

    fn action_button(&self, class: &str, action: &str, text: &str) -> Html {
        self.form("", &html! { button.button.(class) name="action" value=(action) { (text) } })
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person {
                div.head {
                    div.named { (breadcrumb_nav(language)) h1 { (self.name) } }
                    @if self.delete_confirmation.is_none() { (self.render_buttons(language)) }
                }
                p.soft { (self.description(language)) }
                @if let Some(problem) = self.problem {
                    div role="alert" { (Note { tone: Tone::Error, title: language.say(msg::common_action_failed_label), text: problem, buttons: None }.inline()) }
                }
                @if let Some(change) = &self.pending { (self.confirmation(language, change)) }
                @if let Some(tokens) = self.delete_confirmation { (self.render_dialog(language, tokens)) } @else {
                    (self.resolver_list(language))
                    @if !self.is_admin_realm { (self.alias_list(language)) }
                }
            }
        }
    }

    fn confirmation(&self, language: Language, change: &PendingChange<'_>) -> Html {
        let buttons = html! {
            (hidden_input("store", change.resolver))
            button.button.stop name="action" value=(change.action) { (language.say(msg::common_save_anyway)) }
            (cancel_button(language, &realm_url(self.name)))
        };
        self.form("", &impact::confirmation(language, &change.impact, &buttons))
    }

    const fn description(&self, language: Language) -> &'static str {
        if self.is_admin_realm {
            language.say(msg::realm_all_users_in_these)
        } else if self.is_default {
            language.say(msg::realm_default_realm_used_for)
        } else {
            language.say(msg::realm_log_in_realm_user)
        }
    }

    fn render_buttons(&self, language: Language) -> Html {
        let page_url = realm_url(self.name);
        let users = format!("/manage/users?realm={}", url_encode(self.name));
        html! {
            @if self.may_list_users { (button("", &users, Some(Icon::People), language.say(msg::common_users))) }
            @if self.may_change && !self.is_admin_realm {
                @if self.is_default { (self.action_button("", "no-default", language.say(msg::realm_unset_as_default))) }
                @else { (self.action_button("", "default", language.say(msg::common_make_default))) }
                (button("stop", &format!("{page_url}?ask=remove"), None, language.say(msg::common_delete_dialog)))
            }
        }
    }

    fn resolver_list(&self, language: Language) -> Html {
        html! {
            section {
                div.head { h2 { (language.say(msg::realm_resolvers_in_lookup_order)) } }
                ol.card.items.stores.members {
                    @for (index, member) in self.members.iter().enumerate() { (self.render_member(language, index, member)) }
                }
                @if self.may_change && !self.other_resolvers.is_empty() { (self.add_form(language)) }
            }
        }
    }

    fn render_member(&self, language: Language, index: usize, member: &Member) -> Html {
        let name = member.name.as_str();
        let up = say!(language, realm_move_name_up, name);
        html! {
            li {
                span.soft { (index + 1) }
                div {
                    h3 { a href=(resolver_url(name)) { (name) } }
                    p.soft.small { (member.kind.name(language)) }
                }
                (reachability_badge(language, member.is_reachable))
                @if self.may_change && self.members.len() > 1 {
                    (self.form("buttons", &html! {
                        (hidden_input("store", name))
                        @if index > 0 { button.button.round name="action" value="up" aria-label=(up) title=(up) { (Icon::Up) } }
                        button.button name="action" value="out" { (language.say(msg::common_remove_label)) }
                    }))
                } @else { span {} }
            }
        }
    }

    fn add_form(&self, language: Language) -> Html {
        let options: Vec<(&str, &str)> =
            self.other_resolvers.iter().map(|name| (name.as_str(), name.as_str())).collect();
        self.form(
            "addition",
            &html! {
                label.soft for="store" { (language.say(msg::realm_add_resolver)) }
                (dropdown("store", &options, ""))
                button.button name="action" value="add" { (language.say(msg::common_add)) }
            },
        )
    }

    fn alias_list(&self, language: Language) -> Html {
        let help = language.say(msg::realm_users_can_log_in);
        html! {
            section {
                div.head { h2 { (language.say(msg::realm_aliases)) } }
                @if !self.aliases.is_empty() {
                    ul.card.items.stores.aliases { @for alias in self.aliases { (self.alias(language, alias.as_str())) } }
                }
                p.soft.addition { (help) }
                @if self.may_change {
                    (self.form("addition", &html! {
                        label.soft for="alias" { (language.say(msg::realm_new_alias)) }
                        input.input type="text" name="alias" id="alias" value=(self.refused_alias) required autocapitalize="none" spellcheck="false";
                        button.button name="action" value="add-alias" { (language.say(msg::realm_add_alias)) }
                    }))
                }
            }
        }
    }

    fn alias(&self, language: Language, alias: &str) -> Html {
        let label = say!(language, realm_remove_alias, alias);
        html! {
            li {
                span { (alias) }
                @if self.may_change {
                    (self.form("", &html! {
                        (hidden_input("alias", alias))
                        button.button name="action" value="remove-alias" aria-label=(label) { (language.say(msg::common_remove_label)) }
                    }))
                }
            }
        }
    }

    fn render_dialog(&self, language: Language, tokens: Option<u64>) -> Html {
        let name = self.name;
        let token_note = match tokens {
            None => language.say(msg::realm_tokens_will_removed_from).to_owned(),
            Some(0) => language.say(msg::realm_realm_no_tokens).to_owned(),
            Some(1) => language.say(msg::realm_1_token_will_removed).to_owned(),
            Some(count) => {
                let count = language.number(count);
                say!(language, realm_count_tokens_will_removed, count)
            }
        };
        let disabled_note = language.say(msg::realm_assigned_tokens_with_no);
        let resolver_note = language.say(msg::realm_resolvers_and_policies_refer);
        self.form(
            "card question boxed",
            &html! {
                h2 { (say!(language, realm_delete_realm_name, name)) }
                p { (token_note) @if tokens != Some(0) { (disabled_note) } (resolver_note) }
                @if let Some(found) = &self.deletion_impact { (impact::render(language, found)) }
                (dialog_buttons(language, "stop", "remove", language.say(msg::common_delete), &realm_url(name)))
            },
        )
    }
}
