//! Renders local administrators and those that come from resolvers.

use maud::{Html, html};
use tessera_core::decide::admins::own_permissions::AdminView;
use tessera_core::decide::admins::roles::RoleEntry;
use tessera_core::policy::role::{Holder, Role};
use tessera_texts::{Language, msg, say};

use super::PAGE;
use super::rights_summary::rights_summary;
use super::role_form::RoleForm;
use super::role_parts::{change_role_button, role_summary};
use crate::admin::resolvers::view::user_count;
use crate::admin::settings::view::Tab;
use crate::components::form::{alert, dialog_buttons, url_encode};
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, button, field, hidden_input};
use crate::layout::Section;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Dialog {
    #[default]
    Closed,
    Add,
    Password,
    /// Change the caller's own password.
    ChangeOwnPassword,
    Remove,
    ChangeRole,
    /// Assign a role to a directory group or user.
    DirectoryRole,
}

impl Dialog {
    pub(crate) fn parse(name: &str) -> Self {
        match name {
            "role" => Self::ChangeRole,
            "directory" => Self::DirectoryRole,
            "add" => Self::Add,
            "password" => Self::Password,
            "own" => Self::ChangeOwnPassword,
            "remove" => Self::Remove,
            _ => Self::Closed,
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct LocalAdmin {
    pub(crate) login: String,
    pub(crate) rights: AdminView,
    pub(crate) is_caller: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct AdminResolver {
    pub(crate) name: String,
    pub(crate) is_reachable: bool,
    /// Full name and username of the first few users.
    pub(crate) users: Vec<String>,
    /// `None` if the caller may not list users.
    pub(crate) total: Option<u64>,
}

#[derive(Clone, Debug)]
pub(crate) struct AdministratorsPage<'a> {
    pub(crate) local_admins: &'a [LocalAdmin],
    pub(crate) resolvers: &'a [AdminResolver],
    pub(crate) roles: &'a [RoleEntry],
    pub(crate) form: &'a RoleForm,
    pub(crate) caller_resolver: &'a str,
    pub(crate) dialog: Dialog,
    pub(crate) username: &'a str,
    pub(crate) problem: Option<&'a str>,
    /// False if the caller may only change their own password.
    pub(crate) may_list: bool,
    pub(crate) may_write: bool,
    pub(crate) csrf: &'a str,
    pub(crate) revision: &'a Html,
}

impl AdministratorsPage<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        if !self.may_list {
            return html! {
                div.work.person.settings {
                    div.head { h1 { (language.say(msg::admin_account)) } }
                    (self.render_dialog(language))
                }
            };
        }
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Tab::Administrators.name(language)) }
                    @if self.may_write && self.dialog == Dialog::Closed {
                        (button("main", &format!("{PAGE}?ask=add"), Some(Icon::Plus), language.say(msg::admin_new_administrator)))
                    }
                }
                (Tab::Administrators.links(language))
                (self.render_dialog(language))
                (self.local_section(language))
                (self.role_sections(language))
                @if !self.resolvers.is_empty() { (self.resolver_section(language)) }
            }
        }
    }

    fn local_section(&self, language: Language) -> Html {
        html! {
            section {
                div.head { h2 { (language.say(msg::admin_local_administrators)) } }
                ul.card.items.lines {
                    @for local in self.local_admins { (self.local_row(language, local)) }
                }
                p.soft.small {
                    (language.say(msg::admin_local_administrators_can_sign))
                }
            }
        }
    }

    fn local_row(&self, language: Language, local: &LocalAdmin) -> Html {
        let holder = Holder::Local(local.login.clone());
        let role = self.role_of(&holder).filter(|entry| entry.role != Role::Custom);
        let ask = |class: &str, ask: &str, text: &str| {
            button(class, &format!("{PAGE}?ask={ask}&about={}", url_encode(&local.login)), None, text)
        };
        html! {
            li {
                (Icon::People)
                div.holder {
                    h3 { (local.login) @if local.is_caller { " " span.soft { (language.say(msg::admin_you)) } } }
                    @if let Some(entry) = role { (role_summary(language, entry)) }
                    @else { p.soft { (rights_summary(language, &local.rights)) } }
                }
                div.buttons {
                    (self.new_token_button(language, &holder))
                    @if self.may_write { (change_role_button(language, &holder)) }
                    @if local.is_caller {
                        (ask("", "own", language.say(msg::admin_change_password)))
                    } @else if self.may_write {
                        (ask("", "password", language.say(msg::admin_reset_password)))
                    }
                    @if self.may_write && self.local_admins.len() > 1 { (ask("stop", "remove", language.say(msg::common_remove))) }
                }
            }
        }
    }

    fn resolver_section(&self, language: Language) -> Html {
        html! {
            section {
                div.head {
                    h2 { (language.say(msg::admin_from_resolvers)) }
                    a href="/manage/stores" { (language.say(msg::common_resolvers)) }
                }
                ul.card.items.lines { @for resolver in self.resolvers { (resolver.render(language)) } }
                p.soft.small {
                    (language.say(msg::admin_resolver_checks_their_passwords))
                    (policy_links(language)) "."
                }
            }
        }
    }

    fn render_dialog(&self, language: Language) -> Html {
        let username = self.username;
        let (title, text, fields, class, action, verb) = match self.dialog {
            Dialog::Closed => return alert(self.problem),
            Dialog::ChangeRole => return self.change_role_dialog(language),
            Dialog::DirectoryRole => return self.directory_dialog(language),
            Dialog::Add => (
                language.say(msg::admin_new_administrator).to_owned(),
                language.say(msg::admin_then_get_link_with),
                html! { (username_field(language, username)) (new_password_field(language, false)) (self.form.role_fields(language)) },
                "main",
                "add",
                language.say(msg::common_add),
            ),
            Dialog::Password => (
                say!(language, admin_new_password_for_username, username),
                language.say(msg::admin_existing_sessions_end_immediately),
                html! { (hidden_input("username", username)) (new_password_field(language, true)) },
                "main",
                "password",
                language.say(msg::common_save),
            ),
            Dialog::ChangeOwnPassword => (
                language.say(msg::admin_change_password_label).to_owned(),
                language.say(msg::admin_will_stay_signed_in),
                html! { (old_password_field(language)) (new_password_field(language, false)) },
                "main",
                "own",
                language.say(msg::common_save),
            ),
            Dialog::Remove => (
                say!(language, admin_remove_username, username),
                self.removal_warning(language),
                html! { (hidden_input("username", username)) (self.revision) },
                "stop",
                "remove",
                language.say(msg::common_remove_label),
            ),
        };
        let content = html! {
            h2 { (title) }
            p.soft { (text) }
            (alert(self.problem))
            (fields)
            (dialog_buttons(language, class, action, verb, if self.may_list { PAGE } else { Section::Dashboard.url() }))
        };
        Form { action: PAGE, csrf: self.csrf }.wrap("question card ask", &content)
    }

    fn removal_warning(&self, language: Language) -> &'static str {
        if self.local_admins.iter().any(|local| local.is_caller && local.login == self.username) {
            language.say(msg::admin_own_account_will_signed)
        } else {
            language.say(msg::admin_their_sessions_end_immediately)
        }
    }
}

impl AdminResolver {
    fn render(&self, language: Language) -> Html {
        let remaining = self
            .total
            .unwrap_or_default()
            .saturating_sub(u64::try_from(self.users.len()).unwrap_or(u64::MAX));
        html! {
            li {
                (Icon::Database)
                div {
                    h3 { (self.name) }
                    p.soft {
                        @if self.total.is_none() {
                            (language.say(msg::admin_all_users_resolver))
                        } @else if !self.is_reachable {
                            (language.say(msg::admin_these_users_cannot_sign))
                        } @else {
                            (self.users.join(", "))
                            @if remaining > 0 { (say!(language, admin_and_count_more, count = remaining)) }
                        }
                    }
                }
                @if !self.is_reachable {
                    (StatusStyle::Error.badge(&language.say(msg::common_unreachable)))
                } @else if let Some(total) = self.total {
                    @if total == 0 { (StatusStyle::Warn.badge(&language.say(msg::admin_no_users))) }
                    @else { span.soft { (user_count(language, total)) } }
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
