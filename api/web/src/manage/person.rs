//! Users: looking for them, and one of them with the answer on top.

mod answer;

use maud::{Markup, html};

use super::tokens::{Found, May, first_step, search, silent};
use crate::frame::Place;
use crate::language::Language;
use crate::part::event::{self, Event};
use crate::part::form::encoded;
use crate::part::pager::Pager;
use crate::part::token::{Kind, State};
use crate::part::{Form, Icon, button, hidden, path};
use crate::say;

/// What the page with all users shows.
#[derive(Clone, Debug)]
pub struct Users<'a> {
    /// What is looked for.
    pub query: &'a str,
    /// Only in this realm; in all if it is empty.
    pub realm: &'a str,
    /// The realms to choose from.
    pub realms: &'a [String],
    /// The people of this page.
    pub people: &'a [Found],
    /// User stores that did not answer.
    pub silent: &'a [String],
    /// Whether there is nobody yet, and the administrator may connect a user store.
    pub lacks_people: bool,
    /// The page.
    pub pager: Pager,
}

impl Users<'_> {
    /// The page.
    #[must_use]
    pub fn show(&self, language: Language) -> Markup {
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

/// What keeps somebody from logging in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// Nothing.
    Ready,
    /// The token is locked.
    Locked,
    /// The token was used as often as allowed.
    UsedUp,
    /// The token's time is over.
    Expired,
    /// The token's time has not begun.
    NotYetValid,
    /// The token is disabled.
    Disabled,
    /// The token waits for its first right code.
    Unconfirmed,
    /// The token's phone or key was never connected.
    Unconnected,
    /// A policy forbids the token.
    TokenForbidden,
    /// The token is for something else.
    OutOfScope,
    /// The token cannot be used as it is.
    Damaged,
    /// There is no token.
    NoToken,
    /// A policy forbids the login.
    UserForbidden,
    /// Another server decides.
    Forwarded,
    /// Nobody has this login.
    UnknownUser,
    /// Several people have it.
    AmbiguousUser,
    /// A user store does not answer.
    SilentStore,
    /// The directory has disabled the account.
    AccountDisabled,
    /// The account has expired in the directory.
    AccountExpired,
}

/// How the last login ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Last {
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
pub struct Item {
    /// Serial number.
    pub serial: String,
    /// The page about it.
    pub address: String,
    /// Description.
    pub description: String,
    /// What it is.
    pub kind: Kind,
    /// How it is.
    pub state: State,
}

/// A rule that counts for the person.
#[derive(Clone, Debug)]
pub struct Rule {
    /// In words.
    pub text: String,
    /// The policy.
    pub policy: String,
}

/// What the page about a person shows.
#[derive(Clone, Debug)]
pub struct Person<'a> {
    /// First and last name, or the login.
    pub name: &'a str,
    /// How to call them in a sentence.
    pub short: &'a str,
    /// The login.
    pub login: &'a str,
    /// The realm.
    pub realm: &'a str,
    /// Department, phone numbers, address: what the user store knows.
    pub about: &'a [String],
    /// What keeps them out.
    pub reason: Reason,
    /// Settings and policies by which they may get in without a token.
    pub doors: &'a [&'static str],
    /// How the last login ended.
    pub last: Last,
    /// Their tokens.
    pub tokens: &'a [Item],
    /// The rules that count for them; `None` for those who may not see policies.
    pub rules: Option<&'a [Rule]>,
    /// What happened; `None` for those who may not see the audit trail.
    pub events: Option<&'a [Event]>,
    /// What the administrator may do.
    pub may: May,
    /// The session's secret for forms.
    pub csrf: &'a str,
}

impl Person<'_> {
    /// The address of the page.
    fn address(&self) -> String {
        format!("/manage/users/{}/{}", encoded(self.realm), encoded(self.login))
    }

    fn form(&self) -> Form<'_> {
        // A form without an address posts to the page it is on.
        Form { action: "", csrf: self.csrf }
    }

    fn act(&self, class: &str, action: &str, text: &str) -> Markup {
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
    fn ask(&self, class: &str, item: &Item, ask: &str, text: &str) -> Markup {
        button(class, &format!("{}?ask={ask}&back={}", item.address, encoded(&self.address())), None, text)
    }

    fn new_token(&self, class: &str, language: Language) -> Markup {
        let user = encoded(&format!("{}@{}", self.login, self.realm));
        button(
            class,
            &format!("/manage/tokens/new?user={user}"),
            Some(Icon::Plus),
            language.say("New token", "Neues Token"),
        )
    }

    /// The page.
    #[must_use]
    pub fn show(&self, language: Language) -> Markup {
        let events = format!("/manage/audit?q={}", encoded(self.login));
        html! {
            div.work.person {
                (path(&[("/manage/users", Place::Users.name(language))], self.realm))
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
        let May { enroll, disable, lost, set_pin, .. } = self.may;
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
