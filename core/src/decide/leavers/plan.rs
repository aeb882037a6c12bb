//! Finds what a run would change, and decides whether that needs approval.

use std::ops::ControlFlow;

use sha2::{Digest as _, Sha256};

use super::apply::RecordDepartures;
use super::rules::{BATCH_SIZE, Candidate, Change, Confirmed, Rules, Step, confirm};
use crate::decide::directory::departed::complete_roster;
use crate::decide::directory::known_logins::recorded_login;
use crate::decide::directory::roster_search::prefetch_rosters;
use crate::decide::directory::subject;
use crate::decide::person::departure;
use crate::decide::prelude::*;
use crate::decide::usage::idle::stored_mark;
use crate::decision::facts::LongList;
use crate::record::{DirectoryProblem, LeaverReason, LeaversRunV1, OwnerHead, PlanId};
use crate::resolver::roster::{Freshness, Roster};

/// If an ID is a name, only an administrator can end the suspension. More such departures than this may be a wrong filter, so
/// they are left to the approved run, which disables the tokens.
const NAMED_DEPARTURES_MAX: usize = 20;

#[derive(Clone, Debug, Default)]
pub struct Plan {
    pub as_of: UnixMillis,
    pub changes: Vec<Change>,
    /// These need no approval, because a user ID could be reused while the run waits for it.
    pub departures: Vec<RecordDepartures>,
    pub skipped_resolvers: BTreeMap<ResolverSpec, DirectoryProblem>,
    /// The number of assigned tokens in each resolver that could be checked.
    assigned: BTreeMap<ResolverSpec, u64>,
}

impl Plan {
    pub fn add(&mut self, Confirmed { changes, unavailable }: Confirmed) {
        self.changes.extend(changes);
        self.skipped_resolvers
            .extend(unavailable.into_iter().map(|spec| (spec, DirectoryProblem::Unavailable)));
    }

    /// `owners` has the unlisted owner of each token, and whether the ID is a name.
    fn add_departures(
        &mut self,
        spec: &ResolverSpec,
        roster: Result<&Roster, DirectoryProblem>,
        subjects: Vec<UserId>,
        mut owners: Vec<(UserId, bool)>,
    ) {
        let roster = match roster {
            Ok(roster) => roster,
            Err(problem) => {
                return self
                    .skipped_resolvers
                    .extend((!subjects.is_empty()).then(|| (spec.clone(), problem)));
            }
        };
        if owners.iter().filter(|(_, is_name)| *is_name).count() > NAMED_DEPARTURES_MAX {
            owners.retain(|(_, is_name)| !is_name);
        }
        let subjects = subjects.into_iter().filter(|id| roster.find(id.as_str()).is_none());
        let ids =
            Vec::from_iter(subjects.chain(owners.into_iter().map(|(id, _)| id)).collect::<BTreeSet<_>>());
        let batch = |ids: &[UserId]| RecordDepartures { resolver: spec.clone(), unlisted: ids.to_vec() };
        self.departures.extend(ids.chunks(BATCH_SIZE).map(batch));
    }

    #[must_use]
    pub fn id(&self) -> PlanId {
        let mut changes: Vec<&Change> = self.retirements().collect();
        changes.sort_by_key(|change| &change.token.serial);
        let mut hash = Sha256::new();
        for Change { token, step, reason, .. } in changes {
            for part in [token.serial.as_str(), &token.owner.key_text(), step.name(), reason.name()] {
                hash.update(part);
                hash.update([0xff]);
            }
        }
        let digest = hash.finalize().iter().take(8).fold(0, |digest, byte| (digest << 8) | u64::from(*byte));
        PlanId { as_of: self.as_of, digest }
    }

    fn retirements(&self) -> impl Iterator<Item = &Change> {
        self.changes.iter().filter(|change| change.step != Step::Keep)
    }

    fn count(&self, includes: impl Fn(&Change) -> bool) -> u64 {
        self.retirements().map(|change| u64::from(includes(change))).sum()
    }

    #[must_use]
    pub fn assigned_tokens(&self) -> u64 {
        self.assigned.values().sum()
    }

    /// Returns true if more than 1 % of the assigned tokens would change, or more than half of one resolver's. The
    /// second limit protects a small directory next to a large one.
    #[must_use]
    pub fn needs_approval(&self) -> bool {
        self.count(|_| true) * 100 > self.assigned_tokens()
            || self.assigned.iter().any(|(spec, assigned)| {
                self.count(|change| change.token.owner.resolver == *spec) * 2 > *assigned
            })
    }

    /// Returns the report of a run that has not changed anything yet.
    #[must_use]
    pub fn start(&self, approved: Option<PlanId>) -> LeaversRunV1 {
        LeaversRunV1 {
            assigned_tokens: self.assigned_tokens(),
            planned: self.count(|_| true),
            is_halted: self.needs_approval() && approved != Some(self.id()),
            skipped_resolvers: self.skipped_resolvers.clone().into_iter().collect(),
            ..LeaversRunV1::default()
        }
    }
}

impl PlanId {
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (as_of, digest) = text.trim().split_once('-')?;
        let number = |text| u64::from_str_radix(text, 16).ok();
        Some(Self { as_of: UnixMillis(number(as_of)?), digest: number(digest)? })
    }
}

/// Compares all tokens with the rosters. Returns an empty plan, and the candidates to pass to [`ConfirmCandidates`].
#[derive(Clone, Copy, Debug)]
pub struct FindCandidates {
    /// The plan to reproduce, if any.
    pub approved: Option<PlanId>,
}

impl Request for FindCandidates {
    type Reply = (Plan, Vec<Candidate>);

    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let (configuration, state, now) = (cx.view.configuration(), cx.view.untracked_state(), cx.facts.now);
        let mut plan = Plan { as_of: self.approved.map_or(now, |id| id.as_of.min(now)), ..Plan::default() };
        prefetch_rosters(cx, configuration.sources.keys(), Freshness::Current)?;
        let mut rosters = BTreeMap::new();
        for spec in configuration.sources.keys().filter(|spec| !is_local_admin_resolver(spec)) {
            rosters.insert(spec.clone(), complete_roster(cx, spec)?);
        }
        let unusable: Vec<_> = rosters
            .iter()
            .filter_map(|(spec, roster)| Some((spec.clone(), *roster.as_ref().err()?)))
            .collect();
        cx.acquire_permit(LongList::Tokens, None)?;
        let mut unlisted = BTreeMap::<ResolverSpec, Vec<(UserId, bool)>>::new();
        let (rules, mut candidates) = (Rules::load(cx, plan.as_of), Vec::new());
        state.tokens("", &mut |serial, _, token, usage| {
            let owner = token.owner.map(OwnerHead::to_owner);
            let Some(owner) = owner.filter(|owner| !is_local_admin_resolver(&owner.resolver)) else {
                return ControlFlow::Continue(());
            };
            let roster = match rosters.get(&owner.resolver).unwrap_or(&Err(DirectoryProblem::Undefined)) {
                Ok(roster) => roster,
                Err(problem) => {
                    plan.skipped_resolvers.insert(owner.resolver, *problem);
                    return ControlFlow::Continue(());
                }
            };
            *plan.assigned.entry(owner.resolver.clone()).or_default() += 1;
            // A globally unique ID is the same person in every resolver, and the token protects all those accounts.
            let id = owner.user_id.as_str();
            let is_unique = owner.user_id.class().is_unique;
            let is_listed = roster.find(id).is_some()
                || (is_unique && rosters.values().flatten().any(|other| other.find(id).is_some()));
            if !is_listed && departure::stored(state, &serial.into()).is_none() {
                let login = recorded_login(cx, &serial.into()).unwrap_or_default();
                let entry = (owner.user_id.clone(), departure::is_name(&owner, &login));
                unlisted.entry(owner.resolver.clone()).or_default().push(entry);
            }
            match rules.next_step(&token, &usage(), stored_mark(state, serial), !is_listed) {
                Some((Step::Remove, LeaverReason::Orphaned)) if is_unique && !unusable.is_empty() => {
                    plan.skipped_resolvers.extend(unusable.iter().cloned());
                }
                Some(_) => candidates.push(Candidate { serial: serial.into(), owner, is_listed }),
                None => {}
            }
            ControlFlow::Continue(())
        });
        for (spec, roster) in &rosters {
            let owners = unlisted.remove(spec).unwrap_or_default();
            plan.add_departures(
                spec,
                roster.as_deref().map_err(|problem| *problem),
                subject::reusable_ids(cx, spec),
                owners,
            );
        }
        Ok((plan, candidates))
    }
}

#[derive(Clone, Debug)]
pub struct ConfirmCandidates {
    pub as_of: UnixMillis,
    pub candidates: Vec<Candidate>,
}

impl Request for ConfirmCandidates {
    type Reply = Confirmed;

    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Confirmed, Stop> {
        confirm(cx, self.as_of, &self.candidates)
    }
}
