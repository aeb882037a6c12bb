//! The list of tokens.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::pager::Pager;
use crate::components::token::{State, TokenTypeLabel};
use crate::components::{Icon, Timestamp, button, form, hidden};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Filter {
    #[default]
    All,
    Locked,
    Disabled,
    /// Expired or about to expire.
    Ending,
    Unused,
    Stock,
}

impl Filter {
    pub(crate) const ALL: [Self; 6] =
        [Self::All, Self::Locked, Self::Disabled, Self::Ending, Self::Unused, Self::Stock];

    /// Returns the value used in URLs.
    pub(crate) const fn code(self) -> &'static str {
        match self {
            Self::All => "",
            Self::Locked => "locked",
            Self::Disabled => "disabled",
            Self::Ending => "ending",
            Self::Unused => "unused",
            Self::Stock => "stock",
        }
    }

    pub(crate) fn of(code: &str) -> Self {
        Self::ALL.into_iter().find(|filter| filter.code() == code).unwrap_or_default()
    }

    const fn name(self, language: Language) -> &'static str {
        match self {
            Self::All => language.say("All", "Alle"),
            Self::Locked => language.say("Locked", "Gesperrt"),
            Self::Disabled => language.say("Disabled", "Deaktiviert"),
            Self::Ending => language.say("Expiring", "Läuft ab"),
            Self::Unused => language.say("Never used", "Nie benutzt"),
            Self::Stock => language.say("Unassigned", "Nicht zugewiesen"),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Owner {
    /// The full name, falling back to the username.
    pub(crate) name: String,
    pub(crate) realm: String,
    /// Empty if the owner has no page.
    pub(crate) address: String,
}

#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) serial: String,
    pub(crate) address: String,
    pub(crate) owner: Option<Owner>,
    pub(crate) kind: TokenTypeLabel,
    pub(crate) state: State,
    pub(crate) last: Option<Timestamp>,
}

#[derive(Clone, Debug)]
pub(crate) struct Found {
    pub(crate) name: String,
    /// `login@realm`.
    pub(crate) login: String,
    pub(crate) address: String,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct TokenPermissions {
    pub(crate) enroll: bool,
    pub(crate) import: bool,
    pub(crate) reset: bool,
    pub(crate) enable: bool,
    pub(crate) disable: bool,
    pub(crate) unassign: bool,
    pub(crate) remove: bool,
    pub(crate) edit: bool,
    pub(crate) set_pin: bool,
    pub(crate) try_code: bool,
    pub(crate) resync: bool,
    pub(crate) lost: bool,
    pub(crate) assign: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Tokens<'a> {
    pub(crate) query: &'a str,
    pub(crate) filter: Filter,
    /// Token counts, in the order of [`Filter::ALL`].
    pub(crate) counts: [u64; 6],
    pub(crate) people: &'a [Found],
    /// Resolvers that did not respond to the search.
    pub(crate) silent: &'a [String],
    /// Whether resolver results are still outstanding.
    pub(crate) is_early: bool,
    pub(crate) rows: &'a [Row],
    pub(crate) pager: Pager,
    /// Serial of the token shown in the detail pane.
    pub(crate) open: &'a str,
    pub(crate) are_logins_dated: bool,
    pub(crate) lacks_people: bool,
    pub(crate) may: TokenPermissions,
    pub(crate) csrf: &'a str,
}

pub(crate) fn silent(language: Language, stores: &[String]) -> Markup {
    html! {
        @for store in stores {
            p.soft.small {
                (say!(language, "The resolver {store} is unreachable, so its users are not shown.",
                    "Der Resolver {store} ist nicht erreichbar. Seine Benutzer werden nicht angezeigt."))
            }
        }
    }
}

pub(crate) fn first_step(language: Language) -> Markup {
    html! {
        p.soft { (language.say("Add a resolver to connect your user directory, then enroll a token.",
            "Binden Sie Ihre Benutzer über einen Resolver an und rollen Sie dann ein Token aus.")) }
        div.buttons { (button("main", "/manage/stores/new", None, language.say("Add a resolver", "Resolver hinzufügen"))) }
    }
}

impl Tokens<'_> {
    fn address(&self, filter: Filter) -> String {
        let query = form::encoded(self.query);
        format!("/manage/tokens?q={query}&show={}", filter.code())
    }

    pub(crate) fn show(&self, language: Language, pane: Option<&Markup>) -> Markup {
        html! {
            div.with-pane {
                div.work {
                    div.head {
                        h1 { (language.say("Tokens", "Token")) }
                        @if self.may.import {
                            (button("", "/manage/tokens/import", Some(Icon::Import), language.say("Import", "Importieren")))
                        }
                        @if self.may.enroll {
                            (button(if self.lacks_people { "" } else { "main" }, "/manage/tokens/new", Some(Icon::Plus), language.say("New token", "Neues Token")))
                        }
                    }
                    (search(language, "/manage/tokens", (self.query, pane.is_none()), language.say("Name, serial or current code", "Name, Seriennummer oder ein Code")))
                    div #found {
                        (self.chips(language))
                        (self.people(language))
                        (self.list(language))
                    }
                }
                @if let Some(pane) = pane { (pane) }
                (self.selected(language))
            }
        }
    }

    fn chips(&self, language: Language) -> Markup {
        html! {
            nav.chips aria-label=(language.say("Filter", "Filter")) {
                @for (filter, count) in Filter::ALL.into_iter().zip(self.counts) {
                    @let current = filter == self.filter;
                    @if current || count > 0 || filter == Filter::All {
                        a.chip href=(self.address(filter)) aria-current=[current.then_some("true")] data-part="found" {
                            (filter.name(language)) " " span { (language.number(count)) }
                        }
                    }
                }
            }
        }
    }

    fn people(&self, language: Language) -> Markup {
        html! {
            @if !self.people.is_empty() {
                ul.people aria-label=(language.say("Users", "Benutzer")) {
                    @for person in self.people {
                        li { a href=(person.address) { (Icon::People) b { (person.name) } " " span.soft { (person.login) } } }
                    }
                }
            }
            @if self.is_early {
                p.soft.small {
                    a data-late data-part="found" href={ (self.address(self.filter)) "&wait=true" } {
                        (language.say("Still searching resolvers…", "Resolver werden noch durchsucht…"))
                    }
                }
            }
            (silent(language, self.silent))
        }
    }

    fn list(&self, language: Language) -> Markup {
        html! {
            form.list #list method="post" action="/manage/tokens" {
                (hidden("csrf_token", self.csrf))
                (hidden("back", &self.address(self.filter)))
                (hidden("q", self.query))
                (hidden("show", self.filter.code()))
                @if self.rows.is_empty() { (self.nothing(language)) } @else { (self.table(language)) }
                footer.under.soft.small {
                    (self.pager.links(language, &format!("{}&page=", self.address(self.filter))))
                    @if !self.rows.is_empty() {
                        span.keys {
                            kbd { "↑" } " " kbd { "↓" } (language.say(" move ", " bewegen "))
                            kbd { "x" } (language.say(" select ", " auswählen "))
                            kbd { "↵" } (language.say(" open ", " öffnen "))
                            button.plain type="button" popovertarget="shortcuts" { kbd { "?" } (language.say(" shortcuts", " Tastenkürzel")) }
                        }
                    }
                }
                (self.undated(language))
            }
        }
    }

    /// Explains why the "Last login" column is missing.
    fn undated(&self, language: Language) -> Markup {
        html! {
            @if !self.are_logins_dated && !self.rows.is_empty() {
                p.soft.small {
                    (language.say("Last login times are not recorded. ", "Die letzte Anmeldung wird nicht gespeichert. "))
                    a href="/manage/settings?q=token.last_access" { (language.say("Change this setting", "Einstellung ändern")) }
                }
            }
        }
    }

    fn nothing(&self, language: Language) -> Markup {
        html! {
            div.empty {
                @if self.query.is_empty() && self.filter == Filter::All {
                    h2 { (language.say("No tokens yet", "Noch keine Token")) }
                    @if self.lacks_people { (first_step(language)) }
                    @else {
                        p.soft { (language.say("Import your vendor’s token file, or enroll your first token.",
                            "Importieren Sie die Token-Datei Ihres Lieferanten oder rollen Sie das erste Token aus.")) }
                    }
                } @else {
                    h2 { (language.say("No matching tokens", "Keine Treffer")) }
                    @if !self.query.is_empty() {
                        p.soft { (language.say("The search covers serials, descriptions, owners and current codes.",
                            "Gesucht in Seriennummern, Beschreibungen, Besitzern und aktuellen Codes.")) }
                    }
                }
            }
        }
    }

    fn table(&self, language: Language) -> Markup {
        html! {
            table.table.tokens {
                caption.hidden { (language.say("Tokens, locked ones first", "Token, gesperrte zuerst")) }
                thead {
                    tr {
                        th { span.check { input type="checkbox" data-all aria-label=(language.say("Select all on this page", "Alle auf dieser Seite auswählen")); } }
                        th { (language.say("Owner", "Besitzer")) }
                        th { (language.say("Token", "Token")) }
                        th.serial { (language.say("Serial", "Seriennummer")) }
                        th { (language.say("Status", "Status")) }
                        @if self.are_logins_dated { th.end.when { (language.say("Last login", "Letzte Anmeldung")) } }
                    }
                }
                tbody { @for row in self.rows { (self.row(language, row)) } }
            }
        }
    }

    fn row(&self, language: Language, row: &Row) -> Markup {
        let select = say!(language, "Select {0}", "{0} auswählen", row.serial);
        let (name, realm) = match &row.owner {
            Some(owner) => (owner.name.as_str(), owner.realm.as_str()),
            None => (language.say("No owner", "Kein Besitzer"), ""),
        };
        html! {
            tr aria-selected=[(row.serial == self.open).then_some("true")] {
                td { label.check { input type="checkbox" name="serial[]" value=(row.serial) aria-label=(select); } }
                td.who { a.whole href=(row.address) { (name) } " " span.soft { (realm) } }
                td.what { (row.kind.show(language)) }
                td.serial.soft { (row.serial) }
                td.how { (row.state.show(language)) }
                @if self.are_logins_dated {
                    td.end.soft.when { @if let Some(last) = &row.last { (last.short(language)) } @else { "–" } }
                }
            }
        }
    }

    /// Renders the bulk actions, which appear once a token is selected.
    fn selected(&self, language: Language) -> Markup {
        let act = |allowed: bool, action: &str, text: &str| {
            html! { @if allowed { button.button form="list" name="action" value=(action) { (text) } } }
        };
        let TokenPermissions { reset, enable, disable, unassign, remove, .. } = self.may;
        html! {
            aside.pane.selected aria-label=(language.say("Selected tokens", "Ausgewählte Token")) {
                header.title { h2 { span data-count {} (language.say("Selected", "Ausgewählt")) } }
                @if self.pager.total > self.pager.size {
                    label.tick {
                        input type="checkbox" name="all" value="true" form="list";
                        (say!(language, "All {0} matching tokens", "Alle {0} Treffer", language.number(self.pager.total)))
                    }
                }
                div.stack {
                    (act(reset, "unlock", language.say("Unlock", "Entsperren")))
                    (act(disable, "disable", language.say("Disable", "Deaktivieren")))
                    (act(enable, "enable", language.say("Enable", "Aktivieren")))
                    (act(unassign, "unassign", language.say("Unassign", "Zuweisung aufheben")))
                }
                @if remove { div { button.button.stop form="list" name="action" value="ask-remove" { (language.say("Delete…", "Löschen…")) } } }
            }
        }
    }
}

/// Renders a live search field whose results replace the `found` element. `is_first` enables autofocus.
pub(crate) fn search(
    language: Language,
    address: &str,
    (query, is_first): (&str, bool),
    hint: &str,
) -> Markup {
    html! {
        form.filters role="search" action=(address) data-live="found" {
            div.search {
                (Icon::Search)
                input.input type="search" name="q" value=(query) aria-label=(language.say("Search", "Suchen")) placeholder=(hint)
                    autocomplete="off" autocapitalize="none" spellcheck="false" autofocus[is_first && query.is_empty()];
                kbd aria-hidden="true" { "/" }
            }
        }
    }
}
