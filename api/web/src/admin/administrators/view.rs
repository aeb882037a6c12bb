//! Administrators: the local ones, and those from user stores.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::settings::view::Tab;
use crate::components::form::encoded;
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, button, field, hidden};

/// The page.
const PAGE: &str = "/manage/administrators";

/// What the page asks before it does something.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Dialog {
    /// Nothing.
    #[default]
    Nothing,
    /// Login and password of a new administrator.
    Add,
    /// A new password for somebody.
    Password,
    /// A new password for oneself, and the old one.
    Own,
    /// Whether to remove somebody.
    Remove,
}

impl Dialog {
    const ALL: [(Self, &'static str); 4] =
        [(Self::Add, "add"), (Self::Password, "password"), (Self::Own, "own"), (Self::Remove, "remove")];

    /// The question with this name in an address.
    pub(crate) fn of(name: &str) -> Self {
        Self::ALL.into_iter().find(|(_, known)| *known == name).map_or(Self::Nothing, |(ask, _)| ask)
    }
}

/// With which tokens an administrator may work.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Reach {
    /// None.
    #[default]
    Nowhere,
    /// Those in these realms.
    In(Vec<String>),
    /// All.
    Everywhere,
}

/// What an administrator may do, in broad strokes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AdminRights {
    /// Whether there is nothing that is not allowed.
    pub(crate) everything: bool,
    /// Tokens and users.
    pub(crate) tokens: Reach,
    /// Whether tokens can only be looked at.
    pub(crate) only_shows: bool,
    /// Whether settings and policies can be changed.
    pub(crate) changes_settings: bool,
    /// Whether settings and policies can be seen.
    pub(crate) sees_settings: bool,
    /// Whether the audit trail can be seen.
    pub(crate) sees_trail: bool,
    /// Whether nodes can be added and removed.
    pub(crate) commands_cluster: bool,
}

impl AdminRights {
    /// The sentence that says it.
    pub(crate) fn sentence(&self, language: Language) -> String {
        if self.everything {
            return language.say("May do everything.", "Darf alles.").to_owned();
        }
        let whose = match &self.tokens {
            Reach::Nowhere => None,
            Reach::In(realms) => {
                Some(say!(language, "tokens in {0}", "Token in {0}", listed(language, realms)))
            }
            Reach::Everywhere => Some(language.say("all tokens", "alle Token").to_owned()),
        };
        let tokens = whose.map(|whose| match self.only_shows {
            true => say!(language, "see {whose}", "{whose} sehen"),
            false => say!(language, "work with {whose}", "{whose} bearbeiten"),
        });
        let settings = match (self.changes_settings, self.sees_settings) {
            (true, _) => {
                Some(language.say("change settings and policies", "Einstellungen und Richtlinien ändern"))
            }
            (false, true) => {
                Some(language.say("see settings and policies", "Einstellungen und Richtlinien sehen"))
            }
            (false, false) => None,
        };
        let trail = self.sees_trail.then(|| language.say("see the audit trail", "das Protokoll sehen"));
        let cluster = self
            .commands_cluster
            .then(|| language.say("add and remove nodes", "Knoten hinzufügen und entfernen"));
        let others = [settings, trail, cluster].into_iter().flatten().map(str::to_owned);
        let all: Vec<String> = tokens.into_iter().chain(others).collect();
        if all.is_empty() {
            return language
                .say("May sign in, and nothing else.", "Darf sich anmelden, sonst nichts.")
                .to_owned();
        }
        say!(language, "May {0}.", "Darf {0}.", listed(language, &all))
    }
}

/// Several things as a sentence has them.
fn listed(language: Language, all: &[String]) -> String {
    match all {
        [first @ .., last] if !first.is_empty() => {
            say!(language, "{0} and {last}", "{0} und {last}", first.join(", "))
        }
        _ => all.concat(),
    }
}

/// A local administrator.
#[derive(Clone, Debug)]
pub(crate) struct Local {
    /// The login.
    pub(crate) login: String,
    /// What they may do.
    pub(crate) powers: AdminRights,
    /// Whether it is the one who looks at the page.
    pub(crate) is_own: bool,
}

/// A user store whose people are administrators.
#[derive(Clone, Debug)]
pub(crate) struct AdminResolver {
    /// Its name.
    pub(crate) name: String,
    /// Whether it answers.
    pub(crate) answers: bool,
    /// Names and logins of the first of its people.
    pub(crate) people: Vec<(String, String)>,
    /// How many there are; `None` for those who may not see them.
    pub(crate) total: Option<u64>,
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct Administrators<'a> {
    /// The local administrators.
    pub(crate) locals: &'a [Local],
    /// User stores whose people are administrators.
    pub(crate) stores: &'a [AdminResolver],
    /// What is asked.
    pub(crate) ask: Dialog,
    /// Whom the question is about.
    pub(crate) about: &'a str,
    /// Why the answer was refused.
    pub(crate) problem: Option<&'a str>,
    /// Whether the one who looks at the page may change anything.
    pub(crate) may_write: bool,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Administrators<'_> {
    /// The page.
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
                div.head { h2 { (language.say("With a password here", "Mit einem Passwort hier")) } }
                ul.card.items.lines {
                    @for local in self.locals { (self.one(language, local)) }
                }
                p.soft.small {
                    (language.say("They can sign in when no user store answers, so one of them always stays.",
                        "Sie können sich anmelden, wenn keine Benutzerquelle antwortet. Darum bleibt immer einer.")) " "
                    (language.say("What they may do is laid down by ", "Was sie dürfen, regeln ")) (policies(language)) "."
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
                        (ask("", "own", language.say("My password…", "Mein Passwort…")))
                    } @else if self.may_write {
                        (ask("", "password", language.say("New password…", "Neues Passwort…")))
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
                    h2 { (language.say("From user stores", "Aus Benutzerquellen")) }
                    a href="/manage/stores" { (language.say("User stores", "Benutzerquellen")) }
                }
                @if self.stores.is_empty() {
                    p.soft {
                        (language.say("None. Everybody in a user store becomes an administrator when it is added to the realm ",
                            "Keine. Alle aus einer Benutzerquelle werden Administratoren, wenn sie zu diesem Realm kommt: "))
                        span.code { "linotp_admins" } "."
                    }
                } @else {
                    ul.card.items.lines { @for store in self.stores { (store.show(language)) } }
                    p.soft.small {
                        (language.say("Their passwords are those of the store. What they may do is laid down by ",
                            "Ihre Passwörter sind die der Quelle. Was sie dürfen, regeln ")) (policies(language)) "."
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
                    "Without policies, every administrator may do everything.",
                    "Ohne Richtlinien darf jeder Administrator alles.",
                ),
                html! { (login(language, about)) (new_password(language, false)) },
                "main",
                "add",
                language.say("Add", "Hinzufügen"),
            ),
            Dialog::Password => (
                say!(language, "New password for {about}", "Neues Passwort für {about}"),
                language
                    .say("Sessions under the old one end at once.", "Sitzungen mit dem alten enden sofort."),
                html! { (hidden("username", about)) (new_password(language, true)) },
                "main",
                "password",
                language.say("Save", "Speichern"),
            ),
            Dialog::Own => (
                language.say("My new password", "Mein neues Passwort").to_owned(),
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

    /// What is lost if somebody is removed.
    fn loss(&self, language: Language) -> &'static str {
        if self.locals.iter().any(|local| local.is_own && local.login == self.about) {
            language
                .say("That’s you: you are signed out at once.", "Das sind Sie: Sie werden sofort abgemeldet.")
        } else {
            language.say("Their sessions end at once.", "Die Sitzungen enden sofort.")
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
                            (language.say("Everybody in it.", "Alle, die darin stehen."))
                        } @else if !self.answers {
                            (language.say("Nobody in it can sign in now.", "Niemand daraus kann sich jetzt anmelden."))
                        } @else {
                            (names.join(", "))
                            @if more > 0 { (say!(language, " and {0} more", " und {0} weitere", language.number(more))) }
                        }
                    }
                }
                @if !self.answers {
                    (StatusStyle::Stop.state(&language.say("Does not answer", "Antwortet nicht")))
                } @else if let Some(total) = self.total {
                    @if total == 0 { (StatusStyle::Warn.state(&language.say("Nobody", "Niemand"))) }
                    @else { span.soft { (people(language, total)) } }
                }
            }
        }
    }
}

fn people(language: Language, total: u64) -> String {
    match total {
        1 => language.say("1 person", "1 Person").to_owned(),
        _ => say!(language, "{0} people", "{0} Personen", language.number(total)),
    }
}

/// The policies that say what administrators may do.
fn policies(language: Language) -> Markup {
    html! {
        a href="/manage/policies?scope=admin" { (language.say("policies about tokens", "Richtlinien zu Token")) }
        (language.say(" and ", " und "))
        a href="/manage/policies?scope=system" { (language.say("about settings", "zu Einstellungen")) }
    }
}

fn login(language: Language, value: &str) -> Markup {
    let input = html! {
        input.input name="username" id="username" value=(value) autocomplete="off" autocapitalize="none" spellcheck="false" autofocus;
    };
    field("username", language.say("Login", "Login"), "", None, &input)
}

fn old_password(language: Language) -> Markup {
    let input = html! {
        input.input type="password" name="old_password" id="old_password" autocomplete="current-password" autofocus;
    };
    field("old_password", language.say("Old password", "Altes Passwort"), "", None, &input)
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
            (AdminRights { everything: true, ..AdminRights::default() }, "May do everything.", "Darf alles."),
            (
                AdminRights {
                    tokens: realms(&["lab", "office", "shop"]),
                    sees_trail: true,
                    ..AdminRights::default()
                },
                "May work with tokens in lab, office and shop and see the audit trail.",
                "Darf Token in lab, office und shop bearbeiten und das Protokoll sehen.",
            ),
            (
                AdminRights {
                    tokens: Reach::Everywhere,
                    only_shows: true,
                    sees_settings: true,
                    commands_cluster: true,
                    ..AdminRights::default()
                },
                "May see all tokens, see settings and policies and add and remove nodes.",
                "Darf alle Token sehen, Einstellungen und Richtlinien sehen und Knoten hinzufügen und entfernen.",
            ),
            (AdminRights::default(), "May sign in, and nothing else.", "Darf sich anmelden, sonst nichts."),
        ] {
            assert_eq!(powers.sentence(Language::English), english);
            assert_eq!(powers.sentence(Language::German), german);
        }
    }
}
