//! Renders the token list.

use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::decide::users::search::UserSearchResult;

use super::row::{entry_name, owner, user_url};
use super::search::Search;
use crate::admin::context::AdminContext;
use crate::components::pager::Pager;
use crate::components::search_input;
use crate::components::token::{TokenTypeLabel, state_badge, state_label, token_url};
use crate::prelude::*;

pub(super) const ROWS_PER_PAGE: u64 = 15;
const MAX_LISTED_USERS: usize = 5;

pub(super) struct TokensPage<'a> {
    pub(super) ctx: &'a AdminContext,
    pub(super) search: &'a Search,
    /// Serial of the token shown in the detail pane.
    pub(super) open_serial: &'a str,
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
    format!("q={}&show={}{page}", url_encode(query), filter.map_or("", TokenState::name))
}

impl TokensPage<'_> {
    fn url(&self, filter: Option<TokenState>) -> String {
        format!("/manage/tokens?{}", list_query(&self.search.query, filter, 1))
    }

    pub(crate) fn render(&self, pane: Option<&Html>) -> Html {
        html! {
            div.with-pane {
                div.work {
                    div.head {
                        h1 { (self.ctx.say(msg::common_tokens)) }
                        div.buttons {
                            (button("", "/manage/undo", None, self.ctx.say(msg::common_recent_changes)))
                            @if self.ctx.has_right("admin/import") {
                                (button("", "/manage/tokens/import", Some(Icon::IMPORT), self.ctx.say(msg::common_import)))
                            }
                            @if self.ctx.may_enroll() {
                                (button(if self.ctx.needs_resolver() { "" } else { "main" }, "/manage/tokens/new", Some(Icon::PLUS), self.ctx.say(msg::common_new_token)))
                            }
                        }
                    }
                    (search(self.ctx.language, "/manage/tokens", (&self.search.query, pane.is_none()), self.ctx.say(msg::common_name_serial_or_current)))
                    div #found {
                        (self.filter_chips())
                        (self.user_list())
                        (self.list())
                    }
                }
                @if let Some(pane) = pane { (pane) }
                (self.bulk_actions())
            }
        }
    }

    fn filter_chips(&self) -> Html {
        html! {
            nav.chips aria-label=(self.ctx.say(msg::common_filter)) {
                @for filter in [None].into_iter().chain(TokenState::COUNTED.map(Some)) {
                    @let (count, current) = (self.search.page.counts.get(filter), filter == self.search.filter);
                    // The count of ready tokens includes those whose owners have left unnoticed.
                    @if current || filter.is_none() || (count > 0 && filter != Some(TokenState::Ready)) {
                        a.chip href=(self.url(filter)) aria-current=[current.then_some("true")] data-part="found" {
                            (filter.map_or(self.ctx.say(msg::common_all), |state| state_label(self.ctx.language, state).1)) " " span { (self.ctx.language.number(count)) }
                        }
                    }
                }
            }
        }
    }

    fn user_list(&self) -> Html {
        let UserSearchResult { users, unavailable_resolvers, .. } = &self.search.users;
        html! {
            @if !users.is_empty() {
                ul.people aria-label=(self.ctx.say(msg::common_users)) {
                    @for user in users.iter().take(MAX_LISTED_USERS) {
                        li { a href=(user_url(user.realm.as_str(), &user.entry.login)) {
                            (Icon::PEOPLE) b { (entry_name(&user.entry)) } " " span.soft { (user.entry.login) "@" (user.realm) }
                        } }
                    }
                }
            }
            @if let Some(problem) = self.search.otp_refusal.as_ref().map(ToString::to_string) {
                p.soft.small { (say!(self.ctx.language, token_search_by_code_failed, problem)) }
            }
            @if self.search.users_pending {
                p.soft.small {
                    a data-late data-part="found" href={ (self.url(self.search.filter)) "&wait=true" } {
                        (self.ctx.say(msg::token_still_searching_resolvers))
                    }
                }
            }
            @for resolver in unavailable_resolvers {
                p.soft.small { (say!(self.ctx.language, token_resolver_resolver_unreachable_so, resolver)) }
            }
        }
    }

    fn list(&self) -> Html {
        let pager =
            Pager { page: self.search.page.page, size: ROWS_PER_PAGE, total: self.search.page.tokens };
        html! {
            form.list #list method="post" action="/manage/tokens" {
                (hidden_input("csrf_token", &self.ctx.csrf))
                (hidden_input("back", &self.url(self.search.filter)))
                (hidden_input("q", &self.search.query))
                (hidden_input("show", self.search.filter.map_or("", TokenState::name)))
                @if self.search.page.rows.is_empty() { (self.empty_state()) } @else { (self.table()) }
                footer.under.soft.small {
                    (pager.links(self.ctx.language, &format!("{}&page=", self.url(self.search.filter))))
                    @if !self.search.page.rows.is_empty() {
                        span.keys {
                            kbd { "↑" } " " kbd { "↓" } (self.ctx.say(msg::token_move))
                            kbd { "x" } (self.ctx.say(msg::token_select))
                            kbd { "↵" } (self.ctx.say(msg::token_open))
                            button.plain type="button" popovertarget="shortcuts" { kbd { "?" } (self.ctx.say(msg::token_shortcuts)) }
                        }
                    }
                }
                @if !self.search.page.rows.is_empty() { (self.links()) }
            }
        }
    }

    fn links(&self) -> Html {
        let ctx = self.ctx;
        let may_review_leavers =
            ctx.has_right("system/read") && ctx.rights.permissions_in_all_realms.contains("admin/show");
        html! {
            p.soft.small {
                a href="/manage/tokens?q=/:orphaned:/" { (ctx.say(msg::token_find_orphaned_tokens)) }
                " · " a href="/manage/tokens?q=/:suspended:/" { (ctx.say(msg::token_find_suspended_tokens)) }
                @if ctx.records_last_login {
                    " · "
                    a href="/manage/tokens?q=/:unused+180d:/" { (ctx.say(msg::token_find_unused_tokens)) }
                }
                @if may_review_leavers { " · " a href="/manage/leavers" { (ctx.say(msg::token_review_leavers)) } }
            }
            // Explains why the "Last login" column is missing.
            @if !ctx.records_last_login {
                p.soft.small {
                    (ctx.say(msg::common_last_login_times_not))
                    a href="/manage/settings?q=token.last_access" { (ctx.say(msg::common_change_setting)) }
                }
            }
        }
    }

    fn empty_state(&self) -> Html {
        html! {
            div.empty {
                @if self.search.query.is_empty() && self.search.filter.is_none() {
                    h2 { (self.ctx.say(msg::token_no_tokens_yet)) }
                    @if self.ctx.needs_resolver() { (add_resolver_prompt(self.ctx.language)) }
                    @else {
                        p.soft { (self.ctx.say(msg::token_import_vendors_token_file)) }
                    }
                    p.soft {
                        (self.ctx.say(msg::token_coming_from_linotp_privacyidea))
                        code { "tessera migrate" }
                        (self.ctx.say(msg::token_guide_in))
                        code { "docs/get-started/migrate.md" } "."
                    }
                } @else {
                    h2 { (self.ctx.say(msg::token_no_matching_tokens)) }
                    @if !self.search.query.is_empty() {
                        p.soft { (self.ctx.say(msg::token_search_covers_serials_descriptions)) }
                    }
                }
            }
        }
    }

    fn table(&self) -> Html {
        html! {
            table.table.tokens {
                caption.hidden { (self.ctx.say(msg::token_tokens_locked_ones_first)) }
                thead {
                    tr {
                        th { span.check { input type="checkbox" data-all aria-label=(self.ctx.say(msg::token_select_all_on_page)); } }
                        th { (self.ctx.say(msg::token_owner)) }
                        th { (self.ctx.say(msg::common_token)) }
                        th.serial { (self.ctx.say(msg::common_serial)) }
                        th { (self.ctx.say(msg::common_status)) }
                        @if self.ctx.records_last_login { th.end.when { (self.ctx.say(msg::common_last_login)) } }
                    }
                }
                tbody { @for row in &self.search.page.rows { (self.row(row)) } }
            }
        }
    }

    fn row(&self, row: &TokenRow) -> Html {
        let (serial, owner) = (row.serial.as_str(), owner(self.ctx.language, row));
        let mut address = token_url(serial);
        if !self.search.query.is_empty() || self.search.filter.is_some() || self.search.page.page > 1 {
            address = format!(
                "{address}?{}",
                list_query(&self.search.query, self.search.filter, self.search.page.page)
            );
        }
        let select = say!(self.ctx.language, token_select_serial, serial);
        let (name, realm) = match &owner {
            Some(owner) => (owner.name.as_str(), owner.realm.as_str()),
            None => (self.ctx.say(msg::token_no_owner), ""),
        };
        html! {
            tr aria-selected=[(serial == self.open_serial).then_some("true")] {
                td { label.check { input type="checkbox" name="serial[]" value=(serial) aria-label=(select); } }
                td.who { a.whole href=(address) { (name) } " " span.soft { (realm) } }
                td.what { (TokenTypeLabel::of(row).render(self.ctx.language)) }
                td.serial.soft { (serial) }
                td.how { (state_badge(self.ctx.language, row.state)) }
                @if self.ctx.records_last_login {
                    td.end.soft.when { @if let Some(last) = row.last_success_at { (self.ctx.local_time(last).render_short(self.ctx.language)) } @else { "–" } }
                }
            }
        }
    }

    /// Renders the bulk actions, which appear once a token is selected.
    fn bulk_actions(&self) -> Html {
        let action_button = |right, action: &str, text| {
            html! { @if self.ctx.has_right(right) { button.button form="list" name="action" value=(action) { (self.ctx.say(text)) } } }
        };
        let count = self.search.page.tokens;
        html! {
            aside.pane.selected aria-label=(self.ctx.say(msg::token_selected_tokens)) {
                header.title { h2 { span data-count {} (self.ctx.say(msg::token_selected)) } }
                @if count > ROWS_PER_PAGE {
                    label.tick {
                        input type="checkbox" name="all" value="true" form="list";
                        (say!(self.ctx.language, token_all_count_matching_tokens, count))
                    }
                }
                div.stack {
                    (action_button("admin/reset", "unlock", msg::common_unlock))
                    (action_button("admin/disable", "ask-disable", msg::common_disable_dialog))
                    (action_button("admin/enable", "ask-enable", msg::common_enable_dialog))
                    (action_button("admin/unassign", "ask-unassign", msg::token_unassign_dialog))
                }
                @if self.ctx.has_right("admin/remove") { div { button.button.stop form="list" name="action" value="ask-remove" { (self.ctx.say(msg::common_delete_dialog)) } } }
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
            div.search { (search_input(language, Some(query), hint, None, has_focus && query.is_empty())) }
        }
    }
}
