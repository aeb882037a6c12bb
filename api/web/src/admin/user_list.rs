//! `/manage/users`: the user list with enrollment status, filters and export.

use std::collections::BTreeSet;
use std::time::Duration;

use tessera_api_ops::user_status::{AUDIT_ACTION, all_users, export};
use tessera_core::decide::rollout::user_list::{ListUserStatus, UserFilter, UserRow, UserStatusPage};
use tessera_core::decide::user_status::UserStatus;

use crate::admin::context::AdminContext;
use crate::admin::tokens::row::{full_name, user_url};
use crate::admin::tokens::view::add_resolver_prompt;
use crate::components::pager::{Pager, page_number};
use crate::components::token::TokenTypeLabel;
use crate::components::{search_input, table_head};
use crate::layout::Section;
use crate::prelude::*;

const ROWS_PER_PAGE: u16 = 20;
/// Extra time for a page that may have to list a whole directory.
pub(crate) const LISTING_TIMEOUT: Duration = Duration::from_secs(60);
/// Limit on the suggestions for the group field. Any other group can still be typed.
const SUGGESTED_GROUPS_MAX: usize = 500;

pub(crate) async fn list(mut call: Call) -> Result<Reply, Failure> {
    call.extend_timeout(LISTING_TIMEOUT);
    let request = all_users(&call.params.parse()?);
    if call.params.text("outform") == Some("csv") {
        return export(call, request).await;
    }
    let ctx = AdminContext::open(&call, Section::Users).await?;
    let page = page_number(&call.params).min(u32::MAX.into());
    let offset = usize::try_from((page - 1) * u64::from(ROWS_PER_PAGE)).unwrap_or(usize::MAX);
    let request = ListUserStatus { offset, limit: ROWS_PER_PAGE.into(), ..request };
    let found = call.run_as_action(AUDIT_ACTION, request.clone()).await?;
    let ListUserStatus { filter, status, refresh, .. } = &request;
    if *refresh || (found.rows.is_empty() && page > 1) {
        return Ok(see_other(&list_url(filter, *status)));
    }
    if !call.page_request.is_fragment
        && !filter.search.is_empty()
        && filter.group.is_empty()
        && status.is_none()
    {
        let is_target =
            |row: &&UserRow| found.total == 1 || format!("{}@{}", row.user.login, row.realm) == filter.search;
        if let Some(row) = found.rows.iter().find(is_target) {
            return Ok(see_other(&user_url(row.realm.as_str(), &row.user.login)));
        }
    }
    let may_list =
        |realm: &&_| ctx.rights.has_right_in_realms("admin/userlist", std::slice::from_ref(*realm));
    let realms: Vec<&str> = ctx.realms().filter(may_list).map(|realm| realm.as_str()).collect();
    let pager = Pager { page, size: ROWS_PER_PAGE.into(), total: found.total };
    let content = UsersPage { ctx: &ctx, filter, status: *status, realms: &realms, found: &found, pager };
    Ok(ctx.page_with_flash(&call, ctx.say(msg::common_users), &content.render()))
}

struct UsersPage<'a> {
    filter: &'a UserFilter,
    status: Option<UserStatus>,
    realms: &'a [&'a str],
    found: &'a UserStatusPage,
    pager: Pager,
    ctx: &'a AdminContext,
}

pub(crate) fn filter_query(filter: &UserFilter) -> String {
    format!(
        "realm={}&group={}&q={}",
        url_encode(&filter.realm),
        url_encode(&filter.group),
        url_encode(&filter.search)
    )
}

pub(crate) fn list_url(filter: &UserFilter, status: Option<UserStatus>) -> String {
    format!("/manage/users?{}&status={}", filter_query(filter), status.map_or("", UserStatus::name))
}

pub(crate) fn status_label(language: Language, status: UserStatus) -> (StatusStyle, &'static str) {
    match status {
        UserStatus::NotEnrolled => (StatusStyle::Off, language.say(msg::common_not_enrolled)),
        UserStatus::Invited => (StatusStyle::New, language.say(msg::user_invited)),
        UserStatus::Enrolled => (StatusStyle::Healthy, language.say(msg::user_enrolled)),
        UserStatus::Locked => (StatusStyle::Error, language.say(msg::common_locked)),
        UserStatus::Disabled => (StatusStyle::Off, language.say(msg::common_disabled)),
        UserStatus::Blocked => (StatusStyle::Error, language.say(msg::user_blocked)),
    }
}

pub(crate) fn group_input(language: Language, group: &str) -> Html {
    html! {
        input.input name="group" value=(group) list="groups" autocomplete="off" maxlength="500"
            aria-label=(language.say(msg::common_group)) placeholder=(language.say(msg::user_all_groups));
        button.button { (language.say(msg::user_apply)) }
    }
}

pub(crate) fn group_suggestions(found: &UserStatusPage) -> Html {
    html! { datalist #groups { @for name in found.groups.iter().take(SUGGESTED_GROUPS_MAX) { option value=(&**name) {} } } }
}

/// Warns about each resolver whose users are missing.
pub(crate) fn resolver_warnings(language: Language, found: &UserStatusPage) -> Html {
    let title = language.say(msg::user_some_users_missing);
    let warning = |text: String| Note::new(Tone::Warn, title, &text).inline();
    html! {
        @for name in &found.unavailable_resolvers {
            (warning(say!(language, user_resolver_name_unreachable_or, name)))
        }
        @for name in &found.truncated_resolvers {
            (warning(say!(language, user_resolver_name_returned_only, name)))
        }
    }
}

impl UsersPage<'_> {
    fn render(&self) -> Html {
        html! {
            div.work.users {
                div.head {
                    h1 { (self.ctx.say(msg::common_users)) }
                    @if self.ctx.has_right("admin/show") && !self.ctx.needs_resolver() {
                        (button("", "/manage/invitations", Some(Icon::ENVELOPE), self.ctx.say(msg::common_invitations)))
                    }
                }
                (self.filter_form())
                div #found {
                    @if self.ctx.needs_resolver() {
                        div.empty { h2 { (self.ctx.say(msg::user_no_users_yet)) } (add_resolver_prompt(self.ctx.language)) }
                    } @else {
                        (self.results())
                    }
                }
            }
        }
    }

    fn filter_form(&self) -> Html {
        let UserFilter { realm, group, search } = self.filter;
        // With several realms, always show the filters: choosing another realm does not reload this form, and that
        // realm may have groups.
        let has_filters = self.realms.len() > 1 || !self.found.groups.is_empty() || !group.is_empty();
        html! {
            form #user-filter .filters role="search" action="/manage/users" data-live="found" {
                div.search { (search_input(self.ctx.language, Some(search), self.ctx.say(msg::user_name_username_or_email), Some(500), search.is_empty())) }
                @if self.realms.len() > 1 {
                    select.input name="realm" aria-label=(self.ctx.say(msg::common_realm)) {
                        option value="" { (self.ctx.say(msg::common_all_realms)) }
                        @for name in self.realms { option selected[name == realm] { (name) } }
                    }
                }
                @if has_filters { (group_input(self.ctx.language, group)) }
            }
        }
    }

    fn results(&self) -> Html {
        let url = list_url(self.filter, self.status);
        html! {
            // These inputs belong to the filter form, but are rendered here because they change with the results.
            input type="hidden" form="user-filter" name="status" value=(self.status.map_or("", UserStatus::name));
            (group_suggestions(self.found))
            div.toolbar {
                @if self.ctx.has_right("admin/show") { (self.status_chips()) }
                div.buttons {
                    (button("bare", &format!("{url}&refresh=true"), None, self.ctx.say(msg::common_refresh)))
                    (button("", &format!("{url}&outform=csv"), None, self.ctx.say(msg::common_export_csv)))
                    @if self.ctx.may_enroll() && self.found.counts.get(Some(UserStatus::NotEnrolled)) > 0 {
                        // An invitation job covers one realm, so a total across several realms would be misleading.
                        @let is_one_realm = self.realms.len() == 1 || !self.filter.realm.is_empty();
                        @let count = is_one_realm.then(|| format!(" ({})", self.ctx.language.number(self.found.counts.get(Some(UserStatus::NotEnrolled)))));
                        (button("main", &format!("/manage/invitations/new?{}", filter_query(self.filter)), None,
                            &say!(self.ctx.language, user_invite_all_count, count = count.unwrap_or_default())))
                    }
                }
            }
            (resolver_warnings(self.ctx.language, self.found))
            @if self.found.rows.is_empty() {
                div.empty { h2 { (self.ctx.say(msg::user_no_matching_users)) } }
            } @else {
                (self.table())
            }
            footer.under.soft.small { (self.pager.links(self.ctx.language, &format!("{url}&page="))) }
            @if !self.ctx.records_last_login {
                p.soft.small {
                    (self.ctx.say(msg::common_last_login_times_not))
                    @if self.ctx.may_write() { a href="/manage/settings?q=token.last_access" { (self.ctx.say(msg::common_change_setting)) } }
                }
            }
        }
    }

    fn status_chips(&self) -> Html {
        html! {
            nav.chips aria-label=(self.ctx.say(msg::common_status)) {
                @for status in [None].into_iter().chain(UserStatus::DISPLAY_ORDER.map(Some)) {
                    @let (count, is_current) = (self.found.counts.get(status), status == self.status);
                    @if is_current || count > 0 || !matches!(status, Some(UserStatus::Disabled | UserStatus::Blocked)) {
                        a.chip href=(list_url(self.filter, status)) aria-current=[is_current.then_some("true")] data-part="found" {
                            (status.map_or(self.ctx.say(msg::common_all), |status| status_label(self.ctx.language, status).1))
                            " " span { (self.ctx.language.number(count)) }
                        }
                    }
                }
            }
        }
    }

    fn table(&self) -> Html {
        let columns = [
            msg::common_name,
            msg::common_username,
            msg::common_status,
            msg::user_methods,
            msg::common_email,
        ];
        let last_login = self.ctx.records_last_login.then_some(msg::common_last_login);
        html! {
            table.table {
                (table_head(self.ctx.language, &columns, last_login.as_slice()))
                tbody { @for row in &self.found.rows { (self.row(row)) } }
            }
        }
    }

    fn row(&self, row: &UserRow) -> Html {
        let user = &row.user;
        let labels =
            row.tokens.iter().map(|(token_type, is_app)| TokenTypeLabel::new(token_type.name(), *is_app));
        let methods: BTreeSet<String> =
            labels.map(|label| label.name(self.ctx.language).to_owned()).collect();
        html! {
            tr {
                td { a.whole href=(user_url(row.realm.as_str(), &user.login)) { (full_name(&user.given_name, &user.surname, &user.login)) } }
                td.soft { (&*user.login) "@" (row.realm.as_str()) }
                td { @if let Some((style, text)) = row.status.map(|status| status_label(self.ctx.language, status)) { (style.badge(&text)) } }
                td { (Vec::from_iter(methods).join(", ")) }
                td.soft { (&*user.email) }
                @if self.ctx.records_last_login {
                    td.end.soft { @if let Some(at) = row.last_login { (self.ctx.local_time(at).render_short(self.ctx.language)) } }
                }
            }
        }
    }
}
