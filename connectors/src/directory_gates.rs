//! Admits calls to the resolvers that have a server, and tells a busy directory from one that is down.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tessera_core::record::ResolverKind;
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

#[derive(Default)]
struct Directory {
    lookups: Entrance,
    password_checks: Entrance,
    /// When a call of either kind last had to wait.
    last_crowded: Mutex<Option<Instant>>,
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
            while !self.is_dead() {
                sleep(DEAD_WAIT).await;
            }
        };
        tokio::select! {
            biased;
            permit = self.gate.enter(ticket) => permit,
            () = death => Err(TurnedAway),
        }
    }

    fn is_dead(&self) -> bool {
        let health = lock(&self.health);
        health.is_silent && !is_recent(health.last_answer)
    }
}

#[derive(Default)]
struct Health {
    last_answer: Option<Instant>,
    /// Whether a call has timed out, and no other has been answered since it was sent.
    is_silent: bool,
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
        let entrance = if kind == CallKind::Lookup { &directory.lookups } else { &directory.password_checks };
        let permit = entrance.enter(ticket).await;
        let sent_at = Instant::now();
        if permit.is_err() || !ticket.waited().is_zero() {
            *lock(&directory.last_crowded) = Some(sent_at);
        }
        let Ok(_permit) = permit else {
            return if entrance.is_dead() { Ok(Err(outage(resolver))) } else { Err(TurnedAway) };
        };
        let result = call().await;
        let mut health = lock(&entrance.health);
        let Err(error) = &result else {
            *health = Health { last_answer: Some(Instant::now()), is_silent: false };
            return Ok(result);
        };
        health.is_silent |=
            *error.failure_cause() == FailureCause::NoResponse && health.last_answer <= Some(sent_at);
        if is_recent(health.last_answer) && is_recent(*lock(&directory.last_crowded)) {
            Err(TurnedAway)
        } else {
            Ok(result)
        }
    }

    /// Returns true if the resolver's lookups time out.
    pub(crate) fn is_down(&self, resolver: &ResolverRef) -> bool {
        has_server(resolver) && lock(&self.directory(resolver).lookups.health).is_silent
    }

    fn directory(&self, resolver: &ResolverRef) -> Arc<Directory> {
        Arc::clone(lock(&self.0).entry(resolver.spec.clone()).or_default())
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
            (results[0], results[*CONCURRENCY.start()], gates.is_down(&ldap))
        };
        assert_eq!(look_up(&gates, &ldap, true).await, "answered");
        assert_eq!(look_up(&gates, &ldap, false).await, "outage", "there is no crowd");
        assert_eq!(crowd(true).await, ("answered", "busy", false));
        assert_eq!(crowd(false).await, ("busy", "busy", true));
        sleep(RECENT).await;
        assert_eq!(crowd(false).await, ("outage", "outage", true));
        assert_eq!((look_up(&gates, &ldap, true).await, gates.is_down(&ldap)), ("answered", false));
    }
}
