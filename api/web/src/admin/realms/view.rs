//! The page about one realm.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::resolvers::view::{ResolverType, answers, crumbs, realm_address, resolver_address};
use crate::components::form::{choice, encoded, hidden};
use crate::components::{Form, Icon, Note, Tone, button};

/// A user store of the realm.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    /// Its name.
    pub(crate) name: String,
    /// What it is.
    pub(crate) kind: ResolverType,
    /// Whether it answers.
    pub(crate) answers: bool,
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct RealmPage<'a> {
    /// Its name.
    pub(crate) name: &'a str,
    /// Its user stores in the order of search.
    pub(crate) members: &'a [Member],
    /// The stores that are not in it.
    pub(crate) others: &'a [String],
    /// Whether people without a realm are looked for here.
    pub(crate) is_default: bool,
    /// Whether its people are administrators.
    pub(crate) is_admin: bool,
    /// Whether to ask if it shall go; with the number of its tokens, if the administrator may know.
    pub(crate) removal: Option<Option<u64>>,
    /// Why a change was refused.
    pub(crate) problem: Option<&'a str>,
    /// Whether the administrator may change it.
    pub(crate) may_change: bool,
    /// Whether the administrator may see its people.
    pub(crate) may_see_people: bool,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl RealmPage<'_> {
    fn form(&self, class: &str, content: &Markup) -> Markup {
        Form { action: &realm_address(self.name), csrf: self.csrf }.around(class, content)
    }

    fn act(&self, class: &str, action: &str, text: &str) -> Markup {
        self.form("", &html! { button.button.(class) name="action" value=(action) { (text) } })
    }

    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.person {
                div.head {
                    div.named { (crumbs(language)) h1 { (self.name) } }
                    @if self.removal.is_none() { (self.buttons(language)) }
                }
                p.soft { (self.meaning(language)) }
                @if let Some(problem) = self.problem {
                    (Note { tone: Tone::Stop, title: language.say("That did not work", "Das ging nicht"), text: problem, buttons: None }.small())
                }
                @if let Some(tokens) = self.removal { (self.question(language, tokens)) } @else { (self.stores(language)) }
            }
        }
    }

    const fn meaning(&self, language: Language) -> &'static str {
        if self.is_admin {
            language.say(
                "Everybody in these stores is an administrator. Policies say what they may do.",
                "Alle in diesen Quellen sind Administratoren. Richtlinien sagen, was sie dürfen.",
            )
        } else if self.is_default {
            language.say(
                "The default: whoever logs in without naming a realm is looked for here.",
                "Der Standard: Wer sich ohne Realm anmeldet, wird hier gesucht.",
            )
        } else {
            language.say(
                "Whoever logs in names this realm, or the service does it for them.",
                "Wer sich anmeldet, nennt diesen Realm, oder der Dienst tut es.",
            )
        }
    }

    fn buttons(&self, language: Language) -> Markup {
        let own = realm_address(self.name);
        let users = format!("/manage/users?realm={}", encoded(self.name));
        html! {
            @if self.may_see_people { (button("", &users, Some(Icon::People), language.say("People", "Personen"))) }
            @if self.may_change && !self.is_admin {
                @if self.is_default { (self.act("", "no-default", language.say("No default any more", "Nicht mehr Standard"))) }
                @else { (self.act("", "default", language.say("Make default", "Zum Standard machen"))) }
                (button("stop", &format!("{own}?ask=remove"), None, language.say("Delete…", "Löschen…")))
            }
        }
    }

    fn stores(&self, language: Language) -> Markup {
        html! {
            section {
                div.head { h2 { (language.say("People are looked for in", "Personen werden gesucht in")) } }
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
                        button.button name="action" value="out" { (language.say("Take out", "Herausnehmen")) }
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
                label.soft for="store" { (language.say("Also in", "Auch in")) }
                (choice("store", &options, ""))
                button.button name="action" value="add" { (language.say("Add", "Hinzufügen")) }
            },
        )
    }

    fn question(&self, language: Language, tokens: Option<u64>) -> Markup {
        let name = self.name;
        let leaving = match tokens {
            None => language.say("Its tokens leave it.", "Seine Token verlassen ihn.").to_owned(),
            Some(0) => language.say("No token is in it.", "Kein Token ist darin.").to_owned(),
            Some(1) => language
                .say(
                    "One token leaves it and lets nobody in here.",
                    "Ein Token verlässt ihn und lässt hier niemanden mehr hinein.",
                )
                .to_owned(),
            Some(count) => {
                let count = language.number(count);
                say!(
                    language,
                    "{count} tokens leave it and let nobody in here.",
                    "{count} Token verlassen ihn und lassen hier niemanden mehr hinein."
                )
            }
        };
        let stays = language.say(
            " Policies that name it stay, and so do its user stores.",
            " Richtlinien, die ihn nennen, bleiben, ebenso seine Benutzerquellen.",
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
