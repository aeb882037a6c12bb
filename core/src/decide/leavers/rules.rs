//! What the job does with one token.

use crate::decide::directory::departed::Logins;
use crate::decide::directory::known_logins::last_known_login;
use crate::decide::prelude::*;
use crate::decide::rights::protected_owners;
use crate::decide::tokens::revocation::is_enrolled;
use crate::decide::usage::idle::{IdlePeriod, stored_mark};
use crate::named_enum;
use crate::record::{LeaverMarkV1, LeaverReason, TokenHead};

/// Tokens per transaction. Each owner may need a few lookups, and a request's lookups are limited.
pub const BATCH_SIZE: usize = 100;

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Step {
        /// Disables the token and starts the time until its removal.
        Disable = "disable",
        Remove = "remove",
        /// Cancels the removal because the owner is back. The token stays disabled: the ID may have been reused.
        Keep = "keep",
    }
}

impl LeaverReason {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Orphaned => "orphaned",
            Self::Unused => "unused",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    pub serial: Serial,
    pub owner: Owner,
    /// Whether a roster contains the owner.
    pub(super) is_listed: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    pub token: Candidate,
    pub step: Step,
    pub reason: LeaverReason,
    /// `None` if the owner has left.
    pub login: Option<String>,
    /// The last known login of an owner who has left.
    pub former_login: Option<String>,
}

pub(super) struct Rules {
    as_of: UnixMillis,
    idle_period: Option<IdlePeriod>,
    remove_after: Option<u64>,
}

impl Rules {
    pub(super) fn load(cx: &mut Context<'_>, as_of: UnixMillis) -> Self {
        let (settings, state) = (&cx.view.configuration().settings, cx.view.untracked_state());
        let idle_period =
            settings.unused_after().and_then(|seconds| IdlePeriod::new(state, settings, seconds, as_of));
        Self { as_of, idle_period, remove_after: settings.remove_leavers_after() }
    }

    pub(super) fn next_step(
        &self,
        token: &TokenHead<'_>,
        usage: &UsageV1,
        mark: Option<LeaverMarkV1>,
        has_left: bool,
    ) -> Option<(Step, LeaverReason)> {
        let is_unused = self.idle_period.is_some_and(|period| period.is_certainly_unused(token, usage, mark));
        let reason =
            if has_left { Some(LeaverReason::Orphaned) } else { is_unused.then_some(LeaverReason::Unused) };
        match mark.filter(|_| !token.active) {
            Some(LeaverMarkV1::Disabled(at, marked)) if reason == Some(marked) => {
                (at.plus_seconds(self.remove_after?) <= self.as_of).then_some((Step::Remove, marked))
            }
            Some(LeaverMarkV1::Disabled(_, LeaverReason::Orphaned)) => {
                Some((Step::Keep, LeaverReason::Orphaned))
            }
            // A current user's token that someone else disabled, for example during a leave, is left alone.
            _ => (has_left || token.active).then_some((Step::Disable, reason?)),
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct Confirmed {
    pub(super) changes: Vec<Change>,
    pub(super) unavailable: BTreeSet<ResolverSpec>,
}

/// Looks up the candidates' owners and returns the changes that are due and safe.
pub(super) fn confirm(
    cx: &mut Context<'_>,
    as_of: UnixMillis,
    candidates: &[Candidate],
) -> Result<Confirmed, Stop> {
    let mut confirmed = Confirmed::default();
    let mut ids: BTreeMap<&ResolverSpec, BTreeSet<UserId>> = BTreeMap::new();
    for Candidate { owner, .. } in candidates {
        ids.entry(&owner.resolver).or_default().insert(owner.user_id.clone());
    }
    let rules = Rules::load(cx, as_of);
    for (spec, ids) in ids {
        let Availability::Available(logins) = Logins::look_up(cx, spec, &ids)? else {
            confirmed.unavailable.insert(spec.clone());
            continue;
        };
        for candidate in candidates.iter().filter(|candidate| candidate.owner.resolver == *spec) {
            confirmed.changes.extend(change_for(cx, &rules, candidate, logins.get(&candidate.owner.user_id)));
        }
    }
    // An emergency account is rarely used, and no one may be left to enable its token again.
    let is_unused = |change: &Change| change.reason == LeaverReason::Unused;
    let owners = confirmed
        .changes
        .iter()
        .filter(|change| is_unused(change))
        .map(|change| change.token.owner.clone())
        .collect();
    let administrators = match protected_owners(cx, None, &owners) {
        Err(Stop::Refuse(_)) => {
            let configuration = cx.view.configuration();
            let directories =
                configuration.admin_resolvers().iter().filter(|spec| !is_local_admin_resolver(spec));
            confirmed.unavailable.extend(directories.cloned());
            owners
        }
        administrators => administrators?,
    };
    confirmed.changes.retain(|change| !is_unused(change) || !administrators.contains(&change.token.owner));
    Ok(confirmed)
}

fn change_for(
    cx: &mut Context<'_>,
    rules: &Rules,
    candidate: &Candidate,
    login: Option<&str>,
) -> Option<Change> {
    let Candidate { serial, owner, is_listed } = candidate;
    if *is_listed && login.is_none() {
        return None;
    }
    let token = cx.view.token(serial).filter(|token| token.owner.as_ref() == Some(owner))?;
    let (usage, mark) = (cx.view.usage(serial), stored_mark(cx.view.untracked_state(), serial.as_str()));
    let (step, reason) = rules.next_step(&TokenHead::from(&*token), &usage, mark, login.is_none())?;
    (step != Step::Remove || login.is_none() || is_dispensable(cx, owner, &token)).then(|| Change {
        token: candidate.clone(),
        step,
        reason,
        login: login.map(str::to_owned),
        former_login: last_known_login(cx, serial).filter(|_| login.is_none()),
    })
}

/// Returns true if a disabled token can be removed without locking out its owner.
///
/// A user without a lasting token in the same realms keeps the disabled one, which the help desk can enable again.
fn is_dispensable(cx: &mut Context<'_>, owner: &Owner, token: &TokenV1) -> bool {
    let tokens: Vec<_> = cx.view.owned_tokens(owner).map(|(_, token)| token).collect();
    let is_lasting = |other: &TokenV1| {
        other.active
            && is_enrolled(other)
            && other.token_type != TokenType::Tan
            && TokenHead::from(other).info.validity_end.is_none()
    };
    tokens.iter().all(|other| other.realms == token.realms) && tokens.iter().any(|other| is_lasting(other))
}
