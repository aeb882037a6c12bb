//! The list of tokens.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::pager::Pager;
use crate::components::token::{State, TokenTypeLabel};
use crate::components::{Icon, Timestamp, button, form, hidden};

/// Which tokens are shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Filter {
    /// All.
    #[default]
    All,
    /// Locked after too many wrong codes.
    Locked,
    /// Switched off.
    Disabled,
    /// Over, or over soon.
    Ending,
    /// Never used.
    Unused,
    /// Without owner.
    Stock,
}

impl Filter {
    /// All filters, in the order of the page.
    pub(crate) const ALL: [Self; 6] =
        [Self::All, Self::Locked, Self::Disabled, Self::Ending, Self::Unused, Self::Stock];

    /// Its value in addresses.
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

    /// The filter with this value.
    pub(crate) fn of(code: &str) -> Self {
        Self::ALL.into_iter().find(|filter| filter.code() == code).unwrap_or_default()
    }

    const fn name(self, language: Language) -> &'static str {
        match self {
            Self::All => language.say("All", "Alle"),
            Self::Locked => language.say("Locked", "Gesperrt"),
            Self::Disabled => language.say("Disabled", "Deaktiviert"),
            Self::Ending => language.say("Ending soon", "Bald abgelaufen"),
            Self::Unused => language.say("Never used", "Nie benutzt"),
            Self::Stock => language.say("In stock", "Im Lager"),
        }
    }
}

/// The owner of a token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Owner {
    /// First and last name, or the login.
    pub(crate) name: String,
    /// The realms.
    pub(crate) realm: String,
    /// The page about the owner; empty if there is none.
    pub(crate) address: String,
}

/// A row of the list.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    /// Serial number.
    pub(crate) serial: String,
    /// Its page.
    pub(crate) address: String,
    /// The owner, if it has one.
    pub(crate) owner: Option<Owner>,
    /// What it is.
    pub(crate) kind: TokenTypeLabel,
    /// How it is.
    pub(crate) state: State,
    /// The last login with it, if that is recorded.
    pub(crate) last: Option<Timestamp>,
}

/// A person whom the search has found.
#[derive(Clone, Debug)]
pub(crate) struct Found {
    /// First and last name, or the login.
    pub(crate) name: String,
    /// `login@realm`.
    pub(crate) login: String,
    /// The page about them.
    pub(crate) address: String,
}

/// What the administrator may do.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct TokenPermissions {
    /// Make tokens.
    pub(crate) enroll: bool,
    /// Import files.
    pub(crate) import: bool,
    /// Reset fail counters.
    pub(crate) reset: bool,
    /// Enable.
    pub(crate) enable: bool,
    /// Disable.
    pub(crate) disable: bool,
    /// Take tokens from their owners.
    pub(crate) unassign: bool,
    /// Delete.
    pub(crate) remove: bool,
    /// Change settings.
    pub(crate) edit: bool,
    /// Set PINs.
    pub(crate) set_pin: bool,
    /// See whether a code is right.
    pub(crate) try_code: bool,
    /// Put tokens right.
    pub(crate) resync: bool,
    /// Replace lost ones.
    pub(crate) lost: bool,
    /// Give tokens to people.
    pub(crate) assign: bool,
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct Tokens<'a> {
    /// What is looked for.
    pub(crate) query: &'a str,
    /// Which are shown.
    pub(crate) filter: Filter,
    /// How many there are of each, in the order of [`Filter::ALL`].
    pub(crate) counts: [u64; 6],
    /// People who fit the search.
    pub(crate) people: &'a [Found],
    /// User stores that did not answer the search.
    pub(crate) silent: &'a [String],
    /// Whether user stores are still being asked; people and their tokens follow.
    pub(crate) is_early: bool,
    /// The rows.
    pub(crate) rows: &'a [Row],
    /// The page.
    pub(crate) pager: Pager,
    /// The serial that is open.
    pub(crate) open: &'a str,
    /// Whether logins are dated; without it there is no column for the last one.
    pub(crate) are_logins_dated: bool,
    /// Whether there are no people yet, and the administrator may connect a user store.
    pub(crate) lacks_people: bool,
    /// What the administrator may do.
    pub(crate) may: TokenPermissions,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

/// Names the user stores that did not answer.
pub(crate) fn silent(language: Language, stores: &[String]) -> Markup {
    html! {
        @for store in stores {
            p.soft.small {
                (say!(language, "The user store {store} does not answer. People in it are missing here.",
                    "Die Benutzerquelle {store} antwortet nicht. Personen aus ihr fehlen hier."))
            }
        }
    }
}

/// The first thing to do on a new cluster.
pub(crate) fn first_step(language: Language) -> Markup {
    html! {
        p.soft { (language.say("Connect a user store first, then give somebody a token.",
            "Verbinden Sie zuerst eine Benutzerquelle, dann geben Sie jemandem ein Token.")) }
        div.buttons { (button("main", "/manage/stores/new", None, language.say("Connect a user store", "Benutzerquelle verbinden"))) }
    }
}

impl Tokens<'_> {
    /// The address of the list with this filter, without the page.
    fn address(&self, filter: Filter) -> String {
        let query = form::encoded(self.query);
        format!("/manage/tokens?q={query}&show={}", filter.code())
    }

    /// The page; `pane` is about the token that is open.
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
                    (search(language, "/manage/tokens", (self.query, pane.is_none()), language.say("Name, serial or a code it shows", "Name, Seriennummer oder ein Code")))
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
                ul.people aria-label=(language.say("People", "Personen")) {
                    @for person in self.people {
                        li { a href=(person.address) { (Icon::People) b { (person.name) } " " span.soft { (person.login) } } }
                    }
                }
            }
            @if self.is_early {
                p.soft.small {
                    a data-late data-part="found" href={ (self.address(self.filter)) "&wait=true" } {
                        (language.say("The user stores are still being asked…", "Die Benutzerquellen werden noch gefragt…"))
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
                            button.plain type="button" popovertarget="shortcuts" { kbd { "?" } (language.say(" all keys", " alle Tasten")) }
                        }
                    }
                }
                (self.undated(language))
            }
        }
    }

    /// Tells why there is no column for the last login.
    fn undated(&self, language: Language) -> Markup {
        html! {
            @if !self.are_logins_dated && !self.rows.is_empty() {
                p.soft.small {
                    (language.say("The last login of a token is not recorded. ", "Die letzte Anmeldung eines Tokens wird nicht festgehalten. "))
                    a href="/manage/settings?q=token.last_access" { (language.say("Change that", "Das ändern")) }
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
                        p.soft { (language.say("Import the file that came with your tokens, or set up the first phone.",
                            "Importieren Sie die Datei, die mit Ihren Token kam, oder richten Sie das erste Handy ein.")) }
                    }
                } @else {
                    h2 { (language.say("No token fits", "Kein Token passt")) }
                    @if !self.query.is_empty() {
                        p.soft { (language.say("Looked for it in serials, descriptions, owners and current codes.",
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
                        th { (language.say("State", "Zustand")) }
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
            None => (language.say("Nobody yet", "Noch niemand"), ""),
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

    /// What can be done with the tokens that are ticked. It appears with the first tick.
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
                        (say!(language, "All {0} that match", "Alle {0}, die passen", language.number(self.pager.total)))
                    }
                }
                div.stack {
                    (act(reset, "unlock", language.say("Unlock", "Entsperren")))
                    (act(disable, "disable", language.say("Disable", "Deaktivieren")))
                    (act(enable, "enable", language.say("Enable", "Aktivieren")))
                    (act(unassign, "unassign", language.say("Take from owners", "Besitzern entziehen")))
                }
                @if remove { div { button.button.stop form="list" name="action" value="ask-remove" { (language.say("Delete…", "Löschen…")) } } }
            }
        }
    }
}

/// The field that looks for something while one types. What it finds stands in the element `found`. The query comes with whether
/// the page begins with it.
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
