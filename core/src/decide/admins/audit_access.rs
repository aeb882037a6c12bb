//! Access control for the audit log.
//!
//! `audit/view` opens the whole log. `admin/checkstatus`, which every stored Help desk role has, opens only the logins
//! of the users and tokens that it covers.

use crate::audit::TOKEN_ACTION;
use crate::audit::account::{Accounts, Reader};
use crate::audit::login_outcome::LoginResult;
use crate::audit::search::{Column, Filter, Pattern};
use crate::decide::directory::user::{KnownUser, UserParams, UserResolution, identify_user};
use crate::decide::prelude::*;
use crate::decide::rights::{
    GrantedRealms, granted_realms, is_permitted, require, require_permission_for_tokens, require_user,
};
use crate::decision::facts::is_api_key;
use crate::policy::catalogue::access::VIEW;
use crate::policy::catalogue::admin::CHECK_STATUS;
use crate::user::user_input::unicode_forms;

/// Authorizes and audits a read of the audit log. The node reads the rows itself, since they are not part of the state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ViewAudit {
    /// The error message if the node failed to read the rows.
    pub problem: Option<String>,
}

impl Request for ViewAudit {
    type Reply = ();
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        require(cx, &VIEW)?;
        if let Some(problem) = &self.problem {
            return Err(Refusal::AuditSearchFailed(problem.clone()).into());
        }
        cx.audit.success = true;
        Ok(())
    }
}

/// Selects the rows about one user, and none of a namesake. Someone who has left is known only by their name.
#[derive(Clone, Debug)]
pub struct RowsOfUser(pub UserParams);

impl Request for RowsOfUser {
    type Reply = Filter;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Filter, Stop> {
        require(cx, &VIEW)?;
        if let Some(realm) = self.0.realm().filter(|name| cx.view.configuration().find_realm(name).is_none())
        {
            return Err(Refusal::NotFound(text!(error_realm_realm_not_found, realm)).into());
        }
        let found = identify_user(cx, &self.0)?;
        if let UserResolution::Unknown(user) = &found {
            let realm = user.realm.as_ref().map_or("", RealmName::as_str);
            let realm = Filter::matching(Column::Realm, vec![Pattern::exactly(realm)]);
            return Ok(Filter::All(vec![named(&user.login, Pattern::exactly), realm]));
        }
        let user = found.into_known_user()?.ok_or(Refusal::MissingParameter("owner"))?;
        // In another realm, a row with only the name may be about a namesake.
        let is_identified = Filter::negate(Filter::matching(Column::Account, vec![Pattern::exactly("")]));
        let is_here = Filter::Any(vec![is_identified, lists_any(Column::Realm, [user.realm.as_str()])]);
        Ok(Filter::All(vec![rows_of_user(cx, &user, &[], Reader::User), is_here]))
    }
}

/// Selects the rows about a token that the caller may see. Replies with `None` if that is not permitted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VisibleTokenRows(pub Serial);

impl Request for VisibleTokenRows {
    type Reply = Option<Filter>;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<Filter>, Stop> {
        let token = lists_any(Column::Serial, [self.0.as_str()]);
        if is_permitted(require(cx, &VIEW))? {
            return Ok(Some(token));
        }
        if !is_permitted(require_permission_for_tokens(cx, &CHECK_STATUS, std::slice::from_ref(&self.0)))? {
            return Ok(None);
        }
        // The token may also serve, or have served, users whom the caller does not manage.
        let mut all = vec![token, logins()];
        if let GrantedRealms::Limited { realms, .. } = granted_realms(cx, &[CHECK_STATUS.name])? {
            all.push(lists_any(Column::Realm, realms));
        }
        if !cx.existing_token(&self.0)?.realms.iter().any(|realm| realm.as_str() == ADMIN_REALM) {
            all.push(Filter::negate(lists_any(Column::Realm, [ADMIN_REALM])));
        }
        Ok(Some(Filter::All(all)))
    }
}

/// Selects all logins that the caller may see. Replies with `None` if there are none, as for an API key.
#[derive(Clone, Debug)]
pub struct VisibleLogins {
    /// A realm whose logins must be among them.
    pub realm: Option<RealmName>,
}

impl Request for VisibleLogins {
    type Reply = Option<Filter>;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<Filter>, Stop> {
        if cx.facts.caller.administrator.as_ref().is_some_and(is_api_key) {
            return Ok(None);
        }
        if is_permitted(require(cx, &VIEW))? {
            return Ok(Some(logins()));
        }
        let granted = granted_realms(cx, &[CHECK_STATUS.name])?;
        let configuration = cx.view.configuration();
        let realms = configuration.realms.keys().filter(|realm| granted.has_realm(realm));
        let realms: Vec<&str> =
            realms.map(|realm| realm.as_str()).filter(|realm| *realm != ADMIN_REALM).collect();
        let is_allowed =
            self.realm.as_ref().map_or(!realms.is_empty(), |realm| realms.contains(&realm.as_str()));
        Ok(is_allowed.then(|| Filter::All(vec![lists_any(Column::Realm, realms), logins()])))
    }
}

/// Selects a user's logins, and unattributed ones with their name or one of `serials`. Returns `None` if the caller
/// may not see them. API keys never may, because their scopes can exclude the audit log.
pub(crate) fn visible_logins(
    cx: &mut Context<'_>,
    (params, user): (&UserParams, &UserResolution),
    serials: &[&Serial],
) -> Result<Option<Filter>, Stop> {
    let Some((login, realm)) = user.login_and_realm() else { return Ok(None) };
    let known = if let UserResolution::Known(user) = user { Some(user) } else { None };
    let realm = realm.map_or("", |realm| realm.as_str());
    // Without the account, there is no telling whether an administrator outranks the caller.
    let may_be_managed = known.is_some() || realm != ADMIN_REALM;
    let is_allowed = !cx.facts.caller.administrator.as_ref().is_some_and(is_api_key)
        && (is_permitted(require(cx, &VIEW))?
            || (may_be_managed && is_permitted(require_user(cx, &CHECK_STATUS, params, user))?));
    let user = match known {
        Some(user) => rows_of_user(cx, user, serials, Reader::Administrator),
        None => named(login, Pattern::verbatim),
    };
    Ok(is_allowed.then(|| Filter::All(vec![user, lists_any(Column::Realm, [realm]), logins()])))
}

/// Selects the rows about a user in any realm. Rows that identify no one are matched by the name or one of `serials`;
/// present those as [uncertain](Accounts::is_uncertain).
pub(crate) fn rows_of_user(
    cx: &mut Context<'_>,
    user: &KnownUser,
    serials: &[&Serial],
    reader: Reader,
) -> Filter {
    let pattern = if user.lowercase_login.is_some() { Pattern::exactly } else { Pattern::verbatim };
    let by_token = lists_any(Column::Serial, serials.iter().map(|serial| serial.as_str()));
    let guess = Filter::Any(vec![named(&user.login, pattern), by_token]);
    let configuration = cx.view.configuration();
    let rows = Accounts::new(user.owners()).filter(configuration.resolvers_of(&user.realm), guess, reader);
    if matches!(reader, Reader::Administrator) || user.owner.has_permanent_id() {
        return rows;
    }
    // Under another name, the ID may have been someone else's.
    let is_unnamed = Filter::matching(Column::User, vec![Pattern::exactly("")]);
    Filter::All(vec![rows, Filter::Any(vec![named(&user.login, pattern), is_unnamed])])
}

fn named(login: &str, pattern: fn(&str) -> Pattern) -> Filter {
    Filter::matching(Column::User, unicode_forms(login).iter().map(|form| pattern(form)).collect())
}

/// A sign-in to a web application also fails if the application gets no tokens for it.
fn logins() -> Filter {
    let exactly = |column, text| Filter::matching(column, vec![Pattern::exactly(text)]);
    let without_tokens = [
        exactly(Column::Action, TOKEN_ACTION),
        Filter::success(false),
        Filter::negate(exactly(Column::User, "")),
    ];
    Filter::Any(vec![
        LoginResult::filter(|result| result != LoginResult::Repeated),
        Filter::All(without_tokens.into()),
    ])
}

fn lists_any(column: Column, words: impl IntoIterator<Item = impl AsRef<str>>) -> Filter {
    Filter::matching(column, words.into_iter().map(|word| Pattern::word(word.as_ref())).collect())
}
