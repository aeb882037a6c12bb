//! Renders administrators and their roles, and the dialogs that change them.

use tessera_core::decide::admins::own_permissions::AdminView;
use tessera_core::decide::admins::roles::{HolderStatus, RoleEntry, RoleHolder};
use tessera_core::decide::users::search::UserSearchResult;
use tessera_core::policy::role::{Holder, Role};
use tessera_core::resolver::resolver_name::{ADMIN_REALM, name_of};
use tessera_core::user::ResolverSpec;

use super::PAGE;
use super::rights_summary::rights_summary;
use super::role_form::RoleForm;
use crate::admin::context::AdminContext;
use crate::admin::resolvers::view::user_count;
use crate::admin::settings::view::Tab;
use crate::admin::tokens::row::entry_name;
use crate::components::role::{holder_label, role_label};
use crate::layout::Section;
use crate::prelude::*;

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

fn parameters(holder: &Holder) -> impl Iterator<Item = (&'static str, String)> {
    let RoleHolder { username, group, resolver, api_key } = holder.into();
    let all = [("username", username), ("group", group), ("resolver", resolver), ("api_key", api_key)];
    all.into_iter().filter_map(|(name, value)| Some((name, value?)))
}

fn change_role_button(language: Language, holder: &Holder) -> Html {
    let query: Vec<String> =
        parameters(holder).map(|(name, value)| format!("{name}={}", url_encode(&value))).collect();
    button("", &format!("{PAGE}?ask=role&{}", query.join("&")), None, language.say(msg::admin_change_role))
}

fn role_summary(language: Language, entry: &RoleEntry) -> Html {
    let realms: Vec<&str> = entry.realms.iter().map(|realm| realm.as_str()).collect();
    html! {
        p {
            (role_label(language, entry.role))
            span.soft { " · " @if realms.is_empty() { (language.say(msg::admin_all_realms)) } @else { (realms.join(", ")) } }
        }
        @match &entry.status {
            HolderStatus::Present => {}
            HolderStatus::Renamed(login) => { p.soft { (say!(language, admin_renamed_login, login)) } }
            HolderStatus::Gone => {
                p { (StatusStyle::Warn.badge(&language.say(msg::admin_no_effect))) }
                p.soft { (language.say(msg::admin_account_had_role_gone)) }
            }
            HolderStatus::Unknown => { p { (StatusStyle::Warn.badge(&language.say(msg::admin_account_status_unknown))) } }
        }
        @if entry.is_modified { p { (StatusStyle::Warn.badge(&language.say(msg::admin_policies_edited))) } }
        @if !entry.other_policies.is_empty() {
            p { (StatusStyle::Warn.badge(&language.say(msg::admin_extra_permissions))) }
            @for name in &entry.other_policies {
                p.tick { a.code href={ "/manage/policies?q=" (url_encode(name.as_str())) } { (name) } }
            }
        }
    }
}

// Roles and their dialogs.
impl AdministratorsPage<'_> {
    fn role_of(&self, holder: &Holder) -> Option<&RoleEntry> {
        self.roles.iter().find(|entry| entry.holder == *holder)
    }

    fn new_token_button(&self, holder: &Holder) -> Html {
        let url = format!("/manage/tokens/new?user={}@{ADMIN_REALM}", url_encode(holder.name()));
        html! {
            @if self.ctx.may_write() && matches!(holder, Holder::Local(_) | Holder::User { .. }) {
                (button("", &url, None, self.ctx.say(msg::common_new_token)))
            }
        }
    }

    /// Lists the roles of directory groups, directory users and API keys.
    fn role_sections(&self) -> Html {
        let directory: Vec<_> =
            self.roles.iter().filter(|entry| entry.holder.directory().is_some()).collect();
        let keys: Vec<_> =
            self.roles.iter().filter(|entry| matches!(entry.holder, Holder::ApiKey(_))).collect();
        html! {
            section {
                div.head {
                    h2 { (self.ctx.say(msg::admin_directory_groups_and_users)) }
                    @if self.ctx.may_write() && !self.form.available_resolvers.is_empty() {
                        (button("", &format!("{PAGE}?ask=directory"), None, self.ctx.say(msg::admin_assign_role)))
                    }
                }
                @if directory.is_empty() {
                    p.soft { (self.ctx.say(msg::admin_none_yet_members_group)) }
                } @else { (self.role_list(Icon::DATABASE, &directory)) }
            }
            @if !keys.is_empty() {
                section {
                    div.head { h2 { (self.ctx.say(msg::admin_roles_api_keys)) } }
                    (self.role_list(Icon::LOCK, &keys))
                }
            }
        }
    }

    fn role_list(&self, icon: Icon, entries: &[&RoleEntry]) -> Html {
        html! {
            ul.card.items.lines {
                @for entry in entries {
                    li {
                        (icon)
                        div.holder { h3 { (holder_label(self.ctx.language, &entry.holder)) } (role_summary(self.ctx.language, entry)) }
                        div.buttons {
                            @if entry.status == HolderStatus::Present { (self.new_token_button(&entry.holder)) }
                            @if self.ctx.may_write() { (change_role_button(self.ctx.language, &entry.holder)) }
                        }
                    }
                }
            }
        }
    }

    fn directory_dialog(&self) -> Html {
        let title = self.ctx.say(msg::admin_role_for_directory_group);
        self.role_dialog(title, &self.form.directory_fields(self.ctx.language), "directory", false)
    }

    fn change_role_dialog(&self) -> Html {
        let holder = Holder::try_from(&self.form.holder).ok();
        let local = self.local_admins.iter().find(|local| holder == Some(Holder::Local(local.login.clone())));
        // Accept only an existing administrator or role holder, so that a crafted link cannot prefill the dialog with
        // an arbitrary name.
        let Some(holder) = holder.filter(|holder| local.is_some() || self.role_of(holder).is_some()) else {
            return alert(self.problem);
        };
        let fields = html! {
            @for (name, value) in parameters(&holder) { (hidden_input(name, &value)) }
            @if local.is_some_and(|local| local.is_caller) {
                p.problem { (self.ctx.say(msg::admin_own_account_with_any)) }
            } @else if holder.directory() == Some(self.caller_resolver) {
                p.problem { (self.ctx.say(msg::admin_signed_in_through_resolver)) }
            }
        };
        let title = say!(
            self.ctx.language,
            admin_change_role_holder,
            holder = holder_label(self.ctx.language, &holder)
        );
        self.role_dialog(&title, &fields, "role", self.role_of(&holder).is_some())
    }

    fn role_dialog(&self, title: &str, fields: &Html, action: &str, has_role: bool) -> Html {
        let content = html! {
            h2 { (title) }
            (alert(self.problem))
            (self.revision) (fields)
            (self.form.role_fields(self.ctx.language))
            div.buttons {
                button.button.main name="action" value=(action) { (self.ctx.say(msg::common_save)) }
                (cancel_button(self.ctx.language, PAGE))
                @if has_role {
                    button.button.stop name="action" value="remove-role" formnovalidate { (self.ctx.say(msg::admin_remove_role)) }
                }
            }
        };
        self.ctx.form(PAGE).wrap("question card ask holder", &content)
    }
}
