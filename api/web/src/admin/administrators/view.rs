//! Renders local administrators and those that come from resolvers.

use maud::{Html, html};
use tessera_core::decide::admins::own_permissions::AdminView;
use tessera_core::decide::admins::roles::RoleEntry;
use tessera_core::decide::users::search::UserSearchResult;
use tessera_core::policy::role::{Holder, Role};
use tessera_core::resolver::resolver_name::name_of;
use tessera_core::user::ResolverSpec;
use tessera_texts::{Language, msg, say};

use super::PAGE;
use super::rights_summary::rights_summary;
use super::role_form::RoleForm;
use super::role_parts::{change_role_button, role_summary};
use crate::admin::context::AdminContext;
use crate::admin::resolvers::view::user_count;
use crate::admin::settings::view::Tab;
use crate::admin::tokens::row::entry_name;
use crate::components::{Icon, StatusStyle, alert, button, dialog_buttons, field, hidden_input, url_encode};
use crate::layout::Section;

const MAX_LISTED_USERS: usize = 10;

#[derive(Clone, Debug)]
pub(crate) struct LocalAdmin {
    pub(crate) login: String,
    pub(crate) rights: AdminView,
    pub(crate) is_caller: bool,
}

pub(crate) struct AdministratorsPage<'a> {
    pub(crate) ctx: &'a AdminContext,
    pub(crate) local_admins: &'a [LocalAdmin],
    /// The other resolvers of the admin realm, if all of their users are administrators.
    pub(crate) resolvers: &'a [ResolverSpec],
    /// The users of those resolvers; `None` if the caller may not list them.
    pub(crate) users: Option<&'a UserSearchResult>,
    pub(crate) roles: &'a [RoleEntry],
    pub(crate) form: &'a RoleForm,
    pub(crate) caller_resolver: &'a str,
    /// The action whose dialog is open, if it has one.
    pub(crate) action: &'a str,
    pub(crate) username: &'a str,
    pub(crate) problem: Option<&'a str>,
    /// False if the caller may only change their own password.
    pub(crate) may_list: bool,
    pub(crate) revision: &'a Html,
}

impl AdministratorsPage<'_> {
    pub(crate) fn render(&self) -> Html {
        let dialog = self.dialog();
        if !self.may_list {
            return html! {
                div.work.person.settings {
                    div.head { h1 { (self.ctx.say(msg::admin_account)) } }
                    @if let Some(dialog) = dialog { (dialog) }
                }
            };
        }
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Tab::Administrators.name(self.ctx.language)) }
                    @if self.ctx.may_write() && dialog.is_none() {
                        (button("main", &format!("{PAGE}?ask=add"), Some(Icon::PLUS), self.ctx.say(msg::admin_new_administrator)))
                    }
                }
                (Tab::Administrators.links(self.ctx.language))
                (dialog.unwrap_or_else(|| alert(self.problem)))
                (self.local_section())
                (self.role_sections())
                @if !self.resolvers.is_empty() { (self.resolver_section()) }
            }
        }
    }

    fn local_section(&self) -> Html {
        html! {
            section {
                div.head { h2 { (self.ctx.say(msg::admin_local_administrators)) } }
                ul.card.items.lines {
                    @for local in self.local_admins { (self.local_row(local)) }
                }
                p.soft.small {
                    (self.ctx.say(msg::admin_local_administrators_can_sign))
                }
            }
        }
    }

    fn local_row(&self, local: &LocalAdmin) -> Html {
        let holder = Holder::Local(local.login.clone());
        let role = self.role_of(&holder).filter(|entry| entry.role != Role::Custom);
        let ask = |class: &str, ask: &str, text: &str| {
            button(class, &format!("{PAGE}?ask={ask}&about={}", url_encode(&local.login)), None, text)
        };
        html! {
            li {
                (Icon::PEOPLE)
                div.holder {
                    h3 { (local.login) @if local.is_caller { " " span.soft { (self.ctx.say(msg::admin_you)) } } }
                    @if let Some(entry) = role { (role_summary(self.ctx.language, entry)) }
                    @else { p.soft { (rights_summary(self.ctx.language, &local.rights)) } }
                }
                div.buttons {
                    (self.new_token_button(&holder))
                    @if self.ctx.may_write() { (change_role_button(self.ctx.language, &holder)) }
                    @if local.is_caller {
                        (ask("", "own", self.ctx.say(msg::admin_change_password)))
                    } @else if self.ctx.may_write() {
                        (ask("", "password", self.ctx.say(msg::admin_reset_password)))
                    }
                    @if self.ctx.may_write() && self.local_admins.len() > 1 { (ask("stop", "remove", self.ctx.say(msg::common_remove))) }
                }
            }
        }
    }

    fn resolver_section(&self) -> Html {
        html! {
            section {
                div.head {
                    h2 { (self.ctx.say(msg::admin_from_resolvers)) }
                    a href="/manage/stores" { (self.ctx.say(msg::common_resolvers)) }
                }
                ul.card.items.lines { @for resolver in self.resolvers { (self.resolver_row(resolver)) } }
                p.soft.small {
                    (self.ctx.say(msg::admin_resolver_checks_their_passwords))
                    (policy_links(self.ctx.language)) "."
                }
            }
        }
    }

    fn dialog(&self) -> Option<Html> {
        let username = self.username;
        let (title, text, fields) = match self.action {
            "role" => return Some(self.change_role_dialog()),
            "directory" => return Some(self.directory_dialog()),
            "add" => (
                self.ctx.say(msg::admin_new_administrator),
                msg::admin_then_get_link_with,
                html! { (username_field(self.ctx.language, username)) (new_password_field(self.ctx.language, false)) (self.form.role_fields(self.ctx.language)) },
            ),
            "password" => (
                &*say!(self.ctx.language, admin_new_password_for_username, username),
                msg::admin_existing_sessions_end_immediately,
                html! { (hidden_input("username", username)) (new_password_field(self.ctx.language, true)) },
            ),
            "own" => (
                self.ctx.say(msg::admin_change_password_label),
                msg::admin_will_stay_signed_in,
                html! { (old_password_field(self.ctx.language)) (new_password_field(self.ctx.language, false)) },
            ),
            "remove" => (
                &*say!(self.ctx.language, admin_remove_username, username),
                match self.local_admins.iter().any(|local| local.is_caller && local.login == username) {
                    true => msg::admin_own_account_will_signed,
                    false => msg::admin_their_sessions_end_immediately,
                },
                html! { (hidden_input("username", username)) (self.revision) },
            ),
            _ => return None,
        };
        let (class, verb) = match self.action {
            "add" => ("main", msg::common_add),
            "remove" => ("stop", msg::common_remove_label),
            _ => ("main", msg::common_save),
        };
        let content = html! {
            h2 { (title) }
            p.soft { (self.ctx.say(text)) }
            (alert(self.problem))
            (fields)
            (dialog_buttons(self.ctx.language, class, self.action, self.ctx.say(verb), if self.may_list { PAGE } else { Section::Dashboard.url() }))
        };
        Some(self.ctx.form(PAGE).wrap("question card ask", &content))
    }

    fn resolver_row(&self, spec: &ResolverSpec) -> Html {
        let name = name_of(spec);
        let is_reachable =
            self.users.is_none_or(|found| found.unavailable_resolvers.iter().all(|other| other != name));
        let users =
            self.users.iter().flat_map(|found| &found.users).filter(|user| user.owner.resolver == *spec);
        let names: Vec<String> =
            users.map(|user| format!("{} ({})", entry_name(&user.entry), user.entry.login)).collect();
        let (listed, remaining) = names.split_at(names.len().min(MAX_LISTED_USERS));
        html! {
            li {
                (Icon::DATABASE)
                div {
                    h3 { (name) }
                    p.soft {
                        @if self.users.is_none() {
                            (self.ctx.say(msg::admin_all_users_resolver))
                        } @else if !is_reachable {
                            (self.ctx.say(msg::admin_these_users_cannot_sign))
                        } @else {
                            (listed.join(", "))
                            @if !remaining.is_empty() { (say!(self.ctx.language, admin_and_count_more, count = remaining.len())) }
                        }
                    }
                }
                @if !is_reachable {
                    (StatusStyle::Error.badge(&self.ctx.say(msg::common_unreachable)))
                } @else if self.users.is_some() {
                    @if names.is_empty() { (StatusStyle::Warn.badge(&self.ctx.say(msg::admin_no_users))) }
                    @else { span.soft { (user_count(self.ctx.language, names.len() as u64)) } }
                }
            }
        }
    }
}

fn policy_links(language: Language) -> Html {
    html! {
        a href="/manage/policies?scope=admin" { (language.say(msg::admin_admin_policies)) }
        (language.say(msg::common_and))
        a href="/manage/policies?scope=system" { (language.say(msg::admin_system_policies)) }
    }
}

fn username_field(language: Language, value: &str) -> Html {
    let input = html! {
        input.input name="username" id="username" value=(value) autocomplete="off" autocapitalize="none" spellcheck="false" autofocus;
    };
    field("username", language.say(msg::common_username), "", None, &input)
}

fn old_password_field(language: Language) -> Html {
    let input = html! {
        input.input type="password" name="old_password" id="old_password" autocomplete="current-password" autofocus;
    };
    field("old_password", language.say(msg::admin_current_password), "", None, &input)
}

fn new_password_field(language: Language, has_focus: bool) -> Html {
    let input = html! {
        input.input type="password" name="password" id="password" minlength="8" autocomplete="new-password" autofocus[has_focus];
    };
    let help = language.say(msg::admin_at_least_8_characters);
    field("password", language.say(msg::admin_new_password), help, None, &input)
}
