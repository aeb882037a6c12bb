//! Renders the lists of resolvers and realms.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::breadcrumbs::breadcrumbs;
use crate::components::form::{encoded, text, tick};
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, Note, Tone, button, field};
use crate::layout::Section;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ResolverType {
    ActiveDirectory,
    Directory,
    Database,
    /// A file in passwd format, on every node.
    File,
    /// Imported users, stored in the cluster.
    People,
    /// The cluster's local administrators.
    Administrators,
}

impl ResolverType {
    /// The types that can be created, in display order.
    pub(crate) const NEW: [Self; 5] =
        [Self::ActiveDirectory, Self::Directory, Self::Database, Self::File, Self::People];

    /// Returns the value used in URLs.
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

    pub(crate) const fn name(self, language: Language) -> &'static str {
        match self {
            Self::ActiveDirectory => "Active Directory",
            Self::Directory => language.say("LDAP directory", "LDAP-Verzeichnis"),
            Self::Database => language.say("SQL database", "SQL-Datenbank"),
            Self::File => language.say("File in passwd format", "Datei im passwd-Format"),
            Self::People => language.say("Imported users", "Importierte Benutzer"),
            Self::Administrators => language.say("Administrators", "Administratoren"),
        }
    }

    const fn hint(self, language: Language) -> &'static str {
        match self {
            Self::ActiveDirectory => language.say("Windows domain accounts", "Konten einer Windows-Domäne"),
            Self::Directory => {
                language.say("OpenLDAP, FreeIPA, 389 and others", "OpenLDAP, FreeIPA, 389 und andere")
            }
            Self::Database => {
                language.say("PostgreSQL, MySQL, MariaDB, SQLite", "PostgreSQL, MySQL, MariaDB, SQLite")
            }
            Self::File => language.say("The same file on every node", "Dieselbe Datei auf jedem Knoten"),
            Self::People => language
                .say("Upload a CSV file to the cluster", "CSV-Datei in den Cluster hochladen"),
            Self::Administrators => "",
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct ResolverRow {
    pub(crate) name: String,
    pub(crate) kind: ResolverType,
    /// The server, database or file; may be empty.
    pub(crate) place: String,
    pub(crate) realms: Vec<String>,
    pub(crate) answers: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Realm {
    pub(crate) name: String,
    /// Resolver names, in lookup order.
    pub(crate) stores: Vec<String>,
    pub(crate) is_default: bool,
    pub(crate) is_admin: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct NewRealm {
    pub(crate) name: String,
    pub(crate) stores: Vec<String>,
    pub(crate) problem: Option<String>,
}

#[derive(Clone, Debug)]
pub(crate) struct ResolversPage<'a> {
    pub(crate) stores: &'a [ResolverRow],
    pub(crate) realms: &'a [Realm],
    pub(crate) may_change: bool,
    pub(crate) kinds: &'a [ResolverType],
    pub(crate) new_realm: Option<&'a NewRealm>,
    pub(crate) csrf: &'a str,
}

pub(crate) fn resolver_address(name: &str) -> String {
    format!("/manage/stores/{}", encoded(name))
}

pub(crate) fn realm_address(name: &str) -> String {
    format!("/manage/realms/{}", encoded(name))
}

pub(super) fn links(names: &[String], address: fn(&str) -> String) -> Markup {
    html! {
        @for (place, name) in names.iter().enumerate() {
            @if place > 0 { ", " }
            a href=(address(name)) { (name) }
        }
    }
}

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
    /// Returns all resolvers except the one for local administrators.
    fn ordinary(&self) -> impl Iterator<Item = &ResolverRow> {
        self.stores.iter().filter(|store| store.kind != ResolverType::Administrators)
    }

    pub(crate) fn show(&self, language: Language) -> Markup {
        let has_stores = self.ordinary().next().is_some();
        let is_begun = self.realms.iter().any(|realm| !realm.is_admin);
        let makes_realm = self.may_change && (self.new_realm.is_some() || (has_stores && !is_begun));
        html! {
            div.work.person {
                div.head {
                    h1 { (language.say("Resolvers", "Resolver")) }
                    @if self.may_change && has_stores {
                        (button("main", "/manage/stores/new", Some(Icon::Plus), language.say("New resolver", "Neuer Resolver")))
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
                language.say("One more step: create a realm", "Ein Schritt fehlt noch: ein Realm"),
                language.say(
                    "A realm groups users from one or more resolvers who share the same login rules. Enter a name \
                     and select its resolvers.",
                    "Ein Realm fasst Benutzer aus einem oder mehreren Resolvern mit denselben Anmelderegeln \
                     zusammen. Geben Sie einen Namen ein und wählen Sie die Resolver.",
                ),
            )
        } else {
            (
                language.say("Add your first resolver", "Ersten Resolver hinzufügen"),
                language.say(
                    "A resolver is where users come from, such as a directory or database. Tessera only reads from \
                     it, and you can test the connection before saving.",
                    "Ein Resolver ist die Quelle Ihrer Benutzer, etwa ein Verzeichnis oder eine Datenbank. Tessera \
                     greift nur lesend zu, und Sie können die Verbindung vor dem Speichern testen.",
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
            section aria-label=(language.say("Resolvers", "Resolver")) {
                ul.card.items.stores {
                    @for store in self.stores {
                        li {
                            (store.kind.icon())
                            div {
                                h2 { a href=(resolver_address(&store.name)) { (store.name) } }
                                p.soft.small { (store.kind.name(language)) @if !store.place.is_empty() { " · " (store.place) } }
                            }
                            p.small.soft.users-of {
                                @if store.realms.is_empty() { (language.say("not in any realm", "in keinem Realm")) }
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
                                    p.soft.small { (language.say("Users in this realm are administrators", "Benutzer dieses Realms sind Administratoren")) }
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

    fn realm_form(&self, language: Language) -> Markup {
        let given = self.new_realm.cloned().unwrap_or_default();
        let only = self.ordinary().count() == 1;
        let content = html! {
            h2 { (language.say("New realm", "Neuer Realm")) }
            (field("realm", language.say("Name", "Name"), language.say("Users can append it to their username: alice@office", "Kann an den Benutzernamen angehängt werden: alice@office"),
                given.problem.as_deref(), &text("realm", "text", &given.name)))
            fieldset {
                legend.label { (language.say("Resolvers", "Resolver")) }
                @for store in self.ordinary() {
                    (tick("stores[]", &store.name, only || given.stores.contains(&store.name), &store.name))
                }
            }
            div.buttons {
                button.button.main name="action" value="realm" { (language.say("Create realm", "Realm anlegen")) }
                @if self.realms.iter().any(|realm| !realm.is_admin) { (button("", "/manage/stores", None, language.say("Cancel", "Abbrechen"))) }
            }
        };
        Form { action: "/manage/stores", csrf: self.csrf }.around("card question boxed", &content)
    }
}

pub(crate) fn answers(language: Language, answers: bool) -> Markup {
    if answers {
        StatusStyle::Well.state(&language.say("Reachable", "Erreichbar"))
    } else {
        StatusStyle::Stop.state(&language.say("Unreachable", "Nicht erreichbar"))
    }
}

pub(crate) fn crumbs(language: Language) -> Markup {
    breadcrumbs(&[(Section::Stores.address(), Section::Stores.name(language))], "")
}

pub(crate) fn choose(language: Language, all: &[ResolverType]) -> Markup {
    html! {
        div.work.person {
            div { (crumbs(language)) h1 { (language.say("Choose a resolver type", "Resolver-Typ wählen")) } }
            (kinds(language, all))
        }
    }
}

pub(super) fn people(language: Language, count: u64) -> String {
    let number = language.number(count);
    match count {
        1 => language.say("1 user", "1 Benutzer").to_owned(),
        _ => say!(language, "{number} users", "{number} Benutzer"),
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
