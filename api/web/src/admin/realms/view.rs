//! Renders the realm page.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::resolvers::view::{ResolverType, answers, crumbs, realm_address, resolver_address};
use crate::components::form::{choice, encoded, hidden};
use crate::components::{Form, Icon, Note, Tone, button};

#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) name: String,
    pub(crate) kind: ResolverType,
    pub(crate) answers: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct RealmPage<'a> {
    pub(crate) name: &'a str,
    /// The realm's resolvers, in lookup order.
    pub(crate) members: &'a [Member],
    /// Resolvers that are not in the realm.
    pub(crate) others: &'a [String],
    pub(crate) is_default: bool,
    pub(crate) is_admin: bool,
    /// Set to show the delete confirmation. Holds the token count if the administrator may view it.
    pub(crate) removal: Option<Option<u64>>,
    pub(crate) problem: Option<&'a str>,
    pub(crate) may_change: bool,
    pub(crate) may_see_people: bool,
    pub(crate) csrf: &'a str,
}

impl RealmPage<'_> {
    fn form(&self, class: &str, content: &Markup) -> Markup {
        Form { action: &realm_address(self.name), csrf: self.csrf }.around(class, content)
    }

    fn act(&self, class: &str, action: &str, text: &str) -> Markup {
        self.form("", &html! { button.button.(class) name="action" value=(action) { (text) } })
    }

    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.person {
                div.head {
                    div.named { (crumbs(language)) h1 { (self.name) } }
                    @if self.removal.is_none() { (self.buttons(language)) }
                }
                p.soft { (self.meaning(language)) }
                @if let Some(problem) = self.problem {
                    (Note { tone: Tone::Stop, title: language.say("The action failed", "Aktion fehlgeschlagen"), text: problem, buttons: None }.small())
                }
                @if let Some(tokens) = self.removal { (self.question(language, tokens)) } @else { (self.stores(language)) }
            }
        }
    }

    const fn meaning(&self, language: Language) -> &'static str {
        if self.is_admin {
            language.say(
                "All users in these resolvers are administrators. Policies define their permissions.",
                "Alle Benutzer dieser Resolver sind Administratoren. Richtlinien regeln ihre Berechtigungen.",
            )
        } else if self.is_default {
            language.say(
                "This is the default realm, used for logins that do not specify one.",
                "Dies ist der Standard-Realm. Er gilt für Anmeldungen ohne Angabe eines Realms.",
            )
        } else {
            language.say(
                "To log in to this realm, the user or the application must specify it.",
                "Dieser Realm muss bei der Anmeldung vom Benutzer oder von der Anwendung angegeben werden.",
            )
        }
    }

    fn buttons(&self, language: Language) -> Markup {
        let own = realm_address(self.name);
        let users = format!("/manage/users?realm={}", encoded(self.name));
        html! {
            @if self.may_see_people { (button("", &users, Some(Icon::People), language.say("Users", "Benutzer"))) }
            @if self.may_change && !self.is_admin {
                @if self.is_default { (self.act("", "no-default", language.say("Unset as default", "Standard aufheben"))) }
                @else { (self.act("", "default", language.say("Make default", "Zum Standard machen"))) }
                (button("stop", &format!("{own}?ask=remove"), None, language.say("Delete…", "Löschen…")))
            }
        }
    }

    fn stores(&self, language: Language) -> Markup {
        html! {
            section {
                div.head { h2 { (language.say("Resolvers, in lookup order", "Reihenfolge der Resolver")) } }
                ol.card.items.stores.members {
                    @for (place, member) in self.members.iter().enumerate() { (self.member(language, place, member)) }
                }
                @if self.may_change && !self.others.is_empty() { (self.addition(language)) }
            }
        }
    }

    fn member(&self, language: Language, place: usize, member: &Member) -> Markup {
        let name = member.name.as_str();
        let up = say!(language, "Move {name} up", "{name} nach oben");
        html! {
            li {
                span.soft { (place + 1) }
                div {
                    h3 { a href=(resolver_address(name)) { (name) } }
                    p.soft.small { (member.kind.name(language)) }
                }
                (answers(language, member.answers))
                @if self.may_change && self.members.len() > 1 {
                    (self.form("buttons", &html! {
                        (hidden("store", name))
                        @if place > 0 { button.button.round name="action" value="up" aria-label=(up) title=(up) { (Icon::Up) } }
                        button.button name="action" value="out" { (language.say("Remove", "Entfernen")) }
                    }))
                } @else { span {} }
            }
        }
    }

    fn addition(&self, language: Language) -> Markup {
        let options: Vec<(&str, &str)> =
            self.others.iter().map(|name| (name.as_str(), name.as_str())).collect();
        self.form(
            "addition",
            &html! {
                label.soft for="store" { (language.say("Add resolver", "Weiterer Resolver")) }
                (choice("store", &options, ""))
                button.button name="action" value="add" { (language.say("Add", "Hinzufügen")) }
            },
        )
    }

    fn question(&self, language: Language, tokens: Option<u64>) -> Markup {
        let name = self.name;
        let leaving = match tokens {
            None => language.say("Its tokens will be removed from the realm.", "Die Token werden aus dem Realm entfernt.").to_owned(),
            Some(0) => language.say("The realm has no tokens.", "Der Realm enthält keine Token.").to_owned(),
            Some(1) => language
                .say(
                    "1 token will be removed from the realm and will no longer work in it.",
                    "1 Token wird aus dem Realm entfernt und gilt dort nicht mehr.",
                )
                .to_owned(),
            Some(count) => {
                let count = language.number(count);
                say!(
                    language,
                    "{count} tokens will be removed from the realm and will no longer work in it.",
                    "{count} Token werden aus dem Realm entfernt und gelten dort nicht mehr."
                )
            }
        };
        let stays = language.say(
            " Its resolvers and the policies that refer to it are kept.",
            " Seine Resolver und Richtlinien bleiben erhalten.",
        );
        self.form(
            "card question boxed",
            &html! {
                h2 { (say!(language, "Delete the realm {name}?", "Den Realm {name} löschen?")) }
                p { (leaving) (stays) }
                div.buttons {
                    button.button.stop name="action" value="remove" { (language.say("Delete", "Löschen")) }
                    (button("", &realm_address(name), None, language.say("Cancel", "Abbrechen")))
                }
            },
        )
    }
}
