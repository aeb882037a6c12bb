//! Renders the token list.

use maud::{Html, html};
use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::decide::tokens::state::{StateCounts, TokenState};
use tessera_core::decide::users::search::UserSearchHit;
use tessera_core::time::UnixMillis;
use tessera_texts::{Language, msg, say};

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
                p.soft { (language.say(msg::token_administrator_permissions_lack_so)) }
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
                (say!(language, token_resolver_resolver_unreachable_so, resolver))
            }
        }
    }
}

pub(crate) fn add_resolver_prompt(language: Language) -> Html {
    html! {
        p.soft { (language.say(msg::token_add_resolver_connect_user)) }
        div.buttons { (button("main", "/manage/stores/new", None, language.say(msg::common_add_resolver))) }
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
                        h1 { (language.say(msg::common_tokens)) }
                        div.buttons {
                            (button("", "/manage/undo", None, language.say(msg::common_recent_changes)))
                            @if self.permissions.import {
                                (button("", "/manage/tokens/import", Some(Icon::Import), language.say(msg::common_import)))
                            }
                            @if self.permissions.enroll {
                                (button(if self.needs_resolver { "" } else { "main" }, "/manage/tokens/new", Some(Icon::Plus), language.say(msg::common_new_token)))
                            }
                        }
                    }
                    (search(language, "/manage/tokens", (self.query, pane.is_none()), language.say(msg::common_name_serial_or_current)))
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
            nav.chips aria-label=(language.say(msg::common_filter)) {
                @for filter in [None].into_iter().chain(TokenState::COUNTED.map(Some)) {
                    @let (count, current) = (self.counts.get(filter), filter == self.filter);
                    // The count of ready tokens includes those whose owners have left unnoticed.
                    @if current || filter.is_none() || (count > 0 && filter != Some(TokenState::Ready)) {
                        a.chip href=(self.url(filter)) aria-current=[current.then_some("true")] data-part="found" {
                            (filter.map_or(language.say(msg::common_all), |state| state_label(language, state).1)) " " span { (language.number(count)) }
                        }
                    }
                }
            }
        }
    }

    fn user_list(&self, language: Language) -> Html {
        html! {
            @if !self.users.is_empty() {
                ul.people aria-label=(language.say(msg::common_users)) {
                    @for user in self.users.iter().take(MAX_LISTED_USERS) {
                        li { a href=(user_url(user.realm.as_str(), &user.entry.login)) {
                            (Icon::People) b { (entry_name(&user.entry)) } " " span.soft { (user.entry.login) "@" (user.realm) }
                        } }
                    }
                }
            }
            @if let Some(problem) = &self.otp_problem {
                p.soft.small { (say!(language, token_search_by_code_failed, problem)) }
            }
            @if self.users_pending {
                p.soft.small {
                    a data-late data-part="found" href={ (self.url(self.filter)) "&wait=true" } {
                        (language.say(msg::token_still_searching_resolvers))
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
                            kbd { "↑" } " " kbd { "↓" } (language.say(msg::token_move))
                            kbd { "x" } (language.say(msg::token_select))
                            kbd { "↵" } (language.say(msg::token_open))
                            button.plain type="button" popovertarget="shortcuts" { kbd { "?" } (language.say(msg::token_shortcuts)) }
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
                    a href="/manage/tokens?q=/:orphaned:/" { (language.say(msg::token_find_orphaned_tokens)) }
                    " · " a href="/manage/tokens?q=/:suspended:/" { (language.say(msg::token_find_suspended_tokens)) }
                    @if self.records_last_login {
                        " · "
                        a href="/manage/tokens?q=/:unused+180d:/" { (language.say(msg::token_find_unused_tokens)) }
                    }
                    @if self.may_review_leavers { " · " a href="/manage/leavers" { (language.say(msg::token_review_leavers)) } }
                }
            }
        }
    }

    /// Explains why the "Last login" column is missing.
    fn last_login_hint(&self, language: Language) -> Html {
        html! {
            @if !self.records_last_login && !self.rows.is_empty() {
                p.soft.small {
                    (language.say(msg::common_last_login_times_not))
                    a href="/manage/settings?q=token.last_access" { (language.say(msg::common_change_setting)) }
                }
            }
        }
    }

    fn empty_state(&self, language: Language) -> Html {
        html! {
            div.empty {
                @if self.query.is_empty() && self.filter.is_none() {
                    h2 { (language.say(msg::token_no_tokens_yet)) }
                    @if self.needs_resolver { (add_resolver_prompt(language)) }
                    @else {
                        p.soft { (language.say(msg::token_import_vendors_token_file)) }
                    }
                    p.soft {
                        (language.say(msg::token_coming_from_linotp_privacyidea))
                        code { "tessera migrate" }
                        (language.say(msg::token_guide_in))
                        code { "docs/get-started/migrate.md" } "."
                    }
                } @else {
                    h2 { (language.say(msg::token_no_matching_tokens)) }
                    @if !self.query.is_empty() {
                        p.soft { (language.say(msg::token_search_covers_serials_descriptions)) }
                    }
                }
            }
        }
    }

    fn table(&self, language: Language) -> Html {
        html! {
            table.table.tokens {
                caption.hidden { (language.say(msg::token_tokens_locked_ones_first)) }
                thead {
                    tr {
                        th { span.check { input type="checkbox" data-all aria-label=(language.say(msg::token_select_all_on_page)); } }
                        th { (language.say(msg::token_owner)) }
                        th { (language.say(msg::common_token)) }
                        th.serial { (language.say(msg::common_serial)) }
                        th { (language.say(msg::common_status)) }
                        @if self.records_last_login { th.end.when { (language.say(msg::common_last_login)) } }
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
        let select = say!(language, token_select_serial, serial);
        let (name, realm) = match &owner {
            Some(owner) => (owner.name.as_str(), owner.realm.as_str()),
            None => (language.say(msg::token_no_owner), ""),
        };
        html! {
            tr aria-selected=[(serial == self.open_serial).then_some("true")] {
                td { label.check { input type="checkbox" name="serial[]" value=(serial) aria-label=(select); } }
                td.who { a.whole href=(address) { (name) } " " span.soft { (realm) } }
                td.what { (TokenTypeLabel::of(row).render(language)) }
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
            aside.pane.selected aria-label=(language.say(msg::token_selected_tokens)) {
                header.title { h2 { span data-count {} (language.say(msg::token_selected)) } }
                @if self.pager.total > self.pager.size {
                    label.tick {
                        input type="checkbox" name="all" value="true" form="list";
                        (say!(language, token_all_count_matching_tokens, count = self.pager.total))
                    }
                }
                div.stack {
                    (action_button(reset, "unlock", language.say(msg::common_unlock)))
                    (action_button(disable, "ask-disable", language.say(msg::common_disable_dialog)))
                    (action_button(enable, "ask-enable", language.say(msg::common_enable_dialog)))
                    (action_button(unassign, "ask-unassign", language.say(msg::token_unassign_dialog)))
                }
                @if remove { div { button.button.stop form="list" name="action" value="ask-remove" { (language.say(msg::common_delete_dialog)) } } }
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
                input.input type="search" name="q" value=(query) aria-label=(language.say(msg::common_search)) placeholder=(hint)
                    autocomplete="off" autocapitalize="none" spellcheck="false" autofocus[has_focus && query.is_empty()];
                kbd aria-hidden="true" { "/" }
            }
        }
    }
}
