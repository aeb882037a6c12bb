//! Admits calls to the resolvers that have a server, and tells a busy directory from one that is down.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tessera_core::record::{ResolverKind, ResolverV1};
use tessera_core::resolver::failure::{FailureCause, ResolverFailure};
use tessera_core::resolver::resolver_name::ResolverRef;
use tessera_core::user::ResolverSpec;
use tokio::time::{Instant, sleep};

use crate::admission::{Gate, Permit, Ticket, TurnedAway};
use crate::resolver::{ResolverError, ResolverFuture};

/// Concurrent calls of one kind from one node.
const CONCURRENCY: RangeInclusive<usize> = 8..=256;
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
}

impl Directory {
    const fn entrance(&self, kind: CallKind) -> &Entrance {
        match kind {
            CallKind::Lookup => &self.lookups,
            CallKind::PasswordCheck => &self.password_checks,
        }
    }

    fn is_busy(&self, kind: CallKind) -> bool {
        is_recent(lock(&self.entrance(kind).health).last_answer) && is_recent(*lock(&self.last_crowded))
    }
}

struct Entrance {
    gate: Gate,
    health: Mutex<Health>,
}

impl Default for Entrance {
    fn default() -> Self {
        Self { gate: Gate::new(CONCURRENCY), health: Mutex::default() }
    }
}

impl Entrance {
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
        let mut health = lock(&self.health);
        match result.as_ref().map_err(ResolverError::failure_cause) {
            Ok(_) => *health = Health { last_answer: Some(Instant::now()), last_timeout: None },
            Err(FailureCause::NoResponse) => health.last_timeout = Some(Instant::now()),
            Err(_) => {}
        }
        result
    }

    /// Returns the time of the latest timeout if the directory is down.
    fn last_outage(&self) -> Option<Instant> {
        let health = lock(&self.health);
        health.last_timeout.filter(|_| !is_recent(health.last_answer))
    }
}

#[derive(Default)]
struct Health {
    last_answer: Option<Instant>,
    /// When a call timed out, unless another has been answered since.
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
            *lock(&directory.last_crowded) = Some(Instant::now());
        }
        let Ok(permit) = permit else {
            return entrance.last_outage().map(|_| Err(outage(resolver))).ok_or(TurnedAway);
        };
        let result = entrance.observe(call()).await;
        match result {
            Err(error) if directory.is_busy(kind) => {
                if *error.failure_cause() == FailureCause::NoResponse {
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

    /// Returns when a lookup last timed out, if the resolver is down.
    pub(crate) fn last_outage(&self, resolver: &ResolverRef) -> Option<Instant> {
        self.known(resolver)?.lookups.last_outage()
    }

    /// Returns true if the resolver has a crowd, and still answers calls of this kind.
    pub(crate) fn is_busy(&self, resolver: &ResolverRef, kind: CallKind) -> bool {
        self.known(resolver).is_some_and(|directory| directory.is_busy(kind))
    }

    fn known(&self, resolver: &ResolverRef) -> Option<Arc<Directory>> {
        lock(&self.0).get(&resolver.spec).filter(|known| known.definition == resolver.definition).cloned()
    }

    fn directory(&self, resolver: &ResolverRef) -> Arc<Directory> {
        let mut all = lock(&self.0);
        if let Some(known) = all.get(&resolver.spec).filter(|known| known.definition == resolver.definition) {
            return Arc::clone(known);
        }
        let directory = Arc::new(Directory {
            definition: Arc::clone(&resolver.definition),
            lookups: Entrance::default(),
            password_checks: Entrance::default(),
            last_crowded: Mutex::default(),
        });
        all.insert(resolver.spec.clone(), Arc::clone(&directory));
        directory
    }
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
    ResolverError::Unavailable {
        resolver: resolver.spec.resolver().to_string(),
        cause: FailureCause::NoResponse,
        source: Arc::new(ResolverFailure::no_response("the server is not responding")),
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use tokio::time::{sleep_until, timeout};

    use super::*;
    use crate::admission::Sender;
    use crate::test_servers::support::resolver;

    /// Makes a lookup that takes three seconds, and waits one second for its turn.
    async fn look_up(gates: &DirectoryGates, resolver: &ResolverRef, is_answered: bool) -> &'static str {
        let ticket = Ticket::new(Sender::Node, Instant::now() + Duration::from_secs(1));
        let call = async {
            sleep(Duration::from_secs(3)).await;
            if is_answered { Ok(()) } else { Err(outage(resolver)) }
        };
        match gates.call(resolver, CallKind::Lookup, &ticket, || Box::pin(call)).await {
            Ok(Ok(())) => "answered",
            Ok(Err(_)) => "outage",
            Err(TurnedAway) => "busy",
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_crowded_directory_is_busy_until_it_has_answered_nothing_for_a_while() {
        let (gates, ldap) = (DirectoryGates::default(), resolver(ResolverKind::Ldap, &BTreeMap::new()));
        // Returns the results of the first call, and of the one that finds no slot.
        let crowd = async |is_answered| {
            let results =
                join_all((0..=*CONCURRENCY.start()).map(|_| look_up(&gates, &ldap, is_answered))).await;
            (results[0], results[*CONCURRENCY.start()], gates.last_outage(&ldap).is_some())
        };
        assert_eq!(look_up(&gates, &ldap, true).await, "answered");
        assert_eq!(look_up(&gates, &ldap, false).await, "outage", "there is no crowd");
        assert_eq!(crowd(true).await, ("answered", "busy", false));
        assert_eq!(crowd(false).await, ("busy", "busy", false));
        assert!(gates.is_busy(&ldap, CallKind::Lookup) && !gates.is_busy(&ldap, CallKind::PasswordCheck));
        sleep(RECENT).await;
        assert_eq!(crowd(false).await, ("outage", "outage", true));
        let draft = resolver(ResolverKind::Ldap, &[("LDAPURI".into(), "ldap://other".into())].into());
        assert_eq!(gates.last_outage(&draft), None);
        assert_eq!((look_up(&gates, &ldap, true).await, gates.last_outage(&ldap)), ("answered", None));
    }

    /// Eight calls at once would all time out, and the server also finishes those that nobody waits for.
    #[tokio::test(start_paused = true)]
    async fn a_flood_cannot_make_a_slow_directory_look_dead() {
        let (gates, ldap) = (DirectoryGates::default(), resolver(ResolverKind::Ldap, &BTreeMap::new()));
        let backlog_end = Mutex::new(Instant::now());
        let search = async || {
            let done = (*lock(&backlog_end)).max(Instant::now()) + Duration::from_millis(500);
            *lock(&backlog_end) = done;
            timeout(Duration::from_millis(3600), sleep_until(done)).await.map_err(|_| outage(&ldap))
        };
        let request = async |number| {
            sleep(Duration::from_millis(50) * number).await;
            let ticket = Ticket::new(Sender::Node, Instant::now() + Duration::from_millis(2500));
            let result = gates.call(&ldap, CallKind::Lookup, &ticket, || Box::pin(search())).await;
            assert!(!matches!(result, Ok(Err(_))) && gates.last_outage(&ldap).is_none(), "request {number}");
            result.is_ok()
        };
        let answered = join_all((0..1200).map(request)).await.into_iter().filter(|is_ok| *is_ok).count();
        assert!(answered >= 60, "{answered} of the 120 that the server can answer in a minute");
    }
}
