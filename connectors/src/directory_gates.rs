//! Admits calls to the resolvers that have a server, and tells a busy directory from one that is down.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tessera_core::record::{ResolverKind, ResolverV1};
use tessera_core::resolver::failure::{FailureCause, ResolverFailure};
use tessera_core::resolver::resolver_name::ResolverRef;
use tessera_core::user::ResolverSpec;
use tokio::time::{Instant, sleep};

use crate::admission::{Gate, Permit, Ticket, TurnedAway};
use crate::resolver::{ResolverError, ResolverFuture};

/// Concurrent lookups from one node. Logins skip a resolver whose lookups time out, so a flood must not cause that. All
/// nodes together therefore start with no more lookups than a very slow directory can answer in time.
const LOOKUPS: RangeInclusive<usize> = 2..=256;
/// Some users' password checks take seconds, and must not hold up the others.
const PASSWORD_CHECKS: RangeInclusive<usize> = 8..=256;
/// A crowded directory answers some calls far later than others, and other nodes' calls may take all of it for a while.
/// So it counts as busy until it has answered nothing for this long.
const RECENT: Duration = Duration::from_secs(10);
/// A call waits this long for a dead directory even if its ticket lasts longer. The calls ahead of it time out sooner.
const DEAD_WAIT: Duration = Duration::from_secs(4);

/// Password checks are often much slower than lookups, so they have their own gate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallKind {
    Lookup,
    PasswordCheck,
}

#[derive(Default)]
pub(crate) struct DirectoryGates(Mutex<BTreeMap<ResolverSpec, Arc<Directory>>>);

struct Directory {
    /// A changed definition, or a draft of one, may name another server.
    definition: Arc<ResolverV1>,
    lookups: Entrance,
    password_checks: Entrance,
    /// When a call of either kind last had to wait.
    last_crowded: Mutex<Option<Instant>>,
    /// When the latest probe started. It is locked while that runs.
    probe: Arc<tokio::sync::Mutex<Option<Instant>>>,
}

impl Directory {
    const fn entrance(&self, kind: CallKind) -> &Entrance {
        match kind {
            CallKind::Lookup => &self.lookups,
            CallKind::PasswordCheck => &self.password_checks,
        }
    }

    fn is_busy(&self, kind: CallKind) -> bool {
        is_recent(self.entrance(kind).health.lock().last_answer) && is_recent(*self.last_crowded.lock())
    }
}

struct Entrance {
    gate: Gate,
    health: Mutex<Health>,
}

impl Entrance {
    fn new(limits: RangeInclusive<usize>) -> Self {
        Self { gate: Gate::new(limits), health: Mutex::default() }
    }

    async fn enter(&self, ticket: &Ticket) -> Result<Permit, TurnedAway> {
        let death = async {
            sleep(DEAD_WAIT).await;
            while self.last_outage().is_none() {
                sleep(DEAD_WAIT).await;
            }
        };
        tokio::select! {
            biased;
            permit = self.gate.enter(ticket) => permit,
            () = death => Err(TurnedAway),
        }
    }

    /// Makes a call, and records whether the directory answered.
    async fn observe<T>(&self, call: ResolverFuture<'_, T>) -> Result<T, ResolverError> {
        let result = call.await;
        let mut health = self.health.lock();
        match result.as_ref().map_err(|error| &error.cause) {
            Ok(_) => *health = Health { last_answer: Some(Instant::now()), last_timeout: None },
            Err(FailureCause::NoResponse) => health.last_timeout = Some(Instant::now()),
            Err(_) => health.last_timeout = None,
        }
        result
    }

    /// Returns the time of the latest timeout if the directory is down.
    fn last_outage(&self) -> Option<Instant> {
        let health = self.health.lock();
        health.last_timeout.filter(|_| !is_recent(health.last_answer))
    }
}

#[derive(Default)]
struct Health {
    last_answer: Option<Instant>,
    /// When a call timed out, unless another has ended differently since.
    last_timeout: Option<Instant>,
}

impl DirectoryGates {
    /// Makes a call once it is admitted. A call that fails in a crowd counts as turned away, and one that is turned away
    /// from a dead directory as an outage.
    pub(crate) async fn call<'a, T>(
        &self,
        resolver: &ResolverRef,
        kind: CallKind,
        ticket: &Ticket,
        call: impl FnOnce() -> ResolverFuture<'a, T>,
    ) -> Result<Result<T, ResolverError>, TurnedAway> {
        if !has_server(resolver) || ticket.is_bulk() {
            return Ok(call().await);
        }
        let directory = self.directory(resolver);
        let entrance = directory.entrance(kind);
        let permit = entrance.enter(ticket).await;
        if permit.is_err() || !ticket.waited().is_zero() {
            *directory.last_crowded.lock() = Some(Instant::now());
        }
        let Ok(permit) = permit else {
            return entrance.last_outage().map(|_| Err(outage(resolver))).ok_or(TurnedAway);
        };
        let result = entrance.observe(call()).await;
        match result {
            Err(error) if directory.is_busy(kind) && may_come_from_load(&error.cause) => {
                if error.cause == FailureCause::NoResponse {
                    permit.back_off();
                }
                Err(TurnedAway)
            }
            result => Ok(result),
        }
    }

    /// Reads many users. It passes no gate, because its duration says nothing about the directory's load.
    pub(crate) async fn list<T>(
        &self,
        resolver: &ResolverRef,
        call: ResolverFuture<'_, T>,
    ) -> Result<T, ResolverError> {
        self.directory(resolver).lookups.observe(call).await
    }

    /// Stands in for a login's lookup while the resolver is down. Returns `None` if it is up, or once it is.
    ///
    /// Logins share one probe at a time, so that a directory which is only behind can catch up. The probe runs to its end
    /// even if its login skips the resolver, or a slow directory's return would go unnoticed.
    pub(crate) async fn probe_while_down<T: Send + 'static>(
        &self,
        resolver: &ResolverRef,
        call: impl FnOnce() -> ResolverFuture<'static, T>,
    ) -> Option<Result<T, ResolverError>> {
        let directory = self.known(resolver).filter(|known| known.lookups.last_outage().is_some())?;
        let arrived = Instant::now();
        let mut started = Arc::clone(&directory.probe).lock_owned().await;
        directory.lookups.last_outage()?;
        // An earlier probe may have been lost just before the directory's return.
        if started.is_some_and(|at| at >= arrived) {
            return Some(Err(outage(resolver)));
        }
        *started = Some(Instant::now());
        let call = call();
        let probe = tokio::spawn(async move {
            let _running = started;
            directory.lookups.observe(call).await
        });
        Some(probe.await.unwrap_or_else(|_| Err(outage(resolver))))
    }

    /// Returns when a lookup last timed out, if the resolver is down.
    pub(crate) fn last_outage(&self, resolver: &ResolverRef) -> Option<Instant> {
        self.known(resolver)?.lookups.last_outage()
    }

    /// Returns true if the resolver has a crowd, and still answers calls of this kind.
    pub(crate) fn is_busy(&self, resolver: &ResolverRef, kind: CallKind) -> bool {
        self.known(resolver).is_some_and(|directory| directory.is_busy(kind))
    }

    fn known(&self, resolver: &ResolverRef) -> Option<Arc<Directory>> {
        self.0.lock().get(&resolver.spec).filter(|known| known.definition == resolver.definition).cloned()
    }

    fn directory(&self, resolver: &ResolverRef) -> Arc<Directory> {
        let mut all = self.0.lock();
        if let Some(known) = all.get(&resolver.spec).filter(|known| known.definition == resolver.definition) {
            return Arc::clone(known);
        }
        let directory = Arc::new(Directory {
            definition: Arc::clone(&resolver.definition),
            lookups: Entrance::new(LOOKUPS),
            password_checks: Entrance::new(PASSWORD_CHECKS),
            last_crowded: Mutex::default(),
            probe: Arc::default(),
        });
        all.insert(resolver.spec.clone(), Arc::clone(&directory));
        directory
    }
}

/// A closed port or a missing table is an outage even in a crowd, so that the realm's other resolvers carry on.
const fn may_come_from_load(cause: &FailureCause) -> bool {
    matches!(cause, FailureCause::NoResponse | FailureCause::TlsFailed | FailureCause::Other)
}

fn is_recent(event: Option<Instant>) -> bool {
    event.is_some_and(|at| at.elapsed() < RECENT)
}

fn has_server(resolver: &ResolverRef) -> bool {
    match resolver.definition.kind {
        ResolverKind::Passwd => false,
        // Imported users are stored as a read-only SQL resolver.
        ResolverKind::Sql => !resolver.definition.readonly,
        ResolverKind::Ldap | ResolverKind::Scim | ResolverKind::Entra => true,
    }
}

fn outage(resolver: &ResolverRef) -> ResolverError {
    let failure = ResolverFailure::no_response("the server is not responding");
    ResolverError::unavailable(resolver.spec.resolver().as_str(), FailureCause::NoResponse, failure)
}
