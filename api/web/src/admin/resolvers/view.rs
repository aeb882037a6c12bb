//! User stores and realms: where people come from.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::breadcrumbs::breadcrumbs;
use crate::components::form::{encoded, text, tick};
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, Note, Tone, button, field};
use crate::layout::Section;

/// What a user store is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ResolverType {
    /// Active Directory.
    ActiveDirectory,
    /// Another LDAP directory.
    Directory,
    /// A table of an SQL database.
    Database,
    /// A file in passwd format, on every node.
    File,
    /// People who were imported and are kept in the cluster.
    People,
    /// The administrators that the cluster itself has.
    Administrators,
}

impl ResolverType {
    /// The kinds that can be added, in the order of the page.
    pub(crate) const NEW: [Self; 5] =
        [Self::ActiveDirectory, Self::Directory, Self::Database, Self::File, Self::People];

    /// Its value in addresses.
    pub(crate) const fn code(self) -> &'static str {
        match self {
            Self::ActiveDirectory => "ad",
            Self::Directory => "ldap",
            Self::Database => "sql",
            Self::File => "passwd",
            Self::People => "people",
            Self::Administrators => "",
        }
    }

    /// The kind with this value.
    pub(crate) fn of(code: &str) -> Option<Self> {
        Self::NEW.into_iter().find(|kind| kind.code() == code)
    }

    const fn icon(self) -> Icon {
        match self {
            Self::ActiveDirectory | Self::Directory => Icon::People,
            Self::Database => Icon::Store,
            Self::File => Icon::Lines,
            Self::People => Icon::Import,
            Self::Administrators => Icon::Key,
        }
    }

    /// Its name.
    pub(crate) const fn name(self, language: Language) -> &'static str {
        match self {
            Self::ActiveDirectory => "Active Directory",
            Self::Directory => language.say("LDAP directory", "LDAP-Verzeichnis"),
            Self::Database => language.say("SQL database", "SQL-Datenbank"),
            Self::File => language.say("File in passwd format", "Datei im passwd-Format"),
            Self::People => language.say("Imported people", "Importierte Personen"),
            Self::Administrators => language.say("Administrators", "Administratoren"),
        }
    }

    const fn hint(self, language: Language) -> &'static str {
        match self {
            Self::ActiveDirectory => language.say("Accounts of Windows", "Konten aus Windows"),
            Self::Directory => {
                language.say("OpenLDAP, FreeIPA, 389 and others", "OpenLDAP, FreeIPA, 389 und andere")
            }
            Self::Database => {
                language.say("PostgreSQL, MySQL, MariaDB, SQLite", "PostgreSQL, MySQL, MariaDB, SQLite")
            }
            Self::File => language.say("The same file on every node", "Dieselbe Datei auf jedem Knoten"),
            Self::People => language
                .say("A list from a spreadsheet, kept here", "Eine Liste aus einer Tabelle, hier aufbewahrt"),
            Self::Administrators => "",
        }
    }
}

/// A user store in the list.
#[derive(Clone, Debug)]
pub(crate) struct ResolverRow {
    /// Its name.
    pub(crate) name: String,
    /// What it is.
    pub(crate) kind: ResolverType,
    /// The server, database or file; may be empty.
    pub(crate) place: String,
    /// The realms that use it.
    pub(crate) realms: Vec<String>,
    /// Whether it answers.
    pub(crate) answers: bool,
}

/// A realm in the list.
#[derive(Clone, Debug)]
pub(crate) struct Realm {
    /// Its name.
    pub(crate) name: String,
    /// The names of its user stores, in the order of search.
    pub(crate) stores: Vec<String>,
    /// Whether people without a realm are looked for here.
    pub(crate) is_default: bool,
    /// Whether its people are administrators.
    pub(crate) is_admin: bool,
}

/// A realm that is about to be made.
#[derive(Clone, Debug, Default)]
pub(crate) struct NewRealm {
    /// Its name as typed.
    pub(crate) name: String,
    /// The names of the stores that were chosen.
    pub(crate) stores: Vec<String>,
    /// Why it was refused.
    pub(crate) problem: Option<String>,
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct ResolversPage<'a> {
    /// The user stores.
    pub(crate) stores: &'a [ResolverRow],
    /// The realms.
    pub(crate) realms: &'a [Realm],
    /// Whether the administrator may change them.
    pub(crate) may_change: bool,
    /// The kinds of stores that the administrator may add.
    pub(crate) kinds: &'a [ResolverType],
    /// The realm that is being made.
    pub(crate) new_realm: Option<&'a NewRealm>,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

/// The page about a user store.
pub(crate) fn resolver_address(name: &str) -> String {
    format!("/manage/stores/{}", encoded(name))
}

/// The page about a realm.
pub(crate) fn realm_address(name: &str) -> String {
    format!("/manage/realms/{}", encoded(name))
}

/// Links with commas between them.
pub(super) fn links(names: &[String], address: fn(&str) -> String) -> Markup {
    html! {
        @for (place, name) in names.iter().enumerate() {
            @if place > 0 { ", " }
            a href=(address(name)) { (name) }
        }
    }
}

/// The first question about a new store: what it is.
pub(crate) fn kinds(language: Language, kinds: &[ResolverType]) -> Markup {
    html! {
        ul.kinds {
            @for kind in kinds {
                li.card {
                    a href={ "/manage/stores/new?kind=" (kind.code()) } {
                        (kind.icon())
                        b { (kind.name(language)) }
                        span.soft.small { (kind.hint(language)) }
                    }
                }
            }
        }
    }
}

impl ResolversPage<'_> {
    /// Stores that people can be put in a realm from.
    fn ordinary(&self) -> impl Iterator<Item = &ResolverRow> {
        self.stores.iter().filter(|store| store.kind != ResolverType::Administrators)
    }

    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let has_stores = self.ordinary().next().is_some();
        let is_begun = self.realms.iter().any(|realm| !realm.is_admin);
        let makes_realm = self.may_change && (self.new_realm.is_some() || (has_stores && !is_begun));
        html! {
            div.work.person {
                div.head {
                    h1 { (language.say("User stores", "Benutzerquellen")) }
                    @if self.may_change && has_stores {
                        (button("main", "/manage/stores/new", Some(Icon::Plus), language.say("New store", "Neue Quelle")))
                    }
                }
                @if !is_begun { (self.first_steps(language, has_stores)) }
                @if makes_realm { (self.realm_form(language)) }
                @if !self.stores.is_empty() { (self.list(language)) }
                @if !self.realms.is_empty() { (self.realms(language, makes_realm)) }
            }
        }
    }

    fn first_steps(&self, language: Language, has_stores: bool) -> Markup {
        let (title, text) = if has_stores {
            (
                language.say("One step is left: a realm", "Ein Schritt fehlt noch: ein Realm"),
                language.say(
                    "A realm is a group of people who log in alike, from one user store or several. Name it and choose its stores.",
                    "Ein Realm ist eine Gruppe von Personen, die sich gleich anmelden, aus einer Quelle oder mehreren. Geben Sie ihm einen Namen und wählen Sie seine Quellen.",
                ),
            )
        } else {
            (
                language.say("Tessera does not know your people yet", "Tessera kennt Ihre Benutzer noch nicht"),
                language.say(
                    "Say where they are, and see at once whether that is right. Tessera only reads there and copies nothing.",
                    "Sagen Sie, wo sie sind, und sehen Sie gleich, ob das stimmt. Tessera liest dort nur und kopiert nichts.",
                ),
            )
        };
        html! {
            (Note { tone: Tone::Plain, title, text, buttons: None }.answer())
            @if self.may_change && !has_stores { (kinds(language, self.kinds)) }
        }
    }

    fn list(&self, language: Language) -> Markup {
        html! {
            section aria-label=(language.say("User stores", "Benutzerquellen")) {
                ul.card.items.stores {
                    @for store in self.stores {
                        li {
                            (store.kind.icon())
                            div {
                                h2 { a href=(resolver_address(&store.name)) { (store.name) } }
                                p.soft.small { (store.kind.name(language)) @if !store.place.is_empty() { " · " (store.place) } }
                            }
                            p.small.soft.users-of {
                                @if store.realms.is_empty() { (language.say("in no realm", "in keinem Realm")) }
                                @else { (language.say("in ", "in ")) (links(&store.realms, realm_address)) }
                            }
                            (answers(language, store.answers))
                        }
                    }
                }
            }
        }
    }

    fn realms(&self, language: Language, makes_realm: bool) -> Markup {
        html! {
            section {
                div.head {
                    h2 { "Realms" }
                    @if self.may_change && !makes_realm && self.ordinary().next().is_some() {
                        (button("bare", "/manage/stores?ask=realm", Some(Icon::Plus), language.say("New realm…", "Neuer Realm…")))
                    }
                }
                ul.card.items.stores {
                    @for realm in self.realms {
                        li {
                            (if realm.is_admin { Icon::Key } else { Icon::People })
                            div {
                                h3 { a href=(realm_address(&realm.name)) { (realm.name) } }
                                @if realm.is_admin {
                                    p.soft.small { (language.say("People here are administrators", "Personen hier sind Administratoren")) }
                                }
                            }
                            p.small.soft.users-of { (links(&realm.stores, resolver_address)) }
                            @if realm.is_default { span.state { (language.say("Default", "Standard")) } } @else { span {} }
                        }
                    }
                }
            }
        }
    }

    /// A new realm from stores that exist.
    fn realm_form(&self, language: Language) -> Markup {
        let given = self.new_realm.cloned().unwrap_or_default();
        let only = self.ordinary().count() == 1;
        let content = html! {
            h2 { (language.say("New realm", "Neuer Realm")) }
            (field("realm", language.say("Name", "Name"), language.say("People may type it behind their login: alice@office", "Man kann ihn hinter dem Login eingeben: alice@office"),
                given.problem.as_deref(), &text("realm", "text", &given.name)))
            fieldset {
                legend.label { (language.say("People from", "Personen aus")) }
                @for store in self.ordinary() {
                    (tick("stores[]", &store.name, only || given.stores.contains(&store.name), &store.name))
                }
            }
            div.buttons {
                button.button.main name="action" value="realm" { (language.say("Make realm", "Realm anlegen")) }
                @if self.realms.iter().any(|realm| !realm.is_admin) { (button("", "/manage/stores", None, language.say("Cancel", "Abbrechen"))) }
            }
        };
        Form { action: "/manage/stores", csrf: self.csrf }.around("card question boxed", &content)
    }
}

/// Whether a store answers.
pub(crate) fn answers(language: Language, answers: bool) -> Markup {
    if answers {
        StatusStyle::Well.state(&language.say("Answers", "Antwortet"))
    } else {
        StatusStyle::Stop.state(&language.say("Does not answer", "Antwortet nicht"))
    }
}

/// The way back to the list, above the title of a page.
pub(crate) fn crumbs(language: Language) -> Markup {
    breadcrumbs(&[(Section::Stores.address(), Section::Stores.name(language))], "")
}

/// The page that asks what a new store is.
pub(crate) fn choose(language: Language, all: &[ResolverType]) -> Markup {
    html! {
        div.work.person {
            div { (crumbs(language)) h1 { (language.say("Where are your people?", "Wo sind Ihre Benutzer?")) } }
            (kinds(language, all))
        }
    }
}

/// How many people, in words.
pub(super) fn people(language: Language, count: u64) -> String {
    let number = language.number(count);
    match count {
        1 => language.say("1 person", "1 Person").to_owned(),
        _ => say!(language, "{number} people", "{number} Personen"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(stores: &[ResolverRow], realms: &[Realm], may_change: bool) -> String {
        let page = ResolversPage {
            stores,
            realms,
            may_change,
            kinds: &ResolverType::NEW,
            new_realm: None,
            csrf: "c",
        };
        page.show(Language::English).0
    }

    #[test]
    fn the_page_says_what_to_do_first() {
        let admins = |name: &str| Realm {
            name: name.to_owned(),
            stores: Vec::new(),
            is_default: false,
            is_admin: name == "linotp_admins",
        };
        let store = ResolverRow {
            name: "corp".to_owned(),
            kind: ResolverType::Directory,
            place: "ldap://a".to_owned(),
            realms: Vec::new(),
            answers: true,
        };
        let offers = |page: &str| ["kind=ad", "value=\"realm\"", "ask=realm"].map(|part| page.contains(part));
        assert_eq!(offers(&page(&[], &[admins("linotp_admins")], true)), [true, false, false]);
        assert_eq!(offers(&page(std::slice::from_ref(&store), &[], true)), [false, true, false]);
        assert_eq!(
            offers(&page(std::slice::from_ref(&store), &[admins("office")], true)),
            [false, false, true]
        );
        assert_eq!(offers(&page(&[store], &[admins("office")], false)), [false, false, false]);
    }
}
