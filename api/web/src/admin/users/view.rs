//! Renders the user list and the user page.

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

#[derive(Clone, Debug)]
pub(crate) struct Users<'a> {
    pub(crate) query: &'a str,
    /// Empty for all realms.
    pub(crate) realm: &'a str,
    pub(crate) realms: &'a [String],
    pub(crate) people: &'a [Found],
    pub(crate) silent: &'a [String],
    pub(crate) lacks_people: bool,
    pub(crate) pager: Pager,
}

impl Users<'_> {
    pub(crate) fn show(&self, language: Language) -> Markup {
        let address =
            |realm: &str| format!("/manage/users?q={}&realm={}", encoded(self.query), encoded(realm));
        let has_asked = !self.query.is_empty() || !self.realm.is_empty();
        html! {
            div.work {
                div.head { h1 { (language.say("Users", "Benutzer")) } }
                (search(language, "/manage/users", (self.query, true), language.say("Name, username or email", "Name, Benutzername oder E-Mail")))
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
                        div.empty { h2 { (language.say("No users yet", "Noch keine Benutzer")) } (first_step(language)) }
                    } @else if !has_asked {
                        p.soft { (language.say("Enter part of a name, or choose a realm.", "Geben Sie einen Teil des Namens ein, oder wählen Sie einen Realm.")) }
                    } @else if self.people.is_empty() {
                        div.empty { h2 { (language.say("No matching users", "Keine Treffer")) } }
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
                thead { tr { th { (language.say("Name", "Name")) } th { (language.say("Username", "Benutzername")) } } }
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

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Last {
    /// No login is recorded, or the caller may not view the audit log.
    #[default]
    Unknown,
    Accepted,
    WrongCode,
    WrongPin,
    /// Rejected for another reason, or still pending.
    Other,
}

#[derive(Clone, Debug)]
pub(crate) struct Item {
    pub(crate) serial: String,
    pub(crate) address: String,
    pub(crate) description: String,
    pub(crate) kind: TokenTypeLabel,
    pub(crate) state: State,
}

#[derive(Clone, Debug)]
pub(crate) struct Rule {
    pub(crate) text: String,
    pub(crate) policy: String,
}

#[derive(Clone, Debug)]
pub(crate) struct UserPage<'a> {
    pub(crate) name: &'a str,
    pub(crate) short: &'a str,
    pub(crate) login: &'a str,
    pub(crate) realm: &'a str,
    /// Description, phone numbers and email address from the resolver.
    pub(crate) about: &'a [String],
    pub(crate) reason: Reason,
    /// Settings and policies that allow logging in without a token.
    pub(crate) doors: &'a [&'static str],
    pub(crate) last: Last,
    pub(crate) tokens: &'a [Item],
    /// The effective policies; `None` if the caller may not view policies.
    pub(crate) rules: Option<&'a [Rule]>,
    /// `None` if the caller may not view the audit log.
    pub(crate) events: Option<&'a [Event]>,
    pub(crate) may: TokenPermissions,
    pub(crate) csrf: &'a str,
}

impl UserPage<'_> {
    fn address(&self) -> String {
        format!("/manage/users/{}/{}", encoded(self.realm), encoded(self.login))
    }

    fn form(&self) -> Form<'_> {
        // A form with an empty action posts to the current page.
        Form { action: "", csrf: self.csrf }
    }

    pub(super) fn act(&self, class: &str, action: &str, text: &str) -> Markup {
        self.form().button(class, "action", action, text)
    }

    fn act_on(&self, item: &Item, action: &str, text: &str) -> Markup {
        let content = html! {
            (hidden("back", &self.address()))
            button.button name="action" value=(action) { (text) }
        };
        Form { action: &item.address, csrf: self.csrf }.around("", &content)
    }

    /// Links to a token dialog that returns to this page.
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
                            h2 { (language.say("Recent logins", "Letzte Anmeldungen")) }
                            a.small href=(events) { (language.say("All events", "Alle Ereignisse")) }
                        }
                        @if happened.is_empty() { p.soft { (language.say("No events yet.", "Noch keine Ereignisse.")) } }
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
                    (self.act("", "block", language.say("Disable all tokens", "Alle Token deaktivieren")))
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
                a.button.round href={ (item.address) "?back=" (back) } aria-label=(say!(language, "Details of {0}", "Details zu {0}", item.serial)) { (Icon::More) }
            }
        }
    }

    fn rules(&self, language: Language) -> Markup {
        let Some(rules) = self.rules else { return html! {} };
        html! {
            section {
                div.head {
                    h2 { (say!(language, "Effective policies for {0}", "Wirksame Richtlinien für {0}", self.short)) }
                    a.small href="/manage/policies" { (language.say("Policies", "Richtlinien")) }
                }
                @if rules.is_empty() {
                    p.soft { (language.say("No policies apply. The user enters the token PIN, then the code.", "Keine Richtlinie gilt. Der Benutzer gibt die Token-PIN und dann den Code ein.")) }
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
