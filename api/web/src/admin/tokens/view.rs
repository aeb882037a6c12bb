//! Renders the token list.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::decide::tokens::state::{StateCounts, TokenState};
use tessera_core::decide::users::search::UserSearchHit;
use tessera_core::time::UnixMillis;

use super::row::{entry_name, owner, user_url};
use crate::components::pager::Pager;
use crate::components::token::{TokenTypeLabel, state_badge, state_label, token_url};
use crate::components::{Icon, Timestamp, button, form, hidden_input};

const MAX_LISTED_USERS: usize = 5;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct TokenPermissions {
    pub(crate) enroll: bool,
    pub(crate) import: bool,
    pub(crate) may_reset: bool,
    pub(crate) enable: bool,
    pub(crate) disable: bool,
    pub(crate) unassign: bool,
    pub(crate) remove: bool,
    pub(crate) edit: bool,
    pub(crate) set_pin: bool,
    pub(crate) try_code: bool,
    pub(crate) resync: bool,
    pub(crate) report_lost: bool,
    pub(crate) assign: bool,
    /// Whether the owner is an administrator with more permissions, which rules out all others.
    pub(crate) is_protected: bool,
}

impl TokenPermissions {
    pub(crate) fn remark(self, language: Language) -> Html {
        html! {
            @if self.is_protected {
                p.soft { (language.say("This administrator has permissions that you lack, so you cannot change their tokens.",
                    "Dieser Administrator hat Rechte, die Ihnen fehlen. Daher können Sie seine Token nicht ändern.")) }
            }
        }
    }
}

pub(crate) struct TokensPage<'a> {
    pub(crate) query: &'a str,
    pub(crate) filter: Option<TokenState>,
    pub(crate) counts: StateCounts,
    pub(crate) users: &'a [UserSearchHit],
    /// Resolvers that did not respond to the search.
    pub(crate) unreachable_resolvers: &'a [String],
    /// Whether resolver results are still outstanding.
    pub(crate) users_pending: bool,
    /// Why the search by code has no answer.
    pub(crate) otp_problem: Option<String>,
    pub(crate) rows: &'a [TokenRow],
    pub(crate) localize: &'a dyn Fn(UnixMillis) -> Timestamp,
    pub(crate) pager: Pager,
    /// Serial of the token shown in the detail pane.
    pub(crate) open_serial: &'a str,
    pub(crate) records_last_login: bool,
    pub(crate) needs_resolver: bool,
    pub(crate) may_review_leavers: bool,
    pub(crate) permissions: TokenPermissions,
    pub(crate) csrf: &'a str,
}

pub(crate) fn unreachable_note(language: Language, resolvers: &[String]) -> Html {
    html! {
        @for resolver in resolvers {
            p.soft.small {
                (say!(language, "The resolver {resolver} is unreachable, so its users are not shown.",
                    "Der Resolver {resolver} ist nicht erreichbar. Seine Benutzer werden nicht angezeigt."))
            }
        }
    }
}

pub(crate) fn add_resolver_prompt(language: Language) -> Html {
    html! {
        p.soft { (language.say("Add a resolver to connect your user directory, then enroll a token.",
            "Binden Sie Ihre Benutzer über einen Resolver an und rollen Sie dann ein Token aus.")) }
        div.buttons { (button("main", "/manage/stores/new", None, language.say("Add a resolver", "Resolver hinzufügen"))) }
    }
}

/// Returns the parameters that select a page of the list. Links to a token carry them, so that the list stays as it is.
pub(super) fn list_query(query: &str, filter: Option<TokenState>, page: u64) -> String {
    let page = if page > 1 { format!("&page={page}") } else { String::new() };
    format!("q={}&show={}{page}", form::url_encode(query), filter.map_or("", TokenState::name))
}

impl TokensPage<'_> {
    fn url(&self, filter: Option<TokenState>) -> String {
        format!("/manage/tokens?{}", list_query(self.query, filter, 1))
    }

    pub(crate) fn render(&self, language: Language, pane: Option<&Html>) -> Html {
        html! {
            div.with-pane {
                div.work {
                    div.head {
                        h1 { (language.say("Tokens", "Token")) }
                        div.buttons {
                            (button("", "/manage/undo", None, language.say("Recent changes", "Letzte Änderungen")))
                            @if self.permissions.import {
                                (button("", "/manage/tokens/import", Some(Icon::Import), language.say("Import", "Importieren")))
                            }
                            @if self.permissions.enroll {
                                (button(if self.needs_resolver { "" } else { "main" }, "/manage/tokens/new", Some(Icon::Plus), language.say("New token", "Neues Token")))
                            }
                        }
                    }
                    (search(language, "/manage/tokens", (self.query, pane.is_none()), language.say("Name, serial or current code", "Name, Seriennummer oder Code")))
                    div #found {
                        (self.filter_chips(language))
                        (self.user_list(language))
                        (self.list(language))
                    }
                }
                @if let Some(pane) = pane { (pane) }
                (self.bulk_actions(language))
            }
        }
    }

    fn filter_chips(&self, language: Language) -> Html {
        html! {
            nav.chips aria-label=(language.say("Filter", "Filter")) {
                @for filter in [None].into_iter().chain(TokenState::COUNTED.map(Some)) {
                    @let (count, current) = (self.counts.get(filter), filter == self.filter);
                    // The count of ready tokens includes those whose owners have left unnoticed.
                    @if current || filter.is_none() || (count > 0 && filter != Some(TokenState::Ready)) {
                        a.chip href=(self.url(filter)) aria-current=[current.then_some("true")] data-part="found" {
                            (filter.map_or(language.say("All", "Alle"), |state| state_label(language, state).1)) " " span { (language.number(count)) }
                        }
                    }
                }
            }
        }
    }

    fn user_list(&self, language: Language) -> Html {
        html! {
            @if !self.users.is_empty() {
                ul.people aria-label=(language.say("Users", "Benutzer")) {
                    @for user in self.users.iter().take(MAX_LISTED_USERS) {
                        li { a href=(user_url(user.realm.as_str(), &user.entry.login)) {
                            (Icon::People) b { (entry_name(&user.entry)) } " " span.soft { (user.entry.login) "@" (user.realm) }
                        } }
                    }
                }
            }
            @if let Some(problem) = &self.otp_problem {
                p.soft.small { (say!(language, "The search by code failed: {problem}", "Die Suche nach dem Code ist fehlgeschlagen: {problem}")) }
            }
            @if self.users_pending {
                p.soft.small {
                    a data-late data-part="found" href={ (self.url(self.filter)) "&wait=true" } {
                        (language.say("Still searching resolvers…", "Resolver werden noch durchsucht…"))
                    }
                }
            }
            (unreachable_note(language, self.unreachable_resolvers))
        }
    }

    fn list(&self, language: Language) -> Html {
        html! {
            form.list #list method="post" action="/manage/tokens" {
                (hidden_input("csrf_token", self.csrf))
                (hidden_input("back", &self.url(self.filter)))
                (hidden_input("q", self.query))
                (hidden_input("show", self.filter.map_or("", TokenState::name)))
                @if self.rows.is_empty() { (self.empty_state(language)) } @else { (self.table(language)) }
                footer.under.soft.small {
                    (self.pager.links(language, &format!("{}&page=", self.url(self.filter))))
                    @if !self.rows.is_empty() {
                        span.keys {
                            kbd { "↑" } " " kbd { "↓" } (language.say(" move ", " bewegen "))
                            kbd { "x" } (language.say(" select ", " auswählen "))
                            kbd { "↵" } (language.say(" open ", " öffnen "))
                            button.plain type="button" popovertarget="shortcuts" { kbd { "?" } (language.say(" shortcuts", " Tastenkürzel")) }
                        }
                    }
                }
                (self.leaver_links(language))
                (self.last_login_hint(language))
            }
        }
    }

    fn leaver_links(&self, language: Language) -> Html {
        html! {
            @if !self.rows.is_empty() {
                p.soft.small {
                    a href="/manage/tokens?q=/:orphaned:/" { (language.say("Find orphaned tokens", "Verwaiste Token suchen")) }
                    " · " a href="/manage/tokens?q=/:suspended:/" { (language.say("Find suspended tokens", "Ausgesetzte Token suchen")) }
                    @if self.records_last_login {
                        " · "
                        a href="/manage/tokens?q=/:unused+180d:/" { (language.say("Find unused tokens", "Ungenutzte Token suchen")) }
                    }
                    @if self.may_review_leavers { " · " a href="/manage/leavers" { (language.say("Review leavers", "Token-Bereinigung prüfen")) } }
                }
            }
        }
    }

    /// Explains why the "Last login" column is missing.
    fn last_login_hint(&self, language: Language) -> Html {
        html! {
            @if !self.records_last_login && !self.rows.is_empty() {
                p.soft.small {
                    (language.say("Last login times are not recorded. ", "Die letzte Anmeldung wird nicht gespeichert. "))
                    a href="/manage/settings?q=token.last_access" { (language.say("Change this setting", "Einstellung ändern")) }
                }
            }
        }
    }

    fn empty_state(&self, language: Language) -> Html {
        html! {
            div.empty {
                @if self.query.is_empty() && self.filter.is_none() {
                    h2 { (language.say("No tokens yet", "Noch keine Token")) }
                    @if self.needs_resolver { (add_resolver_prompt(language)) }
                    @else {
                        p.soft { (language.say("Import your vendor’s token file, or enroll your first token.",
                            "Importieren Sie die Token-Datei Ihres Lieferanten oder rollen Sie das erste Token aus.")) }
                    }
                    p.soft {
                        (language.say("Coming from LinOTP, privacyIDEA or eduMFA? Keep your tokens and PINs with ",
                            "Sie wechseln von LinOTP, privacyIDEA oder eduMFA? Übernehmen Sie Token und PINs mit "))
                        code { "tessera migrate" }
                        (language.say(". The guide is in ", ". Die Anleitung steht in "))
                        code { "docs/get-started/migrate.md" } "."
                    }
                } @else {
                    h2 { (language.say("No matching tokens", "Keine Treffer")) }
                    @if !self.query.is_empty() {
                        p.soft { (language.say("The search covers serials, descriptions, owners and current codes.",
                            "Gesucht wird in Seriennummern, Beschreibungen, Besitzern und aktuellen Codes.")) }
                    }
                }
            }
        }
    }

    fn table(&self, language: Language) -> Html {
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
                        @if self.records_last_login { th.end.when { (language.say("Last login", "Letzte Anmeldung")) } }
                    }
                }
                tbody { @for row in self.rows { (self.row(language, row)) } }
            }
        }
    }

    fn row(&self, language: Language, row: &TokenRow) -> Html {
        let (serial, owner) = (row.serial.as_str(), owner(language, row));
        let mut address = token_url(serial);
        if !self.query.is_empty() || self.filter.is_some() || self.pager.page > 1 {
            address = format!("{address}?{}", list_query(self.query, self.filter, self.pager.page));
        }
        let select = say!(language, "Select {serial}", "{serial} auswählen");
        let (name, realm) = match &owner {
            Some(owner) => (owner.name.as_str(), owner.realm.as_str()),
            None => (language.say("No owner", "Kein Besitzer"), ""),
        };
        html! {
            tr aria-selected=[(serial == self.open_serial).then_some("true")] {
                td { label.check { input type="checkbox" name="serial[]" value=(serial) aria-label=(select); } }
                td.who { a.whole href=(address) { (name) } " " span.soft { (realm) } }
                td.what { (TokenTypeLabel::new(row.token_type, serial).render(language)) }
                td.serial.soft { (serial) }
                td.how { (state_badge(language, row.state)) }
                @if self.records_last_login {
                    td.end.soft.when { @if let Some(last) = row.last_success_at { ((self.localize)(last).render_short(language)) } @else { "–" } }
                }
            }
        }
    }

    /// Renders the bulk actions, which appear once a token is selected.
    fn bulk_actions(&self, language: Language) -> Html {
        let action_button = |allowed: bool, action: &str, text: &str| {
            html! { @if allowed { button.button form="list" name="action" value=(action) { (text) } } }
        };
        let TokenPermissions { may_reset: reset, enable, disable, unassign, remove, .. } = self.permissions;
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
                    (action_button(reset, "unlock", language.say("Unlock", "Entsperren")))
                    (action_button(disable, "ask-disable", language.say("Disable…", "Deaktivieren…")))
                    (action_button(enable, "ask-enable", language.say("Enable…", "Aktivieren…")))
                    (action_button(unassign, "ask-unassign", language.say("Unassign…", "Zuweisung aufheben…")))
                }
                @if remove { div { button.button.stop form="list" name="action" value="ask-remove" { (language.say("Delete…", "Löschen…")) } } }
            }
        }
    }
}

/// Renders a live search field whose results replace the `#found` element.
pub(crate) fn search(
    language: Language,
    address: &str,
    (query, has_focus): (&str, bool),
    hint: &str,
) -> Html {
    html! {
        form.filters role="search" action=(address) data-live="found" {
            div.search {
                (Icon::Search)
                input.input type="search" name="q" value=(query) aria-label=(language.say("Search", "Suchen")) placeholder=(hint)
                    autocomplete="off" autocapitalize="none" spellcheck="false" autofocus[has_focus && query.is_empty()];
                kbd aria-hidden="true" { "/" }
            }
        }
    }
}
