//! Counts the users of applications.

use std::sync::Arc;

use super::realm_users::{self, RealmUsers, realms_with_visible_status};
use super::status::UserStatus;
use crate::application::Application;
use crate::context::Context;
use crate::decide::directory::groups::is_listed_member;
use crate::decision::Stop;
use crate::record::{IndexKey, Key, Record, TokenHead, UsageV1};
use crate::roster::Freshness;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Enrollment {
    /// The users who may use the application.
    pub members: u64,
    /// The members who have an enabled token of one of its methods.
    pub enrolled: u64,
    /// False if a resolver is unavailable, or listed only some users or groups.
    pub is_complete: bool,
}

/// Returns each application's counts, or `None` where the caller may not see the realm's users and tokens.
pub(crate) fn count_enrolled(
    cx: &mut Context<'_>,
    applications: &[Arc<Application>],
) -> Result<Vec<Option<Enrollment>>, Stop> {
    let mut realms = realms_with_visible_status(cx)?;
    realms.retain(|realm| applications.iter().any(|application| application.record.realm == *realm));
    let all =
        if realms.is_empty() { Vec::new() } else { realm_users::load(cx, &realms, "", Freshness::Cached)? };
    let counts = applications.iter().map(|application| {
        let users = all.iter().find(|users| users.realm == application.record.realm)?;
        Some(count(cx, users, application))
    });
    Ok(counts.collect())
}

fn count(cx: &Context<'_>, users: &RealmUsers, application: &Application) -> Enrollment {
    let (state, now, groups) = (cx.view.untracked_state(), cx.facts.now, &application.record.groups);
    let is_usable = |key: Key| {
        let (Some(Record::Token(token)), Key::Token(serial)) =
            (state.record(&key).map(|slot| slot.record), key)
        else {
            return false;
        };
        let head = TokenHead::from(&*token);
        let mut usage = || UsageV1::clone(&state.usage(&serial));
        application.allows_method(token.token_type)
            && users.includes_token(&head)
            && UserStatus::from_token(state, (serial.as_str(), &head), &mut usage, now) >= UserStatus::Locked
    };
    let is_complete = users.unavailable_resolvers.is_empty()
        && users.truncated_resolvers().next().is_none()
        && (groups.is_empty() || !users.lacks_groups());
    let mut counts = Enrollment { is_complete, ..Enrollment::default() };
    for (user, status) in users.matching("", now) {
        if groups.is_empty()
            || users.owners(user).any(|owner| is_listed_member(&owner.resolver, user, groups))
        {
            let mut tokens =
                users.owners(user).flat_map(|owner| state.index(&IndexKey::TokensOfOwner(owner)).1);
            counts.members += 1;
            counts.enrolled += u64::from(status >= UserStatus::Locked && tokens.any(is_usable));
        }
    }
    counts
}
