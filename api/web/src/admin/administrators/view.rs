//! Renders local administrators and those that come from resolvers.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::admins::own_permissions::AdminView;
use tessera_core::decide::admins::roles::RoleEntry;
use tessera_core::policy::role::{Holder, Role};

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
                    div.head { h1 { (language.say("Your account", "Ihr Konto")) } }
                    (self.render_dialog(language))
                }
            };
        }
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Tab::Administrators.name(language)) }
                    @if self.may_write && self.dialog == Dialog::Closed {
                        (button("main", &format!("{PAGE}?ask=add"), Some(Icon::Plus), language.say("New administrator", "Neuer Administrator")))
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
                div.head { h2 { (language.say("Local administrators", "Lokale Administratoren")) } }
                ul.card.items.lines {
                    @for local in self.local_admins { (self.local_row(language, local)) }
                }
                p.soft.small {
                    (language.say("Local administrators can sign in even when all resolvers are down, so the last one cannot be removed.",
                        "Lokale Administratoren können sich auch anmelden, wenn kein Resolver erreichbar ist. Der \
                         letzte lässt sich daher nicht entfernen."))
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
                    h3 { (local.login) @if local.is_caller { " " span.soft { (language.say("(you)", "(Sie)")) } } }
                    @if let Some(entry) = role { (role_summary(language, entry)) }
                    @else { p.soft { (rights_summary(language, &local.rights)) } }
                }
                div.buttons {
                    (self.new_token_button(language, &holder))
                    @if self.may_write { (change_role_button(language, &holder)) }
                    @if local.is_caller {
                        (ask("", "own", language.say("Change password…", "Passwort ändern…")))
                    } @else if self.may_write {
                        (ask("", "password", language.say("Reset password…", "Passwort zurücksetzen…")))
                    }
                    @if self.may_write && self.local_admins.len() > 1 { (ask("stop", "remove", language.say("Remove…", "Entfernen…"))) }
                }
            }
        }
    }

    fn resolver_section(&self, language: Language) -> Html {
        html! {
            section {
                div.head {
                    h2 { (language.say("From resolvers", "Aus Resolvern")) }
                    a href="/manage/stores" { (language.say("Resolvers", "Resolver")) }
                }
                ul.card.items.lines { @for resolver in self.resolvers { (resolver.render(language)) } }
                p.soft.small {
                    (language.say("The resolver checks their passwords. Their permissions are set by ",
                        "Der Resolver prüft ihre Passwörter. Ihre Berechtigungen ergeben sich aus "))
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
                language.say("New administrator", "Neuer Administrator").to_owned(),
                language.say(
                    "You then get the link with which the new administrator enrolls a token.",
                    "Sie erhalten dann den Link, mit dem der neue Administrator ein Token einrichtet.",
                ),
                html! { (username_field(language, username)) (new_password_field(language, false)) (self.form.role_fields(language)) },
                "main",
                "add",
                language.say("Add", "Hinzufügen"),
            ),
            Dialog::Password => (
                say!(language, "New password for {username}", "Neues Passwort für {username}"),
                language.say("Existing sessions end immediately.", "Bestehende Sitzungen enden sofort."),
                html! { (hidden_input("username", username)) (new_password_field(language, true)) },
                "main",
                "password",
                language.say("Save", "Speichern"),
            ),
            Dialog::ChangeOwnPassword => (
                language.say("Change your password", "Passwort ändern").to_owned(),
                language.say(
                    "You will stay signed in here. Other sessions will end.",
                    "Hier bleiben Sie angemeldet. Ihre anderen Sitzungen enden.",
                ),
                html! { (old_password_field(language)) (new_password_field(language, false)) },
                "main",
                "own",
                language.say("Save", "Speichern"),
            ),
            Dialog::Remove => (
                say!(language, "Remove {username}?", "{username} entfernen?"),
                self.removal_warning(language),
                hidden_input("username", username),
                "stop",
                "remove",
                language.say("Remove", "Entfernen"),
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
            language.say(
                "This is your own account. You will be signed out immediately.",
                "Das ist Ihr eigenes Konto. Sie werden sofort abgemeldet.",
            )
        } else {
            language.say("Their sessions end immediately. Their tokens are disabled and unassigned.", "Die Sitzungen enden sofort. Die Token werden deaktiviert und ihre Zuweisung wird aufgehoben.")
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
                            (language.say("All users of this resolver.", "Alle Benutzer dieses Resolvers."))
                        } @else if !self.is_reachable {
                            (language.say("These users cannot sign in right now.", "Diese Benutzer können sich derzeit nicht anmelden."))
                        } @else {
                            (self.users.join(", "))
                            @if remaining > 0 { (say!(language, " and {0} more", " und {0} weitere", language.number(remaining))) }
                        }
                    }
                }
                @if !self.is_reachable {
                    (StatusStyle::Error.badge(&language.say("Unreachable", "Nicht erreichbar")))
                } @else if let Some(total) = self.total {
                    @if total == 0 { (StatusStyle::Warn.badge(&language.say("No users", "Keine Benutzer"))) }
                    @else { span.soft { (user_count(language, total)) } }
                }
            }
        }
    }
}

fn policy_links(language: Language) -> Html {
    html! {
        a href="/manage/policies?scope=admin" { (language.say("admin policies", "Admin-Richtlinien")) }
        (language.say(" and ", " und "))
        a href="/manage/policies?scope=system" { (language.say("system policies", "System-Richtlinien")) }
    }
}

fn username_field(language: Language, value: &str) -> Html {
    let input = html! {
        input.input name="username" id="username" value=(value) autocomplete="off" autocapitalize="none" spellcheck="false" autofocus;
    };
    field("username", language.say("Username", "Benutzername"), "", None, &input)
}

fn old_password_field(language: Language) -> Html {
    let input = html! {
        input.input type="password" name="old_password" id="old_password" autocomplete="current-password" autofocus;
    };
    field("old_password", language.say("Current password", "Aktuelles Passwort"), "", None, &input)
}

fn new_password_field(language: Language, has_focus: bool) -> Html {
    let input = html! {
        input.input type="password" name="password" id="password" minlength="8" autocomplete="new-password" autofocus[has_focus];
    };
    let help = language.say("At least 8 characters.", "Mindestens 8 Zeichen.");
    field("password", language.say("New password", "Neues Passwort"), help, None, &input)
}
