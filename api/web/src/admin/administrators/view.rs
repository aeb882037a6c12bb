//! Renders local administrators and those that come from resolvers.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::settings::view::Tab;
use crate::components::form::encoded;
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, button, field, hidden};

const PAGE: &str = "/manage/administrators";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Dialog {
    #[default]
    Nothing,
    Add,
    Password,
    /// Change the caller's own password.
    Own,
    Remove,
}

impl Dialog {
    const ALL: [(Self, &'static str); 4] =
        [(Self::Add, "add"), (Self::Password, "password"), (Self::Own, "own"), (Self::Remove, "remove")];

    pub(crate) fn of(name: &str) -> Self {
        Self::ALL.into_iter().find(|(_, known)| *known == name).map_or(Self::Nothing, |(ask, _)| ask)
    }
}

/// The realms in which an administrator may manage tokens.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Reach {
    #[default]
    Nowhere,
    In(Vec<String>),
    Everywhere,
}

/// A summary of an administrator's permissions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AdminRights {
    pub(crate) everything: bool,
    pub(crate) tokens: Reach,
    pub(crate) only_shows: bool,
    pub(crate) changes_settings: bool,
    pub(crate) sees_settings: bool,
    pub(crate) sees_trail: bool,
    pub(crate) commands_cluster: bool,
}

impl AdminRights {
    pub(crate) fn sentence(&self, language: Language) -> String {
        if self.everything {
            return language.say("Has full access.", "Hat Vollzugriff.").to_owned();
        }
        let whose = match &self.tokens {
            Reach::Nowhere => None,
            Reach::In(realms) => {
                Some(say!(language, "tokens in {0}", "Token in {0}", listed(language, realms)))
            }
            Reach::Everywhere => Some(language.say("all tokens", "alle Token").to_owned()),
        };
        let tokens = whose.map(|whose| match self.only_shows {
            true => say!(language, "view {whose}", "{whose} sehen"),
            false => say!(language, "manage {whose}", "{whose} verwalten"),
        });
        let settings = match (self.changes_settings, self.sees_settings) {
            (true, _) => {
                Some(language.say("change settings and policies", "Einstellungen und Richtlinien ändern"))
            }
            (false, true) => {
                Some(language.say("view settings and policies", "Einstellungen und Richtlinien sehen"))
            }
            (false, false) => None,
        };
        let trail = self.sees_trail.then(|| language.say("view the audit log", "das Audit-Log sehen"));
        let cluster = self
            .commands_cluster
            .then(|| language.say("add and remove nodes", "Knoten hinzufügen und entfernen"));
        let others = [settings, trail, cluster].into_iter().flatten().map(str::to_owned);
        let all: Vec<String> = tokens.into_iter().chain(others).collect();
        if all.is_empty() {
            return language
                .say("Has no permissions.", "Hat keine Berechtigungen.")
                .to_owned();
        }
        say!(language, "May {0}.", "Darf {0}.", listed(language, &all))
    }
}

/// Joins items as "a, b and c".
fn listed(language: Language, all: &[String]) -> String {
    match all {
        [first @ .., last] if !first.is_empty() => {
            say!(language, "{0} and {last}", "{0} und {last}", first.join(", "))
        }
        _ => all.concat(),
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Local {
    pub(crate) login: String,
    pub(crate) powers: AdminRights,
    pub(crate) is_own: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct AdminResolver {
    pub(crate) name: String,
    pub(crate) answers: bool,
    /// Full name and username of the first few users.
    pub(crate) people: Vec<(String, String)>,
    /// `None` if the caller may not list users.
    pub(crate) total: Option<u64>,
}

#[derive(Clone, Debug)]
pub(crate) struct Administrators<'a> {
    pub(crate) locals: &'a [Local],
    pub(crate) stores: &'a [AdminResolver],
    pub(crate) ask: Dialog,
    pub(crate) about: &'a str,
    pub(crate) problem: Option<&'a str>,
    pub(crate) may_write: bool,
    pub(crate) csrf: &'a str,
}

impl Administrators<'_> {
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Tab::Administrators.name(language)) }
                    @if self.may_write && self.ask == Dialog::Nothing {
                        (button("main", &format!("{PAGE}?ask=add"), Some(Icon::Plus), language.say("New administrator", "Neuer Administrator")))
                    }
                }
                (Tab::Administrators.links(language))
                @if self.ask == Dialog::Nothing {
                    @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
                } @else {
                    (self.question(language))
                }
                (self.local(language))
                (self.of_stores(language))
            }
        }
    }

    fn local(&self, language: Language) -> Markup {
        html! {
            section {
                div.head { h2 { (language.say("Local administrators", "Lokale Administratoren")) } }
                ul.card.items.lines {
                    @for local in self.locals { (self.one(language, local)) }
                }
                p.soft.small {
                    (language.say("Local administrators can sign in even when all resolvers are down, so the last one cannot be removed.",
                        "Lokale Administratoren können sich auch anmelden, wenn kein Resolver erreichbar ist. Der \
                         letzte lässt sich daher nicht entfernen.")) " "
                    (language.say("Their permissions are set by ", "Ihre Berechtigungen ergeben sich aus ")) (policies(language)) "."
                }
            }
        }
    }

    fn one(&self, language: Language, local: &Local) -> Markup {
        let ask = |class: &str, ask: &str, text: &str| {
            button(class, &format!("{PAGE}?ask={ask}&about={}", encoded(&local.login)), None, text)
        };
        html! {
            li {
                (Icon::People)
                div {
                    h3 { (local.login) @if local.is_own { " " span.soft { (language.say("that’s you", "das sind Sie")) } } }
                    p.soft { (local.powers.sentence(language)) }
                }
                div.buttons {
                    @if local.is_own {
                        (ask("", "own", language.say("Change password…", "Passwort ändern…")))
                    } @else if self.may_write {
                        (ask("", "password", language.say("Reset password…", "Neues Passwort…")))
                    }
                    @if self.may_write && self.locals.len() > 1 { (ask("stop", "remove", language.say("Remove…", "Entfernen…"))) }
                }
            }
        }
    }

    fn of_stores(&self, language: Language) -> Markup {
        html! {
            section {
                div.head {
                    h2 { (language.say("From resolvers", "Aus Resolvern")) }
                    a href="/manage/stores" { (language.say("Resolvers", "Resolver")) }
                }
                @if self.stores.is_empty() {
                    p.soft {
                        (language.say("None. To make all users of a resolver administrators, add it to the realm ",
                            "Keine. Alle Benutzer eines Resolvers werden Administratoren, wenn Sie ihn diesem Realm \
                             hinzufügen: "))
                        span.code { "linotp_admins" } "."
                    }
                } @else {
                    ul.card.items.lines { @for store in self.stores { (store.show(language)) } }
                    p.soft.small {
                        (language.say("The resolver checks their passwords. Their permissions are set by ",
                            "Der Resolver prüft ihre Passwörter. Ihre Berechtigungen ergeben sich aus ")) (policies(language)) "."
                    }
                }
            }
        }
    }

    fn question(&self, language: Language) -> Markup {
        let about = self.about;
        let (title, text, fields, class, action, verb) = match self.ask {
            Dialog::Nothing => return html! {},
            Dialog::Add => (
                language.say("New administrator", "Neuer Administrator").to_owned(),
                language.say(
                    "Without policies, every administrator has full access.",
                    "Ohne Richtlinien hat jeder Administrator Vollzugriff.",
                ),
                html! { (login(language, about)) (new_password(language, false)) },
                "main",
                "add",
                language.say("Add", "Hinzufügen"),
            ),
            Dialog::Password => (
                say!(language, "New password for {about}", "Neues Passwort für {about}"),
                language
                    .say("Existing sessions end immediately.", "Bestehende Sitzungen enden sofort."),
                html! { (hidden("username", about)) (new_password(language, true)) },
                "main",
                "password",
                language.say("Save", "Speichern"),
            ),
            Dialog::Own => (
                language.say("Change your password", "Passwort ändern").to_owned(),
                language.say(
                    "You stay signed in here. Your other sessions end.",
                    "Hier bleiben Sie angemeldet. Ihre anderen Sitzungen enden.",
                ),
                html! { (old_password(language)) (new_password(language, false)) },
                "main",
                "own",
                language.say("Save", "Speichern"),
            ),
            Dialog::Remove => (
                say!(language, "Remove {about}?", "{about} entfernen?"),
                self.loss(language),
                hidden("username", about),
                "stop",
                "remove",
                language.say("Remove", "Entfernen"),
            ),
        };
        let content = html! {
            h2 { (title) }
            p.soft { (text) }
            @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
            (fields)
            div.buttons {
                button.button.(class) name="action" value=(action) { (verb) }
                a.button href=(PAGE) { (language.say("Cancel", "Abbrechen")) }
            }
        };
        Form { action: PAGE, csrf: self.csrf }.around("question card ask", &content)
    }

    fn loss(&self, language: Language) -> &'static str {
        if self.locals.iter().any(|local| local.is_own && local.login == self.about) {
            language
                .say("This is your own account. You will be signed out immediately.", "Das ist Ihr eigenes Konto. Sie werden sofort abgemeldet.")
        } else {
            language.say("Their sessions end immediately.", "Die Sitzungen enden sofort.")
        }
    }
}

impl AdminResolver {
    fn show(&self, language: Language) -> Markup {
        let names: Vec<String> =
            self.people.iter().map(|(name, login)| format!("{name} ({login})")).collect();
        let more =
            self.total.unwrap_or_default().saturating_sub(u64::try_from(names.len()).unwrap_or(u64::MAX));
        html! {
            li {
                (Icon::Store)
                div {
                    h3 { (self.name) }
                    p.soft {
                        @if self.total.is_none() {
                            (language.say("All users of this resolver.", "Alle Benutzer dieses Resolvers."))
                        } @else if !self.answers {
                            (language.say("These users cannot sign in right now.", "Diese Benutzer können sich derzeit nicht anmelden."))
                        } @else {
                            (names.join(", "))
                            @if more > 0 { (say!(language, " and {0} more", " und {0} weitere", language.number(more))) }
                        }
                    }
                }
                @if !self.answers {
                    (StatusStyle::Stop.state(&language.say("Unreachable", "Nicht erreichbar")))
                } @else if let Some(total) = self.total {
                    @if total == 0 { (StatusStyle::Warn.state(&language.say("No users", "Keine Benutzer"))) }
                    @else { span.soft { (people(language, total)) } }
                }
            }
        }
    }
}

fn people(language: Language, total: u64) -> String {
    match total {
        1 => language.say("1 user", "1 Benutzer").to_owned(),
        _ => say!(language, "{0} users", "{0} Benutzer", language.number(total)),
    }
}

fn policies(language: Language) -> Markup {
    html! {
        a href="/manage/policies?scope=admin" { (language.say("admin policies", "Admin-Richtlinien")) }
        (language.say(" and ", " und "))
        a href="/manage/policies?scope=system" { (language.say("system policies", "System-Richtlinien")) }
    }
}

fn login(language: Language, value: &str) -> Markup {
    let input = html! {
        input.input name="username" id="username" value=(value) autocomplete="off" autocapitalize="none" spellcheck="false" autofocus;
    };
    field("username", language.say("Username", "Benutzername"), "", None, &input)
}

fn old_password(language: Language) -> Markup {
    let input = html! {
        input.input type="password" name="old_password" id="old_password" autocomplete="current-password" autofocus;
    };
    field("old_password", language.say("Current password", "Aktuelles Passwort"), "", None, &input)
}

fn new_password(language: Language, is_first: bool) -> Markup {
    let input = html! {
        input.input type="password" name="password" id="password" minlength="8" autocomplete="new-password" autofocus[is_first];
    };
    let help = language.say("At least 8 characters.", "Mindestens 8 Zeichen.");
    field("password", language.say("New password", "Neues Passwort"), help, None, &input)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn powers_are_a_sentence() {
        let realms = |names: &[&str]| Reach::In(names.iter().map(|name| (*name).to_owned()).collect());
        for (powers, english, german) in [
            (AdminRights { everything: true, ..AdminRights::default() }, "Has full access.", "Hat Vollzugriff."),
            (
                AdminRights {
                    tokens: realms(&["lab", "office", "shop"]),
                    sees_trail: true,
                    ..AdminRights::default()
                },
                "May manage tokens in lab, office and shop and view the audit log.",
                "Darf Token in lab, office und shop verwalten und das Audit-Log sehen.",
            ),
            (
                AdminRights {
                    tokens: Reach::Everywhere,
                    only_shows: true,
                    sees_settings: true,
                    commands_cluster: true,
                    ..AdminRights::default()
                },
                "May view all tokens, view settings and policies and add and remove nodes.",
                "Darf alle Token sehen, Einstellungen und Richtlinien sehen und Knoten hinzufügen und entfernen.",
            ),
            (AdminRights::default(), "Has no permissions.", "Hat keine Berechtigungen."),
        ] {
            assert_eq!(powers.sentence(Language::English), english);
            assert_eq!(powers.sentence(Language::German), german);
        }
    }
}
