//! Renders assigned roles, and the dialogs that change them.

use maud::{Html, html};
use tessera_core::decide::admins::roles::{HolderStatus, RoleEntry};
use tessera_core::policy::role::Holder;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_texts::{msg, say};

use super::PAGE;
use super::role_parts::{change_role_button, parameters, role_summary};
use super::view::AdministratorsPage;
use crate::components::role::holder_label;
use crate::components::{Icon, alert, button, cancel_button, hidden_input, url_encode};

impl AdministratorsPage<'_> {
    pub(super) fn role_of(&self, holder: &Holder) -> Option<&RoleEntry> {
        self.roles.iter().find(|entry| entry.holder == *holder)
    }

    pub(super) fn new_token_button(&self, holder: &Holder) -> Html {
        let url = format!("/manage/tokens/new?user={}@{ADMIN_REALM}", url_encode(holder.name()));
        html! {
            @if self.ctx.may_write() && matches!(holder, Holder::Local(_) | Holder::User { .. }) {
                (button("", &url, None, self.ctx.say(msg::common_new_token)))
            }
        }
    }

    /// Lists the roles of directory groups, directory users and API keys.
    pub(super) fn role_sections(&self) -> Html {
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

    pub(super) fn directory_dialog(&self) -> Html {
        let title = self.ctx.say(msg::admin_role_for_directory_group);
        self.role_dialog(title, &self.form.directory_fields(self.ctx.language), "directory", false)
    }

    pub(super) fn change_role_dialog(&self) -> Html {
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
