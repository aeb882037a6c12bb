//! Users: looking for them, and one of them with the answer on top.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::login::diagnosis::Reason;

use crate::admin::tokens::view::{Found, TokenPermissions, first_step, search, silent};
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::event::{self, Event};
use crate::components::form::encoded;
use crate::components::pager::Pager;
use crate::components::token::{State, TokenTypeLabel};
use crate::components::{Form, Icon, button, hidden};
use crate::layout::Section;

/// What the page with all users shows.
#[derive(Clone, Debug)]
pub(crate) struct Users<'a> {
    /// What is looked for.
    pub(crate) query: &'a str,
    /// Only in this realm; in all if it is empty.
    pub(crate) realm: &'a str,
    /// The realms to choose from.
    pub(crate) realms: &'a [String],
    /// The people of this page.
    pub(crate) people: &'a [Found],
    /// User stores that did not answer.
    pub(crate) silent: &'a [String],
    /// Whether there is nobody yet, and the administrator may connect a user store.
    pub(crate) lacks_people: bool,
    /// The page.
    pub(crate) pager: Pager,
}

impl Users<'_> {
    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let address =
            |realm: &str| format!("/manage/users?q={}&realm={}", encoded(self.query), encoded(realm));
        let has_asked = !self.query.is_empty() || !self.realm.is_empty();
        html! {
            div.work {
                div.head { h1 { (language.say("Users", "Benutzer")) } }
                (search(language, "/manage/users", (self.query, true), language.say("Name, login or e-mail", "Name, Login oder E-Mail")))
                div #found {
                    @if self.realms.len() > 1 {
                        nav.chips aria-label=(language.say("Realms", "Realms")) {
                            a.chip href=(address("")) aria-current=[self.realm.is_empty().then_some("true")] data-part="found" {
                                (language.say("All realms", "Alle Realms"))
                            }
                            @for realm in self.realms {
                                a.chip href=(address(realm)) aria-current=[(realm == self.realm).then_some("true")] data-part="found" { (realm) }
                            }
                        }
                    }
                    @if self.lacks_people {
                        div.empty { h2 { (language.say("Nobody yet", "Noch niemand")) } (first_step(language)) }
                    } @else if !has_asked {
                        p.soft { (language.say("Type a part of a name, or choose a realm.", "Geben Sie einen Teil des Namens ein, oder wählen Sie einen Realm.")) }
                    } @else if self.people.is_empty() {
                        div.empty { h2 { (language.say("Nobody fits", "Niemand passt")) } }
                    } @else {
                        (self.table(language))
                    }
                    (silent(language, self.silent))
                    footer.under.soft.small { (self.pager.links(language, &format!("{}&page=", address(self.realm)))) }
                }
            }
        }
    }

    fn table(&self, language: Language) -> Markup {
        html! {
            table.table.roll {
                thead { tr { th { (language.say("Name", "Name")) } th { (language.say("Login", "Login")) } } }
                tbody {
                    @for person in self.people {
                        tr {
                            td { a.whole href=(person.address) { (person.name) } }
                            td.soft { (person.login) }
                        }
                    }
                }
            }
        }
    }
}

/// How the last login ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Last {
    /// There was none, or the administrator may not know.
    #[default]
    Unknown,
    /// It worked.
    Accepted,
    /// The code was wrong.
    WrongCode,
    /// The PIN or password was wrong.
    WrongPin,
    /// It was refused for another reason, or waits for an answer.
    Other,
}

/// A token of the person.
#[derive(Clone, Debug)]
pub(crate) struct Item {
    /// Serial number.
    pub(crate) serial: String,
    /// The page about it.
    pub(crate) address: String,
    /// Description.
    pub(crate) description: String,
    /// What it is.
    pub(crate) kind: TokenTypeLabel,
    /// How it is.
    pub(crate) state: State,
}

/// A rule that counts for the person.
#[derive(Clone, Debug)]
pub(crate) struct Rule {
    /// In words.
    pub(crate) text: String,
    /// The policy.
    pub(crate) policy: String,
}

/// What the page about a person shows.
#[derive(Clone, Debug)]
pub(crate) struct UserPage<'a> {
    /// First and last name, or the login.
    pub(crate) name: &'a str,
    /// How to call them in a sentence.
    pub(crate) short: &'a str,
    /// The login.
    pub(crate) login: &'a str,
    /// The realm.
    pub(crate) realm: &'a str,
    /// Department, phone numbers, address: what the user store knows.
    pub(crate) about: &'a [String],
    /// What keeps them out.
    pub(crate) reason: Reason,
    /// Settings and policies by which they may get in without a token.
    pub(crate) doors: &'a [&'static str],
    /// How the last login ended.
    pub(crate) last: Last,
    /// Their tokens.
    pub(crate) tokens: &'a [Item],
    /// The rules that count for them; `None` for those who may not see policies.
    pub(crate) rules: Option<&'a [Rule]>,
    /// What happened; `None` for those who may not see the audit trail.
    pub(crate) events: Option<&'a [Event]>,
    /// What the administrator may do.
    pub(crate) may: TokenPermissions,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl UserPage<'_> {
    /// The address of the page.
    fn address(&self) -> String {
        format!("/manage/users/{}/{}", encoded(self.realm), encoded(self.login))
    }

    fn form(&self) -> Form<'_> {
        // A form without an address posts to the page it is on.
        Form { action: "", csrf: self.csrf }
    }

    pub(super) fn act(&self, class: &str, action: &str, text: &str) -> Markup {
        self.form().button(class, "action", action, text)
    }

    /// Does something to one token and comes back.
    fn act_on(&self, item: &Item, action: &str, text: &str) -> Markup {
        let content = html! {
            (hidden("back", &self.address()))
            button.button name="action" value=(action) { (text) }
        };
        Form { action: &item.address, csrf: self.csrf }.around("", &content)
    }

    /// A question about a token; the answer leads back here.
    pub(super) fn ask(&self, class: &str, item: &Item, ask: &str, text: &str) -> Markup {
        button(class, &format!("{}?ask={ask}&back={}", item.address, encoded(&self.address())), None, text)
    }

    pub(super) fn new_token(&self, class: &str, language: Language) -> Markup {
        let user = encoded(&format!("{}@{}", self.login, self.realm));
        button(
            class,
            &format!("/manage/tokens/new?user={user}"),
            Some(Icon::Plus),
            language.say("New token", "Neues Token"),
        )
    }

    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let events = format!("/manage/audit?q={}", encoded(self.login));
        html! {
            div.work.person {
                (breadcrumbs(&[("/manage/users", Section::Users.name(language))], self.realm))
                (self.head(language))
                p.soft { (self.login) "@" (self.realm) @for about in self.about { " · " (about) } }
                (self.answer(language))
                div.halves {
                    (self.tokens(language))
                    (self.rules(language))
                }
                @if let Some(happened) = self.events {
                    section {
                        div.head {
                            h2 { (language.say("Last logins", "Letzte Anmeldungen")) }
                            a.small href=(events) { (language.say("All events", "Alle Ereignisse")) }
                        }
                        @if happened.is_empty() { p.soft { (language.say("Nothing yet.", "Noch nichts.")) } }
                        @else { (event::table(language, happened)) }
                    }
                }
            }
        }
    }

    fn head(&self, language: Language) -> Markup {
        let TokenPermissions { enroll, disable, lost, set_pin, .. } = self.may;
        let has_new = self.reason != Reason::NoToken;
        let is_known = !matches!(self.reason, Reason::UnknownUser | Reason::AmbiguousUser);
        html! {
            header.head {
                h1 { (self.name) }
                @if let [only] = self.tokens {
                    @if set_pin { (self.ask("", only, "pin", language.say("Set PIN…", "PIN setzen…"))) }
                    @if lost { (self.ask("", only, "lost", language.say("Lost phone…", "Handy verloren…"))) }
                }
                // Sessions and links may exist without any active token.
                @if disable && is_known {
                    (self.act("", "sign-out", language.say("End sessions", "Sitzungen beenden")))
                    (self.act("", "block", language.say("Block all", "Alles sperren")))
                }
                @if enroll && has_new { (self.new_token(if self.reason == Reason::Ready { "main" } else { "" }, language)) }
            }
        }
    }

    fn tokens(&self, language: Language) -> Markup {
        html! {
            section {
                div.head { h2 { (language.say("Tokens", "Token")) } }
                @if self.tokens.is_empty() {
                    p.soft { (language.say("None.", "Keine.")) }
                } @else {
                    ul.card.items { @for item in self.tokens { (self.token(language, item)) } }
                }
            }
        }
    }

    fn token(&self, language: Language, item: &Item) -> Markup {
        let name = if item.description.is_empty() { item.kind.name(language) } else { &item.description };
        let back = encoded(&self.address());
        html! {
            li {
                (item.kind.icon)
                div {
                    h3 { a href={ (item.address) "?back=" (back) } { (name) } }
                    p.soft { (item.kind.name(language)) ", " (item.serial) }
                }
                (item.state.show(language))
                @if item.state == State::Locked && self.may.reset {
                    (self.act_on(item, "unlock", language.say("Unlock", "Entsperren")))
                } @else if item.state == State::Disabled && self.may.enable {
                    (self.act_on(item, "enable", language.say("Enable", "Aktivieren")))
                }
                a.button.round href={ (item.address) "?back=" (back) } aria-label=(say!(language, "More for {0}", "Mehr zu {0}", item.serial)) { (Icon::More) }
            }
        }
    }

    fn rules(&self, language: Language) -> Markup {
        let Some(rules) = self.rules else { return html! {} };
        html! {
            section {
                div.head {
                    h2 { (say!(language, "What counts for {0}", "Was für {0} gilt", self.short)) }
                    a.small href="/manage/policies" { (language.say("Policies", "Richtlinien")) }
                }
                @if rules.is_empty() {
                    p.soft { (language.say("No policy: the PIN of the token, then the code.", "Keine Richtlinie: erst die PIN des Tokens, dann der Code.")) }
                } @else {
                    ul.card.lines {
                        @for rule in rules {
                            li { (rule.text) " " a.code.soft href={ "/manage/policies/" (encoded(&rule.policy)) } { (rule.policy) } }
                        }
                    }
                }
            }
        }
    }
}
