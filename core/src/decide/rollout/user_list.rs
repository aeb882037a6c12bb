//! Lists and counts users by enrollment status.

use super::realm_users::{self, Member, RealmUsers, permitted_realms, realms_with_visible_status};
use crate::decide::directory::roster_search::check_length;
use crate::decide::prelude::*;
use crate::decide::rights::{require_any_realm, require_realm};
use crate::decide::tokens::state::TokenState;
use crate::decide::user_status::{StatusCounts, UserStatus};
use crate::decision::ErrorKind;
use crate::policy::catalogue::admin;
use crate::resolver::roster::{Freshness, RosterUser};
use crate::settings::LastAccess;
use crate::token::device::is_app;

/// Selects users. An empty field matches all users.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserFilter {
    pub realm: String,
    pub group: String,
    /// Words that must each occur in the name, login, email address or phone number.
    pub search: String,
}

impl UserFilter {
    /// Validates the filter, and returns the existing realms that it selects and the caller may list.
    pub(super) fn realms(&self, cx: &mut Context<'_>) -> Result<Vec<RealmName>, Stop> {
        for (name, text) in [("realm", &self.realm), ("group", &self.group), ("q", &self.search)] {
            check_length(name, text)?;
        }
        require_any_realm(cx, &admin::USERLIST)?;
        let mut realms = permitted_realms(cx, admin::USERLIST.name)?;
        if self.realm.is_empty() {
            realms.retain(|realm| realm.as_str() != ADMIN_REALM);
            return Ok(realms);
        }
        let realm = cx.view.configuration().canonical_realm(&self.realm);
        cx.audit.realm = realm.as_str().into();
        require_realm(cx, &admin::USERLIST, Some(&realm))?;
        if !realms.contains(&realm) {
            return Err(Refusal::unusable(
                ErrorKind::NotFound,
                "realm",
                text!(error_realm_realm_not_found, realm),
            )
            .into());
        }
        Ok(vec![realm])
    }
}

/// `admin/userstatus`: lists users with their enrollment status, sorted by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListUserStatus {
    pub filter: UserFilter,
    pub status: Option<UserStatus>,
    pub offset: usize,
    pub limit: usize,
    /// Whether to fetch the users from the resolvers again instead of using the cached user lists.
    pub refresh: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserRow {
    pub realm: RealmName,
    pub user: RosterUser,
    /// `None` if the caller may not see the tokens of this realm.
    pub status: Option<UserStatus>,
    /// The type of each token that is set up, and whether it is known to be an app.
    pub tokens: Vec<(TokenType, bool)>,
    pub last_login: Option<UnixMillis>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserStatusPage {
    pub rows: Vec<UserRow>,
    /// The number of matching users on all pages.
    pub total: u64,
    /// The counts before the status filter is applied.
    pub counts: StatusCounts,
    /// The number of matching users who have no email address.
    pub without_email: u64,
    /// All groups in the selected realms.
    pub groups: BTreeSet<Arc<str>>,
    pub unavailable_resolvers: BTreeSet<String>,
    /// The resolvers whose directory returned only some of its users.
    pub truncated_resolvers: BTreeSet<String>,
    /// False while the setting `token.last_access` is off, so that no row has a last login.
    pub records_last_login: bool,
}

impl Request for ListUserStatus {
    type Reply = UserStatusPage;

    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<UserStatusPage, Stop> {
        let UserFilter { group, search, .. } = &self.filter;
        let realms = self.filter.realms(cx)?;
        let with_status = realms_with_visible_status(cx)?;
        let freshness = if self.refresh {
            Freshness::Current
        } else if group.is_empty() && !search.is_empty() {
            Freshness::BestEffort
        } else {
            Freshness::Cached
        };
        let all = realm_users::load(cx, &realms, search, freshness)?;
        let (mut page, mut found) = (UserStatusPage::default(), Vec::new());
        for users in &all {
            page.groups.extend(users.groups().cloned());
            page.unavailable_resolvers.extend(users.unavailable_resolvers.iter().cloned());
            page.truncated_resolvers.extend(users.truncated_resolvers().map(str::to_owned));
            let is_visible = with_status.contains(&users.realm);
            for Member { user, status, has_token } in users.matching(group, cx.facts.now) {
                if is_visible {
                    page.counts.add(status, has_token);
                }
                let status = is_visible.then_some(status);
                if self.status.is_none() || self.status == status {
                    page.total += 1;
                    page.without_email += u64::from(user.email.is_empty());
                    found.push((users, user, status));
                }
            }
        }
        // Each roster is already sorted, so the stable sort only has to merge them.
        found.sort_by(|(_, a, _), (_, b, _)| a.search_text.cmp(&b.search_text));
        let visible = found.into_iter().skip(self.offset).take(self.limit);
        page.rows = visible.map(|(users, user, status)| row(cx, users, user, status)).collect();
        page.records_last_login = cx.view.configuration().settings.last_access() != LastAccess::Off;
        for row in page.rows.iter_mut().filter(|_| !page.records_last_login) {
            row.last_login = None;
        }
        if !search.is_empty() {
            cx.note(&format!("search: {search}"));
        }
        cx.audit.success = true;
        Ok(page)
    }
}

fn row(cx: &mut Context<'_>, users: &RealmUsers, user: &RosterUser, status: Option<UserStatus>) -> UserRow {
    let mut row = UserRow {
        realm: users.realm.clone(),
        user: user.clone(),
        status,
        tokens: Vec::new(),
        last_login: None,
    };
    if status.is_none() {
        return row;
    }
    for (serial, token, state) in users.tokens_of(cx, user) {
        if state != TokenState::Pending {
            row.last_login = row.last_login.max(cx.view.untracked_state().usage(&serial).last_success_at);
            row.tokens.push((token.token_type, is_app(serial.as_str(), &token.info)));
        }
    }
    row
}

/// Counts the users of each realm in which the caller may see both users and tokens.
#[derive(Clone, Copy, Debug)]
pub struct CountCoverage;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RealmCoverage {
    pub realm: RealmName,
    pub counts: StatusCounts,
    /// False if a resolver is unavailable or returned only some of its users.
    pub is_complete: bool,
}

impl Request for CountCoverage {
    type Reply = Vec<RealmCoverage>;

    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<RealmCoverage>, Stop> {
        let mut realms = realms_with_visible_status(cx)?;
        realms.retain(|realm| realm.as_str() != ADMIN_REALM);
        let all = realm_users::load(cx, &realms, "", Freshness::Cached)?;
        let coverage = |users: RealmUsers| {
            let mut counts = StatusCounts::default();
            for member in users.matching("", cx.facts.now) {
                counts.add(member.status, member.has_token);
            }
            let is_complete =
                users.unavailable_resolvers.is_empty() && users.truncated_resolvers().next().is_none();
            RealmCoverage { realm: users.realm, counts, is_complete }
        };
        Ok(all.into_iter().map(coverage).collect())
    }
}
