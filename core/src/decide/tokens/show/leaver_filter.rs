//! The filter keywords `/:orphaned:/`, `/:suspended:/` and `/:unused 180d:/`.

use super::Candidate;
use super::owner_names::OwnerIds;
use crate::decide::directory::departed::{Logins, complete_roster};
use crate::decide::directory::{is_deleted, users_by_id};
use crate::decide::person::departure;
use crate::decide::prelude::*;
use crate::decide::usage::idle::{IdlePeriod, stored_mark};
use crate::record::token_info::FORWARD_SERIAL;
use crate::record::{DirectoryProblem, TokenHead};
use crate::settings::leavers::parse_period;

const ORPHANED: &str = "/:orphaned:/";
const SUSPENDED: &str = "/:suspended:/";
const UNUSED: &str = "/:unused";

#[derive(Clone, Copy)]
pub(super) enum LeaverFilter {
    Orphaned,
    Suspended,
    Unused(IdlePeriod),
}

pub(super) fn needs_rosters(filter: Option<&str>) -> bool {
    matches!(filter, Some(ORPHANED | SUSPENDED))
}

impl LeaverFilter {
    /// Returns `None` if `filter` is not one of these keywords.
    pub(super) fn parse(cx: &mut Context<'_>, filter: Option<&str>) -> Result<Option<Self>, Refusal> {
        let Some(period) = filter.and_then(|text| text.strip_prefix(UNUSED)?.strip_suffix(":/")) else {
            let kind = if filter == Some(ORPHANED) { Self::Orphaned } else { Self::Suspended };
            return Ok(needs_rosters(filter).then_some(kind));
        };
        let seconds = parse_period(period).ok_or_else(|| {
            Refusal::invalid("unused", "expected a duration of at least one day, such as 180d")
        })?;
        let period = IdlePeriod::new(
            cx.view.untracked_state(),
            &cx.view.configuration().settings,
            seconds,
            cx.facts.now,
        );
        let problem = text!(error_cannot_tell_which_tokens);
        period.map(|period| Some(Self::Unused(period))).ok_or(Refusal::Conflict(problem))
    }

    /// Applies the part of the filter that needs no resolver.
    pub(super) fn may_match(self, state: &dyn StateRead, serial: &str, token: &TokenHead<'_>) -> bool {
        match self {
            Self::Orphaned => token.owner.is_some(),
            Self::Suspended => token.owner.is_some() || token.token_type == TokenType::Forward,
            Self::Unused(period) => {
                period.appears_unused(token, &state.usage(&serial.into()), stored_mark(state, serial))
            }
        }
    }
}

/// Returns the serials of the tokens that are orphaned, or suspended. Fails if the resolver of any owner cannot tell.
pub(super) fn confirm<'a>(
    cx: &mut Context<'_>,
    filter: LeaverFilter,
    mut found: Vec<Candidate<'a>>,
) -> Result<BTreeSet<&'a str>, Stop> {
    let mut owners = OwnerIds::default();
    for owner in found.iter().filter_map(|candidate| candidate.owner) {
        owners.add(owner.resolver.as_str(), owner.user_id.as_str());
    }
    if matches!(filter, LeaverFilter::Suspended) {
        return suspended_among(cx, owners, &found);
    }
    for (spec, ids) in &mut owners.0 {
        retain_departed(cx, spec, ids)?;
    }
    let departed: BTreeSet<_> = owners.iter().map(|(spec, id)| (spec.as_str(), id.as_str())).collect();
    found.retain(|token| {
        token.owner.is_some_and(|owner| departed.contains(&(owner.resolver.as_str(), owner.user_id.as_str())))
    });
    Ok(found.iter().map(|token| token.serial).collect())
}

/// Returns the serials of the suspended tokens, and of the forward tokens whose target is disabled or out of date.
fn suspended_among<'a>(
    cx: &mut Context<'_>,
    owners: OwnerIds,
    found: &[Candidate<'a>],
) -> Result<BTreeSet<&'a str>, Stop> {
    let mut holders = BTreeMap::new();
    for (spec, ids) in owners.0 {
        if !is_deleted(cx, &spec) {
            let users =
                users_by_id(cx, &spec, ids.into_iter().collect(), None)?.needed_to("compare logins")?;
            holders.extend(users.into_iter().map(|user| (user.account_in(&spec), user)));
        }
    }
    let read = |cx: &Context<'_>, serial: &str| cx.view.peek(&key::Token(serial.into()));
    let mut is_suspended = |serial: &str| {
        let Some(token) = read(cx, serial) else { return false };
        let holder = token.owner.as_ref().and_then(|owner| holders.get(owner));
        let target = token_info::text(&token.info, FORWARD_SERIAL).and_then(|target| read(cx, target));
        target.is_some_and(|target| !target.active || !token_info::is_valid_at(&target.info, cx.facts.now))
            || departure::find(cx, &serial.into(), holder.map(AsRef::as_ref)).is_some()
    };
    Ok(found.iter().map(|token| token.serial).filter(|serial| is_suspended(serial)).collect())
}

fn retain_departed(
    cx: &mut Context<'_>,
    spec: &ResolverSpec,
    ids: &mut BTreeSet<UserId>,
) -> Result<(), Stop> {
    if is_local_admin_resolver(spec) {
        ids.retain(|id| cx.view.get(&Key::Admin(id.as_str().into())).is_none());
        return Ok(());
    }
    let unknown = |problem: DirectoryProblem| {
        let (resolver, problem) = (name_of(spec), problem.name());
        Refusal::Unavailable(text!(error_cannot_tell_which_tokens_orphaned, resolver, problem))
    };
    let roster = match complete_roster(cx, spec)? {
        // An administrator deleted the resolver, and its users with it.
        Err(DirectoryProblem::Undefined) => return Ok(()),
        roster => roster.map_err(unknown)?,
    };
    ids.retain(|id| roster.find(id.as_str()).is_none());
    if !ids.is_empty() {
        let Availability::Available(logins) = Logins::look_up(cx, spec, ids)? else {
            return Err(unknown(DirectoryProblem::Unavailable).into());
        };
        ids.retain(|id| logins.get(id).is_none());
    }
    Ok(())
}
