//! Renders assigned roles, and the dialogs that change them.

use maud::{Html, html};
use tessera_core::decide::admins::roles::{HolderStatus, RoleEntry};
use tessera_core::policy::role::Holder;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_texts::{Language, msg, say};

use super::PAGE;
use super::role_parts::{change_role_button, parameters, role_summary};
use super::view::AdministratorsPage;
use crate::components::form::{alert, cancel_button, url_encode};
use crate::components::role::holder_label;
use crate::components::{Form, Icon, button, hidden_input};

impl AdministratorsPage<'_> {
    pub(super) fn role_of(&self, holder: &Holder) -> Option<&RoleEntry> {
        self.roles.iter().find(|entry| entry.holder == *holder)
    }

    pub(super) fn new_token_button(&self, language: Language, holder: &Holder) -> Html {
        let url = format!("/manage/tokens/new?user={}@{ADMIN_REALM}", url_encode(holder.name()));
        html! {
            @if self.may_write && matches!(holder, Holder::Local(_) | Holder::User { .. }) {
                (button("", &url, None, language.say(msg::common_new_token)))
            }
        }
    }

    /// Lists the roles of directory groups, directory users and API keys.
    pub(super) fn role_sections(&self, language: Language) -> Html {
        let directory: Vec<_> =
            self.roles.iter().filter(|entry| entry.holder.directory().is_some()).collect();
        let keys: Vec<_> =
            self.roles.iter().filter(|entry| matches!(entry.holder, Holder::ApiKey(_))).collect();
        html! {
            section {
                div.head {
                    h2 { (language.say(msg::admin_directory_groups_and_users)) }
                    @if self.may_write && !self.form.available_resolvers.is_empty() {
                        (button("", &format!("{PAGE}?ask=directory"), None, language.say(msg::admin_assign_role)))
                    }
                }
                @if directory.is_empty() {
                    p.soft { (language.say(msg::admin_none_yet_members_group)) }
                } @else { (self.role_list(language, Icon::Database, &directory)) }
            }
            @if !keys.is_empty() {
                section {
                    div.head { h2 { (language.say(msg::admin_roles_api_keys)) } }
                    (self.role_list(language, Icon::Lock, &keys))
                }
            }
        }
    }

    fn role_list(&self, language: Language, icon: Icon, entries: &[&RoleEntry]) -> Html {
        html! {
            ul.card.items.lines {
                @for entry in entries {
                    li {
                        (icon)
                        div.holder { h3 { (holder_label(language, &entry.holder)) } (role_summary(language, entry)) }
                        div.buttons {
                            @if entry.status == HolderStatus::Present { (self.new_token_button(language, &entry.holder)) }
                            @if self.may_write { (change_role_button(language, &entry.holder)) }
                        }
                    }
                }
            }
        }
    }

    pub(super) fn directory_dialog(&self, language: Language) -> Html {
        let title = language.say(msg::admin_role_for_directory_group);
        self.role_dialog(language, title, &self.form.directory_fields(language), "directory", false)
    }

    pub(super) fn change_role_dialog(&self, language: Language) -> Html {
        let holder = self.form.holder.parse().ok();
        let local = self.local_admins.iter().find(|local| holder == Some(Holder::Local(local.login.clone())));
        // Accept only an existing administrator or role holder, so that a crafted link cannot prefill the dialog with
        // an arbitrary name.
        let Some(holder) = holder.filter(|holder| local.is_some() || self.role_of(holder).is_some()) else {
            return alert(self.problem);
        };
        let fields = html! {
            @for (name, value) in parameters(&holder) { (hidden_input(name, &value)) }
            @if local.is_some_and(|local| local.is_caller) {
                p.problem { (language.say(msg::admin_own_account_with_any)) }
            } @else if holder.directory() == Some(self.caller_resolver) {
                p.problem { (language.say(msg::admin_signed_in_through_resolver)) }
            }
        };
        let title = say!(language, admin_change_role_holder, holder = holder_label(language, &holder));
        self.role_dialog(language, &title, &fields, "role", self.role_of(&holder).is_some())
    }

    fn role_dialog(
        &self,
        language: Language,
        title: &str,
        fields: &Html,
        action: &str,
        has_role: bool,
    ) -> Html {
        let content = html! {
            h2 { (title) }
            (alert(self.problem))
            (self.revision) (fields)
            (self.form.role_fields(language))
            div.buttons {
                button.button.main name="action" value=(action) { (language.say(msg::common_save)) }
                (cancel_button(language, PAGE))
                @if has_role {
                    button.button.stop name="action" value="remove-role" formnovalidate { (language.say(msg::admin_remove_role)) }
                }
            }
        };
        Form { action: PAGE, csrf: self.csrf }.wrap("question card ask holder", &content)
    }
}
