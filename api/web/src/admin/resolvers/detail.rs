//! Renders the resolver page.

use maud::{Html, html};
use tessera_texts::{Language, msg, say};

use super::view::{
    ResolverType, breadcrumb_nav, links, reachability_badge, realm_url, resolver_url, user_count,
};
use crate::components::{
    Form, Icon, breadcrumbs, button, cancel_button, dialog_buttons, dropdown, field, url_encode,
};
use crate::layout::Section;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Dialog {
    #[default]
    Closed,
    Move,
    Replace,
    Remove,
}

impl Dialog {
    pub(crate) fn parse(name: &str) -> Self {
        match name {
            "move" => Self::Move,
            "replace" => Self::Replace,
            "remove" => Self::Remove,
            _ => Self::Closed,
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct ResolverPage<'a> {
    pub(crate) name: &'a str,
    pub(crate) kind: ResolverType,
    pub(crate) realms: &'a [String],
    /// The resolvers that hold the same people because of a replacement.
    pub(crate) linked: &'a [String],
    /// The number of users, if known without querying the resolver.
    pub(crate) count: Option<u64>,
    pub(crate) problem: Option<Html>,
    pub(crate) is_reachable: bool,
    pub(crate) may_change: bool,
    /// Resolvers to which the administrator may move tokens.
    pub(crate) migration_targets: &'a [String],
    pub(crate) dialog: Dialog,
    pub(crate) csrf: &'a str,
}

impl ResolverPage<'_> {
    pub(crate) fn render(&self, language: Language, form: Option<&Html>) -> Html {
        html! {
            div.work.person {
                div.head {
                    div.named { (breadcrumb_nav(language)) h1 { (self.name) } }
                    @if self.may_change && self.dialog == Dialog::Closed && self.kind != ResolverType::Administrators { (self.render_buttons(language)) }
                }
                p.soft {
                    (self.kind.name(language)) " · "
                    @if let Some(count) = self.count { (user_count(language, count)) " · " }
                    @if self.realms.is_empty() { (language.say(msg::resolver_not_in_any_realm)) }
                    @else { (language.say(msg::resolver_in)) (links(language, self.realms, realm_url)) }
                    " · " (reachability_badge(language, self.is_reachable))
                }
                @if !self.linked.is_empty() {
                    p.soft { (say!(language, resolver_counts_as_holding_same, linked = self.linked.join(", "))) }
                }
                @if let Some(problem) = &self.problem { (problem) }
                @match self.dialog {
                    Dialog::Closed => { @if let Some(form) = form { (form) } }
                    Dialog::Move => { (self.move_dialog(language)) }
                    Dialog::Replace => { (self.replacement_dialog(language)) }
                    Dialog::Remove => { (self.removal_dialog(language)) }
                }
            }
        }
    }

    fn render_buttons(&self, language: Language) -> Html {
        let page_url = resolver_url(self.name);
        let copy = format!("/manage/stores/new?from={}", url_encode(self.name));
        html! {
            @if self.kind != ResolverType::Imported { (button("", &copy, None, language.say(msg::common_duplicate))) }
            @if !self.migration_targets.is_empty() {
                (button("", &format!("{page_url}?ask=replace"), Some(Icon::Swap), language.say(msg::common_replace)))
                (button("", &format!("{page_url}?ask=move"), None, language.say(msg::resolver_move_tokens)))
            }
            (button("stop", &format!("{page_url}?ask=remove"), None, language.say(msg::common_delete_dialog)))
        }
    }

    fn render_dialog(&self, title: &str, text: &str, content: &Html) -> Html {
        let body = html! { h2 { (title) } p.soft { (text) } (content) };
        Form { action: &resolver_url(self.name), csrf: self.csrf }.wrap("card question boxed", &body)
    }

    fn move_dialog(&self, language: Language) -> Html {
        let options: Vec<(&str, &str)> =
            self.migration_targets.iter().map(|name| (name.as_str(), name.as_str())).collect();
        let label = language.say(msg::resolver_target_resolver);
        self.render_dialog(
            language.say(msg::resolver_move_tokens_another_resolver),
            language.say(msg::resolver_users_matched_by_username),
            &html! {
                (field("to", label, "", None, &dropdown("to", &options, "")))
                (dialog_buttons(language, "main", "move", language.say(msg::resolver_move_tokens_label), &resolver_url(self.name)))
            },
        )
    }

    fn replacement_dialog(&self, language: Language) -> Html {
        let options: Vec<_> =
            self.migration_targets.iter().map(|name| (name.as_str(), name.as_str())).collect();
        self.render_dialog(
            language.say(msg::resolver_replace_resolver),
            language.say(msg::resolver_tokens_realms_applications_policies),
            &html! {
                (field("to", language.say(msg::resolver_new_resolver), "", None, &dropdown("to", &options, "")))
                (dialog_buttons(language, "main", "preview-replacement", language.say(msg::common_preview), &resolver_url(self.name)))
            },
        )
    }

    fn removal_dialog(&self, language: Language) -> Html {
        let name = self.name;
        if !self.realms.is_empty() {
            return html! {
                div.card.question.boxed {
                    h2 { (say!(language, resolver_name_still_in_use, name)) }
                    p { (language.say(msg::resolver_remove_from_these_realms)) (links(language, self.realms, realm_url)) }
                    div.buttons { (cancel_button(language, &resolver_url(self.name))) }
                }
            };
        }
        let text = if self.kind == ResolverType::Imported {
            language.say(msg::resolver_imported_users_will_deleted)
        } else {
            language.say(msg::resolver_only_connection_settings_and)
        };
        self.render_dialog(
            &say!(language, common_delete_name, name),
            text,
            &html! {
                (dialog_buttons(language, "stop", "remove", language.say(msg::common_delete), &resolver_url(self.name)))
            },
        )
    }
}

pub(crate) fn new_resolver_page(language: Language, kind: ResolverType, form: &Html) -> Html {
    html! {
        div.work.person {
            div {
                (breadcrumbs(&[("/manage/stores", Section::Resolvers.name(language)), ("/manage/stores/new", language.say(msg::resolver_new_resolver))], ""))
                h1 { (kind.name(language)) }
            }
            (form)
        }
    }
}
